/**
 * What a whole API costs its server: a validated insert, and a list of 20 rows with a strict response.
 * Each program of `whole_app/` is bundled by esbuild, and runs against PostgreSQL with 16 connections
 * of wrk. The cost is the CPU time of all of its threads. Needs Linux, wrk and `deno task pack`.
 *
 *     deno task script bench/whole_app.ts groundwork-std-VERSION.tgz [--rounds=3]
 */
import { join } from "@std/path";
import { NPM, run } from "../.ci/_programs.ts";
import { formatTable } from "../_internal/cli/table.ts";
import { PostgresPool } from "../orm/postgres/mod.ts";
import { runWrk, spawnSubject, type Subject } from "./load/_load.ts";
import { startPostgres } from "./servers/postgres/servers.ts";
import { cpuMicroseconds, inRounds, readArguments } from "./service/_harness.ts";

const PROGRAMS = ["groundwork", "hono", "fastify", "bare"];
const PACKAGES = [
  ...["node@24", "esbuild@0.28.2", "fastify@5.12.10", "postgres@4.4.0"],
  ...["hono@4.13.28", "@hono/node-server@2.1.13", "@hono/zod-validator@0.9.1", "zod@4.6.7"],
  ...["drizzle-orm@0.45.4", "pg@8.23.1"],
];
/** The packages in CommonJS need `require()` in a bundle that is an ES module. */
const BANNER = 'import { createRequire as requireOf } from "node:module"; ' +
  "const require = requireOf(import.meta.url);";

const LOAD = { connections: 16, seconds: 2 };
const NEW_NOTE = JSON.stringify({ title: "tea", tags: ["a", "b"] });
const ROWS = `TRUNCATE notes RESTART IDENTITY;
  INSERT INTO notes (title, tags, secret)
  SELECT 'note ' || n, '["a", "b"]', 'secret' FROM generate_series(1, 100) n`;

async function bundle(folder: string, program: string): Promise<number> {
  Deno.copyFileSync(new URL(`whole_app/${program}.mjs`, import.meta.url), join(folder, "main.mjs"));
  await run(folder, [
    ...[join(folder, "node_modules", ".bin", "esbuild"), "main.mjs", `--outfile=${program}.mjs`],
    ...["--bundle", "--minify", "--format=esm", "--platform=node", `--banner:js=${BANNER}`],
  ]);
  return Deno.statSync(join(folder, `${program}.mjs`)).size;
}

/** Fails unless a program lists what the others do. */
async function checkList({ port }: Subject): Promise<void> {
  const notes = await (await fetch(`http://127.0.0.1:${port}/notes`)).json();
  const last = JSON.stringify(notes[19]);
  if (notes.length !== 20 || last !== '{"id":20,"title":"note 20","tags":["a","b"]}') {
    throw new Error(`The list is wrong: ${JSON.stringify(notes)}`);
  }
}

async function costOfRequest({ port, pid }: Subject, json?: string): Promise<number> {
  const before = cpuMicroseconds(pid);
  const { requests } = await runWrk(`http://127.0.0.1:${port}/notes`, { ...LOAD, json });
  return (cpuMicroseconds(pid) - before) / requests;
}

/** Starts a program anew, and returns the costs of one kind of request and of its start. */
async function measureWork(
  command: string[],
  pool: PostgresPool,
  json?: string,
): Promise<number[]> {
  await pool.script(ROWS);
  const subject = await spawnSubject(command[0]!, command.slice(1));
  try {
    await checkList(subject);
    const startMs = cpuMicroseconds(subject.pid) / 1_000;

    // The first load warms it up.
    await costOfRequest(subject, json);
    return [await costOfRequest(subject, json), startMs];
  } finally {
    await subject.stop();
  }
}

async function measure(command: string[], pool: PostgresPool): Promise<number[]> {
  const [list] = await measureWork(command, pool);
  return [list!, ...await measureWork(command, pool, NEW_NOTE)];
}

function rowOf(name: string, costs: number[]): string[] {
  const [ours, hono, fastify] = costs as [number, number, number];
  const ratios = [hono / ours, fastify / ours].map((ratio) => ratio.toFixed(2));
  return [name, ...costs.map((cost) => cost.toFixed(0)), ...ratios];
}

async function compare(folder: string, pool: PostgresPool): Promise<string[][]> {
  const sizes: number[] = [];
  for (const program of PROGRAMS) sizes.push(await bundle(folder, program) / 1_000);
  const rows = [["", ...PROGRAMS, "hono / ours", "fastify / ours"], rowOf("bundle, KB", sizes)];

  const runtimes = {
    "Node.js 24": [join(folder, "node_modules", "node", "bin", "node")],
    Deno: [Deno.execPath(), "run", "-A", "--no-config", "--no-code-cache"],
  };
  for (const [runtime, command] of Object.entries(runtimes)) {
    const files = PROGRAMS.map((program) => join(folder, `${program}.mjs`));
    const results = await inRounds(rounds, files, (file) => measure([...command, file], pool));
    for (const [at, name] of ["list, µs", "insert, µs", "first response, ms"].entries()) {
      const costs = results.map((result) => result[at]!);
      rows.push(rowOf(`${runtime}: ${name}`, costs));
    }
  }
  return rows;
}

const { path, rounds } = readArguments("Name the tarball that `deno task pack` has built");

const folder = Deno.makeTempDirSync({ prefix: "groundwork-whole-app-" });
try {
  await run(folder, [NPM, "install", "--no-audit", "--prefer-offline", path, ...PACKAGES]);
  await using server = await startPostgres();
  const url = `postgres://postgres@127.0.0.1:${server.port}/postgres`;
  Deno.env.set("DATABASE_URL", url);
  Deno.env.set("NODE_ENV", "production");

  await using pool = new PostgresPool(url);
  await pool.script(
    "CREATE TABLE notes (id serial PRIMARY KEY, title text NOT NULL, tags jsonb NOT NULL, secret text)",
  );
  console.log(formatTable(await compare(folder, pool)));
} finally {
  Deno.removeSync(folder, { recursive: true });
}
