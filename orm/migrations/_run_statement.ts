import type { ScriptStatement } from "../sql_text/statements.ts";
import type { DriverConnection } from "../driver.ts";
import { copyInOf } from "../postgres/pool_driver.ts";

/** Runs one statement of a script, with its data. */
export async function runStatement(
  connection: DriverConnection,
  { text, data }: ScriptStatement,
): Promise<void> {
  const copy = data === undefined ? undefined : copyInOf(connection)?.(text);
  if (copy === undefined) return await connection.script(text);
  await ReadableStream.from([data!]).pipeTo(copy.writable);
}
