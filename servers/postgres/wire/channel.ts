import { Buffer } from "node:buffer";
import type { Duplex } from "node:stream";
import { copyRange } from "../../../_internal/bytes/byte_writer.ts";
import { MessageWriter } from "../../../orm/internal.ts";
import { originOf } from "../session/origin.ts";
import { SqlError } from "../sql_error.ts";
import type { Notice } from "../state/client.ts";
import { decodeText } from "../syntax/lexer.ts";
import type { Encoding } from "../types/encodings.ts";

const FIELD_CODES = {
  detail: "D",
  hint: "H",
  position: "P",
  internalPosition: "p",
  internalQuery: "q",
  where: "W",
  schema: "s",
  table: "t",
  column: "c",
  dataType: "d",
  constraint: "n",
  file: "F",
  line: "L",
  routine: "R",
};
/** How much is read ahead of the current message, and written before waiting for the client. */
export const BUFFER_BYTES = 64 * 1024;

/** The size of PostgreSQL's buffer for output. */
const HELD_BYTES = 8192;
const SHORT_TEXT_BYTES = 12;
const REPLACEMENT = "\uFFFD";

export function protocolViolation(message: string): SqlError {
  return new SqlError("08P01", message);
}

/** A message from the client. */
export class Message {
  #at: number;

  /** Its body is the part of `bytes` from `start` to `end`. */
  constructor(
    readonly type: string,
    readonly bytes: Buffer,
    readonly start: number,
    readonly end: number,
    readonly encoding?: Encoding,
  ) {
    this.#at = start;
  }

  get body(): Buffer {
    return this.bytes.subarray(this.start, this.end);
  }

  #take(count: number): number {
    if (count < 0 || this.#at + count > this.end) {
      throw protocolViolation("insufficient data left in message");
    }
    return (this.#at += count) - count;
  }

  character(): string {
    return String.fromCharCode(this.bytes[this.#take(1)]!);
  }

  uint16(): number {
    return this.bytes.readUInt16BE(this.#take(2));
  }

  int32(): number {
    return this.bytes.readInt32BE(this.#take(4));
  }

  /** The bytes that have not been read. */
  rest(): Buffer {
    return this.bytes.subarray(this.#take(this.end - this.#at), this.end);
  }

  /** Bytes after their length, where -1 stands for NULL. */
  sized(): Buffer | null {
    const length = this.int32();
    return length === -1 ? null : this.bytes.subarray(this.#take(length), this.#at);
  }

  string(): string {
    // For a short name in ASCII, a decoder costs far more than the work.
    const { bytes } = this;
    if (this.end - this.#at <= SHORT_TEXT_BYTES || bytes[this.#at] === 0) {
      for (let at = this.#at, text = ""; at < this.end && bytes[at]! < 0x80; at++) {
        if (bytes[at] === 0) {
          this.#at = at + 1;
          return text;
        }
        text += String.fromCharCode(bytes[at]!);
      }
    }

    const end = bytes.indexOf(0, this.#at);
    if (end < 0 || end >= this.end) throw protocolViolation("invalid string in message");
    const start = this.#take(end + 1 - this.#at);
    if (this.encoding) return this.encoding.toText(bytes.subarray(start, end));
    // This takes a fifth of the time of the strict decoder, and marks what that would refuse.
    const text = bytes.toString("utf8", start, end);
    return text.includes(REPLACEMENT) ? decodeText(bytes.subarray(start, end)) : text;
  }

  /** Items after their number. */
  list<T>(read: () => T): T[] {
    const items = [];
    for (let count = this.uint16(); count > 0; count--) items.push(read());
    return items;
  }
}

class EncodingWriter extends MessageWriter {
  /** The client's encoding, unless it is UTF-8. */
  encoding: Encoding | undefined;

  override text(value: string): void {
    if (this.encoding) this.append(this.encoding.toBytes(value));
    else super.text(value);
  }
}

/** Frames the messages of one connection, with back pressure in both directions. */
export class Channel {
  readonly out = new EncodingWriter();
  /** Called when input has arrived, the client has caught up, or the stream has closed. */
  onChange: (() => void) | undefined;
  #chunks: Buffer[] = [];
  /** How much of the first chunk has been taken. */
  #offset = 0;
  #buffered = 0;
  /** Whether the output has a message that PostgreSQL sends at once. */
  #isAwaited = false;
  /** A wait that was cancelled may still be among those that this wakes. */
  #change: PromiseWithResolvers<void> | undefined;

  readonly #receive = (chunk: Buffer) => {
    this.#chunks.push(chunk);
    if ((this.#buffered += chunk.length) > BUFFER_BYTES) this.stream.pause();
    this.#wake();
  };

  constructor(readonly stream: Duplex) {
    stream.on("data", this.#receive);
    stream.on("drain", () => this.#wake()).on("close", () => this.#wake());
    stream.on("error", () => stream.destroy());
  }

  /** Whether some of the next message has arrived. */
  get hasInput(): boolean {
    return this.#buffered > 0;
  }

  /** Agrees to a request for TLS, and leaves the stream to the handshake. */
  yieldToTls(): void {
    if (this.#buffered > 0) throw protocolViolation("received unencrypted data after SSL request");
    this.stream.off("data", this.#receive).pause();
    this.out.text("S");
    this.flush();
  }

  /** Waits for the client's first byte. If it is `byte`, leaves the stream with all its input to another reader. */
  async yieldIfFirstIs(byte: number): Promise<boolean> {
    while (this.#buffered === 0) await this.pending(0, false);
    if (this.#chunks[0]![0] !== byte) return false;

    this.stream.off("data", this.#receive).pause().unshift(Buffer.concat(this.#chunks));
    return true;
  }

  /** The next message. Those of the startup have no type. */
  async read(maxBytes: number, typed = true): Promise<Message> {
    await this.receive(maxBytes, typed);
    return this.take(typed);
  }

  /** Waits until the next message is complete. */
  async receive(maxBytes: number, typed = true): Promise<void> {
    for (let more; (more = this.pending(maxBytes, typed));) await more;
  }

  /** Nothing if the next message is complete; otherwise a promise after which it may be. */
  pending(maxBytes: number, typed = true): Promise<void> | undefined {
    return this.hasMessage(maxBytes, typed) ? undefined : this.#event();
  }

  /**
   * Whether the next message is complete. If not, it sends what has been written, though with `mayHold`
   * the results of a pipeline wait for Sync or Flush.
   *
   * @throws {SqlError} If the message is too long, or the client has gone.
   */
  hasMessage(maxBytes: number, typed = true, mayHold = false): boolean {
    for (let count; (count = this.#awaited(maxBytes, typed)) > 0;) {
      if (!mayHold || this.#isAwaited || this.out.length > HELD_BYTES) this.flush();
      const isBehind = this.stream.writableNeedDrain;
      if (isBehind || this.#buffered < count) {
        this.checkOpen();
        if (!isBehind && this.stream.isPaused()) this.stream.resume();
        return false;
      }
      this.#chunks[0] = this.#chunks[0]!.subarray(this.#offset);
      this.#chunks = [Buffer.concat(this.#chunks)];
      this.#offset = 0;
    }
    return true;
  }

  /** Removes a complete message. */
  take(typed = true): Message {
    const bytes = this.#chunks[0]!, type = typed ? String.fromCharCode(bytes[this.#offset]!) : "";
    const start = this.#offset + type.length, end = start + bytes.readInt32BE(start);
    this.#buffered -= end - this.#offset;
    this.#offset = end % bytes.length;
    if (this.#offset === 0) this.#chunks.shift();
    return new Message(type, bytes, start + 4, end, this.out.encoding);
  }

  send(type: string, write?: (out: MessageWriter) => void): void {
    const start = this.out.begin(type.charCodeAt(0));
    try {
      write?.(this.out);
    } catch (error) {
      this.out.length = start;
      throw error;
    }
    this.out.end(start);
    this.#isAwaited ||= type === "Z" || type === "E" || type === "N";
  }

  /** Sends an error or a notice. */
  report(
    type: "E" | "N",
    severity: string,
    report: Omit<Notice, "severity">,
  ): void {
    const { code, message } = report;
    const fields = { ...report instanceof Error && originOf(report), ...report.fields };
    const optional = Object.entries(FIELD_CODES).flatMap(([name, letter]) => {
      const value = fields[name as keyof typeof FIELD_CODES];
      return value ? letter + value : [];
    });
    this.send(type, (out) => {
      for (
        const field of [`S${severity}`, `V${severity}`, `C${code}`, `M${message}`, ...optional, ""]
      ) {
        out.cstring(
          (this.out.encoding?.approximate(field) ?? field).replaceAll("\0", "").toWellFormed(),
        );
      }
    });
  }

  flush(): void {
    if (this.out.length === 0) return;
    this.#isAwaited = false;
    // Unlike `Buffer.from()` on Deno, this takes a small buffer from a pool.
    const bytes = Buffer.allocUnsafe(this.out.length);
    if (bytes.length > HELD_BYTES) {
      bytes.set(this.out.take());
      this.out.giveBack();
    } else {
      copyRange(this.out.bytes, 0, bytes.length, bytes, 0);
      this.out.clear();
    }
    if (this.stream.writable) this.stream.write(bytes);
  }

  /** Sends what is left, unless the client has stopped reading, and ends the connection. */
  close(): void {
    this.flush();
    if (this.stream.writableNeedDrain) this.stream.destroy();
    else if (this.stream.writable) this.stream.end(() => this.stream.destroy());
  }

  /** Flushes, and waits until the client has caught up. */
  async drain(): Promise<void> {
    this.flush();
    while (this.stream.writableNeedDrain) await this.#event();
  }

  /** The size that the rest of the first chunk must reach, or 0 if it holds a whole message. */
  #awaited(maxBytes: number, typed: boolean): number {
    const chunk = this.#chunks[0], start = typed ? 1 : 0;
    const size = (chunk?.length ?? 0) - this.#offset;
    if (size < start + 4) return start + 4;
    const length = chunk!.readInt32BE(this.#offset + start);
    if (length < 4 || length > maxBytes) {
      throw protocolViolation(
        typed ? "invalid message length" : "invalid length of startup packet",
      );
    }
    return size < start + length ? start + length : 0;
  }

  /** @throws {SqlError} If the client has gone. */
  checkOpen(): void {
    if (this.stream.destroyed) throw new SqlError("08006", "connection to client lost");
  }

  #event(): Promise<void> {
    this.checkOpen();
    return (this.#change ??= Promise.withResolvers()).promise;
  }

  #wake(): void {
    this.#change?.resolve();
    this.#change = undefined;
    this.onChange?.();
  }
}
