/** Elasticsearch's runtime fields and OpenSearch's derived ones, whose values a search computes. */
import { parseExact } from "../../_exact_json.ts";
import { fitsPattern, type MappedField, type Mapping } from "../../_mapping.ts";
import { isNumeric, toIndexed } from "../../_values.ts";
import { DateTime } from "../../painless/dates.ts";
import { cannotCast, fromJson, ScriptError, type Value } from "../../painless/values.ts";
import { type ComputedField, ID_FIELD } from "../../query/context.ts";
import { defined, type FieldLookup } from "../../query_string/leaves.ts";
import type { Field } from "../../schema.ts";
import { compareTerms } from "../../storage/dictionary.ts";
import { dateParser } from "../../_dates.ts";
import { dictionary, type Json, readAll, type Reader } from "../_reader.ts";
import { valuesAt } from "../_source.ts";
import { type Doc, readScript, segmentDoc, sourceOf } from "./scripts.ts";

export interface RuntimeField extends ComputedField {
  /** Returns a document's values as they would be indexed, in ascending order. */
  evaluate(doc: Doc, document: () => unknown): (string | number)[];
}

export type RuntimeFields = ReadonlyMap<string, RuntimeField>;

/** The members of a mapping that define such fields. */
export const RUNTIME_SECTIONS = ["runtime", "derived"] as const;

const TYPES = ["keyword", "long", "double", "float", "date", "boolean", "ip"] as const;
/** Elasticsearch's limits. */
const MAX_VALUES = 100;
const MAX_CHAIN = 5;

function emitted(field: MappedField, value: Value | undefined): string | number {
  const { type } = field;
  if (type === "date" && value instanceof DateTime) return value.ms;
  if (type === "boolean") {
    if (typeof value === "boolean") return Number(value);
  } else if (isNumeric(type)) {
    const isFloat = type === "double" || type === "float";
    if (typeof value === "bigint" || isFloat && typeof value === "number") return Number(value);
  } else if (typeof value === "string") {
    const term = toIndexed(field, value);
    if (term === undefined) throw new ScriptError(`'${value}' is not an IP string literal.`);
    return term as string;
  }
  throw cannotCast(value, isNumeric(type) ? type.replace("date", "long") : "String");
}

/** Returns the function that gives a document's values, in any order. */
function readValues(reader: Reader, field: MappedField): RuntimeField["evaluate"] {
  const json = reader.any("script");
  if (json === undefined) {
    return (_, document) =>
      valuesAt(document(), field.name).flatMap((value) => toIndexed(field, value) ?? [])
        .map((value) => typeof value === "bigint" ? Number(value) : value);
  }

  const script = readScript(json, ["doc"], ["emit"]);
  const needsSource = sourceOf(json).includes("_source");
  return (doc, document) => {
    const values: (string | number)[] = [];
    const emit = (value: Value): Value => {
      if (values.push(emitted(field, value)) <= MAX_VALUES) return null;
      throw new ScriptError(`Runtime field [${field.name}] emits more than [${MAX_VALUES}] values`);
    };
    script([doc], needsSource ? [["_source", fromJson(document())]] : undefined, undefined, {
      emit,
    });
    return values;
  };
}

function readField(name: string, reader: Reader): RuntimeField {
  const type = reader.choice("type", ...TYPES) ?? reader.missing("type");
  const format = type === "date" ? reader.string("format") : undefined;
  if (format !== undefined) dateParser(format);
  const goesOn = reader.choice("on_script_error", "fail", "continue") === "continue";
  reader.ignore("meta", "prefilter_field");
  const field: MappedField = {
    ...ID_FIELD,
    name,
    sourcePath: name,
    type,
    definition: defined<Field>({ type, format }),
    kind: type === "boolean" ? "flags" : isNumeric(type) ? "numbers" : "terms",
  };
  const valuesOf = readValues(reader, field);

  const evaluate: RuntimeField["evaluate"] = (doc, document) => {
    if (doc.depth >= MAX_CHAIN) {
      throw new ScriptError(`Runtime field [${name}] depends on itself, or on too many others`);
    }
    try {
      const values = valuesOf(doc, document);
      if (isNumeric(type)) return (values as number[]).sort((a, b) => a - b);
      return (values as string[]).sort(compareTerms);
    } catch (error) {
      if (goesOn && error instanceof ScriptError) return [];
      throw error;
    }
  };
  return {
    ...field,
    isRuntime: true,
    evaluate,
    compute(context, segment, depth) {
      const { doc, moveTo } = segmentDoc(context, segment, depth);
      return (number) => {
        moveTo(number);
        context.poll(16);
        return evaluate(doc, () => parseExact(segment.stored.get(number, true).text));
      };
    },
  };
}

/** Reads definitions by name. A null stands for one that is removed. */
export function readRuntimeFields(definitions: Json): RuntimeFields {
  return new Map(
    Object.entries(definitions).filter(([, json]) => json !== null).map(([name, json]) => [
      name,
      readAll(name, json, (reader) => readField(name, reader), "mapper_parsing_exception"),
    ]),
  );
}

/** The definitions in a mapping. */
export function runtimeOf(root: Json): Json {
  return Object.assign(dictionary(), ...RUNTIME_SECTIONS.map((section) => root[section]));
}

/** Merges the roots of two mappings. A later definition replaces an earlier one, and null removes it. */
export function mergeRoots(first: Json, second: Json): Json {
  const root = { ...first, ...second };
  for (const section of RUNTIME_SECTIONS) {
    const entries = Object.entries({ ...first[section] as Json, ...second[section] as Json })
      .filter(([, json]) => json !== null);
    if (entries.length > 0) root[section] = dictionary(entries);
    else delete root[section];
  }
  return root;
}

/** Adds runtime fields to a mapping, where they hide the fields of their names. */
export function withRuntime(mapping: Mapping, fields: RuntimeFields): FieldLookup {
  if (fields.size === 0) return mapping;
  return {
    analysis: mapping.analysis,
    field: (name) => fields.get(name) ?? mapping.field(name),
    matching: (pattern) => [
      ...mapping.matching(pattern).filter(({ name }) => !fields.has(name)),
      ...[...fields.values()].filter(({ name }) => fitsPattern(pattern, name)),
    ],
  };
}
