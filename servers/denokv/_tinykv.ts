/**
 * TinyKV's raw and transactional calls, on the same keys and versions as every other way in.
 *
 * Calls need the metadata `authorization: Bearer TOKEN`. Any node routes any key, so callers leave
 * `context` out. Each raw call is a transaction, and its `cf` names a namespace. The transactional
 * calls give snapshot isolation: take a version from `tinykvpb.Timestamps/Get` for the start, and
 * another after the prewrites. `KvResolveLock` reads all keys to find the locks, so prefer
 * `KvCommit` or `KvBatchRollback`.
 */
import { checkSizes, type Coordinator } from "./_coordinator.ts";
import { survey } from "./_collector.ts";
import { ALL_KEYS, compare, EMPTY, textOf } from "./_keys.ts";
import { BYTES, type Layout } from "./_layout.ts";
import { attemptOf } from "./_lock_resolver.ts";
import { byRegion, IDEMPOTENT, write } from "./_region_calls.ts";
import {
  type KeyState,
  type LockedKey,
  type Mutation,
  PREWRITE,
  type Problem,
} from "./_requests.ts";
import type { Lock } from "./_rows.ts";
import { Snapshot } from "./_snapshot.ts";
import type { Span, Timestamp } from "./store/contract.ts";
import { ShardedError } from "./store/sharded_error.ts";

export interface KeyError {
  locked?: { primaryLock: Uint8Array; lockVersion: bigint; key: Uint8Array; lockTtl: bigint };
  retryable?: string;
  abort?: string;
  conflict?: { startTs: bigint; conflictTs: bigint; key: Uint8Array; primary: Uint8Array };
}

interface Pair {
  error?: KeyError;
  key: Uint8Array;
  value?: Uint8Array;
}

interface Lookup {
  error?: KeyError;
  value?: Uint8Array;
  notFound?: boolean;
}

const NEWEST = 2n ** 64n - 1n;
const OPERATIONS = ["put", "delete", undefined, "check"] as const;
const [NO_ACTION, TTL_EXPIRE_ROLLBACK, LOCK_NOT_EXIST_ROLLBACK] = [0, 1, 2];
const MAX_LOCK_TTL_MS = 600_000n;
/** A scan that would return more is refused: a shorter response would look like the end of the keys. */
const SCAN_BYTES = 32 * 2 ** 20;
const TOO_OLD = "The transaction is older than the history that the cluster keeps";

function invalid(message: string): ShardedError {
  return new ShardedError("invalid_argument", message);
}

/** TinyKV counts a lock's time to live from its transaction's start. */
function ttlOf({ startTs, sinceTs, ttlMs }: Lock): number {
  return ttlMs + Math.ceil((sinceTs - startTs) / 1_000);
}

function lockError({ key, lock }: LockedKey): KeyError {
  const lockTtl = BigInt(ttlOf(lock));
  return { locked: { primaryLock: lock.primary, lockVersion: BigInt(lock.startTs), key, lockTtl } };
}

/** A column family is the namespace of that name. */
function familyOf(name: string): Layout<Uint8Array, Uint8Array> {
  return name === "" ? BYTES : BYTES.namespace(name, {});
}

function mutationOf(type: Mutation["type"], key: Uint8Array, value = EMPTY): Mutation {
  return { type, key, value: type === "put" ? value : EMPTY, expiresAt: 0, expected: undefined };
}

function checkScan(sizeBytes: number): void {
  if (sizeBytes <= SCAN_BYTES) return;
  throw new ShardedError(
    "too_large",
    `A scan returns at most ${SCAN_BYTES} bytes: lower its limit`,
  );
}

export class TinyKv {
  readonly #coordinator: Coordinator;

  constructor(coordinator: Coordinator) {
    this.#coordinator = coordinator;
  }

  async rawGet({ key, cf }: { key: Uint8Array; cf: string }): Promise<Lookup> {
    const entry = await this.#coordinator.get(familyOf(cf).encoder.encodeKey(key));
    return entry ? { value: entry.value } : { notFound: true };
  }

  async rawPut(
    { key, value, cf }: { key: Uint8Array; value: Uint8Array; cf: string },
  ): Promise<object> {
    await this.#coordinator.write([mutationOf("put", familyOf(cf).encoder.encodeKey(key), value)]);
    return {};
  }

  async rawDelete({ key, cf }: { key: Uint8Array; cf: string }): Promise<object> {
    await this.#coordinator.write([mutationOf("delete", familyOf(cf).encoder.encodeKey(key))]);
    return {};
  }

  async rawScan(
    request: { startKey: Uint8Array; limit: number; cf: string },
  ): Promise<{ kvs: Pair[] }> {
    const family = familyOf(request.cf);
    const span = family.spanOf({ gte: request.startKey });
    const kvs: Pair[] = [];
    let sizeBytes = 0;
    for await (
      const page of (await this.#coordinator.snapshot()).pages(span, false, request.limit)
    ) {
      for (const { key, value } of page) {
        checkScan(sizeBytes += key.length + value.length + 64);
        kvs.push({ key: family.decodeKey(key), value });
      }
    }
    return { kvs };
  }

  /** A timestamp from the future would break the order of versions for every other client. */
  async #past(version: bigint): Promise<Timestamp> {
    const { regions } = this.#coordinator;
    if (version <= await regions.recentTimestamp(1_000) || version <= await regions.timestamp()) {
      return Number(version);
    }
    throw invalid(`The version ${version} is in the future: take one from tinykvpb.Timestamps/Get`);
  }

  async #snapshot(version: bigint): Promise<Snapshot> {
    const { regions, locks } = this.#coordinator;
    if (version === NEWEST) return await this.#coordinator.snapshot();
    return new Snapshot(regions, locks, await this.#past(version));
  }

  async kvGet({ key, version }: { key: Uint8Array; version: bigint }): Promise<Lookup> {
    const { entry, locked } = (await (await this.#snapshot(version)).peek([key]))[0]!;
    return locked
      ? { error: lockError(locked) }
      : entry
      ? { value: entry.value }
      : { notFound: true };
  }

  async kvScan(
    request: { startKey: Uint8Array; limit: number; version: bigint },
  ): Promise<{ pairs: Pair[] }> {
    const snapshot = await this.#snapshot(request.version);
    const pairs: Pair[] = [];
    let sizeBytes = 0;
    let span: Span | undefined = { start: request.startKey, end: EMPTY };
    while (span !== undefined && pairs.length < request.limit) {
      const page = await snapshot.peekPage(span, false, request.limit - pairs.length);
      for (const { entry, locked } of page.found) {
        const { key } = (entry ?? locked)!;
        checkScan(sizeBytes += key.length + (entry?.value ?? locked!.lock.primary).length + 64);
        pairs.push(locked ? { key, error: lockError(locked) } : { key, value: entry!.value });
      }
      span = page.rest;
    }
    return { pairs };
  }

  async kvPrewrite(request: {
    mutations: { op: number; key: Uint8Array; value: Uint8Array }[];
    primaryLock: Uint8Array;
    startVersion: bigint;
    lockTtl: bigint;
  }): Promise<{ errors: KeyError[] }> {
    const { primaryLock: primary, startVersion, lockTtl } = request;
    if (lockTtl > MAX_LOCK_TTL_MS) throw invalid(`A lock lives for at most ${MAX_LOCK_TTL_MS} ms`);
    const last = new Map(request.mutations.map(({ op, key, value }) => {
      const type = OPERATIONS[op];
      if (type === undefined) throw invalid("The operation of a mutation is Put, Del or Lock");
      return [textOf(key), mutationOf(type, key, value)];
    }));
    checkSizes([...last.values()]);
    checkSizes([mutationOf("check", primary)]);
    const startTs = await this.#past(startVersion);
    // A time to live of 0 is how `KvCheckTxnStatus` says "rolled back".
    const lock = { startTs, primary, sinceTs: startTs, ttlMs: Math.max(1, Number(lockTtl)) };
    const { regions } = this.#coordinator;
    const problems: Problem[] = [];
    await byRegion(regions, [...last.values()], async (route, mutations) => {
      const writes = { startTs, isBlind: false, isNamedByStart: false, mutations };
      problems.push(...await write(regions, route, PREWRITE, { writes, lock }, IDEMPOTENT));
    });
    return {
      errors: problems.map(({ reason, key, lock, commitTs }) => {
        if (lock !== undefined) return lockError({ key, lock });
        if (reason === "too_old") return { abort: TOO_OLD };
        return { conflict: { startTs: startVersion, conflictTs: BigInt(commitTs), key, primary } };
      }),
    };
  }

  /** Commits keys, or rolls them back if `commitTs` is 0. The primary goes first: it may refuse for all. */
  async #finish(
    keys: Uint8Array[],
    startTs: Timestamp,
    commitTs: Timestamp,
  ): Promise<{ error?: KeyError }> {
    checkSizes(keys.map((key) => mutationOf("check", key)));
    const { locks } = this.#coordinator;
    const refusal = (states: readonly KeyState[]): KeyError | undefined => {
      if (commitTs === 0) {
        const isCommitted = states.some(({ state }) => state === "committed");
        return isCommitted ? { abort: "The transaction has been committed" } : undefined;
      }
      if (states.some(({ state }) => state === "forgotten")) return { abort: TOO_OLD };
      const isLost = states.some(({ state, lock }) =>
        state === "rolled_back" || state === "missing" && lock
      );
      return isLost ? { retryable: "The transaction does not hold its locks" } : undefined;
    };
    const states = await locks.status(keys.map((key) => attemptOf(key, startTs)));
    const primary = states.find(({ state }) => state === "locked")?.lock?.primary;
    const first = keys.filter((key) => primary && compare(key, primary) === 0);
    const rest = keys.filter((key) => !first.includes(key));
    const error = refusal(states) ?? refusal(await locks.finish(first, startTs, commitTs)) ??
      refusal(await locks.finish(rest, startTs, commitTs));
    return error ? { error } : {};
  }

  async #commitTs(startVersion: bigint, commitVersion: bigint): Promise<Timestamp> {
    if (commitVersion <= startVersion) throw invalid("A commit must be later than its start");
    return await this.#past(commitVersion);
  }

  async kvCommit(
    { keys, startVersion, commitVersion }: {
      keys: Uint8Array[];
      startVersion: bigint;
      commitVersion: bigint;
    },
  ): Promise<{ error?: KeyError }> {
    return await this.#finish(
      keys,
      Number(startVersion),
      await this.#commitTs(startVersion, commitVersion),
    );
  }

  async kvBatchRollback(
    request: { keys: Uint8Array[]; startVersion: bigint },
  ): Promise<{ error?: KeyError }> {
    return await this.#finish(request.keys, await this.#past(request.startVersion), 0);
  }

  async kvCheckTxnStatus(
    { primaryKey, lockTs, currentTs }: {
      primaryKey: Uint8Array;
      lockTs: bigint;
      currentTs: bigint;
    },
  ): Promise<{ lockTtl?: bigint; commitVersion?: bigint; action: number }> {
    checkSizes([mutationOf("check", primaryKey)]);
    const { locks } = this.#coordinator;
    const primary = [attemptOf(primaryKey, await this.#past(lockTs))];
    const { state, lock } = (await locks.status(primary))[0]!;
    if (state === "locked" && currentTs < lock!.sinceTs + lock!.ttlMs * 1_000) {
      return { lockTtl: BigInt(ttlOf(lock!)), action: NO_ACTION };
    }
    const before = (await locks.rollback(primary))[0]!;
    if (before.state === "locked") return { action: TTL_EXPIRE_ROLLBACK };
    if (before.state === "missing") return { action: LOCK_NOT_EXIST_ROLLBACK };
    return { commitVersion: BigInt(before.commitTs), action: NO_ACTION };
  }

  /** The request names no key, so this reads all keys. */
  async kvResolveLock(
    { startVersion, commitVersion }: { startVersion: bigint; commitVersion: bigint },
    signal?: AbortSignal,
  ): Promise<object> {
    const { regions, locks } = this.#coordinator;
    const startTs = await this.#past(startVersion);
    const commitTs = commitVersion === 0n ? 0 : await this.#commitTs(startVersion, commitVersion);
    for (let span: Span | undefined = ALL_KEYS; span !== undefined;) {
      const { page, rest } = await survey(regions, span, startTs, signal);
      const keys = page.locks.filter(({ lock }) => lock.startTs === startTs).map(({ key }) => key);
      await locks.finish(keys, startTs, commitTs);
      span = rest;
    }
    return {};
  }
}
