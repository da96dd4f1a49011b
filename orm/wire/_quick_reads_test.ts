// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { QuickReads } from "./_quick_reads.ts";

Deno.test("only a plain read has a history", () => {
  const texts = {
    "SELECT * FROM t WHERE n = $1": true,
    "WITH a AS (SELECT count(*) AS share FROM t) SELECT share FROM a": true,
    "SELECT * FROM t FOR UPDATE": false,
    "SELECT * FROM t FOR NO KEY UPDATE": false,
    "SELECT * FROM t FOR SHARE": false,
    "SELECT * FROM t FOR KEY SHARE": false,
    "SELECT pg_advisory_xact_lock(1)": false,
    "SELECT pg_catalog.pg_sleep($1)": false,
    "SELECT set_config('a.b', 'c', false)": false,
    "SELECT nextval('s')": false,
    "SELECT own_function()": false,
    "SELECT 1; SELECT 2": false,
    "WITH a AS (DELETE FROM t RETURNING n) SELECT * FROM a": false,
    "INSERT INTO t VALUES (1)": false,
    "SET work_mem = '1MB'": false,
    'SELECT * FROM U&"\\0074"': false,
    "": false,
  };
  for (const [text, isPlain] of Object.entries(texts)) {
    assertEquals(new QuickReads().historyOf(text) !== null, isPlain, text);
  }
});
