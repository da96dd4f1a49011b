/** Uses of the platform's API that must accept what we hand to a program, on every runtime. */
import { streamPair } from "../../_internal/net/byte_stream.ts";
import { App } from "../app.ts";
import type { Middleware } from "../context.ts";
import type { Handler } from "../handler.ts";
import { bodyLimit, cors, methodOverride, validate } from "../middleware/mod.ts";
import { serve, serveConnection } from "../server/mod.ts";

const BODY = "name=Ada";
const WHOLE = `POST kept ${BODY}`;
const AFTER_READING = "a copy after reading, which only the requests of serve() promise";

async function describe(request: Request): Promise<string> {
  return `${request.method} ${request.headers.get("x-note")} ${await request.text()}`;
}

/** Whether the server is to describe a request, which it has sent to itself. */
let isEchoing = false;

async function sendOn(request: Request): Promise<string> {
  isEchoing = true;
  return await (await fetch(request).finally(() => isEchoing = false)).text();
}

/** Each use, with what it gives for the platform's own request. */
const USES: Record<string, [use: (request: Request) => unknown, expected: string]> = {
  "new Request(request)": [(request) => describe(new Request(request)), WHOLE],
  "new Request(request, init)": [
    (request) => describe(new Request(request, { method: "PUT" })),
    `PUT kept ${BODY}`,
  ],
  "new Request(url, request)": [(request) => describe(new Request(request.url, request)), WHOLE],
  "fetch(request)": [sendOn, WHOLE],
  [AFTER_READING]: [
    async (request) => await request.text() && describe(new Request(request)),
    WHOLE,
  ],
  "a clone after reading": [async (it) => await it.text() && describe(it.clone()), WHOLE],
  "clone()": [async (request) => await describe(request.clone()) && describe(request), WHOLE],
  "a getter of the prototype": [(it) => Reflect.get(Request.prototype, "method", it), "POST"],
  "a method of the prototype": [(request) => Request.prototype.text.call(request), BODY],
  "its class": [
    (it) => [it instanceof Request, it.constructor === Request, String(it)],
    "true,true,[object Request]",
  ],
  "headers that were taken before the body": [(request) => {
    const { headers, body: _ } = request;
    headers.set("x-note", "changed");
    return headers === request.headers && describe(new Request(request));
  }, `POST changed ${BODY}`],
  "Headers": [({ headers }) => Headers.prototype.get.call(headers, "x-note"), "kept"],
  "AbortSignal": [({ signal }) => AbortSignal.any([signal]).aborted, "false"],
  "ReadableStream": [({ body }) => new Response(body!.tee()[0]).text(), BODY],
  "Blob": [async (request) => new Response(await request.blob()).text(), BODY],
  "FormData": [async (it) => FormData.prototype.get.call(await it.formData(), "name"), "Ada"],
};

type Respond = (request: Request) => Promise<Response>;

const appOf = (respond: Respond) => new App().all("/*", (c) => respond(c.req));

/** The ways in which a request reaches a program. */
const WAYS: Record<string, (respond: Respond) => Handler> = {
  "a plain handler": (respond) => respond,
  "c.req": (respond) => appOf(respond).fetch,
  "c.req.raw": (respond) => new App().all("/*", (c) => respond(c.req.raw)).fetch,
  "another server's request": (respond) => async (request) => {
    const { url, method, headers } = request;
    return appOf(respond).request(url, { method, headers, body: await request.text() });
  },
  "mount()": (respond) => new App().mount("/a", respond).mount("/", respond).fetch,
  "a mounted App": (respond) => new App().mount("/a", appOf(respond)).mount("/", respond).fetch,
  "cors()": (respond) => appOf(respond, new App().use(cors({ origin: "*" }))).fetch,
  "trustedProxies": (respond) => appOf(respond, new App({ trustedProxies: ["loopback"] })).fetch,
  "bodyLimit()": (respond) => appOf(respond, new App().use(bodyLimit({ maxBytes: 99 }))).fetch,
  "methodOverride()": (respond) => methodOverride(respond),
  "a compressed body": (respond) => appOf(respond).fetch,
  "onError": () => () => Promise.reject(new Error("on purpose")),
};

async function respond(request: Request): Promise<Response> {
  if (isEchoing) return new Response(await describe(request));
  try {
    return new Response(String(await USES[request.headers.get("x-use")!]![0](request)));
  } catch (error) {
    return new Response(String(error));
  }
}

const ABORT_TIMEOUT_MS = 30_000;

/** A client that leaves aborts the request, its copies, and a `fetch()` of it. */
async function abortFailures(): Promise<string[]> {
  const sentOn = Promise.withResolvers<void>();
  const ended = Promise.withResolvers<Response>();
  await using upstream = serve({ port: 0 }, () => {
    sentOn.resolve();
    return ended.promise;
  });

  const received = Promise.withResolvers<Request>();
  const [client, server] = streamPair();
  const served = serveConnection(server, {}, (request) => {
    received.resolve(request);
    return ended.promise;
  });
  const head = `GET / HTTP/1.1\r\nHost: 127.0.0.1:${upstream.port}\r\n\r\n`;
  await client.write(new TextEncoder().encode(head));

  const request = await received.promise;
  const earlyCopy = new Request(request);
  const fetching = fetch(request).then(() => false, () => true);
  await sentOn.promise;
  client.close();

  const giveUp = setTimeout(() => ended.resolve(new Response()), ABORT_TIMEOUT_MS);
  const aborted = {
    "fetch(request)": await fetching,
    "the request": AbortSignal.any([request.signal]).aborted,
    "an earlier copy": earlyCopy.signal.aborted,
    "a later copy": new Request(request).signal.aborted,
  };
  clearTimeout(giveUp);
  ended.resolve(new Response());
  await served;
  return Object.entries(aborted).flatMap(([name, is]) => is ? [] : `${name} is not aborted`);
}

/** Our own code, and a handler under `lazyRequests`, do without the platform's request. */
async function lazinessFailures(): Promise<string[]> {
  let isBuilt = false;
  // Building the platform's request replaces the headers of the lazy one.
  const watch: Middleware = async (c, next) => {
    const { headers } = c.lazyReq;
    await next();
    isBuilt ||= headers !== c.lazyReq.headers;
  };
  const inner = new App().use(watch)
    .post("/own", validate({ json: (value) => value }, (c, { json }) => c.json(json)))
    .post("/clone", async (c) => c.text(await new Request(c.req.clone()).text()));
  const app = new App().use(watch, cors({ origin: "*" })).mount("/a", inner);

  const cases = [
    { path: "/a/own", lazyRequests: false },
    { path: "/a/clone", lazyRequests: true },
  ];
  const init = { method: "POST", headers: { "content-type": "application/json" }, body: "[1]" };
  const failures: string[] = [];
  for (const { path, lazyRequests } of cases) {
    isBuilt = false;
    await using server = serve({ port: 0, lazyRequests }, app);
    const result = await (await fetch(server.url + path, init)).text();
    if (result !== init.body) failures.push(`${path}: ${result}`);
    if (isBuilt) failures.push(`${path} has built the platform's request`);
  }
  return failures;
}

/** Runs every use in every way, and returns a line for each wrong result. */
export async function standInFailures(): Promise<string[]> {
  const packing = new Blob([BODY]).stream().pipeThrough(new CompressionStream("gzip"));
  const packed = await new Response(packing).arrayBuffer();

  const failures: string[] = [];
  for (const [way, handlerOf] of Object.entries(WAYS)) {
    const isPacked = way === "a compressed body";
    const keepsRequest = way !== "another server's request" && way !== "bodyLimit()";
    const onError = (_: unknown, request: Request) => respond(request);
    await using server = serve({ port: 0, onError }, handlerOf(respond));
    for (const [name, [, expected]] of Object.entries(USES)) {
      if (name === AFTER_READING && !keepsRequest) continue;
      const headers = {
        "x-use": name,
        "x-note": "kept",
        "content-type": "application/x-www-form-urlencoded",
        ...isPacked && { "content-encoding": "gzip" },
      };
      const init = { method: "POST", headers, body: isPacked ? packed : BODY };
      const result = await (await fetch(`${server.url}/a/b`, init)).text();
      if (result !== expected) failures.push(`${way}, ${name}: ${result}`);
    }
  }
  return [...failures, ...await abortFailures(), ...await lazinessFailures()];
}
