/** All that a connection sends: control frames at once, data as the peer's windows allow. */
import { readU32, writeU32 } from "../../_internal/bytes/big_endian.ts";
import type { ByteStream } from "../../_internal/net/byte_stream.ts";
import type { ByteWriter } from "../../_internal/bytes/byte_writer.ts";
import * as frame from "./_frame.ts";
import type { HeaderField } from "./hpack.ts";
import { EncoderCore } from "./_hpack_encoder.ts";
import { errorNumberOf, Http2Error, type Http2ErrorCode } from "./http2_error.ts";
import type { Http2Limits } from "./http2_limits.ts";
import { Output } from "./output.ts";
import { NO_FIELDS, type StreamCore, type StreamSender } from "./stream_core.ts";

/** Output beyond which data waits for the next write. */
const ROOM_BYTES = 65_536;
/** The streams that a client may open before it knows the server's limit: RFC 9113, section 6.5.2. */
const STREAMS_BEFORE_SETTINGS = 100;

/** The connection, as its sender sees it. */
export interface SenderHost {
  readonly streams: ReadonlyMap<number, StreamCore>;
  /** This end's half of a stream is complete. */
  localDone(stream: StreamCore): void;
  /** Writing failed. */
  writeFailed(error: unknown): void;
}

export class Sender implements StreamSender {
  /** How many streams the peer takes at a time. */
  peerStreams = STREAMS_BEFORE_SETTINGS;
  /** Whether the peer takes extended CONNECT. */
  peerConnects = false;
  readonly output: Output;
  readonly #host: SenderHost;
  readonly #encoder = new EncoderCore();
  /** The streams that have data and a window for it, in turn. */
  #ready: StreamCore[] = [];
  #window = frame.DEFAULT_WINDOW_BYTES;
  #streamWindow = frame.DEFAULT_WINDOW_BYTES;

  constructor(bytes: ByteStream, host: SenderHost) {
    this.#host = host;
    this.output = new Output(bytes, () => this.sendReady(), (error) => host.writeFailed(error));
  }

  // Control frames.

  /** Sends what a connection begins with. */
  begin(isServer: boolean, limits: Http2Limits): void {
    const { streams, headerBytes, streamWindowBytes, connectionWindowBytes } = limits;
    const most = 2 ** 32 - 1;
    const settings: [number, number][] = isServer
      ? [[frame.MAX_CONCURRENT_STREAMS, Math.min(streams, most)]]
      : [[frame.ENABLE_PUSH, 0]];
    if (isServer) settings.push([frame.ENABLE_CONNECT_PROTOCOL, 1]);
    settings.push([frame.INITIAL_WINDOW_SIZE, streamWindowBytes]);
    settings.push([frame.MAX_HEADER_LIST_SIZE, Math.min(headerBytes, most)]);
    const sink = this.output.open();
    if (!isServer) sink.append(frame.PREFACE);
    frame.putFrameHeader(sink, settings.length * 6, frame.SETTINGS, 0, 0);
    for (const [setting, value] of settings) {
      sink.bytes[sink.length++] = 0;
      sink.bytes[sink.length++] = setting;
      writeU32(sink.bytes, sink.length, value);
      sink.length += 4;
    }
    const more = connectionWindowBytes - frame.DEFAULT_WINDOW_BYTES;
    if (more > 0) this.windowUpdate(0, more);
  }

  acknowledgeSettings(): void {
    frame.putFrameHeader(this.output.open(), 0, frame.SETTINGS, frame.ACK, 0);
  }

  windowUpdate(streamId: number, increment: number): void {
    frame.putNumberFrame(this.output.open(), frame.WINDOW_UPDATE, streamId, increment);
  }

  ping(mark: number): void {
    frame.putNumberFrame(this.output.open(), frame.PING, 0, mark, 0);
  }

  acknowledgePing(payload: Uint8Array): void {
    const sink = this.output.open();
    frame.putFrameHeader(sink, payload.length, frame.PING, frame.ACK, 0);
    sink.append(payload);
  }

  resetStream(streamId: number, code: Http2ErrorCode): void {
    frame.putNumberFrame(this.output.open(), frame.RST_STREAM, streamId, errorNumberOf(code));
  }

  goaway(lastId: number, code: Http2ErrorCode, reason = ""): void {
    const text = new TextEncoder().encode(reason);
    const sink = this.output.open();
    frame.putFrameHeader(sink, 8 + text.length, frame.GOAWAY, 0, 0);
    writeU32(sink.bytes, sink.length, lastId);
    writeU32(sink.bytes, sink.length + 4, errorNumberOf(code));
    sink.length += 8;
    sink.append(text);
  }

  // The peer's limits.

  /**
   * Follows the peer's SETTINGS.
   *
   * @throws {Http2Error} If a value is invalid.
   */
  applySettings(payload: Uint8Array, isServer: boolean): void {
    if (payload.length % 6 !== 0) {
      throw new Http2Error("frame_size_error", "SETTINGS has a wrong length");
    }
    for (let offset = 0; offset < payload.length; offset += 6) {
      const setting = (payload[offset]! << 8) | payload[offset + 1]!;
      this.#apply(setting, readU32(payload, offset + 2), isServer);
    }
    this.sendReady();
  }

  #apply(setting: number, value: number, isServer: boolean): void {
    const mostPush = isServer ? 1 : 0;
    const isFlagWrong = (setting === frame.ENABLE_PUSH && value > mostPush) ||
      (setting === frame.ENABLE_CONNECT_PROTOCOL && value > 1);
    // Frames of this end are never larger than the least that a peer may allow.
    const isFrameSizeWrong = setting === frame.MAX_FRAME_SIZE &&
      (value < frame.DEFAULT_FRAME_BYTES || value > frame.MAX_FRAME_BYTES);
    if (isFlagWrong || isFrameSizeWrong) {
      throw new Http2Error("protocol_error", `Setting ${setting} has the invalid value ${value}`);
    }
    if (setting === frame.HEADER_TABLE_SIZE) this.#encoder.setMaxTableBytes(value);
    else if (setting === frame.MAX_CONCURRENT_STREAMS) this.peerStreams = value;
    else if (setting === frame.ENABLE_CONNECT_PROTOCOL) this.peerConnects = value === 1;
    else if (setting === frame.INITIAL_WINDOW_SIZE) this.#changeStreamWindow(value);
  }

  /** Windows may fall below 0 by this: RFC 9113, section 6.9.2. */
  #changeStreamWindow(value: number): void {
    if (value > frame.MAX_WINDOW_BYTES) {
      throw new Http2Error("flow_control_error", "INITIAL_WINDOW_SIZE is too large");
    }
    const change = value - this.#streamWindow;
    this.#streamWindow = value;
    for (const stream of this.#host.streams.values()) {
      if (!this.widen(stream, change)) {
        throw new Http2Error("flow_control_error", "A stream's window is too large");
      }
    }
  }

  /** Changes a stream's window; false if it is too large then. */
  widen(stream: StreamCore, change: number): boolean {
    stream.sendWindow += change;
    this.#makeReady(stream);
    return stream.sendWindow <= frame.MAX_WINDOW_BYTES;
  }

  /** Changes the connection's window; false if it is too large then. */
  widenAll(change: number): boolean {
    this.#window += change;
    return this.#window <= frame.MAX_WINDOW_BYTES;
  }

  // Messages.

  /** Gives a stream the window that new ones have. */
  register(stream: StreamCore): void {
    stream.sendWindow = this.#streamWindow;
  }

  sendHead(
    stream: StreamCore,
    pseudo: readonly HeaderField[],
    fields: readonly HeaderField[],
    isLast: boolean,
  ): void {
    const sink = this.output.open();
    const start = sink.length;
    sink.reserve(frame.FRAME_HEADER_BYTES);
    sink.length += frame.FRAME_HEADER_BYTES;
    this.#encoder.encodeTo(sink, pseudo);
    this.#encoder.encodeTo(sink, fields);
    const flags = isLast ? frame.END_STREAM : 0;
    const length = sink.length - start - frame.FRAME_HEADER_BYTES;
    if (length <= frame.DEFAULT_FRAME_BYTES) {
      const all = flags | frame.END_HEADERS;
      frame.setFrameHeader(sink.bytes, start, length, frame.HEADERS, all, stream.id);
    } else {
      split(sink, start, flags, stream.id);
    }
    if (isLast) this.#host.localDone(stream);
  }

  sendNow(stream: StreamCore, bytes: Uint8Array, end: boolean): boolean {
    const { length } = bytes;
    if (stream.id === 0) return false;
    const isHeldUp = length > frame.DEFAULT_FRAME_BYTES || this.#ready.length > 0 ||
      length > stream.sendWindow || length > this.#window || this.output.length > ROOM_BYTES;
    // An empty frame needs no window.
    if (isHeldUp && length > 0) return false;
    const sink = this.output.open();
    frame.putFrameHeader(sink, length, frame.DATA, end ? frame.END_STREAM : 0, stream.id);
    sink.append(bytes);
    stream.sendWindow -= length;
    this.#window -= length;
    if (end) this.#host.localDone(stream);
    return true;
  }

  sendQueued(stream: StreamCore): void {
    if (stream.id === 0) return;
    // Trailers need no window.
    if (stream.isDrained) return this.#drained(stream);
    this.#makeReady(stream);
    this.sendReady();
  }

  #makeReady(stream: StreamCore): void {
    if (stream.isReady || stream.isDrained || stream.sendWindow <= 0 || stream.id === 0) return;
    stream.isReady = true;
    this.#ready.push(stream);
  }

  /** Gives each stream that can send a frame in turn, while there is room. */
  sendReady(): void {
    // Without the connection's window all of them wait.
    while (this.#ready.length > 0 && this.#window > 0 && this.output.length < ROOM_BYTES) {
      const stream = this.#ready.shift()!;
      stream.isReady = false;
      if (stream.error !== undefined) continue;
      const most = Math.min(stream.sendWindow, this.#window, frame.DEFAULT_FRAME_BYTES);
      if (most > 0) this.#sendPiece(stream, stream.queuedBytes(most));
      if (stream.isDrained) this.#drained(stream);
      else this.#makeReady(stream);
    }
  }

  #sendPiece(stream: StreamCore, count: number): void {
    const sink = this.output.open();
    frame.putFrameHeader(sink, count, frame.DATA, 0, stream.id);
    const flagsAt = sink.length - 5;
    stream.takeQueued(sink.bytes, sink.length, count);
    sink.length += count;
    stream.sendWindow -= count;
    this.#window -= count;
    if (stream.isDrained && stream.isEnding && stream.endTrailers.length === 0) {
      sink.bytes[flagsAt] = frame.END_STREAM;
    }
  }

  #drained(stream: StreamCore): void {
    if (stream.isEnding && stream.endTrailers.length > 0) {
      this.sendHead(stream, NO_FIELDS, stream.endTrailers, true);
    } else if (stream.isEnding) {
      this.#host.localDone(stream);
    }
    stream.drained();
  }
}

/** Cuts a header block that is too long for one frame. */
function split(sink: ByteWriter, start: number, flags: number, id: number): void {
  const block = sink.bytes.slice(start + frame.FRAME_HEADER_BYTES, sink.length);
  sink.length = start;
  for (let offset = 0; offset < block.length; offset += frame.DEFAULT_FRAME_BYTES) {
    const piece = block.subarray(offset, offset + frame.DEFAULT_FRAME_BYTES);
    const isEnd = offset + piece.length === block.length;
    const type = offset === 0 ? frame.HEADERS : frame.CONTINUATION;
    const all = (offset === 0 ? flags : 0) | (isEnd ? frame.END_HEADERS : 0);
    frame.putFrameHeader(sink, piece.length, type, all, id);
    sink.append(piece);
  }
}
