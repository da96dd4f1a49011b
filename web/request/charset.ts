/** Decodes the text of a request's body and query without damaging it. */
import { textDecoderFor } from "../../_internal/decode_text.ts";
import { HttpError } from "../http_error.ts";

const CHARSET = /;[ \t]*charset="?([^\s";]+)/i;
const ESCAPES = /(?:%[\da-f]{2})+/gi;
const UTF_16 = /^(?:utf-16|ucs-2|unicode$)/;

/** The charset that a content type declares, unless that is UTF-8. */
export function charsetOf(type: string | null | undefined): string | undefined {
  if (!type?.includes(";")) return undefined;
  const charset = CHARSET.exec(type)?.[1]?.toLowerCase();
  return charset === "utf-8" ? undefined : charset;
}

/**
 * Returns the text of some bytes. `asUtf8` is their lenient decoding, which is nearly always right.
 *
 * @throws {HttpError} 400 if they are not text in the charset, or 415 if that is unknown.
 */
export function checkedText(
  bytes: Uint8Array,
  asUtf8: string,
  charset: string | undefined,
): string {
  if (charset === undefined && !asUtf8.includes("\ufffd")) return asUtf8;

  const decoder = decoderOf(markedUtf16(bytes, charset) ?? charset ?? "utf-8");
  // Some clients declare Latin-1 or ASCII whatever they send, and such text is hardly ever valid UTF-8.
  const mayBeUtf8 = decoder === undefined || decoder.encoding === "windows-1252";
  if (mayBeUtf8 && !asUtf8.includes("\ufffd")) return asUtf8;
  if (decoder === undefined) {
    throw new HttpError(415, "Cannot read the request's body: its charset is unknown; send UTF-8");
  }

  try {
    return decoder.decode(bytes);
  } catch (cause) {
    const message = `Cannot read the request's body: it is not ${decoder.encoding.toUpperCase()}`;
    throw new HttpError(400, `${message}; declare its charset in Content-Type`, { cause });
  }
}

/** The byte order that a text in UTF-16 marks. `TextDecoder` would go by the charset's name alone. */
function markedUtf16(bytes: Uint8Array, charset: string | undefined): string | undefined {
  if (charset === undefined || !UTF_16.test(charset)) return undefined;
  // floor-ignore: the client has declared this encoding
  if (bytes[0] === 0xfe && bytes[1] === 0xff) return "utf-16be";
  // floor-ignore: the client has declared this encoding
  return bytes[0] === 0xff && bytes[1] === 0xfe ? "utf-16le" : undefined;
}

function decoderOf(charset: string): TextDecoder | undefined {
  try {
    return textDecoderFor(charset, { fatal: true });
  } catch {
    return undefined;
  }
}

function isUtf8(pair: string): boolean {
  try {
    pair.replace(ESCAPES, decodeURIComponent);
    return true;
  } catch {
    return false;
  }
}

/** Whether `URLSearchParams` may have replaced bytes that are not UTF-8. */
export function mayBeDamaged(text: string): boolean {
  return text.includes("\ufffd");
}

/**
 * Checks the parameters of a query that the application reads. Others, such as those that an
 * advertiser adds to a link, do no harm.
 *
 * @throws {HttpError} 400 if one is not UTF-8.
 */
export function checkQueryText(query: string, isRead: (name: string) => boolean): void {
  for (const pair of query.split("&")) {
    const [name = ""] = new URLSearchParams(pair).keys();
    if (!isRead(name) || isUtf8(pair)) continue;
    throw new HttpError(400, `Cannot read the query parameter "${name}": it is not UTF-8`);
  }
}

/** Returns the names and values of a URL's query, after {@linkcode checkQueryText}. */
export function queryFields(url: URL, isRead: (name: string) => boolean): [string, string][] {
  const fields = [...url.searchParams];
  if (fields.some((field) => field.some(mayBeDamaged))) checkQueryText(url.search.slice(1), isRead);
  return fields;
}

/** Makes a record of a URL's query call {@linkcode checkQueryText} when a doubtful value is read. */
export function guardQueryValues(record: Record<string, unknown>, url: URL): object {
  for (const [name, text] of url.searchParams) {
    if (!mayBeDamaged(text)) continue;

    const { value } = Object.getOwnPropertyDescriptor(record, name) ?? {};
    if (value === undefined) continue;
    Object.defineProperty(record, name, {
      get() {
        checkQueryText(url.search.slice(1), (sent) => sent === name);
        return value;
      },
    });
  }
  return record;
}
