/** Elasticsearch's mappings as the library's fields, and back. A field's `meta` keeps its own words. */
import { messageOf } from "../../../_internal/message_of.ts";
import { dateParser } from "../_dates.ts";
import { isIntegerText, parseExact, stringifyExact } from "../_exact_json.ts";
import { isLongText } from "../_rows.ts";
import { SearchError } from "../errors.ts";
import { defined } from "../query_string/leaves.ts";
import type {
  Dynamic,
  Field,
  Fields,
  FieldType,
  FieldValue,
  Schema,
  Similarity,
} from "../schema.ts";
import { remarkOn } from "./_classes.ts";
import { readCompletionSettings } from "./fields/completion.ts";
import { ROUTING, shardCount } from "./fields/routing.ts";
import { readRuntimeFields, RUNTIME_SECTIONS } from "./fields/runtime.ts";
import { readDenseVector, readKnnVector } from "./fields/vector_mappings.ts";
import { dictionary, isObject, type Json, own, plainValue, readAll, Reader } from "./_reader.ts";
import { flagOf, type Settings } from "./_settings.ts";
import { matchesAny, type SourceFilter } from "./_source.ts";

const ERROR = "mapper_parsing_exception";
const TYPES: Readonly<Record<string, FieldType>> = {
  text: "text",
  match_only_text: "text",
  keyword: "keyword",
  wildcard: "keyword",
  search_as_you_type: "text",
  completion: "completion",
  join: "keyword",
  alias: "alias",
  geo_point: "geo_point",
  rank_feature: "float",
  rank_features: "features",
  dense_vector: "vector",
  knn_vector: "vector",
  integer_range: "range",
  long_range: "range",
  float_range: "range",
  double_range: "range",
  date_range: "range",
  ip_range: "range",
  binary: "keyword",
  long: "long",
  unsigned_long: "long",
  integer: "integer",
  short: "short",
  byte: "byte",
  double: "double",
  scaled_float: "double",
  float: "float",
  half_float: "float",
  date: "date",
  date_nanos: "date",
  boolean: "boolean",
  ip: "ip",
  object: "object",
  nested: "nested",
};
/** The options of a field that was not made from a mapping, by their names in one. */
const NAMES = {
  analyzer: "analyzer",
  search_analyzer: "searchAnalyzer",
  search_quote_analyzer: "phraseAnalyzer",
  normalizer: "normalizer",
  ignore_above: "ignoreAbove",
  format: "format",
  null_value: "nullValue",
  copy_to: "copyTo",
  include_in_parent: "includeInParent",
  include_in_root: "includeInRoot",
  enabled: "enabled",
  path: "path",
} as const;

function readDynamic(reader: Reader): Dynamic | undefined {
  const dynamic = reader.choice("dynamic", "true", "false", "strict");
  return dynamic === "true" || dynamic === "false" ? dynamic === "true" : dynamic;
}

function readSimilarity(reader: Reader, settings: Settings): Similarity | undefined {
  const name = reader.string("similarity") ?? "default";
  const setting = (part: string) => settings[`similarity.${name}.${part}`];
  const type = setting("type") ?? name;
  const isAskedFor = reader.json.type === "keyword" && reader.boolean("use_similarity");
  if (type === "default") return isAskedFor ? "bm25" : undefined;
  if (type === "boolean" || type === "classic") return type === "boolean" ? "constant" : "tfidf";
  if (type !== "BM25") throw reader.error(`does not support the similarity [${type}]`);
  return { k1: Number(setting("k1") ?? 1.2), b: Number(setting("b") ?? 0.75) };
}

function readText(reader: Reader): Partial<Field> {
  const detail = reader.choice("index_options", "docs", "freqs", "positions", "offsets");
  const hasVectors = reader.string("term_vector")?.includes("offsets");
  return defined({
    analyzer: reader.string("analyzer"),
    searchAnalyzer: reader.string("search_analyzer"),
    phraseAnalyzer: reader.string("search_quote_analyzer"),
    positions: detail !== "docs" && detail !== "freqs",
    offsets: detail === "offsets" || hasVectors,
    norms: reader.boolean("norms"),
    positionGap: reader.integer("position_increment_gap"),
    column: reader.boolean("fielddata"),
  });
}

function readNullValue(reader: Reader): FieldValue | undefined {
  const value = reader.value("null_value");
  return value === undefined ? undefined : plainValue(value);
}

function readRelations(reader: Reader): Record<string, string[]> {
  return Object.fromEntries(reader.unread().map((name) => [name, reader.strings(name) ?? []]));
}

/** Reads the options of a type whose values are not single words or numbers. */
function readComposite(
  reader: Reader,
  kind: string,
  settings: Settings,
): Partial<Field> | undefined {
  switch (TYPES[kind]) {
    case "alias":
      return { path: reader.string("path") ?? reader.missing("path") };
    case "features":
      return {};
    case "vector":
      return kind === "dense_vector" ? readDenseVector(reader) : readKnnVector(reader, settings);
    case "range":
      reader.choice("coerce", "true");
      return defined({
        of: kind.split("_")[0] as Field["of"],
        format: kind === "date_range" ? reader.string("format") : undefined,
      });
    case "geo_point":
      reader.choice("ignore_z_value", "true");
      return defined({
        ignoreMalformed: reader.boolean("ignore_malformed") ??
          flagOf(settings, "mapping.ignore_malformed"),
        copyTo: reader.strings("copy_to"),
      });
    case "completion":
      return defined({
        analyzer: reader.string("analyzer") ?? "simple",
        searchAnalyzer: reader.string("search_analyzer"),
        completion: readCompletionSettings(reader),
        variants: readFields(reader.object("fields"), settings),
      });
  }
  return kind === "join"
    ? { relations: reader.inner("relations", readRelations) ?? {} }
    : undefined;
}

function readLeaf(reader: Reader, kind: string, settings: Settings): Partial<Field> {
  const type = TYPES[kind]!, isIndexed = reader.boolean("index") !== false;
  if (kind === "binary") return { enabled: false };
  if (kind.startsWith("rank_feature")) reader.boolean("positive_score_impact");
  const composite = readComposite(reader, kind, settings);
  if (composite) return composite;
  if (type === "keyword") reader.ignore("index_options");
  if (type === "keyword") reader.choice("norms", "false");
  const hasTerms = type === "text" || type === "keyword";
  const isNumber = !hasTerms && type !== "date" && type !== "boolean" && type !== "ip";
  return defined({
    ...type === "text" ? readText(reader) : { nullValue: readNullValue(reader) },
    ...type === "text" && !isIndexed && !reader.json.fields && { enabled: false },
    ...type === "keyword" &&
      { normalizer: reader.string("normalizer"), ignoreAbove: reader.integer("ignore_above") },
    shingles: kind === "search_as_you_type"
      ? reader.integer("max_shingle_size", 2) ?? 3
      : undefined,
    nanos: kind === "date_nanos" || undefined,
    scalingFactor: kind === "scaled_float" ? reader.number("scaling_factor") : undefined,
    half: kind === "half_float" || undefined,
    unsigned: kind === "unsigned_long" || undefined,
    format: type === "date" ? reader.string("format") : undefined,
    similarity: hasTerms ? readSimilarity(reader, settings) : undefined,
    ignoreMalformed: hasTerms
      ? undefined
      : reader.boolean("ignore_malformed") ?? flagOf(settings, "mapping.ignore_malformed"),
    coerce: isNumber ? reader.boolean("coerce") ?? flagOf(settings, "mapping.coerce") : undefined,
    copyTo: reader.strings("copy_to"),
    variants: readFields(reader.object("fields"), settings),
  });
}

function readField(name: string, json: unknown, settings: Settings): Field {
  return readAll(name, json, (reader) => {
    const kind = reader.string("type") ?? "object", type = own(TYPES, kind);
    if (!type) {
      const remark = remarkOn("field_type", kind);
      throw reader.error(`has the type [${kind}], which is not supported: ${remark}`);
    }
    reader.part = "field";
    if (type === "object" || type === "nested") {
      const fields = readFields(reader.object("properties"), settings);
      const [dynamic, enabled] = [readDynamic(reader), reader.boolean("enabled")];
      const inclusion = type === "nested" && {
        includeInParent: reader.boolean("include_in_parent"),
        includeInRoot: reader.boolean("include_in_root"),
      };
      return defined<Field>({ type, fields, dynamic, enabled, ...inclusion });
    }
    const { fields: _, ...mapping } = reader.json;
    return { ...readLeaf(reader, kind, settings), type, meta: { mapping } };
  }, ERROR);
}

function readFields(properties: Json | undefined, settings: Settings): Fields | undefined {
  return properties && dictionary(
    Object.entries(properties).map(([name, json]) => [name, readField(name, json, settings)]),
  );
}

/** Chooses the definition of a new field, or leaves the choice to the next template. */
type Template = (path: string, kind: string, usual: Field) => Field | undefined;

function readTemplate(json: unknown, settings: Settings): Template {
  const [name, body] = readAll("dynamic_templates", json, (one) => one.only("template"), ERROR);
  return readAll(name, body, (reader): Template => {
    const mapping = stringifyExact(reader.object("mapping") ?? reader.missing("mapping"));
    const condition = (wanted: string, unwanted: string) => {
      const yes = reader.strings(wanted) ?? ["*"], no = reader.strings(unwanted) ?? [];
      return (text: string) => matchesAny(yes, text) && !matchesAny(no, text);
    };
    const byName = condition("match", "unmatch"), byPath = condition("path_match", "path_unmatch");
    const byKind = condition("match_mapping_type", "unmatch_mapping_type");
    reader.choice("match_pattern", "simple");
    const make = (leaf: string, type: string) => {
      const text = mapping.replaceAll("{dynamic_type}", type)
        .replaceAll("{name}", () => JSON.stringify(leaf).slice(1, -1));
      return readField(leaf, { type, ...parseExact<Json>(text) }, settings);
    };
    // A template that has its type can be checked before a document needs it.
    if (/^\{.*"type":"\w+"/.test(mapping)) make(name, "text");
    return (path, kind, usual) => {
      const leaf = path.slice(path.lastIndexOf(".") + 1);
      if (!byName(leaf) || !byPath(path) || !byKind(kind)) return undefined;
      try {
        return make(leaf, usual.type);
      } catch (error) {
        throw new SearchError("invalid_argument", messageOf(error));
      }
    };
  }, ERROR);
}

/** A mapping, taken apart. */
export interface ReadMappings {
  schema: Schema;
  /** All of it but `properties` and `dynamic`, which the index does not store. */
  root: Json;
  dynamicField(path: string, usual: Field, value: unknown): Field;
  /** The part of each document that responses show. */
  source: SourceFilter;
  /** Whether documents keep their routing. */
  isRouted: boolean;
  requiresRouting: boolean;
}

const STRING: Field = {
  type: "text",
  variants: { keyword: { type: "keyword", ignoreAbove: 256 } },
};
const UNINDEXED: Field = { type: "object", enabled: false };
const SLASHED_DATES = "yyyy/MM/dd HH:mm:ss||yyyy/MM/dd||epoch_millis";
const KINDS: Readonly<Record<string, string>> = { text: "string", float: "double" };

/** Elasticsearch's choice for a new field with a number, where the library would take `double`. */
export function numberField(digits: string): Field {
  if (isLongText(digits)) return { type: "long" };
  // Elasticsearch refuses the numbers that fit neither.
  const isFloat = !isIntegerText(digits) && Number.isFinite(Math.fround(Number(digits)));
  return { type: isFloat ? "float" : "double" };
}

/** Returns the function that finds dates and numbers in strings, as the mapping asks. */
function readDetection(reader: Reader): (text: string, usual: Field) => Field {
  const detectsDates = reader.boolean("date_detection") ?? true;
  const detectsNumbers = reader.boolean("numeric_detection") ?? false;
  const given = reader.strings("dynamic_date_formats");
  const formats = (given ?? [SLASHED_DATES]).map((format) => ({
    format,
    parse: dateParser(format),
  }));
  return (text, usual) => {
    if (/^-?\d+(?:\.\d+)?$/.test(text)) return detectsNumbers ? numberField(text) : STRING;
    if (!detectsDates) return STRING;
    if (usual.type === "date" && !given) return usual;
    const format = formats.find(({ parse }) => !Number.isNaN(parse(text)))?.format;
    return format === undefined ? STRING : { type: "date", format };
  };
}

function readSource(reader: Reader, isRouted: boolean): SourceFilter {
  const isEnabled = reader.boolean("enabled") ?? true;
  const includes = reader.strings("includes") ?? [];
  const excludes = [...reader.strings("excludes") ?? [], ...isRouted ? [ROUTING] : []];
  return isEnabled && (includes.length + excludes.length === 0 || { includes, excludes });
}

export function readMappings(json: Json, settings: Settings): ReadMappings {
  return readAll("mappings", json, (reader) => {
    const { properties: _, dynamic: __, ...root } = json;
    const templates = reader.array("dynamic_templates")?.map((one) => readTemplate(one, settings));
    const detect = readDetection(reader);
    reader.object("_meta");
    reader.object("_data_stream_timestamp");
    for (const section of RUNTIME_SECTIONS) readRuntimeFields(reader.object(section) ?? {});
    const requiresRouting = reader.inner(ROUTING, (routing) => routing.boolean("required")) ??
      false;
    const isRouted = requiresRouting || shardCount(settings) > 1;
    const source = reader.inner("_source", (one) => readSource(one, isRouted)) ??
      readSource(new Reader("_source", {}), isRouted);
    const declared = readFields(reader.object("properties"), settings);
    const fields = isRouted
      ? dictionary([...Object.entries(declared ?? {}), [ROUTING, UNINDEXED]])
      : declared;
    const dynamicField = (path: string, usual: Field, value: unknown) => {
      if (typeof value === "string") usual = detect(value, usual);
      for (const template of templates ?? []) {
        const field = template(path, KINDS[usual.type] ?? usual.type, usual);
        if (field) return field;
      }
      if (usual.type === "text" || usual.type === "object" || usual.type === "boolean") {
        return usual;
      }
      const ignoreMalformed = flagOf(settings, "mapping.ignore_malformed");
      const coerce = usual.type === "date" ? undefined : flagOf(settings, "mapping.coerce");
      return defined<Field>({ ...usual, ignoreMalformed, coerce });
    };
    return {
      schema: defined<Schema>({ fields, dynamic: readDynamic(reader) }),
      root,
      dynamicField,
      source,
      isRouted,
      requiresRouting,
    };
  }, ERROR);
}

/** The mapping from which a field was made, without its multi-fields, or one that describes it. */
export function mappingOfField(field: Field): Json {
  if (isObject(field.meta) && isObject(field.meta.mapping)) {
    const { mapping } = field.meta;
    if (mapping.type !== "dense_vector") return mapping;
    // Its first vector may have decided the dimensions.
    const usual = field.space && { index: true, similarity: "cosine" };
    return defined<Json>({ ...usual, ...mapping, dims: field.dimensions });
  }
  const isImplied = field.type === "object" && field.fields !== undefined;
  return defined<Json>({
    type: isImplied ? undefined : field.type,
    dynamic: field.dynamic?.toString(),
    ...Object.fromEntries(Object.entries(NAMES).map(([name, option]) => [name, field[option]])),
  });
}

function propertiesOf(fields: Fields = {}): Json | undefined {
  const entries = Object.keys(fields).filter((name) => name !== ROUTING).sort().map(
    (name): [string, Json] => {
      const field = fields[name] as Field;
      const inner = {
        properties: propertiesOf(field.fields),
        fields: propertiesOf(field.variants),
      };
      return [name, { ...mappingOfField(field), ...defined<Json>(inner) }];
    },
  );
  return entries.length > 0 ? dictionary(entries) : undefined;
}

export function mappingsOf({ fields, dynamic }: Schema, root: Json): Json {
  const shown = dynamic === undefined || dynamic === true ? undefined : `${dynamic}`;
  return defined<Json>({ dynamic: shown, ...root, properties: propertiesOf(fields) });
}
