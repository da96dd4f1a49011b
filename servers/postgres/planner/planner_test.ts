import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { engineWith, valuesOf } from "../_test_helpers.ts";
import type { Engine } from "../mod.ts";
import type { PlanNode } from "../executor/description.ts";

const SEED = `create table t (id int primary key, kind int, n int); create index on t (kind);
  insert into t select i, greatest(0, i - 1990), i % 50 from generate_series(1, 2000) i;
  create table u as select generate_series(1, 40) m`;

async function planOf(db: Engine, sql: string, settings = ""): Promise<string> {
  return (await valuesOf(db, `${settings} explain (costs off) ${sql}`)).join();
}

Deno.test("each planner switch changes the plan and not the result", async () => {
  await using db = await engineWith(SEED);
  const join = "select sum(id) from t join u on n = m";
  const cases: [off: string, sql: string, lost: RegExp][] = [
    ["seqscan", "select count(*) from t where kind = 0", /Seq Scan/],
    ["indexscan", "select id from t where kind = 3", /Index Scan/],
    ["hashjoin", join, /Hash Join/],
    ["nestloop", "select n from t join u on id = m where m = 3", /Nested Loop/],
    ["hashagg", "select n, count(*) from t group by n order by n", /HashAggregate/],
    ["sort", "select id from t where n = 1 order by id", /Sort/],
    ["material", "select count(*) from u, u v where u.m < v.m", /Materialize/],
    [
      "pushdown",
      "select * from (select id, sum(n) from t group by id) g where id = 7",
      /Index Scan/,
    ],
    [
      "decorrelation",
      "select m from u where not exists (select from t where kind = m)",
      /Anti Join/,
    ],
    ["decorrelation", "select n from t where id in (select max(m) from u)", /Index Scan/],
    ["constant_folding", "select m from u where m = 1 + 2", /m = 3/],
    ["join_reordering", "select n from t join u on id = m where m = 3", /on u.*Index Scan/],
  ];
  for (const [name, sql, lost] of cases) {
    const off = `set local enable_${name} = off;`;
    assertMatch(await planOf(db, sql), lost);
    assertNotMatch(await planOf(db, sql, off), lost);
    assertEquals(await valuesOf(db, off + sql), await valuesOf(db, sql));
  }
  await db.query("set enable_hashjoin = off");
  assertMatch(await planOf(db, join), /Merge Join/);
  assertMatch(await planOf(db, join, "set enable_mergejoin = off;"), /Nested Loop/);
  assertMatch(await planOf(db, "table t order by n limit 3"), /top-N/);
});

Deno.test("EXPLAIN ANALYZE has estimated and real rows, and ANALYZE renews estimates and cached plans", async () => {
  await using db = await engineWith(SEED);
  const rows = async () => {
    const [result] = await valuesOf(
      db,
      "explain (analyze, format json) select from t where kind = 0",
    );
    const [{ Plan: root }] = result as [{ Plan: PlanNode }];
    return [root["Node Type"], root["Plan Rows"], root["Actual Rows"]];
  };
  // The order of the rows shows whether the cached plan reads the index.
  const cached = () => valuesOf(db, "select id from t where kind <= 0 limit 2");
  assertEquals([await rows(), await cached()], [["Seq Scan", 1990, 1990], [1, 2]]);
  await db.query("update t set kind = case when id < 3 then 1 - id else 1 end");
  assertEquals([await rows(), await cached()], [["Seq Scan", 1990, 1], [1, 2]]);
  await db.query("analyze t");
  assertEquals([await rows(), await cached()], [["Index Scan", 1, 1], [2, 1]]);
  await db.query("drop index t_kind_idx");
  assertEquals(await cached(), [1, 2]);
});

Deno.test("an index finds the rows of derived bounds, and they are those of a full scan", async () => {
  await using db = await engineWith(
    `create table t (id int primary key, u int unique, at timestamptz, email text);
    insert into t select i, nullif(i, 7), timestamptz '2020-01-01' + i * interval '1 day', 'user' || i
      from generate_series(1, 2000) i;
    create index on t (at, id); create index on t (email); create index on t (upper(email)); set timezone = 'Asia/Tokyo'`,
  );
  for (
    const sql of [
      "with x as (select * from t) select id from x where id = 5",
      "select id from (select *, rank() over (partition by u) from t) s where u = 5",
      "select id from (select distinct on (u) * from t order by u, id) s where u = 5",
      "select id from t where at >= date '2025-06-15'",
      "select id from t where (at, id) < ('2023-01-01', 9) order by at desc, id desc limit 3",
      "select id from t where email like 'user50%' order by id + 0",
      "select id from t where upper(email) = 'USER9'",
      "select max(u) from t",
      "select min(u) from t where u > 6",
      "select id from t where u is null",
      "select id from t where id = 500 or id = 600",
    ]
  ) {
    assertMatch(await planOf(db, sql), /Index Scan/, sql);
    assertEquals(
      await valuesOf(db, sql),
      await valuesOf(db, `set local enable_indexscan = off; ${sql}`),
      sql,
    );
  }
  await using other = db.session();
  for (const [session, id] of [[db, 1], [other, 1900]] as const) {
    await session.query(`begin isolation level serializable;
      update t set email = 'x' where id = ${id} or id = ${id + 1}`);
  }
  await db.query("commit");
  await other.query("commit");
  assertEquals(await valuesOf(db, "select id from t where email = 'x' order by id"), [
    1,
    2,
    1900,
    1901,
  ]);
});

Deno.test("a GIN index answers containment in jsonb and arrays", async () => {
  await using db = await engineWith(
    `create table d (id int, j jsonb, a text[]); create index on d using gin (j);
    insert into d select i, jsonb_build_object('k', i, 'o', jsonb_build_object('tags', array[i % 7, 9])),
      array['t' || i, 'all', null] from generate_series(1, 2000) i;
    create index on d using gin (a);
    insert into d values (-1, null, null), (-2, '["x", 1.0, null]', '{}'), (-3, '{}', '{t5,t5}');
    update d set j = j || '{"k": 5.00}' where id = 6; delete from d where id = 7`,
  );
  assertMatch(await planOf(db, `select id from d where j @> '{"k":5}'`), /d_j_idx/);
  assertMatch(await planOf(db, "select id from d where '{t5}' <@ a"), /d_a_idx/);
  assertEquals(await valuesOf(db, "select id from d where j @> $1 order by 1", { k: 5 }), [5, 6]);
  const documents = [
    '{"k":7}',
    '{"k":"5"}',
    '{"o":{"tags":[9,3]}}',
    '{"o":{}}',
    "{}",
    '"x"',
    "[1,null]",
  ];
  for (
    const condition of [
      ...documents.map((text) => `j @> '${text}'`),
      ...["{t5}", "{all,t9}", "{}", "{NULL}"].map((text) => `a @> '${text}'`),
      "a = '{t5,t5}'",
      "j is null",
      "j > '{}'",
      "j @> (select j from d where id = 8)",
      "exists (select from d e where e.j @> d.j and e.id <> d.id) and id < 9",
    ]
  ) {
    const found = (off: string) =>
      valuesOf(
        db,
        `reset all; set enable_${off} = off; select id from d where ${condition} order by 1`,
      );
    assertEquals(await found("seqscan"), await found("indexscan"), condition);
  }
});

Deno.test("An OR reads an index for each of its arms, and each row once", async () => {
  await using db = await engineWith(`CREATE TABLE t (a int PRIMARY KEY, b int, c int);
    CREATE INDEX ON t (b); INSERT INTO t SELECT g, g / 2, g FROM generate_series(1, 5000) g`);
  const planOf = async (sql: string) => (await valuesOf(db, `EXPLAIN ${sql}`)).join();
  const sql = "SELECT a FROM t WHERE a = 4 OR b = 2 OR (a > 4998 AND c < 5000) ORDER BY a DESC";
  assertMatch(await planOf(sql), /Index Scan using t_pkey, t_b_idx/);
  assertEquals(await valuesOf(db, sql), [4999, 5, 4]);
  assertMatch(await planOf("SELECT FROM t WHERE a = 4 OR c = 2"), /Seq Scan/);
  assertMatch(await planOf("SELECT FROM t WHERE a > 4 OR b = 2"), /Seq Scan/);
});

Deno.test("A kept plan follows the settings of the casts that it has folded", async () => {
  await using db = await engineWith("SET bytea_output = hex");
  const sql = "SELECT '\\x61'::bytea::text a, (1 / 3::float8)::text b";
  assertEquals(await valuesOf(db, sql), ["\\x61", "0.3333333333333333"]);
  await db.query("SET bytea_output = escape; SET extra_float_digits = 0");
  assertEquals(await valuesOf(db, sql), ["a", "0.333333333333333"]);
});
