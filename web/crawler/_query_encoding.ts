/**
 * Browsers send the query of a link in the encoding of its page (URL Standard, "query state"). The
 * platform can only decode legacy encodings, so each encoder here is its decoder's table, inverted.
 */
import { textDecoderFor } from "../../_internal/decode_text.ts";
import { Buffer } from "node:buffer";
import { getOrInsert } from "../../_internal/get_or_insert.ts";

/** The bytes of each character, as Latin-1 text. */
type Table = Map<string, string>;

/** The lead bytes that each encoder writes. Those left out only duplicate characters, or are private. */
const LEAD_BYTES: Readonly<Record<string, readonly (readonly [first: number, last: number])[]>> = {
  "shift_jis": [[0x81, 0x9f], [0xe0, 0xec], [0xfa, 0xfc]],
  "euc-jp": [[0x8e, 0x8e], [0xa1, 0xfe]],
  "euc-kr": [[0x81, 0xfe]],
  "big5": [[0xa1, 0xfe]],
  "gbk": [[0x81, 0xfe]],
  "gb18030": [[0x81, 0xfe]],
};
/** The four-byte sequences of GB18030: how many are in the BMP, and the first one beyond it. */
const GB18030_BMP_POINTERS = 39_420;
const GB18030_ASTRAL_POINTER = 189_000;

const tables = new Map<string, Table>();

/** Percent-encodes the characters beyond ASCII in a link's query. The link has no fragment. */
export function encodeQuery(link: string, encoding: string): string {
  const start = encoding.startsWith("utf-") ? -1 : link.indexOf("?");
  if (start < 0) return link;
  return link.slice(0, start) +
    link.slice(start).replace(/\P{ASCII}+/gu, (text) => encodeText(text, encoding));
}

function encodeText(text: string, encoding: string): string {
  if (encoding === "iso-2022-jp") return encodeIso2022Jp(text);
  const table = tableOf(encoding);
  return Array.from(text, (char) => {
    const code = char.codePointAt(0)!;
    const bytes = encoding === "gb18030" && code > 0xffff
      ? gb18030Bytes(GB18030_ASTRAL_POINTER + code - 0x10000)
      : table.get(char);
    return bytes === undefined ? reference(char) : percentEncode(bytes);
  }).join("");
}

/** The two-byte characters of EUC-JP without their high bits, between escape sequences. */
function encodeIso2022Jp(text: string): string {
  const table = tableOf("euc-jp");
  return Array.from(text, (char) => {
    const bytes = table.get(char);
    if (bytes?.length !== 2 || bytes[0] === "\x8e") return reference(char);
    const pair = String.fromCharCode(bytes.charCodeAt(0) & 0x7f, bytes.charCodeAt(1) & 0x7f);
    return `%1B$B${percentEncode(pair)}%1B(B`;
  }).join("").replaceAll("%1B(B%1B$B", "");
}

/** The form of a character that the encoding lacks. */
function reference(char: string): string {
  return `%26%23${char.codePointAt(0)}%3B`;
}

/** Encodes the bytes of the special-query percent-encode set. */
function percentEncode(bytes: string): string {
  return bytes.replace(
    /[^!$-&(-;=?-~]/g,
    (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0")}`,
  );
}

function gb18030Bytes(pointer: number): string {
  return String.fromCharCode(
    0x81 + pointer / 12_600,
    0x30 + pointer / 1_260 % 10,
    0x81 + pointer / 10 % 126,
    0x30 + pointer % 10,
  );
}

function tableOf(encoding: string): Table {
  return getOrInsert(tables, encoding, () => invertDecoder(encoding));
}

function invertDecoder(encoding: string): Table {
  const decoder = textDecoderFor(encoding);
  const table: Table = new Map();
  const add = (bytes: string): void => {
    const char = decoder.decode(Buffer.from(bytes, "latin1"));
    if ([...char].length === 1 && char !== "\ufffd" && !table.has(char)) table.set(char, bytes);
  };
  // GB18030 decodes 0x80 as the euro sign, but encodes that in two bytes.
  if (encoding !== "gb18030") {
    for (let byte = 0x80; byte <= 0xff; byte++) add(String.fromCharCode(byte));
  }
  for (const [first, last] of LEAD_BYTES[encoding] ?? []) {
    for (let lead = first; lead <= last; lead++) {
      for (let trail = 0x40; trail <= 0xfe; trail++) add(String.fromCharCode(lead, trail));
    }
  }
  if (encoding === "gb18030") {
    for (let pointer = 0; pointer < GB18030_BMP_POINTERS; pointer++) add(gb18030Bytes(pointer));
  }
  return table;
}
