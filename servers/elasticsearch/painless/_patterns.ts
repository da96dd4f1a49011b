/** Painless' regular expressions. They have RE2's syntax, and the text that they scan counts as steps. */
import { Re2, Re2Error, type Re2Match } from "../../../parser/regexp/mod.ts";
import { replacerOf } from "../analysis/patterns.ts";
import {
  asDouble,
  asString,
  type Budget,
  cannotCast,
  HostObject,
  ITEM_BYTES,
  ScriptError,
  type Value,
} from "./values.ts";

/** Stands for the slashes around a pattern, since the lexer cannot tell those from a division. */
export const DELIMITER = "`";
/** Strings and comments, and then a pattern: a slash behind an operand is a division. */
const LITERALS =
  /"(?:[^"\\]|\\.)*"?|'(?:[^'\\]|\\.)*'?|\/\/.*|\/\*[^]*?(?:\*\/|$)|\/(?<!(?:[)\]]|\w(?<!\breturn)|\+\+|--)\s*\/)((?:[^/\\\n]|\\.)+)\//g;
/** Each part of a pattern of this length pays for its own pass over the text. */
const PATTERN_LENGTH_PER_PASS = 32;

/** Marks the patterns of a script, which keeps its length. */
export function markPatterns(source: string): string {
  return source.replace(LITERALS, (all, body) => body ? DELIMITER + body + DELIMITER : all);
}

export function compilePattern(literal: string): Re2 {
  const [, source, flags] = literal.split(DELIMITER) as [string, string, string];
  const has = (flag: string): boolean => flags.includes(flag);
  if (/[^imsu]/.test(flags)) {
    throw new ScriptError(`the pattern's flags [${flags}] are not supported`);
  }
  try {
    return new Re2(source, { ignoreCase: has("i"), multiline: has("m"), dotAll: has("s") });
  } catch (error) {
    if (!(error instanceof Re2Error)) throw error;
    throw new ScriptError(`the pattern is not in RE2's syntax: ${error.message}`);
  }
}

export function matcherOf(pattern: Value | undefined, text: Value | undefined): Matcher {
  if (pattern instanceof Pattern) return new Matcher(pattern, asString(text));
  throw cannotCast(pattern, "Pattern");
}

export class Pattern extends HostObject {
  readonly className = "Pattern";

  constructor(readonly regexp: Re2, readonly budget: Budget) {
    super();
  }

  call(method: string, [text, limit = 0n]: Value[]): Value | undefined {
    if (method === "matcher") return matcherOf(this, text);
    if (method === "split") return matcherOf(this, text).split(asDouble(limit));
    return method === "pattern" ? this.regexp.source : undefined;
  }
}

class Matcher extends HostObject {
  readonly className = "Matcher";
  #match: Re2Match | undefined;
  #from = 0;

  constructor(readonly pattern: Pattern, readonly text: string) {
    super();
  }

  find(isWhole = false): boolean {
    const { pattern: { regexp, budget }, text } = this;
    const from = isWhole ? 0 : this.#from;
    const passes = Math.ceil(regexp.source.length / PATTERN_LENGTH_PER_PASS);
    for (let pass = 0; pass < passes; pass++) budget.scan(text.slice(from));
    budget.step(passes);
    this.#match = undefined;
    if (from <= text.length) {
      this.#match = isWhole ? regexp.execWhole(text) : regexp.exec(text, from);
    }
    if (this.#match) this.#from = Math.max(this.#match.end, this.#match.start + 1);
    return this.#match !== undefined;
  }

  replace(replacement: () => string, most: number): string {
    let result = "";
    let copied = 0;
    this.#from = 0;
    for (let count = 0; count < most && this.find(); count++) {
      const { start, end } = this.#match!;
      const piece = this.text.slice(copied, start) + replacement();
      this.pattern.budget.allocate(piece.length);
      result += piece;
      copied = end;
    }
    return result + this.text.slice(copied);
  }

  split(limit: number): string[] {
    const parts: string[] = [];
    let copied = 0;
    while (parts.length + 1 !== limit && this.find()) {
      const { start, end } = this.#match!;
      this.pattern.budget.allocate(ITEM_BYTES);
      if (end > 0) parts.push(this.text.slice(copied, start));
      copied = end;
    }
    parts.push(this.text.slice(copied));
    while (limit === 0 && copied > 0 && parts.at(-1) === "") parts.pop();
    return parts;
  }

  call(method: string, [given = 0n]: Value[]): Value | undefined {
    const { regexp } = this.pattern;
    if (method === "find" || method === "matches") return this.find(method === "matches");
    if (method === "groupCount") return BigInt(regexp.groupCount);
    if (method === "replaceAll" || method === "replaceFirst") {
      const expand = replacerOf(asString(given), regexp, (reason) => new ScriptError(reason));
      this.pattern.budget.allocate(asString(given).split("$").length * this.text.length);
      return this.replace(() => expand(this.#match!), method === "replaceAll" ? Infinity : 1);
    }
    if (!["group", "namedGroup", "start", "end"].includes(method)) return undefined;
    if (!this.#match) throw new ScriptError("No match found", "illegal_state_exception");
    const group = method === "namedGroup"
      ? regexp.groupNames.get(asString(given))
      : asDouble(given);
    if (group === undefined || !(group in this.#match.spans)) {
      throw new ScriptError(`No group ${given}`, "index_out_of_bounds_exception");
    }
    if (method !== "start" && method !== "end") return this.#match.captures[group] ?? null;
    return BigInt(this.#match.spans[group]?.[method === "start" ? 0 : 1] ?? -1);
  }
}
