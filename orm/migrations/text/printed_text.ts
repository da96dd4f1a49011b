/** Compares definitions that PostgreSQL has printed. */
import { allTokensOf } from "../../sql_text/sql_tokens.ts";
import { NAME, nameOf } from "./postgres_names.ts";

const TEXT = "'(?:[^']|'')*'";
const TYPE = String.raw`${NAME}(?:\.${NAME})?(?: varying| precision)?(?:\([\d,]+\))?` +
  String.raw`(?: with(?:out)? time zone)?(?:\[\])*`;
const TOKEN = new RegExp(String.raw`${TEXT}|::${TYPE}|${NAME}|[^\s;]`, "gu");
const IS_NAME = new RegExp(`^${NAME}$`, "u");
/** PostgreSQL prints keywords in capitals, and a function's name directly before its arguments. */
const IS_CALLED = /[\p{Ll}\d_"]$/u;

/** A definition in a form that is the same whatever its spacing and quotes, with some names replaced. */
export function printedForm(sql: string, renamed: ReadonlyMap<string, string> = new Map()): string {
  return (flattenCondition(sql).match(TOKEN) ?? []).map((token) => {
    if (!IS_NAME.test(token)) return token;
    return renamed.get(nameOf(token)) ?? nameOf(token);
  }).join(" ");
}

/**
 * A definition without its casts. PostgreSQL prints the implicit ones too, so `(tenant)::text`
 * becomes `tenant` when only the column's type changes.
 */
export function withoutCasts(sql: string): string {
  const kept: string[] = [];
  const open: { at: number; isCall: boolean }[] = [];
  let closed: typeof open[number] | undefined;
  for (const { 0: token, index } of sql.matchAll(TOKEN)) {
    if (token.startsWith("::")) {
      if (closed?.isCall === false) {
        kept.pop();
        kept.splice(closed.at, 1);
      }
      closed = undefined;
      continue;
    }

    if (token === "(") open.push({ at: kept.length, isCall: IS_CALLED.test(sql[index - 1] ?? "") });
    closed = token === ")" ? open.pop() : undefined;
    kept.push(token);
  }
  return kept.join(" ");
}

/** The text within a pair of parentheses, and the operator that joins its conditions. */
interface Group {
  readonly parts: (string | { readonly text: string; readonly operator: string | undefined })[];
  operator?: string;
}

function textOf({ parts, operator }: Group): string {
  return parts.map((part) => {
    if (typeof part === "string") return part;
    return operator !== undefined && part.operator === operator ? part.text : `(${part.text})`;
  }).join("");
}

/**
 * Removes the parentheses around an AND within an AND, or an OR within an OR, from an expression that
 * PostgreSQL has printed. It prints them for BETWEEN, but loses them when it reads that text again.
 */
export function flattenCondition(printed: string): string {
  const open: Group[] = [{ parts: [] }];
  for (const token of allTokensOf(printed)) {
    const group = open.at(-1)!;
    if (token === "(") open.push({ parts: [] });
    else if (token === ")" && open.length > 1) {
      open.pop();
      open.at(-1)!.parts.push({ text: textOf(group), operator: group.operator });
    } else {
      if (token === "AND" || token === "OR") group.operator = token;
      group.parts.push(token);
    }
  }
  return open.map(textOf).join("(");
}
