import { Mutex } from "../../_internal/sync/mutex.ts";
import { systemClock } from "../../_internal/time.ts";
import { type ConnectionInfo, HttpError, pathOf, TrustedProxies } from "../internal.ts";
import { HttpCache } from "./_cache.ts";
import { Call, placeOf } from "./_call.ts";
import { Environment } from "./_environment.ts";
import { ProxyMetrics } from "./_metrics.ts";
import { respond } from "./_respond.ts";
import { NoUpstreamError, type Route } from "./_route.ts";
import { RouteTable } from "./_route_table.ts";
import { checkProxyOptions } from "./_settings.ts";
import { OVERLOAD_CODES } from "./_upstream.ts";
import type { ReverseProxyOptions } from "./options.ts";
import type { ReverseProxyStats } from "./stats.ts";
import {
  HttpClientError,
  type IncomingResponse,
  type OutgoingRequest,
} from "../http_client/internal.ts";
import { ownHandler } from "../../_internal/net/request_stand_in.ts";

export * from "./options.ts";
export * from "./stats.ts";

/**
 * A reverse proxy and load balancer, as a handler: it can be combined with middleware and other
 * routes. Bodies, trailers and WebSockets stream both ways, to upstreams that speak HTTP/1.1 or
 * HTTP/2.
 *
 * Its own responses are 404 where no route matches, 502 for an upstream that fails, 503 where none is
 * available and 504 for one that takes too long.
 *
 * @example
 * ```ts
 * import { ReverseProxy, serve } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * await using a = serve({ port: 0 }, () => new Response("a"));
 * await using b = serve({ port: 0 }, () => new Response("b"));
 * await using proxy = await ReverseProxy.start({ upstreams: [a.url, b.url] });
 * await using server = serve({ port: 0 }, proxy);
 *
 * assertEquals(await (await fetch(server.url)).text(), "a");
 * assertEquals(await (await fetch(server.url)).text(), "b");
 * ```
 *
 * @category Reverse proxy
 */
export class ReverseProxy implements AsyncDisposable {
  readonly #environment: Environment;
  readonly #metrics: ProxyMetrics | undefined;
  #table = new RouteTable();
  #trusted: TrustedProxies | undefined;
  #cache: HttpCache | undefined;
  readonly #reloads = new Mutex();
  #isClosed = false;

  private constructor(options: ReverseProxyOptions) {
    this.#environment = new Environment(options);
    this.#metrics = options.metrics && new ProxyMetrics(options.metrics, () => this.stats());
    ownHandler(this.fetch);
  }

  /**
   * Checks options without looking up a name or opening a connection.
   *
   * @throws {TypeError | RangeError} As {@linkcode start} does.
   */
  static check(options: ReverseProxyOptions): void {
    const { metrics: _, ...rest } = checkProxyOptions(options);
    new ReverseProxy(rest).#prepare(rest);
  }

  /**
   * Looks up the upstreams' names and begins their health checks.
   *
   * @throws {TypeError} If an option is unknown or invalid.
   * @throws {RangeError} If a number is out of range.
   */
  static async start(options: ReverseProxyOptions): Promise<ReverseProxy> {
    const proxy = new ReverseProxy(checkProxyOptions(options));
    await proxy.reload(options);
    return proxy;
  }

  /** Forwards a request. It is bound to the proxy, so it can be passed as a callback. */
  readonly fetch = async (request: Request, info: ConnectionInfo): Promise<Response> => {
    this.#environment.counts.requests++;
    const startMs = this.#metrics === undefined ? 0 : systemClock.monotonic();
    const table = this.#table;
    let call: Call | undefined;
    let route: Route | undefined;
    let response: Response;
    try {
      call = new Call(request, info, this.#trusted);
      route = table.routeOf(call);
      if (route === undefined) throw new HttpError(this.#isClosed ? 503 : 404);
      response = route.layers === undefined && route.local === undefined
        ? this.#respond(call, route, await this.#forward(call, route))
        : await this.#serveInLayers(call, route);
    } catch (error) {
      const changes = route?.settings.responseHeaders ?? table.responseHeaders;
      response = changes.applyTo(this.#refusalFor(error, request).toResponse(), call);
    }
    this.#metrics?.observe(route?.name, request.method, response, startMs);
    return response;
  };

  #respond(call: Call, route: Route, response: IncomingResponse): Response {
    const redirect = route.redirectToFolder(call, response);
    if (redirect !== undefined) return redirect;

    const fields = route.responseFields(call, response.fields);
    return respond(response, fields, call.info, call.usesCache);
  }

  #serveInLayers(call: Call, route: Route): Promise<Response> {
    const { local, layers, settings: { responseHeaders } } = route;
    const serve = async () =>
      local === undefined
        ? this.#respond(call, route, await this.#forward(call, route))
        : responseHeaders.applyTo(await local(call), call);
    const refuse = (error: unknown) =>
      responseHeaders.applyTo(this.#refusalFor(error, call.request).toResponse(), call);
    return layers === undefined ? serve() : layers(call, serve, refuse);
  }

  #forward(call: Call, route: Route): Promise<IncomingResponse> {
    const { replayBytes, requestHeaders, cache: rules } = route.settings;
    const asked = route.askedPath(call);
    const path = route.upstreamPath(asked);
    const send = (body: OutgoingRequest["body"]): Promise<IncomingResponse> => {
      const request = call.outgoing(path, requestHeaders, body);
      if (rules === undefined || this.#cache === undefined) return route.forward(call, request);
      call.usesCache = true;
      return this.#cache.fetch({
        // The route may pass on the user's name in place of `Authorization`.
        url: call.urlWith(asked) + (call.user === undefined ? "" : `#${call.user}`),
        request,
        forward: (request) => route.forward(call, request),
        ttlMs: rules.ttlMs,
        isBypassing: rules.bypassCookies?.some((name) => call.key(`cookie:${name}`) !== undefined),
      });
    };
    return call.body(replayBytes, requestHeaders)?.then(send) ?? send(undefined);
  }

  #refusalFor(error: unknown, { method, url, signal }: Request): HttpError {
    if (error instanceof HttpError) return error;
    // For the access log: nobody reads it.
    if (signal.aborted) return new HttpError(499);
    if (!(error instanceof HttpClientError || error instanceof NoUpstreamError)) throw error;
    this.#environment.counts.failures++;
    this.#environment.log("error", "request was not forwarded", {
      method,
      path: pathOf(url),
      reason: error.message,
    });
    if (error instanceof HttpClientError && !OVERLOAD_CODES.includes(error.code)) {
      return new HttpError(error.code.endsWith("timeout") ? 504 : 502);
    }
    return new HttpError(503, undefined, { headers: { "retry-after": "1" } });
  }

  /**
   * Replaces the options, except `log`, `metrics`, `resolve`, `dial` and `onActive`. Requests and
   * tunnels in flight continue, and their retries go to the new upstreams. Upstreams that remain
   * keep their health and connections. The cache and rate limits stay unless their options change.
   *
   * @throws {TypeError | RangeError} As {@linkcode start} does; the current options then remain in
   * effect.
   */
  reload(options: ReverseProxyOptions): Promise<void> {
    return this.#reloads.run(() => this.#apply(options));
  }

  #prepare(options: ReverseProxyOptions) {
    options = checkProxyOptions(options);
    const table = this.#table.successor(options, this.#environment);
    const trusted = options.trustedProxies && new TrustedProxies(options.trustedProxies);
    const cache = options.cache
      ? new HttpCache(
        options.cache === true ? {} : options.cache,
        () => this.#environment.clock.now(),
      )
      : undefined;
    return { table, trusted, cache };
  }

  async #apply(options: ReverseProxyOptions): Promise<void> {
    if (this.#isClosed) throw new TypeError("Cannot reload a proxy that is closed");
    const { table, trusted, cache } = this.#prepare(options);
    await Promise.all(
      table.routes.map(({ name, upstreams }) =>
        upstreams.refresh(this.#table.named(name)?.upstreams.members ?? [])
      ),
    );
    this.#replaceTable(table);
    this.#trusted = trusted;
    if (JSON.stringify(cache?.options) !== JSON.stringify(this.#cache?.options)) {
      this.#cache = cache;
    }
  }

  #replaceTable(table: RouteTable): void {
    for (const { name, upstreams } of this.#table.routes) {
      upstreams.retire(table.named(name)?.upstreams);
    }
    this.#table = table;
  }

  /** Drops the cached responses whose URL, as clients ask for it, starts with a prefix; by default all. */
  purge(prefix = ""): void {
    this.#cache?.purge(prefix);
  }

  /**
   * Drops the cached responses of a route, for all of its hosts.
   *
   * @param name As in {@linkcode stats}: its first host and its path, such as `shop.example.com/api`.
   * @returns Whether there is such a route.
   */
  purgeRoute(name: string): boolean {
    const route = this.#table.named(name);
    if (route !== undefined) {
      this.#cache?.purge((url) => this.#table.find(...placeOf(url)) === route);
    }
    return route !== undefined;
  }

  /** Counts so far, and the state of each upstream. */
  stats(): ReverseProxyStats {
    const routes = this.#table.routes.map((
      { name, settings: { balance }, upstreams: { members } },
    ) => (
      { name, balance, upstreams: members.map((member) => member.stats()) }
    ));
    return { ...this.#environment.counts, routes, cache: this.#cache?.stats() };
  }

  /**
   * Ends health checks and pooled connections. Requests in flight fail, so shut the server down
   * first.
   */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#reloads.run(() => {});
    this.#replaceTable(new RouteTable());
    this.#metrics?.close();
    await this.#environment.close();
  }

  /** The same as `close()`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
