import type { Wrapping } from "../dialect.ts";
import { DatabaseError } from "../errors.ts";
import { type OnDifference, reasonFor } from "./_differences.ts";
import { conversion } from "./_stored_forms.ts";

const OPERATOR = "(?:<=|>=|<>|!=|==|=|<|>)";
const LITERAL = "(?:-?\\d+(?:\\.\\d+)?|'[^']*')";
/** What may follow an operand without being a part of it. */
const ENDS =
  /^\s*(?:$|[),;]|(?:AND|OR|THEN|ELSE|END|GROUP|ORDER|LIMIT|HAVING|RETURNING|UNION|EXCEPT|INTERSECT|AS|ON|ASC|DESC|NULLS|WHERE|FROM)\b)/i;
const COMPARED = new RegExp(`^\\s*${OPERATOR}\\s*`);
const COMPARES = new RegExp(`${OPERATOR}\\s*$`);
const FIRST_LITERAL = new RegExp(`^${LITERAL}`);
const LAST_LITERAL = new RegExp(`(?:^|[\\s(])(${LITERAL})\\s*$`);
const CALCULATED = /^\s*(?:[+*/%]|-(?!>))/;
const CALCULATES = /[-+*/%]\s*$/;
const CALLED = /\b(?:abs|avg|ceil|floor|max|min|mod|power|round|sign|sqrt|sum|total)\s*\(\s*$/i;
const LISTED = /^\s*(?:NOT\s+)?IN\b/i;
const BETWEEN = /^\s*(?:NOT\s+)?BETWEEN\b/i;
/** Stands for a template's value among its texts. No SQL holds it. */
const VALUE = "\0";
const BOUND = `(?:${LITERAL}|${VALUE})`;
const BOUNDS = new RegExp(
  `^(?<head>\\s*(?:NOT\\s+)?BETWEEN\\s*)(?<low>${BOUND})(?<and>\\s*AND\\s*)(?<high>${BOUND})`,
  "i",
);
const CAST = /\bCAST\s*\(\s*$/i;
const TO_INTEGER = /^\s*AS\s+(?:INT|INTEGER|BIGINT)\s*\)/i;
/** The words that say what the rest of a statement is about. */
const CLAUSES =
  /\b(?:SET|SELECT|FROM|WHERE|ON|HAVING|VALUES|CHECK|(?:ORDER|GROUP|PARTITION)\s+BY)\b/gi;

function refuse(): never {
  throw new DatabaseError(
    "bad_query",
    "Cannot use a decimal with an operator or a function of SQLite, which would round it or " +
      "compare it as text: use add(), subtract(), multiply(), divide(), sum(), eq(), gt(), asc() " +
      'and the like, or cast(…, "real")',
  );
}

/**
 * Rewrites the texts of a template so that its decimals, which SQLite keeps as text, compare by their
 * values. `key` is what stands around a decimal for that. Other operations on decimals are refused.
 */
export function compareDecimals(
  strings: readonly string[],
  isDecimal: readonly boolean[],
  key: Wrapping,
  onDifference: OnDifference,
): string[] {
  const texts = strings.map((text) => [text]);
  const keyed = new Set<number>();
  let before = "";
  for (let at = 0; at < isDecimal.length; at++) {
    const left = strings[at]!;
    const right = strings[at + 1]!;
    before += left;
    if (!isDecimal[at]) {
      before += "?";
      continue;
    }
    const clause = before.match(CLAUSES)?.at(-1)?.toUpperCase() ?? "";
    before += "?";
    if (
      CALCULATED.test(right) || CALCULATES.test(left) || CALLED.test(left) || LISTED.test(right)
    ) {
      refuse();
    }
    if (CAST.test(left) && TO_INTEGER.test(right)) {
      // PostgreSQL rounds, where SQLite cuts.
      const [head, tail] = conversion("numeric", "bigint");
      texts[at]!.push(head);
      texts[at + 1]!.unshift(tail);
      continue;
    }
    if (BETWEEN.test(right)) {
      const rest = strings.slice(at + 1).join(VALUE);
      const bounds = BOUNDS.exec(rest);
      const tail = rest.slice(bounds?.[0].length).split(VALUE)[0]!;
      if (bounds === null || !ENDS.test(tail)) {
        if (right.replace(BETWEEN, "").trim() === "") refuse();
        onDifference(`\`${strings.join("…").slice(0, 200)}\``, reasonFor("numeric"));
        continue;
      }

      const { head, low, and, high } = bounds.groups!;
      const keyedBounds = `${head}${key.join(low)}${and}${key.join(high)}`.split(VALUE);
      for (const [offset, text] of keyedBounds.entries()) texts[at + 1 + offset] = [text];
      texts[at + keyedBounds.length]!.push(tail);
      keyed.add(at);
      continue;
    }
    const after = COMPARED.exec(right);
    if (after !== null) {
      const rest = right.slice(after[0].length);
      const literal = FIRST_LITERAL.exec(rest)?.[0];
      if (rest === "" && at + 1 < isDecimal.length && ENDS.test(strings[at + 2]!)) {
        keyed.add(at).add(at + 1);
      } else if (literal !== undefined && ENDS.test(rest.slice(literal.length))) {
        keyed.add(at);
        const tail = rest.slice(literal.length);
        texts[at + 1] = [after[0], key.join(literal), tail];
      } else refuse();
      continue;
    }
    const operator = clause === "SET" ? null : COMPARES.exec(left);
    if (operator !== null && !keyed.has(at)) {
      const literal = LAST_LITERAL.exec(left.slice(0, operator.index));
      const last = texts[at]!.at(-1)!;
      if (
        literal === null || !last.endsWith(left.slice(literal.index))
      ) {
        // The other side is a value, or something of which we know nothing.
        if (left === operator[0] && at > 0 && ENDS.test(right)) keyed.add(at - 1).add(at);
        else refuse();
        continue;
      }
      keyed.add(at);
      const start = last.length - left.length + literal.index + literal[0].indexOf(literal[1]!);
      texts[at]!.splice(
        -1,
        1,
        last.slice(0, start),
        key.join(literal[1]!),
        last.slice(start + literal[1]!.length),
      );
      continue;
    }
    if (/BY$/.test(clause)) keyed.add(at);
  }

  for (const at of keyed) {
    if (at >= isDecimal.length) continue;
    texts[at]!.push(key[0]);
    texts[at + 1]!.unshift(key[1]);
  }
  return texts.map((parts) => parts.join(""));
}
