/**
 * Writes to a primary with one replica, beside redis-server with one replica, and the start of a replica set.
 * Each server is a process of its own. Needs `redis-server` and `redis-benchmark`.
 *
 * Run: `deno task script bench/servers/redis_replication.ts`
 */
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { until } from "../../_internal/testing/until.ts";
import { RedisServer } from "../../servers/redis/mod.ts";
import { call } from "../../servers/redis/replication/_test_nodes.ts";
import { freePort } from "../../_internal/testing/free_port.ts";

const CLI = import.meta.resolve("../../servers/redis/cache_cli.ts");
const SERVERS = {
  "groundwork": [Deno.execPath(), "run", "-A", ...STD_FLAGS, CLI, "redis"],
  "redis-server": [
    "redis-server",
    "--bind",
    "127.0.0.1",
    "--save",
    "",
    "--repl-diskless-sync-delay",
    "0",
  ],
};
/** Commands in flight on each of 50 connections, and the number of requests. */
const LOADS = [[1, 50_000], [16, 500_000]] as const;

async function rateOf(port: number, pipeline: number, requests: number): Promise<number> {
  const args = `-p ${port} -t set -r 100000 -P ${pipeline} -n ${requests} --csv`.split(" ");
  const start = performance.now();
  await new Deno.Command("redis-benchmark", { args }).output();
  await call({ port }, "wait", "1", "0");
  return Math.round(requests / (performance.now() - start) * 1000);
}

async function measure([program, ...args]: string[]): Promise<number[]> {
  const cwd = Deno.makeTempDirSync();
  const spawn = (...more: string[]) =>
    new Deno.Command(program!, {
      // redis-server writes the snapshot that it receives to its folder.
      args: [...args, ...program === "redis-server" ? ["--dir", cwd] : [], ...more],
      stdout: "null",
      stderr: "null",
    }).spawn();
  try {
    const port = freePort();
    await using _primary = spawn("--port", String(port));
    await using _replica = spawn(
      "--port",
      String(freePort()),
      "--replicaof",
      "127.0.0.1",
      String(port),
    );
    await until("the replica follows", () => call({ port }, "wait", "1", "100").catch(() => 0));
    await rateOf(port, 16, 200_000);
    const rates: number[] = [];
    for (const [pipeline, requests] of LOADS) rates.push(await rateOf(port, pipeline, requests));
    return rates;
  } finally {
    Deno.removeSync(cwd, { recursive: true });
  }
}

for (const which of ["first", "second"]) {
  const start = performance.now();
  await using _set = await RedisServer.startReplicaSet();
  console.log(
    `startReplicaSet(), ${which} in the process: ${Math.round(performance.now() - start)} ms`,
  );
}
const own = await measure(SERVERS["groundwork"]);
const peer = await measure(SERVERS["redis-server"]);
console.table(LOADS.map(([pipeline], i) => ({
  "SET a second, until the replica has all": `pipeline ${pipeline}`,
  "groundwork": own[i],
  "redis-server": peer[i],
  "ratio": (own[i]! / peer[i]!).toFixed(2),
})));
