/** The syntax of regular expressions (PostgreSQL 15, section 9.7.3). */
import {
  ASSERTIONS,
  characterClass,
  literal,
  type NfaOptions,
  type RegexpNode,
} from "../../../parser/regexp/automaton.ts";
import { SqlError } from "../sql_error.ts";
import { Scanner } from "./scanner.ts";

interface Options {
  flavor: "advanced" | "extended" | "basic" | "literal";
  ignoreCase: boolean;
  /** Whether `.` and `[^…]` stop at a newline. */
  lineDot: boolean;
  /** Whether `^` and `$` match at a newline. */
  lineAnchors: boolean;
  expanded: boolean;
}

export const OPTION_LETTERS: Readonly<Record<string, Partial<Options>>> = {
  b: { flavor: "basic" },
  c: { ignoreCase: false },
  e: { flavor: "extended" },
  i: { ignoreCase: true },
  m: { lineDot: true, lineAnchors: true },
  n: { lineDot: true, lineAnchors: true },
  p: { lineDot: true, lineAnchors: false },
  q: { flavor: "literal" },
  s: { lineDot: false, lineAnchors: false },
  t: { expanded: false },
  w: { lineDot: false, lineAnchors: true },
  x: { expanded: true },
};

const MAX_REPEAT = 255;
const MAX_DEPTH = 250;
const WORD = "[\\p{Alpha}\\p{Nd}_]";

/** An escape may name a code beyond Unicode, up to this one. It matches nothing. */
const MAX_ESCAPED_CODE = 0x7ffffffe;
const NO_CHARACTER = "[]";

/** Character classes in JavaScript's syntax, which is only ever run on a single position. */
const CLASSES = new Map(Object.entries({
  alnum: "[\\p{Alpha}\\p{Nd}]",
  alpha: "\\p{Alpha}",
  ascii: "\\p{ASCII}",
  blank: "[ \\t]",
  cntrl: "\\p{Cc}",
  digit: "\\d",
  graph: "[^\\p{C}\\s]",
  lower: "\\p{Lower}",
  print: "\\P{C}",
  punct: "[\\p{P}\\p{S}]",
  space: "[^\\S\\xa0\\u2007\\u202f\\ufeff]",
  upper: "\\p{Upper}",
  word: WORD,
  xdigit: "\\p{AHex}",
}));
const CLASS_ESCAPES: Record<string, string> = { d: "digit", s: "space", w: "word" };
const CHARACTER_ESCAPES: Record<string, number> = {
  a: 7,
  b: 8,
  B: 92,
  e: 27,
  f: 12,
  n: 10,
  r: 13,
  t: 9,
  v: 11,
};
const CONSTRAINTS: Record<string, RegexpNode> = {
  A: ASSERTIONS.textStart,
  Z: ASSERTIONS.textEnd,
  m: ASSERTIONS.wordStart,
  M: ASSERTIONS.wordEnd,
  "<": ASSERTIONS.wordStart,
  ">": ASSERTIONS.wordEnd,
  y: ASSERTIONS.boundary,
  Y: ASSERTIONS.notBoundary,
};

/** The size limit of an automaton, and PostgreSQL's idea of a word. */
const NFA_OPTIONS: NfaOptions = {
  maxStates: 200_000,
  tooLarge: tooComplex,
  isWord: characterClass(WORD).test,
};

const ASCII_NFA_OPTIONS: NfaOptions = { ...NFA_OPTIONS, isWord: characterClass("\\w").test };

export function invalidRegex(reason: string): never {
  throw new SqlError("2201B", `invalid regular expression: ${reason}`);
}

export function tooComplex(): never {
  invalidRegex("regular expression is too complex");
}

const quote = (code: number) => `\\u{${code.toString(16)}}`;

/** Rewrites a basic expression as an advanced one. */
function fromBasic(pattern: string): string {
  return pattern.replace(/\[\^?\]?(?:\[:\w+:\]|[^\]])*\]?|\\.?|./gs, (token, at: number) => {
    const before = pattern.slice(Math.max(at - 3, 0), at);
    if (token[0] === "[") return token.replaceAll("\\", "\\\\");
    if (/^\\[(){}a-zA-Z0]/.test(token)) return token[1]!;
    if (/^\\[<>]/.test(token)) return `[[:${token[1]}:]]`;
    const ordinary = "(){}+?|".includes(token) ||
      token === "*" && /(^|\\\()\^?$/.test(before) ||
      token === "^" && !/(^|\\\()$/.test(before) ||
      token === "$" && at < pattern.length - 1 && !pattern.startsWith("\\)", at + 1);
    return ordinary ? `\\${token}` : token;
  });
}

/** A parsed expression. */
export class RegexSyntax {
  readonly options: Options = {
    flavor: "advanced",
    ignoreCase: false,
    lineDot: false,
    lineAnchors: false,
    expanded: false,
  };
  readonly root: RegexpNode;
  groupCount = 0;
  hasReferences = false;
  hasLookarounds = false;
  readonly #closedGroups = new Set<number>();
  readonly #input: Scanner;
  #lookarounds = 0;

  /** With `isAscii`, no other characters than those of ASCII have a class or a case. */
  constructor(pattern: string, flags: string, readonly isAscii: boolean) {
    this.#setOptions(flags);
    const [prefix = "", letters = ""] = this.#advanced
      ? /^\*\*\*=|^(?:\*\*\*:)?(?:\(\?([a-zA-Z]+)\)?)?/.exec(pattern)!
      : [];
    if (letters && !prefix.endsWith(")")) invalidRegex("invalid embedded option");
    this.#setOptions(prefix === "***=" ? "q" : letters);
    const body = pattern.slice(prefix.length);
    const { flavor } = this.options;
    this.#input = new Scanner(
      flavor === "literal"
        // floor-ignore: the result is in PostgreSQL's syntax
        ? body.replace(/[^\w\x80-\uffff]/g, "\\$&")
        : flavor === "basic"
        ? fromBasic(body)
        : body,
    );
    if (flavor !== "extended") this.options.flavor = "advanced";
    this.root = this.#choice(0);
    if (!this.#input.done) invalidRegex("parentheses () not balanced");
  }

  get nfaOptions(): NfaOptions {
    return this.isAscii ? ASCII_NFA_OPTIONS : NFA_OPTIONS;
  }

  #class(name: string): string {
    const source = CLASSES.get(name) ?? invalidRegex("invalid character class");
    return this.isAscii && name !== "cntrl" ? `(?=\\p{ASCII})${source}` : source;
  }

  get #advanced(): boolean {
    return this.options.flavor === "advanced";
  }

  #setOptions(letters: string): void {
    for (const letter of letters) {
      Object.assign(
        this.options,
        OPTION_LETTERS[letter] ?? invalidRegex("invalid embedded option"),
      );
    }
  }

  #skipComments(): Scanner {
    while (
      this.#input.match(/\(\?#[^)]*\)?/y) || this.options.expanded && this.#input.match(/\s+|#.*/y)
    );
    return this.#input;
  }

  #choice(depth: number): RegexpNode {
    if (depth > MAX_DEPTH) tooComplex();
    const branches: RegexpNode[] = [];
    do {
      const parts: RegexpNode[] = [];
      while (!"|)".includes(this.#skipComments().peek() ?? "")) {
        parts.push(this.#quantified(this.#atom(depth)));
      }
      branches.push({ kind: "sequence", parts });
    } while (this.#input.accept("|"));
    return branches.length === 1 ? branches[0]! : { kind: "choice", parts: branches };
  }

  #quantified(body: RegexpNode): RegexpNode {
    if (body.kind === "assertion" || body.kind === "lookaround") return body;
    const match = this.#skipComments().match(/[*+?]|\{(\d+)(,(\d*))?/y);
    if (match === null) return body;
    const [symbol, low, comma, high] = match;
    const min = Number(low ?? symbol === "+");
    const max = symbol === "?" ? 1 : low && !comma ? min : Number(high || Infinity);
    if (low && this.#input.done) invalidRegex("braces {} not balanced");
    if (low && (!this.#input.accept("}") || min > max || Number(high || low) > MAX_REPEAT)) {
      invalidRegex("invalid repetition count(s)");
    }
    const lazy = this.#advanced && this.#input.accept("?");
    return { kind: "repeat", body, min, max, greedy: low && !comma ? undefined : !lazy };
  }

  #atom(depth: number): RegexpNode {
    const input = this.#input;
    const { lineAnchors, lineDot } = this.options;
    if (input.match(/[*+?]|\{\d/y)) invalidRegex("quantifier operand invalid");
    const named = input.match(/\[\[:([<>]):\]\]/y) ??
      (this.#advanced && input.match(/\\([AZmMyY])/y));
    if (named) return CONSTRAINTS[named[1]!]!;
    if (input.accept("^")) return lineAnchors ? ASSERTIONS.lineStart : ASSERTIONS.textStart;
    if (input.accept("$")) return lineAnchors ? ASSERTIONS.lineEnd : ASSERTIONS.textEnd;
    if (input.accept(".")) return { kind: "character", test: (code) => !lineDot || code !== 10 };
    if (input.accept("(")) return this.#group(depth + 1);
    if (input.accept("[")) return this.#character(this.#bracket());
    if (input.accept("\\")) return this.#reference() ?? this.#character(this.#escape());
    return this.#character(input.next().codePointAt(0)!);
  }

  #group(depth: number): RegexpNode {
    const marker = this.#advanced ? this.#input.match(/\?(:|<?[=!])/y)?.[1] : undefined;
    const looks = marker !== undefined && marker !== ":";
    const index = marker === undefined && this.#lookarounds === 0 ? ++this.groupCount : 0;
    this.#lookarounds += Number(looks);
    const body = this.#choice(depth);
    this.#lookarounds -= Number(looks);
    if (!this.#input.accept(")")) invalidRegex("parentheses () not balanced");
    if (looks) {
      this.hasLookarounds = true;
      return { kind: "lookaround", behind: marker[0] === "<", negated: marker.endsWith("!"), body };
    }
    this.#closedGroups.add(index);
    return index === 0 ? body : { kind: "group", index, body };
  }

  #reference(): RegexpNode | undefined {
    const digits = this.#advanced ? this.#input.match(/[1-9]\d*/y)?.[0] : undefined;
    if (digits === undefined) return undefined;
    const index = Number(digits);
    if (index > 9 && index > this.groupCount) {
      this.#input.at -= digits.length;
      return undefined;
    }
    if (!this.#closedGroups.has(index) || this.#lookarounds > 0) {
      invalidRegex("invalid backreference number");
    }
    this.hasReferences = true;
    return { kind: "reference", index };
  }

  /** Reads what follows a backslash: a code point, or the source of a class. */
  #escape(): number | string {
    const invalid = () => invalidRegex("invalid escape \\ sequence");
    if (!this.#advanced) return this.#input.next().codePointAt(0) ?? invalid();
    const [text] =
      this.#input.match(/u\p{AHex}{4}|U\p{AHex}{8}|x\p{AHex}+|[0-3][0-7]{2}|[0-7]{2}|c?./suy) ??
        invalid();
    if (/^[uUx]./.test(text)) {
      const code = parseInt(text.slice(1), 16);
      if (code > MAX_ESCAPED_CODE) invalid();
      return code > 0x10ffff ? NO_CHARACTER : code;
    }
    if (/^(0|\d\d)/.test(text)) return parseInt(text, 8);
    if (/^c./s.test(text)) return text.codePointAt(1)! & 31;
    if (!/[a-z\d]/i.test(text)) return text.codePointAt(0)!;
    const name = CLASS_ESCAPES[text.toLowerCase()];
    if (name === undefined) return CHARACTER_ESCAPES[text] ?? invalid();
    return text in CLASS_ESCAPES ? this.#class(name) : `(?!${this.#class(name)})[^]`;
  }

  #bracket(): string {
    const negated = this.#input.accept("^");
    const members: string[] = [];
    do {
      const first = this.#bracketMember();
      if (this.#input.match(/-(?!\])/y)) {
        const last = this.#bracketMember();
        if (
          typeof first === "string" || typeof last === "string" || last < first ||
          this.#input.match(/-(?!\])/y)
        ) invalidRegex("invalid character range");
        members.push(`[${quote(first)}-${quote(last)}]`);
      } else members.push(typeof first === "string" ? first : quote(first));
    } while (!this.#input.accept("]"));
    return negated
      ? `(?!${members.join("|")})${this.options.lineDot ? "[^\\n]" : "[^]"}`
      : members.join("|");
  }

  #bracketMember(): number | string {
    const [, mark, name = ""] = this.#input.match(/\[([:.=])(.*?)\1\]/sy) ?? [];
    if (mark === ":") return this.#class(name);
    if (mark) {
      return /^.$/su.test(name) ? name.codePointAt(0)! : invalidRegex("invalid collating element");
    }
    if (this.#input.match(/$|\[[:.=]/y)) invalidRegex("brackets [] not balanced");
    return this.#advanced && this.#input.accept("\\")
      ? this.#escape()
      : this.#input.next().codePointAt(0)!;
  }

  #character(set: number | string): RegexpNode {
    const source = typeof set === "string" ? set : quote(set);
    const exact = typeof set === "string" ? characterClass(set) : literal(set);
    if (!this.options.ignoreCase) return exact;

    const folded = characterClass(source, true);
    if (!this.isAscii) return folded;
    return { kind: "character", test: (code) => (code < 0x80 ? folded : exact).test(code) };
  }
}
