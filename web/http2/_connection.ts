/**
 * One HTTP/2 connection, either end: what each frame means, and how the connection lives and ends.
 * The connection's owner decides what to do with a new stream.
 */
import { type Clock, systemClock, type Timer } from "../../_internal/time.ts";
import type { ByteStream } from "../../_internal/net/byte_stream.ts";
import { Budgets } from "./budgets.ts";
import { latin1 } from "./latin1.ts";
import * as frame from "./_frame.ts";
import { type HeaderBlock, HeaderBlocks } from "./_header_blocks.ts";
import type { HeaderField } from "./hpack.ts";
import { errorCodeOf, Http2Error, type Http2ErrorCode } from "./http2_error.ts";
import type { Http2Limits } from "./http2_limits.ts";
import { FrameInput } from "./_input.ts";
import {
  checkTrailers,
  MalformedMessage,
  readRequest,
  readResponseHead,
  type ReceivedRequest,
} from "./message.ts";
import { Sender, type SenderHost } from "./_sender.ts";
import { NO_FIELDS, StreamCore, type StreamHost } from "./stream_core.ts";
import { TICK_MS, Ticker } from "./ticker.ts";

/** The server or client that a connection belongs to and reports to. */
export interface ConnectionOwner {
  readonly limits: Http2Limits;
  readonly clock: Clock;
  readonly isServer: boolean;
  /** A client's request has arrived. If its fields were too large, they are missing. */
  accept(stream: StreamCore, isTooLarge: boolean): void;
  /** The peer's SETTINGS, a stream's end or a GOAWAY may let waiting requests go. */
  changed(): void;
}

/** How many streams that this end reset are remembered: their frames may still come. */
const MAX_REMEMBERED = 256;
/** The input that is drained after the last frame was sent, so that the peer receives that frame. */
const LINGER_BYTES = 262_144;
const LINGER_MS = 1_000;
/** How long a peer may take to confirm the first GOAWAY of two. */
const GOODBYE_MS = 1_000;
/** The payload of the PING that separates the two. */
const GOODBYE_PING = 0x62_79_65_21;
/** The payload of the PING that asks for a sign of life. */
const KEEPALIVE_PING = 0x61_6c_76_3f;
/** Smaller updates of a window cost more than they bring. */
const TINY_INCREMENT = 256;
/** More of a GOAWAY's explanation is not shown. */
const MAX_REASON_BYTES = 200;
const TOO_LARGE: ReceivedRequest = {
  method: "GET",
  scheme: "http",
  authority: "",
  path: "/",
  fields: NO_FIELDS,
  contentLength: -1,
};

interface Ping {
  readonly sentMs: number;
  readonly resolve: (ms: number) => void;
  readonly reject: (error: unknown) => void;
}

function brokenBy(cause: unknown): Http2Error {
  return new Http2Error("connection_lost", "The connection broke", { cause });
}

export class Connection implements StreamHost, SenderHost {
  readonly streams: Map<number, StreamCore> = new Map();
  readonly sender: Sender;
  /** The peer said goodbye, or this end did: no new streams. */
  isClosing = false;
  readonly #owner: ConnectionOwner;
  readonly #limits: Http2Limits;
  readonly #bytes: ByteStream;
  readonly #input: FrameInput;
  readonly #blocks: HeaderBlocks;
  readonly #budgets: Budgets;

  #hasSettings = false;
  #isAcknowledged = false;
  #lastPeerId = 0;
  #nextId = 1;
  /** Streams that this end reset, oldest first, and the newest one that is forgotten. */
  readonly #resetIds = new Set<number>();
  #forgottenId = 0;
  #receiveWindow: number;
  #uncredited = 0;
  #pings: Ping[] = [];

  readonly ticker: Ticker;
  readonly #startedMs: number;
  #tickedMs: number;
  #idleSinceMs: number;
  /** Since when the peer owes the rest of a frame, a header block or its first SETTINGS. */
  #owedSinceMs: number;
  /** Whether the peer was asked for a sign of life and gave none. */
  #isAsked = false;
  /** Connections that began together do not end together. */
  readonly #maxAgeMs: number;
  #goodbye: "open" | "announced" | "said" = "open";
  #goodbyeSinceMs = Infinity;
  /** All is said: what still comes is dropped. */
  #isFinishing = false;
  #lingerTimer: Timer | undefined;
  #isClosed = false;
  /** Why streams fail that are open when the connection ends. */
  #reason = new Http2Error("connection_lost", "The peer closed the connection");
  readonly #finished = Promise.withResolvers<void>();
  /** Resolves with `true` at the peer's first SETTINGS, or with `false` if the connection ends before. */
  readonly greeted: PromiseWithResolvers<boolean> = Promise.withResolvers();

  constructor(bytes: ByteStream, owner: ConnectionOwner) {
    const { limits } = owner;
    this.#bytes = bytes;
    this.#owner = owner;
    this.#limits = limits;
    this.ticker = Ticker.of(owner.clock);
    const { nowMs } = this.ticker;
    this.#startedMs =
      this.#tickedMs =
      this.#idleSinceMs =
      this.#owedSinceMs =
        nowMs;
    this.#input = new FrameInput(bytes, this.ticker);
    this.#blocks = new HeaderBlocks(limits);
    this.#budgets = new Budgets(limits);
    this.#receiveWindow = limits.connectionWindowBytes;
    this.#maxAgeMs = limits.maxAgeMs * (0.9 + Math.random() * 0.2);
    this.sender = new Sender(bytes, this);
  }

  /**
   * Serves the connection until it ends; never rejects. One that began with HTTP/1.1 has its first
   * request already, and the client's settings with it.
   */
  async run(first?: { settings: Uint8Array; fields: HeaderField[] }): Promise<void> {
    const { isServer } = this.#owner;
    this.ticker.add(this);
    try {
      this.sender.begin(isServer, this.#limits);
      if (first !== undefined) {
        this.sender.applySettings(first.settings, isServer);
        this.#open(1, first.fields, true);
      }
      if (!isServer || await this.#input.readPreface()) await this.#readFrames();
    } catch (error) {
      if (error instanceof Http2Error) {
        this.#reason = error;
        await this.#refuse(error);
      } else {
        this.#lose(brokenBy(error));
      }
    }
    this.#lose(this.#reason);
    await this.#finished.promise;
  }

  // Receiving.

  async #readFrames(): Promise<void> {
    const input = this.#input;
    while (!this.#isClosed) {
      if (this.#isFinishing) return await input.drain(LINGER_BYTES);
      while (input.next()) {
        this.#receive();
        if (this.#isClosed) return;
      }
      const isOwed = input.isWithinFrame || this.#blocks.openStreamId !== undefined ||
        !this.#hasSettings;
      if (!isOwed) this.#owedSinceMs = Infinity;
      else if (this.#owedSinceMs === Infinity) this.#owedSinceMs = this.ticker.nowMs;
      const { output } = this.sender;
      if (output.length > this.#limits.outputBytes) await output.emptied();
      if (!await input.fill(this.streams.size === 0)) return;
      this.#isAsked = false;
    }
  }

  #receive(): void {
    const { type, flags, streamId } = this.#input;
    const openId = this.#blocks.openStreamId;
    if (openId !== undefined && (type !== frame.CONTINUATION || streamId !== openId)) {
      throw new Http2Error("protocol_error", "A header block is interrupted");
    }
    if (!this.#hasSettings) {
      if (type !== frame.SETTINGS || (flags & frame.ACK) !== 0) {
        throw new Http2Error("protocol_error", "The first frame must be SETTINGS");
      }
      this.#hasSettings = true;
      this.greeted.resolve(true);
      this.sender.peerStreams = Infinity;
    }
    this.#owedSinceMs = Infinity;
    switch (type) {
      case frame.DATA:
        return this.#receiveData();
      case frame.HEADERS:
        return this.#receiveBlock(this.#blocks.begin(this.#input));
      case frame.CONTINUATION:
        return this.#receiveBlock(this.#blocks.continue(this.#input));
      case frame.PRIORITY:
        return this.#receivePriority();
      case frame.RST_STREAM:
        return this.#receiveReset();
      case frame.SETTINGS:
        return this.#receiveSettings();
      case frame.PUSH_PROMISE:
        throw new Http2Error("protocol_error", "Push is not enabled");
      case frame.PING:
        return this.#receivePing();
      case frame.GOAWAY:
        return this.#receiveGoaway();
      case frame.WINDOW_UPDATE:
        return this.#receiveWindowUpdate();
      default:
        this.#budgets.idleFrame();
    }
  }

  /** Checks what a frame of a fixed kind must be. */
  #expect(name: string, sizeBytes: number, isForStream: boolean): void {
    const { streamId, payloadBytes } = this.#input;
    if ((streamId !== 0) !== isForStream) {
      const rule = isForStream ? "needs a stream" : "belongs to no stream";
      throw new Http2Error("protocol_error", `${name} ${rule}`);
    }
    if (payloadBytes === sizeBytes) return;
    throw new Http2Error("frame_size_error", `${name} has a wrong length`);
  }

  #isIdle(id: number): boolean {
    const isPeers = (id % 2 === 1) === this.#owner.isServer;
    return isPeers ? id > this.#lastPeerId : id >= this.#nextId;
  }

  #checkOpened(id: number, name: string): void {
    if (id !== 0 && !this.#isIdle(id)) return;
    throw new Http2Error("protocol_error", `${name} came for stream ${id}, which is not open`);
  }

  /** A frame came for a stream that is over: this end may have reset it a moment ago. */
  #checkOver(id: number, name: string): void {
    this.#checkOpened(id, name);
    if (this.#resetIds.has(id) || id <= this.#forgottenId) return;
    throw new Http2Error("stream_closed", `${name} came for stream ${id}, which has ended`);
  }

  #receiveData(): void {
    const input = this.#input;
    const { streamId } = input;
    const size = input.payloadBytes;
    input.unpad();
    this.#receiveWindow -= size;
    if (this.#receiveWindow < 0) {
      throw new Http2Error("flow_control_error", "The connection's window is exceeded");
    }
    const stream = this.streams.get(streamId);
    if (stream === undefined || stream.isRemoteDone) {
      if (stream === undefined) this.#checkOver(streamId, "DATA");
      else this.#provoked(stream, "stream_closed");
      if (size === 0) this.#budgets.idleFrame();
      return this.#credit(size);
    }
    if (!this.#owner.isServer && !stream.hasHead) {
      this.#credit(size);
      return this.#provoked(stream, "protocol_error", "DATA came before the response's head");
    }
    stream.receiveWindow -= size;
    if (stream.receiveWindow < 0) {
      this.#credit(size);
      return this.#provoked(stream, "flow_control_error");
    }
    const count = input.payloadBytes;
    const isLast = (input.flags & frame.END_STREAM) !== 0;
    // Padding is consumed already.
    if (count < size) this.consumed(stream, size - count);
    if (count > 0) {
      this.#budgets.forgive();
      if (stream.isDiscarding) this.#discard(stream, count, isLast);
      else if (!stream.receiveData(input.bytes.slice(input.payloadStart, input.payloadEnd))) {
        this.#credit(count);
        return this.#provoked(stream, "protocol_error");
      }
    } else if (!isLast) {
      this.#budgets.idleFrame();
    }
    // The window has shrunk, so credit that was held back may be due.
    this.#credit(0);
    if (isLast) this.#remoteDone(stream, NO_FIELDS);
  }

  /**
   * Only the other streams get their room back. A peer that has its response and sends on is told to
   * stop, but not at once: some take a reset for a failure.
   */
  #discard(stream: StreamCore, count: number, isLast: boolean): void {
    this.#credit(count);
    const isMuch = stream.receiveWindow * 2 < this.#limits.streamWindowBytes;
    if (isMuch && stream.isLocalDone && !isLast) this.reset(stream, "no_error");
  }

  #remoteDone(stream: StreamCore, trailers: readonly HeaderField[]): void {
    if (stream.error !== undefined) return;
    if (!stream.receiveEnd(trailers)) this.#provoked(stream, "protocol_error");
    else if (stream.isLocalDone) this.#forget(stream);
  }

  #receiveBlock(block: HeaderBlock | undefined): void {
    if (block === undefined) return;
    const { streamId, isLast, fields } = block;
    const { isServer } = this.#owner;
    if (block.isSelfDependent) {
      this.#budgets.reset();
      if (isServer) this.#lastPeerId = Math.max(this.#lastPeerId, streamId);
      return this.#resetId(streamId, "protocol_error");
    }
    const stream = this.streams.get(streamId);
    if (stream === undefined) {
      if (isServer && streamId > this.#lastPeerId) return this.#open(streamId, fields, isLast);
      if (isServer) this.#budgets.idleFrame();
      return this.#checkOver(streamId, "HEADERS");
    }
    if (stream.isRemoteDone) return this.#provoked(stream, "stream_closed");
    if (fields === undefined) return this.#provoked(stream, "enhance_your_calm");
    try {
      if (isServer || stream.hasHead) {
        if (!isLast) throw new MalformedMessage("Trailers must end the stream");
        checkTrailers(fields);
        return this.#remoteDone(stream, fields);
      }
      const head = readResponseHead(fields);
      if (head.status < 200 && (isLast || head.status === 101)) {
        throw new MalformedMessage("An interim response ends the stream");
      }
      this.#budgets.forgive();
      stream.receiveHead(head);
      if (isLast) this.#remoteDone(stream, NO_FIELDS);
    } catch (error) {
      if (!(error instanceof MalformedMessage)) throw error;
      this.#provoked(stream, "protocol_error", error.message);
    }
  }

  /** A client opens a stream. */
  #open(id: number, fields: HeaderField[] | undefined, isLast: boolean): void {
    if (id % 2 === 0) throw new Http2Error("protocol_error", "A client's streams have odd numbers");
    // Behind the last GOAWAY nothing is taken, and nothing is said.
    if (this.#goodbye === "said") return;
    this.#lastPeerId = id;
    if (this.streams.size >= this.#limits.streams) {
      this.#budgets.reset();
      return this.#resetId(id, "refused_stream");
    }
    let request: ReceivedRequest = TOO_LARGE;
    try {
      if (fields !== undefined) request = readRequest(fields);
    } catch (error) {
      if (!(error instanceof MalformedMessage)) throw error;
      this.#budgets.reset();
      return this.#resetId(id, "protocol_error");
    }
    this.#budgets.forgive();
    const stream = new StreamCore(this, request, false);
    this.#register(stream, id);
    if (isLast && !stream.receiveEnd(NO_FIELDS)) return this.#provoked(stream, "protocol_error");
    this.#owner.accept(stream, fields === undefined);
  }

  #register(stream: StreamCore, id: number): void {
    stream.id = id;
    stream.receiveWindow = this.#limits.streamWindowBytes;
    this.sender.register(stream);
    this.streams.set(id, stream);
  }

  /** Priorities are obsolete (RFC 9113, section 5.3.2): checked, and forgotten. */
  #receivePriority(): void {
    const { streamId, payloadBytes } = this.#input;
    if (streamId === 0) throw new Http2Error("protocol_error", "PRIORITY needs a stream");
    this.#budgets.idleFrame();
    if (payloadBytes !== 5) this.#resetId(streamId, "frame_size_error");
    else if ((this.#input.uint32() & frame.MAX_STREAM_ID) === streamId) {
      this.#resetId(streamId, "protocol_error");
    }
  }

  #receiveReset(): void {
    this.#expect("RST_STREAM", 4, true);
    const { streamId } = this.#input;
    this.#checkOpened(streamId, "RST_STREAM");
    const stream = this.streams.get(streamId);
    if (stream === undefined) return this.#budgets.idleFrame();
    const code = errorCodeOf(this.#input.uint32());
    if (this.#owner.isServer) this.#budgets.reset();
    stream.fail(new Http2Error(code, `The peer ended the stream: ${code}`, { remote: true }));
    this.#forget(stream);
  }

  #receiveSettings(): void {
    const { bytes, flags, payloadStart, payloadEnd, payloadBytes } = this.#input;
    if ((flags & frame.ACK) !== 0) {
      this.#expect("The acknowledgement of SETTINGS", 0, false);
      this.#isAcknowledged = true;
      return this.#budgets.idleFrame();
    }
    this.#expect("SETTINGS", payloadBytes, false);
    this.#budgets.idleFrame();
    this.sender.applySettings(bytes.subarray(payloadStart, payloadEnd), this.#owner.isServer);
    this.sender.acknowledgeSettings();
    this.#owner.changed();
  }

  #receivePing(): void {
    this.#expect("PING", 8, false);
    const { bytes, flags, payloadStart, payloadEnd } = this.#input;
    const mark = this.#input.uint32();
    if ((flags & frame.ACK) === 0) {
      // gRPC's clients ask less often when they are told so by this name.
      this.#budgets.idleFrame("too_many_pings");
      this.sender.acknowledgePing(bytes.subarray(payloadStart, payloadEnd));
    } else if (mark === GOODBYE_PING && this.#goodbye === "announced") {
      this.#sayGoodbye();
    } else {
      const ping = mark === 0 ? this.#pings.shift() : undefined;
      if (ping === undefined) this.#budgets.idleFrame();
      else ping.resolve(systemClock.monotonic() - ping.sentMs);
    }
  }

  #receiveGoaway(): void {
    const { bytes, payloadStart, payloadEnd, payloadBytes } = this.#input;
    this.#expect("GOAWAY", Math.max(8, payloadBytes), false);
    this.#budgets.idleFrame();
    this.isClosing = true;
    if (!this.#owner.isServer) {
      const lastId = this.#input.uint32() & frame.MAX_STREAM_ID;
      const code = errorCodeOf(this.#input.uint32(4));
      const start = payloadStart + 8;
      const reason = latin1(bytes, start, Math.min(payloadEnd, start + MAX_REASON_BYTES));
      const message = `The server closes the connection: ${reason || code}`;
      const error = new Http2Error(code, message, { remote: true, unprocessed: true });
      if (code !== "no_error") this.#reason = new Http2Error(code, message, { remote: true });
      for (const stream of [...this.streams.values()]) {
        if (stream.id <= lastId) continue;
        stream.fail(error);
        this.#forget(stream);
      }
    }
    this.#owner.changed();
    this.#closeIfDone();
  }

  #receiveWindowUpdate(): void {
    const { streamId } = this.#input;
    this.#expect("WINDOW_UPDATE", 4, streamId !== 0);
    const increment = this.#input.uint32() & frame.MAX_WINDOW_BYTES;
    if (increment < TINY_INCREMENT) this.#budgets.idleFrame();
    const stream = this.streams.get(streamId);
    if (streamId === 0) {
      if (increment === 0) throw new Http2Error("protocol_error", "WINDOW_UPDATE adds nothing");
      if (!this.sender.widenAll(increment)) {
        throw new Http2Error("flow_control_error", "The connection's window is too large");
      }
    } else if (stream === undefined) {
      return this.#checkOpened(streamId, "WINDOW_UPDATE");
    } else if (increment === 0) {
      return this.#provoked(stream, "protocol_error");
    } else if (!this.sender.widen(stream, increment)) {
      return this.#provoked(stream, "flow_control_error");
    }
    this.sender.sendReady();
  }

  // Flow control: credit goes back as the application takes what came.

  consumed(stream: StreamCore, count: number): void {
    this.#credit(count);
    if (stream.isRemoteDone || stream.error !== undefined) return;
    stream.uncredited += count;
    if (stream.uncredited * 2 < this.#limits.streamWindowBytes) return;
    this.sender.windowUpdate(stream.id, stream.uncredited);
    stream.receiveWindow += stream.uncredited;
    stream.uncredited = 0;
  }

  #credit(count: number): void {
    this.#uncredited += count;
    // Measured against what is left, not the whole window: unread streams may hold most of that.
    if (this.#uncredited < Math.max(1, this.#receiveWindow) || this.#isClosed) return;
    this.sender.windowUpdate(0, this.#uncredited);
    this.#receiveWindow += this.#uncredited;
    this.#uncredited = 0;
  }

  // Streams.

  /** Opens a stream from this end. */
  request(
    stream: StreamCore,
    pseudo: readonly HeaderField[],
    fields: readonly HeaderField[],
  ): void {
    this.#register(stream, this.#nextId);
    this.#nextId += 2;
    this.sender.sendHead(stream, pseudo, fields, stream.isEnding && !stream.hasQueued);
    if (stream.hasQueued) this.sender.sendQueued(stream);
    if (this.#nextId > frame.MAX_STREAM_ID) this.shutdown();
  }

  localDone(stream: StreamCore): void {
    stream.localDone();
    if (stream.isRemoteDone) this.#forget(stream);
  }

  reset(stream: StreamCore, code: Http2ErrorCode): void {
    this.#abort(stream, code, `The stream was ended here: ${code}`);
  }

  /** Resets a stream whose peer broke the rules. */
  #provoked(stream: StreamCore, code: Http2ErrorCode, message?: string): void {
    if (this.#owner.isServer) this.#budgets.reset();
    this.#abort(stream, code, message ?? "The peer broke the rules of HTTP/2");
  }

  #abort(stream: StreamCore, code: Http2ErrorCode, message: string): void {
    stream.fail(new Http2Error(code, message));
    if (this.streams.get(stream.id) === stream) this.#resetId(stream.id, code);
  }

  #resetId(id: number, code: Http2ErrorCode): void {
    if (this.#isClosed) return;
    this.sender.resetStream(id, code);
    const stream = this.streams.get(id);
    if (stream !== undefined) {
      stream.fail(new Http2Error(code, "The peer broke the rules of HTTP/2"));
      this.#forget(stream);
    }
    this.#resetIds.add(id);
    if (this.#resetIds.size <= MAX_REMEMBERED) return;
    const [oldest] = this.#resetIds;
    this.#resetIds.delete(oldest!);
    this.#forgottenId = Math.max(this.#forgottenId, oldest!);
  }

  #forget(stream: StreamCore): void {
    if (!this.streams.delete(stream.id)) return;
    this.#idleSinceMs = this.ticker.nowMs;
    this.#owner.changed();
    this.#closeIfDone();
  }

  // The connection's life.

  /** Sends a PING, and resolves with the milliseconds until it came back. */
  ping(): Promise<number> {
    if (this.#isClosed) {
      return Promise.reject(new Http2Error("connection_lost", "The connection is closed"));
    }
    this.sender.ping(0);
    return new Promise((resolve, reject) => {
      this.#pings.push({ sentMs: systemClock.monotonic(), resolve, reject });
    });
  }

  /**
   * Ends the connection once what runs is complete. A server says so in two steps, so that requests
   * on their way are still taken: RFC 9113, section 6.8.
   */
  shutdown(): void {
    if (this.#goodbye !== "open" || this.#isClosed) return;
    this.isClosing = true;
    this.#goodbyeSinceMs = this.ticker.nowMs;
    if (!this.#owner.isServer) return this.#sayGoodbye();
    this.#goodbye = "announced";
    this.sender.goaway(frame.MAX_STREAM_ID, "no_error");
    this.sender.ping(GOODBYE_PING);
  }

  #sayGoodbye(): void {
    if (this.#goodbye === "said" || this.#isClosed) return;
    this.#goodbye = "said";
    this.sender.goaway(this.#lastPeerId, "no_error");
    this.#closeIfDone();
  }

  #closeIfDone(): void {
    if (this.streams.size > 0 || this.#isClosed || !this.isClosing) return;
    if (!this.#owner.isServer || this.#goodbye === "said") this.#finish();
  }

  /**
   * Ends the connection when what is owed has been sent. The peer closes its half then: a close
   * from here, while input is unread, could take the last frames with it.
   */
  #finish(): void {
    if (this.#isFinishing) return;
    this.#isFinishing = true;
    this.#lingerTimer ??= systemClock.after(LINGER_MS, () => this.close());
    this.sender.output.emptied().then(() => this.#bytes.closeWrite()).catch(() => this.close());
  }

  /** Tells the peer what it did wrong, and lets it read that. */
  async #refuse(error: Http2Error): Promise<void> {
    if (this.#isClosed) return;
    this.sender.goaway(this.#lastPeerId, error.code, error.message);
    this.isClosing = true;
    this.#goodbye = "said";
    for (const stream of this.streams.values()) stream.fail(error);
    this.streams.clear();
    this.#finish();
    await this.#input.drain(LINGER_BYTES).catch(() => {});
  }

  /** Closes at once; what runs fails. */
  close(): void {
    this.#lose(new Http2Error("connection_lost", "The connection was closed"));
  }

  /** A client reads on: the server's last responses, and its GOAWAY, may have come before the failure. */
  writeFailed(error: unknown): void {
    const reason = brokenBy(error);
    if (this.#owner.isServer || this.#isClosed || this.streams.size === 0) {
      return this.#lose(reason);
    }

    this.isClosing = true;
    this.#reason = reason;
    this.#lingerTimer ??= systemClock.after(LINGER_MS, () => this.#lose(reason));
    this.#owner.changed();
  }

  #lose(reason: Http2Error): void {
    if (this.#isClosed) return;
    this.#isClosed = this.isClosing = true;
    this.ticker.delete(this);
    this.sender.output.stop();
    this.#lingerTimer?.cancel();
    for (const stream of this.streams.values()) stream.fail(reason);
    this.streams.clear();
    for (const ping of this.#pings) ping.reject(reason);
    try {
      this.#bytes.close();
    } catch {
      // The peer, or an error, closed it first.
    }
    this.#owner.changed();
    this.greeted.resolve(false);
    this.#finished.resolve();
  }

  /** Called now and then. */
  tick(now: number): void {
    const { idleTimeoutMs, keepaliveMs } = this.#limits;
    this.#budgets.refill((now - this.#tickedMs) / 1_000);
    this.#tickedMs = now;
    for (const stream of this.streams.values()) stream.tick(now);
    if (this.#isOverdue(now)) return this.close();
    if (this.#goodbye === "announced" && now - this.#goodbyeSinceMs > GOODBYE_MS) {
      this.#sayGoodbye();
    }
    const isIdle = this.streams.size === 0 && now - this.#idleSinceMs > idleTimeoutMs;
    if (this.#owner.isServer && (isIdle || now - this.#startedMs > this.#maxAgeMs)) this.shutdown();
    if (now - this.#input.heardMs > keepaliveMs && !this.#isAsked) {
      this.#isAsked = true;
      this.sender.ping(KEEPALIVE_PING);
    }
  }

  /** Whether the peer owes something for too long. */
  #isOverdue(now: number): boolean {
    const { headTimeoutMs, writeTimeoutMs, keepaliveMs, keepaliveTimeoutMs } = this.#limits;
    return now - this.#owedSinceMs > headTimeoutMs ||
      (!this.#isAcknowledged && now - this.#startedMs > headTimeoutMs + TICK_MS) ||
      this.sender.output.stalledMs(now) > writeTimeoutMs ||
      (this.#isAsked && now - this.#input.heardMs > keepaliveMs + keepaliveTimeoutMs) ||
      now - this.#goodbyeSinceMs > this.#limits.maxAgeGraceMs;
  }
}
