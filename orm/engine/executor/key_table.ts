import type { HashKey, Type, Value } from "../types/mod.ts";
import type { Row } from "./runtime.ts";

/** What one column of one key takes in a {@linkcode KeyTable}. */
export const KEY_BYTES = 32;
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

  /** -1 if the pair is new or the prefix is -1. */
  find(prefix: number, value: HashKey | null): number {
    if (prefix < 0) return -1;
    if (typeof value === "number" && (value | 0) === value) {
      return this.#cells[this.#locate(prefix, value | 0) + 2]! - 1;
    }
    const code = this.#codes?.get(value);
    return code === undefined ? -1 : this.#cells[this.#locate(~prefix, code) + 2]! - 1;
  }

  add(prefix: number, value: HashKey | null): number {
    if (this.size * 6 >= this.#cells.length) this.#grow();
    if (typeof value === "number" && (value | 0) === value) return this.#add(prefix, value | 0);
    const codes = this.#codes ??= new Map<unknown, number>();
    let code = codes.get(value);
    if (code === undefined) codes.set(value, code = codes.size);
    return this.#add(~prefix, code);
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
  readonly #hashKeys: Type["hashKey"][];

  constructor(columns: readonly { type: Type }[]) {
    this.levels = columns.map(() => new Level());
    this.#hashKeys = columns.map(({ type }) => type.hashKey);
  }

  /** -1 if the key is new. */
  find(row: Row): number {
    let id = this.size > 0 ? 0 : -1;
    for (let i = 0; i < this.levels.length; i++) {
      id = this.levels[i]!.find(id, this.#key(i, row[i]!));
    }
    return id;
  }

  add(row: Row): number {
    let id = 0;
    for (let i = 0; i < this.levels.length; i++) {
      id = this.levels[i]!.add(id, this.#key(i, row[i]!));
    }
    if (id === this.size) this.size++;
    return id;
  }

  #key(column: number, value: Value): HashKey | null {
    const hashKey = this.#hashKeys[column];
    return hashKey && value !== null ? hashKey(value) : value as HashKey | null;
  }
}
