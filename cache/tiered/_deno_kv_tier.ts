/**
 * The second tier in Deno KV.
 *
 * A load's lease is the versionstamp of its key, which any write or removal changes. A missing key
 * has none to change, so the load first leaves an empty record there, which readers take for a miss.
 */
import { DenoKvTable, MAX_RECORD_BYTES } from "../../_internal/deno_kv/table.ts";
import type { DenoKv } from "../../_internal/deno_kv/types.ts";
import { callerClock } from "../../_internal/time.ts";
import { decodeValue, encodeValue, fromRecord, toRecord } from "./_records.ts";
import { nameOf, type SharedLease, type Tier, type Tokens, type Written } from "./tier.ts";

/** A load that takes longer may store nothing. It bounds what a process that dies leaves behind. */
const LEASE_MS = 3_600_000;

/** Stands in for a lease on a key that was written at that very moment. */
const REVOKED: SharedLease<Uint8Array> = {
  fill: () => Promise.resolve(false),
  release: () => Promise.resolve(),
};

function recordOf(entry: Written<Uint8Array> | undefined): Uint8Array | undefined {
  return entry && toRecord(entry.content, entry.marks);
}

async function takeLease(
  table: DenoKvTable,
  name: string | number,
): Promise<SharedLease<Uint8Array>> {
  let held = await table.read(name);
  let isOwnMark = false;
  if (held.bytes === undefined) {
    const versionstamp = await table.write(name, new Uint8Array(0), LEASE_MS, held);
    isOwnMark = versionstamp !== undefined;
    held = isOwnMark
      ? { ...held, versionstamp: versionstamp!, entries: 1 }
      : await table.read(name);
  }
  if (held.versionstamp === null) return REVOKED;

  return {
    async fill(entry, old) {
      // It may have been written between the load's read and its lease.
      if (held.bytes?.length && held.versionstamp !== old?.text) return false;
      return await table.write(name, recordOf(entry), entry?.ttlMs, held) !== undefined;
    },
    async release() {
      // A mark that cannot be removed expires.
      if (isOwnMark) await table.write(name, undefined, 0, held).catch(() => {});
    },
  };
}

/** Keeps entries under `["groundwork", "cache", prefix]`, and tokens under `"cache-tags"`. */
export function denoKvTier<K, V>(kv: DenoKv, prefix: string): Tier<K, V, Uint8Array> {
  const entries = new DenoKvTable(kv, "cache", prefix);

  return {
    encode: (value) => encodeValue(value, "Deno KV"),
    decode: decodeValue,
    fits: (entry) => recordOf(entry)!.length <= MAX_RECORD_BYTES,
    async read(key) {
      const { bytes, expiresAtMs, versionstamp } = await entries.read(nameOf(key));
      if (bytes === undefined || bytes.length === 0) return undefined;
      const remainingMs = expiresAtMs - callerClock.now();
      return { ...fromRecord<V>(bytes), remainingMs, text: versionstamp! };
    },
    write: (key, entry) => entries.write(nameOf(key), recordOf(entry), entry?.ttlMs),
    takeLease: (key) => takeLease(entries, nameOf(key)),
    tokens: denoKvTokens(new DenoKvTable(kv, "cache-tags", prefix)),
  };
}

function denoKvTokens(table: DenoKvTable): Tokens {
  const read = async (name: string): Promise<string | undefined> => {
    const { bytes } = await table.read(name);
    return bytes && new TextDecoder().decode(bytes);
  };

  return {
    read,
    async create(name, token, ttlMs) {
      const old = await table.read(name);
      const isSet = old.bytes === undefined &&
        await table.write(name, new TextEncoder().encode(token), ttlMs, old) !== undefined;
      return isSet ? token : await read(name) ?? token;
    },
    write: (name, token, ttlMs) =>
      table.write(name, token === undefined ? undefined : new TextEncoder().encode(token), ttlMs),
  };
}
