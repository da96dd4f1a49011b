/**
 * Mass changes and large values in a data folder, beside PostgreSQL. For each statement it gives the processor time of
 * all the server's threads, and the longest that another client has waited. `GROUNDWORK_ROWS` sets the size of the
 * large table; the default is a million.
 */
import { delay } from "@std/async";
import { setting } from "../../../_internal/testing/settings.ts";
import { parseConnectionUrl, PostgresConnection } from "../../../orm/postgres/mod.ts";
import { groundwork, postgres, Server, type System } from "./folder_servers.ts";

const ROWS = Number(setting("GROUNDWORK_ROWS") ?? 1_000_000);
const PARENTS = Math.ceil(ROWS / 4);
const DOCUMENTS = 300;
const POLL_MS = 25;

interface Step {
  name: string;
  /** Each is a transaction of its own. */
  statements: string[];
}

function step(name: string, ...statements: string[]): Step {
  return { name, statements };
}

function times(count: number, statement: (i: number) => string): string[] {
  return Array.from({ length: count }, (_, i) => statement(i));
}

const MASS_CHANGES = [
  step(
    "load",
    `CREATE TABLE par (id int PRIMARY KEY, name text);
    CREATE TABLE kid (id int PRIMARY KEY, par int REFERENCES par ON DELETE CASCADE, amt int, note text);
    CREATE INDEX ON kid (par)`,
    `INSERT INTO par SELECT g, 'parent ' || g FROM generate_series(1, ${PARENTS}) g`,
    `INSERT INTO kid SELECT g, 1 + g::bigint * 7919 % ${PARENTS}, g % 100, md5(g::text)
      FROM generate_series(1, ${ROWS}) g`,
  ),
  step("mass update", "UPDATE kid SET amt = amt + 1"),
  step("ALTER COLUMN TYPE", "ALTER TABLE kid ALTER amt TYPE bigint"),
  step("cascading delete", "DELETE FROM par WHERE id % 2 = 0"),
  step("ADD and DROP COLUMN", "ALTER TABLE kid ADD late int DEFAULT 1, DROP note"),
];

const LARGE_VALUES = [
  step(
    "load of 1 MiB values",
    "CREATE TABLE doc (id int PRIMARY KEY, hits int, title text, body text)",
    `INSERT INTO doc SELECT g, 0, 'title ' || g, g || body FROM generate_series(1, ${DOCUMENTS}) g,
      (SELECT string_agg(md5(n::text), '') body FROM generate_series(1, 32768) n) s`,
  ),
  step("update beside all of them", "UPDATE doc SET hits = hits + 1"),
  step(
    "200 updates beside one",
    ...times(200, () => "UPDATE doc SET hits = hits + 1 WHERE id = 7"),
  ),
  step(
    "500 reads of another column",
    ...times(500, (i) => `SELECT title FROM doc WHERE id = ${1 + i % DOCUMENTS}`),
  ),
];

function connect({ url }: Server): Promise<PostgresConnection> {
  return PostgresConnection.connect(parseConnectionUrl(url));
}

/** Runs the statements, and returns the longest wait of another client in milliseconds. */
async function runWatched(server: Server, { statements }: Step): Promise<number> {
  await using connection = await connect(server);
  await using other = await connect(server);
  let isDone = false;
  const work = (async () => {
    for (const statement of statements.flatMap((text) => text.split(";"))) {
      await connection.query(statement);
    }
  })().finally(() => isDone = true);

  let longestMs = 0;
  while (!isDone) {
    const startMs = performance.now();
    await other.query("SELECT 1");
    longestMs = Math.max(longestMs, performance.now() - startMs);
    await Promise.race([work, delay(POLL_MS)]);
  }
  await work;
  return longestMs;
}

/** Runs the steps in a new folder, and yields a line for each. */
async function* measure(label: string, system: System, steps: Step[]): AsyncIterable<string> {
  const folder = await Deno.makeTempDir();
  try {
    await using server = new Server(await system(folder));
    await server.query("SELECT 1");
    for (const step of steps) {
      const before = server.processorSeconds();
      const waitMs = await runWatched(server, step);
      // PostgreSQL counts the time of a session's process once that has ended.
      await delay(200);
      const seconds = server.processorSeconds() - before;
      const memory = system === groundwork ? `, peak ${server.memoryMb("VmHWM").toFixed()} MB` : "";
      yield `${label}, ${step.name}: ${seconds.toFixed(2)} s, wait ${waitMs.toFixed()} ms${memory}`;
    }
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

/** Lines with the figures. */
export async function* changeFigures(): AsyncIterable<string> {
  for (const steps of [LARGE_VALUES, MASS_CHANGES]) {
    yield* measure("groundwork", groundwork, steps);
    yield* measure("PostgreSQL", postgres, steps);
  }
}
