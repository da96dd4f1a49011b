/**
 * Puts frames together to messages (RFC 6455, section 5), however the network cut them.
 *
 * A frame: FIN, three reserved bits and the opcode; MASK and a length of 7 bits, where 126 and 127
 * announce one of 16 and 64 bits; the masking key of a client; the payload.
 */
import { decodeUtf8 } from "../../_internal/bytes/utf8.ts";
import { requireBuiltIn } from "../../_internal/built_in.ts";
import type { ByteWriter } from "../../_internal/bytes/byte_writer.ts";
import { BufferPool, MAX_KEPT_BYTES } from "../http2/output.ts";
import type { Input } from "../server/http1_input.ts";
import type { WebSocketLimits } from "./types.ts";
import {
  applyMask,
  CloseCode,
  COMPRESSED,
  FIN,
  MASKED,
  MAX_CONTROL_BYTES,
  Opcode,
  Violation,
} from "./protocol.ts";

/** A whole message or a control frame. */
export interface Received {
  readonly opcode: Opcode;
  readonly isCompressed: boolean;
  readonly payload: Uint8Array;
  /** The payload is valid only until the next frame is asked for, or the input is filled again. */
  readonly isBorrowed: boolean;
}

const RESERVED = 0x70;
/** For messages that come in pieces. New memory costs more than filling it does. */
const BUFFERS = /* @__PURE__ */ new BufferPool(0);

/** @throws {Violation} If the bytes are not UTF-8. */
export function decodeText(bytes: Uint8Array): string {
  const text = decodeUtf8(bytes, 0, bytes.length);
  if (text === undefined) throw invalidText();
  return text;
}

function invalidText(): Violation {
  return new Violation(CloseCode.InvalidData, "Invalid UTF-8");
}

function refuse(message: string): never {
  throw new Violation(CloseCode.ProtocolError, message);
}

export class FrameReader {
  readonly #input: Input;
  readonly #limits: WebSocketLimits;
  readonly #isServer: boolean;
  readonly #mayCompress: boolean;
  /** The current frame: its first byte, key, and the bytes still to come (-1 between frames). */
  #first = 0;
  #key = 0;
  #left = -1;
  /** The current message: its first frame's first byte (0 between messages), and what has arrived. */
  #opening = 0;
  #fragments = 0;
  #gathered: ByteWriter | undefined;
  #validBytes = 0;
  /** The buffer of the last message, which its receiver may still be reading. */
  #lent: ByteWriter | undefined;

  constructor(input: Input, limits: WebSocketLimits, isServer: boolean, mayCompress: boolean) {
    this.#input = input;
    this.#limits = limits;
    this.#isServer = isServer;
    this.#mayCompress = mayCompress;
  }

  /**
   * @returns `undefined` where more input is needed.
   * @throws {Violation} As soon as the bytes show one.
   */
  next(): Received | undefined {
    if (this.#lent !== undefined) BUFFERS.keep(this.#lent);
    this.#lent = undefined;

    const input = this.#input;
    while (this.#left >= 0 || this.#readHeader()) {
      const isWhole = input.end - input.start >= this.#left;
      const opcode = this.#first & 0x0f;
      if (opcode >= Opcode.Close) {
        if (!isWhole) break;
        return { opcode, isCompressed: false, payload: this.#take(), isBorrowed: true };
      }
      const piece = this.#take();
      const isLast = isWhole && (this.#first & FIN) !== 0;
      if (isLast && this.#gathered === undefined) return this.#endMessage(piece, true);
      const gathered = this.#gathered ??= BUFFERS.take();
      gathered.append(piece);
      const payload = gathered.bytes.subarray(0, gathered.length);
      if (isLast) {
        if (gathered.bytes.length <= MAX_KEPT_BYTES) this.#lent = gathered;
        return this.#endMessage(payload, this.#lent !== undefined);
      }
      if ((this.#opening & ~FIN) === Opcode.Text) {
        this.#validBytes += checkTextSoFar(payload.subarray(this.#validBytes));
      }
      if (!isWhole) break;
    }
    return undefined;
  }

  #readHeader(): boolean {
    const { buffer, start, end } = this.#input;
    if (end - start < 2) return false;
    const first = buffer[start]!;
    const second = buffer[start + 1]!;
    this.#checkStart(first, second);
    let length = second & 0x7f;
    const keyAt = start + (length < 126 ? 2 : length === 126 ? 4 : 10);
    const payloadAt = this.#isServer ? keyAt + 4 : keyAt;
    if (payloadAt > end) return false;
    if (length === 126) length = buffer.readUInt16BE(start + 2);
    else if (length === 127) length = Number(buffer.readBigUInt64BE(start + 2));
    if ((first & 0x0f) < Opcode.Close) this.#addFragment(first, length);
    this.#first = first;
    this.#key = this.#isServer ? buffer.readInt32LE(keyAt) : 0;
    this.#left = length;
    this.#input.start = payloadAt;
    return true;
  }

  #checkStart(first: number, second: number): void {
    const opcode = first & 0x0f;
    const opens = opcode === Opcode.Text || opcode === Opcode.Binary;
    const allowed = opens && this.#mayCompress ? COMPRESSED : 0;
    if ((first & RESERVED & ~allowed) !== 0) refuse("A reserved bit is set");
    if ((opcode & 7) > 2) refuse(`Unknown opcode ${opcode}`);
    if (((second & MASKED) !== 0) !== this.#isServer) {
      refuse(
        this.#isServer ? "A client must mask its frames" : "A server must not mask its frames",
      );
    }
    if (opcode < Opcode.Close) {
      if (opens && this.#opening !== 0) refuse("A message began inside another");
      if (!opens && this.#opening === 0) refuse("A continuation frame has no message");
    } else if ((first & FIN) === 0 || (second & 0x7f) > MAX_CONTROL_BYTES) {
      refuse("A control frame is fragmented or too long");
    }
  }

  #addFragment(first: number, length: number): void {
    const { maxPayloadBytes, maxFragments } = this.#limits;
    if ((this.#gathered?.length ?? 0) + length > maxPayloadBytes) {
      throw new Violation(CloseCode.TooBig, `A message has over ${maxPayloadBytes} bytes`);
    }
    if (++this.#fragments > maxFragments) {
      throw new Violation(CloseCode.TooBig, `A message has over ${maxFragments} fragments`);
    }
    this.#opening ||= first;
  }

  /** Unmasks as much of the frame's payload as has arrived. */
  #take(): Uint8Array {
    const { buffer, start, end } = this.#input;
    const count = Math.min(this.#left, end - start);
    const piece = new Uint8Array(buffer.buffer, buffer.byteOffset + start, count);
    if (this.#key !== 0) this.#key = applyMask(piece, 0, count, this.#key);
    this.#input.start += count;
    this.#left = count === this.#left ? -1 : this.#left - count;
    return piece;
  }

  #endMessage(payload: Uint8Array, isBorrowed: boolean): Received {
    const opening = this.#opening;
    this.#opening = this.#fragments = this.#validBytes = 0;
    this.#gathered = undefined;
    return {
      opcode: opening & 0x0f,
      isCompressed: (opening & COMPRESSED) !== 0,
      payload,
      isBorrowed,
    };
  }
}

/**
 * Checks the beginning of a text, whose last character may be cut.
 *
 * @returns The bytes before the last character.
 * @throws {Violation} If no continuation can make it UTF-8.
 */
function checkTextSoFar(bytes: Uint8Array): number {
  if (bytes.length === 0) return 0;
  const last = Math.max(0, bytes.findLastIndex((byte) => (byte & 0xc0) !== 0x80));
  const lead = bytes[last]!;
  // The lead byte's high ones count its bytes. Any continuation byte fits, but 0x80 after E0 and F0.
  const completed = new Uint8Array(Math.max(bytes.length - last, Math.clz32(~lead << 24)));
  completed.fill(lead === 0xe0 || lead === 0xf0 ? 0xbf : 0x80).set(bytes.subarray(last));
  const { isUtf8 } = requireBuiltIn("node:buffer", "read WebSocket frames");
  if (!isUtf8(bytes.subarray(0, last)) || !isUtf8(completed)) throw invalidText();
  return last;
}
