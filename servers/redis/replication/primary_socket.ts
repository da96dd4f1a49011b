/** A replica's connection to its primary, as lines, a snapshot and then a stream. */
import { turn } from "../../../_internal/event_loop.ts";
import { type ByteStream, closeStream, writeAll } from "../../../_internal/net/byte_stream.ts";
import { systemClock } from "../../../_internal/time.ts";
import { toByteString } from "../data/values.ts";
import { encodeRequest } from "../resp.ts";

const READ_BYTES = 64 * 1024;
const MAX_LINE_BYTES = 4096;
const MARK_BYTES = 40;

/** A socket whose methods throw when it ends. */
export class PrimarySocket {
  /** When bytes last arrived, by the monotonic clock. */
  heardMs: number = systemClock.monotonic();
  /** Bytes that have arrived. */
  readBytes = 0;
  readonly #buffer = new Uint8Array(READ_BYTES);
  #unread: Uint8Array = new Uint8Array();
  #writes: Promise<void> = Promise.resolve();
  #reason: Error | undefined;

  /** @param conn The open connection. */
  constructor(readonly conn: ByteStream) {}

  /** Returns the next bytes, which the caller may keep. */
  async read(): Promise<Uint8Array> {
    let bytes = this.#unread;
    if (bytes.length > 0) this.#unread = new Uint8Array();
    else {
      const count = await this.conn.read(this.#buffer).catch((error) => this.close(error));
      if (typeof count !== "number") this.close(new Error("the primary closed the connection"));
      bytes = this.#buffer.slice(0, count ?? 0);
      this.heardMs = systemClock.monotonic();
      this.readBytes += bytes.length;
    }
    this.throwIfClosed();
    return bytes;
  }

  /** Returns the next line that is not empty: a primary sends empty ones while it prepares a snapshot. */
  async line(): Promise<string> {
    for (let text = "";;) {
      const bytes = await this.read();
      const end = bytes.indexOf(10);
      text += toByteString(end < 0 ? bytes : bytes.subarray(0, end));
      if (text.length > MAX_LINE_BYTES) throw new Error("the primary does not speak RESP");
      if (end < 0) continue;
      this.#unread = bytes.subarray(end + 1);
      text = text.trim();
      if (text !== "") return text;
    }
  }

  /** Passes on a snapshot, which starts with its length or ends with a mark. The mark is passed on too. */
  async snapshot(write: (bytes: Uint8Array) => void): Promise<void> {
    const header = await this.line();
    const [, mark, length] = /^\$(?:EOF:(.{40})|(\d{1,15}))$/.exec(header) ?? [];
    if (mark === undefined && length === undefined) {
      throw new Error(`the primary sent ${header} instead of a snapshot`);
    }
    let tail = "";
    for (let left = Number(length ?? Infinity); left > 0 && tail !== mark;) {
      const bytes = await this.read();
      write(bytes.subarray(0, left));
      this.#unread = bytes.subarray(left);
      left -= bytes.length;
      tail = (tail + toByteString(bytes.subarray(-MARK_BYTES))).slice(-MARK_BYTES);
      // A socket that is always full is read again without a turn of the event loop.
      if (bytes.length === READ_BYTES) await turn();
    }
  }

  /** Writes bytes after those that were written before. */
  write(bytes: Uint8Array): void {
    this.#writes = this.#writes.then(() => writeAll(this.conn, bytes))
      .catch((error) => this.close(error));
  }

  /** Sends a command, and returns the line of its reply. */
  ask(...args: string[]): Promise<string> {
    this.write(encodeRequest(args));
    return this.line();
  }

  /** Throws the reason for closing, if there is one. */
  throwIfClosed(): void {
    if (this.#reason !== undefined) throw this.#reason;
  }

  /** Ends the connection; reads throw the first reason. */
  close(reason: Error): void {
    this.#reason ??= reason;
    closeStream(this.conn);
  }
}
