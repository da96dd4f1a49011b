// The terms under which a GIN index lists a value. A value that contains another has all of its terms.
// They are hashes, and are never stored on disk. The condition is tested again on each row that is found.
import { Decimal } from "../types/decimal.ts";
import { hasLastingKeys, keyOf } from "../types/identity.ts";
import type { Jsonb } from "../types/json.ts";
import { jsonb, type SqlArray, type Type, type Value } from "../types/mod.ts";

/** Returns the distinct terms of a value that is not NULL. */
export type Terms = (value: Value) => Set<number>;

/** FNV-1a, cut to the 30 bits that V8 keeps without an allocation. */
function hash(seed: number, text: string): number {
  let state = Math.imul(seed + 1, 0x9e3779b1);
  for (let i = 0; i < text.length; i++) state = Math.imul(state ^ text.charCodeAt(i), 0x01000193);
  return (state ^ state >>> 15) & 0x3fffffff;
}

/** One term for each scalar with the keys that lead to it, like PostgreSQL's `jsonb_path_ops`. */
function jsonbTerms(root: Value): Set<number> {
  const terms = new Set<number>();
  for (const pending: [number, Jsonb][] = [[0, root as Jsonb]]; pending.length > 0;) {
    const [path, value] = pending.pop()!;
    if (Array.isArray(value)) {
      for (const item of value) pending.push([path, item]);
    } else if (value instanceof Map) {
      for (const [key, item] of value) pending.push([hash(path, key), item]);
    } else terms.add(hash(path, String(value instanceof Decimal ? value.trim() : value)));
  }
  return terms;
}

function arrayTerms(element: Type): Terms {
  return (array) => {
    const terms = new Set<number>();
    for (const value of (array as SqlArray).values) {
      if (value !== null) terms.add(hash(0, String(keyOf(element, value))));
    }
    return terms;
  };
}

/** Only for a GIN index on one `jsonb` value or array. Any other index has one entry for each row. */
export function termsOf(
  { method, exclusion }: { method: string; exclusion?: unknown },
  keys: readonly { type: Type }[],
): Terms | undefined {
  if (method !== "gin" || exclusion || keys.length !== 1) return undefined;
  let { type } = keys[0]!;
  while (type.base) type = type.base;
  if (!hasLastingKeys(type)) return undefined;
  if (type === jsonb) return jsonbTerms;
  return type.category === "A" && type.element ? arrayTerms(type.element) : undefined;
}
