/** Decodes UTF-8 from the middle of a buffer, without making a view. */

type Slice = (this: Uint8Array, start: number, end: number) => string;

const loose = new TextDecoder("utf-8", { ignoreBOM: true });
const strict = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
/** Up to here characters are put together by hand, which is quicker still. */
const SHORT_BYTES = 12;
/** Beyond this, Deno's `TextDecoder` is the quicker one, by two to six times for 200 KB. */
const LONG_BYTES = 16_384;

function sliceWithDecoder(this: Uint8Array, start: number, end: number): string {
  return loose.decode(this.subarray(start, end));
}

/** A property that is set once is a constant to V8, whereas a variable would add 17 ns to a call. */
const loaded: { slice?: Slice } = {};

/**
 * The method of `Buffer` takes a quarter of the time of `TextDecoder`, and needs no view of its own.
 * A browser lacks it. The first call looks it up, since Deno takes 15 ms to load `Buffer`.
 */
function utf8Slice(buf: Uint8Array, start: number, end: number): string {
  const slice = loaded.slice ??= globalThis.Buffer?.prototype.utf8Slice ?? sliceWithDecoder;
  return slice.call(buf, start, end);
}

/** A short text of ASCII characters; `undefined` if there are others. */
function shortText(buf: Uint8Array, start: number, end: number): string | undefined {
  let text = "";
  let i = start;
  for (; end - i >= 4; i += 4) {
    const a = buf[i]!;
    const b = buf[i + 1]!;
    const c = buf[i + 2]!;
    const d = buf[i + 3]!;
    if ((a | b | c | d) >= 0x80) return undefined;
    text += String.fromCharCode(a, b, c, d);
  }
  for (; i < end; i++) {
    const byte = buf[i]!;
    if (byte >= 0x80) return undefined;
    text += String.fromCharCode(byte);
  }
  return text;
}

/** Decodes a part of a buffer; `undefined` if it is not UTF-8. */
export function decodeUtf8(buf: Uint8Array, start: number, end: number): string | undefined {
  const short = end - start > SHORT_BYTES ? undefined : shortText(buf, start, end);
  if (short !== undefined) return short;
  const text = end - start > LONG_BYTES
    ? loose.decode(buf.subarray(start, end))
    : utf8Slice(buf, start, end);
  if (!text.includes("\ufffd")) return text;
  // The character may stand there itself.
  try {
    return strict.decode(buf.subarray(start, end));
  } catch {
    return undefined;
  }
}

/** Decodes a part of a buffer; what is not UTF-8 becomes U+FFFD. */
export function decodeUtf8Loosely(buf: Uint8Array, start: number, end: number): string {
  const short = end - start > SHORT_BYTES ? undefined : shortText(buf, start, end);
  return short ?? utf8Slice(buf, start, end);
}
