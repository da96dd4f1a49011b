import { isRefused } from "../_internal/net/is_refused.ts";
import { callSafely } from "../_internal/call_safely.ts";
import { backoffMs } from "../_internal/backoff.ts";
import { checkOptions } from "../_internal/options.ts";
import { sleep, systemClock, timeoutSignal } from "../_internal/time.ts";
import { inClientSpan, outsideTrace } from "../_internal/trace/tracer.ts";
import { traceFields } from "./calls/trace.ts";
import { checkEndpoint, type Endpoint, type Resolver } from "./endpoint.ts";
import { RpcError } from "./rpc_error.ts";

/**
 * Options for talking to an `RpcRegistry`.
 *
 * @category Balancing and discovery
 */
export interface RegistryClientOptions {
  /** The registry's `password`, if it has one. @default {none} */
  token?: string;
}

/**
 * Options of {@linkcode registerEndpoint}.
 *
 * @category Balancing and discovery
 */
export interface RegisterEndpointOptions extends RegistryClientOptions {
  /**
   * How long the endpoint stays in the registry without a renewal, in milliseconds.
   *
   * @default {15000}
   */
  ttlMs?: number;
  /** Called when a renewal fails. Renewals continue. @default {nothing} */
  onError?: (error: unknown) => void;
}

/**
 * An endpoint that is kept in a registry.
 *
 * @category Balancing and discovery
 */
export interface Registration extends AsyncDisposable {
  /** Takes the endpoint out and stops renewing it. */
  close(): Promise<void>;
}

/**
 * Options of {@linkcode registryResolver}.
 *
 * @category Balancing and discovery
 */
export interface RegistryResolverOptions extends RegistryClientOptions {
  /** How long known endpoints are kept after the registry restarts, so that they can register again, in milliseconds. @default {15000} */
  restartGraceMs?: number;
}

/** How long the registry may take to respond, beyond the wait that a request asks for. */
const RESPONSE_TIMEOUT_MS = 5_000;
const LONG_POLL_MS = 30_000;
const WATCH_BACKOFF = { baseMs: 100, maxMs: 10_000, jitter: 0.5 };
const REGISTER_RULES = { token: "string", ttlMs: "positive", onError: "function" } as const;
const RESOLVER_RULES = { token: "string", restartGraceMs: "nonNegative" } as const;

function ask(
  registry: string | URL,
  path: string,
  { token }: RegistryClientOptions,
  { waitMs = 0, signal, ...init }: {
    method?: string;
    body?: string;
    signal?: AbortSignal;
    waitMs?: number;
  },
): Promise<{ text: string; headers: Headers }> {
  const url = new URL(path, String(registry).replace(/\/*$/, "/"));
  const { method = "GET" } = init;
  const attributes = { "http.request.method": method, "server.address": url.hostname };
  return inClientSpan(method, attributes, async (span) => {
    const headers = span === undefined ? {} : traceFields(span);
    if (token !== undefined) headers.authorization = `Bearer ${token}`;
    using timeout = timeoutSignal(waitMs + RESPONSE_TIMEOUT_MS);
    const either = signal === undefined
      ? timeout.signal
      : AbortSignal.any([timeout.signal, signal]);
    let response: Response;
    let text: string;
    try {
      response = await fetch(url, { ...init, headers, signal: either });
      text = await response.text();
    } catch (cause) {
      throw new RpcError("unavailable", `The registry at ${url.host} can't be reached`, {
        cause,
        notStarted: method === "GET" || isRefused(cause),
      });
    }
    if (response.ok) return { text, headers: response.headers };
    throw new RpcError(
      "unavailable",
      `The registry at ${url.host} responds ${response.status}: ${text.trim().slice(0, 200)}`,
      { notStarted: method === "GET" || response.status < 500, status: response.status },
    );
  });
}

function pathOf(service: string): string {
  return `services/${encodeURIComponent(service)}`;
}

/**
 * Puts an endpoint into a registry and renews its lease until `close()`, even across an outage or a
 * restart of the registry.
 *
 * @throws {RpcError} With the code `unavailable` if the registry can't be reached or refuses.
 *
 * @see {@linkcode RpcRegistry} for an example.
 *
 * @category Balancing and discovery
 */
export async function registerEndpoint(
  registry: string | URL,
  service: string | readonly string[],
  endpoint: string | Endpoint,
  options: RegisterEndpointOptions = {},
): Promise<Registration> {
  options = checkOptions("registerEndpoint()", options, REGISTER_RULES);
  const { ttlMs = 15_000, onError = () => {} } = options;
  const services = typeof service === "string" ? [service] : service;
  const checked = checkEndpoint(endpoint);
  const body = JSON.stringify({ ...checked, ttlMs });
  const closing = new AbortController();
  const { signal } = closing;
  // The registry may grant less than was asked for.
  let grantedMs = ttlMs;
  const renew = async () => {
    for (const name of services) {
      const response = await ask(registry, pathOf(name), options, { method: "PUT", body, signal });
      grantedMs = Number(JSON.parse(response.text).ttlMs) || ttlMs;
    }
  };
  await renew();
  const renewing = outsideTrace(async () => {
    while (!signal.aborted) {
      // Three tries within a lease, and not all servers at the same moment.
      await sleep(grantedMs / 3 * (0.8 + Math.random() * 0.2), { signal });
      if (signal.aborted) return;
      await renew().catch((error) => signal.aborted || callSafely(() => onError(error)));
    }
  });
  const close = async () => {
    if (signal.aborted) return;
    closing.abort();
    await renewing;
    const query = `?url=${encodeURIComponent(checked.url)}`;
    // A registry that is away forgets the endpoint by itself.
    await Promise.allSettled(
      services.map((name) => ask(registry, pathOf(name) + query, options, { method: "DELETE" })),
    );
  };
  return { close, [Symbol.asyncDispose]: close };
}

/** Bridges a restart of the registry, which knows an endpoint again only after its next heartbeat. */
class RestartGrace {
  #instance: string | null = null;
  #last: readonly Endpoint[] = [];
  #unconfirmed: readonly Endpoint[] = [];
  #untilMs = 0;

  constructor(readonly graceMs: number) {}

  /** The time until the list changes by itself. */
  get remainingMs(): number {
    return this.#unconfirmed.length === 0
      ? Infinity
      : Math.max(0, Math.ceil(this.#untilMs - systemClock.monotonic()));
  }

  /** Adds to a registry's list the endpoints that it may not have heard from yet. */
  complete(instance: string | null, listed: readonly Endpoint[]): readonly Endpoint[] {
    if (instance !== this.#instance) {
      this.#instance = instance;
      this.#unconfirmed = this.#last;
      this.#untilMs = systemClock.monotonic() + this.graceMs;
    }
    const urls = new Set(listed.map(({ url }) => url));
    this.#unconfirmed = this.remainingMs === 0
      ? []
      : this.#unconfirmed.filter(({ url }) => !urls.has(url));
    return this.#last = [...listed, ...this.#unconfirmed];
  }
}

/**
 * The endpoints that an `RpcRegistry` knows for a service, with each change. While the registry is
 * unreachable, the last list stays in use.
 *
 * @see {@linkcode RpcRegistry} for an example.
 *
 * @category Balancing and discovery
 */
export function registryResolver(
  registry: string | URL,
  service: string,
  options: RegistryResolverOptions = {},
): Resolver {
  options = checkOptions("registryResolver()", options, RESOLVER_RULES);
  const grace = new RestartGrace(options.restartGraceMs ?? 15_000);
  const get = async (after: number, signal: AbortSignal) => {
    const waitMs = after < 0 ? 0 : Math.min(LONG_POLL_MS, grace.remainingMs);
    const query = after < 0 ? "" : `?after=${after}&waitMs=${waitMs}`;
    const { text, headers } = await ask(registry, pathOf(service) + query, options, {
      signal,
      waitMs,
    });
    const { revision, endpoints } = JSON.parse(text);
    return {
      revision: Number(revision),
      endpoints: grace.complete(headers.get("registry-instance"), endpoints.map(checkEndpoint)),
    };
  };
  return {
    resolve: async (signal) => (await get(-1, signal)).endpoints,
    async *watch(signal) {
      for (let revision = -1, failures = 0, last = ""; !signal.aborted;) {
        try {
          const now = await get(revision, signal);
          failures = 0;
          revision = now.revision;
          const text = JSON.stringify(now.endpoints);
          if (text !== last) yield now.endpoints;
          last = text;
        } catch {
          if (signal.aborted) return;
          await sleep(backoffMs(failures++, WATCH_BACKOFF), { signal });
        }
      }
    },
  };
}
