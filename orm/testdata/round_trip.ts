/** Checks of the models that are written for an existing database. */
import { assertEquals } from "@std/assert";
import {
  and,
  type Database,
  eq,
  identifier,
  join,
  placeholder,
  sql,
  TABLE,
  type TableBase,
} from "../mod.ts";
import { checkSchema, introspect, modelSource } from "../migrations.ts";
import { nameOf, primaryKeyOf } from "../table.ts";

/** The source of a database's models, importing this checkout. */
export async function sourceOf(db: Database, schemas: string[] = []): Promise<string> {
  return modelSource(await introspect(db, { values: true, schemas }))
    .replace("@groundwork/std/orm", import.meta.resolve("../mod.ts"));
}

/** The tables that a source exports. */
export async function modelsIn(source: string): Promise<TableBase[]> {
  return Object.values(await import(`data:application/typescript,${encodeURIComponent(source)}`));
}

/** Every row as the database itself prints it, sorted. */
async function dump(db: Database, table: TableBase): Promise<string[]> {
  const cells = [...table[TABLE].columns.values()].map(({ name }) =>
    db.dialect.name === "sqlite" ? sql`quote(${identifier(name)})` : sql`${identifier(name)}::text`
  );
  const { rows } = await db.run(sql`SELECT ${join(cells)} FROM ${nameOf(table[TABLE])}`);
  return rows.map((row) => JSON.stringify(row)).sort();
}

async function writeBack(db: Database, table: TableBase): Promise<void> {
  const keys = primaryKeyOf(table[TABLE]);
  const stored = [...table[TABLE].columns.values()].filter(({ definition }) =>
    !definition.generated
  );
  const values = Object.fromEntries(stored.map(({ key }) => [key, placeholder(key)])) as never;
  await db.transaction(async (tx) => {
    // Triggers would stamp the rows.
    if (db.dialect.name === "postgres") {
      await tx.run(sql`SET LOCAL session_replication_role = replica`);
    }
    const rows = await tx.select().from(table).find();
    if (keys.length === 0) await tx.delete(table).all();
    const write = keys.length === 0
      ? tx.insert(table).values(values).prepare()
      : tx.update(table).set(values).where(and(...keys.map((key) => eq(key, placeholder(key.key)))))
        .prepare();
    assertEquals(await Promise.all(rows.map((row) => write.run(row))), rows.map(() => 1));
  });
}

/** Asserts that a database's models match it, and write every row back as it was; returns the row count. */
export async function roundTrip(db: Database): Promise<number> {
  const tables = await modelsIn(await sourceOf(db));
  assertEquals(await checkSchema(db, tables), { statements: [], losses: [] });
  let rows = 0;
  for (const table of tables) {
    const before = await dump(db, table);
    await writeBack(db, table);
    const after = await dump(db, table);
    for (const [at, row] of before.entries()) assertEquals(after[at], row, table[TABLE].name);
    rows += before.length;
  }
  return rows;
}
