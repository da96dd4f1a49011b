/**
 * The built-in diff drivers, under the names that gitattributes(5) lists: which lines head a
 * section of a file (they follow the `@@` of a hunk), and what a word is.
 *
 * A language is described by the keywords that declare something in it, and by its operators.
 *
 * @module
 */
import { type ByteString, trimSpace, trimSpaceEnd } from "../_bytes.ts";
import { PosixRegex } from "../posix_regex.ts";

type HeadingFinder = (line: ByteString) => ByteString | undefined;

interface Language {
  /** A line is a heading if it starts with one of these words, after any `modifiers`. */
  readonly declarations?: readonly string[];
  readonly modifiers?: readonly string[];
  /** Whether keywords may be written in either case. */
  readonly ignoreCase?: boolean;
  /** Recognizes the headings that have no keyword in front. */
  readonly heading?: RegExp | ((line: ByteString) => boolean);
  /** Extended regular expressions for words, besides numbers and plain names. */
  readonly tokens?: readonly string[];
  /** The operators of more than one character. */
  readonly operators?: readonly string[];
}

/** Only this much of a line is looked at, which bounds the backtracking of the patterns below. */
const MAX_EXAMINED_BYTES = 200;

/** A run of letters and digits, in any script if it is in UTF-8. */
const NAME = "[[:alnum:]_\x80-\xff]+";
/** A number with a fraction or a signed exponent. Other numbers pass as names. */
const NUMBER = "[0-9][0-9_]*(\\.[0-9][[:alnum:]_]*|(\\.[0-9_]+)?[eE][+-][0-9][[:alnum:]_]*)";
const HYPHENATED_NAME = `${NAME}(-${NAME})+`;

const COMPARISONS = ["==", "!=", "<=", ">="];
const ASSIGNMENTS = ["+=", "-=", "*=", "/=", "%=", "&=", "|=", "^=", "<<=", ">>="];
const COMMON_OPERATORS = [...COMPARISONS, ...ASSIGNMENTS, "&&", "||", "<<", ">>"];
const C_OPERATORS = [...COMMON_OPERATORS, "++", "--", "->", "::", "..."];
const VISIBILITIES = ["public", "protected", "private", "internal"];
const CLASS_MODIFIERS = [...VISIBILITIES, "static", "abstract", "final", "sealed"];

/** Words that may stand in front of a call, where a method's declaration has its type. */
const STATEMENT = /^\s*(?:assert|await|case|do|else|goto|new|return|throw|using|yield)\b/;

/** Whether a line has a type, a name and an opening parenthesis, and is not a statement. */
function isMethod(line: ByteString): boolean {
  const parenthesis = line.indexOf("(");
  if (parenthesis < 0 || line.endsWith(";") || STATEMENT.test(line)) return false;
  const front = line.slice(0, parenthesis).trim();
  return /^[A-Za-z_<][\w\s<>[\].,?]*$/.test(front) && /[\w>\]?]\s+\w+(?:<.*>)?$/.test(front);
}

/** Whether a line starts a definition in C, where those begin at the margin and labels may too. */
function isAtMargin(line: ByteString): boolean {
  return /^(?:[A-Za-z_]|::)/.test(line) && !/^[\w ]+:(?!:)/.test(line);
}

const LANGUAGES: Readonly<Record<string, Language>> = {
  ada: {
    declarations: ["procedure", "function", "package", "task", "protected", "entry"],
    modifiers: ["not", "overriding", "private"],
    ignoreCase: true,
    operators: [":=", "/=", "<=", ">=", "=>", "**", "..", "<>", "<<", ">>"],
  },
  bash: {
    declarations: ["function"],
    heading: /^\s*[\w:.-]+\s*\(\s*\)/,
    tokens: [`\\$${NAME}`, `--?${NAME}(-${NAME})*`],
    operators: ["&&", "||", "<<", ">>", "==", "!=", "=~", "+=", ";;", "[[", "]]"],
  },
  bibtex: { heading: /^\s*@\w+\s*[{(]/, tokens: [`[@\\]${NAME}`, HYPHENATED_NAME] },
  cpp: { heading: isAtMargin, operators: [...C_OPERATORS, "<=>", "->*", ".*", "##"] },
  csharp: {
    declarations: ["namespace", "class", "struct", "interface", "enum", "record"],
    modifiers: [...CLASS_MODIFIERS, "partial", "readonly", "unsafe", "ref", "file"],
    heading: isMethod,
    operators: [...C_OPERATORS, "=>", "??", "??=", "?."],
  },
  css: {
    heading: /^[\w.#:@*[][^;]*$/,
    tokens: [`-*${NAME}(-+${NAME})*%?`, `${NUMBER}%`],
  },
  dts: {
    heading: /^\s*[\w/&][^=;]*\{$/,
    tokens: [`#?${NAME}([,-]${NAME})*`],
    operators: ["<<", ">>", "&&", "||"],
  },
  elixir: {
    declarations: ["def", "defp", "defmodule", "defmacro", "defmacrop", "defprotocol", "defimpl"],
    heading: /^\s*(?:test|describe) "/,
    tokens: [`[:@]?${NAME}[?!]?`],
    operators: [...COMPARISONS, "===", "!==", "&&", "||", "|>", "<>", "++", "--", "->", "<-", "=>"],
  },
  fortran: {
    declarations: ["program", "module", "submodule", "subroutine", "function"],
    modifiers: ["pure", "impure", "elemental", "recursive"],
    ignoreCase: true,
    heading: /^\s*(?:integer|real|double|complex|logical|character|type)\b[^!]*\sfunction\s/i,
    tokens: ["\\.[[:alpha:]]+\\."],
    operators: ["==", "/=", "<=", ">=", "**", "//", "::", "=>"],
  },
  fountain: { heading: /^(?:\.\w|(?:INT|EXT|EST|I\/E)[ ./])/i, tokens: [`${NAME}'${NAME}`] },
  golang: {
    declarations: ["func", "type"],
    operators: [...COMMON_OPERATORS, "++", "--", ":=", "<-", "&^", "&^=", "..."],
  },
  html: { heading: /^\s*<h[1-6][\s>]/i, tokens: [HYPHENATED_NAME, `&#?${NAME};`] },
  java: {
    declarations: ["class", "interface", "enum", "record"],
    modifiers: [...CLASS_MODIFIERS, "non-sealed", "strictfp"],
    heading: isMethod,
    operators: [...C_OPERATORS, ">>>", ">>>="],
  },
  kotlin: {
    declarations: ["fun", "class", "interface", "object"],
    modifiers: [
      ...CLASS_MODIFIERS,
      ...["open", "override", "data", "enum", "inner", "value", "annotation", "companion"],
      ...["suspend", "inline", "infix", "operator", "tailrec", "external", "expect", "actual"],
    ],
    operators: [...C_OPERATORS, "===", "!==", "?.", "?:", "!!", ".."],
  },
  markdown: { heading: /^ ? ? ?#+\s/, tokens: [`${NAME}(['-]${NAME})+`] },
  matlab: {
    declarations: ["function", "classdef"],
    heading: /^(?:%%+|##)\s/,
    operators: [...COMPARISONS, "~=", "&&", "||", ".*", "./", ".\\", ".^", ".'"],
  },
  objc: {
    declarations: ["@interface", "@implementation", "@protocol"],
    heading: (line) => /^[+-]\s*\(/.test(line) || isAtMargin(line),
    tokens: [`@${NAME}`],
    operators: C_OPERATORS,
  },
  pascal: {
    declarations: ["program", "unit", "procedure", "function", "constructor", "destructor"],
    modifiers: ["class"],
    ignoreCase: true,
    heading: /^(?:interface|implementation)$|^\s*\w+\s*=\s*(?:packed )?(?:class|record)\b/i,
    operators: [":=", "<>", "<=", ">=", ".."],
  },
  perl: {
    declarations: ["sub", "package"],
    heading: /^(?:=head\d|(?:BEGIN|END)\b)/,
    tokens: [`[$@%]${NAME}`],
    operators: [...C_OPERATORS, "=>", "=~", "!~", "<=>", "**", "//", "//=", "||=", ".=", ".."],
  },
  php: {
    declarations: ["function", "class", "interface", "trait", "enum"],
    modifiers: [...CLASS_MODIFIERS, "readonly"],
    ignoreCase: true,
    tokens: [`\\$${NAME}`],
    operators: [...C_OPERATORS, "===", "!==", "<=>", "=>", "??", "??=", "?->", ".=", "**"],
  },
  python: {
    declarations: ["def", "class"],
    modifiers: ["async"],
    operators: [...COMMON_OPERATORS, "**", "**=", "//", "//=", "->", ":="],
  },
  ruby: {
    declarations: ["def", "class", "module"],
    modifiers: VISIBILITIES,
    tokens: [`[$@]*${NAME}[?!]?`],
    operators: [...COMMON_OPERATORS, "===", "<=>", "=~", "!~", "=>", "::", "..", "...", "||="],
  },
  rust: {
    declarations: ["fn", "struct", "enum", "union", "trait", "impl", "mod", "macro_rules!"],
    modifiers: ["pub", "pub\\([^)]*\\)", "const", "async", "unsafe", "extern", '"[^"]*"'],
    operators: [...COMMON_OPERATORS, "->", "=>", "::", "..", "..="],
  },
  scheme: {
    heading: /^\s*\((?:def\S*|library|module|struct|class)\s/,
    tokens: ["[[:alnum:]!$%&*+./:<=>?@^_~#\x80-\xff-]+"],
  },
  tex: {
    heading: /^\s*\\(?:part|chapter|section|subsection|subsubsection)\b/,
    tokens: ["\\\\([[:alpha:]@]+|[[:punct:]])"],
  },
};

function languageNamed(name: string): Language | undefined {
  return Object.hasOwn(LANGUAGES, name) ? LANGUAGES[name] : undefined;
}

/** Returns the extended regular expression for a word in a language; `undefined` when unknown. */
export function languageWords(name: string): ByteString | undefined {
  const language = languageNamed(name);
  if (language === undefined) return undefined;

  const { tokens = [], operators = [] } = language;
  // floor-ignore: the pattern is POSIX's
  const literals = operators.map((operator) => operator.replace(/[$*+.?[\\^|]/g, "\\$&"));
  return [NAME, NUMBER, ...tokens, ...literals, "[[:punct:]]"].join("|");
}

/** Finds headings in the lines of a language; `undefined` for one that is not known. */
export function languageHeadings(name: string): HeadingFinder | undefined {
  const language = languageNamed(name);
  if (language === undefined) return undefined;

  const { declarations, modifiers = [], heading, ignoreCase } = language;
  const declaration = declarations && new RegExp(
    `^\\s*(?:(?:${modifiers.join("|") || "(?!)"})\\s+)*(?:${declarations.join("|")})[\\s<]`,
    ignoreCase ? "i" : "",
  );

  return (line) => {
    const text = trimSpaceEnd(line.slice(0, MAX_EXAMINED_BYTES));
    const isHeading = declaration?.test(text) ||
      (heading instanceof RegExp ? heading.test(text) : heading?.(text));
    return isHeading ? trimSpace(text) : undefined;
  };
}

/**
 * Finds headings by the expressions of `diff.<driver>.xfuncname`, one on each line. The first that
 * matches decides: with `!` in front it says that the line is not a heading, and otherwise its
 * first group, or all that it matches, is the heading. Throws `GitError` for an invalid one.
 */
export function headingFinder(source: ByteString, options: { extended?: boolean }): HeadingFinder {
  const rules = source.split("\n").map((pattern) => headingRule(pattern, options));

  return (line) => {
    const text = line.replace(/\r?\n$/, "");
    return rules.reduce<Ruling | undefined>((ruling, rule) => ruling ?? rule(text), undefined)
      ?.heading;
  };
}

/** The answer of a pattern that matches a line. */
interface Ruling {
  readonly heading?: ByteString;
}

function headingRule(
  pattern: ByteString,
  options: { extended?: boolean },
): (line: ByteString) => Ruling | undefined {
  if (pattern.startsWith("!")) {
    const veto = new PosixRegex(pattern.slice(1), options);
    return (line) => veto.test(line) ? {} : undefined;
  }

  const expression = new PosixRegex(pattern, options);
  return (line) => {
    const match = expression.exec(line);
    const span = match && (expression.group(line, match, 1) ?? match);
    return span && { heading: trimSpaceEnd(line.slice(span.start, span.end)) };
  };
}
