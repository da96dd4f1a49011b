/**
 * The memory of a million small hashes, sets and sorted sets, beside Debian's redis-server. Each kind gets new
 * servers. Live memory is `used_memory` for Redis, and the heap and its buffers after a collection for ours; resident
 * memory is the growth of the process right after writing, or with `--rest` once the collector has given memory back.
 * `--keys=200000` shortens the run.
 */
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { until } from "../../_internal/testing/until.ts";
import { sleep } from "../../_internal/time.ts";
import { call, field } from "../../servers/redis/replication/_test_nodes.ts";
import { freePort } from "../../_internal/testing/free_port.ts";

const KEYS = Number(Deno.args.find((each) => each.startsWith("--keys="))?.slice(7) ?? 1_000_000);
/** The collector of an idle program starts after eight seconds. */
const REST_MS = Deno.args.includes("--rest") ? 25_000 : 0;
const COMMANDS: Record<string, (i: number) => string> = {
  "hash of 5 fields": (i) => `HSET user:${i} id ${i} name Ada city London plan pro seen ${i}`,
  "set of 3 integers": (i) => `SADD ids:${i} ${i} ${i + 1} ${i + 2}`,
  "sorted set of 3": (i) => `ZADD rate:${i} 1 a${i} 2 b 3 c`,
};
/** Prints its live bytes whenever it gets input. */
const SERVER = `
import { RedisServer } from "${import.meta.resolve("../../servers/redis/mod.ts")}";
import { collectGarbage } from "${import.meta.resolve("../../_internal/memory.ts")}";
await RedisServer.start({ port: Number(Deno.args[0]) });
for await (const _ of Deno.stdin.readable) {
  collectGarbage();
  const { heapUsed, external } = Deno.memoryUsage();
  console.log(String(heapUsed + external));
}`;

function residentBytes(pid: number): number {
  return Number(/VmRSS:\s+(\d+)/.exec(Deno.readTextFileSync(`/proc/${pid}/status`))![1]) * 1024;
}

async function fill(port: number, commandOf: (i: number) => string): Promise<void> {
  const args = ["-p", String(port), "--pipe"];
  const cli = new Deno.Command("redis-cli", { args, stdin: "piped", stdout: "null" }).spawn();
  const text = Array.from({ length: KEYS }, (_, i) => `${commandOf(i)}\r\n`).join("");
  await new Blob([text]).stream().pipeTo(cli.stdin);
  await cli.status;
  if (await call({ port }, "dbsize") !== KEYS) throw new Error("Some keys were not written");
}

/** Returns the live and the resident bytes per key. */
async function measure(isOurs: boolean, commandOf: (i: number) => string): Promise<number[]> {
  const port = freePort();
  const args = isOurs
    ? ["eval", ...STD_FLAGS, SERVER, String(port)]
    : ["--port", String(port), "--bind", "127.0.0.1", "--save", ""];
  await using child = new Deno.Command(isOurs ? Deno.execPath() : "redis-server", {
    args,
    stdin: "piped",
    stdout: isOurs ? "piped" : "null",
  }).spawn();
  const input = child.stdin.getWriter();
  const output = isOurs ? child.stdout.pipeThrough(new TextDecoderStream()).getReader() : undefined;
  const usage = async (): Promise<number[]> => {
    const resident = residentBytes(child.pid);
    if (output === undefined) return [Number(await field({ port }, "used_memory")), resident];
    await input.write(new Uint8Array(1));
    return [Number((await output.read()).value), resident];
  };
  await until("the server answers", () => call({ port }, "ping").catch(() => false));
  const before = await usage();
  await fill(port, commandOf);
  if (isOurs) await sleep(REST_MS);
  return (await usage()).map((bytes, i) => Math.round((bytes - before[i]!) / KEYS));
}

for (const [kind, commandOf] of Object.entries(COMMANDS)) {
  const [mine, theirs] = [await measure(true, commandOf), await measure(false, commandOf)];
  ["live", "resident"].forEach((what, i) => {
    const [ours, peerValue] = [mine[i]!, theirs[i]!];
    const ratio = Number((peerValue / ours).toFixed(3));
    const group = `redis: ${what} memory per ${kind}`;
    console.log(
      JSON.stringify({ group, ours, peer: "redis-server", peerValue, ratio, unit: "bytes" }),
    );
  });
}
