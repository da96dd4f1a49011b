/** The manual's ways to give other libraries a pool. The test checks this file's types. */
import "../../../_internal/testing/whole_file_if_allowed.ts";
// @ts-types="npm:@types/pg@8.15.5"
import pg from "npm:pg@8.16.3";
import type { BetterAuthOptions } from "npm:better-auth@1.3.34";
import { drizzle } from "npm:drizzle-orm@0.44.5/node-postgres";
import { PostgresDialect } from "npm:kysely@0.29.10";
import { asPgPool, PgCursor, type PostgresPool } from "../mod.ts";
import { assertEquals } from "@std/assert";
import { denoRun } from "../../testdata/deno_run.ts";

export function drizzleOn(pool: PostgresPool) {
  return drizzle(asPgPool(pool, pg) satisfies pg.Pool);
}

export function kyselyDialectOn(pool: PostgresPool): PostgresDialect {
  return new PostgresDialect({ pool: asPgPool(pool), cursor: PgCursor });
}

export function authDatabaseOn(pool: PostgresPool): BetterAuthOptions["database"] {
  return asPgPool(pool);
}

Deno.test("the libraries' types accept `asPgPool()` (soak)", async () => {
  const [deno, , , ...source] = denoRun("./types_e2e_test.ts", import.meta);
  const { code, stderr } = await new Deno.Command(deno!, { args: ["check", ...source] }).output();
  assertEquals(code, 0, new TextDecoder().decode(stderr));
});
