/**
 * The second tier in Deno KV. Values are in V8's form, as Deno KV keeps its own.
 *
 * A load's lease is the versionstamp of its key, which any write or removal changes. A missing key
 * has none to change, so the load first leaves an empty record there, which readers take for a miss.
 */
import { requireBuiltIn } from "../../_internal/built_in.ts";
import { findCloneLoss } from "../../_internal/clone_loss.ts";
import { DenoKvTable, type Reading } from "../../_internal/deno_kv/table.ts";
import type { DenoKv } from "../../_internal/deno_kv/types.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { callerClock, microtask } from "../../_internal/time.ts";
import type { CacheStore } from "../tiered_cache.ts";
import { type SharedLease, sharedLeases } from "./leases.ts";

type Name = string | number;

/** A load that takes longer may store nothing. It bounds what a process that dies leaves behind. */
const LEASE_MS = 3_600_000;

/** Stands in for a lease on a key that was written at that very moment. */
const REVOKED: SharedLease<unknown> = {
  fill: () => Promise.resolve(false),
  release: () => Promise.resolve(),
};

function nameOf(key: unknown): Name {
  if (typeof key === "string" || typeof key === "number") return key;
  throw new TypeError("Cannot use a TieredCache on Deno KV: a key must be a string or a number");
}

function v8(): typeof import("node:v8") {
  return requireBuiltIn("node:v8", "keep a cache in Deno KV");
}

/** Returns nothing for a value that is not kept. */
function encode(value: unknown, ttlMs: number | undefined): Uint8Array | undefined {
  if (value === undefined || ttlMs === 0) return undefined;

  let bytes: Uint8Array;
  try {
    bytes = v8().serialize(value);
  } catch (cause) {
    throw new TypeError(`Cannot keep the value in Deno KV: ${messageOf(cause)}`, { cause });
  }
  const lost = findCloneLoss(value, true);
  if (lost === undefined) return bytes;
  throw new TypeError(`Cannot keep the value in Deno KV: it would lose what a ${lost} holds`);
}

function hasValue({ bytes }: Reading): boolean {
  return bytes !== undefined && bytes.length > 0;
}

async function takeLease(table: DenoKvTable, name: Name): Promise<SharedLease<unknown>> {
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
    async fill(value, ttlMs) {
      return await table.write(name, encode(value, ttlMs), ttlMs, held) !== undefined;
    },
    async release() {
      // A mark that cannot be removed expires.
      if (isOwnMark) await table.write(name, undefined, 0, held).catch(() => {});
    },
  };
}

/** Keeps values under `["groundwork", "cache", prefix]`. */
export function denoKvStore<K, V>(kv: DenoKv, prefix: string): CacheStore<K, V> {
  const table = new DenoKvTable(kv, "cache", prefix);

  // `TieredCache` asks for a value and its lifetime in one turn, and one read answers both.
  let latest: { key: K; reading: Promise<Reading> } | undefined;
  const read = (key: K): Promise<Reading> => {
    if (latest === undefined || latest.key !== key) {
      latest = { key, reading: table.read(nameOf(key)) };
      microtask(() => latest = undefined);
    }
    return latest.reading;
  };

  const store: CacheStore<K, V> = {
    async get(key) {
      const reading = await read(key);
      return hasValue(reading) ? v8().deserialize(reading.bytes!) : undefined;
    },
    has: async (key) => hasValue(await table.read(nameOf(key))),
    remainingMs: async (key) => Math.max(0, (await read(key)).expiresAtMs - callerClock.now()),
    set: (key, value, ttlMs) => table.write(nameOf(key), encode(value, ttlMs), ttlMs),
    delete: (key) => table.write(nameOf(key), undefined),
  };
  sharedLeases.set(store, (key) => takeLease(table, nameOf(key)));
  return store;
}
