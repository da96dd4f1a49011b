/** Runs batches of tests on Deno, with a line for each batch. */
import { join } from "@std/path";
import { fixedEnvironment } from "../../_internal/testing/environment.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import type { Progress } from "../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { SUITES } from "../../_internal/testing/suites.ts";
import { ROOT } from "../_project.ts";
import type { Timing } from "./_durations.ts";
import type { Kind } from "./kinds.ts";
import { type Batch, isSlow, PROCESSES } from "./_plan.ts";
import { type Case, count, ENDED_EARLY, line, readReport } from "./_report.ts";
import { deadlineMsOf } from "./_seeded.ts";
import { supervise } from "./_supervise.ts";
import type { Order } from "./soak/order.ts";

export interface RunOptions {
  kind: Kind;
  /** Flags of `deno test`. */
  flags: readonly string[];
  /** The program that tests get in place of Deno; see `_stand_in_command.ts`. */
  standIn?: string | undefined;
  /** The folder of the package that it starts. */
  root?: string | undefined;
  /** Runs one batch at a time, and shows its output as it comes. Otherwise only a failure shows it. */
  isVerbose?: boolean;
  /** Of a slow file, runs only the tests that are marked as quick, or only the others. */
  share?: "quick" | "slow" | undefined;
  order?: Order;
  /** The file for the generators' progress, in place of a temporary one. */
  progressPath?: string;
}

export interface Results {
  cases: Case[];
  timings: Timing[];
}

export interface BatchResults extends Results {
  /** How far each generator has come, by its name. */
  progress: Map<string, Progress>;
  output: string;
}

/** A batch that is silent says, this often, which test it is in. */
const REMINDER_MS = 60_000;

/**
 * Most code of a quick test has run for the last time when V8 has optimized it, and other batches
 * need the core that its collector would take. Soak tests leave V8 as users have it.
 */
const SHORT_RUN_FLAGS = [
  "--invocation-count-for-maglev=2000",
  "--invocation-count-for-turbofan=50000",
  "--single-threaded-gc",
];

function lastLine(output: string): string {
  return output.trimEnd().split("\n").at(-1) ?? "";
}

/** Returns the output of a batch's process when it has ended, and ends one that hangs. */
async function watch(child: Deno.ChildProcess, deadlineMs: number, batch: Batch): Promise<string> {
  let output = "";
  let silentMs = 0;
  const readers = [child.stdout, child.stderr].map((stream) =>
    stream.pipeThrough(new TextDecoderStream()).getReader()
  );
  const reading = readers.map(async (reader) => {
    for (let next = await reader.read(); !next.done; next = await reader.read()) {
      output += next.value;
      silentMs = 0;
    }
  });

  const watchdog = setInterval(() => {
    if (silentMs > 0) console.log(`still running: ${lastLine(output) || batch.files[0]}`);
    silentMs += REMINDER_MS;
    // A test has its own deadline; this one is for a file that hangs while it loads or ends.
    if (silentMs > deadlineMs + REMINDER_MS) child.kill("SIGKILL");
  }, REMINDER_MS);
  await child.status;
  clearInterval(watchdog);

  // A program that a test has left behind can keep the pipes open.
  const late = setTimeout(() => readers.forEach((reader) => reader.cancel()), 2_000);
  await Promise.all(reading);
  clearTimeout(late);
  return output;
}

function readJsonLines<Value>(path: string): Value[] {
  return Deno.readTextFileSync(path).split("\n").slice(0, -1).map((text) => JSON.parse(text));
}

/** Reads how far each generator has come, by its name. */
export function readProgress(path: string): Map<string, Progress> {
  return new Map(readJsonLines<[string, Progress]>(path));
}

export async function runBatch(
  batch: Batch,
  { kind, flags, standIn, root, isVerbose, share, order, ...paths }: RunOptions,
): Promise<BatchResults> {
  using scratch = temporaryFolder();
  using home = temporaryFolder();
  const reportPath = join(scratch.path, "junit.xml");
  const timingsPath = join(scratch.path, "timings.jsonl");
  const progressPath = paths.progressPath ?? join(scratch.path, "progress.jsonl");
  for (const path of [reportPath, timingsPath, progressPath]) Deno.writeTextFileSync(path, "");
  Deno.writeTextFileSync(join(scratch.path, "order.json"), JSON.stringify(order ?? null));

  const command = new Deno.Command(Deno.execPath(), {
    args: [
      ...["test", "-A", `--junit-path=${reportPath}`, ...new Set([...flags, "--no-check"])],
      ...[join(ROOT, ".ci", "test", "test_batch.ts"), "--", kind, scratch.path, progressPath],
      ...batch.files,
    ],
    cwd: ROOT,
    stdin: "null",
    stdout: isVerbose ? "inherit" : "piped",
    stderr: isVerbose ? "inherit" : "piped",
    clearEnv: true,
    env: {
      ...fixedEnvironment(home.path),
      GROUNDWORK_SUITES: SUITES,
      ...share && {
        GROUNDWORK_SHARE: share,
        GROUNDWORK_SHARE_OF: batch.files.filter(isSlow).join(),
      },
      ...standIn && { GROUNDWORK_STAND_IN: standIn },
      ...root && { GROUNDWORK_BUILD: root },
      ...kind === "soak" || IS_SOAK
        ? { GROUNDWORK_SOAK: "1" }
        : { DENO_V8_FLAGS: SHORT_RUN_FLAGS.join() },
    },
  });
  const { child, status } = supervise(command);
  const output = isVerbose
    ? ""
    : await watch(child, order?.deadlineMs ?? deadlineMsOf(kind), batch);
  const { success } = await status;

  const cases = readReport(Deno.readTextFileSync(reportPath));
  if (!success) console.log(output);
  if (!success && count(cases).failed === 0) {
    const name = `${ENDED_EARLY}, after "${lastLine(output)}"`;
    cases.push({ file: batch.files.join(" "), name, outcome: "failed" });
  }
  const progress = readProgress(progressPath);
  return { cases, timings: readJsonLines(timingsPath), progress, output };
}

/**
 * Runs each batch in a process of its own. `--parallel` would make them threads of one process, where a
 * child that one test spawns briefly holds ports and locks that another has closed.
 */
export async function runBatches(batches: Batch[], options: RunOptions): Promise<Results> {
  const all: Results = { cases: [], timings: [] };
  const waiting = batches.values();
  let finished = 0;
  const length = options.isVerbose ? 1 : PROCESSES;

  await Promise.all(Array.from({ length }, async () => {
    for (const batch of waiting) {
      const startMs = performance.now();
      const { cases, timings } = await runBatch(batch, options);
      all.cases.push(...cases);
      all.timings.push(...timings);

      const seconds = ((performance.now() - startMs) / 1_000).toFixed(1);
      const [first, ...others] = batch.files;
      const files = `${batch.isExamples ? "examples of " : ""}${first}` +
        (others.length > 0 ? ` and ${others.length} more` : "");
      console.log(
        `[${++finished}/${batches.length}] ${files}: ${line(count(cases))} (${seconds} s)`,
      );
    }
  }));
  return all;
}
