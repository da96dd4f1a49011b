import { callSafely } from "../_internal/call_safely.ts";
import type { Clock } from "../_internal/time.ts";
import { readTraceContext } from "../_internal/trace/trace_context.ts";
import { inServerSpan, type Tracer } from "../_internal/trace/tracer.ts";
import { isInternalFailure } from "../_internal/is_internal_failure.ts";
import type { ByteReader } from "./_byte_reader.ts";
import {
  CallFlag,
  isStream,
  MAGIC,
  MAX_NAME_BYTES,
  Refusal,
  Release,
  ResultKind,
  Special,
  VERSION,
} from "./_call_frame.ts";
import { Frame, FrameChannel, type FrameHandler, type RpcStream } from "./_channel.ts";
import type { Deadline, Deadlines } from "./_deadlines.ts";
import { describeError, type ErrorData, fieldsOf } from "./_errors.ts";
import type { Latencies } from "./_latencies.ts";
import { type ArgumentsSchema, type Method, offerOf, schemaOf, targetOptions } from "./_methods.ts";
import {
  readError,
  sendError,
  sendErrorData,
  type StreamEnd,
  type StreamHost,
  StreamReceiver,
  StreamSender,
} from "./_streams.ts";
import { callAttributes } from "./_trace.ts";
import { type CodecMessage, readValue, type RpcCodec, withVersions, writeValue } from "./codec.ts";
import { inCall, type RpcContext } from "./context.ts";
import type { RpcServerLimits } from "./limits.ts";
import { readMessagePack } from "./message_pack.ts";
import { RpcError } from "./rpc_error.ts";
import { RpcTarget } from "./rpc_target.ts";

/** A method that clients may call. */
export interface BoundMethod {
  readonly target: object;
  readonly run: Method;
  readonly schema: ArgumentsSchema | undefined;
  readonly latencies: Latencies;
}

/** The parts of a server that a connection needs. */
export interface ServerHost {
  readonly codecs: readonly RpcCodec[];
  readonly limits: RpcServerLimits;
  readonly clock: Clock;
  readonly tracer: Tracer | undefined;
  readonly deadlines: Deadlines;
  /** Runs the interceptors around a method; undefined without any. */
  readonly intercept: ((context: RpcContext, run: () => unknown) => unknown) | undefined;
  readonly mapError: ((error: unknown, context: RpcContext) => unknown) | undefined;
  readonly errorFields: readonly string[] | true;
  logError(message: string, details: object): void;
  find(service: string, method: string): BoundMethod | undefined;
  /** The figures of a method of an object. */
  latencies(service: string, method: string): Latencies;
}

/** A method by the number that its client gave it. */
interface KnownMethod {
  readonly service: string;
  readonly method: string;
  bound: BoundMethod | undefined;
  readonly request: CodecMessage;
  readonly response: CodecMessage;
}

const NO_METADATA: Readonly<Record<string, string>> = Object.freeze({});
const UNDESCRIBED: ErrorData = { name: "Error", message: "The call failed" };
const MAX_METHODS = 4_096;
/** Streams and references stand among the first so many arguments. */
const MAX_SPECIAL_ARGUMENTS = 256;

class ServerCall implements RpcContext, Deadline {
  args: unknown[] = [];
  metadata: Readonly<Record<string, string>> = NO_METADATA;
  /** Whether the method itself was entered. */
  started = false;
  ended = false;
  deadlineMs = Infinity;
  startMs = 0;
  slot?: Set<Deadline> | undefined;
  sender: StreamSender | undefined;
  receivers: Map<number, StreamReceiver> | undefined;
  kept: PromiseWithResolvers<unknown> | undefined;
  latencies: Latencies | undefined;
  /** Settles when the call ends, which ends its span. */
  traced: PromiseWithResolvers<void> | undefined;
  /** The class of the object whose method is called, if that is not a service. */
  className: string | undefined;
  /** The method's own error, where interceptors may throw others. */
  methodError: unknown;
  /** The failure of a schema or an interceptor that is not for the client. */
  hiddenError: unknown;
  #controller: AbortController | undefined;
  #endings: StreamEnd[] | undefined;

  constructor(
    readonly connection: ServerConnection,
    readonly id: number,
    readonly known: KnownMethod,
    readonly request: Request | undefined,
  ) {}

  get service(): string {
    return this.className ?? this.known.service;
  }

  get method(): string {
    return this.known.method;
  }

  get remoteAddr(): Deno.Addr | undefined {
    return this.connection.remoteAddr;
  }

  get remainingMs(): number {
    return Math.max(0, this.deadlineMs - this.connection.clock.monotonic());
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.ended) this.#controller.abort();
    return this.#controller.signal;
  }

  /** Tells the method that nobody waits any more. */
  abort(reason: RpcError): void {
    this.ended = true;
    this.kept?.reject(reason);
    this.traced?.reject(reason);
    this.#controller?.abort(reason);
    this.sender?.stop();
    this.tellEnd(true, reason);
    for (const receiver of this.receivers?.values() ?? []) receiver.end(true, reason);
  }

  /** Runs the method with this call as its context. */
  invoke({ run, target }: BoundMethod): unknown {
    // An interceptor may have waited beyond the end of the call.
    if (this.ended) this.signal.throwIfAborted();
    this.started = true;
    return inCall(this, () => run.apply(target, this.args));
  }

  /** Runs the method for an interceptor, and notes its error. */
  invokeIntercepted(bound: BoundMethod): unknown {
    try {
      const result = this.invoke(bound);
      if (result instanceof Promise) result.catch((error) => this.methodError = error);
      return result;
    } catch (error) {
      this.methodError = error;
      throw error;
    }
  }

  /** Calls back when the stream that the method returned has ended. */
  whenEnded(callback: StreamEnd): void {
    if (this.ended) callback(true, this.signal.reason);
    else (this.#endings ??= []).push(callback);
  }

  /** Runs the callbacks of `whenEnded()`, once. */
  tellEnd(failed: boolean, error: unknown): void {
    if (this.#endings === undefined) return;
    for (const callback of this.#endings.splice(0)) callback(failed, error);
  }

  describeFailure(error: unknown): ErrorData {
    return this.connection.describeFailure(this, error);
  }

  expire(): void {
    this.connection.expire(this);
  }
}

/** The server's side of one connection. */
export class ServerConnection implements FrameHandler, StreamHost {
  readonly channel: FrameChannel;
  readonly clock: Clock;
  readonly remoteAddr: Deno.Addr | undefined;
  readonly pausesReading = true;
  codec!: RpcCodec;
  /** A client passes over what is too large for it, and says so to its caller. */
  readonly maxMessageBytes = Infinity;
  greeted = false;
  readonly #host: ServerHost;
  /** The HTTP request that the bytes come from at present, if any. */
  readonly #origin: { request?: Request };
  readonly #methods: KnownMethod[] = [];
  /** Calls that wait for their method or stream. */
  readonly #calls = new Map<number, ServerCall>();
  readonly #kept = new Map<number, Promise<unknown>>();
  readonly #objects = new Map<number, RpcTarget>();
  #lastObject = 0;
  /** Methods that have not returned, including those of cancelled calls. */
  #unsettled = 0;
  /** When the last method returned, which is when the next of a batch begins: reading the clock costs 5 % of a call. */
  #endedMs = 0;
  /** Calls that came, until none are taken any more. */
  #taken = 0;
  #draining = false;
  #idle: PromiseWithResolvers<void> | undefined;

  constructor(
    host: ServerHost,
    stream: RpcStream,
    remoteAddr: Deno.Addr | undefined,
    origin: { request?: Request },
  ) {
    this.#host = host;
    this.#origin = origin;
    this.channel = new FrameChannel(stream, host.limits.messageBytes, host.clock);
    this.clock = host.clock;
    this.remoteAddr = remoteAddr;
  }

  /** Calls that run. */
  get active(): number {
    return this.#calls.size;
  }

  /** Looks up the methods again after the server's services have changed. */
  rebind(): void {
    for (const known of this.#methods) known.bound = this.#host.find(known.service, known.method);
  }

  /** Serves until the connection ends. */
  async run(): Promise<void> {
    try {
      await this.channel.run(this);
    } finally {
      this.#end();
    }
  }

  #end(): void {
    this.channel.close();
    const reason = new RpcError("canceled", "The client is gone");
    for (const call of this.#calls.values()) {
      this.#host.deadlines.remove(call);
      if (call.latencies !== undefined) call.latencies.active--;
      call.abort(reason);
    }
    this.#calls.clear();
    this.#kept.clear();
    for (const target of this.#objects.values()) dispose(target);
    this.#objects.clear();
    this.#idle?.resolve();
  }

  /** Takes no more calls; resolves when those that run have ended. */
  async drain(): Promise<void> {
    this.#draining = true;
    // The client learns which of its calls were never seen, and may send those elsewhere.
    if (this.greeted) this.channel.send(Frame.GOAWAY, this.#taken);
    if (this.#calls.size > 0) await (this.#idle = Promise.withResolvers()).promise;
    await this.channel.finish();
  }

  handshake(bytes: Uint8Array): number {
    for (let i = 0; i < Math.min(bytes.length, MAGIC.length); i++) {
      if (bytes[i] !== MAGIC[i]) {
        throw new RpcError("protocol", "The client speaks another protocol");
      }
    }
    const head = MAGIC.length + 2;
    if (bytes.length < head) return 0;
    const length = bytes[head - 1]!;
    if (bytes.length < head + length) return 0;
    const names = new TextDecoder().decode(bytes.subarray(head, head + length)).split(",");
    const codecs = withVersions(this.#host.codecs);
    const offered = names.map((name) => codecs.find((codec) => codec.name === name));
    const codec = offered.find((found) => found !== undefined);
    if (bytes[head - 2] !== VERSION) {
      this.refuse(Refusal.VERSION, `only version ${VERSION} is spoken here`);
    } else if (codec === undefined) {
      const known = this.#host.codecs.map((own) => own.name).join(", ");
      this.refuse(Refusal.CODEC, `the codecs here are ${known}`);
    } else {
      this.codec = codec;
      this.greeted = true;
      this.#greet(0, codec.name);
    }
    return head + length;
  }

  /** Says why no call can be made, and ends the connection. */
  refuse(status: number, reason: string): void {
    this.#greet(status, reason);
    void this.channel.finish().then(() => this.channel.close());
  }

  #greet(status: number, text: string): void {
    const { limits } = this.#host;
    const content = new TextEncoder().encode(text);
    const reply = new Uint8Array(MAGIC.length + 11 + content.length);
    const view = new DataView(reply.buffer);
    reply.set(MAGIC);
    reply[5] = VERSION;
    reply[6] = status;
    view.setUint32(7, Math.min(limits.callsPerConnection, 0xffff_ffff));
    view.setUint32(11, Math.min(limits.messageBytes, 0xffff_ffff));
    reply[15] = content.length;
    reply.set(content, 16);
    this.channel.raw(reply);
  }

  frame(type: number, id: number, reader: ByteReader): void {
    // A client that was refused may have sent calls already.
    if (!this.greeted) return;
    switch (type) {
      case Frame.CALL:
        this.#call(id, reader);
        return;
      // The only stream that a server sends is a call's result.
      case Frame.STOP:
      case Frame.CANCEL: {
        const call = this.#calls.get(id);
        if (call !== undefined) {
          call.abort(new RpcError("canceled", "The client gave up"));
          this.#forget(call, true);
        }
        return;
      }
      case Frame.ITEM:
        this.#calls.get(id)?.receivers?.get(reader.varint())?.push(reader);
        return;
      case Frame.END: {
        const receiver = this.#calls.get(id)?.receivers?.get(reader.varint());
        const failed = reader.pos < reader.end;
        receiver?.end(failed, failed ? readError(reader) : undefined);
        return;
      }
      case Frame.CREDIT:
        reader.varint();
        this.#calls.get(id)?.sender?.credit(reader.varint());
        return;
      case Frame.RELEASE:
        this.#release(id, reader.varint());
        return;
      case Frame.PING:
        this.channel.send(Frame.PONG, id);
        return;
      case Frame.PONG:
        return;
      default:
        throw new RpcError("protocol", `There is no frame of type ${type}`);
    }
  }

  tooLarge(type: number, id: number, size: number): void {
    if (!this.greeted) return;
    const error = new RpcError(
      "too_large",
      `The message has ${size} bytes; the server takes ${this.#host.limits.messageBytes}`,
      { notStarted: type === Frame.CALL },
    );
    const call = this.#calls.get(id);
    if (type === Frame.CALL) sendError(this.channel, Frame.ERROR, id, error);
    else if (call !== undefined) this.#interrupt(call, error);
  }

  #release(id: number, kind: number): void {
    if (kind === Release.RESULT) {
      this.#kept.delete(id);
      return;
    }
    const target = this.#objects.get(id);
    this.#objects.delete(id);
    if (target !== undefined) dispose(target);
  }

  #call(id: number, reader: ByteReader): void {
    if (this.#draining) {
      const error = new RpcError("unavailable", "The server is closing", { notStarted: true });
      sendError(this.channel, Frame.ERROR, id, error);
      return;
    }
    if (this.#calls.has(id)) throw new RpcError("protocol", `The call id ${id} is in use`);
    this.#taken = (this.#taken + 1) >>> 0;
    let call: ServerCall | undefined;
    let waits: (() => Promise<void>) | undefined;
    try {
      const flags = reader.buf[reader.skip(1)]!;
      let timeoutMs = flags & CallFlag.TIMEOUT ? reader.varint() : Infinity;
      const metadata = flags & CallFlag.METADATA ? readMessagePack(reader) : undefined;
      const source = flags & (CallFlag.OBJECT | CallFlag.RESULT) ? reader.varint() : -1;
      const known = source < 0 ? this.#known(reader) : this.#nameOfObject(reader);
      call = new ServerCall(this, id, known, this.#origin.request);
      // Checked after the method's number is known, which later calls rely on.
      if (metadata !== undefined) call.metadata = checkMetadata(metadata);
      const target = source < 0
        ? undefined
        : flags & CallFlag.OBJECT
        ? this.#objects.get(source)
        : this.#kept.get(source);
      const specials = flags & CallFlag.SPECIAL ? this.#readSpecials(call, reader) : undefined;
      call.args = this.#readArguments(reader, known);
      if (source < 0 && known.bound === undefined) {
        throw new RpcError("not_found", `There is no method ${known.service}.${known.method}`, {
          notStarted: true,
        });
      }
      const { callsPerConnection } = this.#host.limits;
      // Cancelling frees a call's place, but a method may ignore its signal and go on.
      if (this.#calls.size >= callsPerConnection || this.#unsettled >= 2 * callsPerConnection) {
        throw new RpcError("overloaded", "Too many calls run at once", { notStarted: true });
      }
      if (flags & CallFlag.KEEP) this.#keep(call);
      timeoutMs = Math.min(timeoutMs, this.#host.limits.handleTimeoutMs);
      if (timeoutMs !== Infinity) call.deadlineMs = this.clock.monotonic() + timeoutMs;
      for (const [index, value] of specials ?? []) call.args[index] = value;
      const references = [...specials?.values() ?? []].some((value) => value instanceof Promise);
      if (references || source >= 0) {
        const waiting = call;
        waits = () =>
          this.#resolveReferences(waiting, source < 0 ? undefined : target ?? null, specials);
      }
    } catch (error) {
      // Both ends no longer mean the same by a number: no later call could be trusted.
      if (error instanceof RpcError && error.code === "protocol") throw error;
      const refused = error instanceof RpcError ? error : new RpcError(
        "invalid_argument",
        `Cannot read the call: ${(error as Error).message}`,
        { cause: error, notStarted: true },
      );
      call?.kept?.reject(refused);
      sendError(this.channel, Frame.ERROR, id, refused);
      return;
    }
    if (waits === undefined) this.#start(call, call.known.bound!);
    else {
      this.#register(call);
      void waits();
    }
  }

  #known(reader: ByteReader): KnownMethod {
    const index = reader.varint();
    if (index < this.#methods.length) return this.#methods[index]!;
    if (index !== this.#methods.length || index >= MAX_METHODS) {
      throw new RpcError("protocol", "A method has a number that is not the next one");
    }
    const name = readName(reader);
    const dot = name.lastIndexOf(".");
    const service = name.slice(0, Math.max(0, dot));
    const method = name.slice(dot + 1);
    const known = knownMethod(service, method, this.#host.find(service, method));
    this.#methods.push(known);
    return known;
  }

  /** The name of a method of an object; which one it is shows when the object is there. */
  #nameOfObject(reader: ByteReader): KnownMethod {
    return knownMethod("", readName(reader), undefined);
  }

  #readArguments(reader: ByteReader, known: KnownMethod): unknown[] {
    const args = readValue(this.codec, reader, known.request);
    if (!Array.isArray(args)) {
      throw new RpcError("invalid_argument", "The arguments are not a list");
    }
    return args;
  }

  /** Reads the arguments that are not values: streams are put in place, references are returned. */
  #readSpecials(call: ServerCall, reader: ByteReader): Map<number, unknown> {
    const places = new Map<number, unknown>();
    for (let count = reader.varint(); count > 0; count--) {
      const index = reader.varint();
      const kind = reader.varint();
      const number = reader.varint();
      if (index >= MAX_SPECIAL_ARGUMENTS || places.has(index)) {
        throw new RpcError("invalid_argument", "The call has too many arguments", {
          notStarted: true,
        });
      }
      if (kind === Special.STREAM) {
        const message = { ...call.known.request, kind: "request" as const };
        call.receivers ??= new Map();
        const receiver = new StreamReceiver(this, call.id, number, message, () => {});
        call.receivers.set(number, receiver);
        places.set(index, receiver);
      } else if (kind === Special.UNDEFINED) places.set(index, undefined);
      else {
        const held = kind === Special.OBJECT ? this.#objects.get(number) : this.#kept.get(number);
        if (held === undefined) throw notHeld();
        places.set(index, held);
      }
    }
    return places;
  }

  #keep(call: ServerCall): void {
    if (this.#kept.size >= this.#host.limits.objectsPerConnection) {
      throw new RpcError("overloaded", "Too many results are held", { notStarted: true });
    }
    call.kept = Promise.withResolvers();
    // Whoever refers to it learns of its failure.
    call.kept.promise.catch(() => {});
    this.#kept.set(call.id, call.kept.promise);
  }

  /** Waits for the results that a call refers to, then starts it. */
  async #resolveReferences(
    call: ServerCall,
    source: unknown,
    specials: Map<number, unknown> | undefined,
  ): Promise<void> {
    try {
      for (const [index, value] of specials ?? []) {
        call.args[index] = value instanceof Promise ? await value : value;
      }
      let bound = call.known.bound;
      if (source !== undefined) {
        if (source === null) throw notHeld();
        const target = await source;
        const offer = target instanceof RpcTarget
          ? offerOf(target.constructor.name, target, targetOptions.get(target))
          : undefined;
        const run = offer?.methods.get(call.method);
        if (run === undefined) {
          throw new RpcError("not_found", `The result has no method ${call.method}`, {
            notStarted: true,
          });
        }
        const service = call.className = (target as object).constructor.name;
        const latencies = this.#host.latencies(service, call.method);
        bound = { target: target as object, run, schema: schemaOf(offer!, call.method), latencies };
      }
      if (call.ended) return;
      this.#start(call, bound!);
    } catch (error) {
      this.#fail(call, error);
    }
  }

  #start(call: ServerCall, bound: BoundMethod): void {
    if (this.#host.tracer === undefined && call.metadata.traceparent === undefined) {
      this.#invoke(call, bound);
    } else this.#invokeInSpan(call, bound);
  }

  #invokeInSpan(call: ServerCall, bound: BoundMethod): void {
    const caller = readTraceContext({ get: (name) => call.metadata[name] });
    const name = `${call.service}/${call.method}`;
    const { promise } = call.traced = Promise.withResolvers();
    inServerSpan(this.#host.tracer, caller, name, callAttributes("groundwork", name), () => {
      this.#invoke(call, bound);
      return promise;
    }).catch(() => {});
  }

  #invoke(call: ServerCall, bound: BoundMethod): void {
    let result: unknown;
    call.startMs = Math.max(this.#endedMs, this.channel.lastReadMs);
    call.latencies = bound.latencies;
    bound.latencies.active++;
    try {
      result = inCall(call, () => {
        const args = bound.schema === undefined ? call.args : checkArguments(bound.schema, call);
        return Array.isArray(args)
          ? this.#run(call, bound, args)
          : this.#runLater(call, bound, args);
      });
    } catch (error) {
      this.#failInvoked(call, error);
      return;
    }
    if (typeof (result as PromiseLike<unknown> | undefined)?.then !== "function") {
      this.#finish(call, result);
      return;
    }
    this.#register(call);
    this.#endedMs = this.clock.monotonic();
    this.#unsettled++;
    (result as PromiseLike<unknown>).then((value) => {
      this.#unsettled--;
      this.#finish(call, value);
    }, (error) => {
      this.#unsettled--;
      this.#failInvoked(call, error);
    });
  }

  #run(call: ServerCall, bound: BoundMethod, args: unknown[]): unknown {
    const { intercept } = this.#host;
    call.args = args;
    if (intercept === undefined) return call.invoke(bound);
    return intercept(call, () => call.invokeIntercepted(bound));
  }

  /** Runs a call when its asynchronous schema has accepted the arguments. */
  async #runLater(
    call: ServerCall,
    bound: BoundMethod,
    checked: Promise<unknown[]>,
  ): Promise<unknown> {
    const args = await checked;
    return inCall(call, () => this.#run(call, bound, args));
  }

  /** Fails a call with what its schema, an interceptor or its method threw. */
  #failInvoked(call: ServerCall, error: unknown): void {
    const isMethods = this.#host.intercept === undefined
      ? call.started
      : error === call.methodError;
    if (!isMethods && !call.ended && !(error instanceof RpcError) && isInternalFailure(error)) {
      call.hiddenError = error;
      this.#host.logError("A schema or an interceptor failed", {
        remoteAddr: this.remoteAddr,
        error,
      });
    }
    this.#fail(call, error);
  }

  #register(call: ServerCall): void {
    if (this.channel.closed) return;
    this.#calls.set(call.id, call);
    if (call.deadlineMs !== Infinity) this.#host.deadlines.add(call, call.remainingMs);
  }

  /** The time of a call is over. */
  expire(call: ServerCall): void {
    if (call.ended) return;
    const error = new RpcError("timeout", `${call.service}.${call.method} took too long`);
    this.#interrupt(call, error);
  }

  /** Fails a call whose method still runs. Its argument streams throw: they must not look complete. */
  #interrupt(call: ServerCall, error: RpcError): void {
    call.abort(error);
    this.#forget(call, true);
    sendError(this.channel, Frame.ERROR, call.id, error);
  }

  #fail(call: ServerCall, error: unknown): void {
    error = startedError(call, error);
    call.tellEnd(true, error);
    call.kept?.reject(error);
    call.traced?.reject(error);
    if (call.ended) return;
    this.#forget(call, true);
    if (this.channel.closed) return;
    sendErrorData(this.channel, Frame.ERROR, call.id, this.describeFailure(call, error));
  }

  /** Describes what a call threw as its client may see it; never throws. */
  describeFailure(call: ServerCall, thrown: unknown): ErrorData {
    const { mapError, errorFields } = this.#host;
    try {
      const error = startedError(call, mapError === undefined ? thrown : mapError(thrown, call));
      // A rejection that nobody handles would end the process.
      if (error instanceof Promise) error.catch(() => {});
      if (error === undefined || error instanceof Promise) return UNDESCRIBED;
      if (error === call.hiddenError) return UNDESCRIBED;
      const data = describeError(error);
      if (call.started && error instanceof RpcError) data.fromMethod = true;
      if (errorFields === true || errorFields.length > 0) {
        data.fields = fieldsOf(error, errorFields);
      }
      return data;
    } catch {
      return UNDESCRIBED;
    }
  }

  /** Counts a call that has ended. */
  #forget(call: ServerCall, failed: boolean): void {
    call.ended = true;
    call.traced?.resolve();
    this.#host.deadlines.remove(call);
    if (call.latencies !== undefined) {
      call.latencies.active--;
      this.#endedMs = this.clock.monotonic();
      call.latencies.add(this.#endedMs - call.startMs, failed);
    }
    if (call.receivers !== undefined) {
      // The client need not go on sending what nobody reads.
      for (const receiver of call.receivers.values()) void receiver.return();
    }
    if (this.#calls.delete(call.id) && this.#calls.size === 0) this.#idle?.resolve();
  }

  #finish(call: ServerCall, value: unknown): void {
    if (call.ended || this.channel.closed) return discard(value);
    if (isStream(value)) {
      // The client and a pipelined call would each get a part of the items.
      call.kept?.reject(
        new RpcError("invalid_argument", "Await a stream before passing it to another call"),
      );
      this.#sendStream(call, value);
      return;
    }
    call.kept?.resolve(value);
    const { channel } = this;
    const start = channel.begin(Frame.RESULT, call.id);
    try {
      const { writer } = channel;
      if (value === undefined) writer.bytes[writer.length++] = ResultKind.UNDEFINED;
      else if (value instanceof RpcTarget) {
        const number = this.#hold(value);
        writer.bytes[writer.length++] = ResultKind.OBJECT;
        writer.varint(number);
      } else {
        writer.bytes[writer.length++] = ResultKind.VALUE;
        writeValue(this.codec, writer, value, call.known.response);
      }
    } catch (error) {
      channel.abort(start);
      this.#fail(call, error);
      return;
    }
    channel.end(start);
    this.#forget(call, false);
    call.tellEnd(false, undefined);
  }

  #hold(target: RpcTarget): number {
    if (this.#objects.size >= this.#host.limits.objectsPerConnection) {
      dispose(target);
      throw new RpcError("overloaded", "Too many objects are held");
    }
    this.#objects.set(++this.#lastObject, target);
    return this.#lastObject;
  }

  #sendStream(call: ServerCall, source: AsyncIterable<unknown> | Iterable<unknown>): void {
    if (!this.#calls.has(call.id)) this.#register(call);
    const { channel } = this;
    const start = channel.begin(Frame.RESULT, call.id);
    channel.writer.bytes[channel.writer.length++] = ResultKind.STREAM;
    channel.end(start);
    call.sender = new StreamSender(this, call.id, 0, call.known.response, call);
    void call.sender.send(source).then((failure) => {
      if (call.ended) return;
      if (failure !== undefined) call.traced?.reject(failure.error);
      this.#forget(call, failure !== undefined);
      call.tellEnd(failure !== undefined, failure?.error);
    });
  }
}

/** `notStarted` was true of a call that the method made; this call must not be repeated. */
function startedError(call: ServerCall, error: unknown): unknown {
  if (!(call.started && error instanceof RpcError && error.notStarted)) return error;
  return new RpcError(error.code, error.message, { cause: error.cause });
}

function knownMethod(
  service: string,
  method: string,
  bound: BoundMethod | undefined,
): KnownMethod {
  return {
    service,
    method,
    bound,
    request: { service, method, kind: "arguments" },
    response: { service, method, kind: "response" },
  };
}

function readName(reader: ByteReader): string {
  const length = reader.varint();
  if (length > MAX_NAME_BYTES) throw new RpcError("protocol", "A method's name is too long");
  return reader.text(length);
}

function checkMetadata(metadata: unknown): Readonly<Record<string, string>> {
  const valid = typeof metadata === "object" && metadata !== null &&
    Object.values(metadata).every((value) => typeof value === "string");
  if (!valid) throw new RpcError("invalid_argument", "The metadata is not a map of texts");
  return metadata as Record<string, string>;
}

function checkArguments(schema: ArgumentsSchema, call: ServerCall): unknown[] | Promise<unknown[]> {
  let args: unknown;
  try {
    args = schema(call.args);
  } catch (cause) {
    throw schemaError(call, cause);
  }
  if (typeof (args as PromiseLike<unknown> | undefined)?.then !== "function") {
    return returnedArguments(call, args);
  }
  return Promise.resolve(args).then(
    (awaited) => returnedArguments(call, awaited),
    (cause) => Promise.reject(schemaError(call, cause)),
  );
}

function schemaError({ service, method }: ServerCall, cause: unknown): Error {
  if (isInternalFailure(cause)) {
    return new Error(`The schema of ${service}.${method} failed`, { cause });
  }
  return new RpcError(
    "invalid_argument",
    `${service}.${method} refuses its arguments: ${(cause as Error | undefined)?.message}`,
    { cause, notStarted: true },
  );
}

function returnedArguments(call: ServerCall, args: unknown): unknown[] {
  // A schema that forgets to return has checked nothing.
  if (Array.isArray(args)) return args;
  throw new RpcError(
    "invalid_argument",
    `The schema of ${call.service}.${call.method} does not return the arguments`,
    { notStarted: true },
  );
}

function notHeld(): RpcError {
  return new RpcError("not_found", "The object was released, or the call that made it is over", {
    notStarted: true,
  });
}

/** Frees a result that nobody waits for. */
function discard(value: unknown): void {
  if (value instanceof RpcTarget) dispose(value);
  else if (value instanceof ReadableStream) value.cancel().catch(() => {});
}

function dispose(target: RpcTarget): void {
  const own = target as Partial<Disposable & AsyncDisposable>;
  // There is no caller to report a failure to.
  callSafely(() => (own[Symbol.dispose] ?? own[Symbol.asyncDispose])?.call(own));
}
