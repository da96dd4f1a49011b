/**
 * Patches in mails: mailboxes, headers (RFC 5322, 2047), parts (RFC 2045) and flowed text (RFC
 * 3676).
 *
 * @module
 */
import { type ByteString, splitLines, trimSpace, trimSpaceStart } from "../_bytes.ts";
import { areSynonyms, reencode } from "./encoding.ts";
import { GitError } from "../errors.ts";

const MAX_PART_DEPTH = 5;

/** Whether a line starts a mail of a mailbox. */
export function opensMessage(line: ByteString): boolean {
  return /^From .*\d:\d\d:\d\d\s+\S*\s*\d{2,}/.test(line.slice(0, 1000));
}

/** The mails of a mailbox; a text that is not one is a single mail. */
export function splitMailbox(
  text: ByteString,
  options: { keepCr: boolean; mboxrd: boolean },
): ByteString[] {
  const mails: ByteString[] = [];
  const lines = splitLines(trimSpaceStart(options.keepCr ? text : text.replaceAll("\r\n", "\n")));
  for (const line of lines) {
    if (mails.length === 0 || (opensMessage(line) && opensMessage(lines[0]!))) mails.push("");
    mails[mails.length - 1] += options.mboxrd ? line.replace(/^>(?=>*From )/, "") : line;
  }
  return mails;
}

/** Options of {@linkcode parseMail}. */
export interface MailParsing {
  /** The subject prefixes to keep: all, or the brackets without `PATCH`. */
  keep: "all" | "brackets" | undefined;
  scissors: boolean;
  messageId: boolean;
  /** The encoding of the result; `undefined` leaves bytes as they are. */
  encoding: string | undefined;
  /** Whether an encoded CR before a line feed is dropped. */
  stripCr: boolean;
}

/** A commit in a mail. */
export interface MailedPatch {
  name: ByteString;
  email: ByteString;
  subject: ByteString;
  date: ByteString;
  body: ByteString;
  patch: ByteString;
}

function splitHeaders(text: ByteString): [Map<string, ByteString>, ByteString] {
  const [block] = /^(?:(?:[!-9;-~]+:|>?From )[^\n]*(?:\n[ \t][^\n]*)*(?:\n|$))*/.exec(text)!;
  const lines = block.replace(/[ \t\r]*\n[ \t]/g, " ").matchAll(/^([!-9;-~]+):([^\n]*)/gm);
  return [
    new Map(Array.from(lines, ([, name, value]) => [name!.toLowerCase(), trimSpace(value!)])),
    text.slice(block.length).replace(/^\r?\n/, ""),
  ];
}

function unquotePrintable(text: ByteString): ByteString {
  return text.replace(
    /=(?:([0-9a-f]{2})|\r?\n)/gi,
    (_, hex) => hex ? String.fromCharCode(parseInt(hex, 16)) : "",
  );
}

function unbase64(text: ByteString): ByteString {
  return text.replace(/[^A-Za-z0-9+/=]/g, "").split(/=+/).map((run) =>
    atob(run.length % 4 === 1 ? run.slice(0, -1) : run)
  ).join("");
}

function convert(
  text: ByteString,
  charset: string | undefined,
  { encoding }: MailParsing,
): ByteString {
  return (charset && encoding && !areSynonyms(charset, encoding)
    ? reencode(text, charset, encoding)
    : undefined) ?? text;
}

function decodeWords(text: ByteString, options: MailParsing): ByteString {
  return text.replace(
    /=\?([^?]+)\?([bq])\?(.*?)\?=(?:[ \t]+(?==\?))?/gi,
    (_, charset, kind, data: string) =>
      convert(
        /b/i.test(kind) ? unbase64(data) : unquotePrintable(data.replaceAll("_", " ")),
        charset,
        options,
      ),
  );
}

/** The decoded lines of all parts. */
function bodyLines(
  headers: Map<string, ByteString>,
  body: ByteString,
  options: MailParsing,
  depth = 0,
): { line: ByteString; charset: string | undefined }[] {
  const parameter = (name: string) =>
    new RegExp(`${name}=(?:"([^"]*)|([^; \t]*))`, "i").exec(headers.get("content-type") ?? "")
      ?.slice(1).join("");
  const boundary = parameter("boundary"), charset = parameter("charset");
  if (boundary) {
    if (depth >= MAX_PART_DEPTH) {
      throw new GitError("limit", "the parts of the mail are nested too deeply");
    }
    // The closing boundary counts as an empty line.
    return `\n${body}`.split(`\n--${boundary}`).slice(1).flatMap((part) =>
      part.startsWith("--")
        ? [{ line: "\n", charset }]
        : bodyLines(...splitHeaders(`${part.slice(part.indexOf("\n") + 1)}\n`), options, depth + 1)
    );
  }
  const transfer = headers.get("content-transfer-encoding") ?? "";
  let text = /base64/i.test(transfer)
    ? unbase64(body)
    : /quoted-printable/i.test(transfer)
    ? unquotePrintable(body)
    : body;
  if (options.stripCr) text = text.replaceAll("\r\n", "\n");
  if (parameter("format") === "flowed") {
    text = text.replace(/^ /gm, "").replace(
      /(?<!^--) \n/gm,
      parameter("delsp") === "yes" ? "" : " ",
    );
  }
  return splitLines(text).map((line) => ({ line, charset }));
}

/** A dash or a pair of scissors, with the blanks after it. */
const PERFORATION = /(?:-|>[8%]|[8%]<)[ \t]*/g;
/** The shortest cutting line is the example of git-mailinfo(1). */
const SHORTEST_CUT = "-- >8 --";

/** Whether a line is a perforation with scissors. A caption may be up to twice as long as that. */
function isScissors(line: ByteString): boolean {
  const text = trimSpace(line);
  const drawing = text.match(PERFORATION)?.join("") ?? "";
  const caption = text.replace(PERFORATION, "");
  return /[<>]/.test(drawing) && caption.length < 2 * drawing.length &&
    text.length >= SHORTEST_CUT.length;
}

function squeeze(text: ByteString): ByteString {
  return trimSpace(text.replace(/[ \t\r\n]+/g, " "));
}

function cleanSubject(subject: ByteString, { keep }: MailParsing): ByteString {
  if (keep === "all") return subject;
  return squeeze(
    subject.replace(
      /re:|[ \t:]|\[[^\]]*\] ?/giy,
      (prefix) => keep && prefix[0] === "[" && !prefix.includes("PATCH") ? prefix : "",
    ),
  );
}

/** The tokens of a mailbox (RFC 5322, section 3.4). The last alternatives take whatever is left. */
const MAILBOX_TOKEN =
  /"(?<quoted>(?:[^"\\]|\\.)*)"|(?<comment>\([^<]*\))|<(?<angled>[^<>]*)>|(?<atom>[^ \t"(<]+)|[^]/g;

function parseAddress(from: ByteString): { name: ByteString; email: ByteString } {
  const tokens = Array.from(from.matchAll(MAILBOX_TOKEN), ({ 0: whole, groups }) => {
    const { quoted, comment, angled, atom } = groups!;
    const text = angled ?? (quoted ?? comment)?.replace(/\\(.)/g, "$1") ?? whole;
    return { text, isAngled: angled !== undefined, isBare: (atom ?? quoted)?.includes("@") };
  });
  const address = tokens.find(({ isAngled }) => isAngled) ?? tokens.find(({ isBare }) => isBare);
  const phrase = squeeze(tokens.map((token) => token === address ? " " : token.text).join(""));

  const email = address?.text ?? "";
  const { inner, plain } = /^(?:\((?<inner>[^<>@]*)\)|(?<plain>[^<>@]+))$/.exec(phrase)?.groups ??
    {};
  return { name: inner || plain || email, email };
}

/** Takes a mail apart. Headers at the start of its text win over its own. */
export function parseMail(mail: ByteString, options: MailParsing): MailedPatch {
  const [headers, content] = splitHeaders(trimSpaceStart(mail));
  const lines = bodyLines(headers, content, options);
  const start = lines.findIndex(({ line }) => /^(diff -|Index: |--- \S|---\s*\n)/.test(line));
  const patch = lines.splice(start < 0 ? lines.length : start).map(({ line }) => line).join("");
  if (options.scissors) lines.splice(0, lines.findLastIndex(({ line }) => isScissors(line)) + 1);
  let body = lines.map(({ line, charset }) => convert(line, charset, options)).join("").replace(
    /^\n+/,
    "",
  );
  body = body.replace(
    /(From|Subject|Date):([^\n]*(?:\n[ \t][^\n]*)*)\n|(\[PATCH\] [^\n]*)\n|>From [0-9a-f]{40} Mon Sep 17 00:00:00 2001\n/giy,
    (_, name = "subject", value, subject) => {
      if (value ?? subject) headers.set(name.toLowerCase(), squeeze(value ?? subject));
      return "";
    },
  ).replace(/^\n+/, "");
  if (options.messageId && start >= 0 && headers.has("message-id")) {
    body += `Message-Id: ${headers.get("message-id")}\n`;
  }
  const header = (name: string) => decodeWords(headers.get(name) ?? "", options);
  return {
    ...parseAddress(header("from")),
    subject: cleanSubject(header("subject"), options),
    date: squeeze(header("date")),
    body,
    patch,
  };
}
