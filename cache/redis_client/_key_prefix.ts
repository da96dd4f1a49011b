/** The option `keyPrefix`: which words of a request are keys. Source: `COMMAND INFO` of Redis 8.8. */
import { concat } from "@std/bytes";
import { isKeyless, nameOf, wordAt } from "./_command_table.ts";
import type { Words } from "./_encode.ts";

/** Finds the positions of a request's keys. */
type Finder = (words: Words) => number[];

function range(first: number, end: number, step = 1): number[] {
  const positions: number[] = [];
  for (let at = first; at < end; at += step) positions.push(at);
  return positions;
}

/** Keys that follow their count. */
function counted(words: Words, at: number): number[] {
  return range(at + 1, Math.min(words.length, at + 1 + Number(wordAt(words, at))));
}

/** The first key, and those that follow keywords; `skips` gives the arguments of other keywords. */
function withOptions(from: number, keyed: RegExp, skips: Record<string, number>): Finder {
  return (words) => {
    const positions = [1];
    for (let at = from; at < words.length; at++) {
      const word = wordAt(words, at);
      if (!keyed.test(word)) at += skips[word] ?? 0;
      // `GET #` of SORT is the element itself.
      else if (wordAt(words, ++at) !== "#" || word !== "GET") positions.push(at);
    }
    return positions;
  };
}

function streams(words: Words): number[] {
  const from = nameOf(words) === "XREAD" ? 1 : 4;
  const first = words.findIndex((_, at) => at >= from && wordAt(words, at) === "STREAMS") + 1;
  return first === 0 ? [] : range(first, (first + words.length) / 2);
}

function migrated(words: Words): number[] {
  const keys = words.findIndex((_, at) => at >= 6 && wordAt(words, at) === "KEYS");
  return keys < 0 ? [3] : range(keys + 1, words.length);
}

const GROUPS: readonly [names: string, find: Finder][] = [
  [
    "DEL UNLINK EXISTS TOUCH MGET WATCH SINTER SUNION SDIFF SINTERSTORE SUNIONSTORE SDIFFSTORE PFCOUNT PFMERGE",
    (words) => range(1, words.length),
  ],
  ["BLPOP BRPOP BZPOPMIN BZPOPMAX JSON.MGET", (words) => range(1, words.length - 1)],
  ["MSET MSETNX", (words) => range(1, words.length, 2)],
  ["MSETEX", (words) => range(2, Math.min(words.length, 2 + 2 * Number(wordAt(words, 1))), 2)],
  ["JSON.MSET", (words) => range(1, words.length, 3)],
  ["BITOP", (words) => range(2, words.length)],
  [
    "RENAME RENAMENX COPY SMOVE LMOVE BLMOVE RPOPLPUSH BRPOPLPUSH LCS ZRANGESTORE GEOSEARCHSTORE",
    () => [1, 2],
  ],
  ["OBJECT MEMORY XGROUP XINFO PFDEBUG JSON.DEBUG", () => [2]],
  ["DEBUG", (words) => wordAt(words, 1) === "OBJECT" ? [2] : []],
  ["SINTERCARD ZINTER ZUNION ZDIFF ZINTERCARD LMPOP ZMPOP", (words) => counted(words, 1)],
  ["EVAL EVALSHA EVAL_RO EVALSHA_RO FCALL FCALL_RO BLMPOP BZMPOP", (words) => counted(words, 2)],
  ["ZINTERSTORE ZUNIONSTORE ZDIFFSTORE", (words) => [1, ...counted(words, 2)]],
  ["SORT SORT_RO", withOptions(2, /^(?:BY|GET|STORE)$/, { LIMIT: 2 })],
  ["GEORADIUS GEORADIUSBYMEMBER", withOptions(5, /^STORE(?:DIST)?$/, {})],
  ["XREAD XREADGROUP", streams],
  ["MIGRATE", migrated],
  ["MULTI EXEC DISCARD UNWATCH SPUBLISH SLAVEOF SENTINEL REPLCONF PFSELFTEST", () => []],
];
const FINDERS = new Map(
  GROUPS.flatMap(([names, find]) => names.split(" ").map((name) => [name, find] as const)),
);

/** Returns a key with a prefix. Anything that is not a key stays as it is, for the encoder to refuse. */
export function prefixKey(key: Words[number], prefix: string): Words[number] {
  if (key instanceof Uint8Array) return concat([new TextEncoder().encode(prefix), key]);
  return ["string", "number", "bigint"].includes(typeof key) ? prefix + key : key;
}

/** Returns a request with a prefix before each key. A command that is not known has one key, its first word. */
export function withKeyPrefix(words: Words, prefix: string): Words {
  const positions = FINDERS.get(nameOf(words))?.(words) ?? (isKeyless(words) ? [] : [1]);
  const prefixed = [...words];
  for (const at of positions) if (at < words.length) prefixed[at] = prefixKey(words[at]!, prefix);
  return prefixed;
}
