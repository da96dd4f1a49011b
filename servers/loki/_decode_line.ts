import { decodeUtf8, decodeUtf8Loosely } from "../../_internal/bytes/utf8.ts";

/** Returns the length of the UTF-8 sequence at a position, or 0 if it is invalid. */
function sequenceLength(bytes: Uint8Array, at: number, end: number): number {
  const lead = bytes[at]!, length = lead < 0x80 ? 1 : lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
  if (length === 1) return 1;
  return at + length <= end && decodeUtf8(bytes, at, at + length) !== undefined ? length : 0;
}

/** Decodes UTF-8. Other bytes become `\xNN`, so that text in a legacy encoding can be recovered. */
export function decodeLine(bytes: Uint8Array, start: number, end: number): string {
  let text = decodeUtf8(bytes, start, end);
  if (text !== undefined) return text;
  text = "";
  let from = start;
  for (let at = start; at < end;) {
    const length = sequenceLength(bytes, at, end);
    if (length === 0) {
      text += `${decodeUtf8Loosely(bytes, from, at)}\\x${bytes[at]!.toString(16)}`;
      from = at + 1;
    }
    at += length || 1;
  }
  return text + decodeUtf8Loosely(bytes, from, end);
}
