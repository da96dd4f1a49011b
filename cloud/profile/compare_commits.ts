import { execFile } from "node:child_process";
import { existsSync, symlinkSync } from "node:fs";
import { join } from "@std/path";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { checkOptions, checkValue, integer } from "../../_internal/options.ts";
import { systemClock } from "../../_internal/time.ts";
import { figuresOf } from "./_bench_output.ts";
import { compareSamples, median } from "./_statistics.ts";
import { ProfileError } from "./profile_error.ts";

/** Options of {@linkcode compareCommits}. */
export interface CompareOptions {
  /** The runs of each side, at most 50. Default: 6. */
  runs?: number | undefined;
  /** The folder in the repository where the command runs. Default: the current one. */
  cwd?: string | undefined;
  /** Called before each run, with its number from 1 and the number of all runs. */
  onRun?: ((run: number, total: number) => void) | undefined;
  /** Stops the comparison. */
  signal?: AbortSignal | undefined;
}

/** One figure of a benchmark in two commits. */
export interface Comparison {
  /** The benchmark's name; `(whole command)` for the time that the command took. */
  readonly name: string;
  /** The unit of the figure; `ns` for times. */
  readonly unit: string;
  /** The median in the first commit. */
  readonly before: number;
  /** The median in the second. */
  readonly after: number;
  /** The estimate of after divided by before (Hodges-Lehmann). */
  readonly ratio: number;
  /** Its 95 % confidence interval; `undefined` with fewer than four runs. */
  readonly interval: readonly [number, number] | undefined;
  /** The probability of so large a difference by chance (Mann-Whitney U test). */
  readonly pValue: number;
  /** The runs of each side that had the figure. */
  readonly runs: number;
}

const MAX_OUTPUT_BYTES = 64 * 2 ** 20;

function run(command: readonly string[], cwd: string, signal?: AbortSignal): Promise<string> {
  const options = { cwd, maxBuffer: MAX_OUTPUT_BYTES, ...signal && { signal } };
  return new Promise((resolve, reject) => {
    execFile(command[0]!, command.slice(1), options, (cause, output, errors) => {
      if (!cause) return resolve(output);
      const reason = errors.trim().slice(-2_000) || cause.message;
      const message = `Cannot run ${command.join(" ")} in ${cwd}: ${reason}`;
      reject(signal?.aborted ? signal.reason : new ProfileError("run_failed", message, { cause }));
    }).stdin?.end();
  });
}

/** Checks a commit out into a temporary clone, and returns the folder that matches `cwd` there. */
async function checkOut(revision: string, cwd: string, cleanUp: DisposableStack): Promise<string> {
  const git = async (...args: string[]) => (await run(["git", ...args], cwd)).trim();
  const commit = await git("rev-parse", "--verify", "--end-of-options", `${revision}^{commit}`);
  const root = await git("rev-parse", "--show-toplevel");
  const clone = Deno.makeTempDirSync({ prefix: "groundwork-compare-" });
  cleanUp.defer(() => Deno.removeSync(clone, { recursive: true }));
  // Unlike a worktree, a clone that borrows the objects leaves nothing in the repository.
  await git("clone", "--quiet", "--shared", "--no-checkout", root, clone);
  await git("-C", clone, "checkout", "--quiet", "--detach", commit);
  const modules = "node_modules";
  if (existsSync(join(root, modules)) && !existsSync(join(clone, modules))) {
    symlinkSync(join(root, modules), join(clone, modules), "junction");
  }
  return join(clone, await git("rev-parse", "--show-prefix"));
}

/**
 * Runs a benchmark in two commits, in turns, and compares each figure that both print. It reads the
 * output of `deno bench`, with or without `--json`, that of `deno task bench`, and Go's format.
 *
 * @param revisions `A..B`, or one revision to compare with the working tree.
 * @throws {ProfileError} With `run_failed` if `git` or the command fails.
 */
export async function compareCommits(
  revisions: string,
  command: readonly string[],
  options: CompareOptions = {},
): Promise<Comparison[]> {
  checkValue("compareCommits()", "revisions", revisions, "string");
  checkValue("compareCommits()", "command", command, "strings");
  const { runs = 6, cwd = Deno.cwd(), onRun, signal } = checkOptions("compareCommits()", options, {
    runs: integer(1, 50),
    cwd: "string",
    onRun: "function",
    signal: "signal",
  });
  using cleanUp = new DisposableStack();
  const [first, second] = revisions.split("..");
  const folders = [
    await checkOut(first!, cwd, cleanUp),
    second === undefined ? cwd : await checkOut(second || "HEAD", cwd, cleanUp),
  ];
  const figures = new Map<string, { name: string; unit: string; sides: number[][] }>();
  for (let turn = 0; turn < 2 * runs; turn++) {
    // A B B A, so that a machine that slows down over time favours neither.
    const side = (turn + 1 >> 1) % 2;
    onRun?.(turn + 1, 2 * runs);
    const startMs = systemClock.monotonic();
    const found = figuresOf(await run(command, folders[side]!, signal));
    found.push(["(whole command)", (systemClock.monotonic() - startMs) * 1e6, "ns"]);
    for (const [key, same] of Map.groupBy(found, ([name, , unit]) => `${name}\0${unit}`)) {
      const [name, , unit] = same[0]!;
      const { sides } = getOrInsert(figures, key, () => ({ name, unit, sides: [[], []] }));
      sides[side]!.push(median(same.map(([, value]) => value)));
    }
  }
  return [...figures.values()].flatMap(({ name, unit, sides: [before = [], after = []] }) => {
    const runs = Math.min(before.length, after.length);
    if (runs === 0) return [];
    const medians = { before: median(before), after: median(after) };
    return [{ name, unit, ...medians, ...compareSamples(before, after), runs }];
  });
}
