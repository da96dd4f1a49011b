import { hostnameOf } from "../../_internal/net/address.ts";
import { outsideTrace } from "../../_internal/trace/tracer.ts";
import { type Clock, systemClock, type Timer } from "../../_internal/time.ts";
import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import { streamOf } from "../server/body_source.ts";
import { traceRequest } from "../telemetry/trace_request.ts";
import { CLIENT_TLS_RULES, dial } from "../../_internal/net/dial.ts";
import type { ByteStream, Connection as Socket } from "../../_internal/net/byte_stream.ts";
import { Connection, type ConnectionOwner } from "./_connection.ts";
import { makeHeaders, splitUrl } from "./fetch_request.ts";
import type { HeaderField } from "./hpack.ts";
import { Http2Error } from "./http2_error.ts";
import { completeLimits, type Http2Limits } from "./http2_limits.ts";
import { checkOutgoing } from "./message.ts";
import { NO_FIELDS, StreamCore } from "./stream_core.ts";
import type { Http2ClientStream, Http2Response } from "./stream.ts";

const RULES: OptionRules<Http2ClientOptions> = {
  limits: "object",
  tls: "object",
  signal: "signal",
  allowExitOnIdle: "boolean",
};
const REQUEST_RULES: OptionRules<Http2RequestInit> = {
  method: "string",
  path: "string",
  authority: "string",
  protocol: "string",
  fields: "array",
  end: "boolean",
  signal: "signal",
  onInterim: "function",
};

/** The pause before an idle connection releases the process, so that requests in a row pay nothing for it. */
const RELEASE_DELAY_MS = 10;

/** A clock whose ticks do not keep the process alive. */
const BACKGROUND_CLOCK: Clock = {
  ...systemClock,
  every: (intervalMs, run) => systemClock.every(intervalMs, run).unref(),
};

/** How a client's TLS connection is made. */
export interface Http2ClientTls {
  /** Certificates of authorities, as PEM text, beside those of the system. */
  caCerts?: string[];
  /** The client's own certificate chain, as PEM text. */
  cert?: string;
  /** The key of {@linkcode cert}, as PEM text. */
  key?: string;
}

/** Options of an {@linkcode Http2Client}. */
export interface Http2ClientOptions {
  /** Bounds on what the server may do; those not given are {@linkcode DEFAULT_HTTP2_LIMITS}. */
  limits?: Partial<Http2Limits>;
  /** For `https:` URLs. */
  tls?: Http2ClientTls;
  /** Gives up connecting when it aborts. */
  signal?: AbortSignal;
  /**
   * Lets the process exit while no request or ping is under way. It needs a stream with `ref()` and `unref()`, as a socket has.
   *
   * @default {false}
   */
  allowExitOnIdle?: boolean;
}

/** A request as {@linkcode Http2Client.request} sends it. */
export interface Http2RequestInit {
  /**
   * The method.
   *
   * @default {"GET"}
   */
  method?: string;
  /** Path and query. */
  path: string;
  /** Host and port, unless they are those of the connection. */
  authority?: string;
  /** The protocol of an extended CONNECT (RFC 8441). */
  protocol?: string;
  /** The other fields, names in lower case. */
  fields?: readonly HeaderField[];
  /** Whether the request has neither body nor trailers. */
  end?: boolean;
  /** Cancels the stream when it aborts. */
  signal?: AbortSignal;
  /** Called with interim responses (status 1xx). */
  onInterim?: (response: Http2Response) => void;
}

/**
 * An HTTP/2 connection to a server (RFC 9113). Requests run side by side on it; those beyond what
 * the server takes at a time wait for their turn.
 *
 * @example
 * ```ts ignore
 * import { Http2Client } from "@groundwork/std/web/http2";
 *
 * await using client = await Http2Client.connect("https://example.com");
 * const response = await client.fetch("/");
 * console.log(response.status, await response.text());
 * ```
 */
export class Http2Client implements AsyncDisposable {
  readonly #connection: Connection;
  readonly #authority: string;
  readonly #scheme: string;
  readonly #ended: Promise<void>;
  /** The socket, if it may release the process. */
  readonly #socket: Socket | undefined;
  #releaseTimer: Timer | undefined;
  #isReleased = false;
  #pings = 0;
  #waiting: { stream: StreamCore; pseudo: HeaderField[]; fields: readonly HeaderField[] }[] = [];

  /**
   * Speaks HTTP/2 over a stream of bytes; `url` says whom the requests are for.
   *
   * @throws {RangeError} If a limit is unknown or no positive number.
   */
  constructor(stream: ByteStream, url: string | URL, options: Http2ClientOptions = {}) {
    options = checkOptions("Http2Client", options, RULES);
    const { host, protocol } = new URL(url);
    this.#authority = host;
    this.#scheme = protocol.slice(0, -1);
    if (options.allowExitOnIdle && "unref" in stream) this.#socket = stream as Socket;
    const owner: ConnectionOwner = {
      limits: completeLimits(options.limits),
      isServer: false,
      clock: this.#socket === undefined ? systemClock : BACKGROUND_CLOCK,
      accept() {},
      changed: () => {
        this.#sendWaiting();
        this.#releaseSoon();
      },
    };
    this.#connection = new Connection(stream, owner);
    this.#ended = outsideTrace(() => this.#connection.run());
    this.#releaseSoon();
  }

  /**
   * Connects to the server of a URL: `http://` without TLS and without asking first (RFC 9113,
   * section 3.3), `https://` with TLS.
   *
   * @throws {Http2Error} With the code `http_1_1_required` if the server speaks no HTTP/2.
   */
  static async connect(url: string | URL, options: Http2ClientOptions = {}): Promise<Http2Client> {
    const { signal, tls, limits, allowExitOnIdle = false } = checkOptions(
      "Http2Client",
      options,
      RULES,
    );
    const parsed = new URL(url);
    const { protocol } = parsed;
    if (protocol !== "http:" && protocol !== "https:") {
      throw new TypeError(`Cannot connect to ${url}: it is neither an http: nor an https: URL`);
    }
    const complete = completeLimits(limits);
    const isSecure = protocol === "https:";
    const address = {
      hostname: hostnameOf(parsed),
      port: Number(parsed.port || (isSecure ? 443 : 80)),
    };
    const identity = checkOptions("the tls of Http2Client", tls ?? {}, CLIENT_TLS_RULES);
    const stream = await dial(address, {
      signal,
      tls: isSecure ? { ...identity, alpnProtocols: ["h2"] } : undefined,
    });
    if (isSecure && stream.protocol !== "h2") {
      stream.close();
      throw new Http2Error(
        "http_1_1_required",
        `${address.hostname}:${address.port} does not speak HTTP/2`,
      );
    }
    return new Http2Client(stream, url, { limits: complete, allowExitOnIdle });
  }

  /** Whether requests can be sent: false once either end has said goodbye, or the connection broke. */
  get isOpen(): boolean {
    return !this.#connection.isClosing;
  }

  /**
   * Resolves with `true` once the server has sent its settings, or with `false` if the connection
   * ends before. Requests need not wait for it, but a server that is closing may drop a connection
   * that it has not yet taken, without saying that their requests can be sent again.
   */
  get ready(): Promise<boolean> {
    return this.#connection.greeted.promise;
  }

  /** Resolves when the connection has ended, in whatever way. */
  get closed(): Promise<void> {
    return this.#ended;
  }

  /** The streams that are open. */
  get streams(): number {
    return this.#connection.streams.size;
  }

  /** Whether a request would be sent at once, rather than wait for its turn or fail. */
  get hasFreeStream(): boolean {
    const { isClosing, streams, sender } = this.#connection;
    return !isClosing && streams.size < sender.peerStreams;
  }

  /** Whether the server takes extended CONNECT; known once its first frame has arrived. */
  get takesExtendedConnect(): boolean {
    return this.#connection.sender.peerConnects;
  }

  /**
   * Opens a stream, below the level of {@linkcode fetch}: parts of the messages come and go as they
   * are. The stream can be used at once, also where it has to wait for its turn.
   *
   * @throws {TypeError} If a field can't be sent.
   */
  request(init: Http2RequestInit): Http2ClientStream {
    init = checkOptions("Http2Client.request()", init, REQUEST_RULES);
    const { method = "GET", path, fields = NO_FIELDS, signal } = init;
    checkOutgoing(fields);
    const authority = init.authority ?? this.#authority;
    const pseudo: HeaderField[] = [[":method", method]];
    if (method !== "CONNECT" || init.protocol !== undefined) {
      pseudo.push([":scheme", this.#scheme], [":path", path]);
    }
    pseudo.push([":authority", authority]);
    if (init.protocol !== undefined) pseudo.push([":protocol", init.protocol]);
    const request = { method, scheme: this.#scheme, authority, path, fields, contentLength: -1 };
    const stream = new StreamCore(this.#connection, request, true, init.end ?? false);
    stream.onInterim = init.onInterim;
    if (signal?.aborted) {
      stream.fail(cancelled(signal));
      return stream;
    }
    if (signal !== undefined) {
      const onAbort = () => stream.cancel("cancel", cancelled(signal));
      signal.addEventListener("abort", onAbort, { once: true });
      const stop = () => signal.removeEventListener("abort", onAbort);
      stream.closed.then(stop, stop);
    }
    this.#hold();
    if (this.#waiting.length === 0 && this.hasFreeStream) {
      this.#connection.request(stream, pseudo, fields);
    } else {
      this.#waiting.push({ stream, pseudo, fields });
      this.#sendWaiting();
    }
    return stream;
  }

  /**
   * Sends a request as the platform's `fetch` does, to this server whatever the URL's host.
   * Redirects are not followed, compressed bodies stay so.
   *
   * @throws {Http2Error} If the connection or the stream fails before the response.
   */
  async fetch(input: string | URL | Request, init?: RequestInit): Promise<Response> {
    const base = `${this.#scheme}://${this.#authority}`;
    const request = new Request(input instanceof Request ? input : new URL(input, base), init);
    return await traceRequest(request, () => this.#fetch(request));
  }

  async #fetch(request: Request): Promise<Response> {
    const { host, target } = splitUrl(request.url);
    const fields: HeaderField[] = [];
    for (const field of request.headers) {
      if (!LEFT_OUT.has(field[0])) fields.push(field);
    }
    const { body, method, signal } = request;
    const stream = this.request({
      method,
      path: target,
      authority: host,
      fields,
      signal,
      end: body === null,
    });
    if (body !== null) void send(body, stream);
    const { status, fields: received } = await stream.response;
    const isBodiless = method === "HEAD" || [204, 205, 304].includes(status);
    if (isBodiless) stream.discard();
    return new Response(isBodiless ? null : streamOf(stream), {
      status,
      headers: makeHeaders(received),
    });
  }

  /**
   * Asks the server for a sign of life, and resolves with the milliseconds until it came.
   *
   * @throws {Http2Error} If the connection ends first.
   */
  async ping(): Promise<number> {
    this.#pings++;
    this.#hold();
    try {
      return await this.#connection.ping();
    } finally {
      this.#pings--;
      this.#releaseSoon();
    }
  }

  /** Takes no more requests, and ends the connection when those that run are complete. */
  shutdown(): void {
    this.#connection.shutdown();
  }

  /** Ends the connection. Requests that still run are cancelled. */
  async close(): Promise<void> {
    this.#connection.shutdown();
    for (const stream of [...this.#connection.streams.values()]) stream.cancel();
    this.#sendWaiting();
    await this.#ended;
  }

  /** The same as `close()`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  #hold(): void {
    if (!this.#isReleased || !this.isOpen) return;
    this.#isReleased = false;
    this.#socket!.ref();
  }

  /** Releases the process if the connection is idle in a moment. One that is closing holds it by its linger timer. */
  #releaseSoon(): void {
    if (this.#socket === undefined) return;
    if (!this.isOpen) return this.#releaseTimer?.cancel();
    this.#releaseTimer ??= systemClock.after(RELEASE_DELAY_MS, () => {
      this.#releaseTimer = undefined;
      if (!this.isOpen || this.streams + this.#waiting.length + this.#pings > 0) return;
      this.#isReleased = true;
      this.#socket!.unref();
    });
  }

  #sendWaiting(): void {
    if (this.#connection.isClosing) {
      const reason = "Cannot send a request: the connection is closing";
      const error = new Http2Error("refused_stream", reason);
      for (const { stream } of this.#waiting.splice(0)) stream.fail(error);
    }
    while (this.#waiting.length > 0 && this.hasFreeStream) {
      const { stream, pseudo, fields } = this.#waiting.shift()!;
      if (stream.error === undefined) this.#connection.request(stream, pseudo, fields);
    }
  }
}

const LEFT_OUT = new Set(["connection", "host", "keep-alive", "transfer-encoding", "upgrade"]);

function cancelled(signal: AbortSignal): Http2Error {
  return new Http2Error("cancel", "The request was cancelled", { cause: signal.reason });
}

/** Sends a body; a failure reaches the caller through the response. */
async function send(body: ReadableStream<Uint8Array>, stream: Http2ClientStream): Promise<void> {
  const reader = body.getReader();
  try {
    for (let next = await reader.read(); !next.done; next = await reader.read()) {
      await stream.write(next.value);
    }
    await stream.end();
  } catch (error) {
    // A server may end the upload once it has responded, and its response stays readable: RFC 9113, section 8.1.
    if (!(error instanceof Http2Error && error.code === "no_error" && error.remote)) {
      stream.cancel();
    }
    await reader.cancel(error).catch(() => {});
  }
}
