/**
 * A wiki's history beside Git and isomorphic-git: 5,000 pages in one folder, and 20,000 commits of
 * one page each. Needs git and bash. The first run in a folder spends minutes on the repository.
 *
 *     deno run -A $(deno run -A .ci/std.ts) bench/git/history.ts [folder that keeps the repository]
 *
 * @module
 */
import "../_optional_variables.ts";
import iso from "npm:isomorphic-git@1.44.11";
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import process from "node:process";
import { forgetGitRepository } from "../../_internal/testing/environment.ts";
import { Git } from "../../git/mod.ts";

const PAGES = 5_000;
const COMMITS = 20_000;
/** Shares no factor with the number of pages, so that each page gets as many edits. */
const STRIDE = 1_237;
/** The pages whose history is asked for. A filter's false positives differ by name. */
const SAMPLE = [7, 1_234, 2_500, 3_777, 4_999].map(pathOf);
const RUNS = 3;
const WRITE_FILTERS = "commit-graph write --reachable --changed-paths";
/** isomorphic-git needs minutes for a whole history, so it gets this part of one. */
const PEER_COMMITS = 500;

forgetGitRepository();
const root = Deno.args[0] ?? Deno.makeTempDirSync();
const filtered = `${root}/filtered.git`;
const rewritten = `${root}/rewritten.git`;
const plain = `${root}/plain.git`;

function pathOf(page: number): string {
  return `Page ${page}.md`;
}

interface Figures {
  readonly clockMs: number;
  readonly cpuMs: number;
  readonly pauseMs?: number;
  /** The CPU time of the main thread in the longest pause, which a busy machine does not stretch. */
  readonly pauseCpuMs?: number;
  /** The number of commits, lines or bytes, by which the subjects are checked against each other. */
  readonly result: number;
}

/** Runs a line of the shell that prints a number. */
function shell(line: string, input = ""): Figures {
  const { status, stdout, stderr } = spawnSync(
    "bash",
    ["-ec", `TIMEFORMAT="%3R %3U %3S"; time (${line})`],
    {
      input,
      encoding: "utf8",
      env: { PATH: process.env.PATH, GIT_CONFIG_NOSYSTEM: "1", GIT_CONFIG_GLOBAL: "/dev/null" },
    },
  );
  if (status !== 0) throw new Error(`${line}: ${stderr}`);

  const [clock, user, system] = stderr.trim().split(/\s/).slice(-3).map(Number);
  return { clockMs: clock! * 1000, cpuMs: (user! + system!) * 1000, result: Number(stdout) };
}

/** Reads the CPU time of the main thread, on Linux. */
function threadCpuMs(): number {
  const path = "/proc/thread-self/schedstat";
  return Deno.build.os === "linux" ? parseInt(Deno.readTextFileSync(path)) / 1e6 : NaN;
}

/** Runs a function beside a timer, which notices the pauses of the event loop. */
async function inProcess(run: () => Promise<number>): Promise<Figures> {
  const startMs = performance.now();
  const startCpu = process.cpuUsage();
  let tickMs = startMs;
  let tickCpuMs = threadCpuMs();
  let pauseMs = 0;
  let pauseCpuMs = 0;
  const tick = () => {
    pauseCpuMs = Math.max(pauseCpuMs, threadCpuMs() - tickCpuMs);
    tickCpuMs = threadCpuMs();
    pauseMs = Math.max(pauseMs, performance.now() - tickMs);
    tickMs = performance.now();
  };

  const timer = setInterval(tick, 1);
  const result = await run();
  clearInterval(timer);
  tick();

  const { user, system } = process.cpuUsage(startCpu);
  return {
    clockMs: performance.now() - startMs,
    cpuMs: (user + system) / 1000,
    pauseMs,
    pauseCpuMs,
    result,
  };
}

function generate(): void {
  const texts = Array.from({ length: PAGES }, (_, page) => `# Page ${page}\n`);
  const commits = Array.from({ length: COMMITS }, (_, number) => {
    const page = number < PAGES ? number : number * STRIDE % PAGES;
    texts[page] += `Paragraph ${number} of this wiki, with a link to [[Page ${number % PAGES}]].\n`;
    return "commit refs/heads/main\n" +
      `committer Ada <ada@example.com> ${1_700_000_000 + number} +0000\ndata 5\nEdit\n` +
      `M 100644 inline ${pathOf(page)}\ndata ${texts[page]!.length}\n${texts[page]}\n`;
  });

  shell(`git init -q --bare -b main '${plain}'`);
  shell(`git -C '${plain}' fast-import --quiet`, commits.join(""));
  shell(`cp -r '${plain}' '${root}/unfinished.git'`);
  shell(`git -C '${root}/unfinished.git' ${WRITE_FILTERS}`);
  Deno.renameSync(`${root}/unfinished.git`, filtered);
}

/** Prints the run with the median CPU time, and the longest pause of any run. */
async function compare(
  title: string,
  runs: number,
  subjects: Record<string, () => Figures | Promise<Figures>>,
): Promise<void> {
  const results = new Set<number>();
  console.log(`\n${title}`);
  for (const [name, measure] of Object.entries(subjects)) {
    const all: Figures[] = [];
    for (let run = 0; run < runs; run++) all.push(await measure());

    const { clockMs, cpuMs, result } = all.toSorted((a, b) => a.cpuMs - b.cpuMs)[runs >> 1]!;
    const pauseMs = Math.max(...all.map(({ pauseMs }) => pauseMs ?? NaN));
    const pauseCpuMs = Math.max(...all.map(({ pauseCpuMs }) => pauseCpuMs ?? NaN));
    const pause = Number.isNaN(pauseMs)
      ? ""
      : `; longest pause ${pauseMs.toFixed(0)} ms, ${pauseCpuMs.toFixed(0)} ms of CPU`;
    console.log(`  ${name}: ${clockMs.toFixed(0)} ms, ${cpuMs.toFixed(0)} ms of CPU${pause}`);
    results.add(result);
  }
  if (results.size > 1) throw new Error(`The results differ: ${[...results].join(", ")}`);
}

/** Adds up a number for each page of the sample. */
async function overSample(count: (path: string) => Promise<unknown[]>): Promise<number> {
  let sum = 0;
  for (const path of SAMPLE) sum += (await count(path)).length;
  return sum;
}

function gitOverSample(directory: string, command: string): Figures {
  const paths = SAMPLE.map((path) => `'${path}'`).join(" ");
  return shell(`for p in ${paths}; do git -C '${directory}' ${command} main -- "$p"; done | wc -l`);
}

async function peerReadsAll(): Promise<number> {
  const options = { fs, gitdir: filtered, cache: {} };
  const oid = await iso.resolveRef({ ...options, ref: "main" });
  let sizeBytes = 0;
  for (const entry of (await iso.readTree({ ...options, oid })).tree) {
    sizeBytes += (await iso.readBlob({ ...options, oid: entry.oid })).blob.length;
  }
  return sizeBytes;
}

if (!fs.existsSync(filtered)) generate();
const withFilters = await Git.open(filtered, { env: {} });
const withoutFilters = await Git.open(plain, { env: {} });
const page = SAMPLE[0]!;

shell(`rm -rf '${rewritten}'; cp -r '${plain}' '${rewritten}'`);
await compare("Writing the filters", 1, {
  git: () => shell(`git -C '${rewritten}' ${WRITE_FILTERS}`),
  async groundwork() {
    Deno.removeSync(`${rewritten}/objects/info/commit-graph`);
    const git = await Git.open(rewritten, { env: {} });
    return await inProcess(async () => (await git.run(WRITE_FILTERS.split(" "))).length);
  },
});

for (const [writer, directory] of [["Git's", filtered], ["our", rewritten]] as const) {
  const git = await Git.open(directory, { env: {} });
  await compare(`The histories of ${SAMPLE.length} files, with ${writer} filters`, RUNS, {
    groundwork: () => inProcess(() => overSample((path) => git.log("main", { paths: [path] }))),
    git: () => gitOverSample(directory, "log --format=%H"),
  });
  await compare(`The blame of ${SAMPLE.length} files, with ${writer} filters`, RUNS, {
    groundwork: () => inProcess(() => overSample((path) => git.blame("main", path))),
    git: () => gitOverSample(directory, "blame"),
  });
}
await compare("Reading all files of a commit", 1, {
  groundwork: () =>
    inProcess(async () => {
      const files = await withFilters.readFiles("main");
      return [...files.values()].reduce((sum, { length }) => sum + length, 0);
    }),
  "isomorphic-git": () => inProcess(peerReadsAll),
  git: () => shell(`git -C '${filtered}' archive main | tar -xO | wc -c`),
});
await compare("The history of a file, without filters", 1, {
  groundwork: () =>
    inProcess(async () => (await withoutFilters.log("main", { paths: [page] })).length),
  git: () => shell(`git -C '${plain}' log --format=%H main -- '${page}' | wc -l`),
});

// isomorphic-git reads no filters.
const since = new Date((1_700_000_000 + COMMITS - PEER_COMMITS) * 1000);
await compare(`The same over the last ${PEER_COMMITS} commits`, 1, {
  groundwork: () =>
    inProcess(async () => (await withoutFilters.log("main", { paths: [page], since })).length),
  "isomorphic-git": () =>
    inProcess(async () => {
      const commits = await iso.log({ fs, gitdir: plain, filepath: page, since, cache: {} });
      return commits.filter(({ commit }) => commit.committer.timestamp * 1000 >= +since).length;
    }),
});
