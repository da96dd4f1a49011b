/** Kysely on `node:sqlite`, through better-sqlite3's interface. Its statements stay compiled. */
import type { DatabaseSync, SQLInputValue, StatementSync } from "node:sqlite";
import { Kysely, SqliteDialect } from "npm:kysely@0.28.7";

export function kyselyOn<Tables>(database: DatabaseSync): Kysely<Tables> {
  const adapt = (statement: StatementSync) => ({
    reader: statement.columns().length > 0,
    all: (parameters: SQLInputValue[]) => statement.all(...parameters),
    run: (parameters: SQLInputValue[]) => statement.run(...parameters),
    iterate: (parameters: SQLInputValue[]) => statement.iterate(...parameters),
  });

  const statements = new Map<string, ReturnType<typeof adapt>>();
  const prepare = (text: string) => {
    if (!statements.has(text)) statements.set(text, adapt(database.prepare(text)));
    return statements.get(text);
  };
  const dialect = new SqliteDialect({ database: { close: () => {}, prepare } as never });
  return new Kysely<Tables>({ dialect });
}
