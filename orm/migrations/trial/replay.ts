/**
 * Replays migrations away from the live database, under their real names: in a new SQL engine, or in a
 * shadow database, where everything is rolled back.
 *
 * @module
 */
import { objectsNamedIn } from "./_outside_objects.ts";
import type { OutsideTables } from "./outside_tables.ts";
import { masked, type ObjectName } from "../text/postgres_names.ts";
import { PostgresTrial } from "./postgres_trial.ts";
import { runStatement, transactionControlOf } from "../text/statements.ts";
import { withServerCatalogs } from "./_server_catalogs.ts";
import { NO_TRANSACTION, read } from "../schema_diff.ts";
import { EngineDriver, openEngine } from "../../postgres/engine_driver.ts";
import { quote } from "../../sql_text/sql_tokens.ts";
import { type ScriptStatement, statementsIn } from "../../sql_text/statements.ts";
import type { Database } from "../../database.ts";
import type { DriverConnection } from "../../driver.ts";
import { DatabaseError } from "../../errors.ts";
import type { Engine, EngineIdentity } from "../../../_internal/sql_engine.ts";

/** The engine cannot stand in for the server. This is not a fault of the migration. */
export class EngineLimit extends Error {
  override readonly name = "EngineLimit";
}

/** The engine cannot be loaded, or does not start on this runtime. */
export class EngineUnavailable extends EngineLimit {}

/** The versions of PostgreSQL that the engine imitates. */
const ENGINE_VERSIONS = { oldest: 13, newest: 18 } as const;
/** How long a chain of outside objects may be, each of which the one before it needs. */
const MAX_COPY_DEPTH = 8;

/** Statements that make no table, and that act beyond the database or cannot run in a transaction. */
const NEVER_RUN = new RegExp(
  String.raw`^(?:(?:CREATE|ALTER|DROP)\s+(?:DATABASE|TABLESPACE|SUBSCRIPTION|SYSTEM)|VACUUM|` +
    String.raw`REINDEX|CLUSTER|DISCARD|CHECKPOINT|SET\s+TRANSACTION|PREPARE\s+TRANSACTION|` +
    String.raw`(?:COMMIT|ROLLBACK)\s+PREPARED|COPY\b(?![^]*\bFROM\s+STDIN\b))\b`,
  "i",
);
/** Statements whose failure leaves the schema as their success would. */
const SHAPES_NOTHING = new RegExp(
  String.raw`^(?:SELECT|WITH|INSERT|UPDATE|DELETE|MERGE|COPY|TRUNCATE|REFRESH|ANALY[SZ]E|LOCK|` +
    String.raw`NOTIFY|SET|RESET|GRANT|REVOKE|REASSIGN|COMMENT|SECURITY\s+LABEL|` +
    String
      .raw`ALTER\s+DEFAULT\s+PRIVILEGES|(?:CREATE|ALTER|DROP)\s+(?:ROLE|USER|GROUP|PUBLICATION))\b`,
  "i",
);
/** The extensions that connect to other databases, even from the engine. */
const CONNECTS = /\b(?:dblink|postgres_fdw)/i;
/** Expressions that the engine prints in another form than PostgreSQL, so that they would not compare. */
const PRINTED_OTHERWISE =
  /\bNOT\s+BETWEEN\b|\bBETWEEN\s+SYMMETRIC\b|\bINTERVAL\s*'+\s*(?:YEAR|MONTH|DAY|HOUR|MINUTE|SECOND)\b/i;

/** The SQLSTATEs of a missing table, schema, function, and other object such as a type or a role. */
const MISSING = new Set(["42P01", "3F000", "42883", "42704", "22023"]);
/** The SQLSTATEs of a missing table and column, by which a change of rows conflicts with a branch. */
const MISSING_DATA = new Set(["42P01", "42703"]);
/** The SQLSTATEs of a statement that does not fit the schema, on any server. */
const MISFITS = new Set([...MISSING_DATA, "42701", "42P07", "42710", "42830", "42P16", "2BP01"]);

/** The facts that a replay takes from all migrations, even if it runs only some. */
export interface History {
  /** Such a table is never copied, since a trial must notice that it is missing. */
  readonly created: readonly ObjectName[];
  readonly outside: OutsideTables;
  /** The roles that they create. A model's policy may name one before the server has it. */
  readonly roles: readonly string[];
}

/** The facts that a replay takes from the live database. */
interface Surroundings extends History {
  readonly live: DriverConnection;
  /** The schemas of the search path, the connection's own first. */
  readonly path: readonly string[];
}

class Replay extends PostgresTrial {
  readonly #surroundings: Surroundings;
  /** Whether it may commit. In a shadow database, all of it is one transaction. */
  readonly #isEngine: boolean;
  #isInTransaction: boolean;

  constructor(connection: DriverConnection, surroundings: Surroundings, isEngine: boolean) {
    super(connection, surroundings.outside);
    this.#surroundings = surroundings;
    this.#isEngine = isEngine;
    this.#isInTransaction = !isEngine;
  }

  /** Gives the session the live one's search path, and marks what is there already as outside. */
  async start(): Promise<void> {
    for (const schema of this.#surroundings.path) {
      const query = "SELECT 1 FROM pg_namespace WHERE nspname = $1";
      const isThere = (await read(this.connection, query, schema)).length > 0;
      if (!isThere) await this.connection.script(`CREATE SCHEMA ${quote(schema)}`);
      this.copies.add(`schema ${schema}`);
    }
    await this.#resetSession();
    if (this.#isEngine) return;

    const { tables, types } = await this.describe();
    const own = [...tables.values()].find(({ schema }) => schema === undefined);
    if (own !== undefined) {
      throw new ShadowRefusal(`it has the table ${own.name}; give an empty database`);
    }
    for (const key of [...tables.keys(), ...types!.keys()]) this.copies.add(key);
  }

  protected override async schemas(): Promise<string[]> {
    const query = `SELECT nspname::text FROM pg_namespace
      WHERE nspname <> 'information_schema' AND left(nspname, 3) <> 'pg_'`;
    return (await read(this.connection, query)).flat() as string[];
  }

  override async script(text: string): Promise<void> {
    const statements = statementsIn(text, "postgres");
    if (!NO_TRANSACTION.test(text)) await this.#control("BEGIN");
    for (const statement of statements) {
      const control = transactionControlOf(statement.text);
      if (control === undefined) await this.#runGuarded(statement);
      else if (control.verb !== "BEGIN" || !this.#isInTransaction) {
        await this.#control(control.verb);
        if (control.chains) await this.#control("BEGIN");
      }
    }
    await this.#control("COMMIT");
    await this.#resetSession();
  }

  async #control(verb: "BEGIN" | "COMMIT" | "ROLLBACK"): Promise<void> {
    if (this.#isEngine) {
      await this.connection.script(verb);
      this.#isInTransaction = verb === "BEGIN";
    } else if (verb === "ROLLBACK") await this.connection.script("ROLLBACK TO _begun");
    else await this.connection.script("SAVEPOINT _begun");
  }

  async #resetSession(): Promise<void> {
    const path = this.#surroundings.path.map(quote).join(", ");
    await this.connection.script(
      `RESET ROLE; SET search_path = ${path}; SET check_function_bodies = off`,
    );
  }

  /** Runs a statement, and returns its error. The transaction stays usable. */
  async #attempt(statement: ScriptStatement): Promise<DatabaseError | undefined> {
    // Releasing this savepoint would also release those that the statement makes.
    if (this.#isInTransaction) await this.connection.script("SAVEPOINT _attempt");
    try {
      await runStatement(this.connection, statement);
      return undefined;
    } catch (error) {
      if (!(error instanceof DatabaseError) || error.code === "connection") throw error;
      if (this.#isInTransaction) await this.connection.script("ROLLBACK TO _attempt");
      return error;
    }
  }

  async #runGuarded(statement: ScriptStatement): Promise<void> {
    if (!this.#isEngine || !/^DO\b/i.test(statement.text)) return await this.#run(statement, 0);
    const run = (text: string) => this.#run({ text }, 0);
    await withServerCatalogs(this.#surroundings.live, this.connection, statement.text, run);
  }

  async #run(given: ScriptStatement, depth: number): Promise<void> {
    const code = masked(given.text);
    if (NEVER_RUN.test(code)) return;
    if (this.#isEngine && /^(?:CREATE|ALTER)\b/i.test(code) && PRINTED_OTHERWISE.test(code)) {
      throw new EngineLimit("The engine prints an expression in its own way");
    }
    // Installing such an extension connects to nothing.
    if (CONNECTS.test(given.text) && !/^CREATE\s+EXTENSION\b/i.test(code)) {
      if (this.#isEngine) throw new EngineLimit("The migrations connect to other databases");
      if (!/^(?:CREATE|ALTER|DROP)\b/i.test(code)) return;
    }

    let text = given.text.replace(/^CREATE\s+EXTENSION\s+(?!IF\b)/i, "$&IF NOT EXISTS ");
    // A block that commits in batches has no rows to work on here.
    if (!this.#isEngine) text = text.replaceAll(/(?<=\s|;)COMMIT\s*;/gi, "NULL;");

    let error: DatabaseError | undefined;
    do {
      if (this.movesCopy(text)) return;
      error = await this.#attempt({ ...given, text });
    } while (
      error !== undefined && depth < MAX_COPY_DEPTH && await this.#copyMissing(error, depth)
    );
    if (error === undefined || this.isOutdated(text, error)) return;

    const state = error.sqlState ?? "";
    if (SHAPES_NOTHING.test(code) && !MISSING_DATA.has(state)) return;
    if (this.#isEngine && !MISFITS.has(state)) throw new EngineLimit(error.message);
    throw error;
  }

  /** Copies the outside objects that a statement has missed. Returns whether there were any. */
  async #copyMissing(error: DatabaseError, depth: number): Promise<boolean> {
    if (!MISSING.has(error.sqlState ?? "")) return false;
    const { live, path, created, roles } = this.#surroundings;
    const own = created.filter(({ name }) => !this.outside.altered.has(name));

    let hasCopied = false;
    const pending = roles.filter((name) => error.message.includes(`"${name}"`))
      .map((name) => ({
        schema: null,
        name,
        key: `role ${name}`,
        sql: `CREATE ROLE ${quote(name)}`,
      }));
    const objects = await objectsNamedIn(live, error.message);
    for (const { schema, name, key, sql } of objects.length > 0 ? objects : pending) {
      const isOwn = sql.startsWith("CREATE TABLE") &&
        own.some((one) => one.name === name && (one.schema ?? path[0]) === schema);
      if (isOwn || this.copies.has(key)) continue;
      this.copies.add(key);
      await this.#run({ text: sql }, depth + 1);
      hasCopied = true;
    }
    return hasCopied;
  }
}

/** The database that was named as the shadow cannot be one. No trial may take this for a conflict. */
export class ShadowRefusal extends Error {}

const SESSION = `SELECT current_setting('server_version_num')::int / 10000, current_user::text,
  current_database()::text, to_json(current_schemas(false))::text,
  extract(epoch FROM pg_postmaster_start_time())::text`;

async function sessionOf(connection: DriverConnection) {
  const [[version, user, database, schemas, startedAt]] = await read(connection, SESSION) as [
    [number, string, string, string, string],
  ];
  const path: string[] = JSON.parse(schemas);
  return { version, user, database, startedAt, path: path.length > 0 ? path : ["public"] };
}

/** The empty engine of the last trial. It is in memory and has no session, so nothing needs closing. */
let empty: { key: string; engine: Promise<Engine> } | undefined;

/** Makes an empty engine. Forks share their plans, so that reading the catalog takes a tenth as long. */
async function forkEmpty(identity: EngineIdentity): Promise<Engine> {
  const key = JSON.stringify(identity);
  if (empty?.key !== key) empty = { key, engine: openEngine(undefined, identity) };
  return (await empty.engine).fork();
}

/**
 * Runs a function on a new engine that resembles the live database. That one is only read.
 *
 * @throws {EngineLimit} If the engine is unavailable, or lacks something that a script needs.
 */
export async function replayInEngine<T>(
  live: DriverConnection,
  history: History,
  run: (trial: DriverConnection) => Promise<T>,
): Promise<T> {
  const { version, user, database, path } = await sessionOf(live);
  const { oldest, newest } = ENGINE_VERSIONS;
  const identity = { version: Math.min(Math.max(version, oldest), newest), user, database };
  const driver = new EngineDriver("engine::memory:", { user, database }, () => forkEmpty(identity));
  let connection: DriverConnection | undefined;
  try {
    connection = await driver.acquire().catch((cause) => {
      throw new EngineUnavailable(cause.message, { cause });
    });
    const replay = new Replay(connection, { live, path, ...history }, true);
    await replay.start();
    return await run(replay);
  } finally {
    connection?.release();
    await driver.close();
  }
}

/**
 * Runs a function in a transaction of the shadow database, which is rolled back.
 *
 * @throws {ShadowRefusal} If it is the live database, or has tables.
 */
export async function replayInShadow<T>(
  live: DriverConnection,
  shadow: Database,
  history: History,
  run: (trial: DriverConnection) => Promise<T>,
): Promise<T> {
  if (shadow.dialect.name !== "postgres") throw new ShadowRefusal("it is not PostgreSQL");
  const { database, startedAt, path } = await sessionOf(live);
  const connection = await shadow.reserve().catch((cause) => {
    throw new ShadowRefusal(cause.message, { cause });
  });
  try {
    const there = await sessionOf(connection);
    if (there.database === database && there.startedAt === startedAt) {
      throw new ShadowRefusal("it is the database itself");
    }

    await connection.script("BEGIN");
    try {
      const replay = new Replay(connection, { live, path, ...history }, false);
      await replay.start();
      return await run(replay);
    } finally {
      await connection.script("ROLLBACK");
    }
  } finally {
    connection.release();
  }
}
