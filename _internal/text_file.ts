/**
 * How the characters of a text file are stored.
 *
 * @category Source text and errors
 */
export interface TextForm {
  /** The encoding. */
  readonly encoding: "utf-8" | "utf-16le" | "utf-16be";
  /** Whether it begins with a byte order mark. */
  readonly mark: boolean;
}

/**
 * The result of {@linkcode decodeText}: the text without its byte order mark, and how to write it
 * again.
 *
 * @category Source text and errors
 */
export interface DecodedText extends TextForm {
  /** The characters. */
  readonly text: string;
}

/**
 * A file that is not text, or whose encoding is neither UTF-8 nor marked by a byte order mark.
 *
 * @example
 * ```ts
 * import { decodeText, TextEncodingError } from "@groundwork/std/parser";
 * import { assertEquals, assertThrows } from "@std/assert";
 *
 * const latin1 = Uint8Array.of(0x63, 0x61, 0x66, 0xe9);
 * const error = assertThrows(() => decodeText(latin1), TextEncodingError);
 * assertEquals(error.offset, 3);
 * ```
 *
 * @category Source text and errors
 */
export class TextEncodingError extends Error {
  /** Always `"TextEncodingError"`. */
  override readonly name = "TextEncodingError";
  /** The encoding that it looks like, as `iconv` calls it; `"binary"` if it is not text. */
  readonly encoding: string;
  /** The offset of the first byte that cannot be decoded, from 0. */
  readonly offset: number;

  /** Made by {@linkcode decodeText}. */
  constructor(message: string, encoding: string, offset: number) {
    super(message);
    this.encoding = encoding;
    this.offset = offset;
  }
}

const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/**
 * Decodes a text file: UTF-8 with or without a byte order mark, or UTF-16 with one. Anything
 * else is refused, since a wrong guess would corrupt the text for good once the file is written
 * again.
 *
 * @param bytes The whole file.
 * @param name What the message calls it, such as its path.
 * @throws {TextEncodingError} It names the encoding that the file seems to have, and the place.
 *
 * @example
 * ```ts
 * import { decodeText, encodeText } from "@groundwork/std/parser";
 * import { assertEquals, assertThrows } from "@std/assert";
 *
 * const file = decodeText(Uint8Array.of(0xff, 0xfe, 0x41, 0x00));
 * assertEquals(file, { text: "A", encoding: "utf-16le", mark: true });
 * assertEquals(encodeText("B", file), Uint8Array.of(0xff, 0xfe, 0x42, 0x00));
 * assertThrows(() => decodeText(Uint8Array.of(0x63, 0x61, 0x66, 0xe9), "menu.txt"), Error, "Windows-1252");
 * ```
 *
 * @category Source text and errors
 */
export function decodeText(bytes: Uint8Array, name = "the text"): DecodedText {
  const wide = wideEncoding(bytes);
  if (wide !== undefined) {
    try {
      const text = new TextDecoder(wide, { fatal: true }).decode(bytes);
      return { text, encoding: wide, mark: true };
    } catch {
      throw damaged(wide, name, bytes.length);
    }
  }
  const mark = bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf;
  let text: string;
  try {
    text = utf8.decode(mark ? bytes.subarray(3) : bytes);
  } catch {
    throw refusal(bytes, name);
  }
  if (text.includes("\0") && isSparse(bytes)) throw refusal(bytes, name);
  return { text, encoding: "utf-8", mark };
}

/**
 * Encodes a text with the encoding and byte order mark that `form` names.
 *
 * @throws {TypeError} If it has half a surrogate pair.
 *
 * @see {@linkcode decodeText} for an example.
 *
 * @category Source text and errors
 */
export function encodeText(text: string, form: TextForm): Uint8Array<ArrayBuffer> {
  if (!text.isWellFormed()) throw new TypeError("Cannot write the text: it has half a character");
  const marked = form.mark ? `\ufeff${text}` : text;
  if (form.encoding === "utf-8") return new TextEncoder().encode(marked);
  const bytes = new Uint8Array(marked.length * 2);
  const high = form.encoding === "utf-16be" ? 0 : 1;
  for (let i = 0; i < marked.length; i++) {
    const unit = marked.charCodeAt(i);
    bytes[2 * i + high] = unit >> 8;
    bytes[2 * i + 1 - high] = unit;
  }
  return bytes;
}

/**
 * Lets a stream of UTF-8 through and turns one that begins with the byte order mark of UTF-16 into UTF-8, for parsers that
 * read bytes. Its readable side fails with a `TextEncodingError` where UTF-16 is damaged.
 *
 * @example
 * ```ts
 * import { Utf8Stream } from "@groundwork/std/parser";
 * import { assertEquals } from "@std/assert";
 *
 * const utf16 = new Response(Uint8Array.of(0xff, 0xfe, 0x41, 0x00)).body!;
 * assertEquals(await new Response(utf16.pipeThrough(new Utf8Stream())).text(), "A");
 * ```
 *
 * @category Source text and errors
 */
export class Utf8Stream extends TransformStream<Uint8Array, Uint8Array> {
  /** Makes a stream. */
  constructor() {
    let first: Uint8Array | undefined = new Uint8Array(0);
    let decoder: TextDecoder | undefined;
    const encoder = new TextEncoder();
    const pass = (
      chunk: Uint8Array,
      controller: TransformStreamDefaultController<Uint8Array>,
      stream: boolean,
    ) => {
      if (!decoder) {
        if (chunk.length > 0) controller.enqueue(chunk);
        return;
      }
      try {
        const text = decoder.decode(chunk, { stream });
        if (text !== "") controller.enqueue(encoder.encode(text));
      } catch {
        throw damaged(decoder.encoding, "the text", 0);
      }
    };
    super({
      transform(chunk, controller) {
        if (first === undefined) return pass(chunk, controller, true);
        const joined = new Uint8Array(first.length + chunk.length);
        joined.set(first);
        joined.set(chunk, first.length);
        first = joined;
        if (joined.length < 4) return;
        first = undefined;
        const wide = wideEncoding(joined);
        if (wide) decoder = new TextDecoder(wide, { fatal: true });
        pass(joined, controller, true);
      },
      flush(controller) {
        const rest = first ?? new Uint8Array(0);
        const wide = first && wideEncoding(rest);
        if (wide) decoder = new TextDecoder(wide, { fatal: true });
        pass(rest, controller, false);
      },
    });
  }
}

function damaged(encoding: string, name: string, offset: number): TextEncodingError {
  const label = encoding.toUpperCase();
  return new TextEncodingError(
    `Cannot read ${name}: its byte order mark says ${label}, but it is cut short or damaged`,
    label,
    offset,
  );
}

/** The UTF-16 that a byte order mark names; the mark of UTF-32 begins like one of them. */
function wideEncoding(bytes: Uint8Array): "utf-16le" | "utf-16be" | undefined {
  const [a, b, c, d] = bytes;
  if (a === 0xff && b === 0xfe) {
    return c === 0 && d === 0 && bytes.length >= 4 ? undefined : "utf-16le";
  }
  return a === 0xfe && b === 0xff ? "utf-16be" : undefined;
}

/** Whether much of the beginning is zeros, as in wide encodings. */
function isSparse(bytes: Uint8Array): boolean {
  const start = bytes.subarray(0, 4096);
  return start.filter((byte) => byte === 0).length * 3 > start.length;
}

function refusal(bytes: Uint8Array, name: string): TextEncodingError {
  const encoding = guess(bytes);
  const offset = firstInvalid(bytes);
  if (encoding === "binary") {
    return new TextEncodingError(`Cannot read ${name}: it is not text`, encoding, offset);
  }
  const line = bytes.subarray(0, offset).filter((byte) => byte === 10).length + 1;
  const byte = `0x${(bytes[offset] ?? 0).toString(16).toUpperCase().padStart(2, "0")}`;
  return new TextEncodingError(
    `Cannot read ${name}: it is not UTF-8 (byte ${byte} in line ${line}) and looks like ${encoding}. ` +
      `Save it as UTF-8, or run: iconv -f ${encoding.toUpperCase().split(" ")[0]} -t UTF-8`,
    encoding,
    offset,
  );
}

/** Where the first sequence begins that is not UTF-8, or that has no place in a text. */
function firstInvalid(bytes: Uint8Array): number {
  if (isSparse(bytes)) return bytes.indexOf(0);
  let low = 0;
  let high = bytes.length;
  // The decoder can't tell the place: of the beginnings that it takes as a stream, the longest ends there.
  while (low < high) {
    const middle = low + high + 1 >>> 1;
    try {
      new TextDecoder("utf-8", { fatal: true }).decode(bytes.subarray(0, middle), { stream: true });
      low = middle;
    } catch {
      high = middle - 1;
    }
  }
  // The sequence that fails may have begun before.
  for (let back = 1; back <= 3 && back <= low; back++) {
    const byte = bytes[low - back]!;
    if (byte < 0x80) break;
    if (byte < 0xc0) continue;
    return back < (byte >= 0xf0 ? 4 : byte >= 0xe0 ? 3 : 2) ? low - back : low;
  }
  return low;
}

/** The encoding that bytes which are not UTF-8 look like. */
function guess(bytes: Uint8Array): string {
  const start = bytes.subarray(0, 65_536);
  if (isSparse(start)) {
    const wide = (offset: number) =>
      start.filter((byte, i) => i % 2 === offset && byte === 0).length;
    if (start.subarray(0, 2).every((byte) => byte === 0) || start[2] === 0 && start[3] === 0) {
      return start[0] === 0 ? "UTF-32BE" : "UTF-32LE";
    }
    if (wide(0) * 5 < wide(1)) return "UTF-16LE";
    if (wide(1) * 5 < wide(0)) return "UTF-16BE";
    return "binary";
  }
  if (start.some((byte) => byte < 9 || byte > 13 && byte < 32 && byte !== 27)) return "binary";
  const text = Array.from(start, (byte) => String.fromCharCode(byte)).join("");
  const runs = text.match(/[a-z]?[\x80-\xff]+[a-z]?/gi) ?? [];
  const high = runs.join("").replace(/[a-z]/gi, "");
  // Single letters with accents stand among plain ones; other alphabets fill whole words.
  if (runs.filter((run) => /[a-z]/i.test(run)).length * 2 > runs.length) return "Windows-1252";
  const share = (bytes: RegExp) => (high.match(bytes)?.length ?? 0) / high.length;
  if (share(/[\xc0-\xff\xa8\xb8]/g) > 0.95) return "Windows-1251";
  const is = (label: string, letters: RegExp) => {
    const decoded = new TextDecoder(label).decode(start);
    return (decoded.match(letters)?.length ?? 0) * 3 > high.length && !decoded.includes("\ufffd");
  };
  const kanaOrHan = /[\u3040-\u30ff\u4e00-\u9fff]/g;
  if (share(/[\x81-\x9f]/g) > 0.2 && is("shift_jis", kanaOrHan)) return "Shift_JIS";
  if (share(/[\xa4\xa5]/g) > 0.2 && is("euc-jp", kanaOrHan)) return "EUC-JP";
  // Korean begins at fewer places of the same table as Chinese: a short Chinese text may look like it.
  if (is("euc-kr", /[\uac00-\ud7a3]/g)) return high.length < 20 ? "EUC-KR or GB18030" : "EUC-KR";
  if (is("gb18030", kanaOrHan)) return "GB18030";
  return is("big5", kanaOrHan) ? "Big5" : "Windows-1252";
}

/** Makes a decoder for an encoding that users name. Node.js 20 takes Windows-1252 for Latin-1 until it has streamed. */
export function textDecoderFor(
  label: string,
  options: { fatal?: boolean } = {},
): InstanceType<typeof TextDecoder> {
  const decoder = new TextDecoder(label, options);
  if (decoder.encoding === "windows-1252") decoder.decode(new Uint8Array(), { stream: true });
  return decoder;
}
