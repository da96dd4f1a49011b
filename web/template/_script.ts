/**
 * Finds where in JavaScript a piece of template text ends. It is a lexer with modes, which knows as
 * much of the lexical grammar (ECMA-262, section 12) as tells code from literals and comments.
 */
import type { CodeState, Context } from "./_context.ts";

/** No action may stand in a regular expression's character class, so no context has that mode. */
type Mode = Exclude<CodeState, `url${string}`> | "class";

interface Rule {
  readonly token: RegExp;
  /** The rule applies only while `/` has this meaning. */
  readonly onlyIf?: Context["slash"];
  /** The mode after the token. */
  readonly mode?: Mode;
  /** The meaning of `/` after the token. */
  readonly slash?: Context["slash"];
  /** Why the template is refused. */
  readonly refusal?: string;
}

const MAX_TEMPLATE_LITERALS = 16;

/** An operand follows these words, and an operator follows any other. */
const BEFORE_OPERAND =
  "await|case|delete|do|else|in|instanceof|new|of|return|throw|typeof|void|yield";
const WORD_CHARACTER = String.raw`[\w$\\\u0080-\uffff]`;

const ESCAPES: readonly Rule[] = [
  { token: /\\$/y, refusal: "an action cannot follow a backslash" },
  { token: /\\(?:\r\n|.)/sy },
];
const ON_ONE_LINE: readonly Rule[] = [
  ...ESCAPES,
  { token: /[\n\r]/y, refusal: "a line ends inside a string or regular expression" },
];
const END_OF_LITERAL = { mode: "code", slash: "divide" } as const;

/** In each mode the first rule that matches applies. A character without a rule changes nothing. */
const RULES: Readonly<Record<Mode, readonly Rule[]>> = {
  code: [
    { token: /\s+/y },
    { token: /\.\.\./y, slash: "regexp" },
    // A property may be named like a keyword, and a number may end in its point.
    { token: new RegExp(`[.#]\\s*${WORD_CHARACTER}*`, "y"), slash: "divide" },
    { token: new RegExp(`(?:${BEFORE_OPERAND})(?!${WORD_CHARACTER})`, "y"), slash: "regexp" },
    { token: new RegExp(`${WORD_CHARACTER}+|[)\\]]`, "y"), slash: "divide" },
    { token: /"/y, mode: "double" },
    { token: /'/y, mode: "single" },
    { token: /`/y, mode: "template" },
    { token: /\/\//y, mode: "lineComment" },
    { token: /\/\*/y, mode: "blockComment" },
    { token: /\//y, onlyIf: "regexp", mode: "regexp" },
    { token: /\/$/y, refusal: "an action cannot follow /" },
    {
      token: /\//y,
      onlyIf: "ambiguous",
      refusal: "/ may divide or begin a regular expression here",
    },
    { token: /-->(?<=^\s*-->)/my, refusal: "--> at the start of a line is a comment" },
    // `i++` is still an operand, and `= ++` still needs one.
    { token: /\+\+|--/y },
    { token: /./y, slash: "regexp" },
  ],
  double: [...ON_ONE_LINE, { token: /"/y, ...END_OF_LITERAL }],
  single: [...ON_ONE_LINE, { token: /'/y, ...END_OF_LITERAL }],
  regexp: [...ON_ONE_LINE, { token: /\//y, ...END_OF_LITERAL }, { token: /\[/y, mode: "class" }],
  class: [...ON_ONE_LINE, { token: /\]/y, mode: "regexp" }],
  template: [
    ...ESCAPES,
    { token: /`/y, ...END_OF_LITERAL },
    { token: /\$$/y, refusal: "an action cannot follow $ in a template literal" },
    { token: /\$\{/y, mode: "code", slash: "regexp" },
  ],
  lineComment: [{ token: /[\n\r\u2028\u2029]/y, mode: "code" }],
  blockComment: [{ token: /\*\//y, mode: "code" }],
};

/** Counts the braces inside each `${`, and returns whether the token is the one that closes it. */
function closesSubstitution(braces: number[], token: string): boolean {
  if (token === "${") braces.push(0);
  if (braces.length === 0 || (token !== "{" && token !== "}")) return false;

  const open = braces.pop()! + (token === "{" ? 1 : -1);
  if (open >= 0) braces.push(open);
  return open < 0;
}

/** Returns what `text` changes in a context that is inside JavaScript. */
export function scanScript(
  context: Context,
  text: string,
  fail: (message: string) => never,
): Partial<Context> {
  let mode = context.code as Mode;
  let slash = context.slash;
  const braces = [...context.braces];
  let at = 0;
  const applies = ({ token, onlyIf = slash }: Rule): boolean => {
    token.lastIndex = at;
    return onlyIf === slash && token.test(text);
  };

  while (at < text.length) {
    const rule: Rule | undefined = RULES[mode].find(applies);
    if (rule === undefined) {
      at++;
      continue;
    }
    if (rule.refusal !== undefined) fail(rule.refusal);

    const token = text.slice(at, rule.token.lastIndex);
    at += token.length;
    slash = rule.slash ?? slash;
    mode = closesSubstitution(braces, token) ? "template" : rule.mode ?? mode;
    if (braces.length > MAX_TEMPLATE_LITERALS) fail("template literals nest too deeply");
  }

  if (mode === "class") fail("an action cannot stand in a character class");
  return { code: mode, slash, braces };
}
