import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { assertFails, valuesOf } from "./_test_helpers.ts";
import { Engine } from "./mod.ts";

const read = (name: string) =>
  Deno.readTextFile(new URL(`testdata/later/${name}`, import.meta.url));

/** The last row of some statements as `psql -At` prints it. They leave no trace. */
async function lastRow(engine: Engine, sql: string): Promise<string> {
  await using fork = engine.fork();
  const { rows } = await fork.query<unknown[]>(sql, [], { raw: true });
  return rows.at(-1)!.join("|");
}

async function withFolder(run: (path: string) => Promise<void>): Promise<void> {
  const path = await Deno.makeTempDir();
  try {
    await run(path);
  } finally {
    await Deno.remove(path, { recursive: true });
  }
}

ifAllowed.test("definitions of version 18 work after a restart, also under version 15", () =>
  withFolder(async (path) => {
    {
      await using engine = await Engine.open(path, { version: 18 });
      await engine.query(await read("schema.sql"));
    }
    for (const [index, version] of [18, 15, 18].entries()) {
      await using engine = await Engine.open(path, { version });
      const price = 5000 + index;
      assertEquals(await valuesOf(engine, "table sizes"), ["tea", 1, "tea", 2]);
      assertEquals(await valuesOf(engine, "select * from restock($1)", price), [
        "INSERT",
        null,
        price,
      ]);
      const added =
        "select doubled, isfinite(shelf_life), substr(id::text, 15, 1) from items where price = $1";
      assertEquals(await valuesOf(engine, added, price), [2 * price, false, "7"]);
      await assertFails(
        engine.query("insert into items (price, note, document) values (1, '', '[]')"),
        "23514",
      );
      await assertFails(
        engine.query("insert into bookings values ('[1,1]', '(,)'), ('[1,1]', '(,)')"),
        "23P01",
      );
      await assertFails(engine.query("insert into bookings values ('[1,1]', 'empty')"), "23514");
      const [definition] = await valuesOf(engine, "select pg_get_viewdef('sizes')");
      assertStringIncludes(String(definition), "JSON_TABLE(");
    }
  }));

ifAllowed.test("definitions of version 15 keep their own functions where version 18 has the names", () =>
  withFolder(async (path) => {
    {
      await using engine = await Engine.open(path);
      await engine.query(`create function uuidv7() returns text return 'mine';
        create function json_value(text, text) returns text return $1 || $2;
        create table t (a text default uuidv7());
        create view v as select json_value(a, '!') from t`);
    }
    await using engine = await Engine.open(path, { version: 18 });
    assertEquals(await valuesOf(engine, "insert into t default values; table v"), ["mine!"]);
  }));

Deno.test("COPY takes DEFAULT, and ON_ERROR skips malformed rows up to REJECT_LIMIT", async () => {
  await using engine = await Engine.open(undefined, { version: 18 });
  await engine.query("create table t (a int, b text default 'none')");
  const copyData = '1,D\nx,y\n2,"D"\nz,y\n';
  const copy = (limit: number) =>
    engine.query(
      `copy t from stdin (format csv, default 'D', on_error ignore, reject_limit ${limit})`,
      [],
      { copyData },
    );
  await assertFails(copy(1), "22P02");
  assertEquals((await copy(2)).rowCount, 2);
  assertEquals(await valuesOf(engine, "table t"), [1, "none", 2, "D"]);
});

Deno.test("transaction_timeout ends a session whose transaction lasts too long", async () => {
  const clock = new ManualClock();
  await using engine = await Engine.open(undefined, { version: 17, clock });
  await using session = engine.session();
  await session.query("set transaction_timeout = '1s'");
  await clock.advance(2_000);
  await session.query("begin");
  await clock.advance(600);
  assertEquals(await valuesOf(session, "select 1"), [1]);
  await clock.advance(600);
  await assertFails(session.query("select 1"), "25P04");
});

Deno.test("MAINTAIN and the options of a membership decide what a role may do", async () => {
  await using engine = await Engine.open(undefined, { version: 17 });
  await engine.query(`create role keeper; create role ada login; grant keeper to ada with set false;
    create materialized view m as select 'a' < 'B' collate unicode as sorted`);
  await using session = engine.session({ user: "ada" });
  await assertFails(session.query("set role keeper"), "42501");
  await assertFails(session.query("refresh materialized view m"), "42501");
  await engine.query("grant maintain on m to keeper");
  await session.query("refresh materialized view m");
  assert((await valuesOf(engine, "table m"))[0]);
});

Deno.test("since version 16, CREATEROLE reaches only the roles that one has created", async () => {
  await using engine = await Engine.open(undefined, { version: 16 });
  await engine.query("create role ada login createrole; create role other");
  await using session = engine.session({ user: "ada" });
  await session.query("create role own; alter role own login; grant own to other");
  for (
    const sql of ["set role own", "alter role other login", "grant other to ada", "drop role other"]
  ) {
    await assertFails(session.query(sql), "42501");
  }
  await session.query("grant own to ada with set true; set role own; reset role; drop role own");
});

ifAllowed.test("a foreign key with PERIOD needs parents that together cover the period", () =>
  withFolder(async (path) => {
    {
      await using engine = await Engine.open(path, { version: 18 });
      await engine.query(`create extension btree_gist;
        create table p (id int, r int4range, primary key (id, r without overlaps));
        create table c (id int, r int4range, foreign key (id, period r) references p);
        insert into p values (1, '[1,5)'), (1, '[5,9)'), (1, '[20,30)');
        insert into c values (1, '[2,8)'), (1, null)`);
    }
    await using engine = await Engine.open(path, { version: 18 });
    const failures = {
      "insert into c values (1, '[8,21)')": "23503",
      "insert into c values (1, 'empty')": "23503",
      "insert into c values (2, '[2,3)')": "23503",
      "delete from p where r = '[5,9)'": "23503",
      "update p set r = '[5,7)' where r = '[5,9)'": "23503",
      "alter table c add foreign key (id, r) references p (id, r)": "42830",
      "alter table c add foreign key (id, period r) references p (id, r)": "42830",
      "alter table c add foreign key (id, period r) references p on delete cascade": "0A000",
    };
    for (const [sql, code] of Object.entries(failures)) await assertFails(engine.query(sql), code);
    await engine.query("update p set r = '[5,8)' where r = '[5,9)'; delete from p where r @> 20");
    assertEquals(
      await lastRow(
        engine,
        "select pg_get_constraintdef(oid) from pg_constraint where contype = 'f'",
      ),
      "FOREIGN KEY (id, PERIOD r) REFERENCES p(id, PERIOD r)",
    );
    await using child = engine.session();
    await child.query("delete from c");
    await child.query("begin; insert into c values (1, '[6,7)')");
    const shrinking = engine.query("update p set r = '[5,6)' where r = '[5,8)'");
    await Promise.all([assertFails(shrinking, "23503"), child.query("commit")]);
  }));

Deno.test("RETURNING has the old and the new row of a statement that rules replace", async () => {
  await using engine = await Engine.open(undefined, { version: 18 });
  await engine.query(`create table t as select 1 a;
    create view v as select a, 7 k from t; create view w as table v;
    create rule i as on insert to v do instead insert into t values (new.a) returning a, 7;
    create rule i as on insert to w do instead insert into v values (new.a + 1) returning *;
    create rule d as on delete to v do instead update t set a = -a where a = old.a returning a, 7`);
  assertEquals(await lastRow(engine, "insert into w values (1) returning old.*, new.*"), "||2|7");
  assertEquals(await lastRow(engine, "delete from v returning old.a, new.a, a"), "1|-1|-1");
});
