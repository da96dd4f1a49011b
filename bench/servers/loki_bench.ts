/**
 * The log server, as a program of its own, beside `gzip -6` and `zgrep` on the same 1,000,000 lines
 * (59 MB) from four hosts: intake by Loki's JSON push with fsync, the size on disk, three searches
 * through `LogClient`, a metric query, and 100 tails at 1,000 lines a second. Times are wall-clock.
 * It prints one row of `deno task bench` for the intake and each figure that has a peer, and the
 * others to stderr.
 */
import { join } from "@std/path";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { sleep } from "../../_internal/time.ts";
import { LogClient } from "../../servers/loki/mod.ts";
import { missing, startProgram } from "../../servers/prometheus/http/_test_programs.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { HttpClient } from "../../web/http_client/mod.ts";
import { IS_WHOLE, isWanted } from "../_only.ts";

const LINES = 1_000_000, HOSTS = 4, BATCH_LINES = 5_000, TAILS = 100;
const COLD_LINES = 100_000;
const PATHS = ["users", "orders", "items", "search", "cart", "login"];
const ERRORS = [
  "Connection refused by db",
  "Timeout after 30s in worker",
  "Out of memory in process",
];
const SEARCHES = {
  "a rare word": "segfault",
  "a common word": "ERROR",
  "a common expression": "POST.* 50[0-9] ",
};

/** A host's lines, a few milliseconds apart. The stored times are finer than those in the text. */
function makeLines(host: number, count: number): [timeNs: string, line: string][] {
  const random = randomIntegers(host + 1), pick = (items: string[]) => items[random(items.length)];
  let timeMs = Date.UTC(2025, 0, 10);
  return Array.from({ length: count }, (_, i) => {
    const status = random(20) > 0 ? "200" : pick(["304", "404", "500", "503"]);
    const text = i === 100_000 + host && host < 2
      ? "FATAL: segfault in worker 7"
      : random(20) === 0
      ? `ERROR: ${pick(ERRORS)} ${random(64)}`
      : `INFO: ${random(4) > 0 ? "GET" : "POST"} /api/v1/${pick(PATHS)}/${
        random(100_000)
      } ${status} ${random(20) * random(20)}ms`;
    // Loki's push API keeps one of two lines with the same time and text.
    timeMs += 1 + random(7);
    return [
      `${timeMs}000000`,
      `${new Date(timeMs).toISOString().slice(0, 19).replace("T", " ")} ${text}`,
    ];
  });
}

async function run(command: string, ...args: string[]): Promise<string> {
  const { stdout } = await new Deno.Command(command, { args, env: { LC_ALL: "C" } }).output();
  return new TextDecoder().decode(stdout);
}

/** The median time of five runs in milliseconds, and the last result. */
async function median<Result>(work: () => Promise<Result>): Promise<[number, Result]> {
  const times: number[] = [];
  let result!: Result;
  for (let i = 0; i < 5; i++) {
    const start = performance.now();
    result = await work();
    times.push(performance.now() - start);
  }
  return [times.sort((a, b) => a - b)[2]!, result];
}

function row(name: string, peer: string, ours: number, peerValue: number, unit: string): void {
  console.log(
    JSON.stringify({ group: `logs ${name}`, unit, ours, peer, peerValue, ratio: peerValue / ours }),
  );
}

function startServer(dataDir: string) {
  const port = freePort();
  const source = `import { LogServer } from "${import.meta.resolve("../../servers/loki/mod.ts")}";
    await LogServer.start(${
    JSON.stringify({ port, hostname: "127.0.0.1", dataDir, admin: true })
  });`;
  return startProgram(Deno.execPath(), ["eval", ...STD_FLAGS, source], port, "/ready");
}

/** Writes the lines to a file, merged by time, and returns each host's batches. */
function prepare(path: string, count: number): Uint8Array[][] {
  const hosts = Array.from({ length: HOSTS }, (_, host) => makeLines(host, count / HOSTS)),
    encoder = new TextEncoder();
  const merged = hosts.flat().sort(([a], [b]) => a < b ? -1 : a > b ? 1 : 0);
  Deno.writeTextFileSync(path, `${merged.map(([, line]) => line).join("\n")}\n`);
  return hosts.map((lines, host) =>
    Array.from({ length: lines.length / BATCH_LINES }, (_, i) => {
      const values = lines.slice(i * BATCH_LINES, (i + 1) * BATCH_LINES);
      return encoder.encode(
        JSON.stringify({ streams: [{ stream: { source: `web-0${host + 1}` }, values }] }),
      );
    })
  );
}

async function measureIntake(
  url: string,
  client: LogClient,
  batches: Uint8Array[][],
): Promise<void> {
  await using http = new HttpClient();
  const start = performance.now(), headers = { "content-type": "application/json" };
  await Promise.all(batches.map(async (bodies) => {
    for (const body of bodies) {
      using response = await http.request(`${url}/loki/api/v1/push`, {
        method: "POST",
        headers,
        body,
      });
      if (response.status !== 204) throw new Error(await response.text());
    }
  }));
  // A deletion first compresses the recent lines.
  await client.delete({ source: "nobody" });

  const count = batches.flat().length * BATCH_LINES;
  const group = `logs intake of ${count.toLocaleString("en-US")} lines, with fsync and compression`;
  const ours = count / (performance.now() - start) * 1000;
  console.log(JSON.stringify({ group, unit: "lines/s", ours }));
}

/** Measures a short intake, on a server whose code is not yet optimized. */
async function measureColdIntake(): Promise<void> {
  using folder = temporaryFolder();
  const batches = prepare(join(folder.path, "all.log"), COLD_LINES);
  await using server = await startServer(join(folder.path, "data"));
  await using client = await LogClient.connect(server.url);
  await measureIntake(server.url, client, batches);
}

async function measureTails(client: LogClient): Promise<void> {
  const rounds = 150, perRound = 20, delaysMs: number[] = [];
  const tails = Array.from({ length: TAILS }, () => client.tail({ source: "live" }));
  await Promise.all(tails.map((tail) => tail.next()));
  const reading = Promise.all(tails.map(async (tail) => {
    let lines = 0;
    for await (const events of tail) {
      for (const event of events) {
        if (event.type === "missed") throw new Error("A tail has missed lines");
        if (event.type === "line" && lines++ % perRound === 0) {
          delaysMs.push(performance.now() - parseFloat(event.line));
        }
      }
      if (lines === rounds * perRound) return;
    }
  }));
  for (let round = 0, start = performance.now(); round < rounds; round++) {
    await sleep(Math.max(0, start + round * perRound - performance.now()));
    await client.write(
      { source: "live" },
      new Array(perRound).fill(`${performance.now()} INFO GET /api/users/1 200 12ms`),
    );
  }
  await reading;
  const [middle, high] = [0.5, 0.99].map((share) =>
    delaysMs.sort((a, b) => a - b)[Math.floor(share * delaysMs.length)]!.toFixed(0)
  );
  console.error(
    `${TAILS} tails at 1,000 lines/s: from write to reader in ${middle} ms (median), ${high} ms (99 %)`,
  );
}

const note = missing("gzip", "zgrep");
if (note !== "") console.error(`The log benchmark${note}`);
else {
  if (IS_WHOLE) await measureColdIntake();
  using folder = temporaryFolder();
  const plain = join(folder.path, "all.log"),
    dataDir = join(folder.path, "data"),
    batches = prepare(plain, LINES);
  console.error(
    `${LINES.toLocaleString("en-US")} lines, ${(Deno.statSync(plain).size / 1e6).toFixed(1)} MB`,
  );
  await run("gzip", "-6", plain);
  await using server = await startServer(dataDir);
  await using client = await LogClient.connect(server.url);
  await measureIntake(server.url, client, batches);
  const sizeBytes = [...Deno.readDirSync(dataDir)].reduce(
    (sum, { name }) => sum + Deno.statSync(join(dataDir, name)).size,
    0,
  );
  row("size on disk", "gzip -6", sizeBytes / 1e6, Deno.statSync(`${plain}.gz`).size / 1e6, "MB");
  for (const [name, pattern] of Object.entries(SEARCHES)) {
    if (!isWanted(`logs search for ${name}`)) continue;
    const [theirMs, output] = await median(() => run("zgrep", "-e", pattern, `${plain}.gz`));
    const [ourMs, lines] = await median(async () => {
      let lines = 0;
      for await (const events of client.search({ pattern })) lines += events.length;
      return lines;
    });
    if (lines !== output.split("\n").length - 1) {
      throw new Error(`The results for ${pattern} differ`);
    }
    row(
      `search for ${name}`,
      "zgrep",
      ourMs,
      theirMs,
      "ms",
    );
  }
  const query =
    'quantile_over_time(0.99, {} |= "POST" | pattern "<_> <_> <_> <_> <_> <_> <took>" | unwrap duration(took) [1h]) by (source)';
  const start = performance.now();
  await client.query(query, { time: "2025-01-10 01:00" });
  console.error(
    `A quantile of a field of a quarter of the lines: ${(performance.now() - start).toFixed(0)} ms`,
  );
  if (IS_WHOLE) await measureTails(client);
}
