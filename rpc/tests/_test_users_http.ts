// @ts-nocheck: tests need no type annotations
/** The HTTP servers and clients of the test of several users. */
import { Buffer } from "node:buffer";
import { gunzipSync } from "node:zlib";
import { createApp, JWT, MIDDLEWARE, RESPONSES, STREAMS } from "./_test_users_app.ts";

const LOCAL = { remoteAddr: { transport: "tcp", hostname: "127.0.0.1", port: 0 } };
const HANDSHAKE = {
  upgrade: "websocket",
  "sec-websocket-version": "13",
  "sec-websocket-key": "AAAAAAAAAAAAAAAAAAAAAA==",
};
const EMPTY_TEXT_FRAME = Uint8Array.of(0x81, 0x80, 0, 0, 0, 0);
/** Random, timed, or shared by design: only the number of their values is compared. */
const VARYING = ["date", "x-request-id", "server-timing", "ratelimit", "traceresponse"];
/** For a stream, these depend on how much of it was there at once. */
const FRAMING = ["content-length", "content-encoding", "transfer-encoding", "etag"];

const PATIENT = { port: 0, log() {}, shutdownTimeoutMs: 120_000, handlerGraceMs: 120_000 };

function pooled({ web }, url, closeServer, options) {
  const client = new web.HttpClient(options);
  return {
    request: (path, init) => client.request(url + path, init),
    close: () => client.close().then(closeServer),
  };
}

function served(library, handler, serverOptions, clientOptions) {
  const server = library.web.serve({ ...PATIENT, ...serverOptions }, handler);
  const client = pooled(library, server.url, () => server.close(), clientOptions);
  return { ...client, shutDown: () => server.close() };
}

const PROTOCOLS = {
  "HTTP/1": served,
  "HTTP/1 behind a wrapper": (library, handler) => served(library, (request) => handler(request)),
  "HTTP/2": (library, handler) =>
    served(library, handler, { http2: library.http2.http2() }, { http2: true }),

  "HTTP/3": async ({ web, http3, certificates: { ca, ...tls } }, handler) => {
    const server = web.serve({ ...PATIENT, tls, http3: http3.http3() }, handler);
    const client = await http3.Http3Client.connect(server.url, { tls: { caCerts: [ca] } });
    return {
      request: (path, init) => client.fetch(path, init),
      close: () => client.close().then(() => server.close()),
      shutDown: () => server.close(),
    };
  },

  "HTTP in process": (_library, handler) => ({
    request: (path, init) => handler(new Request(`http://localhost${path}`, init), LOCAL),
    close() {},
  }),
};

async function initOf({ web }, { user, isGuest, way, method, signal }) {
  const headers = {
    authorization: `Basic ${btoa(`${user}:${user}`)}`,
    "x-token": await web.signJwt({ sub: user }, JWT),
    ...!isGuest && { origin: `https://${user}.test` },
    ...user === "ada" && { "accept-encoding": "gzip", "accept-language": "de" },
  };
  if (way === "WebSocket") return { headers: { ...headers, ...HANDSHAKE }, signal };
  return { method, headers, signal, ...method === "POST" && { body: user } };
}

async function firstFrame(socket, { signal }) {
  signal.addEventListener("abort", () => socket.close());
  try {
    await socket.write(EMPTY_TEXT_FRAME);
    const buffer = Buffer.alloc(64);
    return buffer.toString("latin1", 0, await socket.read(buffer));
  } finally {
    socket.close();
  }
}

async function textOf({ body, headers }) {
  const chunks = [];
  for await (const chunk of body ?? []) chunks.push(chunk);
  const bytes = Buffer.concat(chunks);
  return String(bytes.length > 0 && headers.has("content-encoding") ? gunzipSync(bytes) : bytes);
}

function comparable([name, value]) {
  if (VARYING.includes(name)) return [name, value.split(",").length];
  const contentOf = (payload) => /"values":\{.*?\}/.exec(Buffer.from(payload, "base64url"))[0];
  return [
    name,
    value.replace(/(?<=^session=)([\w-]+)[^;]*/, (_all, payload) => contentOf(payload)).replace(
      /(?<=^stored=)[^;]*/,
      "ID",
    ),
  ];
}

async function send(library, client, visit) {
  const path = `${visit.way === "WebSocket" ? "/socket" : "/page"}?visit=${visit.id}`;
  const response = await client.request(path, await initOf(library, visit));
  const body = await (response.upgraded ? firstFrame(response.upgraded, visit) : textOf(response));
  if (visit.fate === "ok" && response.status >= 500) throw new Error(`${visit.way}: ${body}`);

  // Depending on its moment, a stream's failure gives a 500 or breaks the response.
  const isStream = visit.way in STREAMS;
  if (isStream && visit.fate === "fails" && (response.status === 500 || visit.method === "HEAD")) {
    return "failed";
  }

  // A shutdown adds `Connection: close`.
  const headers = [...response.headers]
    .filter(([name]) => name !== "connection" && (!isStream || !FRAMING.includes(name)));
  return [response.status, body, ...headers.map(comparable)];
}

export function httpFamily(library) {
  const ways = Object.keys({ ...RESPONSES, ...STREAMS });
  return {
    canShutDown: (protocol) => protocol !== "HTTP in process",
    protocols: Object.keys(PROTOCOLS).filter((name) => name !== "HTTP/3" || library.http3),
    layers: Object.keys(MIDDLEWARE),
    callbacks: [
      "a generator's end",
      "a socket's listener",
      "a request's abort",
      "background work",
      "a shutdown",
    ],
    // Repeated, since few protocols have it.
    waysOf: (protocol) =>
      /^HTTP\/[12]$/.test(protocol) ? [...ways, ...Array(5).fill("WebSocket")] : ways,

    async start(drawn, findVisit) {
      const client = await PROTOCOLS[drawn.protocol](library, createApp(library, drawn, findVisit));
      return {
        send: (visit) => send(library, client, visit),
        close: client.close,
        shutDown: client.shutDown,
        // A request that GOAWAY rejects dials again, and Deno panics if QUIC stops listening just then.
        mustNotDialLate: drawn.protocol === "HTTP/3",
        mayBeCut: (visit) => visit.way === "WebSocket" || visit.way.startsWith("c.sse"),
        hidesErrors: true,
      };
    },
  };
}
