/** A stream's two halves: what came and is not read yet, what is written and not sent yet. */
import type { HeaderField } from "./hpack.ts";
import { Http2Error, type Http2ErrorCode } from "./http2_error.ts";
import { checkOutgoing, type ReceivedRequest, type ReceivedResponse } from "./message.ts";
import type { Http2ClientStream, Http2Response, Http2ServerStream } from "./stream.ts";
import type { Ticker } from "./ticker.ts";

/** The sender, as a stream sees it. */
export interface StreamSender {
  /** Sends a head, or trailers. */
  sendHead(
    stream: StreamCore,
    pseudo: readonly HeaderField[],
    fields: readonly HeaderField[],
    isLast: boolean,
  ): void;
  /** Sends bytes at once if nothing stands in the way. */
  sendNow(stream: StreamCore, bytes: Uint8Array, end: boolean): boolean;
  /** Sends what the stream has queued, as far as that goes, now and later. */
  sendQueued(stream: StreamCore): void;
}

/** The connection, as a stream sees it. */
export interface StreamHost {
  readonly sender: StreamSender;
  readonly ticker: Ticker;
  /** The application took bytes. */
  consumed(stream: StreamCore, count: number): void;
  /** Ends the stream with an error code. */
  reset(stream: StreamCore, code: Http2ErrorCode): void;
}

export const NO_FIELDS: readonly HeaderField[] = [];
/** How long a peer may go on with a body that is dropped, after it got its response. */
const DISCARDING_MS = 1_000;
const DONE = Promise.resolve();

const statusFields = new Map<number, HeaderField>();

function statusField(status: number): HeaderField {
  let field = statusFields.get(status);
  if (field === undefined) {
    if (!Number.isInteger(status) || status < 100 || status > 999 || status === 101) {
      throw new TypeError(`Cannot send a response with status ${status}`);
    }
    field = [":status", String(status)];
    statusFields.set(status, field);
  }
  return field;
}

/** A promise whose rejection may go unseen. */
function quiet<T>(promise: Promise<T>): Promise<T> {
  promise.catch(() => {});
  return promise;
}

export class StreamCore implements Http2ServerStream, Http2ClientStream {
  id = 0;
  request: ReceivedRequest;
  trailers: readonly HeaderField[] = NO_FIELDS;
  /** The send window; below 0 after its SETTINGS made windows smaller. */
  sendWindow = 0;
  /** The receive window. */
  receiveWindow = 0;
  /** Bytes consumed since the last WINDOW_UPDATE. */
  uncredited = 0;
  /** Whether the stream is in the connection's list of those that can send. */
  isReady = false;
  /** This end's END_STREAM is sent. */
  isLocalDone = false;
  /** The peer's END_STREAM has arrived. */
  isRemoteDone = false;
  /** The rest of the peer's body is not wanted. */
  isDiscarding = false;
  /** Called with interim responses. */
  onInterim: ((response: Http2Response) => void) | undefined;
  /** How long a reader waits for a byte; unlimited unless set. */
  readTimeoutMs = Infinity;
  /** How long the peer may keep its window closed; unlimited unless set. */
  sendTimeoutMs = Infinity;
  error: Http2Error | undefined;
  readonly #host: StreamHost;

  #chunks: Uint8Array<ArrayBuffer>[] = [];
  #reader: PromiseWithResolvers<Uint8Array<ArrayBuffer> | null> | undefined;
  #readerSinceMs = 0;
  /** The stream failed, and its unread bytes count no more. */
  #isRefunded = false;
  /** Unread bytes went with `cancel()`, so the body must not seem to end. */
  #isCut = false;
  #receivedBytes = 0;
  #statedBytes = -1;
  #head: ReceivedResponse | undefined;
  #headWaiter: PromiseWithResolvers<Http2Response> | undefined;

  #isHeadSent = false;
  #isEnding = false;
  #queue: Uint8Array[] = [];
  /** The bytes of the queue's first piece that are sent. */
  #queueOffset = 0;
  #endTrailers: readonly HeaderField[] = NO_FIELDS;
  #drained: PromiseWithResolvers<void> | undefined;
  #queuedSinceMs = 0;

  #localDoneMs = 0;
  #abort: AbortController | undefined;
  #closed: PromiseWithResolvers<void> | undefined;

  /** A client's request is sent with the stream's first frame; with `end`, it is all of it. */
  constructor(host: StreamHost, request: ReceivedRequest, isClient: boolean, end = false) {
    this.#host = host;
    this.request = request;
    this.#isHeadSent = isClient;
    this.#isEnding = end;
    if (!isClient) this.#statedBytes = request.contentLength;
  }

  // Receiving.

  get response(): Promise<Http2Response> {
    if (this.#head !== undefined) return Promise.resolve(this.#head);
    if (this.#headWaiter === undefined) {
      this.#headWaiter = Promise.withResolvers();
      quiet(this.#headWaiter.promise);
      if (this.error !== undefined) this.#headWaiter.reject(this.error);
    }
    return this.#headWaiter.promise;
  }

  get hasHead(): boolean {
    return this.#head !== undefined;
  }

  /** A client's response has begun, or an interim one has arrived. */
  receiveHead(head: ReceivedResponse): void {
    if (head.status < 200) {
      this.onInterim?.(head);
      return;
    }
    this.#head = head;
    const isBodiless = this.request.method === "HEAD" || head.status === 204 || head.status === 304;
    this.#statedBytes = isBodiless ? -1 : head.contentLength;
    this.#headWaiter?.resolve(head);
  }

  /**
   * Takes bytes that the stream owns from now on.
   *
   * @returns Whether the body is still within its stated length.
   */
  receiveData(bytes: Uint8Array<ArrayBuffer>): boolean {
    this.#receivedBytes += bytes.length;
    if (this.#statedBytes >= 0 && this.#receivedBytes > this.#statedBytes) return false;
    const reader = this.#reader;
    if (reader === undefined) {
      this.#chunks.push(bytes);
    } else {
      this.#reader = undefined;
      reader.resolve(bytes);
      this.#host.consumed(this, bytes.length);
    }
    return true;
  }

  /**
   * The peer's message is complete.
   *
   * @returns Whether the body has its stated length.
   */
  receiveEnd(trailers: readonly HeaderField[]): boolean {
    // Bytes that were dropped were not counted.
    const isStated = this.#statedBytes >= 0 && !this.isDiscarding;
    if (isStated && this.#receivedBytes !== this.#statedBytes) return false;
    this.trailers = trailers;
    this.isRemoteDone = true;
    this.#reader?.resolve(null);
    this.#reader = undefined;
    if (this.isLocalDone) this.#closed?.resolve();
    return true;
  }

  /** Whether bytes wait to be read. */
  get hasChunks(): boolean {
    return this.#chunks.length > 0;
  }

  readNow(): Uint8Array<ArrayBuffer> | null | undefined {
    const chunk = this.#chunks.shift();
    if (chunk !== undefined) {
      if (!this.#isRefunded) this.#host.consumed(this, chunk.length);
      return chunk;
    }
    if (this.#isCut) throw this.error ?? new Http2Error("cancel", "The stream was cancelled");
    if (this.isRemoteDone) return null;
    if (this.error !== undefined) throw this.error;
    return undefined;
  }

  read(): Promise<Uint8Array<ArrayBuffer> | null> {
    try {
      const chunk = this.readNow();
      if (chunk !== undefined) return Promise.resolve(chunk);
    } catch (error) {
      return Promise.reject(error);
    }
    if (this.#reader !== undefined) {
      return Promise.reject(new TypeError("Cannot read a stream while another read() waits"));
    }
    this.#reader = Promise.withResolvers();
    this.#readerSinceMs = this.#host.ticker.nowMs;
    return this.#reader.promise;
  }

  discard(): void {
    if (this.isDiscarding) return;
    this.isDiscarding = true;
    this.#dropChunks();
  }

  #dropChunks(): void {
    this.#refund();
    this.#chunks = [];
  }

  /** Gives the connection the room back that unread bytes take. */
  #refund(): void {
    if (this.#isRefunded) return;
    let count = 0;
    for (const chunk of this.#chunks) count += chunk.length;
    if (count > 0) this.#host.consumed(this, count);
    this.#isRefunded = this.error !== undefined;
  }

  // Sending.

  respond(status: number, fields: readonly HeaderField[] = NO_FIELDS, end = false): void {
    checkOutgoing(fields);
    this.respondChecked(status, fields, end);
  }

  /** Tells a client that waits for it to send its body: RFC 9110, section 10.1.1. */
  sendContinue(): void {
    if (this.#isHeadSent || this.#receivedBytes > 0) return;
    if (this.request.fields.some(([name]) => name === "expect")) this.respond(100);
  }

  /** As `respond()`, for fields that are known to be valid. */
  respondChecked(status: number, fields: readonly HeaderField[], end: boolean): void {
    if (this.#isHeadSent) throw new TypeError("Cannot respond twice on one stream");
    const pseudo = statusField(status);
    if (status >= 200) this.#isHeadSent = true;
    else if (end) throw new TypeError("An interim response cannot end a stream");
    if (this.error !== undefined) return;
    this.#isEnding = end;
    this.#host.sender.sendHead(this, [pseudo], fields, end);
  }

  /** Whether all that is written ends with the next frame. */
  get isEnding(): boolean {
    return this.#isEnding;
  }

  write(bytes: Uint8Array, end = false): Promise<void> {
    if (!this.#isHeadSent || this.#isEnding) {
      const when = this.#isEnding ? "after its end" : "before respond()";
      return Promise.reject(new TypeError(`Cannot write to a stream ${when}`));
    }
    if (this.error !== undefined) return quiet(Promise.reject(this.error));
    this.#isEnding = end;
    if (bytes.length === 0 && !end) return DONE;
    if (this.#queue.length === 0 && this.#host.sender.sendNow(this, bytes, end)) return DONE;
    this.#queue.push(bytes);
    return this.#drain();
  }

  end(trailers: readonly HeaderField[] = NO_FIELDS): Promise<void> {
    if (trailers.length === 0) return this.write(new Uint8Array(0), true);
    if (!this.#isHeadSent || this.#isEnding) return this.write(new Uint8Array(0), true);
    if (this.error !== undefined) return quiet(Promise.reject(this.error));
    try {
      checkOutgoing(trailers);
    } catch (error) {
      return Promise.reject(error);
    }
    this.#isEnding = true;
    this.#endTrailers = trailers;
    return this.#drain();
  }

  #drain(): Promise<void> {
    if (this.#drained === undefined) {
      this.#drained = Promise.withResolvers();
      quiet(this.#drained.promise);
      this.#queuedSinceMs = this.#host.ticker.nowMs;
    }
    const { promise } = this.#drained;
    this.#host.sender.sendQueued(this);
    return promise;
  }

  /** Whether written bytes or an end wait to be sent. */
  get hasQueued(): boolean {
    return this.#drained !== undefined;
  }

  /** The bytes that the next frame of data may take from the queue. */
  queuedBytes(most: number): number {
    let count = -this.#queueOffset;
    for (let index = 0; index < this.#queue.length && count < most; index++) {
      count += this.#queue[index]!.length;
    }
    return Math.min(count, most);
  }

  /** Moves bytes from the queue to a frame. */
  takeQueued(target: Uint8Array, offset: number, count: number): void {
    let left = count;
    while (left > 0) {
      const piece = this.#queue[0]!;
      const taken = Math.min(left, piece.length - this.#queueOffset);
      target.set(piece.subarray(this.#queueOffset, this.#queueOffset + taken), offset);
      offset += taken;
      left -= taken;
      this.#queueOffset += taken;
      if (this.#queueOffset < piece.length) break;
      this.#queue.shift();
      this.#queueOffset = 0;
    }
    while (this.#queue[0]?.length === 0) this.#queue.shift();
    this.#queuedSinceMs = this.#host.ticker.nowMs;
  }

  /** Whether the queue's last byte is taken. */
  get isDrained(): boolean {
    return this.#queue.length === 0;
  }

  /** The trailers that follow the queue. */
  get endTrailers(): readonly HeaderField[] {
    return this.#endTrailers;
  }

  /** All that was queued is on its way. */
  drained(): void {
    this.#drained?.resolve();
    this.#drained = undefined;
  }

  /** This end's message is on its way. */
  localDone(): void {
    this.isLocalDone = true;
    this.#localDoneMs = this.#host.ticker.nowMs;
    if (this.isRemoteDone) this.#closed?.resolve();
  }

  // Ending.

  get signal(): AbortSignal {
    if (this.#abort === undefined) {
      this.#abort = new AbortController();
      if (this.error !== undefined) this.#abort.abort(this.error);
    }
    return this.#abort.signal;
  }

  get closed(): Promise<void> {
    if (this.#closed === undefined) {
      this.#closed = Promise.withResolvers();
      quiet(this.#closed.promise);
      if (this.error !== undefined) this.#closed.reject(this.error);
      else if (this.isLocalDone && this.isRemoteDone) this.#closed.resolve();
    }
    return this.#closed.promise;
  }

  cancel(code: Http2ErrorCode = "cancel", error?: Http2Error): void {
    this.#isCut ||= this.hasChunks;
    this.#dropChunks();
    if (this.error !== undefined || (this.isLocalDone && this.isRemoteDone)) return;
    if (error !== undefined) this.fail(error);
    this.#host.reset(this, code);
  }

  /** The stream is over before its time. */
  fail(error: Http2Error): void {
    if (this.error !== undefined || (this.isLocalDone && this.isRemoteDone)) return;
    this.error = error;
    this.#queue = [];
    this.#reader?.reject(error);
    this.#reader = undefined;
    this.#headWaiter?.reject(error);
    this.#drained?.reject(error);
    this.#drained = undefined;
    this.#closed?.reject(error);
    this.#abort?.abort(error);
    // They can still be read, but must not keep others from sending meanwhile.
    this.#refund();
  }

  /** Ends what has taken too long. */
  tick(now: number): void {
    if (this.#reader !== undefined && now - this.#readerSinceMs > this.readTimeoutMs) {
      const reader = this.#reader;
      this.#reader = undefined;
      reader.reject(new Http2Error("cancel", "The body took too long"));
    }
    if (this.#drained !== undefined && now - this.#queuedSinceMs > this.sendTimeoutMs) {
      this.cancel("cancel");
    }
    const isLeft = this.isDiscarding && this.isLocalDone && !this.isRemoteDone;
    if (isLeft && now - this.#localDoneMs > DISCARDING_MS) this.cancel("no_error");
  }
}
