/**
 * Random queries, changes and transactions on tables with versions, soft deletes and update hooks,
 * against a plain model.
 */
import { assertArrayIncludes, assertEquals, assertGreater } from "@std/assert";
import "../../servers/postgres/mod.ts"; // Without it, the engine needs --allow-read.
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { type Database, DatabaseError, open, type Session } from "../mod.ts";
import { databaseTest } from "../testdata/databases.ts";
import { CHANGES } from "../testdata/model_changes.ts";
import { QUERIES } from "../testdata/model_queries.ts";
import { clock, DELETED, Generator, keyOf, Model, TABLES } from "../testdata/model_tables.ts";

const OPERATIONS_PER_SEED = 250;
const ROLLBACK = new Error("Rolled back on purpose");

/** Brings a result into the model's form. */
function plain(value: unknown): unknown {
  if (value instanceof Date) return DELETED;
  if (Array.isArray(value)) return value.map(plain);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, part]) => [key, plain(part)]));
}

const sorted = (rows: unknown) => (plain(rows) as unknown[]).map(keyOf).sort();

/** One sequence of operations. */
class Sequence {
  readonly #model = new Model();
  readonly #random: Generator;
  /** The kind of the running operation. */
  kind = "";
  /** The queries that had rows, and the changes that affected some. */
  readonly withRows = { queries: 0, changes: 0 };

  constructor(seed: number) {
    this.#random = new Generator(randomIntegers(seed));
  }

  /** Runs an operation; `depth` is the number of open transactions. */
  async step(db: Session, depth = 0): Promise<void> {
    if (depth < 2 && this.#random.oneIn(15)) await this.#transaction(db, depth);
    else if (this.#random.oneIn(2)) await this.#query(db);
    else await this.#change(db, depth);
  }

  async #query(db: Session): Promise<void> {
    this.kind = this.#random.oneOf(Object.keys(QUERIES));
    const { actual, expected, unordered } = QUERIES[this.kind]!(db, this.#model, this.#random);
    if (unordered) assertEquals(sorted(await actual), sorted(expected));
    else assertEquals(plain(await actual), expected);
    if (Array.isArray(expected) && expected.length > 0) this.withRows.queries++;
  }

  async #change(db: Session, depth: number): Promise<void> {
    const [model, random] = [this.#model, this.#random];
    const t = random.oneOf(TABLES);
    const restore = model.savepoint();
    let codes: string[] = [];
    const run = async (session: Session) => {
      this.kind = random.oneOf([...Object.keys(CHANGES), "upsert", "update"]);
      const { statement, rows, isStale } = CHANGES[this.kind]!(session, model, random, t);
      codes = isStale ? ["stale"] : model.violations(t);
      if (random.oneIn(2)) assertEquals(await statement.run(), rows.length);
      else assertEquals(sorted(await statement.returning().find()), sorted(rows));
      assertEquals(codes, [], "The statement must fail");
      if (rows.length > 0) this.withRows.changes++;
    };
    try {
      // On PostgreSQL an error ends the transaction, unless a savepoint contains it.
      await (depth > 0 ? db.transaction(run) : run(db));
    } catch (error) {
      if (!(error instanceof DatabaseError) || codes.length === 0) throw error;
      assertArrayIncludes(codes, [error.code]);
      restore();
    }
    await this.compare(db, [t]);
  }

  async #transaction(db: Session, depth: number): Promise<void> {
    const restore = this.#model.savepoint();
    try {
      await db.transaction(async (tx) => {
        for (let left = this.#random.below(5); left > 0; left--) await this.step(tx, depth + 1);
        if (this.#random.oneIn(2)) throw ROLLBACK;
      });
    } catch (error) {
      if (error !== ROLLBACK) throw error;
      restore();
    }
    this.kind = "transaction";
    await this.compare(db);
  }

  /** Compares whole tables, soft-deleted rows included. */
  async compare(db: Session, tables = TABLES): Promise<void> {
    for (const t of tables) {
      const rows = await db.select().from(t).withDeleted().orderBy(t.id).find();
      assertEquals(plain(rows), this.#model.all(t));
    }
  }
}

async function check(db: Database, operations = OPERATIONS_PER_SEED): Promise<void> {
  await db.createTables(...TABLES);
  for (const t of TABLES) {
    db.hook("before", "update", t, ({ values }) => void (values[0]!.hooked = clock.tick));
  }
  for (const seed of drawSeeds(1)) {
    for (const t of TABLES) await db.delete(t).hard().all();
    const sequence = new Sequence(seed);
    try {
      for (clock.tick = 1; clock.tick <= operations; clock.tick++) await sequence.step(db);
      await sequence.compare(db);
    } catch (cause) {
      throw new Error(`Seed ${seed}, operation ${clock.tick} (${sequence.kind})`, { cause });
    }

    const { queries, changes } = sequence.withRows;
    if (IS_SHORT_FORM) assertGreater(Math.min(queries, changes), operations / 20);
  }
}

databaseTest("random operations agree with a plain model (seeded)", check, { onEngine: false });

Deno.test("random operations agree with a plain model (seeded) (the SQL engine)", async () => {
  await using db = open("engine::memory:");
  await check(db, IS_SOAK ? OPERATIONS_PER_SEED : 60);
});
