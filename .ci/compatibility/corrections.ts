/**
 * The steps and assertions of the previous release's tests that expect a wrong result, each with the
 * result that has replaced it; those that ask an incumbent whose answer has since changed; and those
 * that patch a private file that has moved. Any other change of behaviour does not belong here:
 * restore the old one, and make the new one an option.
 */
import type { Correction } from "./_correct.ts";

export const CORRECTIONS: readonly Correction[] = [
  {
    file: "raft/simulation/mixed_e2e_test.ts",
    line: 34,
    was: '"_replica.ts"',
    now: '"replica/replica.ts"',
    reason: "The test patches a private file, which has moved. It expects the same result.",
  },
  {
    file: "raft/simulation/mixed_e2e_test.ts",
    line: 35,
    was: '"./core.ts"',
    now: '"../core.ts"',
    reason: "The patched line of that file is an import, whose path has changed with the move.",
  },
];
