/** The names of indexes and aliases, and the expressions that select them. */
import { Buffer } from "node:buffer";
import { fitsPattern } from "../_mapping.ts";
import type { IndexInfo } from "./data_folder.ts";
import { Failure, illegal, noSuchIndex } from "./_failure.ts";
import { own, type Reader } from "./_reader.ts";

export interface Names {
  names(): string[];
  has(name: string): boolean;
  info(name: string): IndexInfo;
}

/** An index, with the filter of the aliases through which it is reached. */
export interface Target {
  index: string;
  filter?: unknown;
  /** The routings whose shards are searched. Default: all shards. */
  routings?: string[];
}

/** Elasticsearch's rules. A name is also that of a folder, so one that would be hidden is refused too. */
export function checkIndexName(name: string, kind: "index" | "alias" = "index"): void {
  const reason = /[\\/*?"<>|,#: \p{Cc}\p{Cs}]/u.test(name)
    ? 'must not contain a space or any of \\ / * ? " < > | , # :'
    : (kind === "index" ? /^(?:[-_+.]|$|lost\+found$)/ : /^(?:[-_+]|$)/).test(name)
    ? "must not be empty, or start with '_', '-', '+' or '.'"
    : kind === "index" && name !== name.toLowerCase()
    ? "must be lowercase"
    : Buffer.byteLength(name) > 255
    ? "must not be longer than 255 bytes"
    : undefined;
  if (reason === undefined) return;
  const message = `Invalid ${kind} name [${name}], ${reason}`;
  throw new Failure(400, `invalid_${kind}_name_exception`, message, { index: name });
}

/** Lists the indexes that have an alias. */
export function indexesOf(catalog: Names, alias: string): string[] {
  return catalog.names().filter((name) => own(catalog.info(name).aliases, alias));
}

/** The number that ends the name of a data stream's index. */
export function generationOf(index: string): number {
  return Number(/\d+$/.exec(index));
}

/** Lists the indexes of a data stream. The last is the one that is written to. */
export function backingIndexes(catalog: Names, stream: string): string[] {
  return catalog.names().filter((name) => catalog.info(name).stream?.name === stream)
    .sort((one, other) => generationOf(one) - generationOf(other));
}

export function streamNames(catalog: Names): string[] {
  return [...new Set(catalog.names().flatMap((name) => catalog.info(name).stream?.name ?? []))]
    .sort();
}

/** An alias through which an index is reached. Its own name has neither member. */
interface Way {
  filter?: unknown;
  search_routing?: string;
}

/** @param asked The request's routings, which narrow those of the aliases. */
function targetOf(index: string, ways: Way[], asked: string | undefined): Target {
  const target: Target = { index };
  const should = ways.map(({ filter }) => filter);
  if (!should.includes(undefined)) target.filter = { bool: { should } };

  const wanted = asked ? asked.split(",") : undefined;
  if (ways.every(({ search_routing }) => search_routing)) {
    target.routings = ways.flatMap(({ search_routing }) => search_routing!.split(","))
      .filter((routing) => wanted?.includes(routing) ?? true);
  } else if (wanted) target.routings = wanted;
  return target;
}

/** Resolves a list such as `logs-*,-logs-old,current`, by the parameters that say what may be missing. */
export function resolve(
  catalog: Names,
  expression = "_all",
  parameters?: Reader,
  takesClosed = false,
): Target[] {
  const asked = parameters?.string("routing");
  if (catalog.has(expression) && !catalog.info(expression).isClosed) {
    return [targetOf(expression, [{}], asked)];
  }
  const mayLack = parameters?.boolean("ignore_unavailable");
  const mayBeEmpty = parameters?.boolean("allow_no_indices") ?? true;
  const kinds = parameters?.commas("expand_wildcards") ??
    (takesClosed ? ["open", "closed"] : ["open"]);
  const expands = (kind: string) => kinds.includes(kind) || kinds.includes("all");
  const filters = new Map<string, Way[]>();
  for (const item of expression.split(",")) {
    const isExclusion = item[0] === "-" && expression.includes("*");
    const pattern = item === "_all" || item === "" ? "*" : item.slice(isExclusion ? 1 : 0);
    const isPattern = pattern.includes("*");
    let isFound = false;
    const fits = (name: string, isHidden?: boolean) =>
      fitsPattern(pattern, name) && (!isHidden || !isPattern || expands("hidden"));
    for (const name of catalog.names()) {
      const { aliases, isClosed, settings, stream } = catalog.info(name);
      if (
        isPattern ? !expands(isClosed ? "closed" : "open") : isClosed && mayLack && !takesClosed
      ) continue;
      const ways: Way[] = Object.entries(aliases)
        .filter(([alias, { is_hidden }]) => fits(alias, is_hidden)).map(([, alias]) => alias);
      if (fits(name, `${settings.hidden}` === "true") || stream && fits(stream.name)) {
        ways.push({});
      }
      if (ways.length === 0) continue;
      isFound = true;
      if (isExclusion) filters.delete(name);
      else filters.set(name, [...filters.get(name) ?? [], ...ways]);
    }
    if (!isFound && !isExclusion && !(isPattern ? mayBeEmpty : mayLack)) throw noSuchIndex(item);
  }
  return [...filters.keys()].sort().map((index) => targetOf(index, filters.get(index)!, asked));
}

/** Returns the one index that a name stands for in a read or a write of a document, if there is one. */
export function singleIndex(catalog: Names, name: string, isWrite: boolean): string | undefined {
  if (catalog.has(name)) return name;
  const all = indexesOf(catalog, name);
  if (all.length === 0) return isWrite ? backingIndexes(catalog, name).at(-1) : undefined;
  const marked = (index: string) => catalog.info(index).aliases[name]!.is_write_index;
  const chosen = isWrite ? all.filter((index) => marked(index) ?? all.length === 1) : all;
  if (chosen.length === 1) return chosen[0];
  throw illegal(
    isWrite
      ? `no write index is defined for alias [${name}]: set is_write_index on one of its indices`
      : `alias [${name}] has more than one index associated with it [${all.join(", ")}]`,
  );
}

export function stateOf(catalog: Names, index: string): "open" | "close" {
  return catalog.info(index).isClosed ? "close" : "open";
}
