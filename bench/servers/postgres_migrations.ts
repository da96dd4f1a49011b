/**
 * The cost of a project's migrations on a new `EngineServer` and on a new PostgreSQL with its default settings.
 * A folder's `.sql` files run in the order of their names on one connection, one file to a query, and any
 * error ends the program. A row gives the medians of its rounds: the processor time of each server without its
 * start, ours as a multiple of PostgreSQL's, and our peak memory.
 *
 * It needs Linux, PostgreSQL and, for Node.js, the `dist/` that `deno task pack --build` makes.
 *
 *     postgres_migrations.ts [OPTIONS] FOLDER…
 *
 *     --runtime COMMAND   `deno`, or a Node.js [default: node]
 *     --rounds COUNT      [default: 3]
 */
import { existsSync, readdirSync } from "node:fs";
import { parseArgs } from "node:util";
import { basename, fromFileUrl, join, resolve } from "@std/path";
import { formatTable } from "../../_internal/cli/table.ts";
import { parseConnectionUrl, PostgresConnection } from "../../orm/postgres/mod.ts";
import { type Server, startEngine, startPostgres } from "./postgres/servers.ts";

const CLONE = fromFileUrl(new URL("../..", import.meta.url));
const HEADER = ["project", "files", "groundwork", "PostgreSQL", "multiple", "our peak memory"];

const { values: options, positionals: folders } = parseArgs({
  args: Deno.args,
  allowPositionals: true,
  options: {
    runtime: { type: "string", default: "node" },
    rounds: { type: "string", default: "3" },
  },
});
const rounds = Number(options.rounds);

function migrationsIn(folder: string): string[] {
  const names = readdirSync(folder).filter((name) => name.endsWith(".sql"));
  if (names.length === 0) throw new Error(`${folder} has no .sql files`);
  return names.sort().map((name) => join(folder, name));
}

/** Applies the files, and returns the server's processor time for them. */
async function migrate(serverName: string, server: Server, files: string[]): Promise<number> {
  const url = `postgres://postgres@127.0.0.1:${server.port}/postgres?sslmode=disable`;
  await using connection = await PostgresConnection.connect(parseConnectionUrl(url));

  const cpuBefore = server.cpuSeconds();
  for (const file of files) {
    const sql = await Deno.readTextFile(file);
    try {
      await connection.script(sql);
    } catch (cause) {
      throw new Error(`${file} failed on ${serverName}`, { cause });
    }
  }
  return server.cpuSeconds() - cpuBefore;
}

async function measurePostgres(files: string[]): Promise<number> {
  await using server = await startPostgres();
  return await migrate("PostgreSQL", server, files);
}

async function measureEngine(files: string[]): Promise<{ seconds: number; peakBytes: number }> {
  await using server = await startEngine(CLONE, options.runtime, "servers/postgres");
  const seconds = await migrate("groundwork", server, files);
  return { seconds, peakBytes: server.peakMemoryBytes!() };
}

function median(values: number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1]!;
}

/** Returns a folder's figures. The servers take turns, so that a change in the load reaches both. */
async function compare(files: string[]): Promise<string[]> {
  const postgresRounds = [];
  const engineRounds = [];
  for (let round = 0; round < rounds; round++) {
    postgresRounds.push(await measurePostgres(files));
    engineRounds.push(await measureEngine(files));
  }

  const postgresSeconds = median(postgresRounds);
  const engineSeconds = median(engineRounds.map(({ seconds }) => seconds));
  const peakBytes = median(engineRounds.map(({ peakBytes }) => peakBytes));
  return [
    `${engineSeconds.toFixed(2)} s`,
    `${postgresSeconds.toFixed(2)} s`,
    (engineSeconds / postgresSeconds).toFixed(1),
    `${(peakBytes / 1e6).toFixed()} MB`,
  ];
}

if (folders.length === 0 || !Number.isInteger(rounds) || rounds < 1) {
  console.error("Usage: postgres_migrations.ts [--runtime COMMAND] [--rounds COUNT] FOLDER…");
  Deno.exit(2);
}
if (options.runtime !== "deno" && !existsSync(join(CLONE, "dist"))) {
  throw new Error(`${CLONE} has no dist/; run deno task pack --build there`);
}

const projects = folders.map((folder) => ({
  name: basename(resolve(folder)),
  files: migrationsIn(folder),
}));
const rows = [HEADER];
for (const { name, files } of projects) {
  rows.push([name, String(files.length), ...await compare(files)]);
}
console.log(formatTable(rows, [1, 2, 3, 4, 5]));
