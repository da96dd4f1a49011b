/**
 * The time of a project's own test command: serially on real servers with their default settings, under
 * `run --parallel`, and then with `--reuse-workers` or with `--real` added. Each run has fresh servers. Ours
 * are those of the built package on Node.js, so run `deno task pack --build` first. The CPU time is that of
 * the whole machine, which must be otherwise idle.
 *
 *     parallel_suite.ts [OPTIONS] SERVICE… -- COMMAND…
 *
 * A service is `postgres` or `redis`. The command finds them in `DATABASE_URL`, `PGPORT` and `REDIS_URL`.
 *
 *     --folder FOLDER    the project, in which the command runs
 *     --name NAME        the name of its row [default: that of the folder]
 *     --only PATTERN     only the runs that match, of `serial`, `parallel`, `reuse` and `real`
 *     --workers COUNT    [default: one for each core]
 *     --results FILE     adds the runs to this file, and prints all of its projects and their medians
 *     --logs FOLDER      keeps the output of each run
 */
import { existsSync } from "node:fs";
import { cpus } from "node:os";
import { parseArgs, stripVTControlCharacters } from "node:util";
import { basename, fromFileUrl, join, resolve } from "@std/path";
import { formatTable } from "../../_internal/cli/table.ts";
import { until } from "../../_internal/testing/until.ts";
import { succeeds } from "../../_internal/testing/programs.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { startPostgres } from "../servers/postgres/servers.ts";

const GROUNDWORK = fromFileUrl(new URL("../../dist/cloud/_bin.cjs", import.meta.url));
const WAYS = ["serial", "parallel", "reuse", "real"] as const;
/** The flags that each way adds to `run --parallel`. */
const FLAGS = { parallel: [], reuse: ["--reuse-workers"], real: ["--real"] };
/** The line in which Vitest, Jest or Mocha counts the tests. */
const TOTALS = /^\s*(?:Tests:?\s+(?<counts>\d.*)|(?<passing>\d+ passing))/gm;

type Way = typeof WAYS[number];
type Variables = Record<string, string>;

interface Result {
  name: string;
  way: Way;
  seconds: number;
  cpuSeconds: number;
  /** The exit code, and the runner's counts of tests. */
  verdict: string;
}

const { values: options, positionals, tokens } = parseArgs({
  args: Deno.args,
  allowPositionals: true,
  tokens: true,
  options: {
    folder: { type: "string", default: "." },
    name: { type: "string" },
    only: { type: "string", default: "" },
    workers: { type: "string" },
    results: { type: "string" },
    logs: { type: "string" },
  },
});
const terminator = tokens.find(({ kind }) => kind === "option-terminator");
const command = terminator === undefined ? [] : Deno.args.slice(terminator.index + 1);
const services = positionals.slice(0, positionals.length - command.length);
const name = options.name ?? basename(resolve(options.folder));

async function usePostgres(servers: AsyncDisposableStack): Promise<Variables> {
  const { port } = servers.use(await startPostgres());
  return {
    DATABASE_URL: `postgres://postgres:postgres@127.0.0.1:${port}/postgres`,
    PGHOST: "127.0.0.1",
    PGPORT: String(port),
    PGUSER: "postgres",
    PGPASSWORD: "postgres",
    PGDATABASE: "postgres",
  };
}

async function useRedis(servers: AsyncDisposableStack): Promise<Variables> {
  const folder = await Deno.makeTempDir();
  servers.defer(() => Deno.remove(folder, { recursive: true }));

  const port = String(freePort());
  const args = ["--bind", "127.0.0.1", "--port", port];
  servers.use(new Deno.Command("redis-server", { args, cwd: folder, stdout: "null" }).spawn());
  await until(() => succeeds("redis-cli", "-p", port, "PING"));
  return { REDIS_URL: `redis://127.0.0.1:${port}` };
}

const REAL_SERVERS = new Map([["postgres", usePostgres], ["redis", useRedis]]);

function busySeconds(): number {
  return cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys, 0) / 1_000;
}

function commandFor(way: Way): string[] {
  if (way === "serial") return command;
  const parallel = options.workers === undefined ? "--parallel" : `--parallel=${options.workers}`;
  return ["node", GROUNDWORK, "run", ...services, parallel, ...FLAGS[way], "--", ...command];
}

async function measure(way: Way): Promise<Result> {
  await using servers = new AsyncDisposableStack();
  const env: Variables = {};
  for (const service of way === "serial" ? services : []) {
    Object.assign(env, await REAL_SERVERS.get(service)!(servers));
  }

  const [program, ...args] = commandFor(way);
  const [startMs, startCpuSeconds] = [performance.now(), busySeconds()];
  const { code, stdout, stderr } = await new Deno.Command(program!, {
    args,
    cwd: options.folder,
    env,
    stdin: "null",
  }).output();
  const seconds = (performance.now() - startMs) / 1_000;
  const cpuSeconds = busySeconds() - startCpuSeconds;

  const text = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes)).join("");
  const output = stripVTControlCharacters(text);
  if (options.logs) await Deno.writeTextFile(join(options.logs, `${name}.${way}.log`), output);
  const totals = [...output.matchAll(TOTALS)].map(({ groups }) =>
    groups!.counts ?? groups!.passing
  );
  return { name, way, seconds, cpuSeconds, verdict: [`exit ${code}`, ...totals].join(", ") };
}

function median(values: readonly number[]): number {
  const sorted = values.filter(Number.isFinite).sort((one, other) => one - other);
  const middle = (sorted.length - 1) / 2;
  return (sorted[Math.floor(middle)]! + sorted[Math.ceil(middle)]!) / 2;
}

function format(value: number | undefined, digits: number): string {
  return Number.isFinite(value) ? value!.toFixed(digits) : "";
}

/** A project's last run of each way counts. */
function formatResults(results: readonly Result[]): string {
  const projects = [...Map.groupBy(results, ({ name }) => name)].map(([name, own]) => {
    const runs = WAYS.map((way) => own.findLast((result) => result.way === way));
    const ratios = runs.slice(1).map((run) => (run?.seconds ?? NaN) / (runs[0]?.seconds ?? NaN));
    return { name, runs, ratios };
  });

  const rows = projects.map(({ name, runs, ratios }) => [
    name,
    ...runs.map((run) => format(run?.seconds, 1)),
    ...ratios.map((ratio) => format(ratio, 2)),
    runs.map((run) => format(run?.cpuSeconds, 0)).join(" / "),
    [...new Set(runs.flatMap((run) => run?.verdict ?? []))].join("  BUT  "),
  ]);
  const compared = WAYS.slice(1);
  const medians = compared.map((_, index) => median(projects.map(({ ratios }) => ratios[index]!)));
  const figures = [...WAYS, ...compared.map((way) => `${way}/serial`), "CPU"];
  return formatTable([
    ["project", ...figures, "result"],
    ...rows,
    ["median", ...WAYS.map(() => ""), ...medians.map((ratio) => format(ratio, 2))],
  ], figures.map((_, index) => index + 1));
}

if (
  command.length === 0 || services.length === 0 || !services.every((name) => REAL_SERVERS.has(name))
) {
  console.error("Usage: parallel_suite.ts [OPTIONS] postgres|redis… -- COMMAND…");
  Deno.exit(2);
}
if (!existsSync(GROUNDWORK)) {
  console.error("Cannot find the built package: run `deno task pack --build` first.");
  Deno.exit(1);
}

const earlier = options.results && existsSync(options.results)
  ? Deno.readTextFileSync(options.results).match(/.+/g) ?? []
  : [];
const results: Result[] = earlier.map((line) => JSON.parse(line));
for (const way of WAYS.filter((way) => new RegExp(options.only).test(way))) {
  const result = await measure(way);
  results.push(result);
  if (options.results) {
    await Deno.writeTextFile(options.results, `${JSON.stringify(result)}\n`, { append: true });
  }
}
console.log(formatResults(results));
