/**
 * A connection made of HTTP requests, since a page cannot stream a request while it reads the response.
 *
 * All requests are `POST`s with the field `groundwork-rpc`, which a page of another origin may send only if CORS allows it. With the
 * value `open`, the response is the connection's id (a UUID as text), and then all that the server sends. With the id as its value,
 * the body is the next bytes of the client, and the response is 204 once the server has taken them.
 */
import { FIELD } from "./call_frame.ts";
import type { RpcStream } from "./channel.ts";

const OPEN = "open";
const ID_BYTES = 36;
/** The largest body that is sent; proxies and middleware limit its size. */
const BODY_BYTES = 262_144;
/** Output that waits for the HTTP server before writing waits too. */
const BUFFER_BYTES = 65_536;

function ignore(): void {}

/** Adapts a reader to the `read()` of a stream. */
function readFrom(reader: ReadableStreamDefaultReader<Uint8Array>): RpcStream["read"] {
  let rest: Uint8Array = new Uint8Array(0);
  return async (buffer) => {
    while (rest.length === 0) {
      const { done, value } = await reader.read();
      if (done) return null;
      rest = value;
    }
    const part = rest.subarray(0, buffer.length);
    buffer.set(part);
    rest = rest.subarray(part.length);
    return part.length;
  };
}

/** Opens the client's end. `init` gives the headers and credentials of each request. */
export async function openFetchStream(
  url: URL,
  init: () => Promise<RequestInit>,
  abandoned: AbortSignal,
): Promise<RpcStream> {
  const closing = new AbortController();
  const signal = AbortSignal.any([closing.signal, abandoned]);
  const post = async (value: string, status: number, body: BodyInit | null) => {
    const given = await init();
    const headers = new Headers(given.headers);
    headers.set(FIELD, value);
    headers.set("content-type", "application/octet-stream");
    // A redirect to a login page would otherwise look like a success. workerd lacks "error".
    const response = await fetch(url, {
      ...given,
      method: "POST",
      redirect: "manual",
      headers,
      body,
      signal,
    });
    if (response.status === status && !signal.aborted) return response;
    await response.body?.cancel().catch(ignore);
    const what = response.type === "opaqueredirect" ? "a redirect" : response.status;
    const message = `${url.origin}${url.pathname} responds with ${what}`;
    throw Object.assign(new Error(message), { status: response.status });
  };
  const reader = (await post(OPEN, 200, null)).body!.getReader();
  const read = readFrom(reader);
  // An abort alone leaves a body open that nobody is reading.
  signal.addEventListener("abort", () => void reader.cancel().catch(ignore), { once: true });
  const idBytes = new Uint8Array(ID_BYTES);
  for (let at = 0; at < ID_BYTES;) at += await read(idBytes.subarray(at)) ?? ID_BYTES;
  const id = new TextDecoder().decode(idBytes);
  if (!/^[\da-f-]+$/.test(id)) {
    closing.abort();
    throw new Error(`${url.origin}${url.pathname} is not the route of an RpcServer`);
  }
  return {
    read,
    async write(bytes) {
      const body = bytes.slice(0, BODY_BYTES);
      await (await post(id, 204, body)).body?.cancel();
      return body.length;
    },
    close: () => closing.abort(),
  };
}

/** Takes a new connection, and resolves when it has ended. `origin` has its latest request. */
type Serve = (stream: RpcStream, origin: { request: Request }) => Promise<void>;

/** The server's ends. */
export class FetchStreams {
  readonly #open = new Map<
    string,
    { input: WritableStream<Uint8Array>; request: Request; close(): void }
  >();

  /** Responds to a request. */
  async respond(request: Request, serve: Serve): Promise<Response> {
    if (request.method !== "POST") {
      return new Response("Method not allowed\n", { status: 405, headers: { allow: "POST" } });
    }
    const id = request.headers.get(FIELD);
    if (id === null) return new Response(`The field ${FIELD} is missing\n`, { status: 400 });
    if (id === OPEN) return this.#accept(request, serve);
    const connection = this.#open.get(id);
    if (connection?.input.locked) {
      return new Response("Another body is being read\n", { status: 409 });
    }
    try {
      if (connection === undefined) return gone();
      connection.request = request;
      await request.body?.pipeTo(connection.input, { preventClose: true });
      return new Response(null, { status: 204 });
    } catch {
      // Bytes are missing, so the rest cannot be read.
      connection?.close();
      return gone();
    }
  }

  #accept(request: Request, serve: Serve): Response {
    const id = crypto.randomUUID();
    const input = new TransformStream<Uint8Array, Uint8Array>();
    const output = new TransformStream<Uint8Array, Uint8Array>({}, {}, {
      highWaterMark: BUFFER_BYTES,
      size: (chunk) => chunk.length,
    });
    const [reader, writer] = [input.readable.getReader(), output.writable.getWriter()];
    const close = () => {
      this.#open.delete(id);
      reader.cancel().catch(ignore);
      writer.close().catch(ignore);
    };
    const connection = { input: input.writable, request, close };
    this.#open.set(id, connection);
    writer.closed.catch(close);
    writer.write(new TextEncoder().encode(id)).catch(ignore);
    const write = (bytes: Uint8Array) => writer.write(bytes.slice());
    void serve({ read: readFrom(reader), write, close }, connection).finally(close);
    return new Response(output.readable, {
      headers: {
        "content-type": "application/octet-stream",
        // Compression and nginx would hold results back.
        "cache-control": "no-store, no-transform",
        "x-accel-buffering": "no",
      },
    });
  }
}

function gone(): Response {
  return new Response("The connection has ended, or belongs to another server\n", { status: 410 });
}
