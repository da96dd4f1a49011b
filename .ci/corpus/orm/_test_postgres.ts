/** Gives the cases databases on the tests' PostgreSQL server, which importing this does not start. */
import { existsSync } from "node:fs";
import { findProgram } from "../../../_internal/testing/programs.ts";
import { setting } from "../../../_internal/testing/settings.ts";

const isInstalled = Boolean(
  setting("GROUNDWORK_POSTGRES_URL") || setting("GROUNDWORK_POSTGRES_BIN") ||
    existsSync("/usr/lib/postgresql") || findProgram("initdb"),
);

export const skipReason: string | undefined = isInstalled
  ? undefined
  : "PostgreSQL is not installed";

/** Creates an empty database, and returns its URL. */
export async function createDatabase(): Promise<string> {
  const { cluster, unavailable } = await import("../../../orm/postgres/_test_cluster.ts");
  if (unavailable !== undefined) throw new Error(unavailable);
  return await cluster.createDatabase();
}
