/**
 * Character encodings of commit messages: from the one a commit names to the one wanted.
 *
 * @module
 */
import { textDecoderFor } from "../../_internal/decode_text.ts";
import { type ByteString, fromByteString, toByteString } from "../_bytes.ts";
import type { Commit } from "../objects/objects.ts";

const UTF8 = /^utf-?8$/i;
const LATIN1 = /^(iso[-_]?8859[-_]1|iso[-_]8859[-_]1:1987|latin[-_]?1|l1|cp819)$/i;
const ASCII = /^(us-)?ascii$/i;

/** Whether two names mean the same encoding. */
export function areSynonyms(a: string, b: string): boolean {
  const one = (name: string): string => UTF8.test(name) ? "utf-8" : name.toLowerCase();
  return one(a) === one(b);
}

/** Text in a named encoding; `undefined` when the encoding is not known or the text not valid. */
function decode(text: ByteString, encoding: string): string | undefined {
  if (LATIN1.test(encoding)) return text;
  try {
    const name = encoding.replace(
      /^(iso|latin|koi|cp)[-_]?(?=\d)/i,
      (_, kind: string) => kind.toLowerCase() === "cp" ? "windows-" : `${kind}-`,
    );
    return textDecoderFor(name, { fatal: true }).decode(fromByteString(text));
  } catch {
    return undefined;
  }
}

const tables = new Map<string, Map<string, ByteString> | undefined>();

/** Characters of one or two bytes by what they are decoded to. */
function encodingTable(encoding: string): Map<string, ByteString> | undefined {
  const known = tables.get(encoding);
  if (known !== undefined || tables.has(encoding)) return known;
  let table: Map<string, ByteString> | undefined;
  if (decode("a", encoding) !== undefined) {
    table = new Map();
    const add = (bytes: ByteString): boolean => {
      const text = decode(bytes, encoding);
      if (text === undefined || [...text].length !== 1) return false;
      if (!table!.has(text)) table!.set(text, bytes);
      return true;
    };
    for (let a = 0; a < 256; a++) {
      const first = String.fromCharCode(a);
      if (add(first)) continue;
      for (let b = 0x21; b < 256; b++) add(first + String.fromCharCode(b));
    }
  }
  tables.set(encoding, table);
  return table;
}

function encode(text: string, encoding: string): ByteString | undefined {
  if (UTF8.test(encoding)) return toByteString(new TextEncoder().encode(text));
  if (LATIN1.test(encoding) || ASCII.test(encoding)) {
    const limit = ASCII.test(encoding) ? 0x80 : 0x100;
    for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) >= limit) return undefined;
    return text;
  }
  const table = encodingTable(encoding.toLowerCase());
  if (table === undefined) return undefined;
  let out = "";
  for (const c of text) {
    const bytes = table.get(c);
    if (bytes === undefined) return undefined;
    out += bytes;
  }
  return out;
}

/** Text in another encoding; `undefined` when that cannot be. */
export function reencode(text: ByteString, from: string, to: string): ByteString | undefined {
  const decoded = decode(text, from);
  return decoded === undefined ? undefined : encode(decoded, to);
}

/** The well-formed sequences of several bytes, as in RFC 3629, section 4. */
const UTF8_SEQUENCES = [
  String.raw`[\xc2-\xdf][\x80-\xbf]`,
  String.raw`(?:\xe0[\xa0-\xbf]|[\xe1-\xec\xee\xef][\x80-\xbf]|\xed[\x80-\x9f])[\x80-\xbf]`,
  String.raw`(?:\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf]{2}`,
];

/** Text as valid UTF-8: each byte that is not part of a character is taken for Latin-1. */
export function repairUtf8(text: ByteString): ByteString {
  const beyondAscii = new RegExp(String.raw`${UTF8_SEQUENCES.join("|")}|[\x80-\xff]`, "g");
  return text.replace(beyondAscii, (bytes) => bytes.length > 1 ? bytes : encode(bytes, "UTF-8")!);
}

/** The fields of a commit that are in its encoding. */
const TEXT_FIELDS = ["author", "committer", "message"] as const;

/**
 * A commit with its message and its people in another encoding, if all of them can be converted.
 * With `relabels`, its `encoding` header follows suit.
 */
export function reencodeCommit(commit: Commit, to: ByteString, relabels = false): Commit {
  const at = commit.extra.findIndex(([key]) => key === "encoding");
  const from = commit.extra[at]?.[1] ?? "UTF-8";
  const fields = to === "" || areSynonyms(from, to) ? [] : TEXT_FIELDS;
  const converted = fields.map((field) => [field, reencode(commit[field], from, to)])
    .filter(([, text]) => text !== undefined);
  if (converted.length < TEXT_FIELDS.length) return commit;

  const label: Commit["extra"] = UTF8.test(to) ? [] : [["encoding", to]];
  const extra = relabels && at >= 0 ? commit.extra.toSpliced(at, 1, ...label) : commit.extra;
  return { ...commit, ...Object.fromEntries(converted), extra };
}
