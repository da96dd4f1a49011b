// @ts-nocheck: tests need no type annotations
/** A foreign key between two tables of tenants stays within a tenant, unless it says otherwise. */
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import * as orm from "../../mod.ts";
import {
  checkSchema,
  generateMigration,
  introspect,
  migrateDown,
  migrateUp,
  modelSource,
  pushSchema,
} from "../../migrations.ts";
import { DatabaseError, integer, open, policy, sql, table, text } from "../../mod.ts";
import { cluster, postgresTest, serverTest } from "../../postgres/_test_cluster.ts";
import { postgresDialect } from "../../postgres/postgres_dialect.ts";
import { modelsIn } from "../../testdata/round_trip.ts";

const REFUSAL = "acrossTenants: true";

const isOwn = (t) => orm.matchesSetting(t.tenant, "app.tenant");
const using = (condition, options) => ({
  policies: [policy("own", { using: condition, ...options })],
});
const own = (t) => using(isOwn(t));
const beside = (t, other, options) => ({
  policies: [policy("own", { using: isOwn(t), ...options }), policy("other", other)],
});

/** Two tables with a key on `id` alone. */
function modelsOf({ guard = own, replyGuard = guard, tenant = text(), options } = {}) {
  const tickets = table("tickets", { tenant, id: integer().primaryKey() }, guard);
  const ticketId = integer("ticket_id").references(() => tickets.id, options);
  return [tickets, table("replies", { tenant, ticketId }, replyGuard)];
}

/** The same tables with the key that the refusal shows. */
function pairedModels(options) {
  const tickets = table("tickets", { tenant: text(), id: integer().primaryKey() }, (t) => ({
    ...own(t),
    uniques: [[t.tenant, t.id]],
  }));
  const replies = table("replies", { tenant: text(), ticketId: integer("ticket_id") }, (t) => ({
    ...own(t),
    foreignKeys: [
      { columns: [t.tenant, t.ticketId], references: () => [tickets.tenant, tickets.id], options },
    ],
  }));
  return [tickets, replies];
}

function refusalOf(models) {
  try {
    postgresDialect.createTables(models);
    return "";
  } catch (error) {
    assertStringIncludes(error.message, REFUSAL);
    return error.message;
  }
}

Deno.test("a key without the tenant is refused, with the key to write", () => {
  const [tickets, replies] = modelsOf({ options: { onDelete: "cascade" } });
  const message = refusalOf([tickets, replies]);
  assertStringIncludes(
    message,
    "foreignKeys: [{ columns: [t.tenant, t.ticketId], references: () => [tickets.tenant, " +
      'tickets.id], options: { onDelete: "cascade" } }]',
  );
  assertStringIncludes(message, "uniques: [[t.tenant, t.id]]");
  assertEquals(refusalOf([orm.model(replies).table]), message);

  const columns = { tenant: text(), id: integer().primaryKey() };
  const staff = table("staff", { ...columns, boss: integer().references(() => staff.id) }, own);
  assertStringIncludes(refusalOf([staff]), "references: () => [t.tenant, t.id]");

  const tenants = table("tenants", { tenant: text().primaryKey() }, own);
  const mails = table("mails", { ...columns, to: text().references(() => tenants.tenant) }, own);
  assertStringIncludes(refusalOf([mails]), "Only tenant names a row's own tenant");
});

Deno.test("a table's key must pair the two tenant columns", () => {
  const [tickets] = pairedModels();
  const refusal = (keysOf) =>
    refusalOf([
      table("mails", { tenant: text(), to: text(), id: integer() }, (t) => ({
        ...own(t),
        foreignKeys: keysOf(t),
      })),
    ]);
  const alone = (t) => ({ columns: [t.id], references: () => [tickets.id] });
  const by = (column, t) => ({
    columns: [t.id, column],
    references: () => [tickets.id, tickets.tenant],
  });

  assertStringIncludes(refusal((t) => [alone(t)]), "columns: [t.tenant, t.id]");
  assertStringIncludes(refusal((t) => [by(t.to, t)]), "columns: [t.tenant, t.id]");
  assertEquals(refusal((t) => [{ ...by(t.to, t), options: { acrossTenants: true } }]), "");
  assertEquals(refusal((t) => [by(t.tenant, t)]), "");
  assertEquals(refusal((t) => [alone(t), by(t.tenant, t)]), "");
});

const CONFINING = {
  "matchesSetting()": {},
  "a uuid": { tenant: orm.uuid() },
  "a varchar with a name": { tenant: orm.varchar(9).named('The "org"') },
  "a domain": { tenant: text().databaseType("slug") },
  "eq()": { guard: (t) => using(orm.eq(t.tenant, orm.currentSetting("app.tenant"))) },
  "and()": { guard: (t) => using(orm.and(sql`true OR false`, isOwn(t))) },
  "a function": { guard: (t) => using(() => isOwn(t)) },
  "plain SQL": { guard: () => using(sql`(select current_setting('App.Tenant'))::text = Tenant`) },
  "a restrictive policy": { guard: (t) => beside(t, { using: sql`true` }, { as: "restrictive" }) },
  "a policy for inserts": { guard: (t) => beside(t, { for: "insert", withCheck: sql`true` }) },
  "a policy for staff": { guard: (t) => beside(t, { to: "pg_monitor", using: sql`true` }) },
  "another role's policy": {
    guard: (t) => beside(t, { to: "pg_monitor", using: sql`true` }, { to: "pg_signal_backend" }),
  },
};

const NOT_CONFINING = {
  "an unguarded target": { guard: () => ({}), replyGuard: own },
  "an unguarded source": { replyGuard: () => ({}) },
  "row security that is off": { guard: (t) => ({ ...own(t), rowSecurity: false }) },
  "another setting": { replyGuard: (t) => using(orm.matchesSetting(t.tenant, "app.user")) },
  "a public target": {
    guard: (t) => beside(t, { for: "select", using: sql`true` }),
    replyGuard: own,
  },
  "separate roles": {
    guard: (t) => using(isOwn(t), { to: "a" }),
    replyGuard: (t) => using(isOwn(t), { to: "b" }),
  },
  "or()": { guard: (t) => using(orm.or(isOwn(t), orm.isNull(t.tenant))) },
  "AND within OR": { guard: (t) => using(sql`true or true and ${isOwn(t)}`) },
  "not()": { guard: (t) => using(orm.not(isOwn(t))) },
  "CASE": { guard: (t) => using(sql`CASE WHEN true AND ${isOwn(t)} AND true THEN true END`) },
  "a subquery": { guard: (t) => using(sql`(SELECT true FROM other WHERE true AND ${isOwn(t)})`) },
  "a fallback": { guard: () => using(sql`tenant = coalesce(current_setting('a.b'), tenant)`) },
  "no column": { guard: () => using(sql`current_user = current_setting('app.tenant')`) },
};

Deno.test("a key is refused only if policies confine both tables for certain", () => {
  const refused = Object.entries({ ...CONFINING, ...NOT_CONFINING })
    .filter(([, design]) => refusalOf(modelsOf(design)) !== "");
  assertEquals(refused.map(([name]) => name), Object.keys(CONFINING));
});

serverTest("a database with a key across tenants works, and migrates to a safe key", async () => {
  await using db = open(await cluster.createDatabase());
  const generate = (history, models) => generateMigration(history, models, "step", {}, db);
  const old = modelsOf();
  await assertRejects(() => db.createTables(...old), DatabaseError, REFUSAL);
  await assertRejects(() => pushSchema(db, old), DatabaseError, REFUSAL);
  await assertRejects(() => generate([], old), DatabaseError, REFUSAL);

  const first = await generate([], modelsOf({ options: { acrossTenants: true } }));
  await migrateUp(db, [first]);
  await db.insert(old[0]).values({ tenant: "red", id: 1 }).run();
  await db.insert(old[1]).values({ tenant: "red", ticketId: 1 }).run();

  const models = pairedModels({ onDelete: "set null" });
  const [tickets, replies] = models;
  const history = [first, await generate([first], models)];
  await migrateUp(db, history);
  assertEquals(await generate(history, models), undefined);
  const foreign = db.insert(replies).values({ tenant: "blue", ticketId: 1 });
  assertEquals((await assertRejects(() => foreign.run())).code, "foreign_key");

  await db.delete(tickets).where(orm.eq(tickets.id, 1)).run();
  assertEquals(await db.select().from(replies).find(), [{ tenant: "red", ticketId: null }]);
});

serverTest("a key that clears the tenant too migrates to one that keeps it", async () => {
  const models = pairedModels({ onDelete: "set null" });
  const [tickets, replies] = models;
  for (const action of ["SET NULL", "SET NULL (tenant, ticket_id)", "SET NULL DEFERRABLE"]) {
    for (const isPush of [false, true]) {
      await using db = open(await cluster.createDatabase());
      const generate = (history) => generateMigration(history, models, "step", {}, db);
      const first = await generate([]);
      const history = [{ ...first, up: first.up.replace(/SET NULL \(.*?\)/, action) }];
      await migrateUp(db, history);
      await db.script(
        "INSERT INTO tickets VALUES ('red', 1); INSERT INTO replies VALUES ('red', 1)",
      );

      if (isPush) await pushSchema(db, models);
      else {
        history.push(await generate(history));
        await migrateUp(db, history);
        await migrateDown(db, history);
        await migrateUp(db, history);
        assertEquals(await generate(history), undefined);
      }
      assertEquals((await checkSchema(db, models)).statements, []);

      await db.delete(tickets).where(orm.eq(tickets.id, 1)).run();
      assertEquals(await db.select().from(replies).find(), [{ tenant: "red", ticketId: null }]);
      const keys = await db.query(sql`SELECT condeferrable FROM pg_constraint WHERE contype = 'f'`);
      assertEquals(keys, [{ condeferrable: action.endsWith("DEFERRABLE") }]);
    }
  }
});

postgresTest("`modelSource()` marks the keys that cross tenants", async () => {
  const options = { acrossTenants: true, onDelete: "cascade" };
  const cases = [
    ...Object.entries(CONFINING).map(([name, one]) => [name, modelsOf({ ...one, options }), true]),
    ["a paired key", pairedModels({ onDelete: "set null" }), false],
  ];
  await using db = open(await cluster.createDatabase());
  await db.script("CREATE DOMAIN slug AS varchar(9)");
  for (const [name, models, isMarked] of cases) {
    await db.createTables(...models);
    const library = import.meta.resolve("../../mod.ts");
    const source = modelSource(await introspect(db), { guards: true, library });
    assertEquals(source.includes(REFUSAL), isMarked, name);
    assertEquals((await checkSchema(db, await modelsIn(source))).statements, [], name);
    await db.script("DROP TABLE replies, tickets");
  }
});
