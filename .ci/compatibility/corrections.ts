/**
 * The steps and assertions of the previous release's tests that expect a wrong result, each with the
 * result that has replaced it, and those that ask an incumbent whose answer has since changed. Any other
 * change of behaviour does not belong here: restore the old one, and make the new one an option.
 */
import type { Correction } from "./_correct.ts";

export const CORRECTIONS: readonly Correction[] = [
  {
    file: "git/testdata/cases/log_formats.cases",
    line: 53,
    step: "git log --all --format='%e %m %S %G? %GS%GK%GG'",
    reason: "`log` printed the placeholder %S, and not the name of the ref.",
  },
  {
    file: "orm/engine/parity_e2e_test.ts",
    line: 40,
    was: "script), expected)",
    now: 'script), expected.replace("(t.doc IS DOCUMENT) AS g,", "t.doc IS DOCUMENT AS g,  "))',
    reason:
      "Our text is unchanged. The test asks the installed PostgreSQL, whose 15.20 has another.",
  },
  {
    file: "parser/json/cli_test.ts",
    line: 128,
    was: '"b":2,"a":[1e2]',
    now: '"a":[1e2],"b":2',
    reason: "`json format` moved a repeated key, although it was not asked to sort.",
  },
  {
    file: "raft/sharded/cli_e2e_test.ts",
    line: 51,
    was: '"0 "',
    now: '"0 The rule waits for more stores: 5 replicas need 5 stores, and the cluster has 1\\n"',
    reason: "A rule that could not be met was accepted in silence.",
  },
];
