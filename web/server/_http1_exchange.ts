/** One request and its response on an HTTP/1 connection: the body's reading end, and what handlers ask. */
import { bindContext } from "../../_internal/async_context.ts";
import type { ByteStream } from "../../_internal/net/byte_stream.ts";
import type { ConnectionInfo, UpgradedConnection } from "../handler.ts";
import { droppedBody, IncomingBody } from "./body_source.ts";
import type { Http1Limits } from "./http1_limits.ts";
import { HttpError } from "../http_error.ts";
import type { Input } from "./http1_input.ts";
import { ChunkDecoder, type RequestHead } from "./http1_parser.ts";
import type { RequestSource } from "./http1_request.ts";
import { LazySignal } from "./lazy_signal.ts";
import type { Forwarded, TrustedProxies } from "../request/trusted_proxies.ts";
import { markUpgrade } from "../response/copy_response.ts";

/** The connection as an exchange sees it: the bytes that have arrived, and a way to wait for more. */
export interface Wire {
  readonly limits: Http1Limits;
  readonly secure: boolean;
  readonly stream: ByteStream;
  readonly host: {
    readonly signal: AbortSignal;
    readonly trustedProxies?: TrustedProxies | undefined;
    waitUntil?(work: Promise<unknown>): void;
  };
  readonly input: Input;
  /** Waits for more bytes of a body; false at the end of the input. */
  fillBody(): Promise<boolean>;
  /** Reads on, so that a client that leaves is noticed. */
  watch(): void;
  /** Sends an interim response (status 1xx). */
  writeInterim(text: string): Promise<void>;
}

/** Bun's responses and headers are native, and cheap. */
const IS_RESPONSE_SLOW = /* @__PURE__ */ (() => !("Bun" in globalThis))();

export class Exchange implements RequestSource {
  readonly head: RequestHead;
  readonly hasBody: boolean;
  readonly body: IncomingBody = new IncomingBody(this);
  bodyDone: boolean;
  /** Why the body cannot be read to its end. */
  bodyError: unknown;
  /** Set when the response has begun: from then on interim responses and the body are over. */
  answered = false;
  /** The response that is being made reports an error. */
  failed = false;
  makeTrailers: (() => HeadersInit | Promise<HeadersInit>) | undefined;
  upgraded:
    | {
      response: Response;
      headers: Headers;
      take: (connection: UpgradedConnection) => void | Promise<void>;
    }
    | undefined;
  readonly #wire: Wire;
  readonly #chunks: ChunkDecoder | undefined;
  #remaining: number;
  #received = 0;
  #continued: boolean;
  #signal: LazySignal | undefined;
  #completed: PromiseWithResolvers<void> | undefined;
  #isComplete = false;
  #trailers: PromiseWithResolvers<Headers> | undefined;
  #forwarded: Forwarded | undefined;

  constructor(wire: Wire, head: RequestHead) {
    this.#wire = wire;
    this.head = head;
    this.hasBody = head.chunked || head.contentLength > 0;
    this.bodyDone = !this.hasBody;
    this.#remaining = head.contentLength;
    this.#continued = !head.expectsContinue || !this.hasBody;
    if (head.chunked) this.#chunks = new ChunkDecoder(wire.limits);
  }

  get wire(): Wire {
    return this.#wire;
  }

  get bodyTaken(): boolean {
    return this.body.isTaken;
  }

  get takesText(): boolean {
    return IS_RESPONSE_SLOW;
  }

  get method(): string {
    return this.head.method;
  }

  /** A trusted proxy's description of the client, if there is one. */
  get forwarded(): Forwarded | undefined {
    const { host, stream } = this.#wire;
    if (host.trustedProxies === undefined) return undefined;
    return this.#forwarded ??= host.trustedProxies.read(stream.remoteAddr, (name) => {
      const values: string[] = [];
      for (let field = 0; field < this.head.fieldCount; field++) {
        if (this.head.name(field).toLowerCase() === name) values.push(this.head.value(field));
      }
      return values.length === 0 ? null : values.join(",");
    });
  }

  /** Whether the client still waits to be told to send its body. */
  get awaitsContinue(): boolean {
    return !this.#continued;
  }

  /** Whether the connection's next request may have to wait for this body's reader. */
  get mayWaitForReader(): boolean {
    const remainingBytes = this.head.chunked ? Infinity : this.#remaining;
    return !this.bodyDone && this.body.mayWaitForReader(remainingBytes);
  }

  get lazySignal(): LazySignal {
    return this.#signal ??= new LazySignal();
  }

  get signal(): AbortSignal {
    return this.lazySignal.native;
  }

  onAbort(listener: (reason: unknown) => void): void {
    const signal = this.lazySignal;
    if (signal.aborted) listener(signal.reason);
    else signal.addEventListener("abort", () => listener(signal.reason));
  }

  get completed(): Promise<void> {
    this.#completed ??= Promise.withResolvers();
    if (this.#isComplete) this.#completed.resolve();
    return this.#completed.promise;
  }

  get trailers(): Promise<Headers> {
    if (this.#trailers === undefined) {
      this.#trailers = Promise.withResolvers();
      this.#trailers.promise.catch(() => {});
      if (this.bodyError !== undefined) this.#trailers.reject(this.bodyError);
      else if (this.bodyDone) this.#trailers.resolve(this.#makeTrailerHeaders());
    }
    return this.#trailers.promise;
  }

  /** The client is gone: tells the handler. */
  disconnect(reason: unknown): void {
    this.lazySignal.abort(reason);
  }

  complete(error?: unknown): void {
    if (error === undefined) this.#completed?.resolve();
    else {
      // A handler may ask for the promise later, or not wait for it.
      this.completed.catch(() => {});
      this.#completed!.reject(error);
    }
    this.#isComplete = true;
    if (!this.bodyDone && this.bodyError === undefined) this.#fail(droppedBody());
  }

  url(): string {
    const { method, target } = this.head;
    const { forwarded } = this;
    const scheme = forwarded?.protocol ?? (this.#wire.secure ? "https" : "http");
    const authority = forwarded?.host ??
      (this.head.host || addressText(this.#wire.stream.localAddr));
    if (method === "CONNECT" && target[0] !== "/") return `http://${target}/`;
    if (target.startsWith("/")) return `${scheme}://${authority}${target}`;
    return target === "*" ? `${scheme}://${authority}/*` : target;
  }

  makeHeaders(): Headers {
    // On Node.js, the constructor takes twice as long for a list.
    const headers = new Headers();
    for (const field of this.fields()) headers.append(field[0], field[1]);
    return headers;
  }

  fields(): [string, string][] {
    const { head } = this;
    const list: [string, string][] = [];
    for (let field = 0; field < head.fieldCount; field++) {
      const name = head.name(field);
      const value = head.value(field);
      // Only names of these lengths can be fields that do not join with a comma.
      if ((SINGLE_LENGTHS >> name.length & 1) === 1 && isRepeated(list, name, value)) continue;
      list.push([name, value]);
    }
    return list;
  }

  hasField(name: string): boolean {
    return this.#find(name, 0) >= 0;
  }

  singleField(name: string): string | null | undefined {
    const field = this.#find(name, 0);
    if (field < 0) return null;
    return this.#find(name, field + 1) < 0 ? this.head.value(field) : undefined;
  }

  #find(name: string, start: number): number {
    const { head } = this;
    for (let field = start; field < head.fieldCount; field++) {
      if (head.isNamed(field, name)) return field;
    }
    return -1;
  }

  makeRequest(headers: Headers): Request {
    return this.body.request(headers);
  }

  readBody(): Promise<Uint8Array<ArrayBuffer>[]> {
    return this.body.chunks(this.head.contentLength);
  }

  /**
   * The next stretch of the body as a copy, `null` at its end.
   *
   * @throws {HttpError} If the body breaks the syntax or a limit, or stalls.
   */
  async nextChunk(): Promise<Uint8Array<ArrayBuffer> | null> {
    const wire = this.#wire;
    const { input } = wire;
    while (!this.bodyDone) {
      if (this.bodyError !== undefined) throw this.bodyError;
      if (!input.isEmpty) {
        this.#continued = true;
        const chunk = this.#take();
        // The body may have used up the read that was watching.
        if (this.bodyDone) wire.watch();
        if (chunk !== undefined) return chunk;
        if (this.bodyDone) break;
      } else if (!this.#continued) {
        await this.sendContinue();
        // A read may have ended meanwhile.
        continue;
      }
      try {
        if (await wire.fillBody()) continue;
      } catch (error) {
        throw this.#fail(error);
      }
      throw this.#fail(new HttpError(400, "The client left in the middle of a body"));
    }
    if (this.bodyError !== undefined) throw this.bodyError;
    return null;
  }

  /** Tells a client that waits for it to send its body: RFC 9110, section 10.1.1. */
  async sendContinue(): Promise<void> {
    if (this.#continued) return;
    this.#continued = true;
    await this.#wire.writeInterim("HTTP/1.1 100 Continue\r\n\r\n");
  }

  /** Lets a reader that outlasts the response have the rest of the body. */
  async finishReading(): Promise<void> {
    if (!this.bodyDone) await this.body.finish(this.#wire.limits.bodyTimeoutMs);
  }

  /**
   * Reads what the handler and its reader left of the body, and drops it.
   *
   * @returns Whether the end was reached within the limit.
   */
  async drain(): Promise<boolean> {
    if (!this.bodyDone) await this.finishReading();
    if (this.bodyDone) return true;
    if (this.bodyError !== undefined || !this.#continued) return false;
    let left = this.#wire.limits.drainBytes;
    if (this.#remaining > left) return false;
    try {
      for (let chunk = await this.nextChunk(); chunk !== null; chunk = await this.nextChunk()) {
        left -= chunk.length;
        if (left < 0) return false;
      }
      return true;
    } catch {
      return false;
    }
  }

  /** Drops what has arrived of the body, without waiting. */
  drainBuffered(): void {
    const { input } = this.#wire;
    if (this.body.isWanted) return;
    this.body.drop();
    try {
      while (!this.bodyDone && !input.isEmpty) {
        const before = input.start;
        this.#take();
        if (input.start === before) return;
      }
    } catch {
      // Kept as the body's error: the connection ends with this response.
    }
  }

  #take(): Uint8Array<ArrayBuffer> | undefined {
    const { input, limits } = this.#wire;
    if (this.#chunks === undefined) {
      const length = Math.min(input.end - input.start, this.#remaining);
      const chunk = copy(input.buffer, input.start, input.start + length);
      input.start += length;
      this.#remaining -= length;
      if (this.#remaining === 0) this.#finish();
      return chunk;
    }
    const chunks = this.#chunks;
    try {
      input.start = chunks.next(input.buffer, input.start, input.end);
    } catch (error) {
      throw this.#fail(error);
    }
    if (chunks.done) this.#finish();
    const length = chunks.dataEnd - chunks.dataStart;
    if (length === 0) return undefined;
    this.#received += length;
    if (this.#received > limits.bodyBytes) {
      throw this.#fail(new HttpError(413, "Request body too large"));
    }
    return copy(input.buffer, chunks.dataStart, chunks.dataEnd);
  }

  #finish(): void {
    this.bodyDone = true;
    this.#trailers?.resolve(this.#makeTrailerHeaders());
  }

  #makeTrailerHeaders(): Headers {
    return new Headers(this.#chunks?.trailers ?? []);
  }

  #fail(error: unknown): unknown {
    this.bodyError ??= error;
    this.#trailers?.reject(error);
    return error;
  }
}

/** Fields with one value: where a client or a proxy repeats one, the first counts. */
const SINGLE_FIELDS: ReadonlySet<string> = new Set([
  "authorization",
  "content-type",
  "from",
  "if-modified-since",
  "if-unmodified-since",
  "max-forwards",
  "proxy-authorization",
  "referer",
  "user-agent",
]);
const SINGLE_LENGTHS = [...SINGLE_FIELDS, "cookie"]
  .reduce((lengths, { length }) => lengths | 1 << length, 0);

/** Whether a field is there already and must not be added; cookies are put to those that came. */
function isRepeated(list: [string, string][], name: string, value: string): boolean {
  const there = list.find((other) =>
    other[0].length === name.length && other[0].toLowerCase() === name.toLowerCase()
  );
  if (there === undefined) return false;
  const lower = name.toLowerCase();
  if (lower !== "cookie" && !SINGLE_FIELDS.has(lower)) return false;
  // RFC 9113, section 8.2.3: some clients send each cookie in a field of its own.
  if (lower === "cookie") there[1] += `; ${value}`;
  return true;
}

/** Fields that say how a message is framed or routed: they belong before a body, and only there. */
const FRAMING_FIELDS = ["content-length", "transfer-encoding", "trailer", "host"];

/**
 * The lines of fields around a response: of interim responses and of trailers.
 *
 * @throws {TypeError} If one of them would change the framing: RFC 9110, sections 6.5.1 and 8.6.
 */
export function fieldLines(headers: Headers): string {
  let lines = "";
  for (const [name, value] of headers) {
    if (FRAMING_FIELDS.includes(name)) {
      throw new TypeError(`Cannot send the field ${name} in trailers or an interim response`);
    }
    lines += `${name}: ${value}\r\n`;
  }
  return lines;
}

function copy(buffer: Uint8Array, start: number, end: number): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(end - start);
  bytes.set(buffer.subarray(start, end));
  return bytes;
}

function addressText(address: Deno.Addr | undefined): string {
  if (address === undefined || !("hostname" in address)) return "localhost";
  const { hostname, port } = address;
  return hostname.includes(":") ? `[${hostname}]:${port}` : `${hostname}:${port}`;
}

/** A handler's second argument. One is made for every request, so it only holds references. */
export class ExchangeInfo implements ConnectionInfo {
  readonly #exchange: Exchange;

  constructor(exchange: Exchange) {
    this.#exchange = exchange;
  }

  get remoteAddr(): Deno.Addr {
    return this.#exchange.forwarded?.address ?? this.#exchange.wire.stream.remoteAddr;
  }

  get localAddr(): Deno.Addr {
    const { stream } = this.#exchange.wire;
    return stream.localAddr ?? stream.remoteAddr;
  }

  get secure(): boolean {
    const protocol = this.#exchange.forwarded?.protocol;
    return protocol === undefined ? this.#exchange.wire.secure : protocol === "https";
  }

  get closing(): AbortSignal {
    return this.#exchange.wire.host.signal;
  }

  get completed(): Promise<void> {
    return this.#exchange.completed;
  }

  get trailers(): Promise<Headers> {
    return this.#exchange.trailers;
  }

  waitUntil(work: Promise<unknown>): void {
    this.#exchange.body.hasBackgroundWork = true;
    this.#exchange.wire.host.waitUntil?.(work);
  }

  async earlyHints(headers: HeadersInit): Promise<void> {
    const exchange = this.#exchange;
    if (exchange.answered) throw new TypeError("Cannot send early hints after the answer began");
    if (exchange.head.minorVersion === 0) return;
    const lines = fieldLines(new Headers(headers));
    await exchange.wire.writeInterim(`HTTP/1.1 103 Early Hints\r\n${lines}\r\n`);
  }

  sendTrailers(trailers: () => HeadersInit | Promise<HeadersInit>): void {
    this.#exchange.makeTrailers = bindContext(trailers);
  }

  upgrade(
    headers: HeadersInit,
    take: (connection: UpgradedConnection) => void | Promise<void>,
  ): Response {
    const exchange = this.#exchange;
    const { method, minorVersion, upgrade } = exchange.head;
    if (method !== "CONNECT" && (!upgrade || minorVersion === 0)) {
      throw new TypeError("Cannot upgrade a connection whose client did not ask for it");
    }
    // Fields that middleware adds to the response, such as cookies, are sent too.
    const response = markUpgrade(new Response(null, { headers }));
    exchange.upgraded = { response, headers: response.headers, take: bindContext(take) };
    return response;
  }
}
