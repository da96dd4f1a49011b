/** A schema in the form that the engine uses: a flat table of fields by their full names. It never changes. */
import { checkOptions, either, integer, oneOf, type OptionRules } from "../../_internal/options.ts";
import { dateParser } from "./_dates.ts";
import { copyExact } from "./_exact_json.ts";
import type { FieldInfo } from "./_field_info.ts";
import { isRecord, RECORD } from "./_json.ts";
import { isNumeric, toIndexed } from "./_values.ts";
import type { Analysis } from "./analysis/analyzer.ts";
import { SearchError } from "./errors.ts";
import { type Encoding, encodingOf, partsOf } from "./fields/encodings.ts";
import { MAX_DIMENSIONS } from "./fields/vectors.ts";
import type { Dynamic, Field, Fields, FieldType, Schema } from "./schema.ts";
import type { FieldLayout } from "./storage/field_buffer.ts";
import { ID, NESTED, SEQUENCE, VERSION } from "./storage/segment.ts";

/** A field without the fields inside it. Objects and main fields come before those. */
export type FieldEntry = [name: string, definition: Field, isVariant: boolean];

/** A schema as the manifest has it. */
export interface FlatSchema extends Omit<Schema, "fields"> {
  entries: FieldEntry[];
}

export interface MappedField extends FieldInfo, FieldLayout {
  /** The paths of the rows that hold its values: `nestedPath`, and those that include it. */
  readonly levels: readonly string[];
  readonly isVariant: boolean;
  readonly variants: MappedField[];
  /** For objects: the treatment of unknown fields inside. */
  readonly dynamic: Dynamic;
  readonly encode?: Encoding | undefined;
  /** Whether it only serves its main field, so that patterns do not find it. */
  readonly isHidden?: boolean;
}

export const INVALID_ARGUMENT = {
  error: (message: string): Error => new SearchError("invalid_argument", message),
};
export const DYNAMIC_RULE = oneOf(true, false, "strict");

const NUMBERS: FieldType[] = ["long", "integer", "short", "byte", "double", "float"];
const SCALARS: FieldType[] = [...NUMBERS, "date", "boolean", "ip"];
const LEAVES: FieldType[] = [
  "text",
  "keyword",
  ...SCALARS,
  "range",
  "geo_point",
  "completion",
  "features",
  "vector",
];
const OBJECTS: FieldType[] = ["object", "nested"];

const FIELD_RULES: OptionRules<Field> = {
  type: oneOf(...LEAVES, ...OBJECTS, "alias"),
  analyzer: "string",
  searchAnalyzer: "string",
  phraseAnalyzer: "string",
  normalizer: "string",
  similarity: either(oneOf("bm25", "tfidf", "constant"), {
    expected: "{ k1, b } with k1 from 0 on and b from 0 to 1",
    test: (value) => Object(value).k1 >= 0 && Object(value).b >= 0 && Object(value).b <= 1,
  }),
  positions: "boolean",
  offsets: "boolean",
  norms: "boolean",
  column: "boolean",
  positionGap: integer(0, 1_000_000),
  ignoreAbove: integer(0),
  format: "string",
  nullValue: either("string", "number", "boolean"),
  unsigned: "boolean",
  scalingFactor: "positive",
  half: "boolean",
  path: "string",
  of: oneOf("integer", "long", "float", "double", "date", "ip"),
  nanos: "boolean",
  shingles: integer(2, 4),
  relations: {
    expected: "lists of names by name",
    test: (value) => isRecord(value) && Object.values(value as object).every(Array.isArray),
  },
  completion: RECORD,
  dimensions: integer(1, MAX_DIMENSIONS),
  space: oneOf("l2", "l1", "linf", "cosine", "dot_product", "inner_product"),
  bytes: "boolean",
  ignoreMalformed: "boolean",
  coerce: "boolean",
  copyTo: "strings",
  includeInParent: "boolean",
  includeInRoot: "boolean",
  enabled: "boolean",
  variants: RECORD,
  fields: RECORD,
  dynamic: DYNAMIC_RULE,
  meta: "any",
};

/** The types on which an option has an effect, if that is not all. */
const APPLIES_TO: Partial<Record<keyof Field, FieldType[]>> = {
  analyzer: ["text", "completion"],
  searchAnalyzer: ["text", "completion"],
  phraseAnalyzer: ["text"],
  normalizer: ["keyword"],
  similarity: ["text", "keyword", "boolean"],
  positions: ["text"],
  offsets: ["text"],
  norms: ["text"],
  column: ["text"],
  positionGap: ["text"],
  ignoreAbove: ["keyword"],
  format: ["date", "range"],
  nullValue: ["keyword", ...SCALARS],
  unsigned: ["long"],
  scalingFactor: ["double"],
  half: ["float"],
  path: ["alias"],
  of: ["range"],
  nanos: ["date"],
  shingles: ["text"],
  relations: ["keyword"],
  completion: ["completion"],
  dimensions: ["vector"],
  space: ["vector"],
  bytes: ["vector"],
  ignoreMalformed: [...SCALARS, "geo_point"],
  coerce: NUMBERS,
  copyTo: LEAVES,
  includeInParent: ["nested"],
  includeInRoot: ["nested"],
  variants: LEAVES,
  fields: OBJECTS,
  dynamic: OBJECTS,
};

/** The options that decide what the segments hold, with their defaults. */
const FIXED: Partial<Record<keyof Field, unknown>> = {
  type: undefined,
  analyzer: undefined,
  normalizer: undefined,
  positions: true,
  offsets: false,
  norms: true,
  positionGap: 100,
  format: undefined,
  nullValue: undefined,
  enabled: true,
  of: undefined,
  nanos: false,
  includeInParent: false,
  includeInRoot: false,
  shingles: undefined,
  dimensions: undefined,
  space: undefined,
  bytes: false,
};

/** The option without which a type means nothing. */
const REQUIRED: Partial<Record<FieldType, keyof Field>> = {
  alias: "path",
  range: "of",
  completion: "completion",
};

const RESERVED = [ID, NESTED, SEQUENCE, VERSION, "_score", "_doc"];
const MAX_SCHEMA_DEPTH = 100;

function refusal(name: string, reason: string): SearchError {
  return new SearchError("invalid_argument", `Cannot define the field "${name}": ${reason}`);
}

export function isObjectType(type: FieldType): boolean {
  return type === "object" || type === "nested";
}

function parentOf(name: string): string {
  return name.slice(0, Math.max(0, name.lastIndexOf(".")));
}

/** Lists the levels that hold a field's values, given those of its parent. */
function levelsOf(name: string, field: Field, outer: readonly string[]): readonly string[] {
  if (field.type !== "nested") return outer;
  return [name, ...field.includeInParent ? outer : [], ...field.includeInRoot ? [""] : []];
}

function kindOf(type: FieldType): FieldLayout["kind"] {
  if (type === "text") return "words";
  if (type === "boolean") return "flags";
  return isNumeric(type) || type === "vector" ? "numbers" : "terms";
}

function checkField(name: string, given: Field | FieldType, isVariant: boolean): Field {
  const parts = name.split(".");
  if (parts.some((part) => part.trim() === "")) throw refusal(name, "a part of its name is empty");
  if (parts.length > MAX_SCHEMA_DEPTH) throw refusal(name, "it lies too deep");
  if (RESERVED.includes(parts[0]!)) throw refusal(name, "the engine uses that name");
  const field = checkOptions(
    `the field "${name}"`,
    typeof given === "string" ? { type: given } : given,
    FIELD_RULES,
    { ...INVALID_ARGUMENT, required: ["type"], aliases: { properties: "fields" } },
  );
  for (const [option, types] of Object.entries(APPLIES_TO)) {
    if (field[option as keyof Field] === undefined || types.includes(field.type)) continue;
    throw refusal(name, `"${option}" does not apply to the type ${field.type}`);
  }
  const required = REQUIRED[field.type];
  if (required && field[required] === undefined) throw refusal(name, `it needs "${required}"`);
  if (field.offsets && field.positions === false) throw refusal(name, "offsets need positions");
  if (isVariant && field.type === "vector") throw refusal(name, "a variant cannot be a vector");
  if (isVariant && (!LEAVES.includes(field.type) || field.copyTo || field.variants)) {
    throw refusal(name, "a variant cannot be an object, be copied, or have variants");
  }
  return field;
}

/** Checks fields, and lists them with their full names. */
export function flatten(fields: Fields, prefix = "", isVariant = false): FieldEntry[] {
  return Object.entries(fields).flatMap(([key, given]): FieldEntry[] => {
    const name = prefix + key;
    if (isVariant && key.includes(".")) throw refusal(name, "a variant's name cannot have a dot");
    const { fields = {}, variants = {}, ...definition } = checkField(name, given, isVariant);
    return [
      [name, copyExact(definition), isVariant],
      ...flatten(fields, `${name}.`),
      ...flatten(variants, `${name}.`, true),
    ];
  });
}

/** Adds fields to a list, with the objects that their names imply. */
export function mergeEntries(
  old: readonly FieldEntry[],
  added: readonly FieldEntry[],
): FieldEntry[] {
  const all = new Map(old.map((entry) => [entry[0], entry]));
  const implied = new Set<string>();
  const requireObject = (name: string, child: string): void => {
    if (name === "") return;
    const type = all.get(name)?.[1].type;
    if (type !== undefined && isObjectType(type)) return;
    if (type !== undefined) throw refusal(child, `"${name}" has the type ${type}, not object`);
    requireObject(parentOf(name), child);
    all.set(name, [name, { type: "object" }, false]);
    implied.add(name);
  };
  for (const [name, definition, isVariant] of added) {
    if (!isVariant) requireObject(parentOf(name), name);
    const before = implied.delete(name) && isObjectType(definition.type)
      ? undefined
      : all.get(name)?.[1];
    // A stored mapping may have these as plain keywords and dates, and such fields stay as they are.
    const isOlder = definition.type === "completion"
      ? before?.type === "keyword"
      : definition.nanos && before?.type === "date" && !before.nanos;
    if (isOlder && JSON.stringify(before!.meta) === JSON.stringify(definition.meta)) continue;
    for (const [option, usual] of before ? Object.entries(FIXED) : []) {
      const [was, now] = [before!, definition].map((one) => one[option as keyof Field] ?? usual);
      if (was === now || option === "enabled" && definition.enabled === undefined) continue;
      if (option === "dimensions" && (was === undefined || now === undefined)) continue;
      throw refusal(
        name,
        `"${option}" cannot change from ${was ?? "the default"} to ${now ?? "the default"}`,
      );
    }
    all.set(name, [name, { ...before, ...definition }, isVariant]);
  }
  return [...all.values()];
}

/** The analyzers that a list of fields names. */
export function analyzerNames(entries: readonly FieldEntry[]): string[] {
  return entries.flatMap((
    [, field],
  ) => [field.analyzer, field.searchAnalyzer, field.phraseAnalyzer])
    .filter((name) => name !== undefined);
}

/** Tells whether a name fits a pattern in which `*` stands for any text. */
export function fitsPattern(pattern: string, name: string): boolean {
  const [first, ...others] = pattern.split("*") as [string, ...string[]];
  const last = others.pop();
  if (last === undefined) return name === first;
  if (!name.startsWith(first)) return false;
  let at = first.length;
  for (const part of others) {
    const found = name.indexOf(part, at);
    if (found < 0) return false;
    at = found + part.length;
  }
  return name.length - last.length >= at && name.endsWith(last);
}

export class Mapping {
  readonly flat: FlatSchema;
  readonly analysis: Analysis;
  readonly #fields = new Map<string, MappedField>();

  constructor(flat: FlatSchema, analysis: Analysis) {
    this.flat = flat;
    this.analysis = analysis;
    for (const entry of flat.entries) {
      const field = this.#resolve(entry);
      const { name, definition: { format, nullValue, phraseAnalyzer } } = field;
      if (format !== undefined) dateParser(format);
      if (phraseAnalyzer !== undefined) analysis.analyzer(phraseAnalyzer);
      if (nullValue !== undefined && toIndexed(field, nullValue) === undefined) {
        throw refusal(name, `its "nullValue" does not fit the type ${field.type}`);
      }
      if (field.isVariant) this.#fields.get(parentOf(name))!.variants.push(field);
      this.#fields.set(name, field);
      this.#addParts(field);
    }
    for (const { name, type, definition, nestedPath } of this.#fields.values()) {
      if (type !== "alias") continue;
      const target = this.#fields.get(definition.path!);
      if (target && LEAVES.includes(target.type) && target.nestedPath === nestedPath) continue;
      throw refusal(
        name,
        `an alias needs a field with values in the same nested object, which "${definition.path}" is not`,
      );
    }
  }

  #addParts(field: MappedField): void {
    for (const { suffix, definition, encode, wrap } of partsOf(field)) {
      const part: MappedField = {
        ...this.#resolve([field.name + suffix, definition, true]),
        sourcePath: field.sourcePath,
        nestedPath: field.nestedPath,
        levels: field.levels,
        isHidden: suffix[0] === "#",
        encode,
        ...wrap &&
          {
            analyzer: wrap(field.analyzer!, false),
            searchAnalyzer: wrap(field.searchAnalyzer!, true),
          },
      };
      field.variants.push(part);
      this.#fields.set(part.name, part);
    }
  }

  #resolve([name, definition, isVariant]: FieldEntry): MappedField {
    const { type, normalizer, analyzer, searchAnalyzer } = definition;
    const parent = this.#fields.get(parentOf(name));
    const isText = type === "text";
    const isAnalyzed = isText || type === "completion";
    const usual = analyzer ?? "default";
    const forQueries = searchAnalyzer ?? analyzer ?? "default_search";
    const normalize = normalizer === undefined ? undefined : this.analysis.normalizer(normalizer);
    return {
      name,
      type,
      definition,
      isVariant,
      variants: [],
      sourcePath: isVariant ? parentOf(name) : name,
      nestedPath: type === "nested" ? name : parent?.nestedPath ?? "",
      levels: levelsOf(name, definition, parent?.levels ?? [""]),
      dynamic: definition.dynamic ?? parent?.dynamic ?? this.flat.dynamic ?? true,
      encode: encodingOf(definition),
      analyzer: isAnalyzed ? this.analysis.analyzer(usual) : normalize,
      searchAnalyzer: isAnalyzed ? this.analysis.analyzer(forQueries) : normalize,
      kind: kindOf(type),
      isOrdered: type === "vector",
      detail: !isText || definition.positions === false ? 0 : definition.offsets ? 3 : 1,
      hasNorms: isText && definition.norms !== false,
      positionGap: definition.positionGap ?? 100,
    };
  }

  /** Returns a field, or for an alias the field that it stands for. */
  field(name: string): MappedField | undefined {
    const field = this.#fields.get(name);
    return field?.type === "alias" ? this.#fields.get(field.definition.path!) : field;
  }

  all(): MappedField[] {
    return [...this.#fields.values()].filter(({ isHidden }) => !isHidden);
  }

  /** The searchable fields whose names fit a pattern. */
  matching(pattern: string): MappedField[] {
    const names = pattern.includes("*")
      ? this.all().map(({ name }) => name).filter((name) => fitsPattern(pattern, name))
      : [pattern];
    const found = [...new Set(names.flatMap((name) => this.field(name) ?? []))];
    return found.filter(({ type, definition }) =>
      !isObjectType(type) && definition.enabled !== false
    );
  }

  /** Returns a mapping with more fields. */
  with(added: readonly FieldEntry[]): Mapping {
    return new Mapping(
      { ...this.flat, entries: mergeEntries(this.flat.entries, added) },
      this.analysis,
    );
  }

  /** Returns a copy as a tree. */
  schema(): Schema {
    const { entries, ...rest } = copyExact(this.flat);
    const byParent = Map.groupBy(entries, ([name]) => parentOf(name));
    const inside = (parent: string): Fields =>
      Object.fromEntries((byParent.get(parent) ?? []).map(([name, definition]) => {
        const part = isObjectType(definition.type) ? "fields" : "variants";
        const field = byParent.has(name) ? { ...definition, [part]: inside(name) } : definition;
        return [name.slice(name.lastIndexOf(".") + 1), field];
      }));
    return { ...rest, fields: inside("") };
  }
}
