// The orders in which the hash tables of PostgreSQL give up their rows. The way to combine
// hashes, the sizes and the fill factor are those of its execGrouping.c and simplehash.h.
import type { CatalogContext } from "../catalog/context.ts";
import { isRow, type Row, type RowStream } from "../plan/rows.ts";
import type { Type } from "../types/mod.ts";
import { findHash } from "./partition_hash.ts";

type Keys = readonly { type: Type }[];

const FILL_FACTOR = 0.9;
/** More groups than this are left in the order in which they were found. */
const MAX_GROUPS = 10_000;

/** About as many groups as fill half of a table's default memory. No table starts larger. */
function maxExpectedGroups({ version }: CatalogContext): number {
  return version >= 18 ? 75_000 : 47_000;
}

/** Returns PostgreSQL's hash of the first values of a row, if it is known for all their types. */
export function rowHash(context: CatalogContext, keys: Keys): ((row: Row) => number) | undefined {
  // The hash of an enum's label depends on an OID, which we cannot know.
  const hashes = keys.map(({ type }) => type.labels ? undefined : findHash(context, type));
  if (hashes.includes(undefined)) return undefined;
  return (row) =>
    hashes.reduce((sum, hash, i) => {
      const own = row[i] === null ? 0 : Number(BigInt.asIntN(32, hash!(row[i]!, 0n)));
      return (sum << 1 | sum >>> 31) ^ own;
    }, 0);
}

/** The table of a join has a list for each bucket, with the latest item first. */
export function inChainOrder<T>(items: T[], buckets: number, hash: (item: T) => number): T[] {
  return items.map((item) => ({ item, bucket: hash(item) & buckets - 1 })).reverse()
    .sort((a, b) => a.bucket - b.bucket).map(({ item }) => item);
}

/** The finalizer of MurmurHash3. */
function scrambled(hash: number): number {
  const first = Math.imul(hash ^ hash >>> 16, 0x85ebca6b);
  const second = Math.imul(first ^ first >>> 13, 0xc2b2ae35);
  return second ^ second >>> 16;
}

/** The table of a grouping uses Robin Hood hashing, and is read backwards from its first free place. */
function inTableOrder(rows: Row[], hash: (row: Row) => number, expected: number): Row[] {
  // A full table grows at the next row, even at one of a known group. There was probably
  // such a row, unless each expected row made a group.
  const count = rows.length === expected ? rows.length : rows.length + 1;
  const planned = Math.floor(expected / FILL_FACTOR);
  const size = 2 ** Math.ceil(Math.log2(Math.max(2, planned, count / FILL_FACTOR)));
  const places = new Array<{ row: Row; home: number } | undefined>(size);
  const distance = (home: number, at: number) => at - home & size - 1;
  for (const row of rows) {
    const home = scrambled(hash(row)) & size - 1;
    let at = home;
    while (places[at] && distance(home, at) <= distance(places[at]!.home, at)) {
      at = at + 1 & size - 1;
    }
    for (let moved: typeof places[number] = { row, home }; moved; at = at + 1 & size - 1) {
      [places[at], moved] = [moved, places[at]];
    }
  }

  const free = places.findIndex((entry) => !entry);
  return [...places.slice(free), ...places.slice(0, free)].reverse().flatMap((entry) =>
    entry ? [entry.row] : []
  );
}

/** The groups of a stream, which start with their keys, as a table for `expected` groups would list them. */
export function* inGroupOrder(
  context: CatalogContext,
  keys: Keys,
  expected: number,
  source: RowStream,
): RowStream {
  const hash = rowHash(context, keys);
  if (!hash) return yield* source;

  const rows: Row[] = [];
  for (const item of source) {
    if (isRow(item) && rows.length < MAX_GROUPS) rows.push(item);
    else yield item;
  }
  yield* inTableOrder(rows, hash, Math.min(expected, maxExpectedGroups(context)));
}
