import { Buffer } from "node:buffer";
import { hostnameOf } from "../../_internal/net/address.ts";
import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import { PEM_TEXT, PEM_TEXTS } from "../../_internal/net/server_tls.ts";
import { abortable } from "../../_internal/sync/abortable.ts";
import { outsideTrace } from "../../_internal/trace/tracer.ts";
import { HTTP1_FIELDS } from "../http2/fetch_fields.ts";
import { makeHeaders, splitUrl } from "../http2/fetch_request.ts";
import { checkOutgoing } from "../http2/message.ts";
import type { HeaderField } from "../http2/hpack.ts";
import { traceRequest } from "../telemetry/trace_request.ts";
import { ClientConnection, type ClientStream, type Target } from "./_client_connection.ts";
import { requireQuic } from "./_quic.ts";
import { Http3Error } from "./http3_error.ts";
import { completeLimits, type Http3Limits } from "./http3_limits.ts";

const RULES: OptionRules<Http3ClientOptions> = {
  limits: "object",
  tls: "object",
  signal: "signal",
};
const TLS_RULES: OptionRules<Http3ClientTls> = {
  caCerts: PEM_TEXTS,
  cert: PEM_TEXT,
  key: PEM_TEXT,
};
/** How often a request that the server has not processed is sent again. */
const RETRIES = 2;

/** How a client's handshake is made. */
export interface Http3ClientTls {
  /** Certificates of authorities, as PEM text, beside those of the system. */
  caCerts?: string[];
  /** The client's own certificate chain, as PEM text. */
  cert?: string;
  /** The key of {@linkcode cert}, as PEM text. */
  key?: string;
}

/** Options of {@linkcode Http3Client.connect}. */
export interface Http3ClientOptions {
  /** Bounds on what the server may do; those not given are {@linkcode DEFAULT_HTTP3_LIMITS}. */
  limits?: Partial<Http3Limits>;
  /** Whom to trust, and the client's own certificate. */
  tls?: Http3ClientTls;
  /** Gives up connecting when it aborts. */
  signal?: AbortSignal;
}

/** Options of {@linkcode Http3Client.fetch}. */
export interface Http3RequestInit extends RequestInit {
  /** Returns the fields to send after the body; called once the body has ended. */
  trailers?: () => HeadersInit | Promise<HeadersInit>;
}

/**
 * An HTTP/3 client of one server (RFC 9114). Requests run side by side on one connection, and a new
 * one is made after GOAWAY, a loss or a long pause.
 *
 * @example
 * ```ts ignore
 * import { Http3Client } from "@groundwork/std/web/http3";
 *
 * await using client = await Http3Client.connect("https://example.com");
 * const response = await client.fetch("/");
 * console.log(response.status, await response.text());
 * ```
 */
export class Http3Client implements AsyncDisposable {
  readonly #origin: string;
  readonly #target: Target;
  readonly #limits: Http3Limits;
  readonly #closing = new AbortController();
  /** The connections that have not ended, those that only finish their requests too. */
  readonly #connections = new Set<ClientConnection>();
  readonly #trailers = new WeakMap<Response, Promise<Headers>>();
  #current: ClientConnection | undefined;
  #connecting: Promise<ClientConnection> | undefined;

  private constructor(url: URL, tls: Http3ClientTls, limits: Http3Limits) {
    this.#origin = url.origin;
    this.#target = { hostname: hostnameOf(url), port: Number(url.port || 443), tls };
    this.#limits = limits;
  }

  /**
   * Connects to the UDP port of an `https:` URL.
   *
   * @throws {Http3Error} With the code `connection_lost` if the handshake fails or takes longer than
   * `headTimeoutMs`; `unsupported` on Node.js, and on Deno without `--unstable-net`.
   */
  static async connect(url: string | URL, options: Http3ClientOptions = {}): Promise<Http3Client> {
    const { signal, tls = {}, limits } = checkOptions("Http3Client", options, RULES);
    const parsed = new URL(url);
    if (parsed.protocol !== "https:") {
      throw new TypeError(`Cannot connect to ${parsed.origin}: HTTP/3 needs an https: URL`);
    }
    const checkedTls = checkOptions("the tls of Http3Client", tls, TLS_RULES);
    const client = new Http3Client(parsed, checkedTls, completeLimits(limits));
    requireQuic();
    await client.#connect(signal ?? client.#closing.signal);
    return client;
  }

  async #connect(signal: AbortSignal): Promise<ClientConnection> {
    const connection = await outsideTrace(() =>
      ClientConnection.connect(this.#target, this.#limits, signal)
    );
    this.#connections.add(connection);
    connection.closed.then(() => this.#connections.delete(connection));
    return this.#current = connection;
  }

  async #connection(signal: AbortSignal): Promise<ClientConnection> {
    this.#closing.signal.throwIfAborted();
    if (this.#current?.isClosing === false) return this.#current;
    this.#connecting ??= this.#connect(this.#closing.signal).finally(() => {
      this.#connecting = undefined;
    });
    return await abortable(this.#connecting, signal);
  }

  /**
   * Sends a request as the platform's `fetch` does, to this server whatever the URL's host.
   * Redirects are not followed, and compressed bodies stay so.
   *
   * @throws {Http3Error} If the connection or the stream fails before the response. A later failure
   * is the error of the response's body.
   */
  async fetch(input: string | URL | Request, init: Http3RequestInit = {}): Promise<Response> {
    const target = input instanceof Request ? input : new URL(input, this.#origin);
    const request = new Request(target, init);
    const length = knownLength(init.body);
    if (length !== undefined) request.headers.set("content-length", String(length));
    return await traceRequest(request, async () => {
      for (let attempt = 0;; attempt++) {
        // A body that the caller holds as a whole can be sent again.
        const next = attempt > 0 && request.bodyUsed && length !== undefined
          ? new Request(request, { body: init.body! })
          : request;
        try {
          return await this.#fetch(next, init.trailers);
        } catch (error) {
          request.signal.throwIfAborted();
          const isUnprocessed = error instanceof Http3Error && error.unprocessed;
          const isRepeatable = !request.bodyUsed || length !== undefined;
          if (!isUnprocessed || !isRepeatable || attempt === RETRIES) throw error;
        }
      }
    });
  }

  async #fetch(request: Request, makeTrailers: Http3RequestInit["trailers"]): Promise<Response> {
    const { method, signal } = request;
    const { host, target } = splitUrl(request.url);
    const fields = [...request.headers].filter(([name]) =>
      name !== "host" && !HTTP1_FIELDS.has(name)
    );
    checkOutgoing(fields);
    const pseudo: HeaderField[] = [
      [":method", method],
      [":scheme", "https"],
      [":authority", host],
      [":path", target],
    ];
    signal.throwIfAborted();
    const stream = await (await this.#connection(signal)).request(pseudo, fields, signal);
    const onAbort = (): void => stream.fail(cancelled(signal.reason));
    if (signal.aborted) onAbort();
    signal.addEventListener("abort", onAbort, { once: true });
    void send(request.body, makeTrailers, stream);
    const head = await stream.response(method);
    const trailers = Promise.withResolvers<Headers>();
    trailers.promise.catch(() => {});
    const isBodiless = method === "HEAD" || [204, 205, 304].includes(head.status);
    if (head.status >= 300) {
      // The rest of the upload is of no use once a refusal is complete.
      trailers.promise.then(() => stream.isEnding || stream.fail(cancelled("refused")), () => {});
    }
    if (isBodiless) {
      stream.discard();
      trailers.resolve(new Headers());
    }
    const response = new Response(isBodiless ? null : receive(stream, request, trailers), {
      status: head.status,
      headers: makeHeaders(head.fields),
    });
    this.#trailers.set(response, trailers.promise);
    return response;
  }

  /**
   * Returns the fields after a response's body, once the body has been read to its end.
   *
   * @throws {TypeError} If the response is not one of this client.
   */
  async trailers(response: Response): Promise<Headers> {
    const trailers = this.#trailers.get(response);
    if (trailers === undefined) throw new TypeError("Cannot find trailers of a foreign response");
    return await trailers;
  }

  /** Ends the connection. Requests that still run are cancelled. */
  async close(): Promise<void> {
    this.#closing.abort(new Http3Error("request_cancelled", "The client is closed"));
    await this.#connecting?.catch(() => {});
    for (const connection of this.#connections) connection.cancelAll(this.#closing.signal.reason);
    await Promise.all([...this.#connections].map((connection) => connection.closed));
  }

  /** The same as `close()`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

function cancelled(cause: unknown): Http3Error {
  return new Http3Error("request_cancelled", "The request was cancelled", { cause });
}

function knownLength(body: RequestInit["body"]): number | undefined {
  if (typeof body === "string" || body instanceof URLSearchParams) {
    return Buffer.byteLength(body.toString());
  }
  if (body instanceof Blob) return body.size;
  return body instanceof ArrayBuffer || ArrayBuffer.isView(body) ? body.byteLength : undefined;
}

/** Sends a body. A failure reaches the caller through the response. */
async function send(
  body: ReadableStream<Uint8Array> | null,
  makeTrailers: Http3RequestInit["trailers"],
  stream: ClientStream,
): Promise<void> {
  const reader = body?.getReader();
  const onAbort = (): void => void reader?.cancel(stream.error).catch(() => {});
  if (reader !== undefined) stream.signal.addEventListener("abort", onAbort, { once: true });
  try {
    if (reader !== undefined) {
      for (let next = await reader.read(); !next.done; next = await reader.read()) {
        if (!(next.value instanceof Uint8Array)) {
          throw new TypeError("A request's body must be a stream of Uint8Array");
        }
        await stream.write(next.value);
      }
    }
    await stream.end(makeTrailers && [...new Headers(await makeTrailers())]);
  } catch (error) {
    // A server that stops the body may still respond.
    if (!stream.isLocalDone) {
      const message = `Cannot send the request's body: ${(error as Error)?.message ?? error}`;
      stream.fail(new Http3Error("request_cancelled", message, { cause: error }));
    }
    onAbort();
  }
}

/** Holds the request, whose signal follows the caller's only as long as it lives. */
function receive(
  stream: ClientStream,
  request: Request,
  trailers: PromiseWithResolvers<Headers>,
): ReadableStream<Uint8Array<ArrayBuffer>> {
  return new ReadableStream({
    async pull(controller) {
      try {
        const chunk = await stream.read();
        if (chunk !== null) return controller.enqueue(chunk);
        trailers.resolve(makeHeaders(stream.trailers));
        controller.close();
      } catch (error) {
        const reason = request.signal.aborted ? request.signal.reason : error;
        trailers.reject(reason);
        throw reason;
      }
    },
    cancel(reason) {
      stream.fail(cancelled(reason));
      trailers.reject(stream.error);
    },
  }, { highWaterMark: 0 });
}
