/** Lets a fetch-style handler respond on a stream. */
import { bindContext } from "../../_internal/async_context.ts";
import type { ConnectionInfo, Handler, ProtocolHost, UpgradedConnection } from "../handler.ts";
import { HttpError } from "../http_error.ts";
import { RunningHandlers } from "../request/running_handlers.ts";
import { LazyRequest } from "../server/http1_request.ts";
import { utf8Length } from "../server/http1_output.ts";
import { type Outgoing, readResponse, statedLength } from "../server/http1_response.ts";
import { currentDate, fieldsOf } from "./fetch_fields.ts";
import { FetchRequest } from "./fetch_request.ts";
import type { Addresses, ExchangeLimits, ExchangeStream } from "./exchange_stream.ts";
import { hasValidUrl } from "./message.ts";
import type { Http2Request } from "./stream.ts";
import { Tunnel } from "./tunnel.ts";
import { markUpgrade } from "../response/copy_response.ts";
import { mayHideWholeBody, recoverWholeBody } from "../server/hidden_body.ts";

const encoder = new TextEncoder();
const EMPTY = new Uint8Array(0);

interface Upgrade {
  readonly response: Response;
  readonly take: (connection: UpgradedConnection) => void | Promise<void>;
}

/** One request on its way through a handler; also the handler's `ConnectionInfo`. */
export class FetchExchange implements ConnectionInfo {
  readonly #stream: ExchangeStream;
  readonly #addresses: Addresses;
  readonly #host: ProtocolHost;
  readonly #source: FetchRequest;
  #makeTrailers: (() => HeadersInit | Promise<HeadersInit>) | undefined;
  #completed: PromiseWithResolvers<void> | undefined;
  #isComplete = false;
  #hasResponded = false;
  #upgrade: Upgrade | undefined;

  constructor(
    stream: ExchangeStream,
    addresses: Addresses,
    host: ProtocolHost,
    limits: ExchangeLimits,
  ) {
    this.#stream = stream;
    this.#addresses = addresses;
    this.#host = host;
    this.#source = new FetchRequest(stream, limits);
    stream.sendTimeoutMs = limits.stallTimeoutMs;
  }

  get remoteAddr(): Deno.Addr {
    return this.#addresses.remoteAddr;
  }

  get localAddr(): Deno.Addr {
    return this.#addresses.localAddr ?? this.#addresses.remoteAddr;
  }

  get secure(): boolean {
    return this.#addresses.secure ?? false;
  }

  get closing(): AbortSignal {
    return this.#host.signal;
  }

  get completed(): Promise<void> {
    this.#completed ??= Promise.withResolvers();
    this.#completed.promise.catch(() => {});
    if (this.#isComplete) this.#completed.resolve();
    return this.#completed.promise;
  }

  #complete(): void {
    this.#isComplete = true;
    this.#completed?.resolve();
  }

  #fail(error: unknown): void {
    // A handler may ask for the promise later.
    void this.completed;
    this.#completed!.reject(error);
  }

  get trailers(): Promise<Headers> {
    return this.#source.trailers;
  }

  waitUntil(work: Promise<unknown>): void {
    this.#source.body.hasBackgroundWork = true;
    this.#host.waitUntil?.(work);
  }

  // deno-lint-ignore require-await -- failures are rejections, as over HTTP/1
  async earlyHints(headers: HeadersInit): Promise<void> {
    if (this.#hasResponded) throw new TypeError("Cannot send early hints after the response began");
    this.#stream.respond(103, [...new Headers(headers)]);
  }

  sendTrailers(trailers: () => HeadersInit | Promise<HeadersInit>): void {
    this.#makeTrailers = bindContext(trailers);
  }

  upgrade(headers: HeadersInit, take: Upgrade["take"]): Response {
    if (this.#stream.request.method !== "CONNECT") {
      throw new TypeError("Cannot upgrade a connection whose client did not ask for it");
    }
    const response = markUpgrade(new Response(null, { headers }));
    this.#upgrade = { response, take: bindContext(take) };
    return response;
  }

  /** Has the request handled and the response sent; never rejects. */
  async run(handler: Handler): Promise<void> {
    const host = this.#host;
    const request = new LazyRequest(this.#source) as unknown as Request;
    try {
      let response: Response;
      try {
        const given = handler(request, this);
        // The connection does not wait for the handler of a stream that its client has reset.
        if (given instanceof Promise) RunningHandlers.of(host.signal)?.add(given);
        response = given instanceof Response ? given : await given;
        checkResponse(response);
        if (response === this.#upgrade?.response) return await this.#handOver(this.#upgrade);
      } catch (error) {
        if (this.#stream.error !== undefined) throw this.#stream.error;
        if (error === this.#source.bodyError && error instanceof HttpError) {
          return this.#refuse(error);
        }
        response = await host.onError(error, request);
        checkResponse(response);
      }

      let outgoing = readResponse(response);
      if (mayHideWholeBody(outgoing.body)) outgoing.body = await recoverWholeBody(outgoing.body);
      const lengthError = this.#lengthErrorOf(outgoing);
      if (lengthError !== undefined) {
        response = await host.onError(lengthError, request);
        checkResponse(response);
        outgoing = readResponse(response);
      }

      const sending = this.#send(outgoing);
      if (sending !== undefined) await sending;
      const reading = this.#source.finishReading();
      this.#complete();
      if (reading !== undefined) await reading;
    } catch (error) {
      await this.#breakOff(error, request);
    }
  }

  /** The response stopped halfway, or can't be sent: the client must not take it for complete. */
  async #breakOff(error: unknown, request: Request): Promise<void> {
    this.#fail(error);
    if (this.#stream.error !== undefined) return;
    this.#stream.cancel("internal_error");
    try {
      await this.#host.onError(error, request);
    } catch {
      // It was told.
    }
  }

  #refuse(error: HttpError): void {
    const stream = this.#stream;
    stream.respond(error.status, [
      ["content-type", "text/plain; charset=utf-8"],
      currentDate(this.#host.clock),
    ]);
    stream.write(encoder.encode(`${error.message}\n`), true).catch(() => {});
    stream.discard();
    this.#fail(error);
  }

  async #handOver({ response, take }: Upgrade): Promise<void> {
    const fields = fieldsOf([...response.headers], 200, this.#host.clock)
      .filter(([name]) => name !== "sec-websocket-accept");
    this.#hasResponded = true;
    this.#stream.readTimeoutMs = this.#stream.sendTimeoutMs = Infinity;
    this.#stream.respond(200, fields);
    const tunnel = new Tunnel(this.#stream, this.#addresses);
    try {
      await take(tunnel);
      tunnel.close();
      this.#complete();
    } catch (error) {
      this.#stream.cancel("connect_error");
      this.#fail(error);
    }
  }

  #isBodiless(status: number): boolean {
    return this.#stream.request.method === "HEAD" || status === 204 || status === 304;
  }

  /** The error of a whole body that does not have its stated length, which clients would refuse. */
  #lengthErrorOf(outgoing: Outgoing): TypeError | undefined {
    const { status, body } = outgoing;
    if (body instanceof ReadableStream || this.#isBodiless(status)) return undefined;
    const stated = statedLength(outgoing);
    if (!(stated >= 0)) return undefined;

    const length = typeof body === "string" ? utf8Length(body) : body?.length ?? 0;
    if (length === stated) return undefined;
    return new TypeError(
      `A response's body of ${length} bytes does not fit its Content-Length of ${stated}`,
    );
  }

  /** Sends a response; without a promise where nothing has to be waited for. */
  #send(outgoing: Outgoing): Promise<void> | undefined {
    const { status, fields: given, body } = outgoing;
    const stream = this.#stream;
    const fields = fieldsOf(given, status, this.#host.clock);
    this.#hasResponded = true;
    const isBodiless = this.#isBodiless(status);
    if (body instanceof ReadableStream) {
      stream.respondChecked(status, fields, isBodiless);
      return isBodiless ? body.cancel() : this.#sendStream(body, statedLength(outgoing));
    }
    const bytes = typeof body === "string" ? encoder.encode(body) : body ?? EMPTY;
    const { length } = bytes;
    if (status !== 204 && (length > 0 || !isBodiless) && !hasLength(fields)) {
      fields.push(["content-length", String(length)]);
    }
    const hasTrailers = this.#makeTrailers !== undefined && !isBodiless;
    if (isBodiless || (length === 0 && !hasTrailers)) {
      stream.respondChecked(status, fields, true);
      return undefined;
    }
    stream.respondChecked(status, fields, false);
    const written = stream.write(bytes, !hasTrailers);
    return hasTrailers ? this.#end() : written;
  }

  /** Sends a body that must have `length` bytes, unless that is -1. */
  async #sendStream(body: ReadableStream<Uint8Array>, length: number): Promise<void> {
    const stream = this.#stream;
    const reader = body.getReader();
    const onAbort = bindContext(() => void reader.cancel(stream.error).catch(() => {}));
    stream.signal.addEventListener("abort", onAbort, { once: true });
    try {
      if (stream.error !== undefined) throw stream.error;
      let sent = 0;
      while (true) {
        const { done, value } = await reader.read();
        if (done) break;
        if (!(value instanceof Uint8Array)) {
          throw new TypeError("A response's body must be a stream of Uint8Array");
        }
        sent += value.length;
        if (length >= 0 && sent > length) throw streamLengthError(sent, length);
        await stream.write(value);
      }
      if (stream.error !== undefined) throw stream.error;
      if (sent < length) throw streamLengthError(sent, length);
      await this.#end();
    } catch (error) {
      reader.cancel(error).catch(() => {});
      throw error;
    } finally {
      stream.signal.removeEventListener("abort", onAbort);
    }
  }

  async #end(): Promise<void> {
    const trailers = await this.#makeTrailers?.() ?? [];
    await this.#stream.end([...new Headers(trailers)]);
  }
}

/** Chooses the handler of a request: the application, or one that refuses it. */
export function handlerFor(request: Http2Request, host: ProtocolHost): Handler {
  const { method, protocol } = request;
  if (!hasValidUrl(request)) return () => new Response("Invalid authority\n", { status: 400 });
  if (method === "CONNECT" && protocol === undefined) return host.connect ?? notImplemented;
  return method === "TRACE" || method === "TRACK" ? notImplemented : host.handler;
}

function notImplemented({ method }: Request): Response {
  return new Response(`Method ${method} is not supported\n`, { status: 501 });
}

function streamLengthError(sent: number, length: number): TypeError {
  return new TypeError(`Cannot send ${sent} bytes with a content-length of ${length}`);
}

function hasLength(fields: readonly (readonly [string, string])[]): boolean {
  for (let index = 0; index < fields.length; index++) {
    if (fields[index]![0] === "content-length") return true;
  }
  return false;
}

function checkResponse(response: unknown): void {
  if (!(response instanceof Response)) throw new TypeError("A handler must return a Response");
  if (response.status < 200) {
    throw new TypeError(`Cannot send a response with status ${response.status}`);
  }
}
