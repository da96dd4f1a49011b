/**
 * The time of a fork of PostgreSQL to another thread, with 100 MB of rows and a primary key. Each figure ends
 * with the fork's first answer to a lookup. It measures the built package:
 *
 *     deno task pack --build && node bench/cloud/testing_forks.mjs
 */
import { once } from "node:events";
import { connect } from "node:net";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { globalSetup } from "../../dist/cloud/testing/mod.js";
import { PostgresConnection } from "../../dist/orm/postgres/mod.js";

/** A row has 200 bytes in the format of COPY. */
const ROWS = 500_000;
const LOAD = `CREATE TABLE t (id int PRIMARY KEY, owner int, created timestamptz, a text, b text);
  INSERT INTO t SELECT n, n % 1000, '2024-01-01'::timestamptz + n * interval '1 s', md5(n::text),
    repeat(md5(n::text), 4) FROM generate_series(1, ${ROWS}) n`;
const LATER_FORKS = 31;
/** The process is idle when it has used under a hundredth of a core for this long. */
const IDLE_MS = 500;

function cpuMs() {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

async function untilIdle() {
  for (let before = -Infinity; cpuMs() - before > IDLE_MS / 100;) {
    before = cpuMs();
    await sleep(IDLE_MS);
  }
}

/** Sends a command of cloud/drivers/control.ts, as `run --parallel` does. */
async function send({ controlPort, token, id }, command) {
  const socket = connect(controlPort, "127.0.0.1").setEncoding("utf8");
  socket.write(`${JSON.stringify({ token, id, command })}\n`);
  const { server, error } = JSON.parse((await once(socket, "data"))[0]);
  if (error) throw new Error(error.message);
  return server;
}

async function run({ url }, sql) {
  const client = await PostgresConnection.connect(url);
  await client.script(sql);
  await client.close();
}

async function measure(work) {
  const [cpu, wall] = [cpuMs(), performance.now()];
  await work();
  return { cpu: cpuMs() - cpu, wall: performance.now() - wall };
}

function report(label, { cpu, wall }) {
  console.log(`${label}: ${cpu.toFixed(1)} ms of CPU, ${wall.toFixed(1)} ms elapsed`);
}

async function measureFork(original, sql = `SELECT * FROM t WHERE id = ${ROWS / 2}`) {
  let fork;
  const times = await measure(async () => {
    fork = await send(original, { name: "fork", thread: 1 });
    await run(fork, sql);
  });
  await send(fork, { name: "stop" });
  return times;
}

/** With `isPrepared` the server knows that forks to threads will come, and has time for that. */
async function compare(isPrepared) {
  const stop = await globalSetup({ postgres: true })();
  const original = JSON.parse(process.env.GROUNDWORK_TEST_SERVICES).postgres;
  await untilIdle();
  if (isPrepared) await send(original, { name: "prepareThreads", count: 1 });
  const started = await measureFork(original, "SELECT 1");
  if (!isPrepared) report("starting a further thread", started);
  await run(original, LOAD);
  const idle = await measure(untilIdle);

  if (isPrepared) console.log(`while the server is idle: ${idle.cpu.toFixed(1)} ms of CPU`);
  report(`first fork, ${isPrepared ? "after that" : "unprepared"}`, await measureFork(original));
  if (isPrepared) {
    const later = [];
    while (later.length < LATER_FORKS) later.push(await measureFork(original));
    report("a later fork", later.sort((a, b) => a.wall - b.wall)[LATER_FORKS >> 1]);
    await run(original, "UPDATE t SET owner = 0 WHERE id <= 1000");
    report("a fork after 1,000 rows have changed", await measureFork(original));
  }
  await stop();
}

await compare(false);
await compare(true);
