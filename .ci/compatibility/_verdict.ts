/** Compares the failures of a run with the list of corrections. */
import { E2E_FILE, E2E_MARK } from "../test/_kinds.ts";
import type { Correction } from "./corrections.ts";

export const PARTS = ["unit", "examples", "e2e"] as const;
export type Part = typeof PARTS[number];

/** A finished run of the release's `run_tests.ts`. */
export interface Run {
  part: Part;
  files: readonly string[];
  output: string;
}

export interface Verdict {
  summary: string;
  /** The run has succeeded if there are none. */
  problems: string[];
}

const COUNTS = /^(?<passed>\d+) passed, (?<failed>\d+) failed, (?<skipped>\d+) skipped/;

export function partOf(file: string, name: string): Part {
  if (file.endsWith(".md")) return "examples";
  return E2E_FILE.test(file) || name.includes(E2E_MARK) ? "e2e" : "unit";
}

/** Finds the failures that are not listed, and the listed tests that did not fail. */
export function judge({ part, files, output }: Run, corrections: readonly Correction[]): Verdict {
  const lines = output.trimEnd().split("\n");
  const counts = COUNTS.exec(lines.at(-1)!)?.groups;
  const failures = lines.filter((line) => line.startsWith("failed: "))
    .map((line) => line.slice("failed: ".length));
  if (counts === undefined || Number(counts["failed"]) > failures.length) {
    return { summary: `${part}: no result`, problems: [`The run of "${part}" did not complete.`] };
  }

  const listed = corrections.filter(({ file }) => files.includes(file)).flatMap(({ file, tests }) =>
    tests.filter((name) => partOf(file, name) === part).map((name) => `${file}: ${name}`)
  );
  const broken = failures.filter((test) => !listed.includes(test));
  // The name of a skipped test may end with the reason.
  const isSkipped = (test: string): boolean =>
    lines.some((line) => line === `skipped: ${test}` || line.startsWith(`skipped: ${test} (`));
  const outdated = listed.filter((test) => !failures.includes(test) && !isSkipped(test));

  return {
    summary: `${part}: ${counts["passed"]} passed, ${broken.length} failed, ` +
      `${failures.length - broken.length} corrected, ${counts["skipped"]} skipped`,
    problems: [
      ...broken.map((test) => `No longer works: ${test}`),
      ...outdated.map((test) => `Is in corrections.ts, but did not fail: ${test}`),
    ],
  };
}
