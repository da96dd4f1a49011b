import { assert, assertEquals } from "@std/assert";
import { recordedCases, type Session } from "../../../_internal/testing/recorded_cases.ts";
import { engineWith, valuesOf } from "../_test_helpers.ts";
import type { PlanNode } from "../executor/description.ts";
import type { Engine } from "../mod.ts";

const TABLES = `
  create table big (id int primary key, u int unique, a int, b int, n int, flag bool, s text,
    at timestamp, day date, tags int[]);
  insert into big select i, nullif(i, i / 40 * 40), i % 100, i / 100, i % 50, i % 3 = 0, 's' || i,
    date '2020-01-01' + i, date '2020-01-01' + i, array[i] from generate_series(1, 1200) i;
  create index on big (lower(s));
  create table small (id int primary key, k int);
  insert into small select i, i % 5 from generate_series(1, 10) i`;
const MORE = `
  create index on big (a, b); create index on big (n) where flag; create index on big (s);
  create index on big (at); create index on big (day); create index on big using gin (tags);
  create index on small (k);
  create view barrier with (security_barrier) as select id from big where n > 0;
  create view computing with (security_barrier) as select 50 / n as id from big where n > 0`;

async function planOf(db: Engine, sql: string, options = ""): Promise<PlanNode> {
  const explained = sql.replace(/^(?:set .*?; )*/, `$& explain (format json${options}) `);
  const [result] = await valuesOf(db, explained);
  return (result as [{ Plan: PlanNode }])[0].Plan;
}

/** A scan is the name of its index or table. `?` marks a filter, and the inputs are in parentheses. */
function shapeOf(node: PlanNode): string {
  const table = node["Node Type"] === "Seq Scan" ? node["Relation Name"] : undefined;
  const name = node.Operation ?? node["Index Name"] ?? table ??
    node["Sort Method"] ?? node.Strategy ?? node["Node Type"];
  const join = node["Join Type"]?.replace("Inner", "") ?? "";
  const filter = node.Filter ?? node["Join Filter"] ? "?" : "";
  const inputs = node.Plans ? `(${node.Plans.map(shapeOf).join(", ")})` : "";
  return `${join} ${name}${filter}${inputs}`.trim();
}

/** Answers a query with the shape of its plan, and checks that its indexes give the rows of full scans. */
async function startPlanner(): Promise<Session> {
  const db = await engineWith(`${TABLES}; ${MORE}`);
  const naive = db.session();
  await naive.query("set enable_indexscan = off; set enable_constant_folding = off");
  return {
    async run(sql) {
      const shape = shapeOf(await planOf(db, sql));
      // Other tests compare the rows of joins, which take long without their indexes.
      if (/_(?:idx|p?key|index)/.test(shape) && !/small/.test(sql)) {
        const [actual, plain] = [await valuesOf(db, sql), await valuesOf(naive, sql)];
        assertEquals(actual.sort().join(), plain.sort().join());
      }
      return shape;
    },
    async [Symbol.asyncDispose]() {
      await naive[Symbol.asyncDispose]();
      await db[Symbol.asyncDispose]();
    },
  };
}

recordedCases("the planner follows", {
  folder: new URL("../testdata/", import.meta.url),
  startOurs: startPlanner,
});

Deno.test("estimates of evenly spread rows are within a third of the real numbers", async () => {
  await using db = await engineWith(`${TABLES}; alter table big add later int default 4; analyze`);
  const queries = [
    ...`a = 3; a < 30; a between 10 and 49; 30 > a; a <> 3; a in (1, 2, 3); id = 5; n = 77; later = 4;
      s like 's1%'; a < 30 or b < 6; not (a < 30); a < 50 and b < 6; a = n + 0 * random() and id = 1;
      u is not null; a + 0 <> 3; lower(s) = 's5'; a = (select 3); day < '2021-01-01'`
      .split(/;\s+/).map((condition) => `select from big where ${condition}`),
    "select a from big group by a",
    "select count(*) from big",
    "select distinct a, b from big",
    "select n from big group by grouping sets (n, a, ())",
    "select from big limit 7",
    "select from (select a as x from big) s where x < 30",
    "select from big join small on big.n = small.id",
    "select from big left join small on big.n = small.id",
    "select from big x join big y on x.a = y.a and x.b = y.b",
    "select from big x join small y on x.a = y.id where x.b < 6",
    "select from big full join small on big.id = -small.id",
    "select from small a, small b",
    "select from big union all select from big",
    "with w as materialized (select from big) select from w",
    "values (1), (2), (3)",
  ];
  for (const sql of queries) {
    const root = await planOf(db, sql, ", analyze");
    const [estimated, real] = [root["Plan Rows"]!, Math.max(1, root["Actual Rows"]!)];
    assert(Math.abs(estimated - real) <= real / 3, `${sql}: ${estimated} for ${real}`);
  }
});
