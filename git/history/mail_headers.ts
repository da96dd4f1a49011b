/**
 * Writing the headers of a mail: folding (RFC 5322), encoded words (RFC 2047) and character sets.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";

/** A kind of text in a header of a mail (RFC 5322, section 3.2.5). */
interface HeaderSyntax {
  /** Matches a text that only RFC 2047's encoded words can carry. */
  readonly foreign: RegExp;
  /** The bytes that are escaped in those words (RFC 2047, section 5). */
  readonly unsafe: RegExp;
  /** Writes any other text. */
  literal(text: ByteString): ByteString;
}

/** Free text, such as a subject. */
export const UNSTRUCTURED: HeaderSyntax = {
  foreign: /[^ -~\t]|=\?/,
  unsafe: /[^!-~]|[=?_]/g,
  literal: (text) => text,
};
/** The name before an address. */
export const PHRASE: HeaderSyntax = {
  foreign: /[^ -~]|=\?/,
  unsafe: /[^A-Za-z0-9!*+/-]/g,
  // For printable ASCII, JSON's strings are the quoted strings of mail.
  literal: (text) => /^[\w !#$%&'*+/=?^`{|}~-]*$/.test(text) ? text : JSON.stringify(text),
};
const MAX_HEADER_LINE = 78;
const MAX_ENCODED_LINE = 76;

/** A word of a mail header in RFC 2047's Q encoding, folded at 76 columns. */
function encodeHeader(
  text: ByteString,
  column: number,
  unsafe: RegExp,
  encoding: ByteString,
): ByteString {
  const escape = (byte: string) =>
    `=${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0")}`;
  const wordOf = (content: string) => `=?${encoding}?q?${content}?=`;

  // A word holds whole characters.
  const characters = text.match(
    /^utf-?8$/i.test(encoding) ? /[\xc0-\xff][\x80-\xbf]{0,3}|[^]/g : /[^]/g,
  );
  const contents = [""];
  for (const character of characters ?? []) {
    const encoded = character.replace(unsafe, escape);
    const start = contents.length === 1 ? column : " ".length;
    if (start + wordOf(contents.at(-1) + encoded).length > MAX_ENCODED_LINE) contents.push(encoded);
    else contents[contents.length - 1] += encoded;
  }
  return contents.map(wordOf).join("\n ");
}

/** A folded header of a mail: its label, a text, and words that are never encoded. */
export function headerField(
  label: ByteString,
  text: ByteString,
  syntax: HeaderSyntax,
  encoding: ByteString,
  ...verbatim: ByteString[]
): ByteString {
  if (!syntax.foreign.test(text)) {
    return foldWords(label, [syntax.literal(text), ...verbatim].join(" "), MAX_HEADER_LINE, " ");
  }

  const encoded = label + encodeHeader(text, label.length, syntax.unsafe, encoding);
  return encoded.replace(
    /.*$/,
    (last) => foldWords(last, ["", ...verbatim].join(" "), MAX_ENCODED_LINE, " "),
  );
}

/** Folds words at a column, behind a prefix; further lines start with `indent`. */
export function foldWords(
  prefix: ByteString,
  text: ByteString,
  columns: number,
  indent: ByteString,
): ByteString {
  const [first, ...words] = text.split(" ");
  const lines = [prefix + first];
  for (const word of words) {
    if (lines.at(-1)!.length + 1 + word.length > columns) lines.push(indent + word);
    else lines[lines.length - 1] += ` ${word}`;
  }
  return lines.join("\n");
}

/** The headers that a mail needs for its text, which are none for ASCII (RFC 2045). */
export function charsetFields(text: ByteString, encoding: ByteString): ByteString[] {
  if (!/[\x80-\xff]/.test(text)) return [];
  return [
    "MIME-Version: 1.0",
    `Content-Type: text/plain; charset=${encoding}`,
    "Content-Transfer-Encoding: 8bit",
  ];
}
