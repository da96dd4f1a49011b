import { sleep } from "../../_internal/time.ts";
import {
  type KvConnectBackend,
  type KvConnectEntry,
  KvConnectError,
  type KvConnectRange,
  type KvConnectWrite,
} from "../kv_connect/mod.ts";
import { LimitError, TransactionConflictError } from "../../kv/mod.ts";
import type { Outcome } from "./_commit.ts";
import type { Coordinator } from "./_coordinator.ts";
import { compare, successor, textOf } from "./_keys.ts";
import { all, byRegion, read } from "./_region_calls.ts";
import { type Entry, GET, type Mutation } from "./_requests.ts";
import { LATEST } from "./_rows.ts";
import type { Timestamp } from "./store/contract.ts";
import { ShardedError } from "./store/sharded_error.ts";

/** Every write to a region wakes its watches: this bounds how often they look. */
const WATCH_PAUSE_MS = 20;

/** Leaves every error that may follow a write as it is: the handler reports those as unknown outcomes. */
function translate(error: unknown): never {
  let code: KvConnectError["code"] | undefined;
  if (error instanceof LimitError) code = "too_large";
  else if (error instanceof TransactionConflictError) code = "unavailable";
  else if (error instanceof ShardedError && error.code !== "unknown_outcome") {
    const isFinal = error.code === "disk_full" || error.code === "too_large" ||
      error.code === "invalid_argument";
    code = isFinal ? error.code : "unavailable";
  }
  throw code ? new KvConnectError(code, (error as Error).message, { cause: error }) : error;
}

function isOneKey({ start, end }: KvConnectRange): boolean {
  return end.length === start.length + 1 && compare(successor(start), end) === 0;
}

/** A key that is written comes first, to be the primary. */
function primaryFirst(changes: readonly Mutation[]): Mutation[] {
  return [...changes].sort((a, b) => Number(a.type === "check") - Number(b.type === "check"));
}

/** KV Connect on a cluster. A check holds its key until the commit, so atomic writes are strictly serializable. */
export class ConnectBackend implements KvConnectBackend {
  readonly #coordinator: Coordinator;
  /** For each prefix, the last write whose key ends in its version. Two at once would mostly conflict. */
  readonly #appends = new Map<string, Promise<unknown>>();

  constructor(coordinator: Coordinator) {
    this.#coordinator = coordinator;
  }

  read(ranges: readonly KvConnectRange[]): Promise<KvConnectEntry[][]> {
    return this.#read(ranges).catch(translate);
  }

  async #read(ranges: readonly KvConnectRange[]): Promise<KvConnectEntry[][]> {
    if (ranges.every(isOneKey)) {
      const keys = ranges.map(({ start }) => start);
      const entries = keys.length === 1
        ? [await this.#coordinator.get(keys[0]!)]
        : await (await this.#coordinator.snapshot()).getMany(keys);
      return entries.map((entry) => entry ? [entry] : []);
    }
    const snapshot = await this.#coordinator.snapshot();
    return await all(ranges.map(async (range) => {
      const entries: Entry[] = [];
      for await (const page of snapshot.pages(range, range.reverse, range.limit)) {
        entries.push(...page);
      }
      return entries;
    }));
  }

  async write(write: KvConnectWrite): Promise<{ version: number } | { failed: Uint8Array[] }> {
    const { changes, versioned } = write;
    if (!versioned && changes.every(({ type }) => type === "check")) {
      return await this.#check(changes).catch(translate);
    }
    const outcome =
      await (versioned
        ? this.#append(changes, versioned)
        : this.#coordinator.write(primaryFirst(changes))).catch(translate);
    if (typeof outcome === "number") return { version: outcome };
    const failed = outcome.filter(({ reason }) => reason === "check").map(({ key }) => key);
    if (failed.length > 0) return { failed };
    const { message } = outcome.find(({ reason }) => reason === "invalid")!;
    throw new KvConnectError("invalid_argument", message);
  }

  async #check(
    checks: readonly Mutation[],
  ): Promise<{ version: number } | { failed: Uint8Array[] }> {
    const snapshot = await this.#coordinator.snapshot();
    const entries = await snapshot.getMany(checks.map(({ key }) => key));
    const failed = checks.filter(({ expected }, index) =>
      expected !== (entries[index]?.version ?? 0)
    );
    return failed.length > 0
      ? { failed: failed.map(({ key }) => key) }
      : { version: snapshot.readTs };
  }

  /**
   * Keys must be known before they are locked, so such a write is named by its start. It reads the
   * keys of later versions, and so starts again if one of them has got ahead.
   */
  async #append(
    changes: readonly Mutation[],
    versioned: NonNullable<KvConnectWrite["versioned"]>,
  ): Promise<Outcome> {
    let version = 0;
    const run = () =>
      this.#coordinator.commitEventually((startTs) => {
        const added = versioned(version = startTs);
        const mutations = new Map([...changes, ...added].map((one) => [textOf(one.key), one]));
        return {
          startTs,
          writer: startTs,
          isBlind: false,
          isNamedByStart: true,
          mutations: primaryFirst([...mutations.values()]),
          reads: { keys: [], spans: added.map(({ key, end }) => ({ start: key, end })) },
          signal: undefined,
        };
      });
    const prefix = textOf(versioned(1)[0]!.end);
    const mine = this.#appends.get(prefix)?.then(run, run) ?? run();
    this.#appends.set(prefix, mine);
    try {
      const outcome = await mine;
      return typeof outcome === "number" ? version : outcome;
    } finally {
      if (this.#appends.get(prefix) === mine) this.#appends.delete(prefix);
    }
  }

  async *watch(
    keys: readonly Uint8Array[],
    signal: AbortSignal,
  ): AsyncIterable<(KvConnectEntry | undefined)[]> {
    while (!signal.aborted) {
      const snapshot = await this.#coordinator.snapshot({ signal }).catch(translate);
      const entries = await snapshot.getMany(keys).catch(translate);
      yield entries;
      const known = keys.map((key, index) => ({ key, entry: entries[index] }));
      await this.#untilChanged(known, snapshot.readTs, signal);
    }
  }

  /** Returns when a key may have changed or expired, a region has failed, or the signal has aborted. */
  async #untilChanged(
    known: readonly { key: Uint8Array; entry: Entry | undefined }[],
    nowTs: Timestamp,
    outer: AbortSignal,
  ): Promise<void> {
    if (outer.aborted) return;
    const { regions } = this.#coordinator;
    const { clock } = regions;
    const round = new AbortController();
    const { signal } = round;
    const end = () => round.abort();
    outer.addEventListener("abort", end);
    const polls = byRegion(regions, known, async (route, share) => {
      const request = { keys: share.map(({ key }) => key), readTs: LATEST, nowTs };
      try {
        let after: number | undefined;
        while (!signal.aborted) {
          const { response, index } = await read(regions, route, GET, request, { after, signal });
          const isSame = response!.every(({ entry, locked }, at) =>
            !locked && entry?.version === share[at]!.entry?.version
          );
          if (!isSame) break;
          if (after !== undefined) await sleep(WATCH_PAUSE_MS, { clock, signal });
          after = index;
        }
      } finally {
        end();
      }
    }).catch(end);
    const expiresAt = Math.min(...known.map(({ entry }) => entry?.expiresAt || Infinity));
    await sleep(Math.max(expiresAt - nowTs / 1_000, WATCH_PAUSE_MS), { clock, signal });
    end();
    outer.removeEventListener("abort", end);
    await polls;
  }
}
