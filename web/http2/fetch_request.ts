/** A stream's request as `LazyRequest` reads it. */
import { boundAbortController } from "../../_internal/async_context.ts";
import { HttpError } from "../http_error.ts";
import { droppedBody, IncomingBody } from "../server/body_source.ts";
import type { RequestSource } from "../server/http1_request.ts";
import type { HeaderField } from "./hpack.ts";
import { Http2Error } from "./http2_error.ts";
import type { ExchangeLimits, ExchangeStream } from "./exchange_stream.ts";

function isLength([name]: HeaderField): boolean {
  return name === "content-length";
}

export class FetchRequest implements RequestSource {
  readonly method: string;
  readonly hasBody: boolean;
  readonly body: IncomingBody = new IncomingBody(this);
  /** Why the body can't be read to its end. */
  bodyError: unknown;
  readonly #stream: ExchangeStream;
  readonly #limits: ExchangeLimits;
  #signal: AbortSignal | undefined;
  #bodyBytes = 0;
  #trailers: PromiseWithResolvers<Headers> | undefined;

  constructor(stream: ExchangeStream, limits: ExchangeLimits) {
    this.#stream = stream;
    this.#limits = limits;
    const { method, protocol } = stream.request;
    // Handlers know upgrades as HTTP/1 has them: WebSocket asks with GET.
    this.method = protocol === undefined ? method : "GET";
    this.hasBody = method !== "CONNECT" && (!stream.isRemoteDone || stream.hasChunks);
    if (this.hasBody) stream.readTimeoutMs = limits.bodyTimeoutMs;
  }

  get bodyTaken(): boolean {
    return this.body.isTaken;
  }

  get signal(): AbortSignal {
    if (this.#signal === undefined) {
      // The stream's own signal aborts in the connection's async context.
      const controller = boundAbortController();
      this.#signal = controller.signal;
      this.onAbort((reason) => controller.abort(reason));
    }
    return this.#signal;
  }

  onAbort(listener: (reason: unknown) => void): void {
    const { signal } = this.#stream;
    if (signal.aborted) listener(signal.reason);
    else signal.addEventListener("abort", () => listener(signal.reason));
  }

  get trailers(): Promise<Headers> {
    if (this.#trailers === undefined) {
      this.#trailers = Promise.withResolvers();
      this.#trailers.promise.catch(() => {});
      if (this.bodyError !== undefined) this.#trailers.reject(this.bodyError);
      else if (this.#stream.isRemoteDone) this.#bodyDone();
    }
    return this.#trailers.promise;
  }

  url(): string {
    const { scheme, authority, path, fields } = this.#stream.request;
    if (path === "") return `http://${authority}/`;
    const host = authority || fields.find(([name]) => name === "host")?.[1] || "localhost";
    return `${scheme}://${host}${path === "*" ? "/*" : path}`;
  }

  makeHeaders(): Headers {
    const { authority, protocol, fields } = this.#stream.request;
    const headers = makeHeaders(fields);
    if (authority !== "") headers.set("host", authority);
    if (protocol !== undefined) {
      headers.set("upgrade", protocol);
      headers.set("connection", "upgrade");
      // HTTP/2 makes the proof in its response unnecessary: RFC 8441, section 5.
      if (protocol === "websocket") headers.set("sec-websocket-key", WEBSOCKET_KEY);
    }
    return headers;
  }

  makeRequest(headers: Headers): Request {
    return this.body.request(headers, () => this.#stream.discard());
  }

  readBody(): Promise<Uint8Array<ArrayBuffer>[]> {
    return this.body.chunks();
  }

  /** Discards what is left of the body after the response, unless a reader still wants it. */
  finishReading(): Promise<void> | void {
    const stream = this.#stream;
    if (!this.body.isWanted) return stream.discard();
    if (stream.isRemoteDone && !stream.hasChunks) return;

    return this.body.finish(this.#limits.bodyTimeoutMs).then(() => stream.discard());
  }

  async nextChunk(): Promise<Uint8Array<ArrayBuffer> | null> {
    try {
      if (this.#bodyBytes === 0) {
        // The client is spared an upload whose stated length is already too much.
        this.#checkSize(Number(this.#stream.request.fields.find(isLength)?.[1] ?? 0));
        this.#stream.sendContinue();
      }
      if (this.#stream.isDiscarding) throw droppedBody();
      const chunk = this.#stream.readNow() ?? await this.#stream.read();
      if (this.#stream.isDiscarding) throw droppedBody();
      if (chunk === null) {
        this.#bodyDone();
        return null;
      }
      this.#bodyBytes += chunk.length;
      this.#checkSize(this.#bodyBytes);
      return chunk;
    } catch (error) {
      const isSlow = this.#stream.error === undefined && error instanceof Http2Error;
      this.bodyError = isSlow ? new HttpError(408, "The request's body took too long") : error;
      this.#trailers?.reject(this.bodyError);
      throw this.bodyError;
    }
  }

  #checkSize(bytes: number): void {
    if (bytes > this.#limits.bodyBytes) throw new HttpError(413, "Request body too large");
  }

  #bodyDone(): void {
    this.#trailers?.resolve(makeHeaders(this.#stream.trailers));
  }
}

/** Any key will do: 16 bytes in base64. */
const WEBSOCKET_KEY = "aHR0cC8yIGhhcyBub25lIQ==";

/** Joins the pieces that a client may split `cookie` into: RFC 9113, section 8.2.3. */
export function makeHeaders(fields: readonly HeaderField[]): Headers {
  const headers = new Headers();
  let cookie: string | undefined;
  for (let index = 0; index < fields.length; index++) {
    const [name, value] = fields[index]!;
    if (name === "cookie") cookie = cookie === undefined ? value : `${cookie}; ${value}`;
    else headers.append(name, value);
  }
  if (cookie !== undefined) headers.set("cookie", cookie);
  return headers;
}

/** Splits a request's URL into its authority and its target, which keeps a `?` without a query. */
export function splitUrl(url: string): { host: string; target: string } {
  const { host, href, protocol } = new URL(url);
  return { host, target: href.slice(href.indexOf("/", protocol.length + 2)).split("#", 1)[0]! };
}
