/** Patterns with `*`, and the parts of documents and responses that they select. */
import { parseExact, stringifyExact } from "../_exact_json.ts";
import { fitsPattern } from "../_mapping.ts";
import { mayHaveRouting, ROUTING } from "./fields/routing.ts";
import { dictionary, isObject, type Json, readAll } from "./_reader.ts";

/** The whole document, none of it, or some of its fields. */
export type SourceFilter = boolean | { includes: string[]; excludes: string[] };

export function matchesAny(patterns: readonly string[], text: string): boolean {
  return patterns.some((pattern) => fitsPattern(pattern, text));
}

/** Reads the `_source` of a body. */
export function readSourceFilter(value: unknown): SourceFilter | undefined {
  if (value === undefined || typeof value === "boolean") return value;
  return readAll("_source", isObject(value) ? value : { includes: value }, (source) => ({
    includes: source.strings("includes") ?? source.strings("include") ?? [],
    excludes: source.strings("excludes") ?? source.strings("exclude") ?? [],
  }));
}

/** A test of the keys that lead to a value: whether all of it is kept, none of it, or it depends on what follows. */
type Verdict = (keys: readonly string[], isInside: boolean) => boolean | undefined;

function isEmptyObject(value: unknown): boolean {
  return isObject(value) && Object.keys(value).length === 0;
}

function prune(value: unknown, keys: string[], isInside: boolean, verdict: Verdict): unknown {
  if (Array.isArray(value)) {
    // An item that has lost all its members is left out.
    const items = value.map((item) => prune(item, keys, isInside, verdict))
      .filter((item, at) => item !== undefined && isEmptyObject(item) === isEmptyObject(value[at]));
    return items.length > 0 || isInside ? items : undefined;
  }
  if (!isObject(value)) return isInside ? value : undefined;
  const kept: Json = dictionary();
  let isEmpty = true;
  for (const [name, inner] of Object.entries(value)) {
    const innerKeys = [...keys, name];
    const keeps = verdict(innerKeys, isInside);
    if (keeps === false) continue;
    const part = prune(inner, innerKeys, keeps === true, verdict);
    if (part === undefined) continue;
    kept[name] = part;
    isEmpty = false;
  }
  return isEmpty && !isInside ? undefined : kept;
}

/** Returns the JSON of the selected part of a document. */
export function filterSource(text: string, filter: SourceFilter): string | undefined {
  if (typeof filter === "boolean") return filter ? text : undefined;
  const { includes, excludes } = filter;
  const hasEffect = (name: string) => name !== ROUTING || mayHaveRouting(text);
  if (includes.length === 0 && !excludes.some(hasEffect)) return text;
  // A key with dots lies inside the objects that its parts name.
  const covers = (patterns: string[], path: string) =>
    patterns.some((pattern) => fitsPattern(pattern, path) || path.startsWith(`${pattern}.`));
  const verdict: Verdict = (keys, isInside) => {
    const path = keys.join(".");
    return covers(excludes, path) ? false : isInside || covers(includes, path) || undefined;
  };
  return stringifyExact(prune(parseExact(text), [], includes.length === 0, verdict) ?? {});
}

/** Applies `filter_path`, where `*` stays within a key, `**` spans any keys, `\.` is a key's dot and `-` excludes. */
export function filterPaths(response: unknown, filters: string[]): unknown {
  const fits = (filter: string, names: readonly string[]) => {
    let reached = [0];
    for (const escaped of filter.split(/(?<!\\)\./)) {
      const part = escaped.replaceAll("\\.", ".");
      reached = part === "**"
        ? [...names.keys(), names.length].filter((at) => at >= (reached[0] ?? Infinity))
        : reached.filter((at) => at < names.length && fitsPattern(part, names[at]!)).map((at) =>
          at + 1
        );
    }
    return reached.includes(names.length);
  };
  const includes = filters.filter((filter) => filter[0] !== "-");
  const verdict: Verdict = (keys, isInside) =>
    filters.some((filter) => filter[0] === "-" && fits(filter.slice(1), keys))
      ? false
      : isInside || includes.some((filter) => fits(filter, keys)) || undefined;
  return prune(response, [], includes.length === 0, verdict) ?? {};
}

/** Lists the values at a path with dots, through arrays and through keys that have dots themselves. */
export function valuesAt(value: unknown, path: string): unknown[] {
  if (Array.isArray(value)) return value.flatMap((item) => valuesAt(item, path));
  if (path === "") return value === null ? [] : [value];
  if (!isObject(value)) return [];
  return Object.keys(value)
    .filter((name) => path === name || path.startsWith(`${name}.`))
    .flatMap((name) => valuesAt(value[name], path.slice(name.length + 1)));
}

/** Adds a member whose value is JSON already to the JSON of an object that is not empty. */
export function withMember(json: string, name: string, value: string | undefined): string {
  return value === undefined ? json : `${json.slice(0, -1)},"${name}":${value}}`;
}
