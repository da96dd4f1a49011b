import type { HashKey, Type, Value } from "../types/mod.ts";
import type { Code } from "./code_builder.ts";
import type { Row } from "../plan/rows.ts";

/** The estimated size of one column of one key in a {@linkcode KeyTable}. */
export const KEY_BYTES = 32;
const MAX_RECENT_KEYS = 256;
/** Odd and unpredictable, so that no chosen set of keys collides. */
const MULTIPLIER = 0x9e3779b1 ^ (Math.random() * 0x10000) << 1;

/** Numbers the pairs of a prefix's number and a value in order of arrival, by open addressing. */
class Level {
  size = 0;
  /** Triples of a prefix, a value, and the pair's number plus one. */
  #cells = new Int32Array(3 * 4);
  #shift = 30;
  /** Stand-ins for the values that are not 32-bit integers. Their prefixes are complemented. */
  #codes: Map<unknown, number> | undefined;
  readonly #hashKey: Type["hashKey"];
  /** The hash keys of some strings, whose hashes V8 then computes only once. */
  #recent: Map<string, HashKey> | undefined;

  constructor({ hashKey }: Type) {
    this.#hashKey = hashKey;
  }

  /** -1 if the pair is new or the prefix is -1. */
  find(prefix: number, value: Value): number {
    if (prefix < 0) return -1;
    const key = this.#hashKey === undefined ? value : this.#keyOf(value);
    const isSmall = typeof key === "number" && (key | 0) === key;
    const code = isSmall ? key | 0 : this.#codeOf(key);
    return code === undefined
      ? -1
      : this.#cells[this.#locate(isSmall ? prefix : ~prefix, code) + 2]! - 1;
  }

  add(prefix: number, value: Value): number {
    if (this.size * 6 >= this.#cells.length) this.#grow();
    const key = this.#hashKey === undefined ? value : this.#keyOf(value);
    if (typeof key === "number" && (key | 0) === key) return this.#add(prefix, key | 0);
    let code = this.#codeOf(key);
    if (code === undefined) (this.#codes ??= new Map()).set(key, code = this.#codes.size);
    return this.#add(~prefix, code);
  }

  #keyOf(value: Value): HashKey | null {
    if (typeof value !== "string" || value.length < 2) {
      return value === null ? null : this.#hashKey!(value);
    }
    const recent = this.#recent ??= new Map<string, HashKey>();
    if (recent.size === MAX_RECENT_KEYS) return this.#hashKey!(value);
    return recent.get(value) ?? recent.set(value, this.#hashKey!(value)).get(value)!;
  }

  #codeOf(key: Value): number | undefined {
    return typeof key === "string" && key.length === 1 ? ~key.charCodeAt(0) : this.#codes?.get(key);
  }

  #add(prefix: number, code: number, number?: number): number {
    const cells = this.#cells, at = this.#locate(prefix, code);
    cells[at] = prefix;
    cells[at + 1] = code;
    return (cells[at + 2] ||= number ?? ++this.size) - 1;
  }

  #locate(prefix: number, code: number): number {
    const cells = this.#cells;
    const mixed = Math.imul(code + Math.imul(prefix, MULTIPLIER), MULTIPLIER);
    let at = 3 * (Math.imul(mixed ^ mixed >>> 15, 0x85ebca6b) >>> this.#shift);
    while (cells[at + 2] !== 0 && (cells[at + 1] !== code || cells[at] !== prefix)) {
      if ((at += 3) === cells.length) at = 0;
    }
    return at;
  }

  #grow(): void {
    const old = this.#cells;
    this.#cells = new Int32Array(old.length * 4);
    this.#shift -= 2;
    for (let at = 0; at < old.length; at += 3) {
      if (old[at + 2] !== 0) this.#add(old[at]!, old[at + 1]!, old[at + 2]);
    }
  }
}

/** Numbers distinct keys from 0 in order of arrival. A key is the start of a row; NULL equals NULL. */
export class KeyTable {
  size = 0;
  /** One for each column. Generated code looks keys up in them without building a row. */
  readonly levels: Level[];

  constructor(columns: readonly { type: Type }[]) {
    this.levels = columns.map(({ type }) => new Level(type));
  }

  /** -1 if the key is new. */
  find(row: Row): number {
    let id = this.size > 0 ? 0 : -1;
    for (let i = 0; i < this.levels.length; i++) {
      id = this.levels[i]!.find(id, row[i]!);
    }
    return id;
  }

  add(row: Row): number {
    let id = 0;
    for (let i = 0; i < this.levels.length; i++) {
      id = this.levels[i]!.add(id, row[i]!);
    }
    if (id === this.size) this.size++;
    return id;
  }
}

/** Code for the number of a key in a {@linkcode KeyTable}, or -1. */
export function findKey(table: Code, values: readonly Code[]): Code {
  return values.reduce(
    (prefix, value, i) => `${table}.levels[${i}].find(${prefix}, ${value})`,
    "0",
  );
}
