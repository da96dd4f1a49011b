/** The databases and first-start scripts of the PostgreSQL service. */
import { Engine } from "../orm/engine/mod.ts";
import { PostgresError } from "../orm/postgres/mod.ts";
import { type Script, scriptError } from "./_first_start.ts";
import { connectTo, FIRST_DATABASE, listDatabases } from "./_sql_session.ts";

/** PostgreSQL would cut a longer name, which then is never found. */
const MAX_NAME_BYTES = 63;

/** Creates those of the databases that do not exist. */
export async function createDatabases(engine: Engine, names: readonly string[]): Promise<void> {
  if (names.length === 0) return;
  await using session = engine.session();
  for (const name of new Set(names).difference(new Set(await listDatabases(engine)))) {
    if (name === "" || new TextEncoder().encode(name).length > MAX_NAME_BYTES) {
      throw new Error(`the database name "${name}" must have 1 to ${MAX_NAME_BYTES} bytes`);
    }
    await session.query(`CREATE DATABASE "${name.replaceAll('"', '""')}"`);
  }
}

/** Creates the databases in a new folder, and runs each script in the first, in a new session. */
export async function fillEngine(
  folder: string,
  databases: readonly string[],
  scripts: readonly Script[],
): Promise<void> {
  await using engine = await Engine.open(folder);
  await createDatabases(engine, databases);
  for (const { path, text } of scripts) {
    await using session = await connectTo(engine, databases[0] ?? FIRST_DATABASE);
    try {
      await session.script(text);
      if (session.transactionStatus !== "idle") {
        throw new Error("it begins a transaction and does not commit it");
      }
    } catch (error) {
      throw scriptError(placeOf(path, text, error), error);
    }
  }
}

function placeOf(path: string, text: string, error: unknown): string {
  const position = error instanceof PostgresError ? Number(error.fields.position) : NaN;
  if (!(position > 0)) return path;
  return `${path}:${[...text].slice(0, position - 1).filter((char) => char === "\n").length + 1}`;
}
