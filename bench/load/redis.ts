/**
 * The Redis-compatible server against Debian's redis-server, by redis-benchmark: 50 connections, pipelines of
 * 1, 16 and 64, values of 64 bytes, 100,000 keys; and the memory that a million keys take. The two take turns, and
 * the best of the rounds counts.
 *
 * `--pipeline=64` runs one depth only, `--memory` the memory only, `--commands=set,eval-loop` some commands only.
 * `--aof` gives both an append-only file (everysec, no rewrites). `--cpu` divides by the server's processor time
 * instead of the elapsed time, for a machine that is doing other work. `--requests=300000` shortens the rounds.
 * `--node` runs the package on Node.js, after `deno task pack --build`.
 */
const ROUNDS = 3;
/** Until the collector of an idle program has given memory back: it starts after eight seconds of rest. */
const REST_MS = 25_000;
/** Scripts with their keys and arguments. */
const SCRIPTS: Record<string, string[]> = {
  "eval-limiter": [
    `local count = redis.call("incrby", KEYS[1], ARGV[1])
    if count == tonumber(ARGV[1]) then redis.call("pexpire", KEYS[1], ARGV[2]) end
    return { count, redis.call("pttl", KEYS[1]) }`,
    ...["1", "limit:__rand_int__", "1", "60000"],
  ],
  "eval-loop": ["local sum = 0 for i = 1, 1000 do sum = sum + i % 7 end return sum", "0"],
};
const option = (name: string): string | undefined =>
  Deno.args.find((argument) => argument.startsWith(`--${name}=`))?.slice(name.length + 3);
const COMMANDS = option("commands")?.split(",") ??
  ["set", "get", "incr", "lpush", "zadd", "hset", ...Object.keys(SCRIPTS)];
const WITH_AOF = Deno.args.includes("--aof");
const BY_CPU = Deno.args.includes("--cpu");
const ON_NODE = Deno.args.includes("--node");
const REQUESTS: Record<number, number> = { 1: 60_000, 16: 400_000, 64: 800_000 };
const KEYS = 1_000_000;

const MODULE = ON_NODE ? "../../dist/servers/redis/mod.js" : "../../servers/redis/mod.ts";
const server = `
import { argv } from "node:process";
import { RedisServer } from ${JSON.stringify(new URL(MODULE, import.meta.url).href)};
const server = await RedisServer.start({ port: Number(argv[2]), parameters: JSON.parse(argv[3]) });
await server.finished;
`;

function freePort(): number {
  const listener = Deno.listen({ port: 0, hostname: "127.0.0.1" });
  const { port } = listener.addr;
  listener.close();
  return port;
}

async function cli(port: number, ...args: string[]): Promise<string> {
  const output = await new Deno.Command("redis-cli", {
    args: ["-p", String(port), ...args],
    stderr: "null",
  }).output();
  return new TextDecoder().decode(output.stdout).trim();
}

async function ready(port: number): Promise<void> {
  for (let i = 0; i < 200 && await cli(port, "ping") !== "PONG"; i++) {
    await new Promise((done) => setTimeout(done, 50));
  }
}

/** Processor time of all threads of a process. */
async function cpuSeconds(pid: number): Promise<number> {
  const fields = (await Deno.readTextFile(`/proc/${pid}/stat`)).split(" ");
  return (Number(fields[13]) + Number(fields[14])) / 100;
}

async function measure(
  port: number,
  pid: number,
  command: string,
  pipeline: number,
): Promise<number> {
  await cli(port, "flushall");
  const args = ["-p", String(port), "-c", "50", "-P", String(pipeline), "-d", "64", "-r", "100000"];
  const script = SCRIPTS[command];
  const requests = Math.min(
    Number(option("requests") ?? REQUESTS[pipeline]),
    script === undefined ? Infinity : 100_000,
  );
  args.push(
    "-n",
    String(requests),
    "--csv",
    ...script === undefined ? ["-t", command] : ["eval", ...script],
  );
  const before = await cpuSeconds(pid);
  const { success, stdout } = await new Deno.Command("redis-benchmark", { args, stderr: "null" })
    .output();
  if (!success) throw new Error(`redis-benchmark failed on ${command}`);
  if (BY_CPU) return requests / (await cpuSeconds(pid) - before);
  // The rate stands before six latencies.
  return Number(new TextDecoder().decode(stdout).split('","').at(-7));
}

async function residentBytes(pid: number): Promise<number> {
  const status = await Deno.readTextFile(`/proc/${pid}/status`);
  return Number(/VmRSS:\s+(\d+)/.exec(status)![1]) * 1024;
}

const folder = await Deno.makeTempDir();
const script = `${folder}/server.mjs`;
await Deno.writeTextFile(script, server);
const map = Deno.args.filter((argument) => argument.startsWith("--import-map"))
  .map((argument) => `--import-map=${Deno.realPathSync(argument.slice("--import-map=".length))}`);
/** Starts both servers anew: ours first. */
async function servers<T>(use: (ports: number[], pids: number[]) => Promise<T>): Promise<T> {
  const ports = [freePort(), freePort()];
  const parameters = () => ({
    dir: Deno.makeTempDirSync({ dir: folder }),
    bind: "127.0.0.1",
    save: "",
    appendonly: WITH_AOF ? "yes" : "no",
    "auto-aof-rewrite-percentage": "0",
  });
  const processes = [
    new Deno.Command(ON_NODE ? "node" : Deno.execPath(), {
      args: [
        ...ON_NODE ? [] : ["run", "-A", "--no-check", ...map],
        script,
        String(ports[0]),
        JSON.stringify(parameters()),
      ],
      stdout: "null",
    }).spawn(),
    new Deno.Command("redis-server", {
      args: [
        "--port",
        String(ports[1]),
        ...Object.entries(parameters()).flatMap(([name, value]) => [`--${name}`, value]),
      ],
      stdout: "null",
    }).spawn(),
  ];
  try {
    for (const port of ports) await ready(port);
    return await use(ports, processes.map(({ pid }) => pid));
  } finally {
    for (const child of processes) {
      child.kill();
      await child.status;
    }
  }
}

function report(group: string, ours: number, peer: number, ratio: number, unit: string): void {
  const row = { group, ours, peer: "redis-server", peerValue: peer, ratio, unit };
  console.log(JSON.stringify({ ...row, ratio: Number(ratio.toFixed(3)) }));
}

async function compareSpeed([ours, theirs]: number[], pids: number[]): Promise<void> {
  const only = option("pipeline");
  for (const pipeline of only === undefined ? [1, 16, 64] : [Number(only)]) {
    for (const command of COMMANDS) {
      let mine = 0;
      let peer = 0;
      for (let round = 0; round < ROUNDS; round++) {
        mine = Math.max(mine, await measure(ours!, pids[0]!, command, pipeline));
        peer = Math.max(peer, await measure(theirs!, pids[1]!, command, pipeline));
      }
      report(
        `redis: ${command}, pipeline ${pipeline}${WITH_AOF ? ", AOF" : ""}`,
        mine,
        peer,
        mine / peer,
        BY_CPU ? "requests/CPU s" : "requests/s",
      );
    }
  }
}

/** Memory a key costs: what the process grew by, divided by the keys, right after writing and at rest. */
async function compareMemory(ports: number[], pids: number[]): Promise<void> {
  const before = await Promise.all(pids.map(residentBytes));
  for (const port of ports) {
    // Set over the wire, so that the strings are stored as a client's would be.
    const args = ["-p", String(port), "-P", "64", "-d", "64", "-r", String(KEYS)];
    args.push("-n", String(KEYS * 3), "-t", "set", "-q");
    await new Deno.Command("redis-benchmark", { args, stdout: "null", stderr: "null" }).output();
  }
  for (const when of ["after writing", "at rest"]) {
    const each: number[] = [];
    for (const [i, port] of ports.entries()) {
      const grown = await residentBytes(pids[i]!) - before[i]!;
      each.push(Math.round(grown / Number(await cli(port, "dbsize"))));
    }
    const [ours, theirs] = each as [number, number];
    report(`redis: memory per key of 64 bytes, ${when}`, ours, theirs, theirs / ours, "bytes");
    if (when !== "at rest") await new Promise((done) => setTimeout(done, REST_MS));
  }
}

try {
  if (!Deno.args.includes("--memory")) await servers(compareSpeed);
  if (!Deno.args.some((argument) => argument.startsWith("--pipeline"))) {
    await servers(compareMemory);
  }
} finally {
  await Deno.remove(folder, { recursive: true });
}
