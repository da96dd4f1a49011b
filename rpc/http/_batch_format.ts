/**
 * Several calls as one HTTP request.
 *
 * The request is `POST …?batch=1`, where 1 is the version of this format, with the header of a single
 * call. Its body has the length of a head in four bytes, the {@linkcode BatchHead} in MessagePack,
 * and then the body that each call would have alone. The head names a codec that no server has, so a
 * server that knows nothing of batches starts no call, and says so.
 *
 * The response has a frame for each call, in the order in which they end: the length of the reply's
 * body in four bytes, the call's position in two, the status in two, the position of the content type
 * in {@linkcode KINDS} in one, and the body. Numbers are big-endian.
 */
import { Reply } from "./message.ts";

/** The parameter whose value is the version. */
export const BATCH_PARAMETER = "batch";
export const BATCH_VERSION = "1";
/** The content type of a response with frames. */
export const BATCH_REPLY = "application/vnd.groundwork-rpc.batch";

export const MAX_BATCH_CALLS = 100;
/** A larger call gains little, and travels alone. */
export const MAX_BATCHED_CALL_BYTES = 16_384;

export const FRAME_HEAD_BYTES = 9;
const KINDS: readonly string[] = /* @__PURE__ */ (() => [
  Reply.VALUE,
  Reply.UNDEFINED,
  Reply.ERROR,
  Reply.CODECS,
])();

/** The start of a batch. */
export interface BatchHead {
  codec: "batch";
  calls: [method: string, sizeBytes: number][];
}

/** The start of one call's reply. */
export interface FrameHead {
  readonly sizeBytes: number;
  readonly position: number;
  readonly status: number;
  readonly kind: string;
}

export function encodeFrameHead({ sizeBytes, position, status, kind }: FrameHead): Uint8Array {
  const bytes = new Uint8Array(FRAME_HEAD_BYTES);
  // A `DataView` would move the small array out of the heap, which costs more than a short call.
  bytes.set([sizeBytes >>> 24, sizeBytes >>> 16, sizeBytes >>> 8, sizeBytes]);
  bytes.set([position >>> 8, position, status >>> 8, status, KINDS.indexOf(kind)], 4);
  return bytes;
}

export function decodeFrameHead(bytes: Uint8Array): FrameHead {
  const read = (at: number) => bytes[at]! * 0x100 + bytes[at + 1]!;
  return {
    sizeBytes: read(0) * 0x1_0000 + read(2),
    position: read(4),
    status: read(6),
    kind: KINDS[bytes[8]!] ?? Reply.ERROR,
  };
}
