// Slow: it migrates whole schemas.
/** Row-level security, policies and view options in models, and what a migration restores. */
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import * as orm from "../../mod.ts";
import {
  findBranches,
  introspect,
  mergeMigrations,
  modelSource,
  type Renames,
} from "../../migrations.ts";
import {
  allowUnguarded,
  type Database,
  DatabaseError,
  matchesSetting,
  open,
  policy,
  raw,
  sql,
  table,
  type TableBase,
  text,
  view,
} from "../../mod.ts";
import {
  checkSchema,
  generateMigration,
  migrateDown,
  migrateUp,
  type Migration,
  pushSchema,
} from "../../migrations.ts";
import { cluster, postgresTest, serverTest } from "../../postgres/_test_cluster.ts";
import { modelsIn } from "../../testdata/round_trip.ts";
import { compareGuards } from "../check/check_database.ts";
import { withoutCasts } from "../text/printed_text.ts";

interface Design {
  name?: string;
  type?: string;
  setting?: string;
  isGuarded?: boolean;
  more?: orm.ColumnMap;
}

function modelsOf(design: Design = {}): TableBase[] {
  const { name = "tenant", type = "varchar(20)", setting = "app.tenant", isGuarded = true } =
    design;
  const tenant = text().databaseType(type).named(name);
  const tickets = table(
    "tickets",
    { tenant, ...design.more },
    (t) =>
      isGuarded
        ? {
          forceRowSecurity: true,
          policies: [policy("own", { using: matchesSetting(t.tenant, setting) })],
        }
        : {},
  );
  const listed = view(
    "listed",
    (q) => q.select({ tenant: tickets.tenant }).from(tickets),
    isGuarded ? { securityInvoker: true } : {},
  );
  return [tickets, listed];
}

async function valuesOf(db: Database, query: string): Promise<unknown[]> {
  return (await db.run(raw(query))).rows.flatMap((row) => Object.values(row));
}

const GUARDS =
  `SELECT relrowsecurity, relforcerowsecurity, (SELECT count(*)::int FROM pg_policy) AS n,
  (SELECT array_to_string(reloptions, ',') FROM pg_class WHERE relname = 'listed') AS options
  FROM pg_class WHERE relname = 'tickets'`;
const ON = [true, true, 1, "security_invoker=true"];
const OFF = [false, false, 0, null];

/** Generates the next migration, and adds it to a history. */
async function extend(
  db: Database,
  history: Migration[],
  design: Design,
  renames: Renames = {},
) {
  history.push((await generateMigration(history, modelsOf(design), "step", renames, db))!);
  return history;
}

const byHand = (name: string, up: string): Migration => ({ name, up, down: "" });

serverTest("Guards follow a rename and a new type without consent", async () => {
  await using db = open(await cluster.createDatabase());
  const history = await extend(db, [], {});
  const design = { name: "org", type: "text" };
  await migrateUp(db, await extend(db, history, design, { columns: { "tickets.tenant": "org" } }));
  assertEquals(await valuesOf(db, GUARDS), ON);
  assertEquals((await checkSchema(db, modelsOf(design))).statements, []);

  await migrateDown(db, history, {
    allowLoss: ["type of tickets.tenant: text to character varying(20)"],
  });
  assertEquals((await checkSchema(db, modelsOf())).statements, []);
});

postgresTest(
  "Taking guards out of the models needs consent, and `down` brings them back",
  async () => {
    await using db = open(await cluster.createDatabase());
    const history = await extend(db, await extend(db, [], {}), { isGuarded: false });
    await migrateUp(db, history, { steps: 1 });
    await assertRejects(
      () => migrateUp(db, history),
      DatabaseError,
      "Refused to weaken a guard without allowLoss: guard listed: security_invoker; " +
        "guard tickets: row-level security",
    );
    assertEquals(await valuesOf(db, GUARDS), ON);

    await migrateUp(db, history, { allowLoss: true });
    assertEquals(await valuesOf(db, GUARDS), OFF);
    await migrateDown(db, history);
    assertEquals(await valuesOf(db, GUARDS), ON);
  },
);

postgresTest("Models without guards keep those of a migration, and get no new one", async () => {
  await using db = open(await cluster.createDatabase());
  const models = modelsOf({ isGuarded: false });
  const history = await extend(db, [], { isGuarded: false });
  history.push(byHand(
    "0002_guards",
    `ALTER TABLE tickets ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
    CREATE POLICY own ON tickets USING (tenant = 'red'); ALTER VIEW listed SET (security_invoker = true);`,
  ));
  await migrateUp(db, history);
  assertEquals(await generateMigration(history, models, "none", {}, db), undefined);
  assertEquals(await pushSchema(db, models), []);
  assertEquals(await compareGuards(db, history, {}), { faults: [], notes: [] });

  await db.script(
    `ALTER POLICY own ON tickets USING (true); ALTER VIEW listed RESET (security_invoker);
    CREATE POLICY anyone ON tickets USING (true)`,
  );
  assertEquals(await compareGuards(db, history, {}), {
    faults: [
      "The database lacks the security_invoker of listed",
      "The policy own of tickets is not as the migrations make it: " +
      "CREATE POLICY own ON tickets AS PERMISSIVE FOR ALL TO public USING (true)",
    ],
    notes: ["No migration makes the policy anyone of tickets"],
  });
});

postgresTest("A merge settles a policy that two branches have changed", async () => {
  await using db = open(await cluster.createDatabase());
  const [start] = await extend(db, [], {});
  const branch = async (setting: string) =>
    (await generateMigration([start!], modelsOf({ setting }), setting.slice(4), {}, db))!;
  const history = [start!, await branch("app.a"), await branch("app.b")];
  assertEquals(
    (await findBranches(history, db))?.conflicts.map(({ reason }) => reason),
    ["both change the policy own of tickets"],
  );

  const models = modelsOf({ setting: "app.a" });
  history.push((await mergeMigrations(history, models, "merge", {}, db))!);
  await migrateUp(db, history, { allowLoss: ["guard tickets: changed policy own"] });
  assertEquals((await checkSchema(db, models)).statements, []);
});

postgresTest(
  "A branch that changes a type keeps another branch's policy, in either order",
  async () => {
    await using generator = open(await cluster.createDatabase());
    const [start] = await extend(generator, [], {});
    const branch = async (title: string, design: Design) =>
      (await generateMigration([start!], modelsOf(design), title, {}, generator))!;
    const branches = [
      await branch("a", { setting: "app.a" }),
      await branch("b", { type: "varchar(40)" }),
    ];

    for (const first of branches) {
      await using db = open(await cluster.createDatabase());
      const options = { allowLoss: ["guard tickets: changed policy own"] };
      await migrateUp(db, [start!, first], options);
      await migrateUp(db, [start!, ...branches], options);
      const models = modelsOf({ setting: "app.a", type: "varchar(40)" });
      assertEquals((await checkSchema(db, models)).statements, []);
    }
  },
);

postgresTest("A comment that only resembles a guard's record is ignored", async () => {
  await using db = open(await cluster.createDatabase());
  const history = await extend(db, [], {});
  history.push(byHand("0002_note", "-- no longer declares guard: see above\nSELECT 1;"));
  await migrateUp(db, await extend(db, history, { more: { title: text() } }));
  assertEquals(await valuesOf(db, GUARDS), ON);
});

serverTest("A new type keeps what only the database has", async () => {
  await using db = open(await cluster.createDatabase());
  const more = { low: text().generatedAs(sql`lower(tenant)`, { stored: true }) };
  const history = await extend(db, [], { more });
  await migrateUp(db, history);
  await db.script(`CREATE VIEW report WITH (security_barrier = true) AS SELECT tenant FROM listed;
    GRANT SELECT ON report TO PUBLIC; COMMENT ON POLICY own ON tickets IS 'kept';
    CREATE INDEX by_low ON tickets (low); ALTER TABLE tickets ALTER low SET NOT NULL;
    ALTER POLICY own ON tickets USING (tenant = 'red')`);
  const before = await introspect(db);

  await migrateUp(db, await extend(db, history, { more, type: "varchar(40)" }));
  await migrateDown(db, history, { allowLoss: true });
  assertEquals(await introspect(db), before);
  const query = `SELECT has_table_privilege('public', 'report', 'SELECT') AS granted,
    obj_description(oid, 'pg_policy') FROM pg_policy`;
  assertEquals(await valuesOf(db, query), [true, "kept"]);
});

postgresTest("A view that cannot come back stops the migration, which names it", async () => {
  await using db = open(await cluster.createDatabase());
  const history = await extend(db, [], { more: { score: text() } });
  await migrateUp(db, history);
  await db.script("CREATE VIEW report AS SELECT lower(score) FROM tickets");
  await extend(db, history, { more: { score: orm.integer() } });

  const up = () => migrateUp(db, history, { allowLoss: true });
  await assertRejects(up, DatabaseError, "Cannot restore the view report: function lower(bigint)");
  assertEquals(await valuesOf(db, "SELECT count(*)::int FROM report"), [0]);
});

postgresTest(
  "A view of a migration that a later one has not seen is named, and stays",
  async () => {
    await using db = open(await cluster.createDatabase());
    const [start, widen] = await extend(db, await extend(db, [], {}), { type: "varchar(40)" });
    const report = byHand("0002_report", "CREATE VIEW report AS SELECT tenant FROM tickets;");
    const up = () => migrateUp(db, [start!, report, { ...widen!, name: "0003_widen" }]);
    await assertRejects(up, DatabaseError, "view report depends on column");
  },
);

postgresTest("A partitioned table's triggers and indexes come back on each partition", async () => {
  await using db = open(await cluster.createDatabase());
  await db.script(`CREATE TABLE events (day bigint, tenant varchar(20),
      low text GENERATED ALWAYS AS (lower(tenant)) STORED) PARTITION BY RANGE (day);
    CREATE TABLE events_1 PARTITION OF events FOR VALUES FROM (0) TO (10);
    CREATE INDEX hashed ON events USING hash (low); CREATE INDEX alone ON events_1 (low, day);
    CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
    CREATE TRIGGER watch AFTER UPDATE OF tenant ON events FOR EACH ROW EXECUTE FUNCTION pass();
    ALTER TABLE events_1 DISABLE TRIGGER watch; GRANT SELECT (low) ON events_1 TO PUBLIC;
    CREATE POLICY own ON events_1 USING (tenant = 'red')`);
  const facts = `SELECT indexdef FROM pg_indexes WHERE schemaname = 'public'
    UNION ALL SELECT tgrelid::regclass::text || tgenabled::text FROM pg_trigger
    UNION ALL SELECT qual FROM pg_policies
    UNION ALL SELECT attacl::text FROM pg_attribute WHERE attname = 'low' ORDER BY 1`;
  const before = await valuesOf(db, facts);

  const low = text().generatedAs(sql`lower(tenant)`, { stored: true });
  await pushSchema(db, [table("events", { day: orm.integer(), tenant: orm.varchar(40), low })]);
  assertEquals(await valuesOf(db, facts), before);
});

postgresTest("`modelSource()` declares the guards if it is asked to", async () => {
  await using db = open(await cluster.createDatabase());
  await db.createTables(...modelsOf());
  await db.script(`CREATE TABLE policy (a text); ALTER VIEW listed SET (check_option = local);
    CREATE POLICY "it's" ON policy AS RESTRICTIVE FOR UPDATE TO pg_monitor
      USING (a <> ') WITH CHECK (') WITH CHECK (a IN (SELECT tenant FROM listed))`);
  assertEquals(modelSource(await introspect(db)).includes("policies"), false);

  const source = modelSource(await introspect(db, { views: true }), { guards: true });
  const models = await modelsIn(
    source.replace("@groundwork/std/orm", import.meta.resolve("../../mod.ts")),
  );
  assertEquals((await checkSchema(db, models)).statements, []);

  await using copy = open(await cluster.createDatabase());
  await copy.createTables(...models);
  assertEquals((await introspect(copy)).others, (await introspect(db)).others);
});

Deno.test("SQLite refuses guards unless the program allows it to go without", async () => {
  await using db = orm.memory();
  const message = "SQLite cannot enforce the row-level security of tickets";
  await assertRejects(() => db.createTables(...modelsOf()), DatabaseError, message);
  await assertRejects(() => pushSchema(db, modelsOf()), DatabaseError, message);
  await assertRejects(() => generateMigration([], modelsOf(), "start"), DatabaseError, message);

  await db.createTables(...allowUnguarded(modelsOf()));
  assertEquals(await pushSchema(db, allowUnguarded(modelsOf())), []);
});

Deno.test("`policy()` refuses one that would guard nothing", () => {
  assertThrows(() => policy("p", {}), DatabaseError, "it needs using or withCheck");
  assertThrows(() => policy("p", { using: orm.and()! }), DatabaseError);
  assertThrows(() => policy("p", { to: [], using: sql`true` }), DatabaseError, "names no role");
});

Deno.test("`withoutCasts()` keeps the parentheses that group or call", () => {
  assertEquals(withoutCasts("((a)::text = lower(b)::character varying(3))"), "( a = lower ( b ) )");
  assertEquals(withoutCasts("((a OR b) AND c = '::x'::text)"), "( ( a OR b ) AND c = '::x' )");
});

serverTest("A policy can be declared after the type of its column has changed", async () => {
  await using db = open(await cluster.createDatabase());
  const history = await extend(db, [], { isGuarded: false });
  const own = "CREATE POLICY own ON tickets USING (tenant = current_setting('app.tenant'))";
  history.push(byHand("0002_guards", own));
  await extend(db, history, { isGuarded: false, type: "text" });

  await migrateUp(db, await extend(db, history, { type: "text" }), { allowLoss: true });
  assertEquals(await valuesOf(db, GUARDS), ON);
});

postgresTest("A view that replaces a guarded one under another name needs consent", async () => {
  await using db = open(await cluster.createDatabase());
  const history = await extend(db, [], { isGuarded: false });
  history.push(byHand("0002_guards", "ALTER VIEW listed SET (security_invoker = true)"));
  await migrateUp(db, history);

  const [tickets] = modelsOf({ isGuarded: false });
  const rename = (options: orm.ViewOptions) => {
    const shown = view("shown", (q) => q.select().from(tickets!), options);
    return generateMigration(history, [tickets!, shown], "rename", {}, db);
  };
  const unguarded = [...history, (await rename({}))!];
  await assertRejects(() => migrateUp(db, unguarded), DatabaseError, "listed: security_invoker");
  await migrateUp(db, [...history, (await rename({ securityInvoker: true }))!]);
});

postgresTest("A setting that a domain would cut or round matches no row", async () => {
  const cases = [["varchar(4)", "acme", "acme2"], ["numeric(4, 0)", "1", "1.4"]];
  for (const [base, own, other] of cases) {
    await using db = open(await cluster.createDatabase());
    await db.script(`CREATE DOMAIN slug AS ${base}`);
    const rows = table("rows", { tenant: text().databaseType("slug") }, (t) => ({
      policies: [policy("own", { using: matchesSetting(t.tenant, "app.tenant") })],
    }));
    await db.createTables(rows);
    await db.insert(rows).values({ tenant: own }).run();

    const countFor = (tenant: string) =>
      db.actAs({ settings: { "app.tenant": tenant }, bypassPolicies: true }).select().from(rows)
        .where(matchesSetting(rows.tenant, "app.tenant")).count();
    assertEquals([await countFor(own!), await countFor(other!)], [1, 0]);
    assertEquals((await checkSchema(db, [rows])).statements, []);
  }
});

postgresTest("A policy's correction counts although a later file has the older text", async () => {
  await using db = open(await cluster.createDatabase());
  const history = await extend(db, [], { isGuarded: false });
  const loose = "own ON tickets USING (tenant IS NOT NULL)";
  history.push(byHand("0002_guards", `CREATE POLICY ${loose}`));
  await extend(db, history, { isGuarded: false, type: "text" });
  const tight = "ALTER POLICY own ON tickets USING (tenant = current_setting('app.tenant'))";
  history.splice(2, 0, byHand("0003_fix", tight));
  history[3] = { ...history[3]!, name: "0004_retype" };

  await migrateUp(db, history);
  assertEquals((await compareGuards(db, history, {})).faults, []);

  await db.script(`ALTER POLICY ${loose}`);
  assertEquals((await compareGuards(db, history, {})).faults.length, 1);
});
