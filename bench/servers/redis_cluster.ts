/**
 * The start of a cluster in one process, and the rate of a node that has all slots beside that of redis-server.
 * Needs `redis-server` and `redis-benchmark`.
 *
 * Run: `deno task script bench/servers/redis_cluster.ts`
 */
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { until } from "../../_internal/testing/until.ts";
import { untilInfo } from "../../servers/redis/cluster/_test_cluster.ts";
import { RedisServer } from "../../servers/redis/mod.ts";
import { call } from "../../servers/redis/replication/_test_nodes.ts";
import { freePort } from "../../_internal/testing/free_port.ts";

const CLI = import.meta.resolve("../../servers/redis/cache_cli.ts");
const OWN = [Deno.execPath(), "run", "-A", ...STD_FLAGS, CLI, "redis"];
const PEER = ["redis-server", "--bind", "127.0.0.1", "--save", ""];
const COMMANDS = ["set", "get"];
const REQUESTS = 400_000;

async function timed<T>(what: string, run: () => Promise<T>): Promise<T> {
  const start = performance.now();
  const result = await run();
  console.log(`${what}: ${Math.round(performance.now() - start)} ms`);
  return result;
}

async function rateOf(port: number, command: string): Promise<number> {
  const args = `-p ${port} -t ${command} -r 100000 -P 16 -n ${REQUESTS} --csv`.split(" ");
  const start = performance.now();
  await new Deno.Command("redis-benchmark", { args }).output();
  return Math.round(REQUESTS / (performance.now() - start) * 1000);
}

async function measure([program, ...args]: string[]): Promise<number[]> {
  using folder = temporaryFolder();
  const port = freePort();
  args.push(
    "--dir",
    folder.path,
    ...`--port ${port} --cluster-port ${freePort()} --cluster-enabled yes`.split(" "),
  );
  await using _server = new Deno.Command(program!, { args, stdout: "null", stderr: "null" })
    .spawn();
  await until(
    "it listens",
    () => call({ port }, "cluster", "addslotsrange", "0", "16383").catch(() => false),
  );
  await untilInfo([{ port }], "cluster_state:ok");
  await rateOf(port, COMMANDS.join(","));
  const rates: number[] = [];
  for (const command of COMMANDS) rates.push(await rateOf(port, command));
  return rates;
}

for (const which of ["first", "second"]) {
  await using cluster = await timed(
    `startCluster(), ${which} in the process`,
    () => RedisServer.startCluster(),
  );
  await timed("  moveSlot()", () => cluster.moveSlot(0));
  await timed("  failover()", () => cluster.failover());
  await timed("  stop()", () => cluster.stop(cluster.primaryOf(0)));
}
const own = await measure(OWN);
const peer = await measure(PEER);
console.table(COMMANDS.map((command, i) => ({
  "requests a second in cluster mode, 16 in flight": command,
  "groundwork": own[i],
  "redis-server": peer[i],
  "ratio": (own[i]! / peer[i]!).toFixed(2),
})));
