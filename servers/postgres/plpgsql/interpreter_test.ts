import { assertEquals } from "@std/assert";
import { assertFails, engineWith, valuesOf } from "../_test_helpers.ts";

Deno.test("PL/pgSQL opens, reads and returns cursors, and has aliases", async () => {
  await using db = await engineWith(
    `create function f(int, out seen int[], out rest refcursor) as $$
    declare top alias for $1; n int;
      c cursor (low int) for select generate_series(low, top) g;
    begin
      for r in c(4) loop seen := seen || r.g; end loop;
      open c(1); move forward 2 from c;
      loop fetch prior from c into n; exit when not found; seen := seen || n; end loop;
      close c;
      open rest no scroll for execute 'select $1 * 2' using top;
    end $$ language plpgsql`,
  );
  assertEquals(await valuesOf(db, "begin; select * from f(5)"), [[4, 5, 1], "<unnamed portal 1>"]);
  assertEquals(await valuesOf(db, 'fetch "<unnamed portal 1>"'), [10]);
  await assertFails(db.query("do 'declare c refcursor; begin close c; end'"), "22004");
});

Deno.test("a procedure ends transactions unless it runs within a block or a function", async () => {
  await using db = await engineWith(`create table t (n int);
    create procedure p() as 'begin for i in 1..4 loop
      insert into t values (i); if i % 2 = 0 then commit; else rollback; end if;
    end loop; insert into t values (9); assert false; end' language plpgsql;
    create function f() returns void as 'begin call p(); end' language plpgsql`);
  await assertFails(db.query("call p()"), "P0004");
  for (
    const sql of [
      "select f()",
      "select 1; call p()",
      "do 'begin commit; exception when no_data_found then end'",
    ]
  ) {
    await assertFails(db.query(sql), "2D000");
  }
  assertEquals(await valuesOf(db, "table t"), [2, 4]);
});
