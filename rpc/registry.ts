import { App, bearerAuth, bodyLimit, type Context, type HttpServer, serve } from "../web/mod.ts";
import { type Deadline, Deadlines } from "./_deadlines.ts";
import { checkOptions, pickOptions } from "./_options.ts";
import { checkEndpoint, type Endpoint } from "./endpoint.ts";
import { checkedLimits } from "./limits.ts";

/** Bounds on what an {@linkcode RpcRegistry} holds. */
export interface RpcRegistryLimits {
  /** Endpoints in all; 507 beyond. @default {100000} */
  endpoints: number;
  /** The description of one endpoint, in bytes; 413 beyond. @default {16384} */
  endpointBytes: number;
  /** The longest lease, in milliseconds; a longer one is cut to it. @default {3600000} */
  ttlMs: number;
  /** The longest wait of a request for changes, in milliseconds. @default {60000} */
  waitMs: number;
}

/** What {@linkcode RpcRegistryLimits} are unless a registry is told otherwise. */
export const DEFAULT_RPC_REGISTRY_LIMITS: Readonly<RpcRegistryLimits> = {
  endpoints: 100_000,
  endpointBytes: 16_384,
  ttlMs: 3_600_000,
  waitMs: 60_000,
};

/** Options of an {@linkcode RpcRegistry}. */
export interface RpcRegistryOptions {
  /** The port; 0 for a free one. @default {9999} */
  port?: number;
  /** The address to listen on. @default {"127.0.0.1"} */
  hostname?: string;
  /** What clients have to present as a bearer token. It can't be empty. @default {anybody who reaches the port may read and register} */
  token?: string;
  /** Bounds; those not given are {@linkcode DEFAULT_RPC_REGISTRY_LIMITS}. */
  limits?: Partial<RpcRegistryLimits>;
  /** Closes the registry when it aborts. */
  signal?: AbortSignal;
}

/** The endpoints of a service at one moment. */
export interface ServiceEndpoints {
  /** Grows with each change. A registry that starts again begins above all it has given before. */
  revision: number;
  /** Those whose lease holds, the oldest first. */
  endpoints: Endpoint[];
}

/** How long a lease lasts unless its owner says otherwise, in milliseconds. */
const DEFAULT_TTL_MS = 15_000;
const MIN_TTL_MS = 100;
const LOOPBACK = /^(?:localhost|[\w-]+\.localhost|127(?:\.\d{1,3}){3}|\[::1\])(?::\d+)?$/i;
const SERVICE_NAME = /^[\w.$-]{1,255}$/;

class Lease implements Deadline {
  slot?: Set<Deadline> | undefined;
  constructor(readonly endpoint: Endpoint, readonly text: string, readonly expire: () => void) {}
}

interface Service {
  revision: number;
  leases: Map<string, Lease>;
  waiting: Set<() => void>;
}

/**
 * Knows where services run. Each endpoint has a lease that its owner renews; when that stays out, the endpoint goes. Time is that of a
 * clock which never jumps.
 *
 * Over HTTP, `PUT /services/NAME` with `{ "url": …, "ttlMs": … }` registers or renews an endpoint, `DELETE /services/NAME?url=…` takes it
 * out, `GET /services/NAME` gives the endpoints. With `?after=REVISION` that waits for a change; as `text/event-stream` it sends each one.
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
 */
export class RpcRegistry implements AsyncDisposable {
  /** The address that clients reach it at. */
  url = "";
  /** Serves its HTTP requests: for a registry that is part of another server. */
  readonly fetch: App["fetch"];
  readonly #limits: RpcRegistryLimits;
  readonly #services = new Map<string, Service>();
  readonly #deadlines = new Deadlines(50);
  readonly #closing = new AbortController();
  /** Tells clients that the registry has restarted, and may not know all endpoints yet. */
  readonly #instance = crypto.randomUUID();
  #count = 0;
  // The wall clock only sets where revisions begin.
  #revision = Date.now();
  #server: HttpServer | undefined;

  /** Makes a registry that does not listen. */
  constructor(options: Pick<RpcRegistryOptions, "token" | "limits"> = {}) {
    checkOptions("RpcRegistry", options, ["token", "limits"]);
    this.#limits = checkedLimits(DEFAULT_RPC_REGISTRY_LIMITS, options.limits);
    const app = new App();
    app.use((c, next) => refuseBrowsers(c) ?? next());
    if ("token" in options) app.use(bearerAuth({ token: options.token ?? "" }));
    app.use(bodyLimit({ maxBytes: this.#limits.endpointBytes }));
    app.get("/services", (c) => c.json(this.services()));
    app.get("/services/:name", (c) => this.#get(c, c.param("name")));
    app.put("/services/:name", (c) => this.#put(c, c.param("name")));
    app.delete("/services/:name", (c) => {
      const removed = this.remove(c.param("name"), c.query("url", ""));
      return removed ? c.body(null, 204) : c.text("There is no such endpoint\n", 404);
    });
    this.fetch = app.fetch;
  }

  /**
   * Starts a registry.
   *
   * @throws {ListenError} If the port can't be had.
   */
  // deno-lint-ignore require-await -- so that errors reject
  static async start(options: RpcRegistryOptions = {}): Promise<RpcRegistry> {
    checkOptions("RpcRegistry", options, ["port", "hostname", "token", "limits", "signal"]);
    const registry = new RpcRegistry(pickOptions(options, ["token", "limits"]));
    const { port = 9_999, hostname = "127.0.0.1" } = options;
    const server = serve({ port, hostname }, registry.fetch);
    registry.#server = server;
    const host = server.addr.hostname.includes(":")
      ? `[${server.addr.hostname}]`
      : server.addr.hostname;
    registry.url = `http://${host}:${server.addr.port}`;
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
   * @throws {RangeError} If there are too many endpoints.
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
    const lease = new Lease(checked, text, () => this.remove(name, url));
    const lastsMs = Math.min(ttlMs, this.#limits.ttlMs);
    if (before === undefined) this.#count++;
    else this.#deadlines.remove(before);
    this.#deadlines.add(lease, lastsMs);
    const target = service ?? { revision: 0, leases: new Map(), waiting: new Set() };
    if (service === undefined) this.#services.set(name, target);
    target.leases.set(url, lease);
    if (before?.text !== text) this.#changed(target);
    return lastsMs;
  }

  /** Takes an endpoint out; false if it is not there. */
  remove(name: string, url: string): boolean {
    const service = this.#services.get(name);
    const lease = service?.leases.get(url);
    if (lease === undefined) return false;
    this.#deadlines.remove(lease);
    service!.leases.delete(url);
    this.#count--;
    this.#changed(service!);
    // Names that clients only ask for take no room.
    if (service!.leases.size === 0 && service!.waiting.size === 0) this.#services.delete(name);
    return true;
  }

  #changed(service: Service): void {
    service.revision = ++this.#revision;
    const waiting = [...service.waiting];
    service.waiting.clear();
    for (const wake of waiting) wake();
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

  /** Waits until the endpoints of a service are others than those of a revision, at most until the signal aborts. */
  async changes(name: string, after: number, signal: AbortSignal): Promise<ServiceEndpoints> {
    let service = this.#services.get(name);
    if ((service?.revision ?? 0) === after && !signal.aborted) {
      if (service === undefined) {
        this.#services.set(name, service = { revision: 0, leases: new Map(), waiting: new Set() });
      }
      const { waiting } = service;
      await new Promise<void>((resolve) => {
        const wake = () => {
          signal.removeEventListener("abort", wake);
          waiting.delete(wake);
          resolve();
        };
        waiting.add(wake);
        signal.addEventListener("abort", wake);
      });
      const left = this.#services.get(name);
      if (left?.leases.size === 0 && left.waiting.size === 0) this.#services.delete(name);
    }
    return this.endpoints(name);
  }

  #get(c: Context, name: string): Response | Promise<Response> {
    if (!SERVICE_NAME.test(name)) return c.text("This is not the name of a service\n", 400);
    if (c.req.headers.get("accept")?.includes("text/event-stream")) {
      return c.sse(async (stream) => {
        const signal = AbortSignal.any([stream.signal, this.#closing.signal]);
        for (let revision = -1; !signal.aborted;) {
          const now = await this.changes(name, revision, signal);
          if (now.revision === revision) continue;
          revision = now.revision;
          await stream.send({ event: "endpoints", id: String(revision), data: now });
        }
      });
    }
    c.header("registry-instance", this.#instance);
    const after = c.query("after");
    if (after === undefined) return c.json(this.endpoints(name));
    const waitMs = Math.min(Number(c.query("waitMs") ?? 30_000), this.#limits.waitMs);
    if (!/^\d{1,16}$/.test(after) || !(waitMs >= 0)) {
      return c.text("after and waitMs are whole numbers\n", 400);
    }
    return this.#wait(c, name, Number(after), waitMs);
  }

  async #wait(c: Context, name: string, after: number, waitMs: number): Promise<Response> {
    const timeout = new AbortController();
    const timer = setTimeout(() => timeout.abort(), waitMs);
    const signal = AbortSignal.any([c.signal, this.#closing.signal, timeout.signal]);
    try {
      return c.json(await this.changes(name, after, signal));
    } finally {
      clearTimeout(timer);
    }
  }

  async #put(c: Context, name: string): Promise<Response> {
    try {
      const { ttlMs, ...endpoint } = await c.req.json();
      const lastsMs = this.register(name, endpoint, ttlMs);
      return c.json({ ttlMs: lastsMs, revision: this.endpoints(name).revision });
    } catch (error) {
      if (error instanceof RangeError) return c.text(`${error.message}\n`, 507);
      if (error instanceof TypeError || error instanceof SyntaxError) {
        return c.text(`${error.message}\n`, 400);
      }
      throw error;
    }
  }

  /** Ends the registry; requests that wait get the last list. */
  async close(): Promise<void> {
    this.#closing.abort();
    this.#deadlines.clear();
    await this.#server?.shutdown();
  }

  /** The same as {@linkcode RpcRegistry.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** Programs talk to a registry, web pages have no business here: neither those of other sites nor names that point to this machine. */
function refuseBrowsers(c: Context): Response | undefined {
  if (c.req.headers.has("origin")) return c.text("Web pages may not use the registry\n", 403);
  const local = c.info.localAddr;
  const host = c.req.headers.get("host") ?? "";
  const isLocal = local !== undefined && "hostname" in local && LOOPBACK.test(local.hostname);
  return isLocal && !LOOPBACK.test(host)
    ? c.text("This name is not served here\n", 421)
    : undefined;
}
