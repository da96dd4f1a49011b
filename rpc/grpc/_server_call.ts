/** One call on its way through a server. */
import { stopIterator } from "../../_internal/sync/stop_iterator.ts";
import { bindContext, boundAbortController } from "../../_internal/async_context.ts";
import { callSafely } from "../../_internal/call_safely.ts";
import { type Log, logEntry } from "../../_internal/log.ts";
import { messageOf } from "../../_internal/message_of.ts";
import type { Clock, Timer } from "../../_internal/time.ts";
import type { Span } from "../../_internal/trace/span.ts";
import { readTraceContext } from "../../_internal/trace/trace_context.ts";
import { activeTracer, inServerSpan, type Tracer } from "../../_internal/trace/tracer.ts";
import type { MethodType } from "../protobuf/mod.ts";
import {
  clientCertificateOf,
  type HeaderField,
  Http2Error,
  type Http2ServerStream,
} from "../../web/http2/mod.ts";
import { callAttributes, type Latencies } from "../internal.ts";
import { Backlog, MIN_COUNTED_BYTES } from "./_backlog.ts";
import { CallEmitter } from "./_call_events.ts";
import { ACCEPTED, type Compression, isKnown } from "./_compression.ts";
import { parseTimeout } from "./_deadline.ts";
import { fieldOf, frameMessage, MessageReader } from "./_framing.ts";
import { isPublicStatus } from "./_is_public_status.ts";
import type { GrpcLimits } from "./limits.ts";
import { Metadata, type MetadataInit } from "./metadata.ts";
import type {
  AuthContext,
  CallEvents,
  MethodHandler,
  PipeDestination,
  ServerCall,
  ServerInterceptor,
} from "./server_call.ts";
import type { MethodDefinition } from "./service.ts";
import { encodeDetails, GrpcError, status, toGrpcError } from "./status.ts";

/** A method that a server offers. */
export interface ServedMethod {
  readonly definition: MethodDefinition<unknown, unknown>;
  readonly handler: MethodHandler<unknown, unknown>;
  /** Whether it came from `addService()`: it calls back, and its stream ends only at `call.end()`. */
  readonly isGrpcJs: boolean;
  /** The method as its `.proto` file has it, where there is one. */
  readonly schema: MethodType | undefined;
  readonly latencies: Latencies;
}

/** The connection that a call came over. */
export interface ServedConnection {
  readonly remoteAddr: Deno.Addr;
  readonly secure?: boolean;
}

/** The parts of a server that a call needs. */
export interface CallHost {
  readonly limits: GrpcLimits;
  readonly compression: Compression;
  interceptors: readonly ServerInterceptor[];
  clock: Clock;
  tracer: Tracer | undefined;
  log: Log | undefined;
}

interface Pausable {
  pause(): unknown;
  resume(): unknown;
}

const CONTENT_TYPE: HeaderField = ["content-type", "application/grpc"];
const ACCEPT_ENCODING: HeaderField = ["grpc-accept-encoding", ACCEPTED];
const HEAD: readonly HeaderField[] = [CONTENT_TYPE, ACCEPT_ENCODING];
const SUCCESS: readonly HeaderField[] = [["grpc-status", "0"]];

const CALLBACK_ADVICE = "A handler that calls back needs addService() instead of add()";

const backlogs = new WeakMap<ServedConnection, Backlog>();

export class ServerCallCore implements ServerCall<unknown, unknown> {
  request: unknown = undefined;
  readonly #stream: Http2ServerStream;
  readonly #connection: ServedConnection;
  readonly #method: ServedMethod;
  readonly #host: CallHost;
  readonly #reader: MessageReader;
  #metadata: Metadata | undefined;
  #trailer: unknown;
  #encoding: Compression = "identity";
  #deadlineMs = Infinity;
  readonly #startedMs: number;
  #hasTraceContext = false;
  #timer: Timer | undefined;
  #abort: AbortController | undefined;
  #isHeadSent = false;
  #isEnded = false;
  #interruption: GrpcError | undefined;
  #ending: PromiseWithResolvers<void> | undefined;
  /** Rejects with the error that `destroy()` was given. */
  #destroyed: PromiseWithResolvers<never> | undefined;
  #isDestroyed = false;
  #events: CallEmitter | undefined;
  /** The Node.js stream that is piped to this call. It would pause by itself only if `write()` returned `false`. */
  #source: Pausable | undefined;
  /** Whether the stream ended because its handler returned, and no write has been logged as too late. */
  #hasReturned = false;

  constructor(
    stream: Http2ServerStream,
    connection: ServedConnection,
    method: ServedMethod,
    host: CallHost,
  ) {
    this.#stream = stream;
    this.#connection = connection;
    this.#method = method;
    this.#host = host;
    this.#startedMs = host.clock.monotonic();
    this.#reader = new MessageReader(stream, host.limits.receiveMessageBytes);
    method.latencies.active++;
  }

  // What handlers see.

  get metadata(): Metadata {
    return this.#metadata ??= Metadata.fromFields(this.#stream.request.fields);
  }

  get signal(): AbortSignal {
    if (this.#abort === undefined) {
      const abort = this.#abort = boundAbortController();
      const { signal } = this.#stream;
      if (signal.aborted) abort.abort(signal.reason);
      else signal.addEventListener("abort", () => abort.abort(signal.reason), { once: true });
    }
    return this.#abort.signal;
  }

  get cancelled(): boolean {
    return this.signal.aborted;
  }

  getPeer(): string {
    const address = this.#connection.remoteAddr;
    if (address.transport !== "tcp" && address.transport !== "udp") return "unix";
    const { hostname, port } = address;
    return hostname.includes(":") ? `[${hostname}]:${port}` : `${hostname}:${port}`;
  }

  getAuthContext(): AuthContext {
    const certificate = clientCertificateOf(this.#connection);
    return {
      ...(this.#connection.secure ? { transportSecurityType: "ssl" } : {}),
      ...(certificate === undefined ? {} : { sslPeerCertificate: certificate }),
    };
  }

  getDeadline(): Date | number {
    return this.#deadlineMs === Infinity ? Infinity : new Date(this.#deadlineMs);
  }

  getPath(): string {
    return this.#stream.request.path;
  }

  getHost(): string {
    return this.#stream.request.authority;
  }

  sendMetadata(metadata: Metadata): void {
    if (this.#isEnded) return;
    // Not thrown: from a timer, that would end the process.
    if (this.#isHeadSent) {
      return this.destroy(new TypeError("Cannot send metadata after the first message"));
    }
    try {
      this.#sendHead(fieldsOf(metadata));
    } catch (error) {
      this.destroy(error);
    }
  }

  setTrailer(metadata: Metadata): void {
    this.#trailer = metadata;
  }

  on<Name extends keyof CallEvents<unknown>>(
    name: Name,
    listener: CallEvents<unknown>[Name],
  ): this {
    (this.#events ??= new CallEmitter(this)).add(name, listener, false);
    return this;
  }

  once<Name extends keyof CallEvents<unknown>>(
    name: Name,
    listener: CallEvents<unknown>[Name],
  ): this {
    (this.#events ??= new CallEmitter(this)).add(name, listener, true);
    return this;
  }

  off<Name extends keyof CallEvents<unknown>>(
    name: Name,
    listener: CallEvents<unknown>[Name],
  ): this {
    this.#events?.remove(name, listener);
    return this;
  }

  get addListener(): this["on"] {
    return this.on;
  }

  get removeListener(): this["off"] {
    return this.off;
  }

  read(): unknown {
    return this.#events?.read() ?? null;
  }

  pause(): this {
    (this.#events ??= new CallEmitter(this)).pause();
    return this;
  }

  resume(): this {
    (this.#events ??= new CallEmitter(this)).resume();
    return this;
  }

  pipe<Destination extends PipeDestination<unknown>>(
    destination: Destination,
    { end = true }: { end?: boolean } = {},
  ): Destination {
    (this.#events ??= new CallEmitter(this)).pipe(destination, end);
    return destination;
  }

  emit(name: "error" | "pipe", value: unknown): boolean {
    if (name === "error") this.destroy(value);
    else if (name === "pipe") this.#source = value as Pausable;
    return name === "error";
  }

  destroy(error: unknown = new GrpcError(status.CANCELLED, "The handler ended the call")): void {
    if (this.#isEnded || this.#isDestroyed) return;
    this.#isDestroyed = true;
    this.#failure.reject(error);
    this.#events?.emit("error", error);
  }

  get #failure(): PromiseWithResolvers<never> {
    if (this.#destroyed === undefined) {
      this.#destroyed = Promise.withResolvers();
      this.#destroyed.promise.catch(ignore);
    }
    return this.#destroyed;
  }

  write(message: unknown, callback?: (error?: unknown) => unknown): Promise<void> {
    if (this.#hasReturned) {
      this.#hasReturned = false;
      this.#logError(
        "a handler wrote after it had returned; use addService() for such handlers",
        {},
      );
    }
    const written = this.#write(message);
    // Handlers written for grpc-js don't await this: a client that leaves must not end the process.
    written.catch(ignore);
    if (typeof callback === "function") {
      written.then(() => callback(), callback).catch((error) => this.destroy(error));
    }
    if (this.#source !== undefined) {
      this.#source.pause();
      written.then(() => this.#source?.resume(), ignore);
    }
    return written;
  }

  #write(message: unknown): Promise<void> {
    if (this.#isEnded || this.#isDestroyed) {
      return Promise.reject(new GrpcError(status.CANCELLED, "The call is over"));
    }
    try {
      const bytes = this.#method.definition.responseSerialize(message);
      const framed = frameMessage(bytes, this.#encoding, this.#host.limits.sendMessageBytes);
      this.#sendHead();
      const written = this.#stream.write(framed);
      if (framed.length >= MIN_COUNTED_BYTES && !this.#method.definition.responseStream) {
        if (!backlogs.has(this.#connection)) backlogs.set(this.#connection, new Backlog());
        backlogs.get(this.#connection)!.add(framed.length, written);
      }
      return written;
    } catch (cause) {
      const error = cause instanceof GrpcError ? cause : new GrpcError(
        status.INTERNAL,
        `Cannot write the response: ${toGrpcError(cause).details}`,
      );
      this.#interrupt(error);
      return Promise.reject(error);
    }
  }

  /** Ends a call whose handler may still run. */
  #interrupt(error: GrpcError): void {
    this.#interruption = error;
    this.#sendStatus(error);
    (this.#abort ??= new AbortController()).abort(error);
    this.end();
  }

  end(trailer?: Metadata): void {
    if (typeof trailer === "object" && trailer !== null) this.#trailer = trailer;
    this.#ending ??= Promise.withResolvers();
    this.#ending.resolve();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<unknown> {
    for (let bytes = await this.#next(); bytes !== null; bytes = await this.#next()) {
      yield this.#deserialize(bytes);
    }
  }

  #deserialize(bytes: Uint8Array): unknown {
    try {
      return this.#method.definition.requestDeserialize(bytes);
    } catch (error) {
      throw new GrpcError(status.INTERNAL, `Cannot read the request: ${messageOf(error)}`);
    }
  }

  async #next(): Promise<Uint8Array | null> {
    try {
      const bytes = this.#interruption === undefined ? await this.#reader.next() : null;
      // The rest of the requests was dropped: what came so far must not look complete.
      if (this.#interruption !== undefined) throw this.#interruption;
      return bytes;
    } catch (error) {
      if (error instanceof Http2Error) throw new GrpcError(status.CANCELLED, "The client left");
      throw error;
    }
  }

  // The call's way.

  /** Runs the handler, and sends what it gives; never rejects. `outer` is the span of an HTTP request that carries the call. */
  async run(outer?: Span): Promise<void> {
    try {
      this.#readFields();
      const { interceptors, tracer } = this.#host;
      if (tracer !== undefined || this.#hasTraceContext) await this.#runInSpan(outer);
      else if (interceptors.length === 0) await this.#handle();
      else await this.#intercept(0);
      this.#sendStatus(undefined);
    } catch (error) {
      const failure = toGrpcError(error);
      // A client that cancels its call has not made the handler fail.
      const isCancellation = this.cancelled && error === this.signal.reason;
      if (this.#isEnded || isCancellation || isPublicStatus(error)) this.#sendStatus(failure);
      else {
        this.#sendStatus(new GrpcError(failure.code, "Unknown Error", failure.metadata));
        this.#logError("a handler failed", { error });
        if (this.#host.log === undefined) console.error(`${this.getPath()} failed:`, error);
      }
    }
    this.#events?.emit("finish");
    this.#events?.emit("close");
  }

  #logError(message: string, details: object): void {
    const { log, clock } = this.#host;
    callSafely(() =>
      log?.(logEntry("error", message, { path: this.getPath(), ...details }, clock))
    );
  }

  #runInSpan(outer: Span | undefined): Promise<void> {
    const { fields, path } = this.#stream.request;
    const tracer = this.#host.tracer ?? (outer && activeTracer());
    const caller = outer ?? readTraceContext({ get: (name) => fieldOf(fields, name) });
    const name = path.slice(1);
    return inServerSpan(tracer, caller, name, callAttributes("grpc", name), async (span) => {
      await this.#intercept(0);
      if (this.#interruption !== undefined) span.fail(this.#interruption);
    });
  }

  async #intercept(index: number): Promise<void> {
    const interceptor = this.#host.interceptors[index];
    if (interceptor === undefined) return await this.#handle();

    let running: Promise<void> | undefined;
    await interceptor(this, () => {
      const inner = this.#intercept(index + 1);
      running = inner;
      inner.catch(() => {}).then(() => running = undefined);
      return inner;
    });
    // An interceptor that forgot to await `next()` must not end the call with OK.
    await running;
  }

  #readFields(): void {
    let accepted = "";
    for (const [name, value] of this.#stream.request.fields) {
      if (name === "traceparent") this.#hasTraceContext = true;
      if (name.charCodeAt(0) !== 0x67 || !name.startsWith("grpc-")) continue;
      if (name === "grpc-accept-encoding") {
        accepted = value;
      } else if (name === "grpc-encoding") {
        if (!isKnown(value)) {
          throw new GrpcError(status.UNIMPLEMENTED, `Unknown grpc-encoding: ${value}`);
        }
        this.#reader.encoding = value;
      } else if (name === "grpc-timeout") {
        const timeoutMs = parseTimeout(value);
        if (timeoutMs === undefined) {
          throw new GrpcError(status.INTERNAL, `Invalid grpc-timeout: ${value}`);
        }
        this.#setDeadline(timeoutMs);
      }
    }
    const { compression } = this.#host;
    if (compression !== "identity" && accepted.split(/ *, */).includes(compression)) {
      this.#encoding = compression;
    }
  }

  #setDeadline(timeoutMs: number): void {
    const { clock } = this.#host;
    this.#deadlineMs = clock.now() + timeoutMs;
    this.#timer = clock.after(timeoutMs, () => {
      this.#interrupt(new GrpcError(status.DEADLINE_EXCEEDED, "Deadline exceeded"));
    });
    // A handler that goes on for a client that left has no deadline to meet.
    this.#stream.closed.catch(() => this.#timer?.cancel());
  }

  async #handle(): Promise<void> {
    const { definition, handler, isGrpcJs } = this.#method;
    if (!definition.requestStream) {
      const bytes = await this.#next();
      if (bytes === null) throw new GrpcError(status.INTERNAL, "The request has no message");
      this.request = this.#deserialize(bytes);
      if (!this.#reader.isEnded && await this.#next() !== null) {
        throw new GrpcError(status.INTERNAL, "The request has more than one message");
      }
    }
    if (definition.responseStream) {
      return await Promise.race([this.#failure.promise, this.#handleStream()]);
    }
    while (this.#backlog?.isFull) await this.#backlog.wait(this.signal);
    let response = isGrpcJs ? this.#callBack() : handler(this, this.#refuseCallback);
    // A response that is there is counted before the next call's handler makes its own.
    if (typeof (response as PromiseLike<unknown> | undefined)?.then === "function") {
      response = await response;
      while (this.#backlog?.isFull) await this.#backlog.wait(this.signal);
    }
    if (this.#isDestroyed) await this.#failure.promise;
    if (this.#isEnded) return;
    if (isNothing(response) || response === null || response === this) {
      const advice = isGrpcJs ? "" : `. ${CALLBACK_ADVICE}`;
      throw new GrpcError(status.INTERNAL, `The handler gave no response${advice}`);
    }
    // Not awaited: the trailers follow at once.
    void this.write(response);
    if (this.#interruption !== undefined) throw this.#interruption;
  }

  readonly #refuseCallback = (): void => {
    this.destroy(new GrpcError(status.INTERNAL, CALLBACK_ADVICE));
  };

  get #backlog(): Backlog | undefined {
    return backlogs.get(this.#connection);
  }

  async #handleStream(): Promise<void> {
    const { handler, isGrpcJs } = this.#method;
    const result = handler(this, (error, _response, trailer) => {
      if (!isGrpcJs) return this.#refuseCallback();
      if (error !== null && error !== undefined) this.destroy(error);
      this.end(trailer);
    });
    // `(call) => call.on(…)` returns the call, which is iterable.
    if (
      isGrpcJs || isNothing(result) || (result === this && this.#events !== undefined)
    ) {
      if (result instanceof Promise) result.catch((error) => this.destroy(error));
    } else {
      const responses = isIterable(result) ? result : await result;
      if (isIterable(responses)) return await this.#sendAll(responses);
      if (this.#events === undefined) {
        this.#hasReturned = this.#ending === undefined;
        return;
      }
    }
    this.#ending ??= Promise.withResolvers();
    const { signal } = this;
    if (signal.aborted) return;
    signal.addEventListener("abort", () => this.end(), { once: true });
    await this.#ending.promise;
  }

  async #sendAll(responses: AsyncIterable<unknown> | Iterable<unknown>): Promise<void> {
    const iterator = Symbol.asyncIterator in responses
      ? responses[Symbol.asyncIterator]()
      : responses[Symbol.iterator]();
    let pending: ReturnType<typeof iterator.next> | undefined;
    // A generator sees this when its own `await` ends; other iterators at once.
    const stop = bindContext(() => stopIterator(iterator, pending));
    const { signal } = this;
    signal.addEventListener("abort", stop, { once: true });
    try {
      while (true) {
        pending = iterator.next();
        const next = await pending;
        if (next.done) return;
        await this.#write(next.value);
      }
    } catch (error) {
      stop();
      throw error;
    } finally {
      signal.removeEventListener("abort", stop);
    }
  }

  #callBack(): Promise<unknown> {
    const { handler } = this.#method;
    return new Promise((resolve, reject) => {
      this.#failure.promise.catch(reject);
      const returned = handler(this, (error, response, trailer) => {
        if (trailer !== undefined && trailer !== null) this.#trailer = trailer;
        if (error !== null && error !== undefined) reject(error);
        else resolve(response);
      });
      // An async function may also throw before it calls back.
      Promise.resolve(returned).catch(reject);
    });
  }

  #sendHead(initial?: readonly HeaderField[]): void {
    if (this.#isHeadSent) return;
    let fields = HEAD;
    if (this.#encoding !== "identity") fields = [...fields, ["grpc-encoding", this.#encoding]];
    if (initial !== undefined) fields = [...fields, ...initial];
    this.#stream.respond(200, fields);
    this.#isHeadSent = true;
  }

  /** Ends the call: the first status counts. */
  #sendStatus(error: GrpcError | undefined): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#timer?.cancel();
    let trailers: readonly HeaderField[];
    try {
      trailers = trailersOf(error, this.#trailer);
    } catch (cause) {
      this.#logError("a handler failed", { error: cause });
      error = new GrpcError(
        status.INTERNAL,
        `Cannot send the status: ${toGrpcError(cause).details}`,
      );
      trailers = trailersOf(error, undefined);
    }
    const { latencies } = this.#method;
    latencies.active--;
    latencies.add(this.#host.clock.monotonic() - this.#startedMs, error !== undefined);
    try {
      if (this.#isHeadSent || error === undefined) {
        this.#sendHead();
        this.#stream.end(trailers).catch(() => this.#stream.cancel("internal_error"));
      } else this.#stream.respond(200, [...HEAD, ...trailers], true);
      this.#stream.discard();
    } catch {
      this.#stream.cancel("internal_error");
    }
  }
}

function ignore(): void {}

/** Whether a handler has returned nothing of use: `(call) => setTimeout(…)` returns its timer by accident. */
function isNothing(result: unknown): boolean {
  return result === undefined ||
    typeof (result as { hasRef?: unknown } | null)?.hasRef === "function";
}

function trailersOf(error: GrpcError | undefined, trailer: unknown): readonly HeaderField[] {
  if (error === undefined) {
    return trailer === undefined ? SUCCESS : [...SUCCESS, ...fieldsOf(trailer)];
  }
  return [
    [
      "grpc-status",
      String(Object.values(status).includes(error.code) ? error.code : status.UNKNOWN),
    ],
    ["grpc-message", encodeDetails(error.details)],
    ...fieldsOf(trailer),
    ...fieldsOf(error.metadata),
  ];
}

/** The fields of metadata as a handler gave it, which may be a plain object or the `Metadata` of grpc-js. */
function fieldsOf(given: unknown): HeaderField[] {
  if (given === undefined || given === null) return [];
  if (given instanceof Metadata) return given.toFields();
  if (typeof given !== "object") throw new TypeError(`Cannot use a ${typeof given} as metadata`);
  const { toJSON } = given as Partial<Metadata>;
  return new Metadata((typeof toJSON === "function" ? toJSON.call(given) : given) as MetadataInit)
    .toFields();
}

function isIterable(value: unknown): value is AsyncIterable<unknown> | Iterable<unknown> {
  return typeof value === "object" && value !== null &&
    (Symbol.asyncIterator in value || Symbol.iterator in value);
}
