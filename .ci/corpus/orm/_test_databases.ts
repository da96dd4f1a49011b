// @ts-nocheck: the same programs run on the tables of two dialects
/** Runs each program on fresh tables, on SQLite and on PostgreSQL. */
import { DatabaseSync } from "node:sqlite";
import { isDeepStrictEqual } from "node:util";
import pg from "npm:pg@8.16.3";
import { open } from "../../../orm/mod.ts";
import type { Case, Difference } from "../case.ts";
import { connectToPostgres, connectToSqlite } from "./_test_peers.ts";
import { createDatabase } from "./_test_postgres.ts";
import { likes, posts, products, ROWS, users } from "./_test_tables.ts";

type DatabaseName = "SQLite" | "PostgreSQL";

/**
 * A case whose programs take a database: ours, Kysely's, or Drizzle's as `db` beside its tables.
 * In a result, a row with a single field stands for that field's value.
 */
interface DatabaseCase extends Omit<Case, "theirs" | "ours"> {
  theirs: (peer: unknown) => unknown;
  ours?: (db: unknown) => unknown;
  /** The database, if the task has a meaning on only one. */
  only?: DatabaseName;
  /** A difference that PostgreSQL does not have. */
  onSqlite?: Difference;
}

const EMPTY_SCHEMA = "DROP SCHEMA public CASCADE; CREATE SCHEMA public";

let urls: { theirs: string; ours: string };

export async function setUp(): Promise<AsyncDisposable> {
  urls ??= { theirs: await createDatabase(), ours: await createDatabase() };
  return new AsyncDisposableStack();
}

async function runTheirs(name: DatabaseName, { peer, theirs }: DatabaseCase) {
  if (name === "SQLite") {
    using database = new DatabaseSync(":memory:");
    return await theirs((await connectToSqlite(database))[peer]);
  }

  // Counts are numbers, as on SQLite.
  const types = new pg.TypeOverrides();
  types.setTypeParser(pg.types.builtins.INT8, Number);
  const pool = new pg.Pool({ connectionString: urls.theirs, types });
  try {
    await pool.query(EMPTY_SCHEMA);
    return await theirs((await connectToPostgres(pool))[peer]);
  } finally {
    await pool.end();
  }
}

async function runOurs(name: DatabaseName, { ours }: DatabaseCase) {
  await using db = open(name === "SQLite" ? "sqlite::memory:" : urls.ours);
  if (name === "PostgreSQL") await db.script(EMPTY_SCHEMA);

  const tables = { users, posts, likes, products };
  await db.createTables(...Object.values(tables));
  for (const [key, rows] of Object.entries(ROWS)) await db.insert(tables[key]).values(rows).run();
  return await ours(db);
}

/** Replaces each row that has a single field by the field's value. */
function simplify(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(simplify);
  if (typeof value !== "object" || value === null || value instanceof Date) return value;

  const fields = Object.entries(value).map(([key, field]) => [key, simplify(field)]);
  return fields.length === 1 ? fields[0][1] : Object.fromEntries(fields);
}

/** Gives the outcome that the databases share. If they disagree, it returns both, to fail the case. */
async function runOnEach(names: DatabaseName[], run: (name: DatabaseName) => Promise<unknown>) {
  const outcomes = await Promise.allSettled(names.map((name) => run(name).then(simplify)));
  const [first] = outcomes;

  // The databases word their errors differently, so only the codes are compared.
  const isShared = outcomes.every(({ status, value, reason }) =>
    status === first.status && isDeepStrictEqual(value, first.value) &&
    reason?.code === first.reason?.code
  );
  if (!isShared) return Object.fromEntries(names.map((name, index) => [name, outcomes[index]]));

  if (first.status === "rejected") throw first.reason;
  return first.value;
}

function bindCase(item: DatabaseCase, names: DatabaseName[], difference = item.difference): Case {
  return {
    task: names.length === 1 ? `${item.task}, on ${names[0]}` : item.task,
    peer: item.peer,
    theirs: () => runOnEach(names, (name) => runTheirs(name, item)),
    ours: item.ours && (() => runOnEach(names, (name) => runOurs(name, item))),
    result: item.result,
    difference,
  };
}

/** Makes one case that runs on both databases, or a case for each where SQLite differs. */
export function onDatabases(items: DatabaseCase[]): Case[] {
  return items.flatMap((item) => {
    if (item.only !== undefined) return [bindCase(item, [item.only])];
    if (item.onSqlite === undefined) return [bindCase(item, ["SQLite", "PostgreSQL"])];
    return [bindCase(item, ["SQLite"], item.onSqlite), bindCase(item, ["PostgreSQL"])];
  });
}
