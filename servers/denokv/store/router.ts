import { backoffMs } from "../../../_internal/backoff.ts";
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import type { ClientTls } from "../../../_internal/net/dial.ts";
import { checkOptions, checkValue, integer } from "../../../_internal/options.ts";
import { abortable } from "../../../_internal/sync/abortable.ts";
import { type Clock, sleep } from "../../../_internal/time.ts";
import { compare } from "../_keys.ts";
import {
  type Callee,
  CallError,
  jsonBytes,
  parseJson,
  Reader,
  realRuntime,
  type Runtime,
  storeOf,
  TcpNetwork,
} from "../../multi_raft/internal.ts";
import { ClientLinks } from "./_client_links.ts";
import {
  type AddressBook,
  ASK,
  type Located,
  MAX_REQUEST_BYTES,
  POLL_MS,
  READ,
  readRequest,
  type SchedulerRequest,
  type StoreAddress,
  TIMESTAMPS,
  WRITE,
  writeRequest,
} from "./_protocol.ts";
import type { StatusReply } from "./_scheduler.ts";
import { keyBytes, keyText, SpanMap } from "./_span_map.ts";
import type {
  Administration,
  CallOptions,
  ClusterStatus,
  PlacementRule,
  RegionReadOptions,
  Regions,
  RegionWriteOptions,
  Route,
  Timestamp,
} from "./contract.ts";
import { inDoubt, ShardedError, type ShardedErrorCode } from "./sharded_error.ts";
import { violationsOf } from "./violations.ts";

const DEFAULT_TIMEOUT_MS = 15_000;
/** What may be repeated is sent elsewhere after this long. */
const ATTEMPT_MS = POLL_MS + 1_000;
/** Long enough for a leader to move off a full disk. */
const FULL_DISK_MS = 3_000;
const MAX_REPLICAS = 9;
const MAX_BOUNDARY_BYTES = 4_096;
const FINAL_CODES = new Set(["invalid_argument", "unauthorized", "closed"]);
/** After any other failure, a write may be in the log. */
const NO_EFFECT = new Set([
  ...FINAL_CODES,
  "unsent",
  "not_leader",
  "not_scheduler",
  "no_leader",
  "busy",
  "proposal_dropped",
  "disk",
]);

/** Options of {@linkcode Router.connect}. */
export interface RouterOptions {
  /** The cluster's access token. */
  token: string;
  /** Connects with TLS. */
  tls?: ClientTls | undefined;
  /** Where the client is, for reads from the nearest replica. */
  region?: string | undefined;
  /** Its zone within that region. */
  zone?: string | undefined;
  /** How long a call keeps trying. Default: 15 seconds. */
  timeoutMs?: number | undefined;
}

/** How a router reaches stores. */
export interface Dialler {
  /** Returns what answers at an address. `store` is 0 if it is not known who that is. */
  callee(address: string, store: number): Callee;
  close(): void;
}

export interface RouterSetup extends Omit<RouterOptions, "token" | "tls"> {
  runtime: Runtime;
  dialler: Dialler;
  /** Addresses to ask until the address book is known, and beside it. */
  seeds: readonly string[];
  /** The store that it runs on. */
  store?: number;
}

interface CachedRoute extends Route {
  readonly stores: readonly number[];
  leader: number;
}

/** The time and the attempts that one call has used. */
interface Attempts {
  count: number;
  endMs: number;
  readonly signal: AbortSignal | undefined;
}

/** A cluster's client: it caches routes, follows leaders, and repeats what is safe to repeat. */
export class Router implements Regions, Administration, AsyncDisposable {
  readonly clock: Clock;
  readonly #setup: RouterSetup;
  readonly #timeoutMs: number;
  readonly #routes = new SpanMap<CachedRoute>();
  readonly #closing = new AbortController();
  #book: AddressBook = { version: 0, stores: [] };
  /** Where the scheduler was found last. */
  #scheduler: Pick<StoreAddress, "id" | "address"> | undefined;
  #turn = 0;
  #wanted: { count: number; result: PromiseWithResolvers<Timestamp> } | undefined;
  #isFetching = false;
  #recent = { timestamp: 0, askedMs: -Infinity };
  #locating: Promise<unknown> | undefined;
  #staleRoutes = 0;

  constructor(setup: RouterSetup) {
    this.#setup = setup;
    this.clock = setup.runtime.clock;
    this.#timeoutMs = setup.timeoutMs ?? DEFAULT_TIMEOUT_MS;
  }

  /** Connects to a cluster through any of its stores, each given as `host:port`. */
  static async connect(addresses: readonly string[], options: RouterOptions): Promise<Router> {
    const { token, tls, ...rest } = options;
    const runtime = realRuntime();
    const self = { cluster: "", store: 0, address: "", isPeer: false };
    const dialler = new ClientLinks(new TcpNetwork({ token, tls }), runtime, self);
    const router = new Router({ ...rest, runtime, dialler, seeds: addresses });
    try {
      await router.locate(new Uint8Array(0));
      return router;
    } catch (error) {
      await router.close();
      throw error;
    }
  }

  get book(): AddressBook {
    return this.#book;
  }

  set book(book: AddressBook | undefined) {
    if (book !== undefined && book.version > this.#book.version) this.#book = book;
  }

  /** The store on which the scheduler was found last, or 0. */
  get scheduler(): number {
    return this.#scheduler?.id ?? 0;
  }

  random(): number {
    return this.#setup.runtime.random();
  }

  #begin(options: CallOptions | undefined): Attempts {
    options?.signal?.throwIfAborted();
    return { count: 0, endMs: this.clock.monotonic() + this.#timeoutMs, signal: options?.signal };
  }

  /** Waits before the next attempt, or throws if there is to be none. */
  async #retry(attempts: Attempts, error: CallError, lateCode: ShardedErrorCode): Promise<void> {
    attempts.signal?.throwIfAborted();
    const { clock } = this;
    const isFinal = FINAL_CODES.has(error.code);
    if (isFinal && lateCode !== "unknown_outcome") {
      throw new ShardedError(error.code as ShardedErrorCode, error.message);
    }
    if (isFinal || clock.monotonic() >= attempts.endMs) {
      const reason = error.code === "not_leader" ? "No leader was found" : error.message;
      const start = lateCode === "unknown_outcome"
        ? "The write may or may not have taken effect"
        : "The cluster cannot serve the request";
      throw new ShardedError(lateCode, `${start}: ${reason}`);
    }
    // The first redirects are followed at once.
    if (attempts.count++ < 2) return;
    const random = () => this.random();
    const delayMs = backoffMs(attempts.count - 3, { baseMs: 2, maxMs: 150, jitter: 0.5, random });
    await sleep(delayMs, { clock, signal: this.#closing.signal });
  }

  #call(
    { id, address }: Pick<StoreAddress, "id" | "address">,
    method: number,
    request: Uint8Array,
    mayRepeat: boolean,
    signal: AbortSignal | undefined,
  ): Promise<Uint8Array> {
    if (this.#closing.signal.aborted) throw new ShardedError("closed", "The client is closed");
    const callee = this.#setup.dialler.callee(address, id);
    if (callee.isSuspect) throw new CallError("unsent", `The store at ${address} does not answer`);
    const timeoutMs = mayRepeat ? ATTEMPT_MS : this.#timeoutMs;
    return abortable(callee.call(method, request, timeoutMs, mayRepeat), signal);
  }

  #nextStore(): Pick<StoreAddress, "id" | "address"> {
    const { stores } = this.#book;
    const seeds = this.#setup.seeds.filter((seed) =>
      stores.every((store) => store.address !== seed)
    );
    const turn = this.#turn++ % (stores.length + seeds.length);
    return stores[turn] ?? { id: 0, address: seeds[turn - stores.length]! };
  }

  async #askScheduler(
    method: number,
    request: Uint8Array,
    attempts: Attempts,
    isWrite = false,
  ): Promise<Uint8Array> {
    let lateCode: ShardedErrorCode = "unavailable";
    for (let redirects = 0;;) {
      const target = this.#scheduler ??= this.#nextStore();
      try {
        return await this.#call(target, method, request, true, attempts.signal);
      } catch (thrown) {
        const error = thrown as CallError;
        if (this.#scheduler === target && error.code !== "busy" && !attempts.signal?.aborted) {
          // Stores that are cut off can point at each other.
          const isHint = error.code === "not_scheduler" && ++redirects % 4 !== 0;
          this.#scheduler = isHint ? JSON.parse(error.message) ?? undefined : undefined;
        }
        if (error.code === "not_scheduler") error.message = "The scheduler has no leader";
        if (isWrite && !NO_EFFECT.has(error.code)) lateCode = "unknown_outcome";
        await this.#retry(attempts, error, lateCode);
      }
    }
  }

  /** Sends a request to the scheduler. All of them may be repeated. */
  async ask<Reply>(request: SchedulerRequest, options?: CallOptions): Promise<Reply> {
    return parseJson(await this.#askScheduler(ASK, jsonBytes(request), this.#begin(options)));
  }

  /** Returns the first of `count` new timestamps in a row. */
  timestamps(count: number): Promise<Timestamp> {
    const wanted = this.#wanted ??= { count: 0, result: Promise.withResolvers() };
    const offset = wanted.count;
    wanted.count += count;
    if (!this.#isFetching) this.#fetchTimestamps();
    return wanted.result.promise.then((first) => first + offset);
  }

  async #fetchTimestamps(): Promise<void> {
    this.#isFetching = true;
    // Lets the other callers of this turn join.
    await undefined;
    for (let wanted; (wanted = this.#wanted) !== undefined;) {
      this.#wanted = undefined;
      const out = new ByteWriter(8);
      out.varint(wanted.count);
      const askedMs = this.clock.monotonic();
      try {
        const answer = await this.#askScheduler(TIMESTAMPS, out.view(), this.#begin(undefined));
        this.#recent = { timestamp: new Reader(answer).varint(), askedMs };
        wanted.result.resolve(this.#recent.timestamp);
      } catch (error) {
        wanted.result.reject(error);
      }
    }
    this.#isFetching = false;
  }

  timestamp(options?: CallOptions): Promise<Timestamp> {
    return abortable(this.timestamps(1), options?.signal);
  }

  recentTimestamp(maxAgeMs: number, options?: CallOptions): Promise<Timestamp> {
    const { timestamp, askedMs } = this.#recent;
    const isRecent = this.clock.monotonic() - askedMs <= maxAgeMs;
    return isRecent ? Promise.resolve(timestamp) : this.timestamp(options);
  }

  async #find(key: Uint8Array, before: boolean, attempts: Attempts): Promise<CachedRoute> {
    const cached = () => before ? this.#routes.before(key) : this.#routes.at(key);
    // Callers that miss at the same time mostly want the same region.
    if (this.#locating !== undefined) await abortable(this.#locating, attempts.signal);
    const known = cached();
    if (known !== undefined) return known;
    const book = this.#book.version;
    const request: SchedulerRequest = { kind: "locate", key: keyText(key), before, book };
    const asking = this.#askScheduler(ASK, jsonBytes(request), attempts);
    const locating = asking.then((answer) => this.#learn(parseJson(answer)));
    const settled = this.#locating = locating.catch(() => {}).finally(() => {
      if (this.#locating === settled) this.#locating = undefined;
    });
    return await locating;
  }

  #learn({ report, book }: Located): CachedRoute {
    this.book = book;
    const { id, version, leader, members } = report;
    const [start, end] = [keyBytes(report.start), keyBytes(report.end)];
    const route = { id, version, start, end, leader, stores: members.voters.map(storeOf) };
    for (const other of this.#routes.overlapping(route)) this.#routes.delete(other);
    this.#routes.add(route);
    return route;
  }

  async locate(key: Uint8Array, options?: CallOptions): Promise<Route> {
    return this.#routes.at(key) ?? await this.#find(key, false, this.#begin(options));
  }

  async locateBefore(end: Uint8Array, options?: CallOptions): Promise<Route> {
    return this.#routes.before(end) ?? await this.#find(end, true, this.#begin(options));
  }

  #nearest({ stores, leader }: CachedRoute): number {
    const { region, zone, store } = this.#setup;
    const closeness = (id: number) => {
      const place = this.#book.stores[id - 1];
      if (id === store) return 4;
      if (place === undefined || place.region !== (region ?? "")) return 0;
      return place.zone === (zone ?? "") ? 2 : 1;
    };
    return stores.reduce((best, id) => closeness(id) > closeness(best) ? id : best, leader);
  }

  /** The scheduler hears of a split a moment after the store, and gives the old route until then. */
  async #stale(route: CachedRoute): Promise<never> {
    this.#routes.delete(route);
    const delayMs = Math.min(100, this.#staleRoutes++);
    if (delayMs > 0) await sleep(delayMs, { clock: this.clock, signal: this.#closing.signal });
    throw new ShardedError("stale_route", "The region has been split or merged");
  }

  async #send(
    wanted: Route,
    method: number,
    request: () => Uint8Array,
    options: RegionReadOptions & RegionWriteOptions,
  ): Promise<Uint8Array> {
    const attempts = this.#begin(options);
    const mayRepeat = method === READ || options.idempotent === true;
    let lateCode: ShardedErrorCode = "unavailable";
    for (;;) {
      const route = this.#routes.get(wanted.id) ??
        await this.#find(wanted.start, false, attempts).catch((error) => {
          if (lateCode !== "unknown_outcome" || !(error instanceof ShardedError)) throw error;
          throw new ShardedError(lateCode, error.message);
        });
      if (route.id !== wanted.id || route.version !== wanted.version) {
        throw new ShardedError("stale_route", "The region has been split or merged");
      }
      const store = options.asOf && attempts.count === 0 ? this.#nearest(route) : route.leader;
      try {
        const place = this.#book.stores[store - 1];
        if (place === undefined) throw new CallError("unsent", `Store ${store} is not known yet`);
        const answer = await this.#call(place, method, request(), mayRepeat, options.signal);
        this.#staleRoutes = 0;
        return answer;
      } catch (thrown) {
        options.signal?.throwIfAborted();
        const error = thrown as CallError;
        if (error.code === "stale_route") return await this.#stale(route);
        if (method === WRITE && !NO_EFFECT.has(error.code)) {
          lateCode = "unknown_outcome";
          if (!mayRepeat) attempts.endMs = -Infinity;
        } else if (error.code === "disk" && lateCode === "unavailable") {
          lateCode = "disk_full";
          attempts.endMs = Math.min(attempts.endMs, this.clock.monotonic() + FULL_DISK_MS);
        }
        this.#redirect(route, store, error, attempts.count);
        await this.#retry(attempts, error, lateCode);
      }
    }
  }

  #redirect(route: CachedRoute, store: number, error: CallError, attempt: number): void {
    if (attempt % 6 === 5) return this.#routes.delete(route);
    if (route.leader !== store || error.code === "busy") return;
    const hint = error.code === "not_leader" ? Number(error.message) : 0;
    const next = route.stores[(route.stores.indexOf(store) + 1) % route.stores.length]!;
    route.leader = hint !== 0 && hint !== store ? hint : next;
  }

  async read(
    route: Route,
    request: Uint8Array,
    options: RegionReadOptions = {},
  ): Promise<{ response: Uint8Array; index: number }> {
    const bytes = readRequest(route, options.asOf ?? 0, options.after ?? 0, request);
    const reader = new Reader(await this.#send(route, READ, () => bytes, options));
    return { index: reader.varint(), response: reader.rest() };
  }

  write(route: Route, request: Uint8Array, options: RegionWriteOptions = {}): Promise<Uint8Array> {
    if (request.length > MAX_REQUEST_BYTES) {
      const message = `A request has ${request.length} bytes; the limit is ${MAX_REQUEST_BYTES}`;
      return Promise.reject(new ShardedError("too_large", message));
    }
    // A store in this process keeps the very bytes that it is given, so each attempt has its own.
    const bytes = () => writeRequest(route, options.stamp === true, request);
    return this.#send(route, WRITE, bytes, options);
  }

  holdSafePoint(name: string, timestamp: Timestamp, ttlMs: number): Promise<boolean> {
    return this.ask({ kind: "hold", name, timestamp, ttlMs });
  }

  advanceSafePoint(timestamp: Timestamp): Promise<Timestamp> {
    return this.ask({ kind: "advance", timestamp });
  }

  async status(options?: CallOptions): Promise<ClusterStatus> {
    const reply = await this.ask<StatusReply>({ kind: "status" }, options);
    const rules = reply.rules.map((rule) => ({ ...rule, prefix: keyBytes(rule.prefix) }));
    const regions = reply.regions.map(({ start, end, move, ...rest }) => {
      const region = { ...rest, move, start: keyBytes(start), end: keyBytes(end) };
      const violations = violationsOf(region, rules, reply.stores);
      return violations.length === 0 ? region : { ...region, violations };
    });
    return { ...reply, regions, rules };
  }

  /** Sends an operator's change to the scheduler. */
  async #change(request: SchedulerRequest): Promise<void> {
    await this.#askScheduler(ASK, jsonBytes(request), this.#begin(undefined), true);
  }

  async drain(store: number): Promise<void> {
    checkValue("drain()", "store", store, integer(1));
    await this.#change({ kind: "drain", store });
  }

  async split(key: Uint8Array): Promise<void> {
    await this.#change({ kind: "split", key: boundaryText(key) });
    await this.#untilSplit(key).catch((error) => {
      throw inDoubt("The split has been ordered, and may still happen", error);
    });
  }

  async #untilSplit(key: Uint8Array): Promise<void> {
    const attempts = this.#begin(undefined);
    for (;;) {
      const route = await this.locate(key);
      if (compare(route.start, key) === 0) return;
      this.#routes.delete(route as CachedRoute);
      const error = new CallError("busy", "The region has not been split yet");
      await this.#retry(attempts, error, "unavailable");
    }
  }

  async setRule(rule: PlacementRule): Promise<void> {
    const { prefix, replicas, regions, leaderRegion } = checkOptions("a placement rule", rule, {
      prefix: "bytes",
      replicas: integer(1, MAX_REPLICAS),
      regions: "strings",
      leaderRegion: "string",
      leaderZone: "string",
    });
    checkValue("setRule()", "replicas", replicas, integer(1, MAX_REPLICAS));
    if (regions !== undefined && !regions.includes(leaderRegion ?? regions[0] ?? "\0")) {
      throw new ShardedError("invalid_argument", "The rule's regions leave no place for a leader");
    }
    await this.#change({ kind: "setRule", rule: { ...rule, prefix: boundaryText(prefix) } });
  }

  async deleteRule(prefix: Uint8Array): Promise<void> {
    await this.#change({ kind: "deleteRule", prefix: boundaryText(prefix) });
  }

  /** Closes the connections. Writes that are under way end with `unknown_outcome`. */
  close(): Promise<void> {
    this.#closing.abort();
    this.#setup.dialler.close();
    return Promise.resolve();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

function boundaryText(key: Uint8Array): string {
  checkValue("a region boundary", "key", key, "bytes");
  if (key.length <= MAX_BOUNDARY_BYTES) return keyText(key);
  throw new ShardedError("too_large", `A region boundary has at most ${MAX_BOUNDARY_BYTES} bytes`);
}
