/** Character sets, transfer encodings (RFC 2045, section 6) and encoded words (RFC 2047). */
import { Buffer, isUtf8 } from "node:buffer";
import { textDecoderFor } from "../../_internal/decode_text.ts";
import { LongText, PIECE_LENGTH } from "./_long_text.ts";

/** Names that mailers write, and that `TextDecoder` knows by others. */
const CHARSET_ALIASES: ReadonlyMap<string, string> = new Map([
  ["cp932", "shift_jis"],
  ["cp936", "gbk"],
  ["cp949", "euc-kr"],
  ["cp950", "big5"],
  ["latin-1", "latin1"],
]);
const ASCII = /^(?:(?:us-)?ascii|ansi_x3\.4-1968|)$/;
const UTF_7 = /^(?:unicode-1-1-)?utf-?7$/;
const ENCODED_WORD =
  /=\?(?<charset>[^?*\s]+)(?:\*[^?\s]*)?\?(?<encoding>[bq])\?(?<text>[^?]*)\?=/gi;
const UUENCODE = /^(?:x-)?uue(?:ncode)?$/;
const HEX_PAIR = /^[0-9a-f]{2}$/i;
const BASE64_DIGITS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
const [TAB, LF, CR, SPACE, EQUALS] = [0x09, 0x0a, 0x0d, 0x20, 0x3d];

/** The value of each byte as a digit of base 64, or -1. */
const BASE64_VALUES = Int8Array.from(
  { length: 256 },
  (_, byte) => BASE64_DIGITS.indexOf(String.fromCharCode(byte)),
);

type Decoder = InstanceType<typeof TextDecoder>;

/** An unknown character set is taken for UTF-8 if the bytes are valid, or else for Windows-1252. */
function decoderFor(label: string, bytes: Uint8Array): Decoder {
  const guess = () => textDecoderFor(isUtf8(bytes) ? "utf-8" : "windows-1252");
  // Many mailers label UTF-8 as ASCII.
  if (ASCII.test(label)) return guess();

  try {
    return textDecoderFor(CHARSET_ALIASES.get(label) ?? label);
  } catch {
    return guess();
  }
}

/** RFC 2152. Exchange writes its delivery reports in it. */
function decodeUtf7(text: string): string {
  // floor-ignore: UTF-7, which the message names, is Base64 of this encoding
  const decoder = textDecoderFor("utf-16be");
  return text.replace(
    /\+([a-z0-9+/]*)-?/gi,
    (_, digits) => digits === "" ? "+" : decoder.decode(Buffer.from(digits, "base64")),
  );
}

/** A piece ends between words if it can, so that no URL, escape or CRLF is cut in two. */
function endOfPiece(text: string): number {
  const end = Math.max(...["\n", " ", ">"].map((mark) => text.lastIndexOf(mark))) + 1;
  return end || text.length - (text.endsWith("\r") ? 1 : 0);
}

function* decodePieces(bytes: Uint8Array, decoder: Decoder): Generator<string> {
  let text = "";
  let at = 0;
  for (; at + PIECE_LENGTH < bytes.length; at += PIECE_LENGTH) {
    text += decoder.decode(bytes.subarray(at, at + PIECE_LENGTH), { stream: true });
    const end = endOfPiece(text);
    yield text.slice(0, end);
    text = text.slice(end);
  }
  yield text + decoder.decode(bytes.subarray(at));
}

/** Decodes text of any size. Without a character set, it guesses one. */
export function decodeLongText(bytes: Uint8Array, charset = ""): LongText {
  const label = charset.trim().toLowerCase();
  if (UTF_7.test(label)) return decodeLongText(bytes).map(decodeUtf7);
  return new LongText(() => decodePieces(bytes, decoderFor(label, bytes)));
}

/** Decodes a header's text. Without a character set, it guesses one. */
export function decodeCharset(bytes: Uint8Array, charset = ""): string {
  return decodeLongText(bytes, charset).head(Infinity);
}

/** Returns bytes as they were sent, read as UTF-8. */
export function rawText(bytes: Uint8Array): LongText {
  return new LongText(() => decodePieces(bytes, new TextDecoder("utf-8", { ignoreBOM: true })));
}

/** Returns decoded text with LF in place of CRLF. */
export function withLf(text: LongText): LongText {
  return text.map((piece) => piece.replaceAll("\r\n", "\n"));
}

/** Tells whether some bytes are lines of base 64, with white space only around them. */
function isAllBase64(input: Buffer, start: number, end: number): boolean {
  while (start < end && input[start]! <= SPACE) start++;
  while (start < end && input[end - 1]! <= SPACE) end--;
  for (let at = start; at < end; at++) {
    const byte = input[at]!;
    if (BASE64_VALUES[byte]! < 0 && byte !== CR && byte !== LF) return false;
  }
  return true;
}

/**
 * Some mailers encode each line by itself, so padding may also come in the middle. Other text after
 * it, such as a mailing list's footer, is not data.
 */
function decodeBase64(input: Buffer): Buffer {
  const output = Buffer.alloc(Math.ceil(input.length * 3 / 4));
  let length = 0;

  for (let at = 0; at < input.length; at++) {
    const padding = input.indexOf(EQUALS, at);
    const end = padding < 0 ? input.length : padding;
    if (length > 0 && !isAllBase64(input, at, end)) break;

    let bits = 0;
    let bitCount = 0;
    for (; at < end; at++) {
      const value = BASE64_VALUES[input[at]!]!;
      if (value < 0) continue;
      bits = bits << 6 | value;
      bitCount += 6;
      if (bitCount < 8) continue;
      bitCount -= 8;
      output[length++] = bits >> bitCount;
    }
  }
  return output.subarray(0, length);
}

/** An equals sign that begins neither an escape nor a soft line break stays as it is. */
function decodeQuotedPrintable(input: Buffer): Buffer {
  const output = Buffer.alloc(input.length);
  let length = 0;

  for (let at = 0; at < input.length; at++) {
    if (input[at] !== EQUALS) {
      output[length++] = input[at]!;
      continue;
    }

    const digits = input.toString("latin1", at + 1, at + 3);
    if (HEX_PAIR.test(digits)) {
      output[length++] = parseInt(digits, 16);
      at += 2;
      continue;
    }

    let end = at + 1;
    while (input[end] === SPACE || input[end] === TAB || input[end] === CR) end++;
    if (end === input.length || input[end] === LF) at = end;
    else output[length++] = EQUALS;
  }
  return output.subarray(0, length);
}

/** The format of `uuencode`: each line has its length, and then six bits in each character. */
function decodeUuencode(body: Buffer): Buffer {
  const text = body.toString("latin1");
  const begin = /^begin [0-7]+ .*/m.exec(text);
  if (begin === null) return body;

  const bytes = Buffer.alloc(body.length);
  let length = 0;
  for (const [line] of text.slice(begin.index + begin[0].length).matchAll(/.+/g)) {
    if (line === "end") break;
    // Spaces at the end of a line, which stand for zero, are often lost.
    const bitsAt = (at: number) => ((line.charCodeAt(at) || SPACE) - SPACE) & 0x3f;

    for (let index = 0; index < bitsAt(0) && length < bytes.length; index++) {
      const at = 1 + Math.floor(index * 4 / 3);
      bytes[length++] = (bitsAt(at) << 6 | bitsAt(at + 1)) >> (4 - index % 3 * 2);
    }
  }
  return bytes.subarray(0, length);
}

/** Undoes a `Content-Transfer-Encoding`, which is given in lower case. An unknown one is left. */
export function decodeTransfer(body: Buffer, encoding: string): Buffer {
  if (encoding === "base64") return decodeBase64(body);
  if (UUENCODE.test(encoding)) return decodeUuencode(body);
  return encoding === "quoted-printable" ? decodeQuotedPrintable(body) : body;
}

/** Replaces the encoded words of a header's text. White space between two of them is dropped. */
export function decodeWords(text: string): string {
  let decoded = "";
  let end = 0;
  // Mailers cut characters in two, so neighbours with one character set are decoded together.
  let pending = { charset: "", pieces: [] as Buffer[] };
  const flush = () => decodeCharset(Buffer.concat(pending.pieces), pending.charset);

  for (const match of text.matchAll(ENCODED_WORD)) {
    const word = match.groups as Record<"charset" | "encoding" | "text", string>;
    const charset = word.charset.toLowerCase();
    const gap = text.slice(end, match.index);
    const isAdjacent = end > 0 && /^[ \t]*$/.test(gap);
    // ISO-2022-JP forbids the two escape sequences in a row that a joint would have.
    if (!isAdjacent || charset !== pending.charset || charset.startsWith("iso-2022")) {
      decoded += flush() + (isAdjacent ? "" : gap);
      pending = { charset, pieces: [] };
    }

    // Bytes that should have been escaped have already become characters.
    const rawEncoding = charset === "utf-8" ? "utf8" : "latin1";
    pending.pieces.push(
      word.encoding.toLowerCase() === "b"
        ? decodeBase64(Buffer.from(word.text))
        : decodeQuotedPrintable(Buffer.from(word.text.replaceAll("_", " "), rawEncoding)),
    );
    end = match.index + match[0].length;
  }
  return decoded + flush() + text.slice(end);
}
