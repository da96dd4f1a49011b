/**
 * Finds the inputs of a schema of zod or Valibot from its definition. Valibot, `zod/mini` and zod 3 have
 * no JSON Schema. That of zod 4 cannot express a `Date`, `stringbool()`, `preprocess()` or `partial()`,
 * and making it would run the functions of `default()` and `catch()`.
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import {
  ANY,
  has,
  type Input,
  intersect,
  lazyShape,
  literal,
  type ScalarType,
  type Shape,
} from "./input_shape.ts";
import { isUpload } from "./json_schema_of.ts";

/** A definition. Each type has some of these members, under the names of its library. */
// deno-lint-ignore no-explicit-any
type Definition = Readonly<Record<string, any>> & { readonly type: string };

const SCALARS = ["number", "bigint", "boolean", "date", "file", "null", "undefined"];

/** The values that a wrapper takes beside those of the schema in it. */
const ADDED: Readonly<Record<string, readonly ScalarType[]>> = {
  nullable: ["null"],
  nullish: ["null", "undefined"],
  ...Object.fromEntries(
    ["optional", "exact_optional", "undefinedable", "default", "prefault", "catch"]
      .map((type) => [type, ["undefined"]]),
  ),
};

/** The values of the schema in it that a wrapper refuses. */
const REMOVED: Readonly<Record<string, readonly string[]>> = {
  non_nullable: ["null"],
  non_nullish: ["null", "undefined"],
  non_optional: ["undefined"],
  nonoptional: ["undefined"],
};

/** The formats that an empty string fails. The schema itself is asked about any other check. */
const FORMAT = /^(?:email|url|uuid|date|time|datetime|iso_\w+)$/;

/** A part has one shape, so that a recursive schema has a finite number of them. */
const SHAPES = new WeakMap<object, Shape>();

function shapeOf(schema: object): Shape {
  return getOrInsert(SHAPES, schema, () => lazyShape(() => libraryInputs(schema)));
}

/** Gives a definition of zod 3 the names of zod 4. */
function fromZod3(def: Definition): Definition {
  const type = def.typeName.replace(/^Zod(?:Native)?/, "").toLowerCase();
  if (def.effect?.type === "preprocess") return { type: "pipe", out: def.schema };
  if (def.effect?.type === "transform") return { type: "pipe", in: def.schema };
  if (type === "pipeline") return { ...def, type: "pipe" };
  if (type === "array") return { type, element: def.type };
  return { ...def, type, shape: def.shape?.(), innerType: def.innerType ?? def.schema ?? def.type };
}

function definitionOf(schema: object): Definition {
  const { def, _def: old } = schema as Definition;
  return def ?? (old ? fromZod3(old) : schema);
}

/** Returns a schema's definition and those that it wraps, from the outside in. */
function listWrappers(schema: object | undefined): Definition[] {
  if (schema === undefined) return [];
  const def = definitionOf(schema);
  return [def, ...listWrappers(def.innerType ?? def.wrapped ?? def.in)];
}

function findDefault(schema: object | undefined): unknown {
  const def = listWrappers(schema).find((def) =>
    "defaultValue" in def || def.default !== undefined
  );
  const given = def?.defaultValue ?? def?.default;
  return typeof given === "function" ? given() : given;
}

function isPartial(schema: object | undefined): boolean {
  const types = listWrappers(schema).map(({ type }) => type);
  const at = types.indexOf("optional");
  return at >= 0 && types.slice(at).some((type) => type === "default" || type === "prefault");
}

function stringType(def: Definition): ScalarType {
  const checks = [def, ...def.checks ?? def.pipe ?? []].map((check) => check.def ?? check);
  const names = checks.filter(({ local }) => !local)
    .flatMap(({ format, kind, type }) => [format, kind, type]);

  if (names.includes("datetime") || names.includes("iso_timestamp")) return "instant";
  if (names.includes("to_number") || names.includes("to_bigint")) return "decimal";
  return names.some((name) => name === "to_date" || FORMAT.test(name)) ? "formatted" : "text";
}

function objectInput(entries: Record<string, object>, rest: object | undefined): Input {
  const members = new Map(Object.entries(entries).map(([name, part]) => [name, shapeOf(part)]));
  let required: Set<string> | undefined;
  return {
    type: "object",
    members,
    // A member may be the object itself, so it is looked at later.
    required: () =>
      required ??= new Set(
        [...members.keys()].filter((key) => !has(members.get(key)!(), "undefined")),
      ),
    defaultOf: (name) => findDefault(entries[name]),
    isPartial: (name) => isPartial(entries[name]),
    rest: rest && definitionOf(rest).type !== "never" ? shapeOf(rest) : undefined,
  };
}

/** A record of zod 4 whose keys are an enum requires all of them. */
function recordInput({ keyType, valueType, value, partial, typeName }: Definition): Input {
  const isExhaustive = keyType !== undefined && !partial && typeName === undefined;
  const keys = Object.values(isExhaustive && definitionOf(keyType).entries || {});
  return objectInput(Object.fromEntries(keys.map((key) => [key, valueType])), valueType ?? value);
}

function pipeInputs(
  def: Definition,
  descend: (inner: object) => readonly Input[],
): readonly Input[] {
  const first = def.in ? descend(def.in) : ANY;
  const next = lazyShape(() => def.out ? descend(def.out) : ANY);
  if (first.length === 1 && has(first, "any")) return [{ type: "any", next }];

  const isText = first.length === 1 && has(first, "text");
  if (isText && def.reverseTransform && has(next(), "boolean")) {
    const unchecked = def.reverseTransform(false, { value: false, issues: [] });
    return [...first, { type: "checkbox", unchecked }];
  }
  // A coercion would make 0 of an empty text.
  const isCoerced = isText && definitionOf(def.in).type === "string" && has(next(), "number");
  if (isCoerced) return [{ type: "decimal" }];
  return first.map((input) => input.type === "object" ? { ...input, isTransformed: true } : input);
}

function ownInputs(
  def: Definition,
  descend: (inner: object) => readonly Input[],
): readonly Input[] {
  if (SCALARS.includes(def.type)) return [{ type: def.type as ScalarType }];
  if (def.class === Date) return [{ type: "date" }];

  const shape = def.shape ?? def.entries;
  if (def.type.endsWith("object")) return [objectInput(shape, def.catchall ?? def.rest)];
  if (def.type === "array" || def.items !== undefined) {
    const rest = def.element ?? def.item ?? def.rest;
    return [{ type: "array", items: (def.items ?? []).map(shapeOf), rest: rest && shapeOf(rest) }];
  }

  switch (def.type) {
    case "string":
    case "template_literal":
      return [{ type: stringType(def) }];
    case "literal":
    case "enum":
    case "picklist":
      return Object.values(def.options ?? def.values ?? shape ?? [def.literal ?? def.value])
        .map(literal);
    case "record":
      return [recordInput(def)];
    case "union":
    case "discriminatedunion":
    case "variant":
      return def.options.flatMap(descend);
    case "intersect":
    case "intersection":
      return intersect((def.options ?? [def.left, def.right]).map(descend));
    case "pipe":
      return pipeInputs(def, descend);
    case "lazy": {
      // A getter that takes the value has no one schema.
      const target = def.getter.length === 0 ? def.getter() : undefined;
      return target === undefined || target instanceof Promise ? ANY : descend(target);
    }
    case "never":
      return [];
    default:
      return def.innerType ?? def.wrapped ? descend(def.innerType ?? def.wrapped) : ANY;
  }
}

/** Returns the inputs of a schema. `outer` has the schemas that apply to the same value. */
export function libraryInputs(schema: object, outer: readonly object[] = []): readonly Input[] {
  if (outer.includes(schema)) return [];
  if (isUpload(schema)) return [{ type: "file" }];

  const def = definitionOf(schema);
  const inputs = ownInputs(def, (inner) => libraryInputs(inner, [...outer, schema]));
  const kept = inputs.filter((input) => !REMOVED[def.type]?.includes(input.type));
  return [...kept, ...(ADDED[def.type] ?? []).map((type) => ({ type }))];
}
