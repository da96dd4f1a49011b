// @ts-nocheck: tests need no type annotations
/** Drizzle, with the tables that drizzle-kit makes for it. */
import "../../_internal/testing/whole_file_if_allowed.ts";
import { createRequire } from "node:module";
import { DatabaseSync } from "node:sqlite";
import * as operators from "npm:drizzle-orm@0.44.5";
import { drizzle as onPostgres } from "npm:drizzle-orm@0.44.5/node-postgres";
import * as postgresCore from "npm:drizzle-orm@0.44.5/pg-core";
import * as sqliteCore from "npm:drizzle-orm@0.44.5/sqlite-core";
import { drizzle as onSqlite } from "npm:drizzle-orm@0.44.5/sqlite-proxy";
import pg from "npm:pg@8.16.3";
import "npm:drizzle-kit@0.31.4";
import { DRIZZLE_TYPES, LABELS } from "./_test_types.ts";
import { sharingTests } from "./_test_sharing.ts";

// The ES module of this API calls require(), which it lacks.
const kit = createRequire(import.meta.url)("drizzle-kit/api");
const { sql } = operators;

const grade = postgresCore.pgEnum("Grade", LABELS);

function columnOf(core, { typeName, type, attribute, isRequired, stored }) {
  const builder = typeName === "enum" ? grade : core[typeName.split(" ")[0]];
  let column = builder(stored, type.options);
  if (attribute === "array") column = column.array();
  if (isRequired) column = column.notNull();

  const isEpoch = core === sqliteCore && type.isMoment;
  const unitMs = type.options?.mode === "timestamp" ? 1_000 : 1;
  switch (attribute) {
    case "default":
      return column.default(isEpoch ? sql.raw(String(type.value(1) / unitMs)) : type.value(1));
    case "now":
      return unitMs === 1 ? column.defaultNow() : column.default(sql`(unixepoch())`);
    case "updated":
      return column.$onUpdate(() => new Date());
    default:
      return attribute === "unique" ? column.unique() : column;
  }
}

function constraintOf(core, table, { name, attribute }) {
  const column = table[name];
  switch (attribute) {
    case "index":
      return core.index(`${name}_index`).on(column);
    case "partial":
      return core.index(`${name}_index`).on(column).where(sql`${table.place} > 1`);
    case "composite":
      return core.unique().on(table.place, column);
    case "check":
      return core.check(`${name}_set`, sql`${column} IS NOT NULL OR ${table.place} >= 0`);
    default:
      return [];
  }
}

function modelsOf({ dialect, tables, key, onDelete }) {
  const core = dialect === "sqlite" ? sqliteCore : postgresCore;
  const table = core.sqliteTable ?? core.pgTable;
  const keyType = key === "text" ? core.text : core.integer;
  const id = () => {
    if (key === "text" || key === "integer") return keyType().primaryKey();
    if (dialect === "sqlite") return keyType().primaryKey({ autoIncrement: true });
    return (key === "serial" ? core.serial() : keyType().generatedByDefaultAsIdentity())
      .primaryKey();
  };

  const models = {};
  const reference = (name, options) => keyType().references(() => models[name].id, options);
  for (const { name, columns } of tables) {
    models[name] = table(name, {
      id: id(),
      place: core.integer().notNull(),
      title: core.text(),
      twice: core.integer().generatedAlwaysAs(sql`place * 2`),
      ...name === "child" && { parentId: reference("parent", { onDelete }) },
      ...Object.fromEntries(columns.map((column) => [column.name, columnOf(core, column)])),
    }, (own) => columns.flatMap((column) => constraintOf(core, own, column)));
  }

  models.likes = table(
    "likes",
    { A: reference("child").notNull(), B: reference("parent").notNull() },
    ({ A, B }) => [core.primaryKey({ columns: [A, B] })],
  );
  return models;
}

async function creationScript(dialect, models) {
  const [snapshot, migration] = dialect === "sqlite"
    ? [kit.generateSQLiteDrizzleJson, kit.generateSQLiteMigration]
    : [kit.generateDrizzleJson, kit.generateMigration];
  return (await migration(await snapshot({}), await snapshot({ ...models, grade }))).join("\n");
}

function openClient(url) {
  if (!url.startsWith("sqlite:")) {
    const pool = new pg.Pool({ connectionString: url });
    return { db: onPostgres(pool), close: () => pool.end() };
  }

  const file = new DatabaseSync(url.slice("sqlite:".length));
  const run = (text, values) => ({ rows: file.prepare(text).all(...values).map(Object.values) });
  return { db: onSqlite(run), close: () => file.close() };
}

async function connect(plan, url) {
  const models = modelsOf(plan);
  const script = await creationScript(plan.dialect, models);
  const { db, close } = openClient(url);

  return {
    script,
    insert: (table, row) => db.insert(models[table]).values(row),
    like: (B, A) => db.insert(models.likes).values({ A, B }),
    find: (table, column = "place", operator, value) =>
      db.select().from(models[table])
        .where(operator && operators[operator](models[table][column], value))
        .orderBy(models[table][column], models[table].place),
    [Symbol.asyncDispose]: close,
  };
}

sharingTests({
  name: "Drizzle",
  types: DRIZZLE_TYPES,
  keys: ["serial", "identity", "integer", "text"],
  attributes: [
    "default",
    "now",
    "updated",
    "unique",
    "composite",
    "index",
    "partial",
    "check",
    "array",
  ],
  connect,
});
