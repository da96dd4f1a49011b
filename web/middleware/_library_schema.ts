/** Reads the schema that a validation library has for a response. */
import {
  type Keywords,
  POSTFIX_ITEMS,
  resolveLocalReference,
  type SchemaReader,
} from "../../_internal/declared_properties.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { isRecord } from "../../_internal/records.ts";
import type { StandardSchema } from "../../_internal/standard_schema.ts";
import { libraryOptionsOf } from "../_json_schema_of.ts";
import { ADMITS_UNDEFINED, type Constraints, isContainer, STRICT } from "./_response_shapes.ts";
import { passes } from "./_validated_output.ts";

/** One constraint, as its library checks it. JSON Schema cannot express a refinement. */
type Check = (value: unknown) => boolean | Promise<boolean>;

/** The JSON Schema of a library's output. */
export interface LibrarySchema {
  readonly reader: SchemaReader;
  /** The checks that the keyword {@linkcode CHECKS} refers to, if the library lets us run them apart. */
  readonly checks: readonly Check[] | undefined;
}

/** The parts of a schema of zod that its conversion shows. */
interface ZodNode extends StandardSchema {
  readonly _zod: {
    readonly def: {
      type: string;
      check?: string;
      checks?: { _zod: { def: { check: string } } }[];
      in?: ZodNode;
      out?: ZodNode;
      innerType?: ZodNode;
      options?: ZodNode[];
      catchall?: ZodNode;
      valueType?: ZodNode;
    };
    readonly optin?: string;
    readonly constr: new (def: Keywords) => ZodNode;
  };
  meta?(): Keywords | undefined;
}

/** What ArkType tells of a part that it cannot convert. Each fallback gets some of these members. */
interface ArkTypeContext {
  readonly base: Keywords;
  readonly elements: Keywords[];
  readonly key: Keywords;
  readonly value: Keywords;
  readonly pattern: string;
  readonly flags?: string;
  readonly predicate: Predicate;
}

/** The part of a type of ArkType that leads to its keywords. */
interface ArkTypeNode extends StandardSchema {
  readonly $: { type(keyword: string): { allows: Predicate } };
}

type Predicate = (value: string) => boolean;

interface ValibotAction {
  readonly kind: string;
  "~run"(dataset: { typed: true; value: unknown }, config: object): { issues?: unknown };
}

/** Our keyword for the indexes of a subschema's checks. */
const CHECKS = "x-checks";

/** Our keyword for the constraints of ArkType that JSON Schema lacks, as functions. */
const PREDICATES = "x-predicates";

/** Where a library does not know a shape, an object could carry anything. */
const SCALAR = { type: ["string", "number", "boolean", "null"] };

/**
 * The types for which zod writes a schema that admits everything. In a union, that would leave the
 * objects of the other alternatives open. A `Map` and a `Set` admit no property.
 */
const ZOD_UNDESCRIBED: Readonly<Record<string, Keywords>> = {
  function: SCALAR,
  literal: SCALAR,
  map: { type: "object", properties: {} },
  nan: SCALAR,
  set: { type: "object", properties: {} },
  symbol: SCALAR,
  undefined: SCALAR,
  void: SCALAR,
};

/** Keywords that Valibot's schemas lack. A tuple removes further items, so its output has none. */
const VALIBOT_UNDESCRIBED: Readonly<Record<string, Keywords>> = {
  any: { [ADMITS_UNDEFINED]: true },
  strict_object: { [STRICT]: true },
  tuple: { items: false },
  undefinedable: { [ADMITS_UNDEFINED]: true },
  unknown: { [ADMITS_UNDEFINED]: true },
};

/** The types whose output may be `undefined`. */
const ZOD_UNDEFINABLE = ["any", "optional", "transform", "undefined", "unknown", "void"];

const ZOD_SCALARS = ["string", "number", "bigint", "date"];

/** ArkType's keywords for strings that JSON Schema only annotates, by their format or media type. */
const ARKTYPE_FORMATS: Readonly<Record<string, string>> = {
  "application/json": "string.json",
  "date-time": "string.date",
  regex: "string.regex",
  uri: "string.url",
};

/**
 * Without these fallbacks, ArkType leaves out the items behind a tuple's rest, and an index signature
 * whose keys are not a plain pattern.
 */
function fallbacksFor(node: ArkTypeNode): Record<string, (context: ArkTypeContext) => Keywords> {
  const withFormat = (key: Keywords) => {
    const keyword = ARKTYPE_FORMATS[String(key.format ?? key.contentMediaType)];
    if (keyword === undefined || "pattern" in key) return key;
    return appended(key, PREDICATES, node.$.type(keyword).allows);
  };

  return {
    arrayPostfix: ({ base, elements }) => ({ ...base, [POSTFIX_ITEMS]: elements }),
    indexKey: ({ base, key, value }) =>
      appended(base, "allOf", { propertyNames: withFormat(key), additionalProperties: value }),
    patternFlags: withPattern,
    patternIntersection: withPattern,
    predicate: ({ base, predicate }) => appended(base, PREDICATES, predicate),
  };
}

function withPattern({ base, pattern, flags }: ArkTypeContext): Keywords {
  const expression = new RegExp(pattern, flags);
  return appended(base, PREDICATES, (text: string) => text.search(expression) >= 0);
}

function appended(keywords: Keywords, keyword: string, item: unknown): Keywords {
  return { ...keywords, [keyword]: [...keywords[keyword] as unknown[] ?? [], item] };
}

/** Converts a schema, or returns `undefined` if its library cannot. */
export function readLibrarySchema(schema: StandardSchema): LibrarySchema | undefined {
  // zod refuses two parts with the same `id`, which a filter does not need.
  const withoutIds = {
    metadata: { get: (node: ZodNode) => ({ ...node.meta?.(), id: undefined }) },
  };
  return convert(schema, {}) ??
    (schema["~standard"].vendor === "zod" ? convert(schema, withoutIds) : undefined);
}

function convert(schema: StandardSchema, options: Keywords): LibrarySchema | undefined {
  const { vendor, jsonSchema } = schema["~standard"];
  const libraryOptions = { ...libraryOptionsOf(vendor, SCALAR), ...options };
  if (vendor === "arktype") {
    Object.assign(libraryOptions.fallback as Keywords, fallbacksFor(schema as ArkTypeNode));
  }
  const checks = collectChecks(vendor, libraryOptions);
  try {
    const root = jsonSchema?.output({ target: "draft-2020-12", libraryOptions });
    if (root && vendor === "arktype") {
      copyDefaults(jsonSchema!.input({ target: "draft-2020-12", libraryOptions }), root);
    }
    return root && { reader: readerOf(root), checks };
  } catch {
    // The validator still knows what it declares.
    return undefined;
  }
}

/** ArkType shows defaults only in the schema of the input, whose alternatives may be reordered. */
function copyDefaults(input: Keywords, output: Keywords): void {
  const sources = new Map(propertiesIn(input));
  for (const [signature, properties] of propertiesIn(output)) {
    for (const [name, source] of Object.entries(sources.get(signature) ?? {})) {
      if ("default" in source) properties[name] = { ...properties[name], default: source.default };
    }
  }
}

/** Lists the `properties` of each object in a schema, under their names and literals. */
function propertiesIn(root: Keywords): [signature: string, Record<string, Keywords>][] {
  const found = new Set<unknown>([root]);
  for (const part of found) {
    if (isContainer(part)) Object.values(part).forEach((inner) => found.add(inner));
  }

  return [...found].filter(isRecord).filter(({ type }) => type === "object").map((object) => {
    const properties = (object.properties ?? {}) as Record<string, Keywords>;
    const names = Object.keys(properties).sort().map((name) => [name, properties[name]!.const]);
    return [JSON.stringify(names), properties];
  });
}

/** The types of zod that may accept a value although a strict object in them rejects it. */
const ZOD_LENIENT = ["intersection", "catch"];

/** Adds the hook to a library's options that fills the returned list during the conversion. */
function collectChecks(vendor: string, libraryOptions: Keywords): Check[] | undefined {
  const checks: Check[] = [];
  const attach = (keywords: Keywords, check: Check) => {
    keywords[CHECKS] = [...keywords[CHECKS] as number[] ?? [], checks.push(check) - 1];
  };

  if (vendor === "zod") {
    const describe = libraryOptions.override as (node: unknown) => void;
    libraryOptions.override = (node: { zodSchema: ZodNode; jsonSchema: Keywords }) => {
      describe(node);
      const { zodSchema, jsonSchema } = node;
      if (!("type" in jsonSchema)) {
        Object.assign(jsonSchema, ZOD_UNDESCRIBED[zodSchema._zod.def.type]);
      }
      if (hasChecks(zodSchema)) {
        // As the key of a record, a number is text.
        const read = zodSchema._zod.def.type === "number" ? Number : (value: unknown) => value;
        const output = outputChecksOf(zodSchema);
        attach(jsonSchema, (value) => passes(output, read(value)));
      }
      if (admitsUndefined(zodSchema)) jsonSchema[ADMITS_UNDEFINED] = true;
      if (hasOptionalValues(zodSchema)) delete jsonSchema.required;
      if (zodSchema._zod.def.catchall?._zod.def.type === "never") jsonSchema[STRICT] = true;
      if (ZOD_LENIENT.includes(zodSchema._zod.def.type)) {
        attach(jsonSchema[STRICT] = {}, (value) => admitsNames(zodSchema, value));
      }
      if (hasDefault(zodSchema)) jsonSchema.default ??= null;
      // The output of a transform does not have the annotations of its input.
      const input = zodSchema._zod.def.in;
      if (input !== undefined && isWriteOnly(input)) jsonSchema.writeOnly = true;
    };
    return checks;
  }

  if (vendor === "valibot") {
    const describe = libraryOptions.overrideSchema as (node: unknown) => Keywords | undefined;
    libraryOptions.overrideSchema = (
      node: { valibotSchema: { type: string }; jsonSchema: Keywords },
    ) => {
      const added = VALIBOT_UNDESCRIBED[node.valibotSchema.type];
      return added === undefined ? describe(node) : { ...node.jsonSchema, ...added };
    };
    libraryOptions.overrideAction = (
      { valibotAction: action, jsonSchema }: { valibotAction: ValibotAction; jsonSchema: Keywords },
    ) => {
      if (action.kind !== "validation") return;
      attach(jsonSchema, (value) => {
        try {
          return !action["~run"]({ typed: true, value }, {}).issues;
        } catch {
          // The check may read a property that the handler has left out.
          return false;
        }
      });
    };
    return checks;
  }
  return undefined;
}

/** zod checks a container with all that is in it, so only a refinement is worth that. */
function hasChecks({ _zod: { def } }: ZodNode): boolean {
  if (def.type === "template_literal" || def.check !== undefined) return true;
  const isScalar = ZOD_SCALARS.includes(def.type);
  return (def.checks ?? []).some((check) => isScalar || check._zod.def.check === "custom");
}

/** Returns a string's schema without the checks before its last change, such as `toUpperCase()`. */
function outputChecksOf(node: ZodNode): ZodNode {
  const { def, constr: Schema } = node._zod;
  const checks = def.checks ?? [];
  const last = checks.findLastIndex((check) => check._zod.def.check === "overwrite");
  if (def.type !== "string" || last < 0) return node;
  return new Schema({ ...def, checks: checks.slice(last + 1) });
}

/** zod's JSON Schema requires every key of an enum's record, even if a value may be `undefined`. */
function hasOptionalValues({ _zod: { def } }: ZodNode): boolean {
  const { type, valueType } = def;
  return type === "record" && (valueType!._zod.optin !== undefined || admitsUndefined(valueType!));
}

function admitsUndefined({ _zod: { def } }: ZodNode): boolean {
  if (def.type === "nonoptional") return false;
  const inner = [def.innerType ?? def.out ?? [], def.options ?? []].flat();
  return ZOD_UNDEFINABLE.includes(def.type) || inner.some(admitsUndefined);
}

/** Whether zod finds no undeclared property in a value. Its other issues may be those of JSON's form. */
async function admitsNames(node: ZodNode, value: unknown): Promise<boolean> {
  try {
    const { issues = [] } = await node["~standard"].validate(value);
    return !issues.some((issue) => (issue as { code?: string }).code === "unrecognized_keys");
  } catch {
    // A transform may not take its own output.
    return true;
  }
}

/** The JSON Schema of an output does not show a `prefault()`, or the default of a pipe's input. */
function hasDefault({ _zod: { def } }: ZodNode): boolean {
  const inner = def.in ?? def.innerType;
  return def.type === "default" || def.type === "prefault" ||
    inner !== undefined && hasDefault(inner);
}

function isWriteOnly(node: ZodNode): boolean {
  const { in: input, innerType, options = [] } = node._zod.def;
  return node.meta?.()?.writeOnly === true ||
    [input, innerType, ...options].some((inner) => inner !== undefined && isWriteOnly(inner));
}

function readerOf(root: Keywords): SchemaReader {
  const patterns = new Map<string, RegExp>();
  return {
    root,
    usesWriteOnly: JSON.stringify(root).includes('"writeOnly":true'),
    keywordsOf: (schema) => schema,
    targetOf: (keywords) => resolveLocalReference(root, keywords.$ref as string) ?? true,
    patternOf: (source) => getOrInsert(patterns, source, () => new RegExp(source, "u")),
    isObject: isRecord,
  };
}

/**
 * Makes the constraints on the keys of a record. It prefers a library's own checks, since JSON Schema
 * has neither refinements nor the flags of a pattern.
 */
export function keyConstraints(
  reader: SchemaReader,
  checked: Constraints | undefined,
): Constraints {
  return (keywords, key) => {
    if (checked !== undefined && CHECKS in keywords) return checked(keywords, key);

    const name = key as string;
    const { minLength = 0, maxLength = Infinity } = keywords as Record<string, number>;
    if (name.length < minLength || name.length > maxLength) return false;
    if (typeof keywords.pattern === "string" && !reader.patternOf(keywords.pattern).test(name)) {
      return false;
    }

    try {
      return ((keywords[PREDICATES] ?? []) as Predicate[]).every((predicate) => predicate(name));
    } catch {
      // To say why it rejects a value, a predicate calls a context, which it does not get here.
      return false;
    }
  };
}

/**
 * The verdicts of a library's checks on the parts of one body. A check may be asynchronous, so one
 * that has not run counts as passed, and the caller starts again after {@linkcode Verdicts.settle}.
 */
export class Verdicts {
  readonly #checks: readonly Check[];
  readonly #known = new Map<Check, Map<unknown, boolean>>();
  #pending: [Check, unknown][] = [];

  constructor(checks: readonly Check[]) {
    this.#checks = checks;
  }

  /** Tells whether a value passes the constraints of one schema, as far as that is known. */
  passes(keywords: Keywords, value: unknown): boolean {
    const { minItems = 0, maxItems = Infinity } = keywords as Record<string, number>;
    if (Array.isArray(value) && (value.length < minItems || value.length > maxItems)) return false;

    return ((keywords[CHECKS] ?? []) as number[]).every((index) => {
      const check = this.#checks[index]!;
      const verdicts = getOrInsert(this.#known, check, () => new Map());
      if (!verdicts.has(value)) {
        verdicts.set(value, true);
        this.#pending.push([check, value]);
      }
      return verdicts.get(value);
    });
  }

  /** Runs the checks that were asked for, and tells whether all of them passed. */
  async settle(): Promise<boolean> {
    const pending = this.#pending;
    this.#pending = [];

    let allPassed = true;
    for (const [check, value] of pending) {
      if (await check(value)) continue;
      this.#known.get(check)!.set(value, false);
      allPassed = false;
    }
    return allPassed;
  }
}
