/**
 * How commits are shown: `oneline` to `raw`, and format strings.
 *
 * @module
 */
import { type ByteString, joinLines, trimSpaceEnd } from "../_bytes.ts";
import { COLOR_RESET, colorSequence } from "../color.ts";
import { currentTime, type DateStyle, formatDate } from "../text/date.ts";
import type { Mailmap } from "../mailmap.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { type Commit, parseSignature, type Signature } from "../objects/objects.ts";
import { splitTrailers } from "../text/trailers.ts";
import {
  bodyOf,
  firstParagraph,
  fromFirstText,
  sanitizedSubject,
  subjectOf,
} from "./message_parts.ts";
import { charsetFields, headerField, PHRASE, UNSTRUCTURED } from "./mail_headers.ts";
import { type Cell, expandTabs, Page, type Wrapping } from "./_layout.ts";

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
  date?: DateStyle | undefined;
  /** Ref names of a commit, as ` (HEAD -> main, tag: v1)`, or "". */
  decorate?:
    | ((id: ObjectId, style: "wrapped" | "bare", color: boolean) => ByteString)
    | undefined;
  /** The name of a commit by the nearest tag, for `%(describe)`. */
  describe?: ((id: ObjectId, args: ByteString[]) => ByteString | undefined) | undefined;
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
  moreHeaders?: ByteString;
  /** The headers give the character set already. */
  plain?: boolean;
  /** Keep the subject's line breaks. */
  keepSubject?: boolean;
  /** The sender, when it is not the author. */
  from?: Signature | undefined;
  /** Whether the body names the author even if that is the sender. */
  forcesInBodyFrom?: boolean | undefined;
}

function person(line: ByteString, mailmap: Mailmap | undefined): Signature {
  const who = parseSignature(line);
  return mailmap === undefined || mailmap.empty
    ? who
    : { ...who, ...mailmap.lookup(who.name, who.email) };
}

function indented(message: ByteString, tabs: number): ByteString {
  const text = trimSpaceEnd(fromFirstText(message));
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
      const title = fromFirstText(commit.message).split(/\n[\t\r ]*\n/, 1)[0]!;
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
  const isForwarded = name !== author.name || email !== author.email ||
    (context.mail?.from !== undefined && context.mail.forcesInBodyFrom);
  const credit = isForwarded ? `From: ${author.name} <${author.email}>\n\n` : "";

  const text = trimSpaceEnd(bodyOf(commit.message));
  const lines = text === "" ? [] : text.split("\n").map((line) => trimSpaceEnd(line));
  const body = joinLines(
    context.style === "mboxrd" ? lines.map((line) => line.replace(/^>*From /, ">$&")) : lines,
  );

  const { mail = {}, encoding = "UTF-8" } = context;
  const subject = mail.keepSubject ? firstParagraph(commit.message) : subjectOf(commit.message);
  const fields = [
    headerField("From: ", name, PHRASE, encoding, `<${email}>`),
    `Date: ${formatDate(author.time, author.zone, { type: "rfc" }, author.time)}`,
    headerField(`Subject: ${mail.subjectPrefix ?? "[PATCH] "}`, subject, UNSTRUCTURED, encoding),
    ...mail.plain ? [] : charsetFields(credit + commit.message, encoding),
  ];
  const headers = `${joinLines(fields)}${mail.moreHeaders ?? ""}\n`;
  return credit + body === "" ? `${trimSpaceEnd(headers)}\n\n` : headers + credit + body;
}

/** Largest padding and indentation of a format (columns). */
const MAX_PADDING = 16 * 1024;
/** A placeholder or a colour: its name without the `%`, and the `+`, `-` or blank before that. */
interface Placeholder {
  readonly kind: "field" | "color";
  readonly name: ByteString;
  readonly modifier: string;
}

/** A part of a parsed format. */
type Piece =
  | Placeholder
  | { readonly kind: "text"; readonly text: ByteString }
  | { readonly kind: "wrap"; readonly wrapping: Wrapping }
  | { readonly kind: "cell"; readonly cell: Cell; colors: Placeholder[]; field: Placeholder };

/** The syntax of a format (git-log, "Pretty formats"). The last choice takes all other text. */
const TOKENS = new RegExp(
  [
    /%w\((?<wrap> *\d*(?:, *\d*){0,2})\)/,
    /%(?<align><|>[<>]?)(?<bar>\|)?\( *(?<columns>-?\d+)(?:,(?<truncation>[lm]?trunc))?\)/,
    /%(?<colorModifier>[-+ ]?)(?<color>C(?:red|green|blue|reset|\([^)]*\)))/,
    /%(?<modifier>[-+ ]?)(?<field>\((?:trailers|describe)(?::[^)]*)?\)|x[\da-fA-F]{2}|[acgG][A-Za-z?]|[A-Za-z])/,
    /%%|%?[^%]*/,
  ].map(({ source }) => source).join("|"),
  "g",
);

type TokenParts = Partial<Record<string, string>>;

function wrappingOf({ wrap }: TokenParts): Wrapping | undefined {
  if (wrap === undefined) return undefined;
  const [width = 0, first = 0, others = 0] = wrap.split(",").map(Number);
  return Math.max(width, first, others) > MAX_PADDING ? undefined : { width, first, others };
}

function cellOf(parts: TokenParts, terminalColumns: number): Cell | undefined {
  if (parts.align === undefined) return undefined;
  const isPosition = parts.bar !== undefined;
  const given = Number(parts.columns);
  const columns = isPosition && given < 0 ? terminalColumns + given : given;
  if (columns <= 0 || columns > MAX_PADDING) return undefined;

  const alignment = parts.align as Cell["alignment"];
  return { alignment, columns, isPosition, truncation: parts.truncation as Cell["truncation"] };
}

/** Splits a format into pieces. Directives that are unknown or out of range become text. */
function parseFormat(format: ByteString, terminalColumns: number): Piece[] {
  const pieces: Piece[] = [];
  let waiting: { cell: Cell; from: number } | undefined;

  for (const token of format.matchAll(TOKENS)) {
    const parts: TokenParts = token.groups!;
    const wrapping = wrappingOf(parts);
    const cell = cellOf(parts, terminalColumns);

    if (cell !== undefined) waiting = { cell, from: pieces.length };
    else if (wrapping !== undefined) pieces.push({ kind: "wrap", wrapping });
    else if (parts.color !== undefined) {
      pieces.push({ kind: "color", name: parts.color, modifier: parts.colorModifier! });
    } else if (parts.field === undefined) {
      pieces.push({ kind: "text", text: token[0] === "%%" ? "%" : token[0] });
    } else {
      const field: Placeholder = { kind: "field", name: parts.field, modifier: parts.modifier! };
      if (waiting === undefined) pieces.push(field);
      else {
        // The colours right before the field go into its cell, so that they spare the blanks.
        const firstColor = pieces.findLastIndex(({ kind }) => kind !== "color") + 1;
        const colors = pieces.splice(Math.max(firstColor, waiting.from)) as Placeholder[];
        pieces.push({ kind: "cell", cell: waiting.cell, colors, field });
      }
      waiting = undefined;
    }
  }
  return pieces;
}

/** A log expands one format for all its commits, so the last one is kept. */
let lastParsed: { format: ByteString; columns: number; pieces: Piece[] } | undefined;

/** Expands a format string. Throws `GitError` ("invalid") for a colour that is none. */
export function expandFormat(
  format: ByteString,
  id: ObjectId,
  commit: Commit,
  context: PrettyContext,
): ByteString {
  const columns = context.columns ?? 80;
  if (lastParsed?.format !== format || lastParsed.columns !== columns) {
    lastParsed = { format, columns, pieces: parseFormat(format, columns) };
  }

  const values = new PlaceholderValues(id, commit, context);
  const page = new Page(context.graphWidth ?? 0);
  const valueOf = ({ kind, name, modifier }: Placeholder): ByteString =>
    kind === "color"
      ? values.color(name, page.isEmpty)
      : values.field(name) ?? `%${modifier}${name}`;

  for (const piece of lastParsed.pieces) {
    if (piece.kind === "text") page.add(piece.text);
    else if (piece.kind === "wrap") page.wrapFromHere(piece.wrapping);
    else if (piece.kind === "cell") {
      const text = [...piece.colors, piece.field].map(valueOf).join("");
      page.add(page.fitted(text, piece.cell), piece.field.modifier);
    } else page.add(valueOf(piece), piece.modifier);
  }
  return page.finish();
}

/** The values of placeholders for one commit. Ask in the format's order, since colours last. */
class PlaceholderValues {
  readonly #id: ObjectId;
  readonly #commit: Commit;
  readonly #context: PrettyContext;
  /** `%C(auto)` is in force. */
  #auto = false;

  constructor(id: ObjectId, commit: Commit, context: PrettyContext) {
    this.#id = id;
    this.#commit = commit;
    this.#context = context;
  }

  /** Returns the escape sequence of `Cred` or `C(…)`. At the start there is no colour to end. */
  color(name: ByteString, isAtStart: boolean): ByteString {
    const description = name.replace(/^C\(?|\)$/g, "");
    const isOn = this.#context.color ?? false;
    this.#auto = isOn && description === "auto";

    if (!isOn && !description.startsWith("always,")) return "";
    if (this.#auto) return isAtStart ? "" : COLOR_RESET;
    return colorSequence(description.replace(/^(auto|always),/, ""));
  }

  /** Returns the text of a placeholder, or `undefined` if it is unknown. */
  field(name: ByteString): ByteString | undefined {
    const [id, commit, context] = [this.#id, this.#commit, this.#context];
    const parents = context.parents ?? commit.parents;
    const detail = name.slice(1);

    switch (name[0]) {
      case "n":
        return "\n";
      case "x":
        return detail === "" ? undefined : String.fromCharCode(parseInt(detail, 16));
      case "H":
        return this.#paintedId(id);
      case "h":
        return this.#paintedId(context.abbrev(id));
      case "T":
        return commit.tree;
      case "t":
        return context.abbrev(commit.tree);
      case "P":
        return parents.join(" ");
      case "p":
        return parents.map((parent) => context.abbrev(parent)).join(" ");
      case "m":
        return context.mark ?? ">";
      case "s":
        return subjectOf(commit.message);
      case "f":
        return sanitizedSubject(commit.message);
      case "b":
        return bodyOf(commit.message);
      case "B":
        return commit.message;
      case "e":
        return commit.extra.find(([key]) => key === "encoding")?.[1] ?? "";
      case "d":
        return context.decorate?.(id, "wrapped", this.#auto) ?? "";
      case "D":
        return context.decorate?.(id, "bare", this.#auto) ?? "";
      case "N":
        return context.notes;
      case "S":
        return context.source;
      case "a":
        return this.#person(commit.author, detail);
      case "c":
        return this.#person(commit.committer, detail);
      case "g":
        return this.#reflog(detail);
      case "G":
        return /[?GSKFPT]/.test(detail) ? context.signature?.(detail) ?? "" : undefined;
      case "(":
        return this.#withOptions(detail.slice(0, -1));
      default:
        return undefined;
    }
  }

  #paintedId(id: string): ByteString {
    const { autoColor } = this.#context;
    if (!this.#auto || autoColor === undefined) return id;
    return autoColor("commit") + id + autoColor("reset");
  }

  #reflog(letter: string): ByteString | undefined {
    const { reflog } = this.#context;
    if (letter === "D") return reflog?.selector ?? "";
    if (letter === "d") return reflog?.short ?? "";
    if (letter === "s") return reflog?.message ?? "";
    if (!/[nNeE]/.test(letter)) return undefined;
    return reflog === undefined ? "" : this.#person(reflog.who, letter);
  }

  /** Expands `trailers:OPTIONS` or `describe:OPTIONS`. */
  #withOptions(text: ByteString): ByteString | undefined {
    const options = text.replace(/^\w+:?/, "");
    if (text.startsWith("trailers")) return formatTrailers(this.#commit.message, options);

    const args = describeArguments(options);
    return args && this.#context.describe?.(this.#id, args);
  }

  #person(line: ByteString, c: string): ByteString | undefined {
    const context = this.#context;
    const now = context.now ?? currentTime();
    let one = parseSignature(line);
    if ("NEL".includes(c)) {
      const map = context.readMailmap?.();
      if (map !== undefined) one = { ...one, ...map.lookup(one.name, one.email) };
    }
    const date = (mode: DateStyle): ByteString => formatDate(one.time, one.zone, mode, now);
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

const TRAILER_OPTION =
  /^(?<name>key(?==)|key_value_separator|keyonly|only|separator|unfold|valueonly)(?:=(?<value>.*))?$/s;

/** Expands `%n`, `%%` and `%xNN`. */
function expandLiterals(text: ByteString): ByteString {
  return text.replace(
    /%(?:x[0-9a-fA-F]{2}|n|%)/g,
    (code) => ({ "%n": "\n", "%%": "%" })[code] ?? String.fromCharCode(parseInt(code.slice(2), 16)),
  );
}

/**
 * Reads the options of `%(trailers:…)`; returns what is wrong with them as text: an option that is
 * not known, or a missing value.
 */
export function parseTrailerFormat(text: ByteString): TrailerFormat | string {
  const words = text === "" ? [] : text.split(",");
  const wrong = words.find((word) => !TRAILER_OPTION.test(word));
  if (wrong === "key") return "The option 'key' of %(trailers) needs a value";
  if (wrong !== undefined) return `%(trailers) has no option '${wrong}'`;

  const options = words.map((word) => TRAILER_OPTION.exec(word)!.groups!);
  const last = new Map(options.map(({ name, value }) => [name, value]));
  const isOn = (name: string) =>
    last.has(name) && /^(true|yes|on|1)$/i.test(last.get(name) ?? "on");
  const literal = (name: string) =>
    last.has(name) ? expandLiterals(last.get(name) ?? "") : undefined;

  return {
    between: literal("key_value_separator"),
    keyOnly: isOn("keyonly"),
    keys: options.filter(({ name }) => name === "key").map(({ value }) =>
      value!.replace(/:$/, "").toLowerCase()
    ),
    only: last.has("only") ? isOn("only") : undefined,
    separator: literal("separator"),
    unfold: isOn("unfold"),
    valueOnly: isOn("valueonly"),
  };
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
