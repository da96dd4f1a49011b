/**
 * PostgreSQL for tests, without the other servers. `@groundwork/std/testing` exports the same function.
 * From JSR, Deno downloads the code for `init`, `initScripts`, the ORM's migrations and an installed
 * server when a test needs it.
 *
 * @example
 * ```ts
 * import { open, sql } from "@groundwork/std/orm";
 * import { startPostgres } from "@groundwork/std/testing/postgres";
 * import { assertEquals } from "@std/assert";
 *
 * await using server = await startPostgres();
 * await using db = open(server.url);
 * assertEquals(await db.query(sql`SELECT 1 + 1 AS sum`), [{ sum: 2 }]);
 * ```
 *
 * @module
 */
import { POSTGRES, type PostgresSettings } from "../services/postgres/definition.ts";
import { inheritedHosting, launch, type ServiceOptions } from "./_launch.ts";
import type { TestService } from "./test_service.ts";

export { TestServiceError, type TestServiceErrorCode } from "../drivers/test_service_error.ts";

// Types that the signatures below name.
export { CodedError, type ErrorKind } from "../../_internal/coded_error.ts";
export type { RestartOptions } from "./test_service.ts";
export type {
  ServerTls,
  TlsCertificate,
  TlsClientChecks,
  TlsFiles,
} from "../../_internal/net/server_tls.ts";
export type { PostgresSettings, ServiceOptions, TestService };

/**
 * Options of {@linkcode startPostgres}. With `user`, `password`, `database` or `databases`, names and passwords
 * are checked as PostgreSQL checks them. Otherwise the role and the database are `postgres`, and any password
 * is accepted.
 */
export interface PostgresOptions extends ServiceOptions, PostgresSettings {
  /**
   * A folder of numbered SQL files, or a function that migrates the database at the URL that it is
   * given. `reset()` returns to the state after it. By default the database is empty.
   */
  migrations?: string | URL | ((url: string) => unknown);
}

/**
 * Starts a PostgreSQL-compatible server in memory, on a free port and a thread of its own. It does not
 * keep the process alive, and takes 100 connections unless `settings` has `max_connections`.
 * Under `groundwork run --real` or `GROUNDWORK_REAL=1`, it starts the installed PostgreSQL instead.
 *
 * @throws {TestServiceError} With code `bad_migrations` or `migration_failed` for a folder of
 * migrations, and the latter for an init script. The error of a migration function passes through.
 * @throws {TypeError} For an option that is unknown or of the wrong type.
 */
export async function startPostgres(options: PostgresOptions = {}): Promise<TestService> {
  const installedDriver = new URL("../installed/postgres_driver.ts", import.meta.url);
  return await launch(POSTGRES, options, "startPostgres()", inheritedHosting(installedDriver));
}
