import { checkOptions, pickOptions } from "../_internal/options.ts";
import { sleep, systemClock } from "../_internal/time.ts";
import {
  BACKOFF_RULES,
  BREAKER_POLICY,
  BREAKER_RULES,
  BUDGET_RULES,
  OUTLIER_RULES,
  partOptions,
} from "./balancing/balance_options.ts";
import { isStream } from "./connection/call_frame.ts";
import type { FrameChannel } from "./connection/channel.ts";
import { copyArguments } from "./codecs/copy_arguments.ts";
import { latestChannels } from "./calls/base_client.ts";
import { methodErrors } from "./calls/errors.ts";
import { Latencies } from "./calls/latencies.ts";
import { connectedWithin, eitherSignal, outerCall } from "./balancing/outer_call.ts";
import { CLIENT_RULES } from "./connection/dial.ts";
import { CALL_RULES } from "./_options.ts";
import { ErrorStreaks } from "./balancing/error_streaks.ts";
import { HangDetector } from "./balancing/hang_detector.ts";
import { Resolution } from "./balancing/resolution.ts";
import { StreamReceiver } from "./connection/streams.ts";
import { createStub } from "./connection/stub.ts";
import { type BalancePolicy, type Candidate, powerOfTwo } from "./balance.ts";
import { CircuitBreaker, type CircuitBreakerOptions } from "./circuit_breaker.ts";
import { type CallOptions, RpcClient, type RpcClientOptions } from "./client.ts";
import type { Endpoint, Resolver } from "./endpoint.ts";
import { OutlierEjection, type OutlierEjectionOptions } from "./outlier_ejection.ts";
import type { Remote } from "./remote.ts";
import { backoffMs, type BackoffOptions, RetryBudget, type RetryBudgetOptions } from "./retry.ts";
import type { RpcCall } from "./rpc_call.ts";
import { RpcError } from "./rpc_error.ts";

/**
 * When a second call is sent because the first one is late.
 *
 * @category Balancing and discovery
 */
export interface HedgingOptions {
  /**
   * How long to wait for the first one, in milliseconds.
   *
   * @default {the 95th percentile of the calls' latency}
   */
  delayMs?: number;
  /** Calls in all, the first one included. @default {2} */
  maxCalls?: number;
  /** The limit on the extra load that hedging causes. @default {5 %} */
  budget?: RetryBudgetOptions;
}

/**
 * Options of a {@linkcode BalancedClient}.
 *
 * @category Balancing and discovery
 */
export interface BalancedClientOptions extends RpcClientOptions {
  /** Chooses the endpoint of each call. @default {powerOfTwo()} */
  policy?: BalancePolicy;
  /**
   * Methods that can be called twice without harm, as `Service.method` or `Service.*`. Only these are hedged, and tried again after they
   * may have run; a call that never started is tried again in any case.
   *
   * @default {none}
   */
  idempotent?: readonly string[];
  /**
   * Tries after the first one, each after a pause. Unless you set this, a call that an endpoint
   * turns away also moves on at once, through up to 16 endpoints, and again after a pause.
   *
   * @default {2}
   */
  retries?: number;
  /** Limits retries to a fraction of the calls. @default {on, with its own defaults} */
  retryBudget?: RetryBudgetOptions;
  /** How long to wait between tries. @default {on, with its own defaults} */
  backoff?: BackoffOptions;
  /** Sends a second call when the first is late. @default {off} */
  hedging?: HedgingOptions;
  /**
   * Stops calling endpoints that keep failing. A call that no other endpoint takes still tries
   * them, unless they leave a ping unanswered. If you set this option, those whose breaker opened
   * after `timeout`, `overloaded` or `protocol` are spared even then.
   *
   * @default {on, with its own defaults}
   */
  circuitBreaker?: CircuitBreakerOptions;
  /** Leaves out endpoints that fail more than the others. @default {on, with its own defaults} */
  outlierEjection?: OutlierEjectionOptions;
  /** How often a resolver that can't watch is asked, in milliseconds. @default {30000} */
  refreshMs?: number;
  /**
   * The time without a sign of life after which a server is pinged, in milliseconds. If it stays
   * silent for as long again, its calls count as having lost their connection.
   *
   * @default {10000}
   */
  keepAliveMs?: number;
}

/**
 * Options of a single call.
 *
 * @category Balancing and discovery
 */
export interface BalancedCallOptions extends CallOptions {
  /** The routing key, for policies that send the same key to the same endpoint. @default {none} */
  key?: string;
}

/** An endpoint and the client for it, which connects with the first call. */
class Member implements Candidate {
  active = 0;
  /** Refers to the method of the call that is being placed. */
  failing = false;
  /** Whether its latest failure was one that more calls could make worse. */
  isStrained = false;
  /** When its latest call began. */
  calledMs = -Infinity;
  endpoint: Endpoint;
  readonly #hangs: HangDetector;
  readonly breaker: CircuitBreaker;
  readonly #options: RpcClientOptions;
  #client: Promise<RpcClient> | undefined;
  /** The client once it has connected. */
  connected: RpcClient | undefined;
  #retired = false;

  constructor(endpoint: Endpoint, options: BalancedClientOptions, closing: AbortSignal) {
    this.endpoint = endpoint;
    this.breaker = new CircuitBreaker(options.circuitBreaker);
    this.#hangs = new HangDetector(options.circuitBreaker?.now);
    const { keepAliveMs = KEEP_ALIVE_MS } = options;
    this.#options = { ...pickOptions(options, CLIENT_RULES), keepAliveMs, signal: closing };
  }

  client(): Promise<RpcClient> {
    if (this.#client === undefined) {
      this.#client = RpcClient.connect(this.endpoint.url, this.#options);
      this.#client.then((client) => this.connected = client, () => this.#client = undefined);
    }
    return this.#client;
  }

  /** Notes the timeout of a call that began at `startMs`. Returns whether it met a silent server. */
  timedOut(startMs: number): boolean {
    return this.#hangs.timedOut(this.#channel, startMs);
  }

  /** Whether it is known not to be up, because it leaves a ping unanswered. */
  get isSilent(): boolean {
    return this.#hangs.isSilent(this.#channel);
  }

  get #channel(): FrameChannel | undefined {
    return this.connected && latestChannels.get(this.connected);
  }

  /** A call has ended. */
  done(): void {
    if (--this.active === 0 && this.#retired) void this.close();
  }

  /** Closes when the last call has ended. */
  retire(): void {
    this.#retired = true;
    if (this.active === 0) void this.close();
  }

  async close(): Promise<void> {
    const client = await this.#client?.catch(() => undefined);
    await client?.close();
  }
}

/** A call on its way through the tries. */
interface Attempt {
  name: string;
  args: unknown[];
  options: BalancedCallOptions;
  tried: Set<Member>;
  deadlineMs: number;
  /** Whether the latest try was turned away, so that a resting endpoint is a better guess. */
  wasTurnedAway: boolean;
  /** Whether the latest try went to a resting endpoint. */
  isLastResort: boolean;
  /** Whether the latest try only went on through endpoints that have refused this call before. */
  isRepeatedMove: boolean;
  /** Whether any try may have reached the method. */
  mayHaveRun: boolean;
  /** The latest error with which a connected server answered. */
  refusal?: RpcError;
}

/** Calls between two looks at how long they take. */
const WINDOW_CALLS = 1_000;
const MIN_SAMPLES = 20;
const DEFAULT_RETRIES = 2;
/** Shorter than for a single server, since others can take the calls of one that is paused. */
const KEEP_ALIVE_MS = 10_000;
const ALL_REST = "all endpoints rest after failures";
/** The most endpoints that a call tries only because others turned it away. */
const MAX_ENDPOINTS_TRIED = 16;
/** The failures that count against an endpoint. */
const ENDPOINT_FAULTS = ["unavailable", "timeout", "overloaded", "protocol"];
/** The failures that another try would repeat. */
const FINAL_FAULTS = ["not_found", "invalid_argument", "too_large", "canceled"];
const RULES = {
  ...CLIENT_RULES,
  policy: "function",
  idempotent: "strings",
  retries: "nonNegative",
  retryBudget: "object",
  backoff: "object",
  hedging: "object",
  circuitBreaker: "object",
  outlierEjection: "object",
  refreshMs: "nonNegative",
} as const;
const HEDGING_RULES = { delayMs: "nonNegative", maxCalls: "positive", budget: "object" } as const;
const BALANCED_CALL_RULES = { ...CALL_RULES, key: "string" } as const;

/** Checks the options and those of all parts, some of which are first used long after connecting. */
function checkBalancedOptions(given: BalancedClientOptions): BalancedClientOptions {
  const options = checkOptions("BalancedClient", given, RULES);
  const hedging = checkOptions("hedging", options.hedging, HEDGING_RULES);
  return {
    ...options,
    retryBudget: partOptions("retryBudget", options.retryBudget, BUDGET_RULES),
    backoff: checkOptions("backoff", options.backoff ?? {}, BACKOFF_RULES),
    circuitBreaker: partOptions(
      "circuitBreaker",
      options.circuitBreaker,
      BREAKER_RULES,
      BREAKER_POLICY,
    ),
    outlierEjection: partOptions("outlierEjection", options.outlierEjection, OUTLIER_RULES),
    ...hedging && {
      hedging: { ...hedging, budget: partOptions("hedging.budget", hedging.budget, BUDGET_RULES) },
    },
  };
}

/** Whether an endpoint could not be reached, is closing, or has answered "not here". */
function isTurnedAway(error: unknown): error is RpcError {
  return error instanceof RpcError && error.notStarted &&
    (error.code === "unavailable" || error.code === "timeout");
}

/** Whether a signal was aborted by a deadline, as `AbortSignal.timeout()` is. */
function hasTimedOut({ reason }: AbortSignal): boolean {
  return reason?.name === "TimeoutError";
}

/** Calls that compete: the first success cancels the others, but not its own stream. */
class Race {
  readonly calls: Promise<unknown>[] = [];
  readonly #losers = new Set<AbortController>();
  #won = false;

  constructor(readonly signal: AbortSignal | undefined) {}

  add(call: (signal: AbortSignal) => Promise<unknown>): void {
    const controller = new AbortController();
    this.#losers.add(controller);
    const result = call(eitherSignal(controller, this.signal));
    result.then(() => {
      if (!this.#won) this.#losers.delete(controller);
      this.#won = true;
    }, () => {});
    this.calls.push(result);
  }

  cancelLosers(): void {
    for (const loser of this.#losers) {
      loser.abort(new RpcError("canceled", "Another call was faster"));
    }
  }
}

/**
 * Calls a service that runs on several servers. It chooses one for each call, retries on another
 * where that is safe, and avoids those that fail.
 *
 * By default, a server's circuit breaker opens for 10 s after five failures in a row. `timeoutMs`
 * counts, and so does a `NotHereError`. `AbortSignal.timeout()` counts only if the server does not
 * answer a ping either. A call that no other server takes still tries those whose breaker is open,
 * unless they leave a ping unanswered. A method's other errors open no breaker, but the default
 * policy avoids a server where a method keeps failing while it works at the others. While a
 * resolver's source is unreachable, the last list stays in use.
 *
 * @example
 * ```ts
 * import { BalancedClient, roundRobin, RpcServer } from "@groundwork/std/rpc";
 * import { assertEquals } from "@std/assert";
 *
 * await using a = await RpcServer.start({ port: 0, services: { Place: { name: () => "a" } } });
 * await using b = await RpcServer.start({ port: 0, services: { Place: { name: () => "b" } } });
 * await using client = await BalancedClient.connect([a.url, b.url], { policy: roundRobin() });
 * const names = [await client.call("Place.name"), await client.call("Place.name")];
 * assertEquals(names.sort(), ["a", "b"]);
 * assertEquals(await client.broadcast("Place.name"), ["a", "b"]);
 * ```
 *
 * @category Balancing and discovery
 */
export class BalancedClient implements AsyncDisposable {
  readonly #options: BalancedClientOptions;
  readonly #resolution: Resolution;
  readonly #policy: BalancePolicy;
  readonly #retryBudget: RetryBudget;
  readonly #hedgeBudget: RetryBudget;
  readonly #outliers: OutlierEjection;
  readonly #streaks = new ErrorStreaks();
  readonly #idempotent: ReadonlySet<string>;
  /** Whether the program has its own circuit breaker, which then shields strained servers. */
  #shedsLoad = false;
  readonly #closing = new AbortController();
  readonly #members = new Map<string, Member>();
  #list: Member[] = [];
  #latencies = new Latencies();
  #lastDelayMs: number | undefined;

  private constructor(
    endpoints: Resolver | readonly (string | Endpoint)[],
    options: BalancedClientOptions,
  ) {
    const signal = eitherSignal(this.#closing, options.signal);
    this.#resolution = new Resolution(endpoints, signal, (found) => this.#update(found));
    this.#options = options;
    this.#policy = options.policy ?? powerOfTwo();
    this.#retryBudget = new RetryBudget(options.retryBudget);
    this.#hedgeBudget = new RetryBudget({
      ratio: 0.05,
      minPerSecond: 0.1,
      ...options.hedging?.budget,
    });
    this.#outliers = new OutlierEjection(options.outlierEjection);
    this.#idempotent = new Set(options.idempotent);
  }

  /**
   * Makes a client for the endpoints that a resolver knows, or for a list of them. Connections are made with the first calls.
   *
   * @throws Whatever the resolver throws at its first answer.
   *
   * @example
   * ```ts
   * import { BalancedClient, RpcServer, staticResolver } from "@groundwork/std/rpc";
   * import { assertEquals } from "@std/assert";
   *
   * const Text = { upper: (text: string) => text.toUpperCase() };
   * await using server = await RpcServer.start({ port: 0, services: { Text } });
   * await using client = await BalancedClient.connect(staticResolver([server.url]));
   * assertEquals(await client.call("Text.upper", ["hi"]), "HI");
   * ```
   */
  static async connect(
    endpoints: Resolver | readonly (string | Endpoint)[],
    options: BalancedClientOptions = {},
  ): Promise<BalancedClient> {
    const shedsLoad = Boolean(options?.circuitBreaker);
    options = checkBalancedOptions(options);
    const client = new BalancedClient(endpoints, options);
    client.#shedsLoad = shedsLoad;
    options.signal?.throwIfAborted();
    await client.#resolution.start(options.refreshMs);
    options.signal?.addEventListener("abort", () => void client.close(), {
      once: true,
      signal: client.#closing.signal,
    });
    return client;
  }

  /** The endpoints that are currently available for calls. */
  get endpoints(): readonly Endpoint[] {
    return this.#usable().map((member) => member.endpoint);
  }

  #update(endpoints: readonly Endpoint[]): void {
    const urls = new Set(endpoints.map((endpoint) => endpoint.url));
    for (const [url, member] of this.#members) {
      if (urls.has(url)) continue;
      this.#members.delete(url);
      member.retire();
    }
    for (const endpoint of endpoints) {
      const known = this.#members.get(endpoint.url);
      if (known === undefined) {
        this.#members.set(endpoint.url, new Member(endpoint, this.#options, this.#closing.signal));
      } else known.endpoint = endpoint;
    }
    this.#outliers.keep(urls);
    this.#streaks.keep(urls);
    this.#list = [...this.#members.values()];
  }

  #usable(): Member[] {
    return this.#list.filter((member) =>
      member.breaker.ready && !this.#outliers.isEjected(member.endpoint.url)
    );
  }

  /** The endpoints that a call may try at all, resting or not. */
  #eligible(): Member[] {
    const isSpared = (member: Member) => member.isSilent || (this.#shedsLoad && member.isStrained);
    return this.#list.filter((member) => member.breaker.ready || !isSpared(member));
  }

  #pick(attempt: Attempt): Member {
    const isFresh = (member: Member) => !attempt.tried.has(member);
    const usable = this.#usable();
    let candidates = usable.filter(isFresh);
    let resting: Member[] = [];
    if (candidates.length === 0) {
      const eligible = this.#eligible();
      if (attempt.wasTurnedAway || usable.length === 0) resting = eligible.filter(isFresh);
      if (resting.length === 0 && usable.length === 0) resting = eligible;
      candidates = usable;
    }

    attempt.isLastResort = resting.length > 0;
    // Resting endpoints take turns: by their load, the one that refuses fastest would get every call.
    const member = attempt.isLastResort
      ? resting.reduce((best, other) => other.calledMs < best.calledMs ? other : best)
      : this.#choose(candidates, attempt);
    attempt.tried.add(member);
    return member;
  }

  #choose(candidates: Member[], { name, options: { key } }: Attempt): Member {
    if (candidates.length === 0) throw this.#noEndpoint(name);
    if (candidates.length === 1) return candidates[0]!;

    const nowMs = systemClock.monotonic();
    for (const member of candidates) {
      member.failing = this.#streaks.isFailing(member.endpoint.url, name, nowMs);
    }
    return this.#policy(candidates, key === undefined ? {} : { key });
  }

  #noEndpoint(name: string): RpcError {
    const why = this.#list.length === 0 ? "there are no endpoints" : ALL_REST;
    const { aborted, reason } = this.#closing.signal;
    return new RpcError("unavailable", `Cannot call ${name}: ${why}`, {
      notStarted: true,
      ...aborted && { cause: reason },
    });
  }

  /**
   * A service as an object with its methods; see {@linkcode RpcClient.service}.
   *
   * @example
   * ```ts
   * import { BalancedClient, RpcServer, staticResolver } from "@groundwork/std/rpc";
   * import { assertEquals } from "@std/assert";
   *
   * const Text = { upper: (text: string) => text.toUpperCase() };
   * await using server = await RpcServer.start({ port: 0, services: { Text } });
   * await using client = await BalancedClient.connect(staticResolver([server.url]));
   * assertEquals(await client.service<typeof Text>("Text").upper("hi"), "HI");
   * ```
   */
  service<T extends object>(name: string, options: BalancedCallOptions = {}): Remote<T> {
    return createStub((method) => (...args) =>
      this.call(`${name}.${method}`, args, options)
    ) as Remote<
      T
    >;
  }

  /**
   * Calls a method by its full name, `Service.method`.
   *
   * @example
   * ```ts
   * import { BalancedClient, RpcServer, staticResolver } from "@groundwork/std/rpc";
   * import { assertEquals } from "@std/assert";
   *
   * const Text = { upper: (text: string) => text.toUpperCase() };
   * await using server = await RpcServer.start({ port: 0, services: { Text } });
   * await using client = await BalancedClient.connect(staticResolver([server.url]));
   * assertEquals(await client.call("Text.upper", ["hi"]), "HI");
   * ```
   */
  call(name: string, args: unknown[] = [], options: BalancedCallOptions = {}): RpcCall<unknown> {
    return outerCall(
      options.signal,
      (signal) => this.#run(this.#attempt(name, args, { ...options, signal })),
      this.#options.codecs,
    );
  }

  #attempt(name: string, args: unknown[], options: BalancedCallOptions): Attempt {
    options = checkOptions("a call", options, BALANCED_CALL_RULES);
    const timeoutMs = options.timeoutMs ?? this.#options.timeoutMs ?? Infinity;
    return {
      name,
      args: copyArguments(args, this.#options.codecs),
      options: { ...options, ...options.metadata && { metadata: { ...options.metadata } } },
      tried: new Set(),
      deadlineMs: systemClock.monotonic() + timeoutMs,
      wasTurnedAway: false,
      isLastResort: false,
      isRepeatedMove: false,
      mayHaveRun: false,
    };
  }

  async #run(attempt: Attempt): Promise<unknown> {
    const { name, args, options } = attempt;
    const { retries = DEFAULT_RETRIES, hedging } = this.#options;
    const idempotent = this.#idempotent.has(name) ||
      this.#idempotent.has(`${name.slice(0, name.lastIndexOf("."))}.*`);
    const isLimited = this.#options.retries !== undefined;
    // What was read from a stream can't be sent again.
    const repeatable = !args.some(isStream);
    this.#retryBudget.deposit();

    let hasStartedOver = false;
    for (let retry = 0;;) {
      const triedBefore = attempt.tried.size;
      try {
        return hedging !== undefined && idempotent && repeatable
          ? await this.#hedged(attempt, hedging)
          : await this.#once(this.#pick(attempt), attempt, options.signal!);
      } catch (error) {
        const safe = repeatable && error instanceof RpcError &&
          (error.notStarted || (idempotent && error.code === "unavailable")) &&
          !FINAL_FAULTS.includes(error.code);
        if (!safe) throw this.#finalError(attempt, error);

        attempt.wasTurnedAway = isTurnedAway(error);
        // A first look at a resting endpoint must not use up the retries for the others.
        const isFree = attempt.wasTurnedAway && attempt.isLastResort &&
          attempt.tried.size > triedBefore;
        const canMoveOn = this.#canMoveOn(attempt);
        const isMove = canMoveOn && (isFree || !isLimited);
        attempt.isRepeatedMove = isMove && hasStartedOver;
        if (isMove) continue;

        const pauseMs = backoffMs(retry++, this.#options.backoff);
        const inTime = systemClock.monotonic() + pauseMs < attempt.deadlineMs;
        const mayRetry = retry <= retries &&
          (canMoveOn || inTime && this.#retryBudget.withdraw());
        if (!mayRetry) throw this.#finalError(attempt, error);

        // Any of the endpoints may be the first to come back.
        if (!isLimited && attempt.wasTurnedAway && attempt.tried.size >= this.#eligible().length) {
          attempt.tried.clear();
          hasStartedOver = true;
        }
        if (inTime) await sleep(pauseMs, { signal: options.signal });
        options.signal!.throwIfAborted();
      }
    }
  }

  /** Whether a call that was turned away has somewhere new to go. That repeats no work, so it needs no budget. */
  #canMoveOn({ wasTurnedAway, tried, deadlineMs }: Attempt): boolean {
    return wasTurnedAway && tried.size < MAX_ENDPOINTS_TRIED &&
      systemClock.monotonic() < deadlineMs &&
      this.#eligible().some((member) => !tried.has(member));
  }

  /** Makes the error of the last try speak for the whole call. */
  #finalError(attempt: Attempt, error: unknown): unknown {
    // A server's reason says more than a later failure to connect.
    if (error instanceof RpcError && error.notStarted && error.code === "unavailable") {
      error = attempt.refusal ?? error;
    }
    if (!(error instanceof RpcError && error.notStarted)) return error;
    if (attempt.mayHaveRun) {
      const message = `${error.message}; an earlier try may have run`;
      return new RpcError(error.code, message, { cause: error });
    }

    if (!attempt.isLastResort || !isTurnedAway(error) || this.#usable().length > 0) return error;
    const message = `Cannot call ${attempt.name}: ${ALL_REST}, and a try failed: ${error.message}`;
    return new RpcError("unavailable", message, { cause: error, notStarted: true });
  }

  /** One call to one endpoint. */
  async #once(member: Member, attempt: Attempt, signal: AbortSignal): Promise<unknown> {
    signal.throwIfAborted();
    const { name, isRepeatedMove } = attempt;
    const { url } = member.endpoint;
    const { key: _, ...options } = attempt.options;
    const startMs = member.calledMs = systemClock.monotonic();
    member.active++;
    member.breaker.begin();
    this.#streaks.begin(url, name, startMs);
    try {
      const client = member.connected ??
        await connectedWithin(member.client(), attempt.deadlineMs - startMs, signal);
      signal.throwIfAborted();
      const timeoutMs = attempt.deadlineMs - systemClock.monotonic();
      const value = await client.call(name, attempt.args, { ...options, signal, timeoutMs });

      const endMs = systemClock.monotonic();
      if (value instanceof StreamReceiver) {
        // A stream is load, and keeps a retired endpoint connected, until it ends.
        member.active++;
        value.whenEnded((failed) => {
          if (!failed) this.#streaks.succeeded(url, name);
          else if (!signal.aborted) this.#streaks.failed(url, name, systemClock.monotonic());
          member.done();
        });
      } else this.#streaks.succeeded(url, name);
      this.#measure(endMs - startMs);
      member.breaker.succeeded();
      this.#outliers.add(url, false);
      return value;
    } catch (error) {
      const wasSent = member.connected !== undefined;
      if (wasSent && !(error instanceof RpcError && error.notStarted)) attempt.mayHaveRun = true;
      if (wasSent && error instanceof RpcError && (error.notStarted || methodErrors.has(error))) {
        attempt.refusal = error;
      }
      if (!signal.aborted) this.#streaks.failed(url, name, systemClock.monotonic());

      const isTimeout = signal.aborted
        ? hasTimedOut(signal)
        : error instanceof RpcError && error.code === "timeout";
      const isHung = isTimeout && member.timedOut(startMs);
      const isExcused = signal.aborted ? !isHung : isRepeatedMove && isTurnedAway(error);
      if (isExcused) member.breaker.abandoned();
      else this.#judge(member, error, signal);
      throw error;
    } finally {
      member.done();
    }
  }

  /** Counts a failed call against its endpoint, if the endpoint is to blame. */
  #judge(member: Member, error: unknown, signal: AbortSignal): void {
    const isFault = !signal.aborted && error instanceof RpcError && !methodErrors.has(error) &&
      ENDPOINT_FAULTS.includes(error.code);
    const failed = isFault || signal.aborted;
    if (failed) member.breaker.failed();
    else member.breaker.succeeded();
    member.isStrained = isFault && error.code !== "unavailable";
    this.#outliers.add(member.endpoint.url, failed);
    if (isFault && error.code === "unavailable") void this.#resolution.refresh();
  }

  #measure(durationMs: number): void {
    this.#latencies.add(durationMs, false);
    if (this.#latencies.calls >= WINDOW_CALLS) {
      this.#lastDelayMs = this.#latencies.quantileMs(0.95);
      this.#latencies = new Latencies();
    }
  }

  /** The first reply wins; the others are cancelled. */
  async #hedged(attempt: Attempt, hedging: HedgingOptions): Promise<unknown> {
    const { maxCalls = 2 } = hedging;
    const delayMs = hedging.delayMs ?? this.#lastDelayMs ??
      (this.#latencies.calls < MIN_SAMPLES ? undefined : this.#latencies.quantileMs(0.95));
    const signal = attempt.options.signal!;
    const race = new Race(signal);
    const { calls } = race;
    const send = (own: AbortSignal) => this.#once(this.#pick(attempt), attempt, own);
    this.#hedgeBudget.deposit();
    race.add(send);
    try {
      while (delayMs !== undefined && calls.length < Math.min(maxCalls, this.#list.length)) {
        const late = Symbol();
        const timer = new AbortController();
        const first = await Promise.race([
          Promise.any(calls),
          sleep(delayMs, { signal: eitherSignal(timer, signal) }).then(() => late),
        ]).finally(() => timer.abort());
        if (first !== late) return first;
        if (signal.aborted || this.#usable().length === 0) break;
        // Without budget the call waits once more: what there is goes to those that are late the longest.
        if (!this.#hedgeBudget.withdraw()) continue;
        race.add(send);
      }
      return await Promise.any(calls);
    } catch (error) {
      throw error instanceof AggregateError ? error.errors[0] : error;
    } finally {
      race.cancelLosers();
    }
  }

  /** For each endpoint, a function that calls it. */
  #toAll(
    name: string,
    args: unknown[],
    options: CallOptions,
  ): ((signal: AbortSignal) => Promise<unknown>)[] {
    if (this.#list.length === 0) throw this.#noEndpoint(name);
    if (args.some(isStream)) {
      throw new RpcError("invalid_argument", "A stream can't be sent to several endpoints");
    }
    const attempt = this.#attempt(name, args, options);
    return this.#list.map((member) => (signal) => this.#once(member, attempt, signal));
  }

  /**
   * Calls a method at all endpoints at once, and gives the results in the order of the endpoints. The first error cancels the other
   * calls.
   */
  async broadcast(
    name: string,
    args: unknown[] = [],
    options: CallOptions = {},
  ): Promise<unknown[]> {
    const controller = new AbortController();
    const signal = eitherSignal(controller, options.signal);
    try {
      return await Promise.all(this.#toAll(name, args, options).map((call) => call(signal)));
    } catch (error) {
      controller.abort(new RpcError("canceled", "Another endpoint failed", { cause: error }));
      throw error;
    }
  }

  /**
   * Calls a method at all endpoints at once, gives the first result and cancels the other calls.
   *
   * @throws {AggregateError} With all errors, if no endpoint succeeds.
   */
  async race(name: string, args: unknown[] = [], options: CallOptions = {}): Promise<unknown> {
    const race = new Race(options.signal);
    for (const call of this.#toAll(name, args, options)) race.add(call);
    return await Promise.any(race.calls).finally(() => race.cancelLosers());
  }

  /** Ends all connections; calls in progress fail with `canceled`. */
  async close(): Promise<void> {
    this.#closing.abort(new RpcError("canceled", "The client was closed"));
    await Promise.all(this.#list.map((member) => member.close()));
    this.#list = [];
    await this.#resolution.finished;
  }

  /** The same as {@linkcode BalancedClient.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
