/** Checks an atomic write and turns it into one change for each key. */
import { concat } from "@std/bytes";
import { encodeHex } from "@std/encoding";
import { EMPTY, textOf } from "../../kv/internal.ts";
import { storedKey } from "./_keys.ts";
import {
  type AtomicWrite,
  BYTES,
  DELETE,
  encodeMutations,
  invalid,
  LE64,
  MAX,
  MIN,
  type Mutation,
  NO_SUCH_VERSION,
  SET,
  SET_VERSIONED_KEY,
  SUM,
  V8,
  versionOf,
  versionstampOf,
} from "./_messages.ts";
import { storedValue } from "./apply_update.ts";
import type { KvConnectChange, KvConnectWrite } from "./backend.ts";
import { KvConnectError } from "./kv_connect_error.ts";
import type { KvConnectLimits } from "./limits.ts";

const TYPES = [SET, DELETE, SUM, MAX, MIN, SET_VERSIONED_KEY];
/** Starts a string among the parts of a key; a zero ends it. */
const STRING_PART = "\x02";
const encoder = new TextEncoder();

export function checkLimit(what: string, actual: number, limit: number): void {
  if (actual <= limit) return;
  throw new KvConnectError("too_large", `Too many ${what}: ${actual}, and the limit is ${limit}`);
}

function checkMutation(mutation: Mutation, limits: KvConnectLimits): void {
  const { key, type, data, encoding } = mutation;
  if (key.length === 0) throw invalid("A key cannot be empty");
  checkLimit("bytes in a key", key.length, limits.keyBytes);
  checkLimit("bytes in a value", data.length, limits.valueBytes);
  if (!TYPES.includes(type)) throw invalid(`Unknown type of mutation: ${type}`);
  if (mutation.expiresAt < 0) throw invalid("An expiry time cannot be negative");
  if (type === DELETE || encoding === V8 || encoding === BYTES) return;
  if (encoding !== LE64) throw invalid(`Unknown encoding of a value: ${encoding}`);
  if (data.length !== 8) throw invalid("A KvU64 must have 8 bytes");
}

function changeOf(key: Uint8Array, mutations: Mutation[], expected?: number): KvConnectChange {
  const last = mutations.at(-1);
  if (mutations.some(({ type }) => type === SUM || type === MIN || type === MAX)) {
    return { type: "update", key, value: encodeMutations(mutations), expiresAt: 0, expected };
  }
  return last === undefined || last.type === DELETE
    ? { type: last ? "delete" : "check", key, value: EMPTY, expiresAt: 0, expected }
    : { type: "put", key, value: storedValue(last), expiresAt: last.expiresAt, expected };
}

export function planWrite(
  { checks, mutations }: AtomicWrite,
  prefix: Uint8Array,
  limits: KvConnectLimits,
): KvConnectWrite {
  checkLimit("checks", checks.length, limits.checks);
  checkLimit("mutations", mutations.length, limits.mutations);
  const plans = new Map<string, { key: Uint8Array; mutations: Mutation[]; expected?: number }>();
  const planOf = (key: Uint8Array) => {
    const text = textOf(key);
    if (!plans.has(text)) plans.set(text, { key: storedKey(prefix, key), mutations: [] });
    return plans.get(text)!;
  };
  const versioned = new Map<string, Mutation>();
  let sizeBytes = 0;
  for (const { key, versionstamp } of checks) {
    checkLimit("bytes in a key", key.length, limits.keyBytes + 1);
    sizeBytes += key.length;
    const [plan, version] = [planOf(key), versionOf(versionstamp)];
    plan.expected = (plan.expected ?? version) === version ? version : NO_SUCH_VERSION;
  }
  for (const mutation of mutations) {
    checkMutation(mutation, limits);
    sizeBytes += mutation.key.length + mutation.data.length;
    if (mutation.type === SET_VERSIONED_KEY) versioned.set(textOf(mutation.key), mutation);
    else planOf(mutation.key).mutations.push(mutation);
  }
  checkLimit("bytes in an atomic write", sizeBytes, limits.writeBytes);
  const changes = [...plans.values()].map((plan) =>
    changeOf(plan.key, plan.mutations, plan.expected)
  );
  if (versioned.size === 0) return { changes };
  return {
    changes,
    versioned: (version) =>
      [...versioned.values()].map((mutation) => {
        const keyWith = (part: string) =>
          concat([prefix, mutation.key, encoder.encode(STRING_PART + part)]);
        const key = keyWith(`${encodeHex(versionstampOf(version))}\0`);
        // In hexadecimal, every safe integer sorts before this.
        return { ...changeOf(key, [mutation]), end: keyWith("002") };
      }),
  };
}
