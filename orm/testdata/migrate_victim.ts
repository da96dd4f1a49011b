/**
 * A program that tests kill: it migrates the SQLite file that its first argument names by the migrations in
 * the JSON file that the second names, and ends itself with SIGKILL before the statement whose number is
 * the third.
 */
import type { Driver, DriverConnection } from "../driver.ts";
import { migrateUp } from "../migrations/apply/migrate.ts";
import type { Migration } from "../migrations/migration.ts";
import { Database } from "../database.ts";
import { statementsIn } from "../sql_text/statements.ts";
import { SqliteDriver } from "../sqlite/sqlite_driver.ts";
import { denoRun } from "./deno_run.ts";

async function main(path: string, file: string, stop: string): Promise<void> {
  const inner = new SqliteDriver(path);
  let left = Number(stop);
  const countdown = () => {
    if (left-- === 0) Deno.kill(Deno.pid, "SIGKILL");
  };
  /** A connection that runs what it is given a statement at a time. */
  const counted = (connection: DriverConnection): DriverConnection => ({
    ...connection,
    execute(query, options) {
      // Dying before a read leaves what dying before the next write does.
      if (!query.text.startsWith("SELECT")) countdown();
      return connection.execute(query, options);
    },
    script(text) {
      for (const statement of statementsIn(text, "sqlite")) {
        countdown();
        connection.script(statement.text);
      }
    },
  });
  const driver: Driver = {
    dialect: inner.dialect,
    acquire: async (signal) => counted(await inner.acquire(signal)),
    execute: (query, options) => inner.execute(query, options),
    stream: (query, options) => inner.stream(query, options),
    close: () => inner.close(),
  };
  await using db = new Database(driver);
  await migrateUp(db, JSON.parse(Deno.readTextFileSync(file)), { allowLoss: true });
}

/** Runs this program; returns whether it got through before the statement with that number. */
export async function migrateAndDie(
  path: string,
  migrations: readonly Migration[],
  stop: number,
): Promise<boolean> {
  await Deno.writeTextFile(`${path}.json`, JSON.stringify(migrations));
  const [program, ...args] = denoRun(import.meta.url, import.meta);
  const { signal, success, stderr } = await new Deno.Command(program!, {
    args: [...args, path, `${path}.json`, `${stop}`],
  }).output();
  if (!success && signal !== "SIGKILL") throw new Error(new TextDecoder().decode(stderr));
  return success;
}

if (import.meta.main) await main(...Deno.args as [string, string, string]);
