/** The shell's patterns and POSIX's regular expressions, as JavaScript's. */
import { Failure } from "./errors.ts";

export const CHARACTER_CLASSES: Readonly<Record<string, string>> = {
  alnum: "0-9A-Za-z",
  alpha: "A-Za-z",
  blank: " \\t",
  cntrl: "\\x00-\\x1f\\x7f",
  digit: "0-9",
  graph: "!-~",
  lower: "a-z",
  print: " -~",
  punct: "!-/:-@\\[-`{-~",
  space: " \\t-\\r",
  upper: "A-Z",
  xdigit: "0-9A-Fa-f",
};
const GLOB_TOKEN = /\[[!^]?\]?(?:\[:\w+:\]|\\.|[^\]])*\]|\\.|./gs;
const REGEXP_TOKEN = /\[\^?\]?(?:\[:\w+:\]|[^\]])*\]|\\.|./gs;

/** Protects text in a pattern of either kind. */
export function escapePattern(text: string): string {
  // floor-ignore: the result is part of a glob or a POSIX pattern
  return text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
}

function bracketOf(token: string): string {
  const members = token.slice(1, -1).replace(
    /\[:(\w+):\]|\\[nt]|[\\\]]/g,
    (written, name) => CHARACTER_CLASSES[name] ?? (written.length > 1 ? written : `\\${written}`),
  );
  return `[${members}]`;
}

export function compile(source: string, flags = ""): RegExp {
  try {
    return new RegExp(source, `s${flags}`);
  } catch {
    throw new Failure("Invalid regular expression", 2);
  }
}

/** Translates a pattern with `*`, `?` and `[…]`. The result has no anchors. */
export function globSource(pattern: string): string {
  return pattern.replace(/(?<!\\)\*+/g, "*").replace(GLOB_TOKEN, (token) => {
    if (token === "*") return ".*";
    if (token === "?") return ".";
    if (token.length <= 2) return RegExp.escape(token.replace(/^\\(?=.)/s, ""));
    return bracketOf(token.replace(/^\[!/, "[^").replace(/\\(.)/gs, "$1"));
  });
}

export function matchesGlob(pattern: string, text: string): boolean {
  return compile(`^${globSource(pattern)}$`).test(text);
}

/** Translates a basic or an extended regular expression, with GNU's additions. */
export function regexpSource(pattern: string, isExtended: boolean): string {
  return pattern.replace(REGEXP_TOKEN, (token, at: number) => {
    if (token[0] === "[" && token.length > 2) return bracketOf(token);
    if (token === "\\<" || token === "\\>") return "\\b";
    if (isExtended) return token;
    if (/^\\[(){}|+?]$/.test(token)) return token[1]!;

    const isFirst = /(?:^|\\[(|])$/.test(pattern.slice(0, at));
    const isLast = /^(?:$|\\[)|])/.test(pattern.slice(at + 1));
    const isLiteral = "(){}|+?".includes(token) || token === "*" && isFirst ||
      token === "^" && !isFirst || token === "$" && !isLast;
    return isLiteral ? `\\${token}` : token;
  });
}
