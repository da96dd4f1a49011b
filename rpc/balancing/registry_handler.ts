/** The registry's HTTP interface: its guards, its routes, and the two ways to wait for a change. */
import { Secrets } from "../../_internal/net/secret.ts";
import { SiteGuard } from "../../_internal/net/site_guard.ts";
import { type Clock, timeoutSignal } from "../../_internal/time.ts";
import { readTraceContext } from "../../_internal/trace/trace_context.ts";
import { activeSpan, inServerSpan, type Tracer } from "../../_internal/trace/tracer.ts";
import { connectionOf } from "../../web/server/arrival/internal.ts";
import type { Endpoint } from "../endpoint.ts";
import type { RpcRegistryLimits, ServiceEndpoints } from "../registry.ts";
import type { RequestConnection } from "../request_connection.ts";
import { bearerRefusal, readBody, tooLarge } from "./_registry_request.ts";
import { withSenderHost } from "./wildcard_host.ts";

export const SERVICE_NAME = /^[\w.$-]{1,255}$/;

const DEFAULT_WAIT_MS = 30_000;
/** The silence after which an event stream gets a comment, so that proxies keep it open. */
const KEEP_ALIVE_MS = 15_000;
const LIST_METHODS = "GET, HEAD, OPTIONS";
const SERVICE_METHODS = "GET, HEAD, PUT, DELETE, OPTIONS";
const EVENT_HEADERS = {
  "content-type": "text/event-stream; charset=utf-8",
  "cache-control": "no-cache, no-transform",
  "x-accel-buffering": "no",
};

/** The leases behind a {@linkcode RegistryHandler}. */
export interface Leases {
  services(): Record<string, Endpoint[]>;
  endpoints(name: string): ServiceEndpoints;
  changes(name: string, after: number, signal: AbortSignal): Promise<ServiceEndpoints>;
  /** Adds or renews a lease, and returns how long it lasts. `sentUrl` may have a wildcard host. */
  register(name: string, endpoint: Endpoint, ttlMs: number | undefined, sentUrl: string): number;
  /** Removes the one endpoint that is listed with this URL. */
  remove(name: string, url: string): boolean;
}

/** The settings of a {@linkcode RegistryHandler}. */
export interface RegistryHandlerOptions {
  password: string | undefined;
  limits: RpcRegistryLimits;
  clock: Clock;
  tracer: Tracer | undefined;
  /** Ends the requests that wait. */
  closing: AbortSignal;
}

function refuse(status: number, reason: string): Response {
  return new Response(`${reason}\n`, { status });
}

/** Answers a method that a path has no route for. */
function allowOnly(allow: string, method: string): Response {
  const headers = { allow };
  if (method === "OPTIONS") return new Response(null, { status: 204, headers });
  return new Response("Method Not Allowed", { status: 405, headers });
}

/** Returns a path's decoded segments, or nothing if an escape is malformed. */
function segmentsOf(path: string): string[] | undefined {
  try {
    return path.split(/\/+/).slice(1).map(decodeURIComponent);
  } catch {
    return undefined;
  }
}

/** Serves the requests that `RpcRegistry` documents. */
export class RegistryHandler {
  readonly #leases: Leases;
  readonly #options: RegistryHandlerOptions;
  readonly #secrets: Secrets;
  readonly #sites = new SiteGuard({ browsers: "refused" });
  /** Tells clients that the registry has restarted, and may not know all endpoints yet. */
  readonly #instance = crypto.randomUUID();

  constructor(leases: Leases, options: RegistryHandlerOptions) {
    this.#leases = leases;
    this.#options = options;
    this.#secrets = new Secrets(options.password);
  }

  async respond(request: Request, info: RequestConnection | undefined): Promise<Response> {
    const { tracer } = this.#options;
    const { method } = request;
    const connection = connectionOf(request, info, undefined);
    const handle = () => this.#refusalOf(request, connection) ?? this.#route(request, connection);

    // A server that the registry is mounted in may have started a span already.
    const caller = activeSpan() ?? readTraceContext(request.headers);
    if (tracer === undefined && caller === activeSpan()) return await handle();
    return await inServerSpan(tracer, caller, method, { "http.request.method": method }, handle);
  }

  #refusalOf(request: Request, connection: RequestConnection): Response | undefined {
    const refusal = this.#sites.refuse(request, connection) ??
      bearerRefusal(this.#secrets, request);
    if (refusal !== undefined) return refusal;

    const sizeBytes = Number(request.headers.get("content-length"));
    return sizeBytes > this.#options.limits.endpointBytes ? tooLarge() : undefined;
  }

  #route(request: Request, connection: RequestConnection): Response | Promise<Response> {
    const { pathname, searchParams: query } = new URL(request.url);
    const segments = segmentsOf(pathname);
    if (segments === undefined) return new Response("Malformed path", { status: 400 });

    const [root, name] = segments;
    if (root !== "services" || name === "" || segments.length > 2) {
      return new Response("Not Found", { status: 404 });
    }

    const { method } = request;
    const isRead = method === "GET" || method === "HEAD";
    if (name === undefined) {
      return isRead ? Response.json(this.#leases.services()) : allowOnly(LIST_METHODS, method);
    }
    if (isRead) return this.#get(name, query, request, connection);
    if (method === "PUT") return this.#put(name, request, connection);
    if (method === "DELETE") return this.#delete(name, query.get("url") ?? "", connection);
    return allowOnly(SERVICE_METHODS, method);
  }

  async #get(
    name: string,
    query: URLSearchParams,
    request: Request,
    connection: RequestConnection,
  ): Promise<Response> {
    if (!SERVICE_NAME.test(name)) return refuse(400, "This is not the name of a service");

    if (request.headers.get("accept")?.includes("text/event-stream")) {
      const ends = connection.closing ? [request.signal, connection.closing] : [request.signal];
      return new Response(this.#events(name, ends), { headers: EVENT_HEADERS });
    }

    const response = await this.#poll(name, query, request);
    response.headers.set("registry-instance", this.#instance);
    return response;
  }

  async #poll(name: string, query: URLSearchParams, request: Request): Promise<Response> {
    const after = query.get("after");
    if (after === null) return Response.json(this.#leases.endpoints(name));

    const askedMs = Number(query.get("waitMs") ?? DEFAULT_WAIT_MS);
    const waitMs = Math.min(askedMs, this.#options.limits.waitMs);
    if (!/^\d{1,16}$/.test(after) || !(waitMs >= 0)) {
      return refuse(400, "after and waitMs are whole numbers");
    }
    return Response.json(await this.#wait(name, Number(after), waitMs, [request.signal]));
  }

  async #wait(
    name: string,
    after: number,
    waitMs: number,
    ends: readonly AbortSignal[],
  ): Promise<ServiceEndpoints> {
    const { clock, closing } = this.#options;
    using timeout = timeoutSignal(waitMs, clock);
    const signal = AbortSignal.any([...ends, closing, timeout.signal]);
    return await this.#leases.changes(name, after, signal);
  }

  /** Sends the endpoints, and again after each change. A slow reader gets only the latest list. */
  #events(name: string, ends: readonly AbortSignal[]): ReadableStream<Uint8Array> {
    const cancelled = new AbortController();
    const encoder = new TextEncoder();
    let revision = -1;

    const pull = async (controller: ReadableStreamDefaultController<Uint8Array>) => {
      const now = await this.#wait(name, revision, KEEP_ALIVE_MS, [...ends, cancelled.signal]);
      if (cancelled.signal.aborted) return;

      const hasEnded = this.#options.closing.aborted || ends.some((end) => end.aborted);
      if (now.revision !== revision) {
        revision = now.revision;
        const event = `event: endpoints\nid: ${revision}\ndata: ${JSON.stringify(now)}\n\n`;
        controller.enqueue(encoder.encode(event));
      } else if (!hasEnded) controller.enqueue(encoder.encode(":\n\n"));
      if (hasEnded) controller.close();
    };
    return new ReadableStream({ pull, cancel: () => cancelled.abort() }, { highWaterMark: 0 });
  }

  async #put(name: string, request: Request, connection: RequestConnection): Promise<Response> {
    try {
      const body = await readBody(request, this.#options.limits.endpointBytes);
      if (typeof body !== "string") return body;

      const { ttlMs, ...endpoint } = JSON.parse(body);
      const { url } = endpoint;
      if (typeof url === "string") endpoint.url = withSenderHost(url, connection.remoteAddr);
      const lastsMs = this.#leases.register(name, endpoint, ttlMs, url);
      return Response.json({ ttlMs: lastsMs, revision: this.#leases.endpoints(name).revision });
    } catch (error) {
      if (error instanceof RangeError) return refuse(507, error.message);
      if (error instanceof TypeError || error instanceof SyntaxError) {
        return refuse(400, error.message);
      }
      throw error;
    }
  }

  #delete(name: string, url: string, connection: RequestConnection): Response {
    try {
      // Other machines may have registered the same URL, and a server that leaves must not remove them.
      const isRemoved = this.#leases.remove(name, url) ||
        this.#leases.remove(name, withSenderHost(url, connection.remoteAddr));
      if (!isRemoved) return refuse(404, "There is no such endpoint");
      return new Response(null, { status: 204 });
    } catch (error) {
      if (error instanceof TypeError) return refuse(400, error.message);
      throw error;
    }
  }
}
