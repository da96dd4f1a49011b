/**
 * Bytes by name in Deno KV, with exact TTLs, names of any length and values of several entries.
 *
 * A record is at `[...path, name]`, and goes on at `[...path, name, 1]` and so on. Its first entry
 * begins with a header:
 *
 * | Bytes | Content                                                   |
 * | ----- | --------------------------------------------------------- |
 * | 1     | The version of this format, 1                             |
 * | 1     | The number of entries                                     |
 * | 8     | The expiry in epoch milliseconds, as a big-endian float64 |
 */
import { backoffMs } from "../backoff.ts";
import { messageOf } from "../message_of.ts";
import { callerClock, sleep } from "../time.ts";
import type { DenoKv } from "./types.ts";

type Key = (string | number | Uint8Array)[];

const VERSION = 1;
const HEADER_BYTES = 10;
/** Deno KV's limit on a value. */
const ENTRY_BYTES = 65_536;
/** Deno KV's limit on the keys of one read. That many entries also fit into one atomic write. */
const MAX_ENTRIES = 10;
/** At up to 3 bytes for each unit, two such names are within Deno KV's 2,048 bytes for a key. */
const MAX_NAME_LENGTH = 256;
/** About 300 years. Deno KV refuses an expiry that is not a valid date. */
const MAX_EXPIRE_IN_MS = 1e13;

/** How often a call is tried, and the waits between, where others write at the same time. */
export const RETRIES = { attempts: 50, baseMs: 1, maxMs: 100 } as const;

/** The size of the largest value. */
export const MAX_RECORD_BYTES: number = MAX_ENTRIES * ENTRY_BYTES - HEADER_BYTES;

/** The state of a name at one moment. */
export interface Reading {
  /** The value, unless it is missing or has expired. */
  readonly bytes: Uint8Array | undefined;
  readonly expiresAtMs: number;
  readonly versionstamp: string | null;
  /** The number of entries in the database, even if they have expired. */
  readonly entries: number;
}

/** The reading that a conditional write depends on. */
export type Expected = Pick<Reading, "versionstamp" | "entries">;

/** Another record that must be unchanged for a write to happen. */
export interface Condition {
  readonly table: DenoKvTable;
  readonly name: string;
  readonly versionstamp: string | null;
}

/** Tells a `Deno.Kv`, or a wrapper of one, from other stores with `get()` and `set()`. */
export function isDenoKv(store: object): store is DenoKv {
  const has = (name: string) => name in store && typeof Reflect.get(store, name) === "function";
  // A proxy, such as the client of a remote store, may have a method of every name.
  return ["atomic", "getMany", "enqueue"].every(has) && !has("~noSuchMethod");
}

/** Refuses the result of a `Deno.openKv()`, or of another store's opening, that lacks its `await`. */
export function refuseUnopened(user: string, store: object): void {
  if (store instanceof Promise) {
    throw new TypeError(`Cannot use ${user}: its store is a promise; await it first`);
  }
}

/** Hashes a name that is too long, or whose lone surrogates Deno KV would replace. */
async function keyPartOf(name: string | number): Promise<Key[number]> {
  if (typeof name === "number") return name === 0 ? 0 : name;
  if (name.length <= MAX_NAME_LENGTH && name.isWellFormed()) return name;

  const text = new TextEncoder().encode(JSON.stringify(name));
  return new Uint8Array(await crypto.subtle.digest("SHA-256", text));
}

/** Repeats a call that fails because another connection writes to the same file. */
async function whenUnlocked<T>(call: () => Promise<T>): Promise<T> {
  for (let attempt = 1;; attempt++) {
    try {
      return await call();
    } catch (error) {
      // Deno gives this error no code.
      if (messageOf(error) !== "database is locked" || attempt === RETRIES.attempts) throw error;
    }
    await sleep(backoffMs(attempt, RETRIES));
  }
}

function entryKey(key: Key, index: number): Key {
  return index === 0 ? key : [...key, index];
}

function headerOf(value: unknown): { entries: number; expiresAtMs: number } {
  if (!(value instanceof Uint8Array) || value.length < HEADER_BYTES || value[0] !== VERSION) {
    throw new TypeError("Cannot read an entry of Deno KV: another program or version wrote it");
  }
  const view = new DataView(value.buffer, value.byteOffset);
  return { entries: view.getUint8(1), expiresAtMs: view.getFloat64(2) };
}

/** The records under one path. Their expiry follows the clock of this machine. */
export class DenoKvTable {
  readonly #kv: DenoKv;
  readonly #path: readonly string[];

  constructor(kv: DenoKv, ...path: string[]) {
    this.#kv = kv;
    this.#path = ["groundwork", ...path];
  }

  /** Reads a record: in one round trip, or two if it has several entries. */
  async read(name: string | number): Promise<Reading> {
    const key = await this.#keyOf(name);
    return await this.#read(key, 1);
  }

  /**
   * Writes a record, or removes it if `bytes` is `undefined`. Returns its versionstamp, or
   * `undefined` if it has changed since `expected`, or `condition` does not hold.
   *
   * @throws {RangeError} For more than {@linkcode MAX_RECORD_BYTES}.
   */
  async write(
    name: string | number,
    bytes: Uint8Array | undefined,
    ttlMs: number = Infinity,
    expected?: Expected,
    condition?: Condition,
  ): Promise<string | undefined> {
    const values = bytes === undefined ? [] : split(bytes, callerClock.now() + ttlMs);
    const options = ttlMs > MAX_EXPIRE_IN_MS ? {} : { expireIn: Math.ceil(ttlMs) };
    const key = await this.#keyOf(name);
    const check = condition && {
      key: await condition.table.#keyOf(condition.name),
      versionstamp: condition.versionstamp,
    };

    const result = await whenUnlocked(() => {
      const write = this.#kv.atomic();
      if (expected !== undefined) write.check({ key, versionstamp: expected.versionstamp });
      if (check !== undefined) write.check(check);
      values.forEach((value, index) => write.set(entryKey(key, index), value, options));
      // Deleting entries that may not exist saves the round trip that would count them.
      for (let index = values.length; index < (expected?.entries ?? MAX_ENTRIES); index++) {
        write.delete(entryKey(key, index));
      }
      return write.commit();
    });
    return result.ok ? result.versionstamp : undefined;
  }

  #keyOf(name: string | number): Promise<Key> {
    return Promise.all([...this.#path, name].map(keyPartOf));
  }

  async #read(key: Key, count: number): Promise<Reading> {
    const keys = Array.from({ length: count }, (_, index) => entryKey(key, index));
    const found = await whenUnlocked(() => this.#kv.getMany(keys));
    const { value, versionstamp } = found[0]!;
    if (versionstamp === null) {
      return { bytes: undefined, expiresAtMs: 0, versionstamp, entries: 0 };
    }

    const header = headerOf(value);
    const missing = { ...header, versionstamp, bytes: undefined };
    // Deno KV returns an expired entry until it has got round to deleting it.
    if (header.expiresAtMs <= callerClock.now()) return missing;
    // The first entry is read again, so that all come from one snapshot.
    if (header.entries > count && count < MAX_ENTRIES) return await this.#read(key, MAX_ENTRIES);

    // A server whose clock is ahead may have deleted some of them.
    const entries = found.slice(0, header.entries);
    if (entries.some((entry) => entry.versionstamp !== versionstamp)) return missing;
    return { ...missing, bytes: join(entries.map((entry) => entry.value as Uint8Array)) };
  }
}

function split(bytes: Uint8Array, expiresAtMs: number): Uint8Array[] {
  if (bytes.length > MAX_RECORD_BYTES) {
    throw new RangeError(
      `Cannot keep ${bytes.length} bytes in Deno KV: the limit is ${MAX_RECORD_BYTES}`,
    );
  }
  const record = new Uint8Array(HEADER_BYTES + bytes.length);
  const length = Math.ceil(record.length / ENTRY_BYTES);
  record.set([VERSION, length]);
  new DataView(record.buffer).setFloat64(2, expiresAtMs);
  record.set(bytes, HEADER_BYTES);

  return Array.from({ length }, (_, i) => record.slice(i * ENTRY_BYTES, (i + 1) * ENTRY_BYTES));
}

function join(values: Uint8Array[]): Uint8Array {
  const record = new Uint8Array((values.length - 1) * ENTRY_BYTES + values.at(-1)!.length);
  values.forEach((value, index) => record.set(value, index * ENTRY_BYTES));
  return record.subarray(HEADER_BYTES);
}
