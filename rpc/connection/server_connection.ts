import { captureContext } from "../../_internal/async_context.ts";
import { systemClock } from "../../_internal/time.ts";
import type { ByteReader } from "../codecs/byte_reader.ts";
import {
  CallFlag,
  isStream,
  MAGIC,
  MAX_NAME_BYTES,
  Refusal,
  Release,
  ResultKind,
  Special,
  startIds,
  VERSION,
} from "./call_frame.ts";
import { StreamPositions } from "./start_position.ts";
import {
  CallRunner,
  checkMetadata,
  discard,
  dispose,
  type KnownMethod,
  knownMethod,
  methodNamed,
  noSuchMethod,
  ServerCall,
  type ServerHost,
  unreadable,
} from "../calls/call_runner.ts";
import { Frame, FrameChannel, type FrameHandler, type RpcStream } from "./channel.ts";
import type { ErrorData } from "../calls/errors.ts";
import { offerOf, schemaOf, targetOptions } from "../calls/methods.ts";
import { expose, exposeCodecError } from "../calls/expose.ts";
import {
  readError,
  sendError,
  sendErrorData,
  type StreamHost,
  StreamReceiver,
  StreamSender,
} from "./streams.ts";
import { readValue, type RpcCodec, writeValue } from "../codec.ts";
import { readMessagePack, writeMessagePack } from "../message_pack.ts";
import { RpcError } from "../rpc_error.ts";
import { RpcTarget } from "../rpc_target.ts";

const MAX_METHODS = 4_096;
/** Streams and references stand among the first so many arguments. */
const MAX_SPECIAL_ARGUMENTS = 256;
/** The number of the `PING` after a closing server's last result. */
const LAST_PING = 1;
/** A client answers no `PING` while its own output waits, so the last one is repeated. */
const LAST_PING_INTERVAL_MS = 100;
/** How long a closing server waits for a client to read its last results. */
const LINGER_MS = 2_000;

/** An object that the client has a reference to. */
interface HeldObject {
  readonly target: RpcTarget;
  /** Disposes of it in the async context of the call that returned it. */
  release(): void;
}

/** The server's side of one connection. */
export class ServerConnection extends CallRunner implements FrameHandler, StreamHost {
  readonly channel: FrameChannel;
  readonly pausesReading = true;
  codec!: RpcCodec;
  /** A client passes over what is too large for it, and says so to its caller. */
  readonly maxMessageBytes = Infinity;
  greeted = false;
  /** The HTTP request that the bytes come from at present, if any. */
  readonly #origin: { request?: Request };
  readonly #methods: KnownMethod[] = [];
  readonly #kept = new Map<number, Promise<unknown>>();
  readonly #objects = new Map<number, HeldObject>();
  #lastObject = 0;
  /** Calls that came, until none are taken any more. */
  #taken = 0;
  /** Resolves when the client has read all that a closing server had to say, or is gone. */
  #allRead: PromiseWithResolvers<void> | undefined;

  constructor(
    host: ServerHost,
    stream: RpcStream,
    remoteAddr: Deno.Addr | undefined,
    origin: { request?: Request },
  ) {
    super(host, remoteAddr);
    this.#origin = origin;
    this.channel = new FrameChannel(stream, host.limits.messageBytes, host.clock);
  }

  protected get isClosed(): boolean {
    return this.channel.closed;
  }

  protected get lastReadMs(): number {
    return this.channel.lastReadMs;
  }

  /** Looks up the methods again after the server's services have changed. */
  rebind(): void {
    for (const known of this.#methods) known.bound = this.host.find(known.service, known.method);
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
    for (const call of this.calls.values()) {
      this.host.deadlines.remove(call);
      if (call.latencies !== undefined) call.latencies.active--;
      call.abort(reason);
    }
    this.calls.clear();
    this.#kept.clear();
    for (const held of this.#objects.values()) held.release();
    this.#objects.clear();
    this.idle?.resolve();
    this.#allRead?.resolve();
  }

  writeFailed(): void {
    this.channel.close();
  }

  /** Takes no more calls; resolves when those that run have ended, and the client has their results. */
  async drain(): Promise<void> {
    // The client learns which of its calls were never seen, and may send those elsewhere.
    if (this.greeted) this.channel.send(Frame.GOAWAY, this.#taken);
    this.announceShutdown();
    for (const call of this.calls.values()) this.#endStreamIfClosing(call);
    if (this.calls.size > 0) await (this.idle = Promise.withResolvers()).promise;
    await this.channel.finish();
    if (this.greeted && !this.channel.closed) await this.#linger();
  }

  /**
   * Waits for the client to catch up. A write to a closed socket resets the connection, which can
   * destroy what the client has not read. Unlike a half-close, a ping works on every transport.
   */
  async #linger(): Promise<void> {
    const { promise, resolve } = this.#allRead = Promise.withResolvers<void>();
    const ping = () => this.channel.send(Frame.PING, LAST_PING);
    const pings = systemClock.every(LAST_PING_INTERVAL_MS, ping);
    const limit = systemClock.after(LINGER_MS, resolve);

    ping();
    await promise;
    pings.cancel();
    limit.cancel();
  }

  #endStreamIfClosing(call: ServerCall): void {
    const reason = this.shutdownReason;
    if (reason === undefined || call.sender === undefined) return;
    if (this.host.endStreamsOnClose) this.interrupt(call, reason);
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
    const { codecs } = this.host;
    const offered = names.map((name) => codecs.find((codec) => codec.name === name));
    const codec = offered.find((found) => found !== undefined);
    if (this.shutdownReason !== undefined) this.refuseAsClosing();
    else if (bytes[head - 2] !== VERSION) {
      this.refuse(Refusal.VERSION, `only version ${VERSION} is spoken here`);
    } else if (codec === undefined) {
      const known = codecs.map((own) => own.name).join(", ");
      this.refuse(Refusal.CODEC, `the codecs here are ${known}`);
    } else {
      this.codec = codec;
      this.greeted = true;
      this.#greet(0, codec.name);
    }
    return head + length;
  }

  /** Says why no call can be made, and ends the connection. */
  refuse(status: number, reason: string, maxCalls?: number): void {
    this.#greet(status, reason, maxCalls);
    void this.channel.finish().then(() => this.channel.close());
  }

  /** Tells a new client to go to another server. */
  refuseAsClosing(): void {
    this.refuse(Refusal.BUSY, "it is closing", 0);
  }

  #greet(status: number, text: string, maxCalls = this.host.limits.callsPerConnection): void {
    const { limits } = this.host;
    const content = new TextEncoder().encode(text);
    const reply = new Uint8Array(MAGIC.length + 11 + content.length);
    const view = new DataView(reply.buffer);
    reply.set(MAGIC);
    reply[5] = VERSION;
    reply[6] = status;
    view.setUint32(7, Math.min(maxCalls, 0xffff_ffff));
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
        const call = this.calls.get(id);
        if (call !== undefined) {
          call.abort(new RpcError("canceled", "The client gave up"));
          this.forget(call, true);
        }
        return;
      }
      case Frame.ITEM:
        this.calls.get(id)?.receivers?.get(reader.varint())?.push(reader);
        return;
      case Frame.END: {
        const receiver = this.calls.get(id)?.receivers?.get(reader.varint());
        const failed = reader.pos < reader.end;
        // The caller may read its own error again.
        receiver?.end(failed, failed ? expose(readError(reader)) : undefined);
        return;
      }
      case Frame.CREDIT:
        reader.varint();
        this.calls.get(id)?.sender?.credit(reader.varint());
        return;
      case Frame.RELEASE:
        this.#release(id, reader.varint());
        return;
      case Frame.PING:
        this.channel.send(Frame.PONG, id);
        return;
      case Frame.PONG:
        if (id === LAST_PING) this.#allRead?.resolve();
        return;
      default:
        throw new RpcError("protocol", `There is no frame of type ${type}`);
    }
  }

  tooLarge(type: number, id: number, size: number): void {
    if (!this.greeted) return;
    const error = new RpcError(
      "too_large",
      `The message has ${size} bytes; the server takes ${this.host.limits.messageBytes}`,
      { notStarted: type === Frame.CALL },
    );
    const call = this.calls.get(id);
    if (type === Frame.CALL) sendError(this.channel, Frame.ERROR, id, error);
    else if (call !== undefined) this.interrupt(call, error);
  }

  #release(id: number, kind: number): void {
    if (kind === Release.RESULT) {
      this.#kept.delete(id);
      return;
    }
    const held = this.#objects.get(id);
    this.#objects.delete(id);
    held?.release();
  }

  #call(id: number, reader: ByteReader): void {
    if (this.shutdownReason !== undefined) {
      const error = new RpcError("unavailable", "The server is closing", { notStarted: true });
      sendError(this.channel, Frame.ERROR, id, error);
      return;
    }
    if (this.calls.has(id)) throw new RpcError("protocol", `The call id ${id} is in use`);
    this.#taken = (this.#taken + 1) >>> 0;
    let call: ServerCall | undefined;
    let waits: (() => Promise<void>) | undefined;
    try {
      const flags = reader.buf[reader.skip(1)]!;
      const timeoutMs = flags & CallFlag.TIMEOUT ? reader.varint() : Infinity;
      const metadata = flags & CallFlag.METADATA ? readMessagePack(reader) : undefined;
      const source = flags & (CallFlag.OBJECT | CallFlag.RESULT) ? reader.varint() : -1;
      const known = source < 0 ? this.#known(reader) : this.#nameOfObject(reader);
      call = new ServerCall(this, id, known, this.#origin.request);
      // Checked after the method's number is known, which later calls rely on.
      if (metadata !== undefined) call.metadata = checkMetadata(metadata);
      const target = source < 0
        ? undefined
        : flags & CallFlag.OBJECT
        ? this.#objects.get(source)?.target
        : this.#kept.get(source);
      const specials = flags & CallFlag.SPECIAL ? this.#readSpecials(call, reader) : undefined;
      call.args = this.#readArguments(reader, known);
      if (source < 0 && known.bound === undefined) throw noSuchMethod(known);
      const { callsPerConnection } = this.host.limits;
      // Cancelling frees a call's place, but a method may ignore its signal and go on.
      if (this.calls.size >= callsPerConnection || this.unsettled >= 2 * callsPerConnection) {
        throw new RpcError("overloaded", "Too many calls run at once", { notStarted: true });
      }
      if (flags & CallFlag.KEEP) this.#keep(call);
      this.setDeadline(call, timeoutMs);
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
      const refused = unreadable(error);
      call?.kept?.reject(refused);
      sendError(this.channel, Frame.ERROR, id, refused);
      return;
    }
    if (waits === undefined) this.start(call, call.known.bound!);
    else {
      this.register(call);
      void waits();
    }
  }

  #known(reader: ByteReader): KnownMethod {
    const index = reader.varint();
    if (index < this.#methods.length) return this.#methods[index]!;
    if (index !== this.#methods.length || index >= MAX_METHODS) {
      throw new RpcError("protocol", "A method has a number that is not the next one");
    }
    const known = methodNamed(this.host, readName(reader));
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
        const held = kind === Special.OBJECT
          ? this.#objects.get(number)?.target
          : this.#kept.get(number);
        if (held === undefined) throw notHeld();
        places.set(index, held);
      }
    }
    return places;
  }

  #keep(call: ServerCall): void {
    if (this.#kept.size >= this.host.limits.objectsPerConnection) {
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
        const latencies = this.host.latencies(service, call.method);
        bound = { target: target as object, run, schema: schemaOf(offer!, call.method), latencies };
      }
      if (call.ended) return;
      this.start(call, bound!);
    } catch (error) {
      this.fail(call, error);
    }
  }

  protected sendFailure(call: ServerCall, error: ErrorData): void {
    sendErrorData(this.channel, Frame.ERROR, call.id, error);
  }

  protected finish(call: ServerCall, value: unknown): void {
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
        const number = this.#hold(call, value);
        writer.bytes[writer.length++] = ResultKind.OBJECT;
        writer.varint(number);
      } else {
        writer.bytes[writer.length++] = ResultKind.VALUE;
        writeValue(this.codec, writer, value, call.known.response);
      }
    } catch (error) {
      channel.abort(start);
      this.fail(call, exposeCodecError(error));
      return;
    }
    channel.end(start);
    this.forget(call, false);
    call.tellEnd(false, undefined);
  }

  #hold(call: ServerCall, target: RpcTarget): number {
    if (this.#objects.size >= this.host.limits.objectsPerConnection) {
      dispose(target);
      throw new RpcError("overloaded", "Too many objects are held");
    }

    const context = call.asyncContext ?? captureContext();
    const release = () => context.run(() => dispose(target));
    this.#objects.set(++this.#lastObject, { target, release });
    return this.#lastObject;
  }

  #sendStream(call: ServerCall, source: AsyncIterable<unknown> | Iterable<unknown>): void {
    if (!this.calls.has(call.id)) this.register(call);
    const { channel } = this;
    const start = channel.begin(Frame.RESULT, call.id);
    channel.writer.bytes[channel.writer.length++] = ResultKind.STREAM;
    if (startIds.has(source)) writeMessagePack(channel.writer, startIds.get(source));
    channel.end(start);
    call.sender = new StreamSender(this, call.id, 0, call.known.response, call);

    const sendPosition = (id: unknown) => {
      if (call.ended || channel.closed) return;
      const frame = channel.begin(Frame.PONG, call.id);
      writeMessagePack(channel.writer, id);
      channel.end(frame);
    };
    const positions = new StreamPositions(sendPosition, { hasStart: startIds.has(source) });
    void call.sender.send(source, positions).then((failure) => {
      if (call.ended) return;
      if (failure !== undefined) call.traced?.reject(failure.error);
      this.forget(call, failure !== undefined);
      call.tellEnd(failure !== undefined, failure?.error);
    });
    this.#endStreamIfClosing(call);
  }
}

function readName(reader: ByteReader): string {
  const length = reader.varint();
  if (length > MAX_NAME_BYTES) throw new RpcError("protocol", "A method's name is too long");
  return reader.text(length);
}

function notHeld(): RpcError {
  return new RpcError("not_found", "The object was released, or the call that made it is over", {
    notStarted: true,
  });
}
