import type * as NodeSqlite from "node:sqlite";
import { DatabaseError } from "../errors.ts";

/**
 * SQLite, as the runtime has it. It is looked for when a database is opened, so that PostgreSQL can be
 * used where there is none.
 *
 * @throws {DatabaseError} With code `connection` if the runtime has no SQLite.
 */
export function nodeSqlite(): typeof NodeSqlite {
  const module = globalThis.process?.getBuiltinModule?.("node:sqlite") as
    | typeof NodeSqlite
    | undefined;
  // Earlier versions lack aggregates, rows as arrays, and the state of the transaction.
  if (module === undefined || !("aggregate" in module.DatabaseSync.prototype)) {
    throw new DatabaseError("connection", "SQLite needs Deno or Node.js 22.16");
  }
  return module;
}
