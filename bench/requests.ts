/**
 * The cost of ordinary requests without middleware, beside hand-written SQL on `postgres`. The peer
 * is Fastify on Node.js, and Hono on Deno. Each row gets fresh processes, since one kind of request
 * can slow down the next. Needs Linux, PostgreSQL, wrk and `deno task pack`.
 *
 *     deno task script bench/requests.ts groundwork-std-VERSION.tgz [--rounds=3]
 */
import { assert, assertEquals } from "@std/assert";
import { formatTable } from "../_internal/cli/table.ts";
import { PostgresPool } from "../orm/postgres/mod.ts";
import { startPostgres } from "./servers/postgres/servers.ts";
import { inRounds, install, Program, readArguments, type Work } from "./service/_harness.ts";

const TABLES = Deno.readTextFileSync(new URL("service/shop.sql", import.meta.url));
const READING =
  '{"value":%d.25,"takenAt":"2025-01-15T10:00:00.123Z","details":{"sensor":4,"unit":"mm"}}';

const WORKS: Record<string, Work> = {
  "One prepared row": { path: "/products/7", headers: {} },
  "20 parents, two deep": { path: "/orders", headers: {} },
  "The same, prepared": { path: "/orders/prepared", headers: {} },
  "A validated insert": { path: "/readings", headers: {}, body: READING },
  "A table as HTML": { path: "/stock", headers: {} },
};

const firstAnswers = new Map<Work, unknown>();

/** Fails unless a program answers as the first one did. */
async function check(program: Program, work: Work): Promise<void> {
  const response = await program.request(work);
  const isJson = response.headers.get("content-type")!.includes("json");
  const answer = isJson ? await response.json() : await response.text();
  assert(response.ok, JSON.stringify(answer));

  if (!firstAnswers.has(work)) firstAnswers.set(work, answer);
  assertEquals(answer, firstAnswers.get(work));
}

async function measure(command: string[], work: Work): Promise<number[]> {
  await pool.script(TABLES);
  await using program = new Program(installed.folder, command);
  await check(program, work);
  return await program.measureCosts(work, database);
}

const { path, rounds } = readArguments("Name the tarball that `deno task pack` has built");
using installed = await install(path);
await using database = await startPostgres();
const url = `postgres://postgres@127.0.0.1:${database.port}/postgres`;
Deno.env.set("DATABASE_URL", url);
await using pool = new PostgresPool(url);

const runtimes = [
  { runtime: "Node.js 24", command: [installed.node], peer: "fastify" },
  { runtime: "Deno", command: [Deno.execPath(), "run", "-A"], peer: "hono" },
];
for (const { runtime, command, peer } of runtimes) {
  const commands = ["groundwork", peer].map((name) => [...command, `shop_${name}.mjs`]);

  const rows = [[runtime, "groundwork", peer, "ratio"]];
  for (const [name, work] of Object.entries(WORKS)) {
    const results = await inRounds(rounds, commands, (command) => measure(command, work));
    for (const [at, label] of [`${name}, cold, µs`, "  warm", "  in PostgreSQL"].entries()) {
      const costs = results.map((result) => result[at]!);
      const ratio = (costs[1]! / costs[0]!).toFixed(2);
      rows.push([label, ...costs.map((cost) => cost.toFixed(0)), ratio]);
    }
  }
  console.log(`${formatTable(rows)}\n`);
}
