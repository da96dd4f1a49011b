import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { DatabaseError, runInProcess, type RunInProcessOptions, sqlite } from "../mod.ts";

ifAllowed.test("`runInProcess()` runs one statement, bounded in rows, cells and time", async () => {
  const folder = await Deno.makeTempDir();
  const path = `${folder}/a.db`;
  const run = (text: string, options: RunInProcessOptions = {}) =>
    runInProcess(path, text, { timeoutMs: 120_000, ...options });
  const refuses = async (result: Promise<unknown>, code: string, message: string) =>
    assertEquals((await assertRejects(() => result, DatabaseError, message)).code, code);
  try {
    await using db = sqlite(path);
    await db.script("CREATE TABLE t (a); INSERT INTO t VALUES (9007199254740993), (NULL)");
    assertEquals((await run("INSERT INTO t VALUES (x'00ff'), ('long text')")).changes, 2);
    const read = await run("SELECT a, a AS a FROM t", { readOnly: true, maxRows: 2 });
    assertEquals([read.columns, read.isCut], [["a", "a"], true]);
    assertEquals(read.rows, [["9007199254740993", "9007199254740993"], [null, null]]);
    const cut = await run("SELECT 'abcdef' AS x, zeroblob(9) AS y", { maxCellLength: 3 });
    assertEquals(cut.rows, [["abc…", "x'000000'…"]]);
    await refuses(run("INSERT INTO t VALUES (1)", { readOnly: true }), "other", "readonly");
    await refuses(run("DELETE FROM t", { readonly: true } as never), "bad_query", "readOnly");
    await refuses(run("SELECT * FROM nowhere"), "missing_table", "nowhere");
    await refuses(run("SELECT 1; SELECT 2"), "bad_query", "one statement");
    await refuses(run(`ATTACH '${folder}/b.db' AS b`), "other", "attached");
    const endless =
      "WITH RECURSIVE c (i) AS (SELECT 1 UNION ALL SELECT i FROM c) SELECT count(*) FROM c";
    await refuses(run(endless, { timeoutMs: 700 }), "aborted", "0.7 s");
    await refuses(run("SELECT 1", { signal: AbortSignal.abort() }), "aborted", "given up");
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});
