/**
 * Keeps `lower()`, `upper()` and `ILIKE` in plain SQL covering all letters on PostgreSQL. A text column
 * whose model names no collation may have "C" in the database, which knows only A to Z.
 *
 * @module
 */
import { Column } from "../column.ts";
import { namesBytewiseText } from "../columns/bare_names.ts";
import { allTokensOf } from "../sql_text/sql_tokens.ts";
import { dialectText, Sql } from "../sql.ts";

/** The texts of a template, and the values between them. */
export interface TemplateParts {
  readonly strings: readonly string[];
  readonly values: readonly unknown[];
}

/** The texts in which there may be something to change. */
export const CASE_WORDS: RegExp = /\b(?:lower|upper)\s*\(|\bILIKE\b/i;
/** Here an expression must stay that of an index, which other programs compute too. */
const NAMES_INDEX = /^\s*(?:CREATE|ALTER)\b|\bON\s+CONFLICT\s*\([^)]*\b(?:lower|upper)\s*\(/i;
/** Stands for a value among the tokens. No SQL has a NUL. */
const VALUE = "\0";

const isSpace = (token: string) => /^(?:\s|--|\/\*)/.test(token);

/** The position of the nearest token on one side that is not space. */
function nearest(tokens: readonly string[], at: number, step: 1 | -1): number {
  do at += step; while (at in tokens && isSpace(tokens[at]!));
  return at;
}

/** The position of the parenthesis that closes the one at `open`; -1 if there is none. */
function closing(tokens: readonly string[], open: number): number {
  let depth = 0;
  for (let at = open; at < tokens.length; at++) {
    if (tokens[at] === "(") depth++;
    else if (tokens[at] === ")" && --depth === 0) return at;
  }
  return -1;
}

/** A call for all letters, in the form that existing indexes have. A range takes no collation. */
function callOf(name: string, argument: Sql, names: string): Sql {
  const part = (collated: string, written: string) =>
    dialectText((dialect) =>
      dialect.name === "postgres" && namesBytewiseText(names) ? collated : written
    ).chunks;
  return new Sql([
    ...part(`(${name}((`, `${name}(`),
    ...argument.chunks,
    ...part(') COLLATE "default") COLLATE "C")', ")"),
  ]);
}

/** The names of the columns in a value of a template. */
function namesIn(content: unknown): string[] {
  if (content instanceof Column && content.definition.collation !== undefined) return [];
  return (content instanceof Sql ? content.chunks : []).flatMap((chunk) =>
    typeof chunk === "string" ? chunk : chunk.type === "identifier" ? chunk.names.slice(-1) : []
  );
}

/** The same template with a value in place of each call. `tag` makes a template of an argument. */
export function withUnicodeCase(
  template: TemplateParts,
  tag: (argument: TemplateParts) => Sql,
): TemplateParts {
  const whole = template.strings.join(VALUE);
  const tokens = allTokensOf(whole);
  const hasAllValues = tokens.filter((token) => token === VALUE).length === template.values.length;
  if (!hasAllValues || NAMES_INDEX.test(whole)) return template;

  const pending = [...template.values];
  const values: unknown[] = [];
  let text = "";
  for (let at = 0; at < tokens.length; at++) {
    const token = tokens[at]!;
    const word = token.toLowerCase();
    const next = nearest(tokens, at, 1);
    const end = /^(?:lower|upper)$/.test(word) && tokens[next] === "(" ? closing(tokens, next) : -1;
    if (end >= 0) {
      const strings = tokens.slice(next + 1, end).join("").split(VALUE);
      const inner = pending.splice(0, strings.length - 1);
      const names = [...strings, ...inner.flatMap(namesIn)].join(" ");
      values.push(callOf(word, tag({ strings, values: inner }), names));
      text += VALUE;
      at = end;
      continue;
    }

    const startsIlike = word === "not"
      ? tokens[next]?.toLowerCase() === "ilike"
      : word === "ilike" && tokens[nearest(tokens, at, -1)]?.toLowerCase() !== "not";
    if (startsIlike && !/\bCOLLATE\b/i.test(whole)) text += 'COLLATE "default" ';
    if (token === VALUE) values.push(pending.shift());
    text += token;
  }
  return { strings: text.split(VALUE), values };
}
