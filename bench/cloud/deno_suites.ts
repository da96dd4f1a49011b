/**
 * The time of Deno projects' test tasks: serially on real servers, and under `run --parallel`. The real servers
 * have the ports that the projects expect, so run it in a network namespace of its own, after a first run of each
 * project has filled Deno's cache:
 *
 *     unshare -n sh -c 'ip link set lo up && deno task script bench/cloud/deno_suites.ts PROJECTS.json'
 *
 * The file has a list such as `[{ "folder": "shop", "server": "postgres", "task": ["test"], "run": [] }]`.
 * `folder` is relative to the file, and `server` is `postgres`, `redis` or `rabbitmq`. `task` has the arguments
 * of `deno task`, and `run` further ones for `groundwork run`. `env` has variables for the serial run.
 *
 *     --only PATTERN    only the projects whose folders match
 *     --logs FOLDER     keeps the output of each run
 *
 * The time of a serial run leaves out the start of its server. The time of `run` includes it.
 */
import { networkInterfaces } from "node:os";
import { parseArgs, stripVTControlCharacters } from "node:util";
import { basename, dirname, fromFileUrl, join, resolve } from "@std/path";
import { formatTable } from "../../_internal/cli/table.ts";
import { until } from "../../_internal/testing/until.ts";
import { startPostgres } from "../servers/postgres/servers.ts";

const GROUNDWORK = fromFileUrl(new URL("../../cloud/groundwork.ts", import.meta.url));
const IMPORT_MAP = fromFileUrl(new URL("../../import_map.json", import.meta.url));
const PORTS = { postgres: 5432, redis: 6379, rabbitmq: 5672, management: 15672 };
const TOTALS = /^(?:ok|FAILED) \| (?<counts>.*) \([^()]*\)$/gm;
const RUN_LIMIT_MS = 180_000;

interface Project {
  folder: string;
  server: "postgres" | "redis" | "rabbitmq";
  task?: string[];
  run?: string[];
  env?: Record<string, string>;
}

interface Result {
  seconds: number;
  /** The exit code, and the counts of tests. */
  verdict: string;
}

const { values: options, positionals: [listFile] } = parseArgs({
  args: Deno.args,
  allowPositionals: true,
  options: { only: { type: "string", default: "" }, logs: { type: "string" } },
});

async function answers(port: number): Promise<boolean> {
  const connection = await Deno.connect({ hostname: "127.0.0.1", port }).catch(() => undefined);
  connection?.close();
  return connection !== undefined;
}

async function startReal(server: Project["server"]): Promise<AsyncDisposable> {
  if (server === "postgres") return await startPostgres(PORTS.postgres);

  await using stack = new AsyncDisposableStack();
  const cwd = await Deno.makeTempDir();
  stack.defer(() => Deno.remove(cwd, { recursive: true }));
  const start = (program: string, args: string[], env: Record<string, string> = {}) =>
    stack.use(new Deno.Command(program, { args, cwd, env, stdout: "null" }).spawn());

  if (server === "redis") {
    start("redis-server", ["--bind", "127.0.0.1", "-::1", "--port", String(PORTS.redis)]);
  } else {
    await Deno.writeTextFile(join(cwd, "plugins"), "[rabbitmq_management].");
    // Otherwise, RabbitMQ starts this daemon and leaves it running.
    start("epmd", []);
    start("rabbitmq-server", [], {
      HOME: cwd,
      RABBITMQ_NODENAME: "bench@localhost",
      RABBITMQ_MNESIA_BASE: cwd,
      RABBITMQ_LOG_BASE: cwd,
      RABBITMQ_ENABLED_PLUGINS_FILE: join(cwd, "plugins"),
    });
    await until(() => answers(PORTS.management));
  }
  await until(() => answers(PORTS[server]));
  return stack.move();
}

async function measure(
  way: string,
  args: string[],
  cwd: string,
  env: Record<string, string> = {},
): Promise<Result> {
  const signal = AbortSignal.timeout(RUN_LIMIT_MS);
  const startMs = performance.now();
  const command = new Deno.Command(Deno.execPath(), { args, cwd, env, signal, stdin: "null" });
  const { code, stdout, stderr } = await command.output();
  const seconds = (performance.now() - startMs) / 1_000;

  const text = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes)).join("");
  const output = stripVTControlCharacters(text);
  if (options.logs) {
    await Deno.writeTextFile(join(options.logs, `${basename(cwd)}.${way}.log`), output);
  }
  const totals = [...output.matchAll(TOTALS)].map(({ groups }) => groups!.counts);
  return { seconds, verdict: [`exit ${code}`, ...totals].join(", ") };
}

async function measureSerial(project: Project, task: string[], folder: string): Promise<Result> {
  await using _server = await startReal(project.server);
  // A task may have `--parallel` of its own.
  return await measure("serial", task, folder, { ...project.env, DENO_JOBS: "1" });
}

function measureParallel(project: Project, task: string[], folder: string): Promise<Result> {
  const start = [
    "run",
    "-A",
    "--unstable-lazy-dynamic-imports",
    "--no-config",
    `--import-map=${IMPORT_MAP}`,
    GROUNDWORK,
  ];
  const args = [...start, "run", ...project.run ?? [], "--parallel", "--", "deno", ...task];
  return measure("parallel", args, folder);
}

if (listFile === undefined) {
  console.error("Usage: deno_suites.ts [--only PATTERN] [--logs FOLDER] PROJECTS.json");
  Deno.exit(2);
}
if (Object.values(networkInterfaces()).flat().some((address) => !address!.internal)) {
  console.error("Cannot use the usual ports on this machine's network: run it under `unshare -n`.");
  Deno.exit(1);
}

const projects: Project[] = JSON.parse(await Deno.readTextFile(listFile));
const rows: string[][] = [];
const ratios: number[] = [];
for (const project of projects.filter(({ folder }) => new RegExp(options.only).test(folder))) {
  const folder = resolve(dirname(listFile), project.folder);
  const task = ["task", ...project.task ?? ["test"]];
  const serial = await measureSerial(project, task, folder);
  const parallel = await measureParallel(project, task, folder);

  ratios.push(parallel.seconds / serial.seconds);
  rows.push([
    basename(folder),
    serial.seconds.toFixed(1),
    parallel.seconds.toFixed(1),
    ratios.at(-1)!.toFixed(2),
    [...new Set([serial.verdict, parallel.verdict])].join("  BUT  "),
  ]);
}

ratios.sort((one, other) => one - other);
const middle = (ratios.length - 1) / 2;
const median = (ratios[Math.floor(middle)]! + ratios[Math.ceil(middle)]!) / 2;
console.log(formatTable([
  ["project", "serial", "parallel", "parallel/serial", "result"],
  ...rows,
  ["median", "", "", median.toFixed(2)],
], [1, 2, 3]));
