/**
 * The client of etcd's API by itself, for a program that should not load the server.
 * `@groundwork/std/servers/etcd` has both.
 *
 * @module
 */
import { JsonNumber, parse } from "../../parser/json/mod.ts";
import { checkOptions, checkValue, either } from "../../_internal/options.ts";
import { deadline, sleep } from "../../_internal/time.ts";
import type { GrpcChannelOptions } from "../../rpc/grpc/mod.ts";
import { Endpoints, isLost, STALE_TOKEN, toBytes } from "./_endpoints.ts";
import type { Endpoint, Resolver } from "../../rpc/endpoint.ts";
import { register, type Registration, resolver } from "./_discovery.ts";
import { OPERATION_RULES, POLICY, RaftError } from "../../raft/internal.ts";
import {
  checkClientOptions,
  checkListOptions,
  COMPARISON_POLICY,
  COMPARISON_RULES,
  GET_RULES,
  INTERVAL_RULES,
  LEASE_RULES,
  PREFIX_RULES,
  PUT_RULES,
  PUT_STEP_RULES,
  RANGE_STEP_RULES,
  REGISTER_RULES,
  TRANSACTION_RULES,
  WATCH_RULES,
} from "./_client_options.ts";
import { Leadership, Lease, Lock } from "./lease.ts";

/** Bytes, or a text that is sent as UTF-8. */
export type Bytes = string | Uint8Array;

export type { Registration };
export { Held, Leadership, Lease, Lock } from "./lease.ts";

/** A message of etcd's interface, as `rpc/protobuf` has it: its type is known at run time only. */
// deno-lint-ignore no-explicit-any -- as said above
export type EtcdMessage = any;

/** Settings of a {@linkcode EtcdClient}. */
export interface EtcdClientOptions extends GrpcChannelOptions {
  /** Signs in. While the servers have authentication off, the client works without a token. */
  user?: { name: string; password: string };
  /** Milliseconds for each call that does not say otherwise. Default: 5000. */
  timeoutMs?: number;
  /** Connects at the first call, for a program that must start while all servers are down. Not with `user`. Default: false. */
  lazy?: boolean;
}

/** Bounds of a call. */
export interface RequestOptions {
  /** Ends the waiting. */
  signal?: AbortSignal;
  /** Milliseconds to wait. Default: that of the client. */
  timeoutMs?: number;
}

/** Which keys are meant: one, all with a prefix, or those from one up to, not including, another. */
export type KeyRange = Bytes | { prefix: Bytes } | { from: Bytes; to?: Bytes };

/** Options of {@linkcode EtcdClient.get}. */
export interface GetOptions extends RequestOptions {
  /** The state at this revision. Default: the present. */
  revision?: bigint;
  /** Takes what the server has, which may be old, and does not ask the others. Default: false. */
  serializable?: boolean;
}

/** Options of {@linkcode EtcdClient.list}. */
export interface ListOptions extends GetOptions {
  /** The most keys to give. */
  limit?: number;
  /** Leaves the values out. */
  keysOnly?: boolean;
  /** The order. Default: by key, ascending. */
  sort?: { by: "key" | "version" | "create" | "mod" | "value"; descending?: boolean };
}

const WATCH_RETRY_MS = 50;
const WATCH_START_MS = 5000;
const decoder = new TextDecoder();

/** A key with its value and its history. */
export class KeyValue {
  /** The key. */
  readonly key: Uint8Array;
  /** The value. */
  readonly value: Uint8Array;
  /** The revision at which the key was created. */
  readonly createRevision: bigint;
  /** The revision at which it was written last; it only rises, so it serves as a fencing token. */
  readonly modRevision: bigint;
  /** How often it was written since it was created. */
  readonly version: bigint;
  /** The lease that it goes with, or zero. */
  readonly lease: bigint;

  /** Takes a message of the server. */
  constructor(message: EtcdMessage) {
    this.key = message.key;
    this.value = message.value;
    this.createRevision = message.createRevision;
    this.modRevision = message.modRevision;
    this.version = message.version;
    this.lease = message.lease;
  }

  /** The key as text. */
  get name(): string {
    return decoder.decode(this.key);
  }

  /** The value as text. */
  text(): string {
    return decoder.decode(this.value);
  }

  /** The value, parsed as JSON. An integer that a double would round, such as a 64-bit id, is a `JsonNumber`. */
  json(): unknown {
    const text = this.text();
    const value = JSON.parse(text);
    return /\d{16}/.test(text) ? parse(text, { numbers: "source", reviver: unlessRounded }) : value;
  }
}

/** A condition of a transaction. `create` and `mod` are revisions; a key that does not exist has zeros. */
export interface Comparison {
  /** The key. */
  key: Bytes;
  /** The property of the key that is compared. */
  target: "version" | "create" | "mod" | "value" | "lease";
  /** How it compares. */
  is: "=" | "!=" | "<" | ">";
  /** The value that it is compared with. */
  to: bigint | Bytes;
}

/** A step of a transaction. */
export type Step =
  | { type: "get"; key: KeyRange }
  | { type: "put"; key: Bytes; value: Bytes; lease?: bigint }
  | { type: "delete"; key: KeyRange };

/** The result of a transaction. */
export interface TransactionResult {
  /** Whether all conditions held. */
  succeeded: boolean;
  /** The revision after it. */
  revision: bigint;
  /** The result of each step: the keys that `get` found, nothing for others. */
  results: KeyValue[][];
}

/** A change that a watch has seen. */
export interface WatchEvent {
  /** The kind of change. */
  type: "put" | "delete";
  /** The key and its new value; of a deleted key there are only the key and the revision. */
  kv: KeyValue;
  /** The previous value, if it was asked for. */
  previous: KeyValue | undefined;
}

/** Options of {@linkcode EtcdClient.watch}. */
export interface WatchOptions {
  /** Begins with the changes at this revision. Default: those after the call of `watch()`. */
  revision?: bigint;
  /** Gives the values from before, too. */
  previous?: boolean;
  /** Ends the watch. */
  signal?: AbortSignal;
}

/** The changes that {@linkcode EtcdClient.watch} yields. */
export interface Watch extends AsyncGenerator<WatchEvent> {
  /**
   * Resolves when the watch knows its first revision, so that it yields every later change, whoever makes it. If no
   * server responds in time, this rejects, and the watch begins when it reaches one.
   */
  readonly ready: Promise<void>;
}

/** The end of the range of keys that begin with a prefix; one zero byte stands for no end. */
function prefixEnd(prefix: Uint8Array): Uint8Array {
  const end = Uint8Array.from(prefix);
  for (let i = end.length - 1; i >= 0; i--) {
    if (end[i]! < 255) {
      end[i]!++;
      return end.subarray(0, i + 1);
    }
  }
  return Uint8Array.of(0);
}

function rangeOf(range: KeyRange): { key: Uint8Array; rangeEnd?: Uint8Array } {
  if (typeof range === "string" || range instanceof Uint8Array) {
    const key = toBytes(range);
    if (key.length === 0) throw new RaftError("invalid_argument", "A key can't be empty");
    return { key };
  }
  checkValue("a range", "range", range, "object", POLICY);
  if ("prefix" in range) {
    checkOptions("a range", range, PREFIX_RULES, POLICY);
    const key = toBytes(range.prefix);
    return { key: key.length === 0 ? Uint8Array.of(0) : key, rangeEnd: prefixEnd(key) };
  }
  if (!("from" in range)) {
    throw new RaftError("invalid_argument", "A range has a prefix, or from and to");
  }
  // A misspelt `to` would mean all keys up to the last.
  checkOptions("a range", range, INTERVAL_RULES, POLICY);
  const from = toBytes(range.from);
  return {
    key: from.length === 0 ? Uint8Array.of(0) : from,
    rangeEnd: range.to === undefined ? Uint8Array.of(0) : toBytes(range.to),
  };
}

function targetsOf(owner: string, endpoints: string | readonly string[]): string[] {
  checkValue(owner, "endpoints", endpoints, either("string", "array"), POLICY);
  const targets = typeof endpoints === "string" ? endpoints.split(",") : [...endpoints];
  if (targets.length === 0) throw new RaftError("invalid_argument", "No server was named");
  return targets;
}

function toComparison(comparison: Comparison): EtcdMessage {
  const { key, target, is, to } = checkOptions(
    "a comparison",
    comparison,
    COMPARISON_RULES,
    COMPARISON_POLICY,
  );
  const result = { "=": "EQUAL", "!=": "NOT_EQUAL", "<": "LESS", ">": "GREATER" }[is];
  const names = { create: "createRevision", mod: "modRevision" } as const;
  const field = target === "create" || target === "mod" ? names[target] : target;
  const value = target === "value" ? toBytes(to as Bytes) : to;
  return { key: toBytes(key), target: target.toUpperCase(), result, [field]: value };
}

function toStep(step: Step): EtcdMessage {
  if (step.type === "get" || step.type === "delete") {
    const range = rangeOf(checkOptions("a step", step, RANGE_STEP_RULES, POLICY).key);
    return step.type === "get" ? { requestRange: range } : { requestDeleteRange: range };
  }
  const { key, value, lease = 0n } = checkOptions("a step", step, PUT_STEP_RULES, POLICY);
  return { requestPut: { key: toBytes(key), value: toBytes(value), lease } };
}

/**
 * A client of etcd, or of our own servers. It goes on with another server when one is lost. Reads are
 * repeated then; a write is only if it certainly had no effect, and else rejects with `outcome_unknown`.
 *
 * Errors of the servers are `GrpcError`s, those of the client `RaftError`s. Needs `--allow-net`.
 *
 * @example
 * ```ts ignore
 * import { EtcdClient } from "@groundwork/std/servers/etcd/client";
 *
 * await using client = await EtcdClient.connect(["localhost:2379", "localhost:22379"]);
 * await client.put("name", "Alice");
 * console.log((await client.get("name"))?.text());
 *
 * await using lock = await client.lock("report");
 * await lock.put("report-state", "running"); // refused if the lock was lost
 * ```
 */
export class EtcdClient implements AsyncDisposable {
  readonly #endpoints: Endpoints;
  readonly #options: EtcdClientOptions;
  /** The watches that are finding their first revision. Calls wait for them, or a write could be missed. */
  readonly #startingWatches = new Set<Promise<unknown>>();

  private constructor(endpoints: readonly string[], options: EtcdClientOptions) {
    this.#options = options;
    const { user, timeoutMs: _, lazy: __, ...channel } = options;
    this.#endpoints = new Endpoints(endpoints, channel, user);
  }

  /** Connects to the first server that answers, and signs in. */
  static async connect(
    endpoints: string | readonly string[],
    options: EtcdClientOptions = {},
  ): Promise<EtcdClient> {
    const targets = targetsOf("EtcdClient.connect()", endpoints);
    options = checkClientOptions(options);
    const client = new EtcdClient(targets, options);
    try {
      await client.#endpoints.open(options);
      if (!options.lazy) await client.#endpoints.greet(options);
    } catch (error) {
      await client.close();
      throw error;
    }
    return client;
  }

  /** The server that is asked at the moment. */
  get endpoint(): string {
    return this.#endpoints.current;
  }

  /** Replaces the servers, as when the cluster's members change. Watches and leases move along. */
  async setEndpoints(endpoints: string | readonly string[]): Promise<void> {
    await this.#endpoints.replace(targetsOf("EtcdClient.setEndpoints()", endpoints));
  }

  /** Calls any method of etcd's services, with and for messages as `rpc/protobuf` has them. */
  async call(
    service: string,
    method: string,
    request: EtcdMessage,
    options: RequestOptions = {},
    isRead = false,
  ): Promise<EtcdMessage> {
    options = checkOptions("EtcdClient.call()", options, OPERATION_RULES, POLICY);
    return await this.#call(service, method, request, options, isRead);
  }

  #call(
    service: string,
    method: string,
    request: EtcdMessage,
    { signal, timeoutMs = this.#options.timeoutMs }: RequestOptions,
    isRead = false,
  ): Promise<EtcdMessage> {
    const call = () =>
      this.#endpoints.call(service, method, request, { signal, timeoutMs }, isRead);
    if (this.#startingWatches.size === 0) return call();
    const started = Promise.allSettled(this.#startingWatches);
    return deadline(started, Math.min(timeoutMs ?? Infinity, WATCH_START_MS), () => []).then(call);
  }

  /** The value of a key; undefined where there is none. */
  async get(key: Bytes, options: GetOptions = {}): Promise<KeyValue | undefined> {
    return (await this.#list(key, checkListOptions("EtcdClient.get()", options)))[0];
  }

  /** The keys in a range, with their values. */
  async list(range: KeyRange, options: ListOptions = {}): Promise<KeyValue[]> {
    return await this.#list(range, checkListOptions("EtcdClient.list()", options));
  }

  async #list(range: KeyRange, options: ListOptions): Promise<KeyValue[]> {
    const { revision = 0n, serializable = false, limit = 0, keysOnly = false, sort } = options;
    const request = {
      ...rangeOf(range),
      revision,
      serializable,
      keysOnly,
      limit: BigInt(limit),
      ...(sort && {
        sortTarget: sort.by.toUpperCase(),
        sortOrder: sort.descending ? "DESCEND" : "ASCEND",
      }),
    };
    const { kvs } = await this.#call("KV", "range", request, options, true);
    return kvs.map((kv: EtcdMessage) => new KeyValue(kv));
  }

  /** Writes a value, and gives the revision at which it stands. */
  async put(
    key: Bytes,
    value: Bytes,
    options: RequestOptions & { lease?: bigint } = {},
  ): Promise<bigint> {
    options = checkOptions("EtcdClient.put()", options, PUT_RULES, POLICY);
    const { key: bytes } = rangeOf(toBytes(key));
    const request = { key: bytes, value: toBytes(value), lease: options.lease ?? 0n };
    return (await this.#call("KV", "put", request, options)).header.revision;
  }

  /** Deletes the keys in a range, and says how many there were. */
  async delete(range: KeyRange, options: RequestOptions = {}): Promise<number> {
    options = checkOptions("EtcdClient.delete()", options, OPERATION_RULES, POLICY);
    return Number((await this.#call("KV", "deleteRange", rangeOf(range), options)).deleted);
  }

  /** Does one list of steps if all conditions hold, else the other, at one revision. */
  async transaction(
    transaction: { if?: readonly Comparison[]; then?: readonly Step[]; else?: readonly Step[] },
    options: RequestOptions = {},
  ): Promise<TransactionResult> {
    options = checkOptions("EtcdClient.transaction()", options, OPERATION_RULES, POLICY);
    // A misspelt `if` would make the write unconditional.
    transaction = checkOptions("a transaction", transaction, TRANSACTION_RULES, POLICY);
    const request = {
      compare: (transaction.if ?? []).map(toComparison),
      success: (transaction.then ?? []).map(toStep),
      failure: (transaction.else ?? []).map(toStep),
    };
    const isRead = [...request.success, ...request.failure].every((step) => step.requestRange);
    const response = await this.#call("KV", "txn", request, options, isRead);
    return {
      succeeded: response.succeeded,
      revision: response.header.revision,
      results: response.responses.map(({ responseRange }: EtcdMessage) =>
        (responseRange?.kvs ?? []).map((kv: EtcdMessage) => new KeyValue(kv))
      ),
    };
  }

  /**
   * The changes in a range, in order, without a gap, through the loss of servers. Ends with a
   * `RaftError` (`compacted`) where changes that it has not seen are gone.
   *
   * It includes the writes that this client makes after the call. For those of others, wait for `ready` first.
   */
  watch(range: KeyRange, options: WatchOptions = {}): Watch {
    const start = this.#firstRevision(range, options);
    const ready = start.then(() => {});
    this.#startingWatches.add(start);
    const forget = () => this.#startingWatches.delete(start);
    ready.then(forget, forget);
    return Object.assign(this.#watch(range, options, start.catch(() => 0n)), { ready });
  }

  async #firstRevision(range: KeyRange, options: WatchOptions): Promise<bigint> {
    const { revision, signal } = checkOptions("EtcdClient.watch()", options, WATCH_RULES, POLICY);
    if (revision) return revision;
    const request = { key: rangeOf(range).key, countOnly: true };
    const bounds = { signal, timeoutMs: this.#options.timeoutMs };
    return (await this.#endpoints.call("KV", "range", request, bounds, true)).header.revision + 1n;
  }

  async *#watch(
    range: KeyRange,
    options: WatchOptions,
    start: Promise<bigint>,
  ): AsyncGenerator<WatchEvent> {
    options = checkOptions("EtcdClient.watch()", options, WATCH_RULES, POLICY);
    const { previous: prevKv = false } = options;
    const startRevision = await start;
    const signal = AbortSignal.any([
      this.#endpoints.closed,
      ...(options.signal ? [options.signal] : []),
    ]);
    const request = { ...rangeOf(range), startRevision, prevKv, progressNotify: true };
    for (; !signal.aborted; await sleep(WATCH_RETRY_MS, { signal })) {
      try {
        // Unlike a call, a watch with an expired token is refused for good by etcd.
        await this.#endpoints.authenticate();
        yield* this.#watchOnce(request, signal);
      } catch (error) {
        if (!signal.aborted && !isLost(error) && !STALE_TOKEN.test(String(error))) throw error;
      }
    }
  }

  /** Watches on one server, and keeps in the request where the next has to resume. */
  async *#watchOnce(
    createRequest: { startRevision: bigint },
    signal: AbortSignal,
  ): AsyncGenerator<WatchEvent> {
    for await (
      const response of this.#endpoints.stream("Watch", "watch", { createRequest }, { signal })
    ) {
      const { header, compactRevision, canceled, created, events } = response;
      if (compactRevision > 0n) {
        throw new RaftError("compacted", `Changes before revision ${compactRevision} are gone`);
      }
      if (canceled) throw new RaftError("protocol", response.cancelReason);
      const isUpToDate = created ? createRequest.startRevision === 0n : events.length === 0;
      if (isUpToDate && header.revision >= createRequest.startRevision) {
        createRequest.startRevision = header.revision + 1n;
      }
      for (const { type, kv, prevKv } of events) {
        createRequest.startRevision = kv.modRevision + 1n;
        yield {
          type: type === 1 ? "delete" : "put",
          kv: new KeyValue(kv),
          previous: prevKv && new KeyValue(prevKv),
        };
      }
    }
  }

  /**
   * Registers an instance of a service. It disappears `ttlMs` (10,000 by default) after its process has died, and
   * comes back by itself after an outage.
   */
  async register(
    service: string,
    endpoint: string | Endpoint,
    options: { ttlMs?: number } = {},
  ): Promise<Registration> {
    options = checkOptions("EtcdClient.register()", options, REGISTER_RULES, POLICY);
    const described = typeof endpoint === "string" ? { url: endpoint } : endpoint;
    return await register(this, service, described, { ...options, signal: this.#endpoints.closed });
  }

  /** Resolves and watches the instances of a service; the balanced clients of `rpc` take it. */
  resolver(service: string): Required<Resolver> {
    return resolver(this, service);
  }

  /** Takes a lease, which is kept alive until it is closed. Keys that go with it are deleted with it. */
  async lease(options: RequestOptions & { ttlMs?: number } = {}): Promise<Lease> {
    options = checkOptions("EtcdClient.lease()", options, LEASE_RULES, POLICY);
    return await Lease.grant(this, this.#endpoints, options);
  }

  /**
   * Waits for a lock, and holds it until it is closed. All keys below `name/` count as its queue, so keep data
   * elsewhere: behind a key without a lease, etcd waits for ever and an `EtcdServer` refuses the call.
   */
  async lock(name: Bytes, options: RequestOptions & { ttlMs?: number } = {}): Promise<Lock> {
    options = checkOptions("EtcdClient.lock()", options, LEASE_RULES, POLICY);
    return await Lock.acquire(this, toBytes(name), options);
  }

  /** Waits until this client is elected, and leads until the leadership is closed. Keep no data below `name/`. */
  async campaign(
    name: Bytes,
    value: Bytes,
    options: RequestOptions & { ttlMs?: number } = {},
  ): Promise<Leadership> {
    options = checkOptions("EtcdClient.campaign()", options, LEASE_RULES, POLICY);
    return await Leadership.campaign(this, toBytes(name), toBytes(value), options);
  }

  /** The leader of an election, or undefined if there is none. */
  async leader(name: Bytes, options: RequestOptions = {}): Promise<KeyValue | undefined> {
    options = checkOptions("EtcdClient.leader()", options, GET_RULES, POLICY);
    const prefix = new Uint8Array([...toBytes(name), 47]);
    const sort = { by: "create" } as const;
    const [oldest] = await this.#list({ prefix }, { ...options, limit: 1, sort });
    // A key without a lease is somebody's data, not a candidate.
    return oldest?.lease === 0n ? undefined : oldest;
  }

  /** Ends all connections. Leases that are not closed run out. */
  async close(): Promise<void> {
    await this.#endpoints.close();
  }

  /** The same as {@linkcode close}. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

function unlessRounded(_key: string, value: unknown): unknown {
  if (!(value instanceof JsonNumber)) return value;
  return /^-?\d+$/.test(value.source) && !Number.isSafeInteger(+value) ? value : +value;
}
