/** One end of an open WebSocket: what each frame means, the heartbeat, and the closing handshake. */
import { messageOf } from "../../_internal/message_of.ts";
import { reportCallback } from "../failures/callbacks.ts";
import { callSafely } from "../../_internal/call_safely.ts";
import { outsideTrace } from "../../_internal/trace/active_trace.ts";
import { sleep, systemClock, type Timer } from "../../_internal/time.ts";
import { turnIfDue } from "../../_internal/event_loop.ts";
import { type ByteStream, closeStream } from "../../_internal/net/byte_stream.ts";
import type { WebSocketClosed, WebSocketConnection } from "./websocket_connection.ts";
import type { RunningHandlers } from "../request/running_handlers.ts";
import { Input } from "../server/http1_input.ts";
import { MessageDeflate } from "./_deflate.ts";
import { formatExtension } from "./_extension.ts";
import type { WebSocketCompression, WebSocketLimits, WebSocketMessage } from "./types.ts";
import { Inbox } from "./_inbox.ts";
import {
  CloseCode,
  isSendable,
  MAX_CONTROL_BYTES,
  Opcode,
  Violation,
  WebSocketError,
} from "./protocol.ts";
import { decodeText, FrameReader, type Received } from "./_reader.ts";
import { readableOf, throwClosed, writableOf } from "./_streams.ts";
import { FrameWriter, type SharedText } from "./_writer.ts";

/** The outcome of an opening handshake. */
export interface Terms {
  readonly isServer: boolean;
  readonly protocol: string;
  readonly compression: WebSocketCompression | undefined;
  readonly limits: WebSocketLimits;
  /** Takes what the application's callbacks throw. */
  readonly onError: ((error: unknown) => void) | undefined;
}

const BUSY_BUFFER_BYTES = 131_072;
/** How long a client goes on reading after a failed write. */
const LINGER_MS = 1_000;

export class Endpoint implements RoomSocket {
  beforeClose: RoomSocket["beforeClose"];
  readonly #stream: ByteStream;
  readonly #terms: Terms;
  readonly #input: Input;
  readonly #writer: FrameWriter;
  readonly #deflate: MessageDeflate | undefined;
  readonly #inbox: Inbox;
  readonly #closed = Promise.withResolvers<WebSocketClosed>();
  /** Set once this end has sent its close frame, or the connection is lost. */
  #ending: Omit<WebSocketClosed, "wasClean"> | undefined;
  /** Whether the close frame waits for the last messages of the rooms. */
  #isLeavingRooms = false;
  #wasClean = false;
  /** Whether the connection is only still read because a write has failed. */
  #isBroken = false;
  /** The next heartbeat, or the end of the time for closing. */
  #timer: Timer | undefined;
  #silentBeats = 0;
  #pong: PromiseWithResolvers<void> | undefined;
  #readable: ReadableStream<WebSocketMessage> | undefined;
  #writable: WritableStream<WebSocketMessage> | undefined;

  constructor(stream: ByteStream, terms: Terms, handlers?: RunningHandlers) {
    const { isServer, compression, limits } = terms;
    const lose = (error: unknown): void => this.#end(messageOf(error));
    this.#stream = stream;
    this.#terms = terms;
    this.#inbox = new Inbox((error) => this.fail(error), handlers);
    this.#input = new Input(stream, () => {});
    this.#deflate = compression && new MessageDeflate(compression, isServer);
    this.#writer = new FrameWriter(stream, !isServer, this.#deflate, (error) => {
      if (isServer) lose(error);
      else this.#readOn(messageOf(error));
    });
    this.#timer = systemClock.after(limits.heartbeatMs, () => this.#beat());
    outsideTrace(() => this.#run()).then(
      () => this.#end("The connection ended without a close frame"),
      lose,
    );
  }

  get protocol(): string {
    return this.#terms.protocol;
  }

  get extensions(): string {
    return this.#terms.compression ? formatExtension(this.#terms.compression) : "";
  }

  get isOpen(): boolean {
    return this.#ending === undefined && !this.#isLeavingRooms;
  }

  get maxBufferedBytes(): number {
    return this.#terms.limits.maxBufferedBytes;
  }

  get bufferedAmount(): number {
    return this.#writer.unsentBytes;
  }

  get closed(): Promise<WebSocketClosed> {
    return this.#closed.promise;
  }

  get readable(): ReadableStream<WebSocketMessage> {
    return this.#readable ??= readableOf(this);
  }

  get writable(): WritableStream<WebSocketMessage> {
    return this.#writable ??= writableOf(this, this.#terms.limits.maxBufferedBytes);
  }

  // Receiving.

  receive(): Promise<WebSocketMessage | null> {
    return this.#inbox.take();
  }

  onMessage(listener: (message: WebSocketMessage) => unknown): void {
    this.#inbox.listen(listener);
  }

  async *[Symbol.asyncIterator](): AsyncIterator<WebSocketMessage> {
    for (let next = await this.receive(); next !== null; next = await this.receive()) yield next;
  }

  async #run(): Promise<void> {
    const last = await this.#readToClose().catch((error): WebSocketClosed => {
      if (!(error instanceof Violation)) throw error;
      return { code: error.closeCode, reason: error.message, wasClean: false };
    });
    if (last === undefined) return;
    if (this.#isBroken) {
      this.#ending = { code: last.code, reason: last.reason };
      return;
    }
    // The application may still reply to the messages that came before.
    if (this.isOpen) await sleep(0);
    this.#sendClose(last.code, last.reason);
    this.#wasClean = last.wasClean;
    await this.#writer.flushed();
    // Section 7.1.1: the server ends TCP first. Closing with input unread could lose the last frame.
    if (this.#terms.isServer || !last.wasClean) await this.#stream.closeWrite();
    do {
      this.#input.start = this.#input.end;
      await turnIfDue();
    } while (await this.#input.fill());
  }

  /** Returns the peer's close frame, or `undefined` if the input ends without one. */
  async #readToClose(): Promise<WebSocketClosed | undefined> {
    const input = this.#input;
    const { limits, isServer, compression } = this.#terms;
    const reader = new FrameReader(input, limits, isServer, compression !== undefined);
    while (await input.fill()) {
      this.#silentBeats = 0;
      for (let next = reader.next(); next !== undefined; next = reader.next()) {
        if (next.opcode === Opcode.Close) return readClose(next.payload);
        const busy = this.#handle(next);
        if (busy !== undefined) await busy;
      }
      if (input.end < input.buffer.length) continue;
      // A peer that always has more must leave others their turn.
      input.resize(BUSY_BUFFER_BYTES);
      await turnIfDue(input.buffer.length >> 12);
    }
    return undefined;
  }

  #handle({ opcode, payload, isCompressed, isBorrowed }: Received): Promise<void> | undefined {
    if (this.#inbox.hasEnded) return undefined;
    if (opcode === Opcode.Ping) {
      this.#write(Opcode.Pong, payload);
      // A peer that pings and reads nothing is not read either.
      return this.bufferedAmount > this.maxBufferedBytes ? this.#writer.flushed() : undefined;
    }
    if (opcode === Opcode.Pong) return void this.#pong?.resolve();
    if (isCompressed) {
      return this.#deflate!.inflate(payload, this.#terms.limits.maxPayloadBytes)
        .then((bytes) => this.#inbox.put(opcode === Opcode.Text ? decodeText(bytes) : bytes));
    }
    if (opcode === Opcode.Text) return this.#inbox.put(decodeText(payload));
    return this.#inbox.put(isBorrowed ? payload.slice() : payload);
  }

  // Sending.

  send(message: WebSocketMessage): boolean {
    if (this.isOpen) this.#cutOffIfBehind();
    return this.#write(typeof message === "string" ? Opcode.Text : Opcode.Binary, message);
  }

  sendFromRoom(message: SharedText | Uint8Array): void {
    if (this.#ending === undefined) this.#cutOffIfBehind();
    if (this.#ending !== undefined) return;

    if (message instanceof Uint8Array) this.#writer.write(Opcode.Binary, message);
    else this.#writer.writeShared(message);
  }

  #cutOffIfBehind(): void {
    const { maxBufferedBytes } = this;
    if (this.bufferedAmount > maxBufferedBytes) {
      this.#end(`The peer is over ${maxBufferedBytes} bytes behind`);
    }
  }

  #write(opcode: Opcode, payload: WebSocketMessage): boolean {
    if (this.isOpen) this.#writer.write(opcode, payload);
    return this.isOpen;
  }

  async drain(): Promise<void> {
    await this.#writer.flushed();
    await turnIfDue();
  }

  async ping(): Promise<number> {
    const startMs = systemClock.monotonic();
    if (this.#write(Opcode.Ping, "")) await (this.#pong ??= Promise.withResolvers()).promise;
    this.#pong = undefined;
    return this.isOpen ? systemClock.monotonic() - startMs : await throwClosed(this);
  }

  #beat(): void {
    this.#timer = systemClock.after(this.#terms.limits.heartbeatMs, () => this.#beat());
    this.#inbox.beat();
    // While the inbox is full no pong is read; the ping alone finds a connection that is broken.
    this.#silentBeats = this.#inbox.isFull ? 1 : this.#silentBeats + 1;
    if (this.#silentBeats > 2) this.#end("The peer did not respond to a ping");
    else this.#write(Opcode.Ping, "");
  }

  // Ending.

  close(code: number = CloseCode.Normal, reason = ""): Promise<WebSocketClosed> {
    checkClose(code, reason);
    this.#closeAfterRooms(code, reason);
    this.#inbox.end();
    return this.closed;
  }

  /** Closes for a shutdown. An application with a backlog still gets all that precedes the peer's close. */
  goAway(): void {
    this.#closeAfterRooms(CloseCode.GoingAway, "The server is shutting down");
    if (!this.#inbox.hasBacklog) this.#inbox.end();
  }

  /** The application failed. */
  fail(error: unknown): void {
    reportFailure(this, this.#terms, error, () => this.#sendClose(CloseCode.InternalError, ""));
  }

  terminate(): void {
    this.#end("The connection was terminated");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  #sendClose(code: number, reason: string): void {
    this.#writeClose(code, reason);
    this.#inbox.end();
  }

  #closeAfterRooms(code: number, reason: string): void {
    if (!this.isOpen) return;

    this.#isLeavingRooms = true;
    const close = (): void => this.#writeClose(code, reason);
    if (this.beforeClose === undefined) close();
    else this.beforeClose(close);
  }

  #writeClose(code: number, reason: string): void {
    if (this.#ending !== undefined) return;
    this.#ending = { code, reason };
    const payload = Uint8Array.of(code >> 8, code, ...globalThis.Buffer.from(reason));
    this.#writer.write(Opcode.Close, code === CloseCode.NoStatus ? "" : payload);
    this.#timer?.cancel();
    this.#timer = systemClock.after(this.#terms.limits.closeTimeoutMs, () => this.terminate());
  }

  /** Goes on reading after a failed write: the server's last messages may have come before. */
  #readOn(reason: string): void {
    if (!this.isOpen) return this.#end(reason);
    this.#isBroken = true;
    this.#ending = { code: CloseCode.Abnormal, reason };
    this.#timer?.cancel();
    this.#timer = systemClock.after(LINGER_MS, () => this.#end(reason));
  }

  #end(reason: string): void {
    this.#ending ??= { code: CloseCode.Abnormal, reason };
    this.#timer?.cancel();
    closeStream(this.#stream);
    this.#writer.stop();
    this.#deflate?.close();
    this.#inbox.end();
    this.#pong?.resolve();
    this.#closed.resolve({ ...this.#ending, wasClean: this.#wasClean });
  }
}

/** A socket of this library, as its rooms see it. */
export interface RoomSocket extends WebSocketConnection {
  /** Set by the rooms. It sends what they still owe, and then calls `close`. */
  beforeClose: ((close: () => void) => void) | undefined;
  /** The limit of that name. */
  readonly maxBufferedBytes: number;
  /** Sends a message that goes to many sockets, also during `beforeClose`. */
  sendFromRoom(message: SharedText | Uint8Array): void;
}

/** Throws unless a close frame may carry the code and the reason. */
export function checkClose(code: number, reason: string): void {
  if (!isSendable(code)) throw new RangeError(`Cannot close a WebSocket with the code ${code}`);
  if (globalThis.Buffer.byteLength(reason) > MAX_CONTROL_BYTES - 2) {
    throw new RangeError("Cannot close a WebSocket with a reason of over 123 bytes");
  }
}

/** Closes and reports when the application fails. A stream that broke because the peer left is not its fault. */
export function reportFailure(
  socket: WebSocketConnection,
  { onError }: Terms,
  error: unknown,
  close: () => void,
): void {
  if (!socket.isOpen && error instanceof WebSocketError && error.code === "closed") return;
  close();
  if (onError !== undefined) callSafely(() => onError(error), reportCallback("onError"));
  else console.error("A WebSocket's handler failed:", error);
}

function readClose(payload: Uint8Array): WebSocketClosed {
  if (payload.length === 0) return { code: CloseCode.NoStatus, reason: "", wasClean: true };
  const code = payload.length < 2 ? 0 : payload[0]! << 8 | payload[1]!;
  if (!isSendable(code)) throw new Violation(CloseCode.ProtocolError, "Invalid close code");
  return { code, reason: decodeText(payload.subarray(2)), wasClean: true };
}
