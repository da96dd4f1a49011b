/** The settings of an index, kept flat and without `index.` in front. */
import type { AnalysisSettings } from "../analysis/settings.ts";
import type { SearchLimits } from "../options.ts";
import { classOf } from "./_classes.ts";
import { illegal } from "./_failure.ts";
import { dictionary, isObject, type Json, Reader } from "./_reader.ts";
import { matchesAny } from "./_source.ts";

export type Settings = Readonly<Json>;

const LIMITS: Readonly<Record<string, keyof SearchLimits>> = {
  "max_result_window": "maxResultWindow",
  "max_terms_count": "maxTerms",
  "max_regex_length": "maxPatternLength",
  "mapping.total_fields.limit": "maxFields",
  "mapping.depth.limit": "maxDepth",
  "mapping.nested_objects.limit": "maxNestedObjects",
};
const FIXED = ["number_of_shards", "number_of_routing_shards", "sort.*", "similarity.*"];

/** Turns inner objects into names with dots. */
export function flattened(json: Json, prefix = "", flat: Json = dictionary()): Json {
  for (const [name, value] of Object.entries(json)) {
    if (isObject(value)) flattened(value, `${prefix}${name}.`, flat);
    else flat[prefix + name] = value;
  }
  return flat;
}

/** Turns names with dots into inner objects. */
export function unflattened(flat: Settings): Json {
  const root: Json = dictionary();
  for (const [name, value] of Object.entries(flat)) {
    const parts = name.split(".", 100), last = parts.pop()!;
    const inside = (outer: Json, part: string) =>
      (isObject(outer[part]) ? outer[part] : outer[part] = dictionary()) as Json;
    parts.reduce(inside, root)[last] = value;
  }
  return root;
}

/** Adds settings as a request writes them. A null removes one. */
export function withSettings(old: Settings, json: Json): Settings {
  const settings = dictionary(Object.entries(old));
  for (const [name, value] of Object.entries(flattened(json))) {
    const short = name.replace(/^index\./, "");
    if (value === null) delete settings[short];
    else settings[short] = value;
  }
  return settings;
}

export function checkChangeable(json: Json): void {
  const name = Object.keys(withSettings({}, json)).find((name) => matchesAny(FIXED, name));
  if (name !== undefined) throw illegal(`final setting [index.${name}] cannot be updated`);
}

/** The meaning of an index's settings. */
export interface Tuning {
  refreshIntervalMs: number;
  limits: Partial<SearchLimits>;
  analysis: AnalysisSettings | undefined;
  defaultFields: string[] | undefined;
  isReadOnly: boolean;
  isUnreadable: boolean;
  /** The names of the ingest pipelines that run by default, and after any other. */
  defaultPipeline: string | undefined;
  finalPipeline: string | undefined;
  /** The keys of `index.sort`, as a search would write them. */
  sort: Json[];
}

function readSort(reader: Reader): Json[] {
  const fields = reader.commas("sort.field") ?? [];
  const list = (name: string, ...allowed: string[]): string[] => {
    const values = reader.commas(`sort.${name}`)?.map((value) => value.toLowerCase());
    const fits = values?.length === fields.length && values.every((one) => allowed.includes(one));
    if (values === undefined || fits) return values ?? [];
    throw illegal(`index.sort.${name} must have one of [${allowed}] for each of index.sort.field`);
  };
  const orders = list("order", "asc", "desc");
  const modes = list("mode", "min", "max");
  const missing = list("missing", "_last", "_first");
  return fields.map((field, at) => ({
    [field]: { order: orders[at], mode: modes[at], missing: missing[at] },
  }));
}

/** @throws {Failure} For a setting that is unknown or malformed. */
export function readSettings(settings: Settings): Tuning {
  const refused = Object.keys(settings).find((name) =>
    classOf("settings", name, settings[name]) === "refused"
  );
  if (refused) {
    throw illegal(
      `the setting [index.${refused}] is not supported: this server lacks that feature`,
    );
  }
  const reader = new Reader("settings", settings, "illegal_argument_exception");
  const limits: Partial<SearchLimits> = {}, refreshMs = reader.duration("refresh_interval") ?? 1000;
  for (const [name, limit] of Object.entries(LIMITS)) {
    const value = reader.integer(name, 1);
    if (value !== undefined) limits[limit] = value;
  }
  const blocks = ["write", "read_only", "read_only_allow_delete"];
  const isReadOnly = blocks.map((name) => reader.boolean(`blocks.${name}`)).includes(true);
  const defaultFields = reader.strings("query.default_field");
  const isUnreadable = reader.boolean("blocks.read") ?? false;
  const defaultPipeline = reader.string("default_pipeline");
  const finalPipeline = reader.string("final_pipeline");
  const sort = readSort(reader);
  for (const name of ["hidden", "mapping.coerce", "mapping.ignore_malformed"]) reader.boolean(name);
  const known = ["analysis.*", "similarity.*.type", "similarity.*.k1", "similarity.*.b"];
  const unknown = reader.unread().find((name) =>
    !matchesAny(known, name) && classOf("settings", name, settings[name]) !== "tuning"
  );
  if (unknown !== undefined) {
    throw illegal(
      `unknown setting [index.${unknown}]: it is misspelt, or belongs to a plugin`,
    );
  }
  const analysis = unflattened(settings).analysis as AnalysisSettings | undefined;
  const refreshIntervalMs = refreshMs < 0 ? Infinity : refreshMs;
  return {
    refreshIntervalMs,
    limits,
    analysis,
    defaultFields,
    isReadOnly,
    isUnreadable,
    defaultPipeline,
    finalPipeline,
    sort,
  };
}

/** Reads a setting that is true or false. */
export function flagOf(settings: Settings, name: string): boolean | undefined {
  return settings[name] === undefined ? undefined : `${settings[name]}` !== "false";
}

/** Shows settings as Elasticsearch does, with every value as a string. */
export function shownSettings(settings: Settings, prefix: string, isFlat: boolean): Json {
  const flat = dictionary(
    Object.entries(settings).map((
      [name, value],
    ) => [prefix + name, Array.isArray(value) ? value.map(String) : `${value}`]),
  );
  return isFlat ? flat : unflattened(flat);
}

/** The values of the settings that have an effect, in an index that does not set them. */
export function defaultSettings(limits: SearchLimits): Settings {
  return {
    ...Object.fromEntries(Object.entries(LIMITS).map(([name, limit]) => [name, limits[limit]])),
    "refresh_interval": "1s",
    "query.default_field": ["*"],
    "default_pipeline": "_none",
    "final_pipeline": "_none",
    "hidden": false,
    "blocks.read": false,
    "blocks.write": false,
    "blocks.read_only": false,
    "blocks.read_only_allow_delete": false,
  };
}
