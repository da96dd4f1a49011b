import { Deque } from "@std/data-structures/deque";
import { bindContext } from "../../_internal/async_context.ts";
import { pickOptions } from "../../_internal/options.ts";
import { systemClock, type Timer } from "../../_internal/time.ts";
import type { Span } from "../../_internal/trace/span.ts";
import { activeSpan } from "../../_internal/trace/active_trace.ts";
import type { ByteReader } from "../codecs/byte_reader.ts";
import {
  CallFlag,
  isStream,
  MAGIC,
  MAX_NAME_BYTES,
  passedIds,
  Refusal,
  Release,
  ResultKind,
  Special,
  startIds,
  VERSION,
} from "./call_frame.ts";
import { type CallOptions, type MethodName, methodName } from "../calls/caller.ts";
import { Frame, FrameChannel, type FrameHandler, type RpcStream } from "./channel.ts";
import { copyArguments } from "../codecs/copy_arguments.ts";
import type { Deadline, Deadlines } from "../calls/deadlines.ts";
import { markUnsent } from "../calls/mark_unsent.ts";
import { callOnResult } from "../balancing/outer_call.ts";
import { readError, type StreamHost, StreamReceiver, StreamSender } from "./streams.ts";
import { createStub, HANDLE } from "./stub.ts";
import { startCallSpan, traceFields } from "../calls/trace.ts";
import { readValue, type RpcCodec, writeInput } from "../codec.ts";
import { readMessagePack, writeMessagePack } from "../message_pack.ts";
import { type CallOwner, RpcCall } from "../rpc_call.ts";
import { RpcError } from "../rpc_error.ts";

/** Where a method is that is not a service's. */
interface Target {
  flag: typeof CallFlag.OBJECT | typeof CallFlag.RESULT;
  number: number;
}

interface Handle {
  connection: ClientConnection;
  number: number;
}

/** Calls that wait for others to end, beyond which a client refuses more. */
const MAX_QUEUED = 65_536;
/** How long closing waits for a server that does not read, and how long input is read after a failed write. */
const LINGER_MS = 1_000;

class Pending implements Deadline {
  slot?: Set<Deadline> | undefined;
  keep = false;
  deadlineMs = Infinity;
  /** Which call it is on its connection, counted from 1 as they are sent. */
  sequence = 0;
  /** Where the flags stand while the frame can still be changed. */
  flagsAt = -1;
  batch = -1;
  receiver: StreamReceiver | undefined;
  senders: Map<number, StreamSender> | undefined;
  onAbort: (() => void) | undefined;
  span: Span | undefined;

  constructor(
    readonly connection: ClientConnection,
    readonly call: RpcCall<unknown>,
    readonly resolve: (value: unknown) => void,
    readonly reject: (reason: unknown) => void,
    readonly name: MethodName,
    readonly options: CallOptions,
  ) {}

  expire(): void {
    const { service, method } = this.name;
    this.connection.give(this, new RpcError("timeout", `${service}.${method} took too long`));
  }
}

let takenResolve!: (value: unknown) => void;
let takenReject!: (reason: unknown) => void;
/** One function for all promises: a closure for each call would cost as much as the promise. */
const take = (resolve: (value: unknown) => void, reject: (reason: unknown) => void): void => {
  takenResolve = resolve;
  takenReject = reject;
};

/** The client's side of one connection. */
export class ClientConnection implements FrameHandler, StreamHost, CallOwner {
  readonly channel: FrameChannel;
  readonly pausesReading = false;
  codec!: RpcCodec;
  /** Settles when the handshake is over. */
  readonly ready: Promise<void>;
  /** Resolves when the connection has ended. */
  readonly finished: Promise<void>;
  /** Whether new calls belong on another connection. */
  leaving = false;
  readonly #codecs: readonly RpcCodec[];
  readonly #deadlines: Deadlines;
  readonly #ready = Promise.withResolvers<void>();
  readonly #numbers = new Map<MethodName, number>();
  readonly #pending = new Map<number, Pending>();
  /** Calls that wait for a place or for their arguments. */
  readonly #unsent = new Map<number, Pending>();
  readonly #queue = new Deque<{ pending: Pending; send: () => void }>();
  #sendingQueued = false;
  #lastId = 0;
  #sent = 0;
  /** Calls that a closing server took. */
  #taken = Infinity;
  #maxCalls = 0;
  maxMessageBytes = 0;
  #reason: RpcError | undefined;
  #lastReads: Timer | undefined;

  constructor(
    stream: RpcStream,
    codecs: readonly RpcCodec[],
    deadlines: Deadlines,
    maxMessageBytes: number,
  ) {
    this.#codecs = codecs;
    this.#deadlines = deadlines;
    this.channel = new FrameChannel(stream, maxMessageBytes, systemClock);
    this.ready = this.#ready.promise;
    // The code that connects awaits it; if nothing does, a failure can be ignored.
    this.ready.catch(() => {});
    const names = new TextEncoder().encode(codecs.map((codec) => codec.name).join(","));
    const hello = new Uint8Array(MAGIC.length + 2 + names.length);
    hello.set(MAGIC);
    hello[5] = VERSION;
    hello[6] = names.length;
    hello.set(names, 7);
    this.channel.raw(hello);
    this.finished = this.#run();
  }

  /** Calls that run or wait. */
  get active(): number {
    return this.#pending.size + this.#unsent.size;
  }

  /** Whether the next call is sent at once. */
  get #hasRoom(): boolean {
    return this.#pending.size < this.#maxCalls && this.#queue.length === 0;
  }

  async #run(): Promise<void> {
    let cause: unknown;
    try {
      await this.channel.run(this);
    } catch (error) {
      cause = error;
    }
    this.end(cause instanceof RpcError ? cause : connectionGone(cause));
  }

  /** Reads on: the server's last results, and its `GOAWAY`, may have come before the failure. */
  writeFailed(): void {
    if (this.#reason !== undefined) return;
    this.leaving = true;
    this.#lastReads = systemClock.after(LINGER_MS, () => this.end(connectionGone(undefined)));
  }

  /** Ends the connection; calls in progress fail with `reason`. */
  end(reason: RpcError): void {
    if (this.#reason !== undefined) return;
    this.#reason = reason;
    this.leaving = true;
    this.#lastReads?.cancel();
    this.channel.close();
    const notSent = new RpcError(reason.code, reason.message, { cause: reason, notStarted: true });
    this.#ready.reject(reason.notStarted ? reason : notSent);
    this.#queue.clear();
    for (const pending of [...this.#pending.values(), ...this.#unsent.values()]) {
      const taken = pending.sequence > 0 && pending.sequence <= this.#taken;
      this.#settle(pending, taken ? reason : notSent);
    }
  }

  /** Sends what is waiting to be sent, then ends the connection. */
  async close(reason: RpcError): Promise<void> {
    const linger = systemClock.after(LINGER_MS, () => this.end(reason));
    await this.channel.finish();
    linger.cancel();
    this.end(reason);
    await this.finished;
  }

  handshake(bytes: Uint8Array): number {
    for (let i = 0; i < Math.min(bytes.length, MAGIC.length); i++) {
      if (bytes[i] !== MAGIC[i]) {
        throw new RpcError("protocol", "The server speaks another protocol");
      }
    }
    if (bytes.length < 16 || bytes.length < 16 + bytes[15]!) return 0;
    const view = new DataView(bytes.buffer, bytes.byteOffset);
    const text = new TextDecoder().decode(bytes.subarray(16, 16 + bytes[15]!));
    if (bytes[6] !== 0) {
      const busy = view.getUint32(7) === 0 ? "unavailable" : "overloaded";
      const code = bytes[6] === Refusal.BUSY ? busy : "unsupported";
      throw new RpcError(code, `The server refuses: ${text}`, { notStarted: true });
    }
    const codec = this.#codecs.find((own) => own.name === text);
    if (codec === undefined) throw new RpcError("protocol", `The server chose the codec '${text}'`);
    this.codec = codec;
    this.#maxCalls = view.getUint32(7);
    this.maxMessageBytes = view.getUint32(11);
    this.#ready.resolve();
    return 16 + text.length;
  }

  /** Calls a method. */
  call(name: MethodName, args: unknown[], options: CallOptions, target?: Target): RpcCall<unknown> {
    const call = new RpcCall<unknown>(take);
    const pending = new Pending(this, call, takenResolve, takenReject, name, options);
    call.owner = this;
    call.id = this.#nextId();
    if (activeSpan() !== undefined) {
      pending.span = startCallSpan("groundwork", `${name.service}/${name.method}`);
    }
    if (this.#reason !== undefined) {
      this.#settle(
        pending,
        new RpcError("unavailable", this.#reason.message, { notStarted: true }),
      );
      return call;
    }
    const { signal } = options;
    if (signal !== undefined) {
      if (signal.aborted) {
        this.#settle(pending, signal.reason);
        return call;
      }
      pending.onAbort = () => this.give(pending, signal.reason);
      signal.addEventListener("abort", pending.onAbort, { once: true });
    }
    if (options.timeoutMs !== undefined && options.timeoutMs !== Infinity) {
      if (!(options.timeoutMs > 0)) {
        pending.expire();
        return call;
      }
      pending.deadlineMs = systemClock.monotonic() + options.timeoutMs;
      this.#deadlines.add(pending, options.timeoutMs);
    }
    if (this.#mustAwait(args)) void this.#callLater(pending, args, target);
    else this.#enqueue(pending, args, target);
    return call;
  }

  /** Numbers go round after four thousand million calls; those in use are passed over. */
  #nextId(): number {
    do this.#lastId = (this.#lastId + 1) >>> 0; while (
      this.#pending.has(this.#lastId) || this.#unsent.has(this.#lastId)
    );
    return this.#lastId;
  }

  #enqueue(pending: Pending, args: unknown[], target: Target | undefined): void {
    if (this.#hasRoom) this.#send(pending, args, target);
    else if (this.#queue.length >= MAX_QUEUED) {
      this.#settle(
        pending,
        new RpcError("overloaded", "Too many calls wait", { notStarted: true }),
      );
    } else {
      this.#unsent.set(pending.call.id, pending);
      const copied = copyArguments(args, [this.codec]);
      // Sending starts the generators among the arguments, when another caller's call has ended.
      this.#queue.pushBack({
        pending,
        send: bindContext(() => this.#send(pending, copied, target)),
      });
    }
  }

  #sendQueued(): void {
    // A call that fails to be written ends, which leads here again.
    if (this.#sendingQueued) return;
    this.#sendingQueued = true;
    while (this.#queue.length > 0 && this.#pending.size < this.#maxCalls) {
      const { pending, send } = this.#queue.popFront()!;
      // It may have been given up meanwhile.
      if (this.#unsent.delete(pending.call.id)) send();
    }
    this.#sendingQueued = false;
  }

  /** Whether an argument is a promise that the server can't wait for itself. */
  #mustAwait(args: readonly unknown[]): boolean {
    for (const arg of args) {
      if (arg instanceof Promise && !(arg instanceof RpcCall && this.#keep(arg))) return true;
    }
    return false;
  }

  async #callLater(pending: Pending, args: unknown[], target: Target | undefined): Promise<void> {
    this.#unsent.set(pending.call.id, pending);
    try {
      const values = await Promise.all(copyArguments(args, [this.codec]));
      if (this.#unsent.delete(pending.call.id)) this.#enqueue(pending, values, target);
    } catch (error) {
      this.#settle(pending, error);
    }
  }

  /** Asks the server to keep a call's result. Possible while its frame has not left; false otherwise. */
  #keep(call: RpcCall<unknown>): boolean {
    // A result is released when it arrives, so the call that needs it has to leave before.
    if (call.owner !== this || call.over || !this.#hasRoom) return false;
    // Should it fail, the call that needs it fails as well: that is where the error shows.
    call.catch(() => {});
    const pending = this.#pending.get(call.id);
    if (pending === undefined) return false;
    if (pending.keep) return true;
    if (pending.batch !== this.channel.batches) return false;
    this.channel.writer.bytes[pending.flagsAt]! |= CallFlag.KEEP;
    return pending.keep = true;
  }

  #send(pending: Pending, args: unknown[], target: Target | undefined): void {
    const { name, options, call, span } = pending;
    const { channel } = this;
    const { writer } = channel;
    const start = channel.begin(Frame.CALL, call.id);
    this.#pending.set(call.id, pending);
    const methods = this.#numbers.size;
    let streams: [StreamSender, AsyncIterable<unknown> | Iterable<unknown>][] | undefined;
    try {
      let flags = 0;
      pending.flagsAt = writer.length++;
      pending.batch = channel.batches;
      if (pending.deadlineMs !== Infinity) {
        flags |= CallFlag.TIMEOUT;
        const remainingMs = Math.max(0, Math.ceil(pending.deadlineMs - systemClock.monotonic()));
        writer.varint(Math.min(remainingMs, 0xffff_ffff));
      }
      const metadata = span === undefined || options.metadata?.traceparent !== undefined
        ? options.metadata
        : { ...options.metadata, ...traceFields(span) };
      if (metadata !== undefined) {
        flags |= CallFlag.METADATA;
        writeMessagePack(writer, metadata);
      }
      if (target === undefined) this.#writeName(name);
      else {
        flags |= target.flag;
        writer.varint(target.number);
        this.#writeText(name.method);
      }
      const specials = this.#specialsOf(args, pending);
      if (specials !== undefined) {
        flags |= CallFlag.SPECIAL;
        writer.varint(specials.length);
        args = [...args];
        for (const { index, kind, number, stream } of specials) {
          writer.varint(index);
          writer.varint(kind);
          writer.varint(number);
          if (stream !== undefined) {
            const sender = new StreamSender(this, call.id, number, name.item);
            (pending.senders ??= new Map()).set(number, sender);
            (streams ??= []).push([sender, stream]);
          }
          args[index] = null;
        }
      }
      writer.bytes[pending.flagsAt] = flags;
      writeInput(this.codec, writer, args, name.request);
      const size = writer.length - start;
      if (size > this.maxMessageBytes) {
        throw new RpcError(
          "too_large",
          `The arguments have ${size} bytes; the server takes ${this.maxMessageBytes}`,
          { notStarted: true },
        );
      }
    } catch (error) {
      channel.abort(start);
      // The server never learns a name that was in the frame.
      if (this.#numbers.size > methods) this.#numbers.delete(name);
      this.#settle(pending, markUnsent(error));
      return;
    }
    channel.end(start);
    pending.sequence = ++this.#sent;
    for (const [sender, stream] of streams ?? []) void sender.send(stream);
  }

  /** A method's number; its name goes along the first time. */
  #writeName(name: MethodName): void {
    const { writer } = this.channel;
    const known = this.#numbers.get(name);
    writer.varint(known ?? this.#numbers.size);
    if (known !== undefined) return;
    this.#writeText(`${name.service}.${name.method}`);
    this.#numbers.set(name, this.#numbers.size);
  }

  #writeText(text: string): void {
    const bytes = new TextEncoder().encode(text);
    if (bytes.length > MAX_NAME_BYTES) {
      throw new RpcError("invalid_argument", "The method's name is too long", { notStarted: true });
    }
    this.channel.writer.varint(bytes.length);
    this.channel.writer.append(bytes);
  }

  #specialsOf(args: readonly unknown[], pending: Pending) {
    let specials:
      | {
        index: number;
        kind: number;
        number: number;
        stream?: AsyncIterable<unknown> | Iterable<unknown>;
      }[]
      | undefined;
    for (let index = 0; index < args.length; index++) {
      const arg = args[index];
      if (arg === undefined) (specials ??= []).push({ index, kind: Special.UNDEFINED, number: 0 });
      if (typeof arg !== "object" || arg === null) continue;
      if (arg instanceof RpcCall) {
        (specials ??= []).push({ index, kind: Special.RESULT, number: arg.id });
      } else if (HANDLE in arg) {
        const handle = arg[HANDLE] as Handle;
        if (handle.connection !== this) {
          throw new RpcError("invalid_argument", "An object of another connection can't be passed");
        }
        (specials ??= []).push({ index, kind: Special.OBJECT, number: handle.number });
      } else if (isStream(arg)) {
        const number = (pending.senders?.size ?? 0) + (specials?.length ?? 0) + 1;
        (specials ??= []).push({ index, kind: Special.STREAM, number, stream: arg });
      }
    }
    return specials;
  }

  frame(type: number, id: number, reader: ByteReader): void {
    const pending = this.#pending.get(id);
    switch (type) {
      case Frame.RESULT:
        if (pending !== undefined) this.#result(pending, reader);
        else if (reader.buf[reader.skip(1)] === ResultKind.OBJECT) {
          // A late reply to a call that was given up: nobody else will release its object.
          this.#release(reader.varint(), Release.OBJECT);
        }
        return;
      case Frame.ERROR:
        if (pending !== undefined) this.#settle(pending, readError(reader));
        return;
      case Frame.ITEM:
        reader.varint();
        pending?.receiver?.push(reader);
        return;
      case Frame.END: {
        reader.varint();
        const failed = reader.pos < reader.end;
        const error = failed ? readError(reader) : undefined;
        if (failed) pending?.span?.fail(error);
        pending?.receiver?.end(failed, error);
        return;
      }
      case Frame.CREDIT: {
        const sender = pending?.senders?.get(reader.varint());
        sender?.credit(reader.varint());
        return;
      }
      case Frame.STOP:
        pending?.senders?.get(reader.varint())?.stop();
        return;
      case Frame.PING:
        // Output that waits is a sign of life too, and a server that never reads gets no pile of these.
        if (this.channel.writer.length === 0) this.channel.send(Frame.PONG, id);
        return;
      case Frame.PONG: {
        const receiver = this.#pending.get(id)?.receiver;
        if (!receiver || reader.pos === reader.end) return;
        passedIds.set(receiver, readMessagePack(reader));
        if (!startIds.has(receiver)) startIds.set(receiver, passedIds.get(receiver));
        return;
      }
      case Frame.GOAWAY:
        this.#taken = id;
        this.leaving = true;
        return;
      default:
        throw new RpcError("protocol", `There is no frame of type ${type}`);
    }
  }

  tooLarge(_type: number, id: number, size: number): void {
    const pending = this.#pending.get(id);
    if (pending === undefined) return;
    this.give(pending, new RpcError("too_large", `The response has ${size} bytes`));
  }

  #result(pending: Pending, reader: ByteReader): void {
    let value: unknown;
    try {
      const kind = reader.buf[reader.skip(1)];
      if (kind === ResultKind.VALUE) value = readValue(this.codec, reader, pending.name.response);
      else if (kind === ResultKind.OBJECT) {
        value = this.#stubOf(reader.varint(), inherited(pending));
      } else if (kind === ResultKind.STREAM) {
        const { response } = pending.name;
        pending.receiver = new StreamReceiver(this, pending.call.id, 0, response, () => {
          this.#forget(pending);
        });
        if (reader.pos < reader.end) startIds.set(pending.receiver, readMessagePack(reader));
        pending.resolve(pending.receiver);
        return;
      }
    } catch (error) {
      this.#settle(pending, error);
      return;
    }
    this.#forget(pending);
    pending.resolve(value);
  }

  /** Fails a call. */
  #settle(pending: Pending, error: unknown): void {
    if (pending.call.over) return;
    pending.span?.fail(error);
    this.#forget(pending);
    pending.receiver?.end(true, error);
    pending.reject(error);
  }

  /** Gives up a call, and tells the server. */
  give(pending: Pending, reason: unknown): void {
    if (pending.call.over) return;
    // One that was never sent is no one else's concern.
    if (pending.flagsAt >= 0 && !this.channel.closed) {
      this.channel.send(Frame.CANCEL, pending.call.id);
    }
    this.#settle(pending, reason);
  }

  cancel(call: RpcCall<unknown>, reason: unknown): void {
    const pending = this.#pending.get(call.id) ?? this.#unsent.get(call.id);
    if (pending !== undefined) {
      this.give(pending, reason ?? new RpcError("canceled", "The call was given up"));
    }
  }

  #forget(pending: Pending): void {
    const { call, options } = pending;
    call.over = true;
    pending.span?.end();
    if (pending.slot !== undefined) this.#deadlines.remove(pending);
    if (pending.onAbort !== undefined) {
      options.signal!.removeEventListener("abort", pending.onAbort);
    }
    if (pending.senders !== undefined) {
      for (const sender of pending.senders.values()) sender.stop();
    }
    if (pending.keep && !this.channel.closed) this.#release(call.id, Release.RESULT);
    if (!this.#pending.delete(call.id)) this.#unsent.delete(call.id);
    if (this.#queue.length > 0) this.#sendQueued();
  }

  #release(number: number, kind: number): void {
    const start = this.channel.begin(Frame.RELEASE, number);
    this.channel.writer.varint(kind);
    this.channel.end(start);
  }

  #stubOf(number: number, options: CallOptions): object {
    let released = false;
    const stub = createStub((method) => {
      const name = methodName("", method);
      return (...args) => this.call(name, args, options, { flag: CallFlag.OBJECT, number });
    });
    return Object.defineProperties(stub, {
      [HANDLE]: { value: { connection: this, number } satisfies Handle },
      [Symbol.dispose]: {
        value: () => {
          if (!released && !this.channel.closed) this.#release(number, Release.OBJECT);
          released = true;
        },
      },
    });
  }

  pipeline(call: RpcCall<unknown>): unknown {
    return createStub((method) => {
      const name = methodName("", method);
      return (...args) => {
        if (!this.#mustAwait(args) && this.#keep(call)) {
          const options = inherited(this.#pending.get(call.id)!);
          return this.call(name, args, options, { flag: CallFlag.RESULT, number: call.id });
        }
        // Too late for the server to keep the result: it comes here first.
        return callOnResult(call, method, args, [this.codec]);
      };
    });
  }
}

function connectionGone(cause: unknown): RpcError {
  return new RpcError("unavailable", "The connection to the server is gone", { cause });
}

/** The options of calls on an object: those of the call that returned it. */
function inherited({ options }: Pending): CallOptions {
  return pickOptions(options, { metadata: "object", timeoutMs: "number" });
}
