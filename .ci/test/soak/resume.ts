/** What a resumed soak takes from a file's earlier results. */
import type { Replay } from "../../../_internal/testing/seeds.ts";
import { type Case, ENDED_EARLY } from "../_report.ts";
import type { Result } from "./record.ts";

/** A step is reported as `TEST > STEP`. */
export function isStepOf(step: Case, test: Case): boolean {
  return step.name.startsWith(`${test.name} > `);
}

/** Picks the tests that need not run again. They are left out by name, and with all their steps. */
export function settledAmong(results: readonly Result[]): Result[] {
  const open = results.filter(({ outcome }) => outcome !== "passed");
  // Any test may have caused a failure of the whole process.
  if (open.some(({ name }) => name.startsWith(ENDED_EARLY))) return [];

  return results.filter((test) =>
    !open.some((other) => other.name === test.name || isStepOf(other, test))
  );
}

/** Returns the cases that may have caused each generator's failure, by its name. */
export function replaysOf(results: readonly Result[]): Record<string, Replay> {
  const replays: Record<string, Replay> = {};
  for (const { name, outcome, progress } of results) {
    if (outcome !== "failed" || progress === undefined) continue;

    const { firstSeed, cases, state } = progress;
    replays[name] = state === "left"
      ? { firstSeed: firstSeed + cases, cases: 1 }
      : { firstSeed, cases: state === "running" ? cases + 1 : cases };
  }
  return replays;
}
