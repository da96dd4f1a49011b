/** The databases and first-start scripts of the PostgreSQL service. */
import { Engine } from "../../../orm/engine/mod.ts";
import { type Script, scriptError } from "../../stack/first_start.ts";
import { partsOf, placeOf, type ScriptPart } from "./_script.ts";
import { connectTo, FIRST_DATABASE, listDatabases } from "./_session.ts";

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
    await using session = await connectTo(engine, databases[0] ?? FIRST_DATABASE, 0);
    let part: ScriptPart | undefined;
    try {
      for (part of partsOf(text)) {
        if (part.data === undefined) await session.script(part.sql);
        else await ReadableStream.from([part.data]).pipeTo(session.copyIn(part.sql).writable);
      }
      part = undefined;
      if (session.transactionStatus !== "idle") {
        throw new Error("it begins a transaction and does not commit it");
      }
    } catch (error) {
      throw scriptError(placeOf(path, part, error), error);
    }
  }
}
