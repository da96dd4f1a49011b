import { callerClock } from "../../_internal/time.ts";
import { decodeValue, encodeValue, fromRecord, toRecord } from "./_records.ts";
import { nameOf, type Tier } from "./tier.ts";

/**
 * The part of a `Database` of `kv` that a `TieredCache` uses.
 *
 * @category Two tiers
 */
export interface CacheDatabase {
  /** Whether entries can have lifetimes. */
  readonly ttl: boolean;
  /** Returns the epoch milliseconds at which an entry expires. */
  expiresSync(key: Uint8Array): number | undefined;
  /** Makes a namespace that holds the values, or the tokens of the tags. */
  namespace(name: string, options: { keyEncoding: "tuple"; valueEncoding: "bytes" }): {
    encodeKey(key: [string | number]): Uint8Array;
    get(key: [string | number]): Promise<Uint8Array | undefined>;
    getSync(key: [string]): Uint8Array | undefined;
    put(key: [string | number], value: Uint8Array, options: { ttlMs?: number }): Promise<void>;
    delete(key: [string | number]): Promise<void>;
  };
}

const ENCODINGS = { keyEncoding: "tuple", valueEncoding: "bytes" } as const;

/**
 * Keeps entries in a `kv` database. One without lifetimes gets the time of expiry in the record, which
 * then stays on disk until its key is written again.
 */
export function databaseTier<K, V>(
  database: CacheDatabase,
  prefix: string,
): Tier<K, V, Uint8Array> {
  const suffix = prefix === "" ? "" : `:${prefix}`;
  const entries = database.namespace(`cache${suffix}`, ENCODINGS);
  const tokens = database.namespace(`cache-tags${suffix}`, ENCODINGS);
  const lifetime = (ttlMs: number): { ttlMs?: number } =>
    database.ttl && ttlMs !== Infinity ? { ttlMs } : {};
  const readToken = (name: string): string | undefined => {
    const bytes = tokens.getSync([name]);
    return bytes && new TextDecoder().decode(bytes);
  };
  const writeToken = (name: string, token: string | undefined, ttlMs: number): Promise<void> =>
    token === undefined
      ? tokens.delete([name])
      : tokens.put([name], new TextEncoder().encode(token), lifetime(ttlMs));

  return {
    encode: (value) => encodeValue(value, "a kv database"),
    decode: decodeValue,
    async read(key) {
      const name: [string | number] = [nameOf(key)];
      const endMs = database.ttl ? database.expiresSync(entries.encodeKey(name)) ?? 0 : Infinity;
      const record = await entries.get(name);
      if (record === undefined) return undefined;

      const { expiresAtMs = endMs, ...entry } = fromRecord<V>(record);
      return { ...entry, remainingMs: expiresAtMs - callerClock.now() };
    },
    write(key, entry) {
      if (entry === undefined) return entries.delete([nameOf(key)]);

      const { content, marks, ttlMs } = entry;
      const needsExpiry = !database.ttl && ttlMs !== Infinity;
      const header = needsExpiry ? { ...marks, expiresAtMs: callerClock.now() + ttlMs } : marks;
      return entries.put([nameOf(key)], toRecord(content, header), lifetime(ttlMs));
    },
    tokens: {
      read: (name) => new Promise((resolve) => resolve(readToken(name))),
      async create(name, token, ttlMs) {
        const known = readToken(name);
        if (known === undefined) await writeToken(name, token, ttlMs);
        return known ?? token;
      },
      write: writeToken,
    },
  };
}
