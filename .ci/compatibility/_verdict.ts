/** Reads the result of a run from its output. */

export const PARTS = ["unit", "examples", "e2e"] as const;
export type Part = typeof PARTS[number];

export interface Verdict {
  summary: string;
  /** The run has succeeded if there are none. */
  problems: string[];
}

const COUNTS = /^\d+ passed, (?<failed>\d+) failed, \d+ skipped/;

/** Finds the failures in the output of the release's `run_tests.ts`. */
export function judge(part: Part, output: string): Verdict {
  const lines = output.trimEnd().split("\n");
  const counts = COUNTS.exec(lines.at(-1)!);
  const failures = lines.filter((line) => line.startsWith("failed: "))
    .map((line) => line.slice("failed: ".length));
  if (counts === null || Number(counts.groups!["failed"]) > failures.length) {
    return { summary: `${part}: no result`, problems: [`The run of "${part}" did not complete.`] };
  }

  return {
    summary: `${part}: ${counts[0]}`,
    problems: failures.map((test) => `No longer works: ${test}`),
  };
}
