// Slow: each seed generates and applies the migrations of several branches.
import { assert, assertEquals, assertGreater, assertInstanceOf } from "@std/assert";
import "../../../servers/postgres/mod.ts"; // Without it, the engine needs --allow-read.
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../../_internal/testing/seeds.ts";
import { compareNames } from "../_order.ts";
import * as orm from "../../mod.ts";
import {
  checkSchema,
  findBranches,
  generateMigration,
  migrateUp,
  type Migration,
  migrationStatus,
} from "../../migrations.ts";
import { cluster, postgresTest } from "../../postgres/_test_cluster.ts";
import {
  build,
  edit,
  merge,
  type Model,
  partsOf,
  randomBase,
  renamesOf,
  ROWS,
  touch,
  TYPES,
} from "../../testdata/branch_models.ts";

interface Branch {
  /** The base, and the model after each edit. */
  readonly versions: readonly Model[];
  readonly migrations: readonly Migration[];
}

interface Counts {
  merges: number;
  refused: number;
  /** The merges whose edits do not touch each other. */
  apart: number;
  refusedApart: number;
}

/** Gives each merge an empty database. */
interface Databases {
  /** The database in which migrations are generated; none for SQLite. */
  readonly server: orm.Database | undefined;
  use(run: (db: orm.Database) => Promise<boolean>): Promise<boolean>;
}

const SQLITE: Databases = {
  server: undefined,
  async use(run) {
    await using db = orm.memory();
    return await run(db);
  },
};

const onServer = (server: orm.Database): Databases => ({
  server,
  async use(run) {
    try {
      return await run(server);
    } finally {
      await server.script("DROP SCHEMA IF EXISTS public, side CASCADE; CREATE SCHEMA public");
    }
  },
});

function ordersOf<T>(items: readonly T[]): T[][] {
  if (items.length === 0) return [[]];
  return items.flatMap((item, at) =>
    ordersOf(items.toSpliced(at, 1)).map((rest) => [item, ...rest])
  );
}

const inFolder = (migrations: readonly Migration[]) =>
  migrations.toSorted((a, b) => compareNames(a.name, b.name));

/** A value in a form that a wider type does not change. */
function plain(value: unknown): unknown {
  if (value instanceof Date) return value.getTime();
  return typeof value === "bigint" || /^[\d.]+$/.test(typeof value === "string" ? value : "")
    ? Number(value)
    : value;
}

const storedColumns = (model: Model, table: string) =>
  partsOf(model, "column").filter(([, { uses, type }]) => uses[0] === table && type! in TYPES);

/** A prepared statement would remember the type of a native enum, which each merge creates anew. */
function valueOf(type: string, row: number): unknown {
  const value = TYPES[type]!.value(row);
  return type === "native" ? orm.raw(`'${value}'`) : value;
}

/** Stores values in the tables and columns that `filled` lacks. */
async function fill(db: orm.Database, model: Model, filled: Model): Promise<void> {
  const tables = build(model);
  await db.transaction(async (tx) => {
    for (const [id] of partsOf(model, "table")) {
      const table = tables.get(id)!;
      const key = table[orm.TABLE].columns.get(`${id}_id`)!;
      const columns = storedColumns(model, id).filter(([column]) => !(column in filled));
      const rows = ROWS.map((row) =>
        Object.fromEntries(columns.map(([column, { type }]) => [column, valueOf(type!, row)]))
      );
      if (!(id in filled)) await tx.insert(table).values(rows as never);
      else if (columns.length > 0) {
        for (const row of ROWS) {
          await tx.update(table).set(rows[row - 1] as never).where(orm.eq(key, row));
        }
      }
    }
  });
}

/** Checks that the columns of `filled` which the model still has hold their values. */
async function assertValues(db: orm.Database, model: Model, filled: Model): Promise<void> {
  const tables = build(model);
  for (const [id] of partsOf(model, "table").filter(([id]) => id in filled)) {
    const { columns } = tables.get(id)![orm.TABLE];
    const kept = storedColumns(model, id).filter(([column]) => column in filled);
    const fields = Object.fromEntries(kept.map(([column]) => [column, columns.get(column)!]));
    const rows = await db.select(fields).from(tables.get(id)!).orderBy(columns.get(`${id}_id`)!)
      .find();
    assertEquals(
      rows.map((row) => Object.values(row).map(plain)),
      ROWS.map((row) => kept.map(([column]) => plain(TYPES[filled[column]!.type!]!.value(row)))),
    );
  }
}

async function assertSchema(db: orm.Database, model: Model): Promise<void> {
  assertEquals((await checkSchema(db, build(model).values())).statements, []);
}

/** The part of a model that an unclear merge must leave as it is: the columns that no branch edits. */
function undisputed(base: Model, models: readonly Model[]): Model {
  const isKept = (id: string) =>
    models.every((model) => JSON.stringify(model[id]) === JSON.stringify(base[id]));
  const parts = [...partsOf(base, "table"), ...partsOf(base, "column")].filter(([id, part]) =>
    part.is === "table" ? isKept(id) && isKept(`${id}_id`) : isKept(id) && part.type! in TYPES
  );
  return Object.fromEntries(parts);
}

/** Applies the first branch, and then merges the others. Returns whether a merge was refused. */
async function mergeInOrder(
  db: orm.Database,
  start: Migration,
  order: readonly Branch[],
  isAllAtOnce: boolean,
): Promise<boolean> {
  const base = order[0]!.versions[0]!;
  await migrateUp(db, [start]);
  await fill(db, base, {});

  let model = base;
  let applied = [start];
  const groups = isAllAtOnce ? [order.slice(0, 1), order.slice(1)] : order.map((one) => [one]);
  for (const group of groups) {
    const heads = group.map(({ versions }) => versions.at(-1)!);
    const merged = heads.reduce<ReturnType<typeof merge>>(
      (result, head) => typeof result === "string" ? result : merge(base, result, head),
      model,
    );
    const migrations = inFolder([...applied, ...group.flatMap((branch) => branch.migrations)]);
    try {
      await migrateUp(db, migrations, { allowLoss: true });
    } catch (error) {
      if (group === groups[0]) throw error;
      assertInstanceOf(error, orm.DatabaseError);
      const status = await migrationStatus(db, applied);
      assertEquals(status.filter(({ state }) => state !== "applied"), [], error.message);
      await assertSchema(db, model);
      await assertValues(db, model, model);
      return true;
    }

    assert(merged !== "conflict", "the branches conflict, and were not refused");
    if (merged === "unclear") {
      await assertValues(db, undisputed(base, [model, ...heads]), base);
      return false;
    }
    await assertValues(db, merged, model);
    await fill(db, merged, model);
    [model, applied] = [merged, migrations];
  }
  await assertSchema(db, model);
  return false;
}

async function runSeed(seed: number, { server, use }: Databases, counts: Counts): Promise<void> {
  const pick = randomIntegers(seed);
  const dialect = server?.dialect.name ?? "sqlite";
  const base = randomBase(pick);
  const start = (await generateMigration([], build(base).values(), "start", {}, server))!;

  // Some teams renumber a branch's migration by hand.
  const isRenumbered = seed % 5 === 0;
  const branches: Branch[] = [];
  for (const name of ["p", "q", "r"].slice(0, pick(4) === 0 ? 3 : 2)) {
    const [versions, migrations] = [[base], [start]];
    for (let left = isRenumbered || pick(3) > 0 ? 1 : 2; left > 0; left--) {
      const before = versions.at(-1)!;
      do versions.push(edit(versions.at(-1)!, base, pick, name, dialect)); while (pick(3) === 0);
      const [after, renames] = [versions.at(-1)!, renamesOf(before, versions.at(-1)!)];
      const made = await generateMigration(
        migrations,
        build(after).values(),
        name,
        renames,
        server,
      );
      const number = isRenumbered ? `000${2 + branches.length}_${name}` : made?.name;
      if (made !== undefined) migrations.push({ ...made, name: number! });
    }
    branches.push({ versions, migrations: migrations.slice(1) });
  }

  const isApart = !touch(branches.map(({ versions }) => versions));
  for (const order of ordersOf(branches)) {
    const isAllAtOnce = !isRenumbered && seed % 2 === 0;
    const isRefused = await use((db) => mergeInOrder(db, start, order, isAllAtOnce))
      .catch((cause) => {
        const texts = order.flatMap(({ migrations }) => migrations)
          .map(({ name, up }) => `-- ${name}\n${up}`);
        throw new Error(`${[start.up, ...texts].join("\n")}\n${cause.message}`, { cause });
      });
    counts.merges++;
    counts.refused += Number(isRefused);
    counts.apart += Number(isApart);
    counts.refusedApart += Number(isApart && isRefused);
  }
}

/** Among fewer merges of fresh seeds, a tenth may be refused by chance. */
const MIN_SAMPLE = 100;

async function runSeeds(databases: Databases, shortCases: number): Promise<void> {
  const counts: Counts = { merges: 0, refused: 0, apart: 0, refusedApart: 0 };
  for (const seed of drawSeeds(shortCases, { first: 0 })) {
    await runSeed(seed, databases, counts).catch((cause) => {
      throw new Error(`Seed ${seed}: ${cause.message}`, { cause });
    });
  }

  console.log(JSON.stringify(counts));
  if (!IS_SHORT_FORM && counts.apart < MIN_SAMPLE) return;
  assert(counts.apart > 0 && counts.refusedApart <= counts.apart / 10, JSON.stringify(counts));
}

/** Planning the queries of the catalog costs more than running them. */
const FAST = { jit: "off", plan_cache_mode: "force_generic_plan" };

/** Checks that migrations which follow each other are neither reported nor changed. */
async function runLine(seed: number, { server }: Databases): Promise<void> {
  const pick = randomIntegers(seed);
  const dialect = server?.dialect.name ?? "sqlite";
  let model = randomBase(pick);
  const migrations = [
    (await generateMigration([], build(model).values(), "start", {}, server))!,
  ];
  for (let step = 0; step < 10; step++) {
    const before = model;
    do model = edit(model, before, pick, `s${step}x`, dialect); while (pick(2) === 0);
    const renames = renamesOf(before, model);
    const made = await generateMigration(
      migrations,
      build(model).values(),
      "step",
      renames,
      server,
    );
    if (made !== undefined) migrations.push(made);
  }

  if (IS_SHORT_FORM) assertGreater(migrations.length, 5);
  assertEquals(await findBranches(migrations, server), undefined, `Seed ${seed}`);
  const rest = await generateMigration(migrations, build(model).values(), "rest", {}, server);
  assertEquals(rest, undefined, `Seed ${seed}`);
}

Deno.test("`findBranches()` finds none among random migrations that follow each other (seeded)", async () => {
  for (const seed of drawSeeds([0])) await runLine(seed, SQLITE);
});

postgresTest(
  "`findBranches()` finds none among such migrations on PostgreSQL (seeded)",
  async () => {
    await using db = orm.open(await cluster.createDatabase(), { maxConnections: 1 });
    for (const seed of drawSeeds([0])) await runLine(seed, onServer(db));
  },
);

const NAME =
  "`migrateUp()` merges random branches in every order, or refuses before it changes anything";

Deno.test(`${NAME} (seeded) (SQLite)`, () => runSeeds(SQLITE, 6));

postgresTest(`${NAME} (seeded) (PostgreSQL)`, async () => {
  await using db = orm.open(await cluster.createDatabase(), {
    maxConnections: 1,
    postgres: { settings: FAST },
  });
  await runSeeds(onServer(db), 2);
});

Deno.test(`${NAME} (seeded) (engine) (soak)`, async () => {
  await using db = orm.open("engine::memory:");
  await runSeeds(onServer(db), 2);
});
