/**
 * Finds the shape of a schema of zod, Valibot or ArkType. `SchemaTree` knows their containers and
 * wrappers; this file adds the scalars, and the wrappers that admit `null` or `undefined`.
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import type { StandardSchema } from "../../_internal/standard_schema.ts";
import type { SchemaTree } from "./libraries/schema_tree.ts";
import {
  ANY,
  has,
  type Input,
  intersect,
  lazyShape,
  literal,
  type ScalarType,
  type Shape,
  takesEmptyText,
} from "./_shape.ts";

/** One check of a string. */
interface Check {
  readonly format?: string | undefined;
  readonly pattern?: unknown;
  /** Whether a time may lack its offset. */
  readonly local?: boolean;
}

/** One level of a schema, in words that the libraries share. */
interface Level {
  readonly type: string | undefined;
  readonly values?: Iterable<unknown> | undefined;
  readonly checks?: readonly Check[] | undefined;
  /** The class whose instances it takes. */
  readonly instanceOf?: unknown;
}

interface ZodNode {
  _zod: {
    def: Check & { type: string; checks?: { _zod: { def: Check } }[] };
    values?: Set<unknown>;
    bag?: { Class?: unknown };
  };
}

interface Zod3Node {
  _def: {
    typeName: string;
    value?: unknown;
    values?: object;
    checks?: { kind: string; regex?: RegExp; local?: boolean }[];
  };
}

interface ValibotNode {
  type?: string;
  literal?: unknown;
  options?: unknown[];
  class?: unknown;
  pipe?: { type: string; requirement?: unknown }[];
}

interface ArkNode {
  internal?: ArkNode;
  kind: string;
  unit?: unknown;
  basis?: ArkNode;
  domain?: unknown;
  proto?: unknown;
  inner: { pattern?: { rule: string }[] };
}

/** The checks of zod 3 that an empty string fails, beside patterns. */
const ZOD_3_FORMATS = /^(?:email|url|uuid|cuid2?|ulid|nanoid|ip|cidr|date|time|datetime|duration)$/;

function zodLevel({ _zod: { def, values, bag } }: ZodNode): Level {
  const checks = [def, ...(def.checks ?? []).map((check) => check._zod.def)];
  return { type: def.type, values, checks, instanceOf: bag?.Class };
}

function zod3Level({ _def: def }: Zod3Node): Level {
  return {
    type: def.typeName.replace(/^Zod(?:Native)?/, "").toLowerCase(),
    values: def.values ? Object.values(def.values) : [def.value],
    checks: def.checks?.map(({ kind, regex, local = false }) => (
      { format: ZOD_3_FORMATS.exec(kind)?.[0], pattern: regex, local }
    )),
  };
}

function valibotLevel(node: ValibotNode): Level {
  const checks = node.pipe?.map(({ type, requirement }) => ({
    format: type === "iso_timestamp" ? "datetime" : type === "url" ? type : undefined,
    pattern: requirement,
  }));
  const values = node.options ?? [node.literal];
  return { type: node.type, values, checks, instanceOf: node.class };
}

function arkLevel(schema: ArkNode): Level {
  const node = schema.internal ?? schema;
  if (node.kind === "unit") {
    return { type: typeof node.unit === "boolean" ? "boolean" : "literal", values: [node.unit] };
  }

  const { kind, domain, proto } = node.kind === "intersection" ? node.basis ?? node : node;
  const checks = node.inner.pattern?.map(({ rule }) => ({ pattern: new RegExp(rule) }));
  return { type: kind === "domain" ? String(domain) : kind, checks, instanceOf: proto };
}

function levelOf(vendor: string, schema: object): Level {
  if (vendor === "valibot") return valibotLevel(schema as ValibotNode);
  if (vendor === "arktype") return arkLevel(schema as ArkNode);
  if ("_zod" in schema) return zodLevel(schema as ZodNode);
  return "_def" in schema ? zod3Level(schema as Zod3Node) : { type: undefined };
}

/** A schema of zod around another. */
interface ZodWrapper {
  type?: string;
  typeName?: string;
  defaultValue?: unknown;
  innerType?: Defaults;
  /** The first schema of a pipe, and of a refinement or a transform in zod 3. */
  in?: Defaults;
  schema?: Defaults;
  out?: ZodNode;
  reverseTransform?(value: unknown, context: object): unknown;
}

/** The places in which the libraries keep a default, or a function that makes it. */
interface Defaults {
  default?: unknown;
  _zod?: { def: ZodWrapper };
  _def?: ZodWrapper;
  internal?: Defaults;
  structure?: { props: { key: string; default?: unknown }[] };
}

/** Returns the wrappers of a schema of zod from the outside in, up to the one with a default. */
function zodWrappers(schema: Defaults | undefined): ZodWrapper[] {
  const def = schema?._zod?.def ?? schema?._def;
  // In zod 3, an optional schema does not ask the one in it for a default.
  if (def === undefined || def.typeName === "ZodOptional") return [];
  return "defaultValue" in def
    ? [def]
    : [def, ...zodWrappers(def.innerType ?? def.in ?? def.schema)];
}

/** Returns the input of a `z.stringbool()` for an unchecked box. */
function checkboxInputs(schema: object): Input[] {
  const def = (schema as Defaults)._zod?.def;
  if (def?.out?._zod.def.type !== "boolean") return [];

  const unchecked = def.reverseTransform?.(false, { value: false, issues: [] });
  return typeof unchecked === "string" ? [{ type: "checkbox", unchecked }] : [];
}

/** ArkType keeps a member's default in the object, and the others in the member. */
function defaultOf(
  vendor: string,
  object: object,
  name: string,
  member: object | undefined,
): unknown {
  const outer: Defaults = object;
  const inner: Defaults = member ?? {};

  let given: unknown;
  if (vendor === "arktype") {
    given = (outer.internal ?? outer).structure?.props.find(({ key }) => key === name)?.default;
  } else if (vendor === "valibot") given = inner.default;
  else {
    const wrappers = zodWrappers(inner);
    // The function of `catch()` is for errors and must not be called here. It may check a box.
    const isCaught = wrappers.some((wrapper) => "catchValue" in wrapper);
    given = wrappers.at(-1)?.defaultValue ?? (isCaught || undefined);
  }
  return typeof given === "function" ? given() : given;
}

function stringType(checks: readonly Check[] = []): ScalarType {
  if (checks.some(({ format, local }) => format === "datetime" && !local)) return "instant";

  const refusesEmpty = ({ format, pattern }: Check) =>
    pattern instanceof RegExp ? "".search(pattern) < 0 : format !== undefined;
  return checks.some(refusesEmpty) ? "formatted" : "text";
}

function scalarInputs({ type, values, checks, instanceOf }: Level): Input[] | undefined {
  if (instanceOf === File || instanceOf === Blob) return [{ type: "file" }];
  if (instanceOf === Date) return [{ type: "date" }];
  switch (type) {
    case "string":
      return [{ type: stringType(checks) }];
    case "literal":
    case "enum":
    case "picklist":
      return Array.from(values!, literal);
    case "blob":
      return [{ type: "file" }];
    case "number":
    case "bigint":
    case "boolean":
    case "date":
    case "file":
    case "null":
    case "undefined":
      return [{ type }];
    default:
      return undefined;
  }
}

/** The values that a wrapper takes beside those of the schema in it. */
const ADDED: Readonly<Record<string, readonly ScalarType[]>> = {
  nullable: ["null"],
  nullish: ["null", "undefined"],
  optional: ["undefined"],
  undefinedable: ["undefined"],
  default: ["undefined"],
  prefault: ["undefined"],
  catch: ["undefined"],
};

/** The values of the schema in it that a wrapper refuses. */
const REMOVED: Readonly<Record<string, readonly string[]>> = {
  non_nullable: ["null"],
  non_nullish: ["null", "undefined"],
  non_optional: ["undefined"],
  nonoptional: ["undefined"],
};

/** Returns a function that lists the inputs of a library's schemas. */
export function libraryInputs(
  tree: SchemaTree,
  vendor: string,
): (schema: StandardSchema) => readonly Input[] {
  // A part has one shape, so that a recursive schema has a finite number of them.
  const plainShapes = new Map<StandardSchema, Shape>();
  const transformedShapes = new Map<StandardSchema, Shape>();

  /** Whether a string goes straight into a schema for strings that refuses an empty one. */
  function isPipedIntoFormat(
    { input, stages: [next] }: Extract<ReturnType<SchemaTree["partsOf"]>, { kind: "transform" }>,
    descend: (inner: StandardSchema) => readonly Input[],
  ): boolean {
    if (input === undefined || next === undefined || !("~standard" in next)) return false;
    if (levelOf(vendor, input).type !== "string") return false;

    const inputs = descend(next);
    return !takesEmptyText(inputs) &&
      inputs.some(({ type }) => type === "formatted" || type === "instant" || type === "literal");
  }

  /** `isTransformed` says that the value may be in another place in the schema's output. */
  function composedInputs(
    schema: StandardSchema,
    outer: StandardSchema[],
    isTransformed: boolean,
  ): readonly Input[] {
    const parts = tree.partsOf(schema);
    const shapes = isTransformed ? transformedShapes : plainShapes;
    const shapeOf = (part: StandardSchema) =>
      getOrInsert(shapes, part, () => lazyShape(() => inputsOf(part, [], isTransformed)));
    const isReplaced = isTransformed || parts.kind === "transform" || parts.kind === "fallback";
    const descend = (inner: StandardSchema) => inputsOf(inner, [...outer, schema], isReplaced);
    switch (parts.kind) {
      case "object": {
        const entries = Object.entries(parts.members);
        const rest = parts.signatures[0]?.value;
        return [{
          type: "object",
          members: new Map(entries.map(([name, member]) => [name, shapeOf(member)])),
          required: new Set(Object.keys(parts.members).filter((name) => !parts.isOptional?.(name))),
          defaultOf: (name) => defaultOf(vendor, schema, name, parts.members[name]),
          isPartial: (name) =>
            zodWrappers(parts.members[name] as Defaults).some(({ type }) => type === "optional"),
          isTransformed,
          rest: rest && shapeOf(rest),
        }];
      }
      case "array": {
        const { items, rest } = parts;
        return [{ type: "array", items: items.map(shapeOf), rest: rest && shapeOf(rest) }];
      }
      case "union":
        return parts.inner.flatMap(descend);
      case "all":
      case "fallback":
        return intersect(parts.inner.map(descend));
      case "transform": {
        if (isPipedIntoFormat(parts, descend)) return [{ type: "formatted" }];

        const inputs = parts.input ? descend(parts.input) : ANY;
        const next = parts.stages.at(-1);
        if (
          inputs.length === 1 && has(inputs, "any") && next !== undefined && "~standard" in next
        ) {
          return [{ type: "any", next: lazyShape(() => descend(next)) }];
        }
        return [...inputs, ...checkboxInputs(schema)];
      }
      default:
        return parts.kind === "never" ? [] : ANY;
    }
  }

  function inputsOf(
    schema: StandardSchema,
    outer: StandardSchema[] = [],
    isTransformed = false,
  ): readonly Input[] {
    if (outer.includes(schema)) return [];
    const level = levelOf(vendor, schema);
    const inputs = scalarInputs(level) ?? composedInputs(schema, outer, isTransformed);

    const { type = "" } = level;
    const kept = inputs.filter((input) => !REMOVED[type]?.includes(input.type));
    return [...kept, ...(ADDED[type] ?? []).map((added) => ({ type: added }))];
  }

  return inputsOf;
}
