// @ts-nocheck: tests need no type annotations
/**
 * Prisma and Drizzle make random tables and keep writing to them, while the ORM adopts and alters
 * them.
 */
import { assert, assertEquals } from "@std/assert";
import { Random } from "../../_internal/random.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { fingerprint } from "../migrations/schema/introspect.ts";
import * as orm from "../mod.ts";
import { introspect } from "../migrations.ts";
import { cluster, postgresTest } from "../postgres/_test_cluster.ts";
import { Project } from "./_test_project.ts";
import { LABELS } from "./_test_types.ts";

const { identifier, sql } = orm;

const SHORT_CASES = { sqlite: 4, postgres: 2 };
/** The other ORM writes the even rows, and we the odd ones. */
const PLACES = [0, 1, 2, 3, 4, 5];
/** A moment after all fixed values, and before any run. */
const RECENTLY = new Date("2024-01-01");

function allows(dialect, type, attribute) {
  if (attribute === "now" || attribute === "updated") return type.isMoment;
  if (attribute === "array") return !type.isBare && dialect === "postgres";
  if (attribute === "default") return !type.isBare;
  return !type.isOpaque && !(attribute === "unique" && type.repeats);
}

/** Every case has every attribute, and any two cases in a row have every type. */
function drawPlan(tool, dialect, seed) {
  const random = new Random(seed);
  const types = Object.entries(tool.types[dialect]);
  const byType = types.filter((_, at) => (at + seed) % 2 === 0).map((entry) => {
    const fitting = tool.attributes.filter((attribute) => allows(dialect, entry[1], attribute));
    return [entry, random.pick(["none", ...fitting])];
  });
  const byAttribute = tool.attributes.flatMap((attribute) => {
    const fitting = types.filter(([, type]) => allows(dialect, type, attribute));
    return fitting.length === 0 ? [] : [[random.pick(fitting), attribute]];
  });

  const columns = random.shuffled([...byType, ...byAttribute])
    .map(([[typeName, type], attribute], at) => ({
      name: `c${at}`,
      stored: random.pick([`c${at}`, `myColumn${at}`, `my_column_${at}`]),
      typeName,
      type,
      attribute,
      isRequired: random.chance(0.5),
    }));
  const cut = 1 + random.below(columns.length - 1);
  return {
    dialect,
    tables: [
      { name: "parent", columns: columns.slice(0, cut) },
      { name: "child", columns: columns.slice(cut) },
    ],
    key: seed % 2 === 0 ? "text" : random.pick(tool.keys),
    onDelete: random.pick(["cascade", "set null", "restrict"]),
    dateFormat: seed % 4 < 2 ? "offset" : "milliseconds",
    isEmpty: random.chance(0.3),
    change: random.pick([
      ".notNull()",
      ".unique()",
      '.default("none")',
      ".check(sql`title <> ''`)",
    ]),
  };
}

const idOf = (plan, place) => plan.key === "text" ? `id${place}` : place + 1;
const isFilled = ({ attribute }) => ["default", "now", "updated"].includes(attribute);
const placesOf = (rows) => rows.map(({ place }) => place);

function theirValue({ type, attribute }, place) {
  return attribute === "array" ? [type.value(place), type.value(0)] : type.value(place);
}

function toOurs({ type: { ours = (value) => value }, attribute }, value) {
  return attribute === "array" ? value.map((element) => ours(element)) : ours(value);
}

/** Writes a row into each table. The last two places leave out what has a default. */
async function insertRows({ plan, peer, db, project }, place) {
  const isOurs = place % 2 === 1;
  const id = idOf(plan, place);
  for (const { name, columns } of plan.tables) {
    const row = { id, place, title: `row ${place}`, ...name === "child" && { parentId: id } };
    for (const column of columns.filter((column) => place < 4 || !isFilled(column))) {
      const value = theirValue(column, place);
      row[isOurs ? column.stored : column.name] = isOurs ? toOurs(column, value) : value;
    }
    await (isOurs ? db.insert(project.models[name]).values(row).run() : peer.insert(name, row));
  }
}

/** Adopts the database, with the flags and edits that the guide asks for. */
async function adopt({ plan, db, shadowDatabase }) {
  const needsFormat = plan.isEmpty && plan.dateFormat === "milliseconds";
  const options = {
    dates: true,
    relations: true,
    ...needsFormat && { dateFormat: plan.dateFormat },
  };
  const project = await Project.adopt(db, options, { shadowDatabase });

  for (const { stored, type, attribute } of plan.tables.flatMap(({ columns }) => columns)) {
    // `--dates` must recognize the dates that have rows.
    if (type.model && (plan.isEmpty || !type.isMoment)) {
      const declaration = new RegExp(` ${stored}: \\w+\\(.*?\\)`);
      project.source = project.source.replace(declaration, ` ${stored}: ${type.model}`)
        .replace(new RegExp(`( ${stored}: .*default\\()(\\d+)`), "$1sql`$2`");
    }
    if (attribute === "updated") {
      project.edit(new RegExp(`( ${stored}: .*),\n`), "$1.onUpdateWith(() => new Date()),\n");
    }
  }
  return project;
}

async function compareColumn({ peer, db }, name, model, column) {
  const { type, attribute, stored } = column;
  const what = `${column.typeName} (${attribute}) in ${name}.${stored}`;
  const isStamped = attribute === "now" || attribute === "updated";
  // The clocks of two programs need not agree on the order of their stamps.
  const settled = (rows) => placesOf(rows).map((place) => isStamped ? Math.min(place, 4) : place);

  const filters = [[], ["eq", type.value(2)], ["eq", type.value(1)]];
  if (!type.repeats && !LABELS.includes(type.value(0))) filters.push(["gt", type.value(2)]);
  if (isStamped) filters.push(["lt", RECENTLY]);
  for (const [operator, value] of filters) {
    const ours = await db.select({ place: model.place }).from(model)
      .where(operator && orm[operator](model[stored], toOurs(column, value)))
      .orderBy(model[stored], model.place).find();
    const theirs = await peer.find(name, column.name, operator, value);
    assert(ours.length > 0, `${operator} finds no ${what}`);
    assertEquals(settled(ours), settled(theirs), `${operator ?? "sorting"} by ${what}`);
  }

  if (db.dialect.name !== "sqlite" || !type.isMoment) return;
  const { rows } = await db.run(sql`SELECT quote(${identifier(stored)}) FROM ${model}`);
  const forms = new Set(rows.map(([value]) => value.replaceAll(/\d/g, "9")));
  assertEquals(forms.size, 1, `${what} holds ${[...forms]}`);
}

/** Each ORM reads, sorts and filters the rows of both. */
async function compareRows(context) {
  const { plan, peer, db, project } = context;
  for (const { name, columns } of plan.tables) {
    const model = project.models[name];
    const ours = await db.select().from(model).orderBy(model.place).find();
    const theirs = await peer.find(name);
    assertEquals(placesOf(ours), PLACES);

    for (const column of columns) {
      const values = ours.map((row) => row[column.stored]);
      const written = PLACES.slice(0, 4).map((place) => toOurs(column, theirValue(column, place)));
      assertEquals(values.slice(0, 4), written, column.typeName);
      assertEquals(values, theirs.map((row) => toOurs(column, row[column.name])), column.typeName);

      if (column.type.isOpaque || column.attribute === "array") continue;
      await compareColumn(context, name, model, column);
    }
  }
}

async function followRelations({ plan, peer, db, project }) {
  await peer.like(idOf(plan, 2), idOf(plan, 0));

  const { schema, child } = project.models;
  const options = { where: orm.eq(child.place, 0), with: { parent: true, parents: true } };
  const { parent, parents } = await schema.first(db, "child", options);
  assertEquals(placesOf([parent, ...parents]), [0, 2]);
}

/** The catalog's own account, which does not depend on what `introspect()` sees. */
const CATALOG = {
  sqlite: sql`SELECT m.name, c.name, lower(c.type), c."notnull", c.pk, c.hidden
    FROM sqlite_master m, pragma_table_xinfo(m.name) c WHERE m.type = 'table'
    UNION ALL SELECT m.name, k."from", k."table", k."to", on_update, on_delete
    FROM sqlite_master m, pragma_foreign_key_list(m.name) k
    UNION ALL SELECT name, sql, 0, 0, 0, 0 FROM sqlite_master WHERE type = 'index'`,
  postgres: sql`SELECT concat_ws(' ', table_name, column_name, udt_name, is_nullable,
      column_default, collation_name) FROM information_schema.columns WHERE table_schema = 'public'
    UNION ALL SELECT indexdef FROM pg_indexes WHERE schemaname = 'public'
    UNION ALL SELECT conname || pg_get_constraintdef(oid) FROM pg_constraint
    WHERE connamespace = 'public'::regnamespace`,
};

async function catalogOf(db) {
  return (await db.run(CATALOG[db.dialect.name])).rows.map((row) => row.join(" ")).sort();
}

async function alterTables({ plan, db, project }) {
  const before = await catalogOf(db);
  project.edit(/ title: text\(\)/g, `$&${plan.change}`);
  // Each table gets a reference, which rebuilds it on SQLite because it is unique.
  const type = plan.key === "text" ? "text()" : "integer()";
  project.edit(/= table\(.*\n/g, `$&  editor: ${type}.unique().references(() => parent.id),\n`);
  await project.migrate();

  await project.down();
  assertEquals(await catalogOf(db), before, "after down");
  await project.up();
  assertEquals(await project.differences(), []);
}

async function joinByIndex({ db }) {
  if (db.dialect.name === "sqlite") return;

  const { rows } = await db.transaction(async (tx) => {
    await tx.run(sql`SET LOCAL enable_seqscan = off`);
    return await tx.run(
      sql`EXPLAIN SELECT (SELECT title FROM parent WHERE id = c.editor) FROM child c`,
    );
  });
  assert(rows.join().includes("Index Cond"), "a new reference cannot use its key's index");
}

async function buildAnew({ db, project }) {
  await using fresh = db.dialect.name === "sqlite"
    ? orm.memory()
    : orm.open(await cluster.createDatabase());
  await project.up(fresh);
  assertEquals(await catalogOf(fresh), await catalogOf(db), "in a new database");
  assertEquals(
    fingerprint(await introspect(fresh)),
    fingerprint(await introspect(db)),
  );
}

async function dropRequiredColumn({ project }) {
  const up = "ALTER TABLE parent ADD COLUMN code text NOT NULL;";
  project.migrations.push({ name: "0009_code", up, down: "" });

  const { down } = await project.generate();
  assert(!/DROP NOT NULL|TABLE "child"/.test(down), `a down file changes other columns:\n${down}`);
}

async function shareRows(context) {
  for (const place of context.plan.isEmpty ? PLACES : [1, 3, 4, 5]) {
    await insertRows(context, place);
  }
}

async function matchModels({ project }) {
  assertEquals(await project.differences(), []);
}

const STEPS = [
  matchModels,
  shareRows,
  followRelations,
  alterTables,
  compareRows,
  joinByIndex,
  buildAnew,
  dropRequiredColumn,
];

/** Returns the failures of a case. It goes on after one, so that no fault hides another. */
async function runCase(tool, plan, shadowDatabase) {
  using folder = temporaryFolder();
  const isSqlite = plan.dialect === "sqlite";
  const url = isSqlite ? `sqlite:${folder.path}/a.db` : await cluster.createDatabase();
  await using db = orm.open(url);
  // Two copies of SQLite in one process do not see each other's locks, which WAL relies on.
  if (isSqlite) await db.script("PRAGMA journal_mode = DELETE");

  await using peer = await tool.connect(plan, url);
  await db.script(peer.script);
  const context = { plan, peer, db, shadowDatabase };
  for (const place of plan.isEmpty ? [] : [0, 2]) await insertRows(context, place);
  context.project = await adopt(context);

  const failures = [];
  for (const step of STEPS) {
    await step(context).catch((error) => failures.push(`${step.name}: ${error.message}`));
  }
  return failures;
}

async function runCases(tool, dialect) {
  await using shadow = dialect === "sqlite" ? undefined : orm.open(await cluster.createDatabase());
  let cases = 0;
  const reached = new Set();
  for (const seed of drawSeeds(SHORT_CASES[dialect])) {
    const plan = drawPlan(tool, dialect, seed);
    for (const { typeName } of plan.tables.flatMap(({ columns }) => columns)) reached.add(typeName);

    // A replay in the engine costs several times as much as one in a shadow database.
    const failures = await runCase(tool, plan, seed % 3 === 0 ? undefined : shadow);
    assert(failures.length === 0, `Seed ${seed}:\n${failures.join("\n")}`);
    cases++;
  }

  if (cases >= 2) assertEquals(reached, new Set(Object.keys(tool.types[dialect])));
}

/** Registers the tests of one ORM on both databases. */
export function sharingTests(tool) {
  for (const [dialect, register] of [["sqlite", Deno.test], ["postgres", postgresTest]]) {
    register(`The ORM shares ${dialect} with ${tool.name} (seeded)`, () => runCases(tool, dialect));
  }
}
