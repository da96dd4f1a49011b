import { importOutsideContext } from "../_internal/async_context.ts";
import { detach } from "../_internal/detach.ts";
import { type Log, logEntry } from "../_internal/log.ts";
import { heapGuard } from "../_internal/memory.ts";
import { refuseLiteralSecrets } from "../_internal/net/literal_secret.ts";
import { authorityOf } from "../_internal/net/address.ts";
import { ownHandler } from "../_internal/net/request_stand_in.ts";
import type { TlsCertificate, TlsFiles } from "../_internal/net/server_tls.ts";
import { checkOptions, pickOptions } from "../_internal/options.ts";
import { Waiters } from "../_internal/sync/waiters.ts";
import { type Clock, systemClock } from "../_internal/time.ts";
import type { Tracer } from "../_internal/trace/tracer.ts";
import type { HttpServer } from "../web/server/mod.ts";
import { type Leases, RegistryHandler, SERVICE_NAME } from "./balancing/registry_handler.ts";
import { hasWildcardHost } from "./balancing/wildcard_host.ts";
import { type Deadline, Deadlines } from "./calls/deadlines.ts";
import { limitsOf, TRACER } from "./_options.ts";
import { checkEndpoint, type Endpoint } from "./endpoint.ts";
import type { RequestConnection } from "./request_connection.ts";

/**
 * Bounds on what an {@linkcode RpcRegistry} holds.
 *
 * @category Balancing and discovery
 */
export interface RpcRegistryLimits {
  /**
   * The total number of endpoints; 507 beyond, and also when the heap is nearly full.
   *
   * @default {100000}
   */
  endpoints: number;
  /** The description of one endpoint, in bytes; 413 beyond. @default {16384} */
  endpointBytes: number;
  /** The longest lease, in milliseconds; a longer one is cut to it. @default {3600000} */
  ttlMs: number;
  /** The longest wait of a request for changes, in milliseconds. @default {60000} */
  waitMs: number;
}

/**
 * The default {@linkcode RpcRegistryLimits}.
 *
 * @category Balancing and discovery
 */
export const DEFAULT_RPC_REGISTRY_LIMITS: Readonly<RpcRegistryLimits> = {
  endpoints: 100_000,
  endpointBytes: 16_384,
  ttlMs: 3_600_000,
  waitMs: 60_000,
};

/**
 * Options of an {@linkcode RpcRegistry}.
 *
 * @category Balancing and discovery
 */
export interface RpcRegistryOptions {
  /** The port; 0 for a free one. @default {9999} */
  port?: number;
  /** The address to listen on. @default {"127.0.0.1"} */
  hostname?: string;
  /** What clients have to present as a bearer token. It can't be empty. @default {anybody who reaches the port may read and register} */
  password?: string;
  /**
   * Bounds; those not given are {@linkcode DEFAULT_RPC_REGISTRY_LIMITS}.
   *
   * @default {each limit's own default}
   */
  limits?: Partial<RpcRegistryLimits>;
  /** Closes the registry when it aborts. @default {none} */
  signal?: AbortSignal;
  /** Serves HTTPS. @default {no TLS} */
  tls?: TlsCertificate | TlsFiles;
  /**
   * Receives an entry for each endpoint that is added or removed, and the server's errors.
   *
   * @default {errors go to standard error}
   */
  log?: Log;
  /** The time for leases, waits and the log. @default {the system's clock} */
  clock?: Clock;
  /**
   * Records a span for each request. A caller's trace is continued without one too.
   *
   * @default {none}
   */
  tracer?: Tracer;
}

/**
 * Counts of a registry.
 *
 * @category Balancing and discovery
 */
export interface RpcRegistryStats {
  /** Open connections. */
  connections: number;
  /** Services that have an endpoint. */
  services: number;
  /** Endpoints of all services. */
  endpoints: number;
}

/**
 * The endpoints of a service at one moment.
 *
 * @category Balancing and discovery
 */
export interface ServiceEndpoints {
  /** Grows with each change. A registry that starts again begins above all it has given before. */
  revision: number;
  /** Those whose lease holds, the oldest first. */
  endpoints: Endpoint[];
}

/** How long a lease lasts unless its owner says otherwise, in milliseconds. */
const DEFAULT_TTL_MS = 15_000;
const MIN_TTL_MS = 100;
const RULES = {
  password: "secret",
  limits: "object",
  log: "log",
  clock: "clock",
  tracer: TRACER,
} as const;
const START_RULES = {
  ...RULES,
  port: "port",
  hostname: "string",
  signal: "signal",
  // `serve()` checks it.
  tls: "any",
} as const;
/** A password from an unset variable must not open the registry to everyone. */
const POLICY = { guards: ["password"] };

class Lease implements Deadline {
  slot?: Set<Deadline> | undefined;
  /** The URL that was registered, if its host has been replaced by the sender's. */
  wildcardUrl: string | undefined;
  constructor(readonly endpoint: Endpoint, readonly text: string, readonly expire: () => void) {}
}

interface Service {
  revision: number;
  leases: Map<string, Lease>;
  waiting: Waiters;
}

/**
 * A service registry. Each endpoint has a lease that its owner renews, and is removed when the
 * lease expires. Leases use a monotonic clock.
 *
 * Over HTTP, `PUT /services/NAME` with `{ "url": …, "ttlMs": … }` registers or renews an endpoint, `DELETE /services/NAME?url=…` takes it
 * out, `GET /services/NAME` gives the endpoints. With `?after=REVISION` that waits for a change; as `text/event-stream` it sends each one.
 *
 * The host `0.0.0.0` or `[::]` in a request is replaced by the address that the request came from.
 *
 * The leases are in the memory of one process. After a restart, it learns of each server at that
 * server's next renewal.
 *
 * @example
 * ```ts
 * import { registerEndpoint, registryResolver, RpcRegistry } from "@groundwork/std/rpc";
 * import { assertEquals } from "@std/assert";
 *
 * await using registry = await RpcRegistry.start({ port: 0 });
 * await using lease = await registerEndpoint(registry.url, "Arith", "tcp://127.0.0.1:4000");
 * const resolver = registryResolver(registry.url, "Arith");
 * assertEquals(await resolver.resolve(AbortSignal.timeout(1_000)), [{ url: "tcp://127.0.0.1:4000" }]);
 * ```
 *
 * @category Balancing and discovery
 */
export class RpcRegistry implements AsyncDisposable {
  /** The address that clients reach it at. */
  url = "";
  /** The address that it listens on; empty if it does not listen. */
  hostname = "";
  /** The port that it listens on; 0 if it does not listen. */
  port = 0;
  /** Resolves when the registry is closed and its last connection has ended. */
  readonly finished: Promise<void>;
  /** Serves its HTTP requests: for a registry that is part of another server. */
  readonly fetch: (request: Request, info?: RequestConnection) => Promise<Response>;
  readonly #limits: RpcRegistryLimits;
  readonly #services = new Map<string, Service>();
  readonly #clock: Clock;
  readonly #log: Log | undefined;
  readonly #deadlines: Deadlines;
  readonly #finished = Promise.withResolvers<void>();
  readonly #closing = new AbortController();
  #count = 0;
  #revision: number;
  #server: HttpServer | undefined;

  /** Makes a registry that does not listen. */
  constructor(
    options: Pick<
      RpcRegistryOptions,
      "password" | "limits" | "log" | "clock" | "tracer"
    > = {},
  ) {
    options = checkOptions("RpcRegistry", options, RULES, POLICY);
    refuseLiteralSecrets("the registry", { password: options.password });
    const { password, limits, log, clock = systemClock, tracer } = options;
    this.#limits = limitsOf("RpcRegistry", DEFAULT_RPC_REGISTRY_LIMITS, limits);
    this.#clock = clock;
    this.#log = log;
    this.#deadlines = new Deadlines(clock, 50);
    // The wall clock only sets where revisions begin.
    this.#revision = clock.now();
    this.finished = this.#finished.promise;

    const handler = new RegistryHandler(this.#leases(), {
      password,
      limits: this.#limits,
      clock,
      tracer,
      closing: this.#closing.signal,
    });
    this.fetch = ownHandler<RpcRegistry["fetch"]>((request, info) =>
      handler.respond(request, info)
    );
  }

  #leases(): Leases {
    return {
      services: () => this.services(),
      endpoints: (name) => this.endpoints(name),
      changes: (name, after, signal) => this.changes(name, after, signal),
      remove: (name, url) => this.#removeLease(name, url),
      register: (name, endpoint, ttlMs, sentUrl) => {
        const lastsMs = this.register(name, endpoint, ttlMs);
        const lease = this.#services.get(name)?.leases.get(endpoint.url);
        if (lease !== undefined && endpoint.url !== sentUrl) lease.wildcardUrl = sentUrl;
        return lastsMs;
      },
    };
  }

  /**
   * Starts a registry.
   *
   * @throws {ListenError} If the port cannot be bound.
   *
   * @example
   * ```ts
   * import { RpcRegistry } from "@groundwork/std/rpc";
   * import { assertStringIncludes } from "@std/assert";
   *
   * await using registry = await RpcRegistry.start({ port: 0 });
   * assertStringIncludes(registry.url, "http://127.0.0.1:");
   * ```
   */
  static async start(options: RpcRegistryOptions = {}): Promise<RpcRegistry> {
    options = checkOptions("RpcRegistry.start()", options, START_RULES, POLICY);
    const { serve } = await importOutsideContext(() => import("../web/server/mod.ts"));
    options.signal?.throwIfAborted();

    const registry = new RpcRegistry(pickOptions(options, RULES));
    const { port = 9_999, hostname = "127.0.0.1", tls } = options;
    const shared = pickOptions(options, { log: "log", clock: "clock" });
    const server = serve(
      { port, hostname, fixedAddress: true, ...shared, ...tls !== undefined && { tls } },
      registry.fetch,
    );
    registry.#server = server;
    registry.hostname = server.addr.hostname;
    registry.port = server.addr.port;
    registry.url = `${tls ? "https" : "http"}://${authorityOf(registry.hostname, registry.port)}`;
    options.signal?.addEventListener("abort", () => void registry.close(), {
      once: true,
      signal: registry.#closing.signal,
    });
    return registry;
  }

  /**
   * Registers an endpoint, or renews its lease.
   *
   * @returns How long the lease lasts, in milliseconds.
   * @throws {TypeError} If the name or the endpoint is malformed.
   * @throws {RangeError} If there are too many endpoints, or the heap is nearly full.
   */
  register(name: string, endpoint: string | Endpoint, ttlMs = DEFAULT_TTL_MS): number {
    if (!SERVICE_NAME.test(name)) throw new TypeError(`'${name}' is not the name of a service`);
    const checked = checkEndpoint(endpoint);
    if (!(ttlMs >= MIN_TTL_MS)) throw new TypeError(`A lease lasts at least ${MIN_TTL_MS} ms`);
    const { url } = checked;
    const service = this.#services.get(name);
    const before = service?.leases.get(url);
    if (before === undefined && this.#count >= this.#limits.endpoints) {
      throw new RangeError("There are too many endpoints");
    }
    const text = JSON.stringify(checked);
    // A renewal stores nothing more, so it works on a full heap.
    if (before?.text !== text && heapGuard.excessBytes(4 * text.length) > 0) {
      throw new RangeError("There is no memory left for the endpoint");
    }
    name = detach(name);
    const lease = new Lease(checked, text, () => this.#removeLease(name, url));
    const lastsMs = Math.min(ttlMs, this.#limits.ttlMs);
    if (before === undefined) this.#count++;
    else this.#deadlines.remove(before);
    this.#deadlines.add(lease, lastsMs);
    const target = service ?? { revision: 0, leases: new Map(), waiting: new Waiters() };
    if (service === undefined) this.#services.set(name, target);
    target.leases.set(url, lease);
    if (before?.text !== text) this.#changed(target);
    if (before === undefined) this.#logChange("endpoint added", name, url);
    return lastsMs;
  }

  /**
   * Takes an endpoint out, by the URL that is listed or that was registered; false if it is not
   * there. A URL with the host `0.0.0.0` or `[::]` stands for all endpoints that registered it.
   */
  remove(name: string, url: string): boolean {
    let isRemoved = this.#removeLease(name, url);
    if (!hasWildcardHost(url)) return isRemoved;

    for (const [listed, { wildcardUrl }] of this.#services.get(name)?.leases ?? []) {
      if (wildcardUrl === url) isRemoved = this.#removeLease(name, listed);
    }
    return isRemoved;
  }

  #removeLease(name: string, url: string): boolean {
    const service = this.#services.get(name);
    const lease = service?.leases.get(url);
    if (lease === undefined) return false;
    this.#deadlines.remove(lease);
    service!.leases.delete(url);
    this.#count--;
    this.#changed(service!);
    // Names that clients only ask for take no room.
    if (service!.leases.size === 0 && service!.waiting.size === 0) this.#services.delete(name);
    heapGuard.released(2 * lease.text.length);
    this.#logChange("endpoint removed", name, url);
    return true;
  }

  #logChange(message: string, service: string, url: string): void {
    const endpoint = url.replace(/\/\/[^/]*@/, "//");
    this.#log?.(logEntry("info", message, { service, endpoint }, this.#clock));
  }

  #changed(service: Service): void {
    service.revision = ++this.#revision;
    service.waiting.wake();
  }

  /** The endpoints of a service; none if it is not known. */
  endpoints(name: string): ServiceEndpoints {
    const service = this.#services.get(name);
    return {
      revision: service?.revision ?? 0,
      endpoints: [...service?.leases.values() ?? []].map((lease) => lease.endpoint),
    };
  }

  /** The endpoints of all services. */
  services(): Record<string, Endpoint[]> {
    const names = [...this.#services.keys()].filter((name) =>
      this.endpoints(name).endpoints.length > 0
    );
    return Object.fromEntries(names.sort().map((name) => [name, this.endpoints(name).endpoints]));
  }

  /**
   * Waits until the endpoints of a service differ from those of the revision `after`, or until the
   * signal aborts.
   */
  async changes(name: string, after: number, signal: AbortSignal): Promise<ServiceEndpoints> {
    let service = this.#services.get(name);
    if ((service?.revision ?? 0) === after && !signal.aborted) {
      if (service === undefined) {
        this.#services.set(
          name,
          service = { revision: 0, leases: new Map(), waiting: new Waiters() },
        );
      }
      await service.waiting.wait(signal);
      const left = this.#services.get(name);
      if (left?.leases.size === 0 && left.waiting.size === 0) this.#services.delete(name);
    }
    return this.endpoints(name);
  }

  /** Returns the current counts. */
  stats(): RpcRegistryStats {
    let services = 0;
    for (const { leases } of this.#services.values()) if (leases.size > 0) services++;
    const connections = this.#server?.stats().connections ?? 0;
    return { connections, services, endpoints: this.#count };
  }

  /** Ends the registry; requests that wait get the last list. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#server?.close();
    this.#deadlines.clear();
    this.#finished.resolve();
  }

  /** The same as {@linkcode RpcRegistry.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
