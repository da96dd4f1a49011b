/** Redirects `fetch()`, `WebSocket` and their kin, which go through neither `Deno.connect()` nor `node:net`. */
import { wrapConstructor, wrapMethod } from "../wrappers.ts";
import { bareHost } from "./hosts.ts";
import type { Address, Router } from "./router.ts";

const WEB_PROTOCOL = /^(?:http|ws)s?:$/;
const REDIRECT_STATUSES = [301, 302, 303, 307, 308];
/** The limit of the Fetch standard. */
const MAX_REDIRECTS = 20;

type Init = RequestInit & { client?: Deno.HttpClient };
type HostOptions = Pick<Init, "headers" | "client">;

/** The options of each client that the program has created. */
const clientOptions = new WeakMap<object, Deno.CreateHttpClientOptions>();

function isSecure({ protocol }: URL): boolean {
  return protocol === "https:" || protocol === "wss:";
}

export function addressOf(url: URL): Address {
  const port = Number(url.port) || (isSecure(url) ? 443 : 80);
  return { host: bareHost(url.hostname), port };
}

export function withAddress(url: URL, { host, port }: Address): string {
  const changed = new URL(url);
  changed.host = `${host.includes(":") ? `[${host}]` : host}:${port}`;
  return changed.href;
}

function parseUrl(input: unknown): URL | undefined {
  const url = URL.parse(input instanceof Request ? input.url : String(input));
  return url !== null && WEB_PROTOCOL.test(url.protocol) ? url : undefined;
}

function withValues<Holder extends object>(holder: Holder, values: object): Holder {
  for (const [name, value] of Object.entries(values)) {
    Object.defineProperty(holder, name, { value, configurable: true });
  }
  return holder;
}

/** Makes a response and its clones show where the program has sent the request. */
function withUrl(response: Response, url: string, redirected: boolean): Response {
  const clone = () => withUrl(Response.prototype.clone.call(response), url, redirected);
  Object.defineProperty(response, "clone", { value: clone, configurable: true, writable: true });
  return withValues(response, { url, redirected });
}

/** Returns the options that repeat a request at another URL. */
async function optionsOf(input: unknown, init: Init | undefined): Promise<Init> {
  if (!(input instanceof Request)) return init ?? {};

  const request = new Request(input, init);
  const { method, headers, redirect, signal } = request;
  // As a stream, the body would lose its length, which S3 demands.
  const body = init?.body ?? (request.body && await request.arrayBuffer());
  return { ...init, method, headers, redirect, signal, body };
}

/** Returns the options for the request that follows a redirect, by the rules of the Fetch standard. */
function optionsAfter(status: number, init: Init, isSameOrigin: boolean): Init {
  const headers = new Headers(init.headers);
  if (!isSameOrigin) { for (const name of ["authorization", "cookie"]) headers.delete(name); }

  const method = init.method?.toUpperCase() ?? "GET";
  const becomesGet = status === 303 ? method !== "HEAD" : status <= 302 && method === "POST";
  if (!becomesGet) return { ...init, headers };

  for (const name of ["encoding", "language", "location", "type"]) {
    headers.delete(`content-${name}`);
  }
  return { ...init, headers, method: "GET", body: null };
}

/** Starts a request that keeps the `Host` that was written, which a signature may cover. */
function keepingHost<Result>(
  url: URL,
  given: HostOptions,
  start: (options: HostOptions) => Result,
): Result {
  const options = given.client ? clientOptions.get(given.client) : {};
  if (options === undefined) return start({});

  const headers = new Headers(given.headers);
  if (!options.allowHost || !headers.has("host")) headers.set("host", url.host);
  if (options.allowHost) return start({ headers });

  // The request holds on to what it needs of the client.
  const client = Deno.createHttpClient({ ...options, allowHost: true });
  try {
    return start({ headers, client });
  } finally {
    client.close();
  }
}

/** Returns the second argument of `new WebSocket()` as options, which Deno accepts as well. */
function socketOptionsOf(given: unknown): HostOptions & { protocols?: unknown } {
  if (given === undefined || given === null) return {};
  if (typeof given !== "object") return { protocols: [given] };
  return Symbol.iterator in given ? { protocols: given } : given;
}

function redirectFetch(router: Router): void {
  const { fetch } = globalThis;

  function send(url: URL, target: Address | undefined, init: Init): Promise<Response> {
    if (target === undefined) return fetch(url, init);
    return keepingHost(
      url,
      init,
      (added) => fetch(withAddress(url, target), { ...init, ...added }),
    );
  }

  function route(url: URL): Address | undefined | Promise<Address | undefined> {
    const address = addressOf(url);
    return router.needsLookup(address)
      ? router.routeName(address, isSecure(url))
      : router.route(address, isSecure(url));
  }

  /** Follows redirects itself, since they may name the port that was written. */
  async function sendAll(url: URL, target: Address | undefined, init: Init): Promise<Response> {
    const follows = (init.redirect ?? "follow") === "follow";

    for (let count = 0; count <= MAX_REDIRECTS; count++) {
      const response = await send(url, target, follows ? { ...init, redirect: "manual" } : init);
      const location = response.headers.get("location");
      if (!follows || location === null || !REDIRECT_STATUSES.includes(response.status)) {
        return withUrl(response, url.href.replace(/#.*/, ""), count > 0);
      }

      await response.body?.cancel();
      const next = parseUrl(new URL(location, url));
      if (next === undefined) throw new TypeError(`Cannot follow the redirect to ${location}`);
      init = optionsAfter(response.status, init, next.origin === url.origin);
      url = next;
      target = await route(url);
    }
    throw new TypeError(`Cannot follow more than ${MAX_REDIRECTS} redirects`);
  }

  wrapMethod(globalThis, "fetch", (original) => async (...args) => {
    const [input, init] = args;
    const url = parseUrl(input);
    const routing = url && route(url);
    const target = routing instanceof Promise ? await routing : routing;
    if (target === undefined) return await original(...args);
    return await sendAll(url!, target, await optionsOf(input, init as Init | undefined));
  });
}

export function redirectRequests(router: Router): void {
  wrapMethod(Deno, "createHttpClient", (create) => (options) => {
    const client = create(options) as Deno.HttpClient;
    clientOptions.set(client, { ...options as Deno.CreateHttpClientOptions });
    return client;
  });
  redirectFetch(router);

  for (const name of ["WebSocket", "WebSocketStream", "EventSource"]) {
    wrapConstructor(globalThis, name, ([input, ...rest], construct) => {
      const url = parseUrl(input);
      const target = url && router.route(addressOf(url), isSecure(url));
      if (target === undefined) return construct([input, ...rest]);

      const href = withAddress(url!, target);
      const options = socketOptionsOf(rest[0]);
      const client = (name === "WebSocket"
        ? keepingHost(url!, options, (added) =>
          construct([href, { ...options, ...added }]))
        : construct([href, ...rest])) as { url: string };
      // A WebSocket has changed `http:` to `ws:`.
      return withValues(client, { url: withAddress(new URL(client.url), addressOf(url!)) });
    });
  }
}
