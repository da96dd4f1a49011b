/**
 * Runs the benchmarks and prints one table of ratios: how many times faster (above 1) or slower
 * (below 1) groundwork is than each peer in the same run. A second, short run of each file
 * gives the ratios of the first calls.
 *
 * `deno task bench` runs every `*_bench.ts` in `bench/`; `deno task bench kv` only those whose path
 * contains `kv`; `deno task bench load` the socket load tests under `bench/load/`, which need
 * their tools (wrk, redis-benchmark …) installed. `deno task bench --summary` runs one row for each module,
 * and then one for each server; `--summary modules` stops after the first table.
 */
import { summarizeRatios } from "../../bench/ratios.ts";
import { describeHeadline, type Headline, MODULES, type Row, SERVERS } from "./_headlines.ts";
import { listFiles, ROOT } from "../_project.ts";
import { findSuites } from "./_suites.ts";

interface BenchResult {
  name: string;
  group: string | null;
  baseline: boolean;
  results: { ok?: { avg: number }; failed?: { message?: string } }[];
}

const OURS = "groundwork";

/** The start of some benchmarks' paths, each with the older name that also selects them. */
const OLDER_NAMES: Readonly<Record<string, string>> = {
  "bench/cloud/ml": "kv_ml",
  "bench/load/elasticsearch": "kv_search",
  "bench/load/redis": "cache_redis",
  "bench/load/s3": "kv_s3",
  "bench/servers/broker": "rpc_broker",
  "bench/servers/denokv": "raft_sharded",
  "bench/servers/elasticsearch": "kv_search",
  "bench/servers/loki": "kv_logs",
  "bench/servers/postgres": "orm_sql",
  "bench/servers/prometheus": "kv_tsdb",
};

/** Whether a word selects a benchmark. An underscore may stand for a slash, as in `web_router`. */
function isNamed(path: string, word: string): boolean {
  const older = Object.entries(OLDER_NAMES).find(([start]) => path.startsWith(start));
  const name = older === undefined ? path.replaceAll("/", "_") : path.replace(...older);
  return name.includes(word) || `/${path}`.includes(`/${word}`);
}

async function run(args: string[], only?: string): Promise<string> {
  const { success, stdout } = await new Deno.Command(Deno.execPath(), {
    args,
    cwd: ROOT,
    stdin: "null",
    stderr: "inherit",
    env: { NO_COLOR: "1", ...only && { GROUNDWORK_BENCH_ONLY: only } },
  }).output();
  if (!success) {
    console.error(`Cannot finish the benchmark: deno ${args.join(" ")} failed`);
    failed = true;
  }
  return new TextDecoder().decode(stdout);
}

let failed = false;

/** Reads what `deno bench --json` printed; what the modules logged themselves comes before it. */
function readBenches(output: string): Row[] {
  const start = output.search(/^\{$/m);
  // A file that takes its own turns prints only rows.
  if (start < 0) return readLoad(output);
  const benches: BenchResult[] = JSON.parse(output.slice(start)).benches;
  // What is no time (the size of a file) a module prints itself, as the load tests do.
  const rows: Row[] = readLoad(
    output.slice(0, start).split("\n").filter((line) => line.startsWith('{"group":')).join("\n"),
  );
  for (const ours of benches) {
    if (!ours.name.startsWith(OURS)) continue;
    const own = ours.results[0]?.ok?.avg;
    if (own === undefined) continue;

    const variant = ours.name.slice(OURS.length).trim();
    const row = { group: `${ours.group ?? ""} ${variant}`.trim(), unit: "ns", ours: own };
    const compared = benches.flatMap(({ group, name, results }) => {
      const peerValue = results[0]?.ok?.avg;
      if (group !== ours.group || name.startsWith(OURS) || peerValue === undefined) return [];
      return { ...row, peer: name, peerValue, ratio: peerValue / own };
    });
    rows.push(...compared.length > 0 ? compared : [row]);
  }
  return rows;
}

function readLoad(output: string): Row[] {
  return output.split("\n").filter((line) => line.startsWith("{")).map((line) => JSON.parse(line));
}

function format(value: number): string {
  return value >= 100 ? value.toFixed(0) : value.toPrecision(3);
}

function print(rows: Row[]): void {
  const table = [
    ["benchmark", "peer", "groundwork", "peer's", "unit", "cold ratio", "ratio"],
    ...rows.map((row) => [
      row.group,
      row.peer ?? "",
      format(row.ours),
      row.peerValue === undefined ? "" : format(row.peerValue),
      row.unit,
      row.coldRatio?.toFixed(2) ?? "",
      row.ratio?.toFixed(2) ?? "",
    ]),
  ];
  const widths = table[0]!.map((_, column) => Math.max(...table.map((row) => row[column]!.length)));
  for (const row of table) {
    console.log(row.map((cell, column) => cell.padEnd(widths[column]!)).join("  ").trimEnd());
  }

  const ratios = [...Map.groupBy(rows.filter((row) => row.coldRatio), (row) => row.group)]
    .map(([title, peers]) => ({
      title,
      cold: Math.min(...peers.map((row) => row.coldRatio!)),
      warm: Math.min(...peers.map((row) => row.ratio!)),
    }));
  if (ratios.length > 0) console.log(`\nBeside the fastest peers:\n${summarizeRatios(ratios)}`);
}

/** Adds the ratios of a file's first calls to its times. */
async function addColdRatios(file: string, rows: Row[], only?: string): Promise<Row[]> {
  if (!rows.some((row) => row.unit === "ns" && row.coldRatio === undefined)) return rows;

  const cold = readBenches(await run(["run", "-A", ...std, "bench/_cold.ts", file], only));
  return rows.map((row) => {
    const first = cold.find(({ group, peer }) => group === row.group && peer === row.peer);
    return { ...row, coldRatio: row.unit === "ns" ? first?.ratio : undefined };
  });
}

/** Prints the headlines in Markdown; only those of some systems if they are named. */
async function summarize(kind: string, headlines: readonly Headline[]): Promise<void> {
  const isWanted = ({ system }: Headline) =>
    names.length === 0 || names.some((name) => name === `${kind}s` || system.includes(name));
  if (!headlines.some(isWanted)) return;

  const table = [[kind, "work", "groundwork", "ratio"]];
  for (const headline of headlines.filter(isWanted)) {
    const [file, ...args] = headline.command.split(" ") as [string];
    const isProgram = !Deno.readTextFileSync(`${ROOT}/${file}`).includes("Deno.bench(");
    const startMs = performance.now();
    const output = await run(
      isProgram
        ? ["run", "-A", ...std, file, ...args, ...file.includes("/load/") ? std : []]
        : ["bench", "-A", "--no-check", "--json", ...std, file],
      headline.group,
    );
    const rows = isProgram
      ? readLoad(output)
      : await addColdRatios(file, readBenches(output), headline.group);
    table.push(describeHeadline(headline, rows));
    const seconds = Math.round((performance.now() - startMs) / 1_000);
    console.error(`${table.at(-1)!.join(", ")} (${seconds} s)`);
  }
  table.splice(1, 0, table[0]!.map(() => "---"));
  for (const cells of table) console.log(`| ${cells.join(" | ")} |`);
  console.log();
}

const std = Deno.args.filter((argument) => /^--(?!skip=|summary$)/.test(argument));
const names = Deno.args.filter((argument) => !argument.startsWith("--"));
if (Deno.args.includes("--summary")) {
  await summarize("module", MODULES);
  await summarize("server", SERVERS);
  Deno.exit(failed ? 1 : 0);
}
const load = names[0] === "load";
const wanted = load ? names.slice(1) : names;
const files = listFiles().filter((path) =>
  (load ? /^bench\/load\/[^_][^/]*\.ts$/ : /^bench\/\w+\/\w+_bench\.ts$/).test(path) &&
  (wanted.length === 0 || wanted.some((name) => isNamed(path, name)))
);
if (files.length === 0) {
  console.error(`No benchmark matches: ${names.join(" ")}`);
  Deno.exit(1);
}
if (!findSuites(files, Deno.args)) Deno.exit(1);
const rows: Row[] = [];
for (const file of files) {
  const output = await run(
    load
      ? ["run", "-A", ...std, file, ...std]
      : ["bench", "-A", "--no-check", "--json", ...std, file],
  );
  rows.push(...(load ? readLoad(output) : await addColdRatios(file, readBenches(output))));
}
print(rows);
Deno.exit(failed ? 1 : 0);
