/** Helpers for the commands of the SCAN family. */
import { integer } from "./args.ts";
import type { Caller } from "./caller.ts";
import { encodingOf } from "./_encoding.ts";
import type { Dict } from "../data/dict.ts";
import { globMatch } from "../_glob.ts";
import { parseUint64 } from "../data/numbers.ts";
import { CommandError, SYNTAX_ERROR, type Value } from "../data/values.ts";

/** Steps of one call at most are this many times COUNT, when nothing matches. */
const MAX_COUNT = 10_000_000;

/** A cursor. @throws the reply. */
export function parseCursor(text: string): number {
  const cursor = parseUint64(text);
  if (cursor === undefined) throw new CommandError("ERR invalid cursor");
  return cursor > 9007199254740991n ? 0 : Number(cursor);
}

/** MATCH, COUNT and (for SCAN) TYPE. @throws the reply. */
export function scanOptions(
  options: readonly string[],
  allowType: boolean,
): { pattern: string | undefined; count: number; type: string | undefined } {
  let pattern: string | undefined;
  let count = 10;
  let type: string | undefined;
  for (let i = 0; i < options.length; i += 2) {
    const option = options[i]!.toLowerCase();
    const next = options[i + 1];
    if (next === undefined) throw SYNTAX_ERROR;
    if (option === "match") pattern = next === "*" ? undefined : next;
    else if (option === "count") {
      count = integer(next);
      if (count < 1) throw SYNTAX_ERROR;
      count = Math.min(count, MAX_COUNT);
    } else if (option === "type" && allowType) {
      type = next.toLowerCase();
    } else throw SYNTAX_ERROR;
  }
  return { pattern, count, type };
}

/** Removes an option without a value from those that have one; true when it was there. */
export function takeFlag(options: string[], flag: string): boolean {
  const { length } = options;
  let kept = 0;
  for (const word of options) {
    if (kept % 2 === 1 || word.toLowerCase() !== flag) options[kept++] = word;
  }
  options.length = kept;
  return kept < length;
}

/**
 * HSCAN, SSCAN and ZSCAN: a value that is compact, here or in Redis, is given whole and in its order.
 *
 * @param forEach Visits all entries in that order.
 * @param add Adds an entry to the reply.
 */
export function scanTable<T extends Value & { readonly table: Dict<V> | undefined }, V>(
  client: Caller,
  cursorText: string,
  options: readonly string[],
  read: () => T | undefined,
  forEach: (value: T, visit: (key: string, item: V) => void) => void,
  add: (found: string[], key: string, item: V) => void,
): void {
  const cursor = parseCursor(cursorText);
  const { pattern, count } = scanOptions(options, false);
  const value = read();
  const found: string[] = [];
  let next = 0;
  if (value !== undefined) {
    const { table } = value;
    const visit = (key: string, item: V): void => {
      if (pattern === undefined || globMatch(pattern, key)) add(found, key, item);
    };
    if (table !== undefined && ["hashtable", "skiplist"].includes(encodingOf(client, value))) {
      next = table.scan(cursor, count, (at) => visit(table.keys[at]!, table.values[at]!));
    } else forEach(value, visit);
  }
  client.array(2);
  client.bulk(String(next));
  client.bulks(found);
}
