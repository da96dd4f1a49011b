/** Keeps a trial of SQLite's migrations away from the files that they name. */
import type { DatabaseSync } from "node:sqlite";
import { editStatements, transactionControlOf } from "../text/statements.ts";
import { quote, tokensOf, unquote } from "../../sql_text/sql_tokens.ts";

const NEEDS_CARE = /\b(?:ATTACH|VACUUM|BEGIN|COMMIT|END|ROLLBACK)\b/i;
const CREATES = /^CREATE\s+(?:UNIQUE\s+|VIRTUAL\s+)?\w+\s+/i;
const DEFINITIONS = `SELECT sql FROM sqlite_master WHERE type IN ('table', 'view', 'index')
  AND sql IS NOT NULL AND name NOT LIKE 'sqlite^_%' ESCAPE '^' ORDER BY rowid`;

/** The statements that make a file's tables, views and indexes under another schema's name. */
function emptyCopy(open: (path: string) => DatabaseSync, path: string, schema: string): string[] {
  let file: DatabaseSync;
  try {
    file = open(path);
  } catch {
    // The migration would create the file.
    return [];
  }
  try {
    return file.prepare(DEFINITIONS).all().map(({ sql }) =>
      (sql as string).replace(CREATES, (head) => `${head}IF NOT EXISTS ${schema}.`)
    );
  } finally {
    file.close();
  }
}

/**
 * Adapts a script to a trial in memory. An attached file becomes an empty copy in memory, with the help
 * of `openReadOnly`, and `VACUUM INTO` writes nothing.
 */
export function sqliteTrialScript(
  text: string,
  openReadOnly: (path: string) => DatabaseSync,
): string {
  if (!NEEDS_CARE.test(text)) return text;
  return editStatements(text, "sqlite", (statement) => {
    // A migration starts in a transaction, and a trial does not. A savepoint is valid either way.
    const verb = transactionControlOf(statement)?.verb;
    if (verb !== undefined) return `SAVEPOINT _trial;${verb === "BEGIN" ? "" : `${verb};`}`;
    if (/^VACUUM\b/i.test(statement)) return "";
    if (!/^ATTACH\b/i.test(statement)) return undefined;

    const tokens = tokensOf(statement).filter((token) => token !== ";");
    const [path, schema] = [tokens.at(-3)!, tokens.at(-1)!].map((token) =>
      token[0] === "'" ? token.slice(1, -1).replaceAll("''", "'") : unquote(token)
    ) as [string, string];
    const copy = emptyCopy(openReadOnly, path, quote(schema));
    return [`ATTACH ':memory:' AS ${quote(schema)}`, ...copy, ""].join(";\n");
  });
}
