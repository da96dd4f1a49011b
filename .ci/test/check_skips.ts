/**
 * Fails if a run has skipped a test for want of a program or a privilege.
 * The arguments are files with the output of tasks, and `--soak` if the task was `soak`.
 */
import { reasonForSkipping } from "./_report.ts";

/** The reasons that nothing on the machine could remove. Any other fails the run, also a new one. */
const INTENDED: readonly RegExp[] = [
  /^left out: /,
  // The workflows run as root, which more tests need.
  /^(?:not as root|needs a Unix user other than root)$/,
  // Outside data. `conformance` itself fails for a suite that `--skip` does not name.
  /\bsuites?\b|GROUNDWORK_SUITES|^search\/snowball\//,
];
const LEFT_TO_SOAK = /soak/i;

/** Node.js has lines of another form. Each test that it ignores also runs, or is skipped, on Deno. */
const SKIPPED_TEST = /^skipped(?: on Deno)?: (?<name>.*)/;
const SKIPPED_ON_NODE = /^skipped on [\d.]+ \(/;
/** `install-check` leaves out steps in a brief run, and cases for which a runtime lacks an API. */
const INTENDED_STEP = /^skipped suite: |: --brief$|^skipped on [^:]+: .*, which needs /;
const TOTALS = /^\d+ passed, \d+ failed, \d+ skipped$/;

function isIntended(line: string, runsSoakTests: boolean): boolean {
  const name = SKIPPED_TEST.exec(line)?.groups?.["name"];
  if (name === undefined) return SKIPPED_ON_NODE.test(line) || INTENDED_STEP.test(line);

  const reason = reasonForSkipping({ name });
  if (LEFT_TO_SOAK.test(reason)) return !runsSoakTests;
  return INTENDED.some((pattern) => pattern.test(reason));
}

/** Returns the lines of a task's output that name a skip which a better machine would not have. */
export function findAvoidableSkips(output: string, isSoak = false): string[] {
  const lines = output.split(/\r?\n/);
  // Only the first part of `soak` runs the tests that are left to it.
  const soakLines = isSoak ? lines.findIndex((line) => TOTALS.test(line)) : 0;
  return lines.filter((line, index) =>
    /^skipped[: ]/.test(line) && !isIntended(line, index < soakLines)
  );
}

if (import.meta.main) {
  const paths = Deno.args.filter((argument) => argument !== "--soak");
  if (paths.length === 0) {
    console.error("Name the files with the output of tasks.");
    Deno.exit(2);
  }

  const isSoak = Deno.args.includes("--soak");
  const skips = paths.flatMap((path) => findAvoidableSkips(Deno.readTextFileSync(path), isSoak));
  for (const line of new Set(skips)) console.error(`FAILED since it was ${line}`);
  if (skips.length > 0) {
    console.error("`.ci/programs` installs the programs.");
    Deno.exit(1);
  }
}
