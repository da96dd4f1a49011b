/** Respells the parts of SQLite's stored definitions that it would refuse in a rebuilt table. */
import { allTokensOf, quoteText, unquote } from "../../sql_text/sql_tokens.ts";

/** The words after which a table's or an index's definition has an expression. */
const STARTS_EXPRESSION = /^(?:CHECK|AS|WHERE)$/i;
/** The words after which a name is not that of a column. */
const PRECEDES_NAME = /^(?:COLLATE|AS|.*\.)$/i;
const ROW_IDS = ["rowid", "oid", "_rowid_"];

/** Gives single quotes to the strings in the expressions of a table or an index on these columns. */
export function withSingleQuotes(sql: string, columns: readonly string[]): string {
  const names = new Set([...columns, ...ROW_IDS].map((name) => name.toLowerCase()));
  const tokens = allTokensOf(sql);
  const words = tokens.flatMap((token, at) => /^(?:\s|--|\/\*)/.test(token) ? [] : at);

  let depth = 0;
  /** The depth at which the present expression was announced. */
  let expressionDepth: number | undefined;
  for (const [place, at] of words.entries()) {
    const token = tokens[at]!;
    if (token === "(") depth++;
    else if (token === ")") {
      depth--;
      // The condition of an index reaches to the end.
      if (depth > 0 && depth === expressionDepth) expressionDepth = undefined;
    } else if (STARTS_EXPRESSION.test(token)) expressionDepth ??= depth;
    if (token[0] !== '"' || expressionDepth === undefined) continue;

    const [before, after = ""] = [tokens[words[place - 1]!]!, tokens[words[place + 1]!]];
    const isName = names.has(unquote(token).toLowerCase()) || PRECEDES_NAME.test(before) ||
      /^[.(]/.test(after);
    if (!isName) tokens[at] = quoteText(unquote(token));
  }
  return tokens.join("");
}

/** Writes `users.age` as `age` in the checks of `users`, which a rebuild gives another name. */
export function withoutQualifiers(createTable: string, table: string): string {
  const tokens = allTokensOf(createTable)
    .flatMap((token) => /^\.?[\p{L}_]/u.test(token) ? token.split(/(?=\.)|(?<=\.)/) : token);
  const words = tokens.flatMap((token, at) => /^(?:\s|--|\/\*)/.test(token) ? [] : at);

  for (const [place, at] of words.entries()) {
    const isQualifier = tokens[words[place + 1]!] === "." &&
      unquote(tokens[at]!).toLowerCase() === table.toLowerCase();
    if (!isQualifier) continue;

    const start = tokens[words[place - 1]!] === "." ? words[place - 2]! : at;
    tokens.fill("", start, words[place + 2]);
  }
  return tokens.join("");
}
