/** Decodes the text of a request's body without damaging it. */
import { HttpError } from "../http_error.ts";

const CHARSET = /;[ \t]*charset="?([^\s";]+)/i;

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

  const decoder = decoderOf(charset ?? "utf-8");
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

function decoderOf(charset: string): TextDecoder | undefined {
  try {
    return new TextDecoder(charset, { fatal: true });
  } catch {
    return undefined;
  }
}
