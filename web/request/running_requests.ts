/**
 * Finds the connection of a request whose wrapper has dropped it, as in
 * `(request) => app.fetch(new Request(request))`.
 *
 * The async context tells which request is running. That alone is not proof, since a wrapper's queue
 * may run one user's job in another's context. So every similar request that is waiting in the same
 * wrapper counts as a possible source too. So does one that the wrapper has answered by itself, since
 * its job may still be in that queue.
 */
import type { AsyncLocalStorage } from "node:async_hooks";
import { builtIn } from "../../_internal/built_in.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { isDeno, isWorkerd } from "../../_internal/runtime.ts";
import type { ConnectionInfo } from "../handler.ts";
import { addressOf, hostnameOf, UNKNOWN_ADDRESS } from "./connection_of.ts";
import { type ConnectionTracker, tracking } from "./request_link.ts";

/** A request that has been handed to a wrapper. */
interface Running {
  /** Unset once the wrapper has responded, since a timer may keep its async context for good. */
  info: ConnectionInfo | undefined;
  readonly traits: string;
  readonly url: string;
  readonly isForwarded: boolean;
  readonly wrapper: Wrapper;
  /** Whether it has been taken for the source of an application's request. */
  hasArrived: boolean;
}

/** The requests of one wrapper that are not known to have reached an application. */
interface Wrapper {
  readonly waiting: Set<Running>;
  /** The peers of those that it has answered, by their traits with and without the URL. */
  readonly answered: Map<string, string>;
}

const FORWARDING = ["x-forwarded-for", "forwarded"];

/** The headers that tell clients apart, and that wrappers seldom change. */
const TRAITS = [...FORWARDING, "user-agent"];

/** Bounds the memory of a wrapper whose promises never settle. */
const MAX_WAITING = 10_000;

const MAX_ANSWERED = 1_000;

const ANYONE: ConnectionInfo = { remoteAddr: addressOf(UNKNOWN_ADDRESS) };

function traitsOf({ headers }: Request): string {
  return TRAITS.map((name) => headers.get(name)).join("\n");
}

function isForwarded({ headers }: Request): boolean {
  return FORWARDING.some((name) => headers.has(name));
}

function noteAnswered({ wrapper: { answered }, traits, url }: Running, peer: string): void {
  for (const key of [`${traits}\n${url}`, traits]) {
    const earlier = answered.get(key) ?? peer;
    answered.delete(key);
    answered.set(key, earlier === peer ? peer : UNKNOWN_ADDRESS);
    if (answered.size > MAX_ANSWERED) answered.delete(answered.keys().next().value!);
  }
}

/** Whether a request may be the job of another peer, whom the wrapper has answered already. */
function mayBeDeferred(running: Running, traits: string, url: string): boolean {
  // If the wrapper rewrites URLs, they cannot tell requests apart.
  const peer = running.wrapper.answered.get(url === running.url ? `${traits}\n${url}` : traits);
  return peer !== undefined && peer !== hostnameOf(running.info!.remoteAddr);
}

class RunningRequests implements ConnectionTracker {
  readonly #current: AsyncLocalStorage<Running>;
  readonly #wrappers = new WeakMap<object, Wrapper>();
  #denoSlot: symbol | undefined;

  constructor(current: AsyncLocalStorage<Running>) {
    this.#current = current;
  }

  run(
    handler: object,
    request: Request,
    info: ConnectionInfo,
    respond: () => Response | Promise<Response>,
  ): Response | Promise<Response> {
    const wrapper = getOrInsert(this.#wrappers, handler, (): Wrapper => ({
      waiting: new Set(),
      answered: new Map(),
    }));
    const { waiting } = wrapper;
    const running: Running = {
      info,
      traits: traitsOf(request),
      url: request.url,
      isForwarded: isForwarded(request),
      wrapper,
      hasArrived: false,
    };
    const peer = hostnameOf(info.remoteAddr);
    const end = () => {
      if (!running.hasArrived) noteAnswered(running, peer);
      running.info = undefined;
      waiting.delete(running);
    };
    if (waiting.size >= MAX_WAITING) waiting.delete(waiting.values().next().value!);
    waiting.add(running);

    let result: Response | Promise<Response> | undefined;
    try {
      result = this.#current.run(running, respond);
      return result;
    } finally {
      if (result instanceof Promise) result.then(end, end);
      else end();
    }
  }

  noteArrival(): void {
    const running = this.#current.getStore();
    if (running !== undefined) running.hasArrived = true;
  }

  sourcesOf(request: Request): ConnectionInfo[] {
    const remoteAddr = this.#addressUnderDeno(request);
    if (remoteAddr !== undefined) return [{ remoteAddr }];

    const running = this.#current.getStore();
    if (running?.info === undefined) return [];

    const traits = traitsOf(request);
    const { waiting } = running.wrapper;
    const possible = [...new Set([running, ...waiting])];
    const similar = possible.filter((other) => other.traits === traits);
    const sources = (similar.length > 0 ? similar : possible).map(({ info }) => info!);
    if (mayBeDeferred(running, traits, request.url)) return [...sources, ANYONE];

    running.hasArrived = true;
    if (similar.length === 1) waiting.delete(similar[0]!);

    // Without its forwarding headers, a stranger's request would pass for the proxy's own.
    const mayBeStripped = !isForwarded(request) && possible.some((other) => other.isForwarded);
    return mayBeStripped ? [...sources, ANYONE] : sources;
  }

  /** `Deno.serve()` keeps the address in its own request, though not in a copy. */
  #addressUnderDeno(request: Request): Deno.Addr | undefined {
    if (!isDeno()) return undefined;
    this.#denoSlot ??= Object.getOwnPropertySymbols(request)
      .find((symbol) => symbol.description === "request");
    try {
      return this.#denoSlot && Reflect.get(request, this.#denoSlot)?.remoteAddr;
    } catch {
      // Deno forgets the address of a request that it has answered.
      return undefined;
    }
  }
}

/**
 * Starts to track the requests of wrappers. Only code that depends on the client's address calls it,
 * since an `AsyncLocalStorage` slows every promise before Node.js 24.
 */
export function trackConnections(): void {
  if (tracking.tracker !== undefined || isWorkerd()) return;
  const hooks = builtIn("node:async_hooks");
  if (hooks !== undefined) tracking.tracker = new RunningRequests(new hooks.AsyncLocalStorage());
}
