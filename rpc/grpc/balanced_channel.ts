import { messageOf } from "../../_internal/message_of.ts";
import { checkOptions, pickOptions } from "../../_internal/options.ts";
import { sleep } from "../../_internal/time.ts";
import type { Http2Client } from "../../web/http2/mod.ts";
import {
  type BalancePolicy,
  BREAKER_POLICY,
  BREAKER_RULES,
  type Candidate,
  CircuitBreaker,
  type CircuitBreakerOptions,
  eitherSignal,
  type Endpoint,
  OUTLIER_RULES,
  OutlierEjection,
  type OutlierEjectionOptions,
  partOptions,
  Resolution,
  type Resolver,
  roundRobin,
} from "../internal.ts";
import { CHANNEL_RULES, withCheckedTls } from "./_options.ts";
import {
  balancedMembers,
  type Connector,
  endBackoff,
  GrpcChannel,
  type GrpcChannelOptions,
  type ServerNameOptions,
} from "./channel.ts";
import { GrpcError, status, type StatusCode } from "./status.ts";

/** Options of a {@linkcode BalancedChannel}. */
export interface BalancedChannelOptions extends GrpcChannelOptions, ServerNameOptions {
  /** Chooses the server of each call. @default {roundRobin()} */
  policy?: BalancePolicy;
  /** How often a resolver that can't watch is asked, in milliseconds. @default {30000} */
  refreshMs?: number;
  /** Stops calling a server after failures in a row. @default {off} */
  circuitBreaker?: CircuitBreakerOptions;
  /** Leaves out servers that fail more than the others. @default {off} */
  outlierEjection?: OutlierEjectionOptions;
}

const RULES = {
  ...CHANNEL_RULES,
  policy: "function",
  refreshMs: "nonNegative",
  circuitBreaker: "object",
  outlierEjection: "object",
} as const;
const RETRY_MS = 1_000;
/** The statuses that count against a server. */
const FAILURES: readonly StatusCode[] = [
  status.UNAVAILABLE,
  status.DEADLINE_EXCEEDED,
  status.INTERNAL,
];

/** A server and the way to it. */
class Member implements Candidate {
  endpoint: Endpoint;
  active = 0;
  /** Whether the last attempt to connect failed. */
  unreachable = false;
  readonly channel: GrpcChannel;
  readonly breaker: CircuitBreaker | undefined;

  constructor(endpoint: Endpoint, options: BalancedChannelOptions) {
    this.endpoint = endpoint;
    this.channel = new GrpcChannel(endpoint.url, pickOptions(options, CHANNEL_RULES));
    balancedMembers.add(this.channel);
    this.breaker = options.circuitBreaker && new CircuitBreaker(options.circuitBreaker);
  }
}

/**
 * The way to a service that runs in several places. Each call goes to one of them that can be reached;
 * connections to all are kept open.
 *
 * @example
 * ```ts ignore
 * import { BalancedChannel, grpcClient } from "@groundwork/std/rpc/grpc";
 * import { powerOfTwo } from "@groundwork/std/rpc";
 *
 * const channel = new BalancedChannel(["10.0.0.5:50051", "10.0.0.6:50051"], { policy: powerOfTwo() });
 * await using chat = grpcClient(ChatService, channel);
 * ```
 */
export class BalancedChannel implements Connector, AsyncDisposable {
  readonly #options: BalancedChannelOptions;
  readonly #resolution: Resolution;
  readonly #outliers: OutlierEjection | undefined;
  readonly #owners = new WeakMap<Http2Client, Member>();
  readonly #retiring = new Set<GrpcChannel>();
  readonly #policy: BalancePolicy;
  readonly #members = new Map<string, Member>();
  readonly #closing = new AbortController();
  #resolving: Promise<void> | undefined;
  /** Whether a call has had a connection since all servers were last tried afresh. */
  #wasInUse = false;

  /** Makes a channel to the servers that a resolver knows, or to a list of them. */
  constructor(
    servers: Resolver | readonly (string | Endpoint)[],
    options: BalancedChannelOptions = {},
  ) {
    options = withCheckedTls(checkOptions("BalancedChannel", options, RULES));
    const { circuitBreaker, outlierEjection } = options;
    this.#resolution = new Resolution(
      servers,
      this.#closing.signal,
      (found) => this.#update(found),
    );
    this.#outliers = outlierEjection &&
      new OutlierEjection(partOptions("outlierEjection", outlierEjection, OUTLIER_RULES));
    this.#options = {
      ...options,
      ...circuitBreaker && {
        circuitBreaker: partOptions(
          "circuitBreaker",
          circuitBreaker,
          BREAKER_RULES,
          BREAKER_POLICY,
        ),
      },
    };
    this.#policy = options.policy ?? roundRobin();
  }

  /** The servers, with the state of the way to each. */
  stats(): Record<string, string> {
    return Object.fromEntries([...this.#members].map(([url, { channel }]) => [url, channel.state]));
  }

  /** A name for what calls go to. */
  getTarget(): string {
    return [...this.#members.keys()].join(",");
  }

  /** Chooses a connection for a call, if one is open. */
  pick(key?: string): Http2Client | undefined {
    return this.#choose(key)?.channel.pick();
  }

  #usable(): Member[] {
    return [...this.#members.values()].filter(({ breaker, endpoint }) =>
      breaker?.ready !== false && !this.#outliers?.isEjected(endpoint.url)
    );
  }

  #choose(key: string | undefined): Member | undefined {
    const candidates = this.#usable().filter((member) => {
      if (member.channel.state === "READY") return true;
      if (member.channel.state !== "CONNECTING") this.#dial(member).catch(() => {});
      // A key waits for its own server rather than go to whichever connects first.
      return key !== undefined && !member.unreachable;
    });
    if (candidates.length === 0) return undefined;
    return this.#policy(candidates, key === undefined ? {} : { key });
  }

  async #dial(member: Member): Promise<Http2Client> {
    try {
      const connection = await member.channel.connect();
      member.unreachable = false;
      if (!this.#owners.has(connection)) {
        this.#owners.set(connection, member);
        void connection.closed.then(() => {
          // After a retirement, an older answer of `resolve()` could undo what `watch()` has said.
          if (this.#members.get(member.endpoint.url) === member) void this.#resolution.refresh();
        });
      }
      return connection;
    } catch (error) {
      member.unreachable = true;
      void this.#resolution.refresh();
      throw error;
    }
  }

  /** Counts an attempt on a connection; the function that it returns takes the attempt's status. */
  track(connection: Http2Client): (code: StatusCode) => void {
    const member = this.#owners.get(connection);
    if (member === undefined) return () => {};
    this.#wasInUse = true;
    member.active++;
    member.breaker?.begin();
    return (code) => {
      member.active--;
      if (code === status.CANCELLED) return member.breaker?.abandoned();
      const failed = FAILURES.includes(code);
      if (failed) member.breaker?.failed();
      else member.breaker?.succeeded();
      this.#outliers?.add(member.endpoint.url, failed);
    };
  }

  /**
   * Connects to the server that the policy chooses, or to the first that can be reached.
   *
   * @throws {GrpcError} `UNAVAILABLE` if there is none.
   */
  async connect(key?: string): Promise<Http2Client> {
    if (this.#closing.signal.aborted) {
      throw new GrpcError(status.UNAVAILABLE, "The channel has been closed");
    }
    await (this.#resolving ??= this.#start());
    for (let chosen = this.#choose(key); chosen !== undefined; chosen = this.#choose(key)) {
      const connection = await this.#dial(chosen).catch(() => undefined);
      if (connection !== undefined) return connection;
    }

    // The last server has just left. In a rolling restart, those that left before it are back.
    if (this.#wasInUse) { for (const { channel } of this.#members.values()) endBackoff(channel); }
    this.#wasInUse = false;
    try {
      return await Promise.any(this.#usable().map((member) => this.#dial(member)));
    } catch (error) {
      void this.#resolution.refresh();
      const [reason] = (error as AggregateError).errors;
      throw reason ?? new GrpcError(status.UNAVAILABLE, "The service has no usable endpoint");
    }
  }

  /**
   * Connects, and tries again until that works.
   *
   * @throws The signal's reason when it aborts.
   */
  async waitForReady(signal?: AbortSignal, key?: string): Promise<Http2Client> {
    while (true) {
      signal?.throwIfAborted();
      try {
        return await this.connect(key);
      } catch (error) {
        if (this.#closing.signal.aborted) throw error;
        await sleep(RETRY_MS, { signal: eitherSignal(this.#closing, signal) });
      }
    }
  }

  async #start(): Promise<void> {
    try {
      await this.#resolution.start(this.#options.refreshMs);
    } catch (error) {
      this.#resolving = undefined;
      throw new GrpcError(status.UNAVAILABLE, `Cannot find the service: ${messageOf(error)}`);
    }
  }

  #update(endpoints: readonly Endpoint[]): void {
    const urls = new Set(endpoints.map(({ url }) => url));
    for (const [url, { channel }] of this.#members) {
      if (urls.has(url)) continue;
      this.#members.delete(url);
      this.#retiring.add(channel);
      void channel.retire().then(() => this.#retiring.delete(channel));
    }
    this.#outliers?.keep(urls);
    for (const endpoint of endpoints) {
      const known = this.#members.get(endpoint.url);
      if (known !== undefined) {
        known.endpoint = endpoint;
        continue;
      }
      const member = new Member(endpoint, this.#options);
      this.#members.set(endpoint.url, member);
      this.#dial(member).catch(() => {});
    }
  }

  /** Closes all connections; calls that run are cancelled. */
  async close(): Promise<void> {
    this.#closing.abort(new Error("The channel has been closed"));
    await this.#resolution.finished;
    const channels = [...this.#members.values()].map(({ channel }) => channel);
    await Promise.all([...channels, ...this.#retiring].map((channel) => channel.close()));
  }

  /** Closes. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
