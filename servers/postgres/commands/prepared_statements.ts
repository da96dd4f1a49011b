import type { Prepared } from "../executor/prepared.ts";
import { SqlError } from "../sql_error.ts";
import type { CommandContext } from "./context.ts";

export function findPrepared(backend: CommandContext, name: string): Prepared {
  const prepared = backend.prepared.get(name);
  if (prepared) return prepared;
  throw new SqlError(
    "26000",
    `${name ? `prepared statement "${name}"` : "unnamed prepared statement"} does not exist`,
    { routine: "FetchPreparedStatement" },
  );
}

export function storePrepared(backend: CommandContext, name: string, prepared: Prepared): void {
  if (name !== "" && backend.prepared.has(name)) {
    throw new SqlError("42P05", `prepared statement "${name}" already exists`);
  }
  prepared.isNamed = name !== "";
  backend.prepared.set(name, prepared);
}
