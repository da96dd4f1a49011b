/** Keeps one prefix from running into another, where a key's name follows it directly. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { nameOf } from "./tier.ts";

/** A character after which nothing shows where a prefix ends. */
const IN_WORD = /[\p{L}\p{N}]/gu;

interface Prefixes {
  readonly whole: Set<string>;
  /** The lengths of those prefixes, which are few however many tenants have one. */
  readonly lengths: Set<number>;
  /** A prefix for each beginning that ends within a word. */
  readonly byBeginning: Map<string, string>;
}

const prefixesOf = new WeakMap<object, Prefixes>();

/** Notes a store's prefix. Refuses `shop1` beside `shop12`, whose keys 23 and 3 would be the same. */
export function claimPrefix(store: object, prefix: string): void {
  const { whole, lengths, byBeginning } = getOrInsert(
    prefixesOf,
    store,
    (): Prefixes => ({ whole: new Set(), lengths: new Set(), byBeginning: new Map() }),
  );
  const beginnings = [...prefix.matchAll(IN_WORD)]
    .map(({ 0: character, index }) => prefix.slice(0, index + character.length))
    .filter((beginning) => beginning !== prefix);
  const rival = byBeginning.get(prefix) ?? beginnings.find((beginning) => whole.has(beginning));
  if (rival !== undefined) {
    throw new TypeError(
      `Cannot use TieredCache: the prefixes "${prefix}" and "${rival}" would share keys. ` +
        'End each prefix with ":"',
    );
  }

  whole.add(prefix);
  lengths.add(prefix.length);
  for (const beginning of beginnings) byBeginning.set(beginning, prefix);
}

/** Returns a key's name in a store. Refuses `prefs:7` after `user:` if a cache has `user:prefs:`. */
export function joinKey(store: object, prefix: string, key: unknown): string {
  const name = prefix + nameOf(key);
  const prefixes = prefixesOf.get(store);
  for (const length of prefixes?.lengths ?? []) {
    const rival = name.slice(0, length);
    if (rival.length <= prefix.length || !prefixes!.whole.has(rival)) continue;

    throw new TypeError(
      `Cannot use the key in the TieredCache with the prefix "${prefix}": it belongs to the one ` +
        `with "${rival}". Choose prefixes of which neither begins with the other`,
    );
  }
  return name;
}
