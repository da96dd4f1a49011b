// @ts-nocheck: tests need no type annotations
import { assert, assertEquals } from "@std/assert";
import { until } from "../../../_internal/testing/until.ts";
import { MemoryFileSystem } from "../../../kv/mod.ts";
import { valuesOf } from "../_test_helpers.ts";
import { FOLDER, folderOf, openOn } from "./_test_folders.ts";

const cacheBytes = 2 ** 22;
const table = (rows) =>
  `create table t as select 0 n, repeat(md5(g::text), 30) s from generate_series(1, ${rows}) g`;

function pageBytes(files) {
  return files.list(FOLDER).filter((name) => name.endsWith(".pages"))
    .reduce((sum, name) => sum + files.contents(`${FOLDER}/${name}`).length, 0);
}

Deno.test("runs that each write too little for a checkpoint free their garbage", async () => {
  const files = new MemoryFileSystem({ record: false });
  for (let run = 0; run <= 20; run++) {
    await using db = await openOn(files, { cacheBytes });
    await db.query(run === 0 ? table(150) : "update t set n = n + 1");
    assertEquals(await valuesOf(db, "select sum(n)::int from t"), [150 * run]);

    await db.close();
    assert(pageBytes(files) < cacheBytes / 4, `${pageBytes(files)} bytes after run ${run}`);
  }
});

Deno.test("`VACUUM` and `CHECKPOINT` start a compaction that is due", async () => {
  for (const sql of ["vacuum", "vacuum full", "checkpoint"]) {
    const files = new MemoryFileSystem({ record: false });
    await using db = await openOn(files, { cacheBytes });
    await db.query(table(600));
    await folderOf(db).checkpoint();
    await db.query("truncate t");
    assert(pageBytes(files) > 500_000);

    await db.query(sql);
    await until(sql, () => pageBytes(files) < 10_000);
  }
});
