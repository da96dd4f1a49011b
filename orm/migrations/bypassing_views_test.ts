// @ts-nocheck: tests need no type annotations
/** A migration does not hand a role a view that shows it the rows which its policies hide. */
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import * as orm from "../mod.ts";
import { DatabaseError, generateMigration, migrateUp, open, sql, table, text } from "../mod.ts";
import { cluster, postgresTest, serverTest } from "../postgres/_test_cluster.ts";

const plain = table("notes", { tenant: text() });
const guarded = table("notes", { tenant: text() }, (t) => ({
  policies: [orm.policy("own", { using: orm.matchesSetting(t.tenant, "app.tenant") })],
}));

const ROLE =
  `DO $$ BEGIN CREATE ROLE view_reader; EXCEPTION WHEN duplicate_object THEN NULL; END $$;
  INSERT INTO notes VALUES ('red'), ('blue');
  GRANT SELECT ON notes TO view_reader;`;
const START = {
  name: "0001_start",
  up: `CREATE TABLE notes (tenant text); ${ROLE}
    ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
    CREATE POLICY own ON notes USING (tenant = current_setting('app.tenant', true));`,
};
const VIEW = "CREATE VIEW listed AS SELECT * FROM notes;";
const MATERIALIZED = "CREATE MATERIALIZED VIEW listed AS SELECT * FROM notes;";
const GRANT = "GRANT SELECT ON listed TO view_reader;";
const INVOKER = "ALTER VIEW listed SET (security_invoker = true);";
const LOSS = "guard listed: bypasses the policies of notes";

/** The number of rows that the tenant `red` gets from the view, or the code of its error. */
function seenByRed(db) {
  const red = db.actAs({ role: "view_reader", settings: { "app.tenant": "red" } });
  return red.query(sql`SELECT tenant FROM listed`).then(({ length }) => length, ({ code }) => code);
}

postgresTest("a hand-written view cannot bypass the policy of another branch", async () => {
  for (const title of ["a_view", "z_view"]) {
    await using db = open(await cluster.createDatabase());
    const first = await generateMigration([], [plain], "start", {}, db);
    const start = { ...first, up: first.up + ROLE };
    const guard = await generateMigration([start], [guarded], "guard", {}, db);
    const branches = [guard, { name: `0002_${title}`, up: VIEW + GRANT }];
    const history = [start, ...branches.sort((a, b) => a.name.localeCompare(b.name))];

    await assertRejects(() => migrateUp(db, history), DatabaseError, LOSS);
    await migrateUp(db, [...history, { name: "0003_invoker", up: INVOKER }]);
    assertEquals(await seenByRed(db), 1);
  }
});

serverTest("a migration needs consent for a view that bypasses policies", async () => {
  const inner = "CREATE VIEW inner_view AS SELECT * FROM notes;";
  const texts = [
    VIEW + GRANT,
    MATERIALIZED + GRANT,
    `${VIEW} GRANT SELECT (tenant) ON listed TO PUBLIC;`,
    `${inner} CREATE VIEW listed AS SELECT * FROM inner_view; ${GRANT}`,
    `${inner} ALTER VIEW inner_view SET (security_invoker = true);
      CREATE MATERIALIZED VIEW listed AS SELECT * FROM inner_view; ${GRANT}`,
    `-- no transaction\n${VIEW}${GRANT}`,
  ];
  for (const up of texts) {
    await using db = open(await cluster.createDatabase());
    const history = [START, { name: "0002_view", up }];
    await assertRejects(() => migrateUp(db, history), DatabaseError, LOSS);
    assertEquals(typeof await seenByRed(db), "string", up);

    await migrateUp(db, history, { allowLoss: [LOSS], resume: true });
    assertEquals(await seenByRed(db), 2, up);
    await migrateUp(db, [...history, { name: "0003_more", up: "CREATE TABLE more (n int);" }]);
  }
});

serverTest("a view needs no consent if it is safe, private or says what it does", async () => {
  const cases = [
    [VIEW, "denied"],
    [MATERIALIZED, "denied"],
    [VIEW + GRANT + INVOKER, 1],
    [VIEW + GRANT + INVOKER.replace("true", "false"), 2],
  ];
  for (const [up, seen] of cases) {
    await using db = open(await cluster.createDatabase());
    await migrateUp(db, [START, { name: "0002_view", up }]);
    assertEquals(await seenByRed(db), seen, up);
  }
});

postgresTest("`pushSchema()` needs consent for a policy that a view would bypass", async () => {
  await using db = open(await cluster.createDatabase());
  await orm.pushSchema(db, [plain]);
  await db.script(ROLE + MATERIALIZED + GRANT);
  await assertRejects(() => orm.pushSchema(db, [guarded]), DatabaseError, LOSS);
  await orm.pushSchema(db, [guarded], { allowLoss: [LOSS] });
});

postgresTest("a view cannot bypass policies through a partition, a child or a parent", async () => {
  const partitioned = {
    ...START,
    up: START.up.replace(
      "(tenant text);",
      `(tenant text) PARTITION BY LIST (tenant);
      CREATE TABLE middle PARTITION OF notes DEFAULT PARTITION BY LIST (tenant);
      CREATE TABLE other PARTITION OF middle DEFAULT;`,
    ),
  };
  const view = VIEW.replace("notes", "other") + GRANT;
  const apart = { ...START, up: `${START.up} CREATE TABLE other (tenant text); ${view}` };
  const cases = [
    [partitioned, view],
    [START, `CREATE TABLE other () INHERITS (notes); ${view}`],
    [apart, "ALTER TABLE other INHERIT notes;"],
    [apart, "ALTER TABLE notes INHERIT other;"],
    [
      {
        ...partitioned,
        up: `${partitioned.up} ALTER TABLE middle DETACH PARTITION other; ${view}`,
      },
      "ALTER TABLE middle ATTACH PARTITION other DEFAULT;",
    ],
  ];
  for (const [start, up] of cases) {
    await using db = open(await cluster.createDatabase());
    await migrateUp(db, [start]);
    const history = [start, { name: "0002_view", up }];
    await assertRejects(() => migrateUp(db, history), DatabaseError, LOSS);
    await migrateUp(db, [...history, { name: "0003_invoker", up: INVOKER }]);
    assertEquals(await seenByRed(db), "denied", up);
  }
});

const PARTITIONED = {
  ...START,
  up: START.up.replace(
    "(tenant text);",
    `(tenant text) PARTITION BY LIST (tenant);
    CREATE TABLE listed PARTITION OF notes DEFAULT;`,
  ),
};
const GRANT_ALL = "GRANT SELECT ON ALL TABLES IN SCHEMA public TO view_reader;";

serverTest("a grant cannot bypass policies through a partition, a child or a parent", async () => {
  const child = "CREATE TABLE listed () INHERITS (notes);";
  const opener = `CREATE FUNCTION open_up() RETURNS void LANGUAGE plpgsql AS 'BEGIN ${GRANT} END';`;
  const unguarded = PARTITIONED.up.replace("ENABLE", "DISABLE") + GRANT;
  const cases = [
    [PARTITIONED, GRANT],
    [PARTITIONED, GRANT_ALL],
    [PARTITIONED, "GRANT SELECT (tenant) ON listed TO PUBLIC;"],
    [{ ...START, up: unguarded }, "ALTER TABLE notes ENABLE ROW LEVEL SECURITY;"],
    [{ ...PARTITIONED, up: PARTITIONED.up + opener }, "SELECT open_up();"],
    [START, child + GRANT],
    [START, `ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO view_reader; ${child}`],
    [START, `CREATE TABLE listed (tenant text); ALTER TABLE notes INHERIT listed; ${GRANT}`],
  ];
  for (const [start, up] of cases) {
    await using db = open(await cluster.createDatabase());
    await migrateUp(db, [start]);
    const history = [start, { name: "0002_grant", up }];
    const { message } = await assertRejects(() => migrateUp(db, history), DatabaseError, LOSS);
    assertStringIncludes(message, "Revoke the grants on the partition");

    await migrateUp(db, history, { allowLoss: [LOSS] });
    await migrateUp(db, [...history, { name: "0003_again", up: GRANT }]);
  }
});

serverTest("a partition needs no consent once it is revoked or guarded", async () => {
  const cases = [
    ["REVOKE ALL ON listed FROM view_reader;", "denied"],
    ["REVOKE ALL ON ALL TABLES IN SCHEMA public FROM view_reader;", "denied"],
    ["ALTER TABLE listed ENABLE ROW LEVEL SECURITY;", 0],
    ["DROP TABLE listed;", "missing_table"],
  ];
  for (const [mend, seen] of cases) {
    for (const texts of [[GRANT_ALL + mend], [GRANT_ALL, mend]]) {
      await using db = open(await cluster.createDatabase());
      const steps = texts.map((up, at) => ({ name: `000${at + 2}_step`, up }));
      await migrateUp(db, [PARTITIONED, ...steps]);
      assertEquals(await seenByRed(db), seen, mend);
    }
  }
});

serverTest("a migration that only seems to close a bypass is refused in every run", async () => {
  await using db = open(await cluster.createDatabase());
  const history = [
    PARTITIONED,
    { name: "0002_grant", up: GRANT },
    { name: "0003_revoke", up: "REVOKE ALL ON listed FROM PUBLIC;" },
  ];
  for (let run = 0; run < 2; run++) {
    await assertRejects(() => migrateUp(db, history), DatabaseError, LOSS);
  }
});

serverTest(
  "a migration without a transaction must also close the bypass that it names",
  async () => {
    await using db = open(await cluster.createDatabase());
    const history = [
      PARTITIONED,
      { name: "0002_grant", up: GRANT },
      { name: "0003_revoke", up: "-- no transaction\nREVOKE ALL ON listed FROM PUBLIC;" },
    ];
    await assertRejects(() => migrateUp(db, history), DatabaseError, LOSS);
    await assertRejects(() => migrateUp(db, history, { resume: true }), DatabaseError, LOSS);
  },
);
