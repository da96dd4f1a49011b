/** One route: which requests are its own, how they are rewritten, and the attempts to forward them. */
import { HttpError, mountPrefixOf, unawaited } from "../internal.ts";
import {
  discard,
  type Field,
  fieldValue,
  HttpClientError,
  type IncomingResponse,
  isRepeatable,
  type OutgoingRequest,
} from "../http_client/internal.ts";
import type { Call } from "./_call.ts";
import type { Environment } from "./_environment.ts";
import { type Layers, layersOf } from "./_layers.ts";
import { type LocalHandler, localHandlerOf } from "./_local.ts";
import type { SharedGuards } from "./_guards.ts";
import { type RouteSettings, TARGET } from "./_settings.ts";
import type { Upstream } from "./_upstream.ts";
import { UpstreamGroup } from "./_upstream_group.ts";

/** Two dots that some servers take for a segment, once they have decoded the path. */
const HIDDEN_PARENT = /(?:\/|%2f|%5c)\.\.(?:$|[/;]|%2f|%5c)/i;

/** The same in a path that is not normalised, where a dot may be encoded and a backslash raw. */
const RAW_PARENT = /(?:[/\\]|%2f|%5c)(?:\.|%2e){2}(?:$|[/\\;]|%2f|%5c)/i;

/** No upstream could be tried. */
export class NoUpstreamError extends Error {}

export function isBelow(path: string, prefix: string): boolean {
  return path.startsWith(prefix) && "/?#".includes(path.charAt(prefix.length));
}

function replacePrefix(path: string, prefix: string, replacement: string): string {
  return (replacement + path.slice(prefix.length)).replace(/^[/\\]*/, "/");
}

export class Route {
  readonly name: string;
  readonly settings: RouteSettings;
  readonly upstreams: UpstreamGroup;
  /** Present if the route responds itself. */
  readonly local: LocalHandler | undefined;
  /** Present if the route has a rate limit, a login or compression. */
  readonly layers: Layers | undefined;
  readonly #environment: Environment;

  constructor(settings: RouteSettings, environment: Environment, guards: SharedGuards) {
    this.name = settings.name;
    this.local = localHandlerOf(settings);
    this.layers = layersOf(settings, guards);
    this.settings = settings;
    this.upstreams = new UpstreamGroup(settings, environment);
    this.#environment = environment;
  }

  /**
   * The client's path, in the form that this route passes on.
   *
   * @throws {HttpError} 400 if only its normal form is within the route.
   */
  askedPath({ path, rawPath }: Call): string {
    const { path: prefix, rewrite, preservePath } = this.settings;
    if (!preservePath) return path;
    const isAmbiguous = !isBelow(rawPath, prefix) ||
      ((prefix || rewrite) && RAW_PARENT.test(rawPath));
    if (isAmbiguous) throw new HttpError(400, "Ambiguous path");
    return rawPath;
  }

  /** @throws {HttpError} 400 if an upstream could read the path as one outside of the route. */
  upstreamPath(path: string): string {
    const { path: prefix, rewrite } = this.settings;
    if ((prefix || rewrite) && HIDDEN_PARENT.test(path)) throw new HttpError(400, "Ambiguous path");
    if (rewrite === undefined) return path;
    const rewritten = typeof rewrite === "string"
      ? replacePrefix(path, prefix, rewrite)
      : unawaited(rewrite(path));
    if (TARGET.test(rewritten)) return rewritten;
    throw new TypeError("rewrite() must return a percent-encoded path that starts with a slash");
  }

  /** Redirects an upstream's index page to the path with a slash, where its relative links work. */
  redirectToFolder(call: Call, response: IncomingResponse): Response | undefined {
    const { path, rewrite, responseHeaders } = this.settings;
    if (rewrite !== "" || call.path !== path || response.status !== 200) return undefined;

    const { method } = call.request;
    const isPage = /^text\/html\b/i.test(fieldValue(response.fields, "content-type") ?? "");
    if (!isPage || (method !== "GET" && method !== "HEAD")) return undefined;

    discard(response);
    const location = `.${path.slice(path.lastIndexOf("/"))}/${call.query}`;
    return responseHeaders.applyTo(
      new Response(null, { status: 301, headers: { location } }),
      call,
    );
  }

  /** Tries one upstream after another, as long as that is safe. */
  async forward(call: Call, request: OutgoingRequest): Promise<IncomingResponse> {
    const { retries, failureStatuses } = this.settings;
    const key = this.#keyOf(call);
    const tried: Upstream[] = [];
    let upstream = this.upstreams.pick(key, tried);
    if (upstream === undefined) throw new NoUpstreamError("No upstream is available");
    for (;; this.#environment.counts.retries++) {
      const mayRetry: boolean = tried.push(upstream) <= retries;
      try {
        const response: IncomingResponse = await upstream.send(request);
        call.upstreamId = upstream.id;
        const isRetried: boolean = mayRetry && failureStatuses.includes(response.status) &&
          isRepeatable(request);
        upstream = isRetried ? this.upstreams.pick(key, tried) : undefined;
        if (upstream === undefined) return response;
        discard(response);
      } catch (error) {
        if (!mayRetry || !(error instanceof HttpClientError)) throw error;
        if (!error.unprocessed && !isRepeatable(request)) throw error;
        // A stream that crossed a GOAWAY can go to the same server, on a new connection.
        const wasRefused = error.unprocessed && error.code === "connection_lost";
        upstream = this.upstreams.pick(key, wasRefused ? [] : tried);
        if (upstream === undefined) throw error;
      }
    }
  }

  #keyOf(call: Call): string | undefined {
    const { balance, hashKey, stickyCookie } = this.settings;
    if (balance !== "sticky" && balance !== "consistent-hash") return undefined;
    return call.key(balance === "sticky" ? `cookie:${stickyCookie}` : hashKey);
  }

  /** The fields for the client. They are made behind the cache, which must not keep the cookie. */
  responseFields(call: Call, received: readonly Field[]): readonly Field[] {
    const { balance, stickyCookie, path, rewrite, responseHeaders } = this.settings;
    const mount = mountPrefixOf(call.request);
    const fields = responseHeaders.apply(
      typeof rewrite === "string" || mount !== ""
        ? received.map((field) => this.#relocated(field, mount, call))
        : received,
      call,
    );
    const id = call.upstreamId;
    if (balance !== "sticky" || id === undefined || id === this.#keyOf(call)) return fields;
    const scope = path === "" || mount.includes(";") ? "/" : mount + path;
    const cookie = `${stickyCookie}=${id}; Path=${scope}; HttpOnly; SameSite=Lax`;
    return [...fields, ["set-cookie", call.scheme === "https" ? `${cookie}; Secure` : cookie]];
  }

  /** Undoes the rewrite and the mount in a `Location` on the client's host. */
  #relocated(field: Field, mount: string, { host }: Call): Field {
    if (field[0] !== "location") return field;
    const [, origin = "", named = host, given = ""] = /^((?:https?:)?\/\/([^/]*))?(.*)$/.exec(
      field[1],
    )!;
    if (named !== host || given[0] !== "/") return field;
    const { rewrite, path: prefix } = this.settings;
    const path = typeof rewrite === "string" && isBelow(given, rewrite)
      ? replacePrefix(given, rewrite, prefix)
      : given;
    // An upstream that knows its public prefix has added it already.
    return ["location", origin + (isBelow(path, mount) ? path : mount + path)];
  }
}
