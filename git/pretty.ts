/**
 * How commits are shown: `oneline` to `raw`, and format strings.
 *
 * @module
 */
import {
  type ByteString,
  decodeText,
  encodeText,
  joinLines,
  splitLines,
  trimSpaceEnd,
} from "./_bytes.ts";
import { COLOR_RESET, colorSequence } from "./color.ts";
import { currentTime, type DateMode, formatDate } from "./date.ts";
import type { Mailmap } from "./mailmap.ts";
import type { ObjectId } from "./objects/hash_algorithm.ts";
import { type Commit, parseSignature, type Signature } from "./objects/objects.ts";
import { splitTrailers } from "./trailers.ts";

/** The inputs of a format other than the commit. */
export interface PrettyContext {
  /** Expands `%G` followed by a letter. */
  signature?: (letter: string) => ByteString;
  /** `oneline`, `short`, `medium`, `full`, `fuller`, `reference`, `email`, `raw`, or `format`. */
  style: string;
  /** The format string, for `format`. */
  format?: ByteString | undefined;
  /** Shortens an id. */
  abbrev: (id: ObjectId) => string;
  /** How dates look. */
  date?: DateMode | undefined;
  /** Ref names of a commit, as ` (HEAD -> main, tag: v1)`, or "". */
  decorate?:
    | ((id: ObjectId, style: "wrapped" | "bare", color: boolean) => ByteString)
    | undefined;
  /** The name of a commit by the nearest tag, for `%(describe)`. */
  describe?: ((id: ObjectId, args: ByteString[]) => ByteString) | undefined;
  /** The ref a commit was found through, for `%S`. */
  source?: ByteString | undefined;
  /** Columns of the terminal. Default 80. */
  columns?: number;
  /** Columns that a drawing of the history takes in front of the text. */
  graphWidth?: number;
  /** Parents to show. */
  parents?: readonly ObjectId[];
  /** Now, in seconds. */
  now?: number;
  /** Reflog selector and message. */
  reflog?:
    | { selector: ByteString; short: ByteString; who: ByteString; message: ByteString }
    | undefined;
  /** `%m`: which side a commit is on. */
  mark?: string;
  /** Expand tabs in messages. */
  expandTabs?: number;
  /** Text of notes, if any. */
  notes?: ByteString | undefined;
  /** Colours: for `%C(auto)` and `%Cred`. */
  color?: boolean;
  /** Colours of ref names and ids for `%C(auto)`. */
  autoColor?: (kind: "commit" | "reset") => string;
  /** Proper names and addresses, for everything but raw headers. */
  mailmap?: Mailmap | undefined;
  /** The same, for placeholders that always use it (`%aN` and the like). */
  readMailmap?: (() => Mailmap) | undefined;
  /** The mail settings, for `email` and `mboxrd`. */
  mail?: MailOptions | undefined;
  /** The encoding of the commit's text, which the headers of a mail name. Default UTF-8. */
  encoding?: ByteString | undefined;
}

/** The mail settings of a {@linkcode PrettyContext}. */
export interface MailOptions {
  /** In front of the subject, as `[PATCH 1/3] `. */
  subjectPrefix?: ByteString;
  /** Header lines after the subject. */
  extraHeaders?: ByteString;
  /** The headers give the character set already. */
  plain?: boolean;
  /** Keep the subject's line breaks. */
  keepSubject?: boolean;
  /** The sender, when it is not the author. */
  from?: Signature | undefined;
}

/** The subject: the first paragraph on one line. */
export function subjectOf(message: ByteString): ByteString {
  const lines: string[] = [];
  for (const line of skipBlankLines(message).split("\n")) {
    const text = trimSpaceEnd(line);
    if (text === "") break;
    lines.push(text);
  }
  return lines.join(" ");
}

/** Returns the first line of a message, by which a pick or revert names its commit. */
export function firstLineOf(message: ByteString): ByteString {
  return skipBlankLines(message).split("\n", 1)[0]!;
}

/** Returns the part of a message that follows the subject. */
export function bodyOf(message: ByteString): ByteString {
  const text = skipBlankLines(message);
  const lines = text.split("\n");
  let i = 0;
  while (i < lines.length && trimSpaceEnd(lines[i]!) !== "") i++;
  while (i < lines.length && trimSpaceEnd(lines[i]!) === "") i++;
  return lines.slice(i).join("\n");
}

function skipBlankLines(message: ByteString): ByteString {
  return message.replace(/^([\t\r ]*\n)+/, "");
}

function person(line: ByteString, mailmap: Mailmap | undefined): Signature {
  const who = parseSignature(line);
  return mailmap === undefined || mailmap.empty
    ? who
    : { ...who, ...mailmap.lookup(who.name, who.email) };
}

function expandTabs(line: ByteString, width: number): ByteString {
  if (width === 0 || !line.includes("\t")) return line;
  let out = "", column = 0;
  for (const c of decodeText(line)) {
    if (c === "\t") {
      const n = width - (column % width);
      out += " ".repeat(n);
      column += n;
    } else {
      out += c;
      column += displayWidth(c);
    }
  }
  return encodeText(out);
}

/** Columns a text takes on a terminal. */
export function displayWidth(text: string): number {
  let width = 0;
  for (const c of text) {
    const point = c.codePointAt(0)!;
    if (point < 32 || (point >= 0x7f && point < 0xa0)) continue;
    if (/\p{M}/u.test(c) || point === 0x200b || point === 0x200d) continue;
    width += point >= 0x1100 &&
        (point <= 0x115f || (point >= 0x2e80 && point <= 0xa4cf) ||
          (point >= 0xac00 && point <= 0xd7a3) ||
          (point >= 0xf900 && point <= 0xfaff) || (point >= 0xfe30 && point <= 0xfe6f) ||
          (point >= 0xff00 && point <= 0xff60) ||
          (point >= 0xffe0 && point <= 0xffe6) || (point >= 0x1f300 && point <= 0x1faff) ||
          (point >= 0x20000 && point <= 0x3fffd))
      ? 2
      : 1;
  }
  return width;
}

function indented(message: ByteString, tabs: number): ByteString {
  const text = trimSpaceEnd(skipBlankLines(message));
  if (text === "") return "";
  return text.split("\n").map((line) => {
    const clean = line.replace(/[\t\r ]+$/, "");
    return `    ${expandTabs(clean, tabs)}\n`;
  }).join("");
}

const REFERENCE = "%C(auto)%h (%s, %ad)";

type Header = readonly [label: string, role: "author" | "committer", part: "name" | "date"];

/** The header lines of each style (git-log, "Pretty formats"). */
const HEADERS: Readonly<Record<string, readonly Header[]>> = {
  short: [["Author: ", "author", "name"]],
  medium: [["Author: ", "author", "name"], ["Date:   ", "author", "date"]],
  full: [["Author: ", "author", "name"], ["Commit: ", "committer", "name"]],
  fuller: [
    ["Author:     ", "author", "name"],
    ["AuthorDate: ", "author", "date"],
    ["Commit:     ", "committer", "name"],
    ["CommitDate: ", "committer", "date"],
  ],
};

/** Whether a style is for mails. */
export function isMailStyle(style: string): boolean {
  return style === "email" || style === "mboxrd";
}

/**
 * The headers and message of a commit as its style shows them, without the line that names the
 * commit. Ends with a line feed, except for `oneline` and format strings.
 */
export function formatMessage(id: ObjectId, commit: Commit, context: PrettyContext): ByteString {
  switch (context.style) {
    case "format":
      return expandFormat(context.format ?? "", id, commit, context);
    case "reference":
      return expandFormat(REFERENCE, id, commit, {
        ...context,
        date: context.date ?? { type: "short" },
      });
    case "oneline":
      return subjectOf(commit.message);
    case "email":
    case "mboxrd":
      return mailMessage(commit, context);
    case "raw":
      return storedHeaders(commit) + quotedMessage(commit.message, context.expandTabs ?? 0);
    case "short": {
      const title = skipBlankLines(commit.message).split(/\n[\t\r ]*\n/, 1)[0]!;
      return styledHeaders(commit, context) + quotedMessage(title, context.expandTabs ?? 0);
    }
    default:
      return styledHeaders(commit, context) +
        quotedMessage(commit.message, context.expandTabs ?? 8);
  }
}

function quotedMessage(message: ByteString, tabs: number): ByteString {
  const lines = indented(message, tabs);
  return lines === "" ? "" : `\n${lines}`;
}

function storedHeaders({ tree, parents, author, committer, extra }: Commit): ByteString {
  const headers = [
    ["tree", tree],
    ...parents.map((parent) => ["parent", parent]),
    ["author", author],
    ["committer", committer],
    ...extra,
  ];
  return headers.map(([key, value]) => `${key} ${value!.replaceAll("\n", "\n ")}\n`).join("");
}

function styledHeaders(commit: Commit, context: PrettyContext): ByteString {
  const parents = context.parents ?? commit.parents;
  let text = parents.length > 1
    ? `Merge: ${parents.map((id) => context.abbrev(id)).join(" ")}\n`
    : "";

  for (const [label, role, part] of HEADERS[context.style] ?? HEADERS.medium!) {
    const { name, email, time, zone } = person(commit[role], context.mailmap);
    const value = part === "name"
      ? `${name} <${email}>`
      : formatDate(time, zone, context.date ?? { type: "default" }, context.now ?? currentTime());
    text += `${label}${value}\n`;
  }
  return text;
}

/** Returns a commit as a mail. If another person sends it, the body begins with its author. */
function mailMessage(commit: Commit, context: PrettyContext): ByteString {
  const author = person(commit.author, context.mailmap);
  const { name, email } = context.mail?.from ?? author;
  const isForwarded = name !== author.name || email !== author.email;
  const credit = isForwarded ? `From: ${author.name} <${author.email}>\n\n` : "";

  const text = trimSpaceEnd(bodyOf(commit.message));
  const lines = text === "" ? [] : text.split("\n").map((line) => trimSpaceEnd(line));
  const body = joinLines(
    context.style === "mboxrd" ? lines.map((line) => line.replace(/^>*From /, ">$&")) : lines,
  );

  const date = formatDate(author.time, author.zone, { type: "rfc" }, author.time);
  const isEightBit = needsEncodingBody(credit + commit.message);
  const headers = `${mailFrom(author, context)}Date: ${date}\n${
    mailSubject(commit, context, isEightBit)
  }`;
  return credit + body === "" ? `${trimSpaceEnd(headers)}\n\n` : headers + credit + body;
}

/** Bytes over 127 or control characters. */
function needsEncoding(text: ByteString): boolean {
  return /[^\x20-\x7e\t]|=\?/.test(text);
}

/** The bytes that RFC 2047 wants escaped in unstructured text, and in a name (section 5). */
const UNSAFE_IN_TEXT = /[^!-~]|[=?_]/g;
const UNSAFE_IN_PHRASE = /[^A-Za-z0-9!*+/-]/g;
const MAX_ENCODED_LINE = 76;

/** A word of a mail header in RFC 2047's Q encoding, folded at 76 columns. */
function encodeHeader(
  text: ByteString,
  column: number,
  inPhrase: boolean,
  encoding: ByteString = "UTF-8",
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
    const encoded = character.replace(inPhrase ? UNSAFE_IN_PHRASE : UNSAFE_IN_TEXT, escape);
    const start = contents.length === 1 ? column : " ".length;
    if (start + wordOf(contents.at(-1) + encoded).length > MAX_ENCODED_LINE) contents.push(encoded);
    else contents[contents.length - 1] += encoded;
  }
  return contents.map(wordOf).join("\n ");
}

function mailFrom(author: Signature, { mail, encoding }: PrettyContext): ByteString {
  const who = mail?.from ?? author;
  let name = who.name;
  if (/[^\x20-\x7e]|=\?/.test(name)) name = encodeHeader(name, "From: ".length, true, encoding);
  else if (/[()<>@,;:\\".[\]]/.test(name)) name = `"${name.replace(/["\\]/g, "\\$&")}"`;
  const last = `From: ${name}`.split("\n").at(-1)!;
  const fold = last.length + who.email.length + 3 > 78 ? "\n" : "";
  return `From: ${name}${fold} <${who.email}>\n`;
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

function mailSubject(commit: Commit, context: PrettyContext, isEightBit: boolean): ByteString {
  const mail = context.mail;
  const label = `Subject: ${mail?.subjectPrefix ?? "[PATCH] "}`;
  const subject = mail?.keepSubject
    ? skipBlankLines(commit.message).split(/\n[\t ]*\n/)[0]!.replace(/[\t\r ]*$/gm, "").replace(
      /\n$/,
      "",
    )
    : subjectOf(commit.message);
  let out = needsEncoding(subject)
    ? label + encodeHeader(subject, label.length, false, context.encoding)
    : foldWords(label, subject, 78, " ");
  out += "\n";
  if (mail?.plain !== true && isEightBit) {
    out += `MIME-Version: 1.0\nContent-Type: text/plain; charset=${context.encoding ?? "UTF-8"}\n` +
      "Content-Transfer-Encoding: 8bit\n";
  }
  return `${out}${mail?.extraHeaders ?? ""}\n`;
}

function needsEncodingBody(message: ByteString): boolean {
  return /[\x80-\xff]/.test(message);
}

/** Largest padding and indentation of a format (columns). */
const MAX_PADDING = 16 * 1024;
// deno-lint-ignore no-control-regex
const ESCAPES = /\x1b\[[\d;]*m/g;
// deno-lint-ignore no-control-regex
const TRAILING_BLANKS = /(?: |\x1b\[[\d;]*m)*$/;
/** The text that a modifier after `%` puts before an expansion that is not empty. */
const LEADS: Readonly<Record<string, string>> = { "": "", "-": "", "+": "\n", " ": " " };

/** Columns of a byte string without its colours. */
function columnsOf(text: ByteString): number {
  return displayWidth(decodeText(text.replace(ESCAPES, "")));
}

/** Puts `..` in place of the columns from `from` on, `count` of them; colours stay. */
function cutColumns(text: ByteString, from: number, count: number): ByteString {
  let out = "", column = 0, dots = "..";
  const take = (part: string): void => {
    for (const c of decodeText(part)) {
      if (column >= from && column < from + count) {
        out += dots;
        dots = "";
      } else out += encodeText(c);
      column += displayWidth(c);
    }
  };
  let at = 0;
  for (const match of text.matchAll(ESCAPES)) {
    take(text.slice(at, match.index));
    out += match[0];
    at = match.index + match[0].length;
  }
  take(text.slice(at));
  return out;
}

/** The arguments of `%w()`: a width, or 0 for none, and the indentation of lines. */
interface Wrapping {
  readonly width: number;
  readonly first: number;
  readonly others: number;
}

/** Fills lines up to a width. A line that begins with a letter or digit continues the one above. */
function wrapText(text: ByteString, { width, first, others }: Wrapping): ByteString {
  const lines: ByteString[] = [];
  const indentation = () => " ".repeat(lines.length === 0 ? first : others);
  if (width === 0) {
    for (const line of splitLines(text)) lines.push(indentation() + line);
    return lines.join("");
  }

  for (const paragraph of text.replace(/(?<=[^\n])\n(?=[A-Za-z0-9])/g, " ").split("\n")) {
    const [opening, ...words] = paragraph.match(/[ \t]+[^ \t]*|[^ \t]+/g) ?? [];
    let line = opening === undefined ? "" : indentation() + opening;
    let columns = columnsOf(line);
    for (const word of words) {
      columns += columnsOf(word.replaceAll("\t", " "));
      if (columns <= width) {
        line += word;
        continue;
      }
      lines.push(line);
      line = indentation() + word.replace(/^[ \t]+/, "");
      columns = columnsOf(line);
    }
    lines.push(line);
  }
  return lines.join("\n");
}

/** Pads or cuts a text to a number of columns. */
function fitted(text: ByteString, width: number, { side, truncate }: Padding): ByteString {
  const spare = width - columnsOf(text);
  if (spare >= 0) {
    const left = side === "right" ? 0 : side === "both" ? Math.floor(spare / 2) : spare;
    return " ".repeat(left) + text + " ".repeat(spare - left);
  }
  if (truncate === "") return text;

  const kept = Math.max(0, width - "..".length);
  const keptBefore = { trunc: kept, mtrunc: Math.floor(kept / 2), ltrunc: 0 }[truncate];
  return cutColumns(text, keptBefore, width - spare - kept);
}

/** How the next item of a format is padded. */
interface Padding {
  side: "right" | "left" | "both" | "steal";
  /** Columns; up to a column of the line when `toColumn`. */
  width: number;
  toColumn: boolean;
  truncate: "" | "trunc" | "ltrunc" | "mtrunc";
}

/** An item of a format: what it comes to, and how much of the format it took. */
interface Item {
  text: ByteString;
  length: number;
}

/** Expands a format string. Throws `GitError` ("invalid") for a colour that is none. */
export function expandFormat(
  format: ByteString,
  id: ObjectId,
  commit: Commit,
  context: PrettyContext,
): ByteString {
  return new FormatExpander(id, commit, context).expand(format);
}

class FormatExpander {
  readonly #id: ObjectId;
  readonly #commit: Commit;
  readonly #context: PrettyContext;
  #out: ByteString = "";
  /** `%C(auto)` is in force. */
  #auto = false;
  #padding: Padding | undefined;
  /** Each `%w()`, with the place in the output where it takes effect. */
  readonly #wrappings: (Wrapping & { start: number })[] = [];

  constructor(id: ObjectId, commit: Commit, context: PrettyContext) {
    this.#id = id;
    this.#commit = commit;
    this.#context = context;
  }

  expand(format: ByteString): ByteString {
    for (let at = 0; at < format.length;) {
      const percentAt = format.indexOf("%", at);
      if (percentAt < 0) {
        this.#out += format.slice(at);
        break;
      }
      this.#out += format.slice(at, percentAt);
      at = percentAt + 1;
      if (format[at] === "%") {
        this.#out += "%";
        at++;
        continue;
      }
      const used = this.#item(format.slice(at));
      if (used === 0) this.#out += "%";
      at += used;
    }

    const wrappings = this.#wrappings;
    return this.#out.slice(0, wrappings[0]?.start) +
      wrappings.map((wrapping, index) =>
        wrapText(this.#out.slice(wrapping.start, wrappings[index + 1]?.start), wrapping)
      ).join("");
  }

  /** Handles what follows a `%`; returns how much that was, 0 for nothing known. */
  #item(rest: ByteString): number {
    const modifier = /^[-+ ](?!w)/.exec(rest)?.[0] ?? "";
    const padding = this.#padding;
    this.#padding = undefined;
    const item = this.#field(rest.slice(modifier.length), padding !== undefined);

    let text = item?.text ?? "";
    if (padding !== undefined) text = fitted(text, this.#makeRoom(text, padding), padding);
    if (text === "" && modifier === "-") this.#out = this.#out.replace(/(?<!\n)\n+$/, "");
    this.#out += text === "" ? "" : LEADS[modifier] + text;
    return modifier.length + (item?.length ?? 0);
  }

  /** Expands a placeholder. With `isPadded`, colours are one field with the placeholder after them. */
  #field(rest: ByteString, isPadded: boolean): Item | undefined {
    let field = this.#one(rest, !isPadded && this.#out !== "");
    for (let last = 0; field && isPadded && rest[last] === "C" && rest[field.length] === "%";) {
      last = field.length + 1;
      const next = this.#one(rest.slice(last), field.text !== "");
      if (next === undefined) break;
      field = { text: field.text + next.text, length: last + next.length };
    }
    return field;
  }

  /** Returns the columns of a padded field. For `%>>`, it takes blanks from before it as needed. */
  #makeRoom(text: ByteString, { width, toColumn, side }: Padding): number {
    const lineStart = this.#out.lastIndexOf("\n") + 1;
    const line = this.#out.slice(lineStart);
    const room = toColumn ? width - columnsOf(line) - (this.#context.graphWidth ?? 0) : width;
    if (side !== "steal") return room;

    const tail = TRAILING_BLANKS.exec(line)![0];
    const wanted = Math.max(0, columnsOf(text) - room);
    let taken = 0;
    const left = tail.replaceAll(" ", (blank) => ++taken <= wanted ? "" : blank);
    this.#out = this.#out.slice(0, this.#out.length - tail.length) + left;
    return room + Math.min(taken, wanted);
  }

  /** One item; `undefined` when it is not known. `behind`: something was written before it. */
  #one(rest: ByteString, behind: boolean): Item | undefined {
    const context = this.#context, commit = this.#commit;
    const item = (text: ByteString, length = 1): Item => ({ text, length });
    const colored = (text: ByteString): ByteString =>
      this.#auto && context.autoColor !== undefined
        ? context.autoColor("commit") + text + context.autoColor("reset")
        : text;
    const parents = context.parents ?? commit.parents;
    switch (rest[0]) {
      case "C":
        return this.#color(rest, behind);
      case "n":
        return item("\n");
      case "x": {
        const hex = /^x([0-9a-fA-F]{2})/.exec(rest);
        return hex === null ? undefined : item(String.fromCharCode(parseInt(hex[1]!, 16)), 3);
      }
      case "w": {
        const wrap = /^w\((?:(\d+)(?:,(\d+)(?:,(\d+))?)?)?\)/.exec(rest);
        if (wrap === null) return undefined;
        const [width, first, others] = [1, 2, 3].map((i) => Number(wrap[i] ?? 0));
        if (width! > MAX_PADDING || first! > MAX_PADDING || others! > MAX_PADDING) {
          return undefined;
        }
        this.#wrappings.push({
          width: width!,
          first: first!,
          others: others!,
          start: this.#out.length,
        });
        return item("", wrap[0].length);
      }
      case "<":
      case ">":
        return this.#startPadding(rest);
      case "H":
        return item(colored(this.#id));
      case "h":
        return item(colored(context.abbrev(this.#id)));
      case "T":
        return item(commit.tree);
      case "t":
        return item(context.abbrev(commit.tree));
      case "P":
        return item(parents.join(" "));
      case "p":
        return item(parents.map((parent) => context.abbrev(parent)).join(" "));
      case "m":
        return item(context.mark ?? ">");
      case "s":
        return item(subjectOf(commit.message));
      case "f":
        return item(sanitizedSubject(commit.message));
      case "b":
        return item(bodyOf(commit.message));
      case "B":
        return item(commit.message);
      case "e":
        return item(commit.extra.find(([key]) => key === "encoding")?.[1] ?? "");
      case "d":
        return item(context.decorate?.(this.#id, "wrapped", this.#auto) ?? "");
      case "D":
        return item(context.decorate?.(this.#id, "bare", this.#auto) ?? "");
      case "N":
        return context.notes === undefined ? undefined : item(context.notes);
      case "S":
        return context.source === undefined ? undefined : item(context.source);
      case "a":
      case "c": {
        const line = rest[0] === "a" ? commit.author : commit.committer;
        const text = rest[1] === undefined ? undefined : this.#person(line, rest[1]);
        return text === undefined ? undefined : item(text, 2);
      }
      case "g": {
        const { reflog } = context;
        const c = rest[1] ?? "";
        if (c === "D") return item(reflog?.selector ?? "", 2);
        if (c === "d") return item(reflog?.short ?? "", 2);
        if (c === "s") return item(reflog?.message ?? "", 2);
        if (c === "" || !"nNeE".includes(c)) return undefined;
        return item(reflog === undefined ? "" : this.#person(reflog.who, c) ?? "", 2);
      }
      case "G":
        return /^G[?GSKFPT]/.test(rest) ? item(context.signature?.(rest[1]!) ?? "", 2) : undefined;
      case "(": {
        const trailers = /^\(trailers(?::([^)]*))?\)/.exec(rest);
        if (trailers !== null) {
          const text = formatTrailers(commit.message, trailers[1] ?? "");
          return text === undefined ? undefined : item(text, trailers[0].length);
        }
        const describe = /^\(describe(?::([^)]*))?\)/.exec(rest);
        if (describe === null || context.describe === undefined) return undefined;
        const args = describeArguments(describe[1] ?? "");
        return args === undefined
          ? undefined
          : item(context.describe(this.#id, args), describe[0].length);
      }
      default:
        return undefined;
    }
  }

  #color(rest: ByteString, behind: boolean): Item | undefined {
    const on = this.#context.color ?? false;
    if (rest.startsWith("C(auto)")) {
      this.#auto = on;
      return { text: on && behind ? COLOR_RESET : "", length: 7 };
    }
    const named = /^C\(([^)]*)\)/.exec(rest);
    if (named !== null) {
      const description = named[1]!.replace(/^(auto|always),/, "");
      const wanted = on || named[1]!.startsWith("always,");
      this.#auto = false;
      return { text: wanted ? colorSequence(description) : "", length: named[0].length };
    }
    for (const word of ["red", "green", "blue", "reset"]) {
      if (!rest.startsWith(`C${word}`)) continue;
      this.#auto = false;
      const text = word === "reset" ? COLOR_RESET : colorSequence(word);
      return { text: on ? text : "", length: word.length + 1 };
    }
    return undefined;
  }

  #startPadding(rest: ByteString): Item | undefined {
    const match = /^(<|>>|><|>)(\|?)\((-?\d+)\s*(?:,\s*(trunc|ltrunc|mtrunc))?\)/.exec(rest);
    if (match === null) return undefined;
    const toColumn = match[2] === "|";
    let width = Number(match[3]);
    if (width === 0 || Math.abs(width) > MAX_PADDING) return undefined;
    if (width < 0) {
      if (toColumn) width += this.#context.columns ?? 80;
      if (width < 0) return undefined;
    }
    this.#padding = {
      side: match[1] === "<"
        ? "right"
        : match[1] === ">"
        ? "left"
        : match[1] === ">>"
        ? "steal"
        : "both",
      width,
      toColumn,
      truncate: (match[4] ?? "") as Padding["truncate"],
    };
    return { text: "", length: match[0].length };
  }

  #person(line: ByteString, c: string): ByteString | undefined {
    const context = this.#context;
    const now = context.now ?? currentTime();
    let one = parseSignature(line);
    if ("NEL".includes(c)) {
      const map = context.readMailmap?.();
      if (map !== undefined) one = { ...one, ...map.lookup(one.name, one.email) };
    }
    const date = (mode: DateMode): ByteString => formatDate(one.time, one.zone, mode, now);
    switch (c) {
      case "n":
      case "N":
        return one.name;
      case "e":
      case "E":
        return one.email;
      case "l":
      case "L":
        return one.email.split("@")[0]!;
      case "d":
        return date(context.date ?? { type: "default" });
      case "D":
        return date({ type: "rfc" });
      case "r":
        return date({ type: "relative" });
      case "t":
        return String(one.time);
      case "i":
        return date({ type: "iso" });
      case "I":
        return date({ type: "iso-strict" });
      case "s":
        return date({ type: "short" });
      case "h":
        return date({ type: "human" });
      default:
        return undefined;
    }
  }
}

/** The subject's first line as part of a file name. */
export function sanitizedSubject(message: ByteString): ByteString {
  return skipBlankLines(message).split("\n", 1)[0]!.replace(/[^A-Za-z0-9._]+/g, "-")
    .replace(/\.+/g, ".").replace(/^-+|[-.]+$/g, "");
}

/** The options of `%(describe:…)` as arguments; `undefined` when one is not known. */
function describeArguments(text: ByteString): ByteString[] | undefined {
  const out: ByteString[] = [];
  for (const option of text === "" ? [] : text.split(",")) {
    const equals = option.indexOf("=");
    const name = equals < 0 ? option : option.slice(0, equals);
    const value = equals < 0 ? undefined : option.slice(equals + 1);
    if (name === "tags") {
      if (value === undefined || /^(true|yes|on|1)$/i.test(value)) out.push("--tags");
      else if (!/^(false|no|off|0|)$/i.test(value)) return undefined;
    } else if (name === "abbrev" && value !== undefined && /^\d+$/.test(value)) {
      out.push(`--abbrev=${value}`);
    } else if ((name === "match" || name === "exclude") && value !== undefined && value !== "") {
      out.push(`--${name}=${value}`);
    } else return undefined;
  }
  return out;
}

/** A line of the block of trailers; lines that are none have the key "". */
interface TrailerLine {
  key: ByteString;
  value: ByteString;
  text: ByteString;
}

/** The lines of the last paragraph, when it is a block of trailers. */
function trailerBlock(message: ByteString): TrailerLine[] {
  return splitTrailers(message).trailers.map(({ token, ...rest }) => ({ key: token, ...rest }));
}

/** How `%(trailers:…)` shows trailers. */
interface TrailerFormat {
  keys: string[];
  only: boolean | undefined;
  valueOnly: boolean;
  keyOnly: boolean;
  unfold: boolean;
  separator: ByteString | undefined;
  between: ByteString | undefined;
}

/**
 * Reads the options of `%(trailers:…)`; returns what is wrong with them as text: an option that is
 * not known, or a missing value.
 */
export function parseTrailerFormat(text: ByteString): TrailerFormat | string {
  const out: TrailerFormat = {
    keys: [],
    only: undefined,
    valueOnly: false,
    keyOnly: false,
    unfold: false,
    separator: undefined,
    between: undefined,
  };
  const literal = (value: ByteString): ByteString =>
    value.replace(
      /%(?:x([0-9a-fA-F]{2})|(n)|(%))/g,
      (_, hex?: string, n?: string) =>
        hex !== undefined ? String.fromCharCode(parseInt(hex, 16)) : n !== undefined ? "\n" : "%",
    );
  for (const option of text === "" ? [] : text.split(",")) {
    const equals = option.indexOf("=");
    const name = equals < 0 ? option : option.slice(0, equals);
    const value = equals < 0 ? undefined : option.slice(equals + 1);
    const flag = (): boolean => value === undefined || /^(true|yes|on|1)$/i.test(value);
    switch (name) {
      case "key":
        if (value === undefined) return "The option 'key' of %(trailers) needs a value";
        out.keys.push(value.replace(/:$/, "").toLowerCase());
        break;
      case "separator":
        out.separator = literal(value ?? "");
        break;
      case "key_value_separator":
        out.between = literal(value ?? "");
        break;
      case "only":
        out.only = flag();
        break;
      case "unfold":
        out.unfold = flag();
        break;
      case "keyonly":
        out.keyOnly = flag();
        break;
      case "valueonly":
        out.valueOnly = flag();
        break;
      default:
        return `%(trailers) has no option '${option}'`;
    }
  }
  return out;
}

function formatTrailers(message: ByteString, optionsText: ByteString): ByteString | undefined {
  const format = parseTrailerFormat(optionsText);
  if (typeof format === "string") return undefined;
  const only = format.only ?? format.keys.length > 0;
  const unfold = (text: ByteString): ByteString =>
    format.unfold ? text.replace(/[\t ]*\n[\t ]+/g, " ") : text;
  const lines: ByteString[] = [];
  for (const { key, value, text } of trailerBlock(message)) {
    if (key === "") {
      if (!only) lines.push(text);
      continue;
    }
    if (format.keys.length > 0 && !format.keys.includes(key.toLowerCase())) continue;
    const shown = unfold(value);
    if (format.valueOnly && format.keyOnly) lines.push("");
    else if (format.valueOnly) lines.push(shown);
    else if (format.keyOnly) lines.push(key);
    else if (format.between !== undefined) lines.push(key + format.between + shown);
    else lines.push(format.unfold || format.keys.length > 0 || only ? `${key}: ${shown}` : text);
  }
  return format.separator === undefined
    ? lines.map((line) => `${line}\n`).join("")
    : lines.join(format.separator);
}
