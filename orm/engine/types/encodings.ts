/** The character encodings in which clients and `convert()` exchange text. */
import { Buffer } from "node:buffer";
import { SqlError, unsupported } from "../sql_error.ts";
import { memoize } from "./memoize.ts";

const LABELS = new Map([
  ["LATIN2", "iso-8859-2"],
  ["LATIN9", "iso-8859-15"],
  ...[1250, 1251, 1252, 1254, 1256].map((page) => [`WIN${page}`, `windows-${page}`] as const),
]);

/** An encoding with one byte for each character. */
export class SingleByteEncoding {
  readonly #characters: string;

  constructor(readonly name: string) {
    const bytes = Uint8Array.from({ length: 256 }, (_, byte) => byte);
    this.#characters = name === "LATIN1"
      ? String.fromCharCode(...bytes)
      : new TextDecoder(LABELS.get(name)).decode(bytes, { stream: true });
  }

  toText(bytes: Uint8Array): string {
    if (bytes.includes(0)) {
      throw new SqlError("22021", `invalid byte sequence for encoding "${this.name}": 0x00`);
    }
    return Buffer.from(Uint16Array.from(bytes, (byte) => this.#characters.charCodeAt(byte)).buffer)
      .toString("utf16le");
  }

  toBytes(text: string): Uint8Array {
    return new Uint8Array(text.length).map((_, at) => {
      const byte = this.#characters.indexOf(text[at]!);
      if (byte >= 0) return byte;
      const shown = Buffer.from(String.fromCodePoint(text.codePointAt(at)!)).toString("hex")
        .replace(/../g, " 0x$&");
      throw new SqlError(
        "22P05",
        `character with byte sequence${shown} in encoding "UTF8" has no equivalent in encoding "${this.name}"`,
      );
    });
  }

  /** Replaces the characters that the encoding lacks. */
  approximate(text: string): string {
    return text.replace(/[^ -~]/gu, (one) => this.#characters.includes(one) ? one : "?");
  }
}

/** The name as PostgreSQL spells it. */
export function encodingName(written: string): string {
  const name = written.toUpperCase().replace(/[^A-Z\d]/g, "").replace("WINDOWS", "WIN");
  if (name === "UTF8" || name === "UNICODE") return "UTF8";
  if (name === "SQLASCII") return "SQL_ASCII";
  if (name === "LATIN1" || name === "ISO88591") return "LATIN1";
  if (LABELS.has(name)) return name;
  throw unsupported(`encoding "${written}"`);
}

const build = memoize((name: string) => new SingleByteEncoding(name));

/** Nothing for the two encodings that need no conversion. */
export function singleByteEncoding(name: string): SingleByteEncoding | undefined {
  return name === "UTF8" || name === "SQL_ASCII" ? undefined : build(name);
}
