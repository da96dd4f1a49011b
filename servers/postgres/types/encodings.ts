/** The character encodings in which clients and `convert()` exchange text. */
import { textDecoderFor } from "../../../_internal/decode_text.ts";
import { Buffer } from "node:buffer";
import { SqlError, unsupported } from "../sql_error.ts";
import { memoize } from "./memoize.ts";

/** PostgreSQL's encodings in the order of their numbers, each with its label for `TextDecoder`, if any. */
const LABELS = new Map<string, string | undefined>([
  ["SQL_ASCII", undefined],
  ["EUC_JP", "euc-jp"],
  ["EUC_CN", "gbk"],
  ["EUC_KR", "euc-kr"],
  ["EUC_TW", undefined],
  ["EUC_JIS_2004", undefined],
  ["UTF8", undefined],
  ["MULE_INTERNAL", undefined],
  ["LATIN1", "iso-8859-1"],
  ["LATIN2", "iso-8859-2"],
  ["LATIN3", "iso-8859-3"],
  ["LATIN4", "iso-8859-4"],
  ["LATIN5", "iso-8859-9"],
  ["LATIN6", "iso-8859-10"],
  ["LATIN7", "iso-8859-13"],
  ["LATIN8", "iso-8859-14"],
  ["LATIN9", "iso-8859-15"],
  ["LATIN10", undefined],
  ["WIN1256", "windows-1256"],
  ["WIN1258", "windows-1258"],
  ["WIN866", "ibm866"],
  ["WIN874", "windows-874"],
  ["KOI8R", "koi8-r"],
  ["WIN1251", "windows-1251"],
  ["WIN1252", "windows-1252"],
  ["ISO_8859_5", "iso-8859-5"],
  ["ISO_8859_6", "iso-8859-6"],
  ["ISO_8859_7", "iso-8859-7"],
  ["ISO_8859_8", "iso-8859-8"],
  ["WIN1250", "windows-1250"],
  ["WIN1253", "windows-1253"],
  ["WIN1254", "windows-1254"],
  ["WIN1255", "windows-1255"],
  ["WIN1257", "windows-1257"],
  ["KOI8U", "koi8-u"],
  ["SJIS", "shift_jis"],
  ["BIG5", "big5"],
  ["GBK", "gbk"],
  ["UHC", "euc-kr"],
  ["GB18030", undefined],
  ["JOHAB", undefined],
  ["SHIFT_JIS_2004", undefined],
]);
/** The names of the encodings by their numbers. */
export const ENCODING_NAMES: readonly string[] = [...LABELS.keys()];
const ALIASES: Record<string, string> = {
  ABC: "WIN1258",
  ALT: "WIN866",
  KOI8: "KOI8R",
  MSKANJI: "SJIS",
  SHIFTJIS: "SJIS",
  TCVN: "WIN1258",
  TCVN5712: "WIN1258",
  UNICODE: "UTF8",
  VSCII: "WIN1258",
  WIN: "WIN1251",
};
const MULTIBYTE = /^(?:EUC|SJIS|BIG5|GBK|UHC)/;
/** The byte with which EUC_JP starts a character of three bytes. */
const SINGLE_SHIFT_3 = 0x8f;
const FIRST_GRAPHIC = 0xa0;

function hexBytes(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex").replace(/../g, " 0x$&");
}

function untranslatable(bytes: string, from: string, to: string): SqlError {
  return new SqlError(
    "22P05",
    `character with byte sequence${bytes} in encoding "${from}" has no equivalent in encoding "${to}"`,
  );
}

/** An encoding other than UTF-8. A character's code is its bytes as a big-endian number. */
export class Encoding {
  readonly #characters = new Map<number, string>();
  readonly #codes = new Map<string, number>();

  constructor(readonly name: string) {
    const label = LABELS.get(name)!;
    const decoder = textDecoderFor(label);
    const learn = (...bytes: number[]) => {
      const code = bytes.reduce((high, low) => high << 8 | low);
      // The web reads some parts of ISO 8859 as Windows' code pages, which have letters for controls.
      const isPlain = code < (label.startsWith("iso") ? FIRST_GRAPHIC : 0x80) || name === "LATIN1";
      const character = isPlain
        ? String.fromCharCode(code)
        : decoder.decode(Uint8Array.from(bytes), { stream: true }) + decoder.decode();
      if (character.length !== 1 || character === "\ufffd") return false;
      // The web fills the gaps in Windows' code pages with controls.
      if (name.startsWith("WIN") && /[\x80-\x9f]/.test(character)) return false;
      this.#characters.set(code, character);
      if (!this.#codes.has(character)) this.#codes.set(character, code);
      return true;
    };
    for (let first = 1; first <= 0xff; first++) {
      if (learn(first) || !MULTIBYTE.test(name)) continue;
      for (let second = 0x40; second < 0xff; second++) {
        learn(first, second);
        if (name === "EUC_JP") learn(SINGLE_SHIFT_3, first, second);
      }
    }
  }

  /** Decodes text; bytes that are not a character are error 22021, or 22P05 if the code is unassigned. */
  toText(bytes: Uint8Array): string {
    const characters = [];
    for (let start = 0, at = 0, code = 0; at < bytes.length;) {
      code = code << 8 | bytes[at++]!;
      const character = this.#characters.get(code);
      if (character !== undefined) {
        characters.push(character);
        start = at;
        code = 0;
      } else if (
        code === 0 || at === bytes.length || at - start === 3 || !MULTIBYTE.test(this.name)
      ) {
        const shown = hexBytes(bytes.subarray(start, at));
        if (code !== 0 && !MULTIBYTE.test(this.name)) {
          throw untranslatable(shown, this.name, "UTF8");
        }
        throw new SqlError("22021", `invalid byte sequence for encoding "${this.name}":${shown}`);
      }
    }
    return characters.join("");
  }

  /** Encodes text; a character that the encoding lacks is error 22P05. */
  toBytes(text: string): Uint8Array {
    const bytes = new Uint8Array(text.length * 3);
    let length = 0;
    for (const character of text) {
      const code = character === "\0" ? 0 : this.#codes.get(character);
      if (code === undefined) {
        throw untranslatable(hexBytes(Buffer.from(character)), "UTF8", this.name);
      }
      if (code > 0xffff) bytes[length++] = code >> 16;
      if (code > 0xff) bytes[length++] = code >> 8;
      bytes[length++] = code;
    }
    return bytes.slice(0, length);
  }

  /** Replaces the characters that the encoding lacks. */
  approximate(text: string): string {
    return text.replace(/[^\0-~]/gu, (one) => this.#codes.has(one) ? one : "?");
  }
}

function essence(name: string): string {
  return name.toUpperCase().replace(/[^A-Z\d]/g, "").replace("WINDOWS", "WIN");
}

/** The name as PostgreSQL spells it, if it knows the encoding. */
export function findEncodingName(written: string): string | undefined {
  const wanted = essence(written);
  return ALIASES[wanted] ?? ENCODING_NAMES.find((name) => essence(name) === wanted) ??
    ENCODING_NAMES.find((name) =>
      wanted.startsWith("ISO") && essence(LABELS.get(name) ?? "") === wanted
    );
}

/** Like `findEncodingName()`, but fails for an encoding that the engine cannot convert. */
export function encodingName(written: string): string | undefined {
  const name = findEncodingName(written);
  if (!name || name === "UTF8" || name === "SQL_ASCII" || LABELS.get(name)) return name;
  throw unsupported(`encoding "${written}"`);
}

const build = memoize((name: string) => new Encoding(name));

/** Nothing for the two encodings that need no conversion. */
export function encodingOf(name: string): Encoding | undefined {
  return name === "UTF8" || name === "SQL_ASCII" ? undefined : build(name);
}
