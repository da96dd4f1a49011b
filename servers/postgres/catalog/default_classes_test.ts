import { assertEquals } from "@std/assert";
import { MemoryFileSystem } from "../../../kv/mod.ts";
import { assertFails, valuesOf } from "../_test_helpers.ts";
import { openOn } from "../session/_test_folders.ts";

const OPERATORS = Object.entries({ lt: "<", eq: "=", gt: ">" }).map(([name, symbol]) =>
  `create function ${name}(version, version) returns bool immutable return cmp($1, $2) ${symbol} 0;
   create operator ${symbol} (function = ${name}, leftarg = version, rightarg = version);`
);
const SCHEMA = `
  create type version as (number text, build text);
  create function cmp(a version, b version) returns int immutable
    return (select (a).number::int - (b).number::int);
  ${OPERATORS.join("\n")}
  create operator class version_ops default for type version using btree
    as operator 1 <, operator 3 =, operator 5 >, function 1 cmp(version, version);
  create table releases (v version primary key);`;

Deno.test("an index keeps the order of a default operator class across a restart", async () => {
  const files = new MemoryFileSystem({ record: false });
  {
    await using db = await openOn(files);
    await db.query(SCHEMA);
    await db.query("insert into releases select (i, 'a')::version from generate_series(1, 300) i");
    await db.query("delete from releases where v = '(10,z)'::version");
  }

  await using db = await openOn(files);
  await db.query("set enable_seqscan = off");
  const range = "v > '(8,)'::version and v < '(12,)'::version";
  assertEquals(await valuesOf(db, `select (v).number from releases where ${range} order by v`), [
    "9",
    "11",
  ]);
  assertEquals(
    await valuesOf(db, "select indisvalid from pg_index where indrelid = 'releases'::regclass"),
    [true],
  );
  await assertFails(db.query("insert into releases values ('(0200,b)')"), "23505");
});
