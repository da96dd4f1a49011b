/**
 * The cost of a service with middleware, beside Fastify with plain SQL and Hono with Drizzle.
 * The programs of `service/` run unbundled, against PostgreSQL, in fresh processes for each kind of
 * request. Needs Linux, wrk and `deno task pack`.
 *
 *     deno task script bench/service.ts groundwork-std-VERSION.tgz [--rounds=3]
 */
import { assert, assertEquals } from "@std/assert";
import { formatTable } from "../_internal/cli/table.ts";
import { PostgresPool } from "../orm/postgres/mod.ts";
import {
  inRounds,
  install,
  Program,
  readArguments,
  userHeaders,
  type Work,
} from "./service/_harness.ts";
import { startPostgres } from "./servers/postgres/servers.ts";

const PROGRAMS = ["groundwork", "fastify", "hono"];
const TABLES = Deno.readTextFileSync(new URL("service/tables.sql", import.meta.url));
const SENT_HEADERS = ["x-request-id", "access-control-allow-origin", "x-frame-options", "etag"];

const headers = await userHeaders();
const ROW = { name: "A row", path: "/posts/7", headers };
const FEED = { name: "The feed", path: "/feed", headers };
const WRITE = { name: "A write", path: "/comments", headers, body: '{"postId":%d,"body":"Hi"}' };
const WORKS = [ROW, FEED, WRITE];
const COSTS = [
  ...WORKS.flatMap(({ name }) =>
    [", cold", ", warm", " in PostgreSQL"].map((where) => `${name}${where}, µs`)
  ),
  "The first response, ms",
  "Peak memory, MB",
];

interface Measurement {
  /** In the cold server, in the warm one, and in PostgreSQL. */
  costs: number[];
  startMs: number;
  peakMegabytes: number;
}

/** Fails unless a program does all that the others do. */
async function check(program: Program): Promise<void> {
  const response = await program.request(FEED);
  for (const name of SENT_HEADERS) assert(response.headers.has(name), name);
  assertEquals((await response.json()).slice(19), [{
    id: 20,
    title: "Post 20",
    author: { id: 21, name: "User 21" },
    comments: [58, 59, 60].map((id) => ({ id, body: `Comment ${id}` })),
  }]);

  assertEquals(await (await program.request(WRITE)).json(), { id: 3_001, body: "Hi" });
  assertEquals((await program.request({ ...ROW, headers: {} })).status, 401);
}

/** Starts a program anew for one kind of request. */
async function measureWork(command: string[], work: Work): Promise<Measurement> {
  await pool.script(TABLES);
  await using program = new Program(installed.folder, command);
  assertEquals(await (await program.request(ROW)).json(), { id: 7, title: "Post 7" });
  const startMs = program.cpuMicroseconds / 1_000;

  await check(program);
  const costs = await program.measureCosts(work, database);
  return { costs, startMs, peakMegabytes: program.peakMegabytes };
}

/** Returns a program's {@linkcode COSTS}. */
async function measure(command: string[]): Promise<number[]> {
  const results: Measurement[] = [];
  for (const work of WORKS) results.push(await measureWork(command, work));

  return [
    ...results.flatMap(({ costs }) => costs),
    results[0]!.startMs,
    Math.max(...results.map(({ peakMegabytes }) => peakMegabytes)),
  ];
}

const { path, rounds } = readArguments("Name the tarball that `deno task pack` has built");
using installed = await install(path);
await using database = await startPostgres();
const url = `postgres://postgres@127.0.0.1:${database.port}/postgres`;
Deno.env.set("DATABASE_URL", url);
await using pool = new PostgresPool(url);

const runtimes = { "Node.js 24": [installed.node], Deno: [Deno.execPath(), "run", "-A"] };
for (const [runtime, command] of Object.entries(runtimes)) {
  const results = await inRounds(rounds, PROGRAMS, (name) => measure([...command, `${name}.mjs`]));
  const rows = COSTS.map((name, at) => {
    const costs = results.map((result) => result[at]!);
    return [name, ...costs.map((cost) => cost.toFixed(0)), (costs[1]! / costs[0]!).toFixed(2)];
  });
  console.log(`${formatTable([[runtime, ...PROGRAMS, "fastify / ours"], ...rows])}\n`);
}
