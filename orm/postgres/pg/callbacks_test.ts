// @ts-nocheck: tests need no type annotations
/** The `callback` in the configuration of a query. */
import { assertEquals } from "@std/assert";
import { cluster, postgresTest } from "../_test_cluster.ts";
import { outcomeOf } from "../_test_pooled.ts";
import { asPgPool, PostgresPool } from "../mod.ts";

postgresTest("a client of `asPgPool()` calls a query's `callback`", async () => {
  await using pool = new PostgresPool(cluster.url);
  const client = await asPgPool(pool).connect();

  const calls = [];
  const callback = (error, result) => calls.push([error && error.code, result?.rows]);
  for (const text of ["SELECT 1 AS n", "SELECT 1 / 0"]) {
    await outcomeOf(client.query({ text, callback }));
  }
  client.release();
  assertEquals(calls, [[null, [{ n: 1 }]], ["22012", undefined]]);
});
