/** A program that uses the features which start a source file by its path, or load it late. */
import "../../servers/postgres/mod.ts";
import { open, runInProcess, sql, sqlite } from "../mod.ts";

const path = Deno.args[0]!;
const db = sqlite(path, { workers: 2 });
console.log(JSON.stringify(await db.query(sql`SELECT 1 AS n`)));
await db.close();
await runInProcess(path, "SELECT 1").catch((error) => console.log(error.message));

await using engine = open("engine::memory:");
console.log(JSON.stringify(await engine.query(sql`SELECT 2 AS engine`)));
