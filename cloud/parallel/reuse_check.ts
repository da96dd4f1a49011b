/** `--reuse-workers=check`: runs a command without and with reused workers, and compares the results. */
import { count, eventsOf } from "./_events.ts";
import type { RunEvent, RunSettings, TestResult } from "./preload/run_folder.ts";

const VERBS: Readonly<Record<string, string>> = {
  pass: "passes",
  fail: "fails",
  skip: "is skipped",
  todo: "is skipped",
};

/** One of the two runs. */
export interface CheckedRun {
  readonly code: number;
  readonly events: readonly RunEvent[];
}

/** The outcome of a check. */
export interface Comparison {
  readonly lines: readonly string[];
  readonly code: number;
}

/** Runs the command on fresh services. There are no events if it was interrupted, or another process has checked it. */
type Run = (
  round: Pick<RunSettings, "check" | "lastFiles">,
) => Promise<{ code: number; events: readonly RunEvent[] | undefined }>;

type Pair = readonly [plain: TestResult | undefined, reused: TestResult | undefined];

function resultsOf(events: readonly RunEvent[]): TestResult[] {
  return eventsOf(events, "results").flatMap(({ results }) => results);
}

/** Pairs the results by name. A title may contain a time or a random value, so the rest go by their places. */
function pairResults(plain: readonly TestResult[], reused: readonly TestResult[]): Pair[] {
  const partners = new Map<TestResult, TestResult>();
  const unpaired = new Set(reused);

  for (const key of ["name", "id"] as const) {
    const candidates = Map.groupBy(unpaired, (result) => result[key]);
    for (const result of plain.filter((result) => !partners.has(result))) {
      const partner = candidates.get(result[key])?.shift();
      if (partner === undefined) continue;
      partners.set(result, partner);
      unpaired.delete(partner);
    }
  }
  return [
    ...plain.map((result): Pair => [result, partners.get(result)]),
    ...[...unpaired].map((result): Pair => [undefined, result]),
  ];
}

function verbOf(result: TestResult | undefined): string {
  return result === undefined ? "is absent" : VERBS[result.state] ?? "does not finish";
}

function describePair(pair: Pair): string {
  const { name, isError } = (pair[0] ?? pair[1])!;
  const [plain, reused] = pair.map((result) =>
    result === undefined && isError ? "has no such error" : verbOf(result)
  );
  return `${name} ${plain} in a new process, but ${reused} with --reuse-workers.`;
}

function listFailedFiles(events: readonly RunEvent[]): string[] {
  const failures = resultsOf(events).filter(({ state }) => state === "fail");
  return [...new Set(failures.flatMap(({ file }) => file ?? []))];
}

/** Returns the failed files that may have missed the state of earlier files, since that ends with its worker. */
function listUntried(plain: CheckedRun, reused: CheckedRun): string[] {
  const failed = listFailedFiles(plain.events);
  const tried = eventsOf(reused.events, "reuseFailure").map(({ file }) => file);
  const wasReplaced = eventsOf(reused.events, "doubt").length > 0 ||
    tried.some((file) => !failed.includes(file));
  return failed.filter((file) => wasReplaced || !tried.includes(file));
}

/** Compares two runs. The exit code is 1 if they differ, and otherwise theirs. */
export function compareRuns(plain: CheckedRun, reused: CheckedRun): Comparison {
  const pairs = pairResults(resultsOf(plain.events), resultsOf(reused.events));
  const lines = pairs.filter(([one, other]) => verbOf(one) !== verbOf(other)).map(describePair)
    .sort();
  if (plain.code !== reused.code) {
    lines.push(`The exit code is ${plain.code}, but ${reused.code} with --reuse-workers.`);
  }

  if (!eventsOf(reused.events, "file").some(({ isReused }) => isReused)) {
    const verdict = "No file ran in a reused worker, so the check says nothing about reuse.";
    return { lines: [...lines, verdict], code: lines.length > 0 ? 1 : plain.code };
  }
  if (lines.length > 0) {
    const verdict = "The check has failed. Unless those tests are flaky, " +
      "name their files with --fresh, or run without --reuse-workers.";
    return { lines: [...lines, verdict], code: 1 };
  }

  const untried = listUntried(plain, reused);
  if (untried.length > 0) {
    const verdict =
      `The check cannot tell whether reuse hides the failure of ${untried.join(", ")}, ` +
      "since new workers lack the state of earlier files. Make the tests pass, and check again.";
    return { lines: [verdict], code: plain.code };
  }

  const verdict = `The runs with and without --reuse-workers agree in ${
    count(pairs.length, "result")
  }.`;
  return { lines: [verdict], code: plain.code };
}

/** Makes both runs, prints their differences, and returns the exit code. */
export async function checkReuse(run: Run): Promise<number> {
  // The exact mode comes first, so that any new snapshots are its own.
  const plain = await run({ check: "plain" });
  if (plain.events === undefined) return plain.code;

  console.error("groundwork: That was the run without --reuse-workers. The run with it follows.");
  // Only the state that other files have left can turn a failure into a pass.
  const reused = await run({ check: "reused", lastFiles: listFailedFiles(plain.events) });
  if (reused.events === undefined) return reused.code;

  const { lines, code } = compareRuns(
    { code: plain.code, events: plain.events },
    { code: reused.code, events: reused.events },
  );
  for (const line of lines) console.error(`groundwork: ${line}`);
  return code;
}
