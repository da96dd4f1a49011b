import { assertEquals } from "@std/assert";
import { engineWith } from "../_test_helpers.ts";

Deno.test("pruning computes nothing that another condition guards", async () => {
  await using db = await engineWith(`CREATE TABLE t (k int, v int) PARTITION BY LIST (k);
    CREATE TABLE t1 PARTITION OF t FOR VALUES IN (1); CREATE TABLE t2 PARTITION OF t FOR VALUES IN (2);
    INSERT INTO t VALUES (1, 0), (2, 0); SET app.tenant = 'all'`);
  const counts = {
    "current_setting('app.tenant') = 'all' OR k = current_setting('app.tenant')::int": 2,
    "current_setting('app.tenant') <> 'all' AND k = current_setting('app.tenant')::int": 0,
    "v = 0 OR k = current_setting('app.tenant')::int": 2,
  };
  for (const [condition, count] of Object.entries(counts)) {
    const { rows } = await db.query(`SELECT count(*)::int FROM t WHERE ${condition}`);
    assertEquals(rows, [{ count }], condition);
  }
});
