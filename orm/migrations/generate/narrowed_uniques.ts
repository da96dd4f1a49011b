/** Finds the unique rules on SQLite that change from the case of all letters to that of A to Z. */
import { guardLoss, ONLY_ASCII } from "../text/losses.ts";
import { normalize, tokensOf, unquote } from "../../sql_text/sql_tokens.ts";
import { columnNamed, type ParsedTable, sharedClauses } from "../../sqlite/sqlite_table.ts";

/** A table, and the meanings of its indexes. */
interface Indexed {
  readonly table: ParsedTable;
  readonly indexes: readonly string[];
}

const UNICODE_CASE = /\bunicode_(lower|upper)\b/g;

/** The meaning of each unique rule, followed by the expressions of its generated columns. */
function listUniques({ table, indexes }: Indexed): string[] {
  const rules = [
    ...indexes.filter((meaning) => meaning.startsWith("unique ")),
    ...sharedClauses(table).filter(({ kind }) => kind === "unique")
      .map(({ meaning }) => `unique ( ${meaning} )`),
  ];
  return rules.map((rule) => {
    const expressions = tokensOf(rule)
      .flatMap((token) => columnNamed(table, unquote(token))?.clauses ?? [])
      .filter(({ kind }) => kind === "generated");
    return [rule, ...expressions.map(({ written }) => normalize(written))].join(" ");
  });
}

/** The losses of unique rules that would accept `é` beside `É`. */
export function findNarrowedUniques(name: string, source: Indexed, target: Indexed): string[] {
  const wanted = listUniques(target);
  const narrow = (rule: string) => rule.replaceAll(UNICODE_CASE, "$1");
  return listUniques(source).flatMap((rule) => {
    if (wanted.includes(rule) || !wanted.includes(narrow(rule))) return [];

    const columns = new Set(
      tokensOf(rule).map(unquote).filter((word) => columnNamed(source.table, word)),
    );
    return guardLoss(name, `unique (${[...columns].join(", ")}) ${ONLY_ASCII}`);
  });
}
