/** The words and numbers of RFC 6455. */
import { requireBuiltIn } from "../../_internal/built_in.ts";

/** Section 5.2. Those from `Close` on are control frames. */
export const enum Opcode {
  Continuation = 0,
  Text = 1,
  Binary = 2,
  Close = 8,
  Ping = 9,
  Pong = 10,
}

/** Bits of a frame's first byte. */
export const FIN = 0x80;
export const COMPRESSED = 0x40;
/** The bit of its second byte. */
export const MASKED = 0x80;
export const MAX_CONTROL_BYTES = 125;

/** Section 7.4.1. */
export const enum CloseCode {
  Normal = 1000,
  GoingAway = 1001,
  ProtocolError = 1002,
  NoStatus = 1005,
  Abnormal = 1006,
  InvalidData = 1007,
  PolicyViolation = 1008,
  TooBig = 1009,
  InternalError = 1011,
}

/** Whether a close frame may carry the code: section 7.4 and IANA's registry. */
export function isSendable(code: number): boolean {
  return Number.isInteger(code) &&
    (code >= 1000 && code <= 1003 || code >= 1007 && code <= 1014 || code >= 3000 && code <= 4999);
}

/** The peer broke a rule or a limit; the connection closes with the code. */
export class Violation extends Error {
  readonly closeCode: CloseCode;

  constructor(closeCode: CloseCode, message: string) {
    super(message);
    this.closeCode = closeCode;
  }
}

/**
 * A handshake that failed, or a connection that has ended.
 *
 * @example
 * ```ts
 * import { connectWebSocket, serve, WebSocketError } from "@groundwork/std/web";
 * import { assertEquals, assertRejects } from "@std/assert";
 *
 * await using server = serve({ port: 0 }, () => new Response(null, { status: 403 }));
 * const error = await assertRejects(() => connectWebSocket(server.url), WebSocketError);
 * assertEquals([error.code, error.status], ["refused", 403]);
 * ```
 *
 * @category WebSockets
 */
export class WebSocketError extends Error {
  /** `WebSocketError`. */
  override readonly name = "WebSocketError";
  /**
   * The kind of failure:
   *
   * - `refused`: the server sent a status other than 101;
   * - `invalid_handshake`: the server's handshake breaks the protocol;
   * - `closed`: the connection has ended.
   */
  readonly code: "refused" | "invalid_handshake" | "closed";
  /** The status of a refusal. */
  readonly status: number | undefined;

  /** Makes an error. */
  constructor(code: WebSocketError["code"], message: string, status?: number) {
    super(message);
    this.code = code;
    this.status = status;
  }
}

/** The `Sec-WebSocket-Accept` for a key: section 4.2.2. */
export function acceptValue(key: string): string {
  const { createHash } = requireBuiltIn("node:crypto", "open a WebSocket");
  return createHash("sha1").update(`${key}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`).digest("base64");
}

/** Below this a view of words costs more than it saves. */
const WORDWISE_BYTES = 128;
const KEY_WORD = /* @__PURE__ */ new Int32Array(1);
const KEY_VIEW = /* @__PURE__ */ new DataView(KEY_WORD.buffer);

/**
 * Masks or unmasks bytes in place: section 5.3. The key's lowest byte is for the first of them.
 *
 * @returns The key for the bytes that follow.
 */
export function applyMask(bytes: Uint8Array, start: number, end: number, key: number): number {
  if (end - start < WORDWISE_BYTES) return maskBytes(bytes, start, end, key);

  const aligned = start + (-(bytes.byteOffset + start) & 3);
  key = maskBytes(bytes, start, aligned, key);
  const words = new Int32Array(bytes.buffer, bytes.byteOffset + aligned, (end - aligned >>> 4) * 4);
  // The key as a word in this machine's byte order.
  KEY_VIEW.setInt32(0, key, true);
  maskWords(words, KEY_WORD[0]!);
  return maskBytes(bytes, aligned + words.byteLength, end, key);
}

function maskBytes(bytes: Uint8Array, start: number, end: number, key: number): number {
  for (let at = start; at < end; at++) {
    bytes[at]! ^= key;
    key = key >>> 8 | key << 24;
  }
  return key;
}

/** Takes four words at a time, which halves the cost. */
function maskWords(words: Int32Array, key: number): void {
  for (let at = 0; at < words.length; at += 4) {
    words[at]! ^= key;
    words[at + 1]! ^= key;
    words[at + 2]! ^= key;
    words[at + 3]! ^= key;
  }
}
