import { sleep, systemClock, type Timer } from "../../_internal/time.ts";
import { outsideTrace } from "../../_internal/trace/tracer.ts";
import { type Endpoints, STALE_TOKEN } from "./_endpoints.ts";
import type { Bytes, EtcdClient, RequestOptions, Step } from "./client.ts";
import { RaftError } from "../../raft/internal.ts";

const DEFAULT_TTL_MS = 10_000;
const MAX_TIMER_MS = 2 ** 31 - 1;
const RETRY_MS = 50;
/** A key that is held for less than this is not worth a watch. */
const WATCH_DELAY_MS = 100;
const encoder = new TextEncoder();

/** The connection of a lease, for the key that goes with it. */
const endpointsOf = new WeakMap<Lease, Endpoints>();

/** A promise that this client is alive. Keys that go with it are deleted when it ends. */
export class Lease implements AsyncDisposable {
  /** Its id, for `put()`. */
  readonly id: bigint;
  readonly #client: EtcdClient;
  readonly #endpoints: Endpoints;
  readonly #lost = new AbortController();
  readonly #closed = new AbortController();
  readonly #ttlMs: number;
  readonly #keeping: Promise<void>;
  #expiry: Timer | undefined;

  private constructor(
    client: EtcdClient,
    endpoints: Endpoints,
    { ID, TTL }: { ID: bigint; TTL: bigint },
    askedAt: number,
  ) {
    this.#client = client;
    this.#endpoints = endpoints;
    endpointsOf.set(this, endpoints);
    this.id = ID;
    this.#ttlMs = Math.min(Number(TTL) * 1000, MAX_TIMER_MS);
    this.#extend(askedAt);
    this.#keeping = outsideTrace(() => this.#keepAlive());
  }

  /** Takes a lease; see `EtcdClient.lease()`. */
  static async grant(
    client: EtcdClient,
    endpoints: Endpoints,
    { ttlMs = DEFAULT_TTL_MS, ...options }: RequestOptions & { ttlMs?: number },
  ): Promise<Lease> {
    // etcd counts whole seconds.
    const seconds = Math.ceil(ttlMs / 1000);
    if (!Number.isSafeInteger(seconds) || seconds < 1) {
      throw new RaftError("invalid_argument", "ttlMs must be a positive number");
    }
    const askedAt = systemClock.monotonic();
    // It is safe to repeat: a lease that nobody knows of expires.
    const granted = await client.call(
      "Lease",
      "leaseGrant",
      { TTL: BigInt(seconds) },
      options,
      true,
    );
    return new Lease(client, endpoints, granted, askedAt);
  }

  /** Aborted when the lease has run out, so that whoever relies on it stops. */
  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  /** The time runs from the request, not from the response, so the holder gives up before the server does. */
  #extend(askedAt: number): void {
    this.#expiry?.cancel();
    this.#expiry = systemClock.after(
      askedAt + this.#ttlMs - systemClock.monotonic(),
      () => this.#expire(),
    );
  }

  #expire(): void {
    this.#lost.abort(new RaftError("timeout", "The lease has expired"));
  }

  async #keepAlive(): Promise<void> {
    const signal = AbortSignal.any([this.#closed.signal, this.lost, this.#endpoints.closed]);
    while (!signal.aborted) {
      try {
        await this.#renew(signal);
        await sleep(this.#ttlMs / 3, { signal });
      } catch (error) {
        if (STALE_TOKEN.test(String(error))) await this.#endpoints.authenticate().catch(() => {});
        await sleep(RETRY_MS, { signal });
      }
    }
    this.#expiry?.cancel();
    if (!this.#closed.signal.aborted) this.#lost.abort(signal.reason);
  }

  async #renew(signal: AbortSignal): Promise<void> {
    const askedAt = systemClock.monotonic();
    const bounds = { signal, timeoutMs: this.#ttlMs / 3 };
    for await (
      const { TTL } of this.#endpoints.stream("Lease", "leaseKeepAlive", { ID: this.id }, bounds)
    ) {
      return TTL > 0n ? this.#extend(askedAt) : this.#expire();
    }
  }

  /** Ends the lease, and deletes the keys that go with it. */
  async close(): Promise<void> {
    if (this.#closed.signal.aborted) return;
    this.#closed.abort();
    await this.#keeping;
    if (!this.#lost.signal.aborted) {
      await this.#client.call("Lease", "leaseRevoke", { ID: this.id }, {}, true).catch(() => {});
    }
  }

  /** The same as {@linkcode close}. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

/** The base of {@linkcode Lock} and {@linkcode Leadership}: a key that exists as long as they are held. */
export abstract class Held implements AsyncDisposable {
  /** The key that stands for it. */
  readonly key: Uint8Array;
  /**
   * The revision at which it was taken. It rises with each holder, so a store that remembers the highest
   * can refuse those who only think that they hold it: a fencing token.
   */
  readonly revision: bigint;
  /** The client that holds it. */
  protected readonly client: EtcdClient;
  readonly #lease: Lease;
  readonly #deleted = new AbortController();
  readonly #closed = new AbortController();
  readonly #lost: AbortSignal;
  readonly #watching: Promise<void>;

  /** Takes over the lease. */
  constructor(client: EtcdClient, lease: Lease, key: Uint8Array, revision: bigint) {
    this.client = client;
    this.#lease = lease;
    this.key = key;
    this.revision = revision;
    this.#lost = AbortSignal.any([lease.lost, this.#deleted.signal]);
    this.#watching = outsideTrace(() => this.#watchKey());
  }

  /** Aborted when its lease has expired, or somebody has deleted its key. */
  get lost(): AbortSignal {
    return this.#lost;
  }

  #lose(): RaftError {
    const error = new RaftError(
      "not_held",
      "Its key is gone. Somebody else may hold it now",
    );
    if (!this.#closed.signal.aborted) this.#deleted.abort(error);
    return error;
  }

  async #watchKey(): Promise<void> {
    const { client, key } = this;
    const signal = AbortSignal.any([this.#lost, this.#closed.signal]);
    for (let delayMs = WATCH_DELAY_MS;; delayMs = 10 * WATCH_DELAY_MS) {
      await sleep(delayMs, { signal });
      if (signal.aborted) return;
      try {
        const read = await client.transaction({ then: [{ type: "get", key }] }, { signal });
        if (read.results[0]![0]?.createRevision !== this.revision) return void this.#lose();
        // Unlike `client.watch()`, this does not log in again: the read has renewed an expired token.
        const createRequest = { key, startRevision: read.revision + 1n, filters: ["NOPUT"] };
        const responses = endpointsOf.get(this.#lease)!
          .stream("Watch", "watch", { createRequest }, { signal });
        for await (const { events, canceled } of responses) {
          if (events.length > 0) return void this.#lose();
          if (canceled) break;
        }
      } catch {
        // After a compaction or an outage, the next read shows whether the key is still there.
      }
    }
  }

  /** Writes a value if it is still held, and rejects with a `RaftError` (`not_held`) if it is not. */
  async put(key: Bytes, value: Bytes, options: RequestOptions = {}): Promise<bigint> {
    return await this.run([{ type: "put", key, value }], options);
  }

  /** Does steps if it is still held. */
  protected async run(steps: readonly Step[], options: RequestOptions): Promise<bigint> {
    const condition = { key: this.key, target: "create", is: "=", to: this.revision } as const;
    const { succeeded, revision } = await this.client.transaction(
      { if: [condition], then: steps },
      options,
    );
    if (!succeeded) throw this.#lose();
    return revision;
  }

  /** Lets go of it. */
  async close(): Promise<void> {
    this.#closed.abort();
    await Promise.all([this.#lease.close(), this.#watching]);
  }

  /** The same as {@linkcode close}. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

type HoldOptions = RequestOptions & { ttlMs?: number };

/** Waits for as long as it takes, unless a time is given. */
async function hold<T>(
  client: EtcdClient,
  options: HoldOptions,
  take: (lease: Lease, options: RequestOptions) => Promise<T>,
): Promise<T> {
  const lease = await client.lease(options);
  try {
    const signals = [lease.lost, ...(options.signal ? [options.signal] : [])];
    const timeoutMs = options.timeoutMs ?? MAX_TIMER_MS;
    return await take(lease, { signal: AbortSignal.any(signals), timeoutMs });
  } catch (error) {
    await lease.close();
    throw error;
  }
}

/** A lock that is held. It is lost with its lease or its key: check `lost`, and write with `put()`. */
export class Lock extends Held {
  /** Waits for a lock; see `EtcdClient.lock()`. */
  static acquire(client: EtcdClient, name: Uint8Array, options: HoldOptions): Promise<Lock> {
    return hold(client, options, async (lease, bounds) => {
      // To ask again for a lock under the same lease does no harm.
      const { key } = await client.call("Lock", "lock", { name, lease: lease.id }, bounds, true);
      const found = await client.get(key);
      if (found === undefined) throw new RaftError("not_held", "The lock was lost at once");
      return new Lock(client, lease, key, found.createRevision);
    });
  }
}

/** The leadership of an election that was won. */
export class Leadership extends Held {
  /** Waits to be elected; see `EtcdClient.campaign()`. */
  static campaign(
    client: EtcdClient,
    name: Uint8Array,
    value: Uint8Array,
    options: HoldOptions,
  ): Promise<Leadership> {
    return hold(client, options, async (lease, bounds) => {
      const request = { name, lease: lease.id, value };
      const { leader } = await client.call("Election", "campaign", request, bounds, true);
      return new Leadership(client, lease, leader.key, leader.rev);
    });
  }

  /** Announces another value, if it still leads. */
  async proclaim(value: string | Uint8Array, options: RequestOptions = {}): Promise<void> {
    const bytes = typeof value === "string" ? encoder.encode(value) : value;
    const current = await this.client.get(this.key, options);
    const lease = current?.lease ?? 0n;
    await this.run([{ type: "put", key: this.key, value: bytes, lease }], options);
  }
}
