/**
 * The log agent's figures, on Linux.
 *
 * Without an argument: its processor time and peak memory at 1,000 lines a second, the time from a
 * write to a tail, and its speed on a backlog. With `create` or `copytruncate`: the lines lost and
 * doubled under logrotate and kills, beside rsyslog's imfile. A second argument is the number of
 * kills: `copytruncate 0` compares the two while both are running.
 */
import * as fs from "node:fs";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { sleep } from "../../_internal/time.ts";
import { Child } from "../../servers/loki/_test_processes.ts";
import { FULL_SCALE, rotateAndKill } from "../../servers/loki/agent/_test_rotation.ts";
import { LogClient } from "../../servers/loki/mod.ts";

const WARM_UP_SECONDS = 5, SECONDS = 20, BACKLOG_LINES = 1_000_000;
const TICKS_PER_SECOND = 100;

function cpuSeconds({ pid }: Child): number {
  const fields = fs.readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]!.split(" ");
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
}

function peakMegabytes({ pid }: Child): string {
  const kib = /VmHWM:\s*(\d+)/.exec(fs.readFileSync(`/proc/${pid}/status`, "utf8"))![1];
  return (Number(kib) * 1024 / 1e6).toFixed(1);
}

function lineOf(number: number): string {
  return `${new Date().toISOString()} INFO request ${number} took ${number % 997} ms\n`;
}

async function measure(): Promise<void> {
  using folder = temporaryFolder();
  const log = `${folder.path}/app.log`, fd = fs.openSync(log, "a");
  await using server = Child.logs("serve", "--port", "0", "--data", `${folder.path}/storage`);
  const url = `127.0.0.1:${(await server.prints(/:(\d+)\n/))[1]}`;
  // The first run compiles the sources, which an installed package does not need.
  await Child.logs("agent", "--help").ended;
  await using agent = Child.logs("agent", "--url", url, "--state-dir", `${folder.path}/state`, log);
  await agent.prints(/Streaming/);
  await using client = await LogClient.connect(url);

  const delaysMs: number[] = [], total = (WARM_UP_SECONDS + SECONDS) * 1000;
  const reading = (async () => {
    for await (const events of client.tail({ from: 0 })) {
      for (const event of events) {
        if (event.type === "line") delaysMs.push(Date.now() - event.timeMs);
      }
      if (delaysMs.length >= total) return;
    }
  })();
  let startCpu = 0;
  for (let number = 0, startMs = performance.now(); number < total; number++) {
    if (number === WARM_UP_SECONDS * 1000) startCpu = cpuSeconds(agent);
    const aheadMs = startMs + number - performance.now();
    if (aheadMs > 1) await sleep(aheadMs);
    fs.writeSync(fd, lineOf(number));
  }
  const share = (100 * (cpuSeconds(agent) - startCpu) / SECONDS).toFixed(1);
  await reading;
  delaysMs.sort((a, b) => a - b);
  console.log(
    `At 1,000 lines/s: ${share} % of a core, at most ${peakMegabytes(agent)} MB resident`,
  );
  console.log(
    `From write to tail: ${delaysMs[total / 2]} ms (median), ${delaysMs[total * 0.99]} ms (99 %)`,
  );

  const backlog = Array.from({ length: BACKLOG_LINES }, (_, number) => lineOf(number)).join("");
  const startMs = performance.now();
  fs.writeFileSync(fd, backlog);
  fs.closeSync(fd);
  while ((await client.stats()).lines < total + BACKLOG_LINES) await sleep(50);
  const rate = Math.round(BACKLOG_LINES / (performance.now() - startMs)) * 1000;
  console.log(
    `A backlog: ${rate.toLocaleString("en")} lines/s, at most ${peakMegabytes(agent)} MB resident`,
  );
}

const [method, kills = FULL_SCALE.kills] = Deno.args;
if (method === undefined) await measure();
else if (method === "create" || method === "copytruncate") {
  if (!/^\d+$/.test(`${kills}`)) throw new Error("The second argument is the number of kills");
  console.log((await rotateAndKill(method, { ...FULL_SCALE, kills: Number(kills) })).summary);
} else throw new Error("The argument is create, copytruncate, or none");
