// Slow: it comments on every row of the catalogs.
import { assert, assertEquals } from "@std/assert";
import { ifAllowed } from "../../../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../../../_internal/testing/settings.ts";
import { valuesOf } from "../../_test_helpers.ts";
import { Engine } from "../../mod.ts";

const SCRIPT = new URL("../../testdata/listed_rows.sql", import.meta.url);
/** Keeps the script's own objects, the first 20 rows of each catalog, and every tenth of the others. */
const THIN_OUT = `delete from sought where (catalog, id, subid) in (
  select catalog, id, subid from (
    select *, row_number() over (partition by catalog order by id, subid) as place from sought
  ) numbered where place > 20 and place % 10 <> 0 and coalesce(subject, '') !~ '"Own"|pg_temp|scratch')`;

for (const version of IS_SOAK ? [15, 16, 17, 18] : [18]) {
  ifAllowed.test(`OID aliases and COMMENT find every row of the catalogs of version ${version}`, async () => {
    await using db = await Engine.open(undefined, { version });
    await db.query(await Deno.readTextFile(SCRIPT));
    for (const name of await valuesOf(db, "select name from pg_available_extensions")) {
      await db.query(`create extension if not exists "${name}" cascade`);
    }
    const { rowCount } = await db.query("insert into sought table listed");
    assert(rowCount > 8_000, `only ${rowCount} rows are listed`);
    if (!IS_SOAK) await db.query(THIN_OUT);

    // PostgreSQL has the same exception.
    assertEquals(await valuesOf(db, "select problem from lost_by_alias()"), [
      'TYPE "Own".shell: type "Own.shell" is only a shell',
    ]);
    assertEquals(await valuesOf(db, "select problem from lost_by_comment()"), []);
    assertEquals(await valuesOf(db, "select problem from lost_comments"), []);
  });
}
