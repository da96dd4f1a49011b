/** Splits a TCP stream into syslog messages, by both methods of RFC 6587. */
import { Buffer } from "node:buffer";

const LF = 10, SPACE = 32;
/** Octet counting: a length, a space, and the priority's bracket. */
const COUNT = /^([1-9]\d{0,8}) </;
const UNFINISHED_COUNT = /^[1-9]\d{0,8} ?$/;

/** Receives a message, whose bytes are only valid during the call. */
export type TakeFrame = (bytes: Buffer, isCut: boolean) => void;

/** Holds at most one message of `maxBytes`; the rest of a longer one is dropped. */
export class FrameSplitter {
  #pending: Buffer = Buffer.alloc(0);
  /** The bytes of a cut message that are still to come; `Infinity` up to the next line feed. */
  #skipBytes = 0;

  constructor(readonly maxBytes: number, readonly take: TakeFrame) {}

  push(chunk: Uint8Array): void {
    const bytes = Buffer.concat([this.#pending, chunk]);
    let at = 0;
    while (at < bytes.length) {
      const next = this.#skipBytes > 0 ? this.#skip(bytes, at) : this.#frame(bytes, at);
      if (next === at) break;
      at = next;
    }
    this.#pending = bytes.subarray(at);
  }

  /** Hands over what the sender left unfinished. */
  end(): void {
    const bytes = this.#pending, count = COUNT.exec(bytes.toString("latin1", 0, 11));
    if (bytes.length > 0) this.take(bytes.subarray(count ? count[0].length - 1 : 0), !!count);
    this.#pending = Buffer.alloc(0);
  }

  #skip(bytes: Buffer, at: number): number {
    if (this.#skipBytes === Infinity) {
      const lineFeed = bytes.indexOf(LF, at);
      if (lineFeed < 0) return bytes.length;
      this.#skipBytes = 0;
      return lineFeed + 1;
    }
    const count = Math.min(this.#skipBytes, bytes.length - at);
    this.#skipBytes -= count;
    return at + count;
  }

  #frame(bytes: Buffer, at: number): number {
    const begin = bytes[at]! <= 57 ? bytes.toString("latin1", at, at + 11) : "";
    if (UNFINISHED_COUNT.test(begin)) return at;
    const count = COUNT.exec(begin);
    if (count !== null) {
      const start = bytes.indexOf(SPACE, at) + 1, length = Number(count[1]);
      const end = start + Math.min(length, this.maxBytes);
      if (end > bytes.length) return at;
      this.#skipBytes = start + length - end;
      this.take(bytes.subarray(start, end), this.#skipBytes > 0);
      return end;
    }
    const lineFeed = bytes.indexOf(LF, at);
    if ((lineFeed < 0 ? bytes.length : lineFeed) - at > this.maxBytes) {
      this.#skipBytes = Infinity;
      this.take(bytes.subarray(at, at + this.maxBytes), true);
      return at + this.maxBytes;
    }
    if (lineFeed < 0) return at;
    this.take(bytes.subarray(at, lineFeed), false);
    return lineFeed + 1;
  }
}
