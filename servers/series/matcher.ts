import { quote } from "../../_internal/go_text.ts";
import { Re2 } from "../../parser/regexp/mod.ts";
import { formatLabelName, getLabel, type LabelList } from "./labels.ts";

export type MatchOperator = "=" | "!=" | "=~" | "!~";

/** Characters without a meaning in a pattern, and punctuation after a backslash. */
const LITERAL = /^(?:[^\\.+*?()|[\]{}^$]|\\[^\w\s])*/;
/** Longer patterns are not searched for literals. */
const MAX_SEARCHED_LENGTH = 1_000_000;

function unescapeLiteral(pattern: string): string {
  return pattern.replace(/\\(.)/g, "$1");
}

/** The strings of a pattern such as `a|b` or `(a|b)`, which dashboards make of a variable. */
function alternativesOf(pattern: string): Set<string> | undefined {
  let rest = /^\((?:\?:)?([^]*)\)$/.exec(pattern)?.[1] ?? pattern;
  for (const found = new Set<string>();;) {
    const literal = LITERAL.exec(rest)![0];
    found.add(unescapeLiteral(literal));
    if (literal.length === rest.length) return found;
    if (rest[literal.length] !== "|") return undefined;
    rest = rest.slice(literal.length + 1);
  }
}

function prefixOf(pattern: string): string {
  if (pattern.includes("|")) return "";
  const literal = LITERAL.exec(pattern)![0], characters = [...unescapeLiteral(literal)];
  if (/[*?{]/.test(pattern[literal.length] ?? "")) characters.pop();
  return characters.join("");
}

/** A condition on one label. A missing label counts as empty, and a pattern must match the whole value. */
export class Matcher {
  /** Whether the operator is `!=` or `!~`. The next two fields ignore that. */
  readonly isNegative: boolean;
  /** All values that the pattern matches, if they can be listed. An index looks them up. */
  readonly alternatives: ReadonlySet<string> | undefined;
  /** The start that all values have which the pattern matches. */
  readonly prefix: string = "";
  readonly #pattern: Re2 | undefined;

  /** @throws {Re2Error} If the pattern is malformed. */
  constructor(readonly name: string, readonly operator: MatchOperator, readonly value: string) {
    this.isNegative = operator[0] === "!";
    const isSearched = value.length <= MAX_SEARCHED_LENGTH;
    if (operator[1] !== "~") this.alternatives = new Set([value]);
    else if (isSearched) this.alternatives = alternativesOf(value);
    if (this.alternatives) return;
    this.#pattern = new Re2(value, { dotAll: true });
    if (isSearched) this.prefix = prefixOf(value);
  }

  matches(value: string): boolean {
    return (this.alternatives?.has(value) ?? this.#pattern!.testWhole(value)) !== this.isNegative;
  }

  toString(): string {
    return formatLabelName(this.name) + this.operator + quote(this.value);
  }
}

export function matchesAll(matchers: readonly Matcher[], labels: LabelList): boolean {
  return matchers.every((matcher) => matcher.matches(getLabel(labels, matcher.name)));
}
