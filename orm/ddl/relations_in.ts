import { unquote } from "../sql_text/sql_tokens.ts";

const TOKEN = /--.*|\/\*[^]*?\*\/|'(?:[^']|'')*'|"(?:[^"]|"")*"|[\p{L}\w$]+|\S/gu;
const STARTS_SOURCE = /^(?:FROM|JOIN|TABLE)$/i;
const ENDS_SOURCES = /^(?:SELECT|WHERE|GROUP|HAVING|WINDOW|ORDER|LIMIT|VALUES|WITH)$/i;

/** The names, without their schemas, of the tables and views that a query of PostgreSQL's reads. */
export function relationsIn(query: string): string[] {
  const tokens = (query.match(TOKEN) ?? []).filter((token) => !/^(?:--|\/\*)/.test(token));
  const names: string[] = [];
  /** For each open parenthesis, whether a comma separates sources there. */
  const inSources = [false];
  let isExpected = false;
  for (const [at, token] of tokens.entries()) {
    if (token === "(") {
      inSources.push(isExpected);
    } else if (token === ")") {
      inSources.pop();
    } else if (token === ",") {
      isExpected = inSources.at(-1) === true;
    } else if (STARTS_SOURCE.test(token) || ENDS_SOURCES.test(token)) {
      const isComparison = /^DISTINCT$/i.test(tokens[at - 1] ?? "");
      if (isComparison) continue;
      isExpected = STARTS_SOURCE.test(token);
      inSources[inSources.length - 1] = isExpected;
    } else if (isExpected && !/^(?:ONLY|LATERAL|\.)$/i.test(token) && tokens[at + 1] !== ".") {
      names.push(token[0] === '"' ? unquote(token) : token.toLowerCase());
      isExpected = false;
    }
  }
  return names;
}
