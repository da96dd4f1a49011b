/** A WebSocket of `Deno.serve`, behind the interface of our own. */
import { Deque } from "@std/data-structures/deque";
import { sleep, systemClock, type Timer } from "../../_internal/time.ts";
import { checkClose, reportFailure, type RoomSocket, type Terms } from "./_endpoint.ts";
import { Inbox } from "./_inbox.ts";
import { CloseCode } from "./protocol.ts";
import type { WebSocketMessage } from "./types.ts";
import { readableOf, writableOf } from "./_streams.ts";
import { type SharedText, sizeOf } from "./_writer.ts";
import type { WebSocketClosed, WebSocketConnection } from "./websocket_connection.ts";

/** Deno has no event for an emptied buffer. */
const DRAIN_POLL_MS = 2;
/** What a waiting message costs beyond its content, so that empty ones count too. */
const ENTRY_BYTES = 64;

export class DenoSocket implements RoomSocket {
  beforeClose: RoomSocket["beforeClose"];
  readonly extensions = "";
  readonly #socket: WebSocket;
  readonly #terms: Terms;
  readonly #inbox = new Inbox((error) => this.#fail(error));
  /** Deno cannot be told to stop reading, so what the inbox has no room for waits here. */
  readonly #backlog = new Deque<WebSocketMessage>();
  #backlogBytes = 0;
  #isDelivering = false;
  readonly #closed = Promise.withResolvers<WebSocketClosed>();
  /** Set once this end has begun to close, or the connection has ended. */
  #ending: Omit<WebSocketClosed, "wasClean"> | undefined;
  /** Whether the close frame waits for the last messages of the rooms. */
  #isLeavingRooms = false;
  /** The inbox's next heartbeat, or the end of the time for closing. */
  #timer: Timer | undefined;
  #readable: ReadableStream<WebSocketMessage> | undefined;
  #writable: WritableStream<WebSocketMessage> | undefined;

  constructor(socket: WebSocket, terms: Terms, onOpen: (socket: WebSocketConnection) => unknown) {
    this.#socket = socket;
    this.#terms = terms;
    socket.binaryType = "arraybuffer";
    socket.onopen = () => {
      this.#beatLater();
      Promise.resolve(this).then(onOpen).catch((error) => this.#fail(error));
    };
    socket.onmessage = ({ data }) =>
      this.#take(typeof data === "string" ? data : new Uint8Array(data));
    socket.onerror = (event) => this.#end(CloseCode.Abnormal, (event as ErrorEvent).message, false);
    socket.onclose = ({ code, reason, wasClean }) =>
      this.#end(code || CloseCode.Abnormal, reason, wasClean);
  }

  get protocol(): string {
    return this.#terms.protocol;
  }

  get isOpen(): boolean {
    return this.#canWrite && !this.#isLeavingRooms;
  }

  get maxBufferedBytes(): number {
    return this.#terms.limits.maxBufferedBytes;
  }

  get #canWrite(): boolean {
    return this.#ending === undefined && this.#socket.readyState === this.#socket.OPEN;
  }

  get bufferedAmount(): number {
    return this.#socket.readyState === this.#socket.OPEN ? this.#socket.bufferedAmount : 0;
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

  #take(message: WebSocketMessage): void {
    if (this.#ending !== undefined || this.#isLeavingRooms) return;
    const { maxPayloadBytes, maxBufferedBytes } = this.#terms.limits;
    const sizeBytes = sizeOf(message);
    if (sizeBytes > maxPayloadBytes) {
      return this.#sendClose(CloseCode.TooBig, `A message has over ${maxPayloadBytes} bytes`);
    }
    if (this.#backlogBytes > maxBufferedBytes) {
      return this.#sendClose(CloseCode.PolicyViolation, "Messages come faster than they are read");
    }

    this.#backlog.pushBack(message);
    this.#backlogBytes += sizeBytes + ENTRY_BYTES;
    if (!this.#isDelivering) void this.#deliver();
  }

  /** Moves the backlog to the inbox, as fast as that has room. */
  async #deliver(): Promise<void> {
    this.#isDelivering = true;
    while (this.#backlog.length > 0) {
      const message = this.#backlog.popFront()!;
      this.#backlogBytes -= sizeOf(message) + ENTRY_BYTES;
      const room = this.#inbox.put(message);
      if (room !== undefined) await room;
    }
    this.#isDelivering = false;
    if (this.#ending !== undefined) this.#inbox.end();
  }

  #beatLater(): void {
    this.#timer = systemClock.after(this.#terms.limits.heartbeatMs, () => {
      this.#beatLater();
      this.#inbox.beat();
    });
  }

  // Sending.

  send(message: WebSocketMessage): boolean {
    if (this.isOpen) this.#cutOffIfBehind();
    if (!this.isOpen) return false;

    // Deno would send any other value as text.
    if (typeof message !== "string") sizeOf(message);
    this.#socket.send(message);
    return true;
  }

  sendFromRoom(message: SharedText | Uint8Array): void {
    if (this.#canWrite) this.#cutOffIfBehind();
    if (this.#canWrite) this.#socket.send(message instanceof Uint8Array ? message : message.text);
  }

  #cutOffIfBehind(): void {
    const { maxBufferedBytes } = this;
    if (this.bufferedAmount > maxBufferedBytes) {
      this.#cut(`The peer is over ${maxBufferedBytes} bytes behind`);
    }
  }

  async drain(): Promise<void> {
    do await sleep(this.bufferedAmount > 0 ? DRAIN_POLL_MS : 0); while (this.bufferedAmount > 0);
  }

  ping(): Promise<number> {
    return Promise.reject(
      new TypeError(
        "Cannot ping under Deno.serve: send a message that the peer answers, or use serve()",
      ),
    );
  }

  // Ending.

  close(code: number = CloseCode.Normal, reason = ""): Promise<WebSocketClosed> {
    checkClose(code, reason);
    if (!this.isOpen) return this.closed;

    this.#isLeavingRooms = true;
    this.#inbox.end();
    const close = (): void => this.#sendClose(code, reason);
    if (this.beforeClose === undefined) close();
    else this.beforeClose(close);
    return this.closed;
  }

  terminate(): void {
    this.#cut("The connection was terminated");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  #fail(error: unknown): void {
    reportFailure(this, this.#terms, error, () => this.#sendClose(CloseCode.InternalError, ""));
  }

  #sendClose(code: number, reason: string): void {
    if (!this.#canWrite) return;
    this.#ending = { code, reason };
    this.#socket.close(code, reason);
    this.#inbox.end();
    this.#timer?.cancel();
    this.#timer = systemClock.after(this.#terms.limits.closeTimeoutMs, () => this.terminate());
  }

  /** Deno cannot drop a connection, so the peer gets a close frame that nobody waits for. */
  #cut(reason: string): void {
    this.#socket.close(CloseCode.GoingAway);
    this.#inbox.end();
    this.#end(CloseCode.Abnormal, reason, false);
  }

  #end(code: number, reason: string, wasClean: boolean): void {
    this.#ending ??= { code, reason };
    this.#timer?.cancel();
    if (!this.#isDelivering) this.#inbox.end();
    this.#closed.resolve({ ...this.#ending, wasClean });
  }
}
