/**
 * The processor time that BullMQ's first jobs cost a new server, with all its threads: ours on Node.js, after
 * `deno task pack --build`, beside redis-server. One client adds the jobs one by one, and a worker takes ten at once.
 *
 *     --runtime COMMAND   a Node.js; may be repeated [default: node]
 *     --jobs COUNT        [default: 5000]
 */
import { parseArgs } from "node:util";
import { Queue, Worker } from "npm:bullmq@6.2.0";
import "npm:ioredis@6.0.0";
import { formatTable } from "../../_internal/cli/table.ts";
import { sleep } from "../../_internal/time.ts";
import { cpuSecondsOf } from "./postgres/servers.ts";

const HOSTNAME = "127.0.0.1";
/** Stands for the start of a test runner. */
const PAUSE_MS = 2_000;

const { values: options } = parseArgs({
  args: Deno.args,
  options: {
    runtime: { type: "string", multiple: true, default: ["node"] },
    jobs: { type: "string", default: "5000" },
  },
});

const MODULE = new URL("../../dist/servers/redis/mod.js", import.meta.url);
const OUR_SERVER = `const { RedisServer } = await import(${JSON.stringify(MODULE.href)});
  await (await RedisServer.start({ port: Number(process.argv[1]) })).finished;`;

async function runJobs(port: number, count: number): Promise<void> {
  const connection = { host: HOSTNAME, port };
  const queue = new Queue("jobs", { connection });
  const worker = new Worker("jobs", (job) => Promise.resolve(job.data.number), {
    connection,
    concurrency: 10,
  });
  const finished = Promise.withResolvers<void>();
  let left = count;
  worker.on("completed", () => --left === 0 && finished.resolve());

  for (let number = 0; number < count; number++) await queue.add("job", { number });
  await finished.promise;
  await Promise.all([worker.close(), queue.close()]);
}

/** Starts a server whose last argument is its port, and returns its processor seconds for the jobs. */
async function measure(command: string, args: string[]): Promise<number> {
  const listener = Deno.listen({ hostname: HOSTNAME, port: 0 });
  const { port } = listener.addr;
  listener.close();
  await using server = new Deno.Command(command, { args: [...args, String(port)], stdout: "null" })
    .spawn();
  await sleep(PAUSE_MS);

  const before = cpuSecondsOf(server.pid);
  await runJobs(port, Number(options.jobs));
  return cpuSecondsOf(server.pid) - before;
}

const peer = await measure("redis-server", ["--bind", HOSTNAME, "--save", "", "--port"]);
const rows = [["redis-server", `${peer.toFixed(2)} s CPU`, ""]];
for (const runtime of options.runtime) {
  const ours = await measure(runtime, ["--input-type=module", "-e", OUR_SERVER]);
  const cost = `${(ours / peer).toFixed(2)} times`;
  rows.push([`groundwork on ${runtime}`, `${ours.toFixed(2)} s CPU`, cost]);
}
console.log(formatTable(rows));
