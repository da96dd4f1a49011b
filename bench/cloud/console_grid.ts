/**
 * The console's data grid on a table of a million rows, in PostgreSQL and SQLite, and its tree on a million keys: the time until a whole
 * response has arrived, the first time and as the median of seven, and the mean CPU time of all threads.
 *
 *     deno task script bench/cloud/console_grid.ts
 */
import process from "node:process";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { loadServices, Stack } from "../../cloud/mod.ts";

const [ROWS, PART] = [1_000_000, 50_000];
const KEYS_AT_ONCE = 5_000;

using folder = temporaryFolder();
const services = await loadServices({
  postgres: { port: 0 },
  redis: { port: 0 },
  sqlite: {},
  console: { port: 0 },
});
await using stack = new Stack(services, { dataDir: folder.path });
await stack.start();
const { url } = services.at(-1)!.endpoints[0]!;

async function request(path: string, form?: Record<string, string>): Promise<string> {
  const init = form && { method: "POST", body: new URLSearchParams(form) };
  const text = await (await fetch(url + path, { ...init, redirect: "manual" })).text();
  if (/id="(?:error|grid-problem)"|"problem":/.test(text)) {
    throw new Error(`${path} has failed:\n${text}`);
  }
  return text;
}

async function time(name: string, run: (round: number) => Promise<unknown>): Promise<void> {
  const times: number[] = [];
  const start = process.cpuUsage();
  for (let round = 0; round < 7; round++) {
    const startMs = performance.now();
    await run(round);
    times.push(Math.round(performance.now() - startMs));
  }
  const { user, system } = process.cpuUsage(start);
  const cpu = `CPU ${Math.round((user + system) / 7_000)} ms`;
  console.log(`${name}: first ${times[0]} ms, median ${times.sort((a, b) => a - b)[3]} ms, ${cpu}`);
}

for (const page of ["sql", "orm"]) {
  // In a tab's session, since that has no time limit. It is renewed as a tab renews it.
  const { id } = JSON.parse(await request(`${page}/session?do=open`, {}));
  const renewal = setInterval(() => request(`${page}/session?do=renew&id=${id}`, {}), 2_000);
  const run = (statement: string) => request(page, { statement, session: id });
  await run("CREATE TABLE big (id integer PRIMARY KEY, name text, score integer)");
  await run("CREATE INDEX big_score ON big (score)");
  for (let first = 1; first <= ROWS; first += PART) {
    await run(`INSERT INTO big WITH RECURSIVE c (n) AS
      (SELECT ${first} UNION ALL SELECT n + 1 FROM c WHERE n < ${first + PART - 1})
      SELECT n, 'Name ' || n, n * 997 % 100003 FROM c`);
  }
  clearInterval(renewal);

  await time(`/${page}, first page`, () => request(`${page}?table=big`));
  await time(`/${page}, sorted by an index`, () => request(`${page}?table=big&sort=score&desc=`));
  await time(`/${page}, the count`, () => request(`${page}/count?table=big`));
  await time(`/${page}, last page`, () => request(`${page}?table=big&page=10000&size=100`));
  await time(
    `/${page}, a filter that reads all rows`,
    () => request(`${page}?table=big&where=name&is=contains&value=999999`),
  );
  const row = `table=big&${new URLSearchParams({ row: '=["n500000"]' })}`;
  const edit = (round: number) => ({ do: "save", was1: "", text1: `Edit ${round}` });
  await time(`/${page}, an edit`, (round) => request(`${page}/row?${row}`, edit(round)));
  if (!(await request(`${page}?${row}`)).includes("Edit 6")) throw new Error("The edit is lost");
}

const redisUrl = services.find(({ name }) => name === "redis")!.endpoints[0]!.url;
await using redis = await RedisClient.connect(redisUrl);
for (let first = 0; first < ROWS; first += KEYS_AT_ONCE) {
  const pairs = Array.from({ length: KEYS_AT_ONCE }, (_, n) => [`app${n % 10}:${first + n}`, "1"]);
  await redis.command("MSET", ...pairs.flat());
}
await time("/redis, the page", () => request("redis"));
await time("/redis, the tree's first keys", async () => {
  const reader = (await fetch(`${url}redis/tree`)).body!.getReader();
  await reader.read();
  await reader.cancel();
});
await time("/redis, the tree's last count", () => request("redis/tree"));
await time("/redis, a branch's last count", () => request("redis/tree?prefix=617070313a"));
const scanning = request("redis/tree");
await time("/redis, a client's GET meanwhile", () => redis.get("app1:1"));
await scanning;
