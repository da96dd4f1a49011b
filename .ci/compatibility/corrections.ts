/**
 * The steps and assertions of the previous release's tests that expect a wrong result, each with the
 * result that has replaced it; those that expect a refusal of what an earlier release did; those that
 * ask an incumbent whose answer has since changed; those that pin the advice in a message, or a number
 * of statements that has fallen; those that list every export; and those that patch a private file
 * that has moved. Any other change of behaviour does not belong here: restore the old one, and make
 * the new one an option.
 */
import type { Correction } from "./_correct.ts";

const ABORT = "git/tests/abort_e2e_test.ts";
const LEFT_STAGED =
  "A file of the aborted operation stayed staged, and went into the next commit. It is now saved.";
const REFUSED = "0.4.0 aborted here. The work that is in the way is now saved first.";
const NEW_EXPORTS = '["allowUnguarded", "currentSetting", "matchesSetting", "policy"]';
const UNKNOWN_EXPORTS = "The test lists the exports that it does not know. These four are new.";

const STOPS = "cloud/testing/stops_e2e_test.ts";
const NEW_ADVICE =
  "`run` advises another command, or needs no stop. The command that it used to advise must still work.";

/** The cases of `run`'s stops, each with the flags that it prints, and then the loop that runs them. */
const STOP_CORRECTIONS: readonly Correction[] = [
  ...[
    { line: 54, printed: ["redis --redis-port 0 --tests-read-env"] },
    { line: 64, printed: [] },
    { line: 70, printed: ["redis --password PASSWORD --tests-read-env"] },
    { line: 77, printed: ["redis --tests-read-env"] },
    { line: 83, printed: ["redis --tests-read-env"] },
    { line: 89, printed: ["redis --tests-read-env"] },
  ].map(({ line, printed }) => {
    return { line, was: "advised:", now: `printed: ${JSON.stringify(printed)}, advised:` };
  }),
  { line: 41, was: "advised:", now: "runs: true, printed: [], advised:" },
  { line: 47, was: 'says: "even in a branch that never runs"', now: "runs: true, printed: []" },
  { line: 141, was: "=> line)", now: "=> line).filter((line) => !/--own-network/.test(line))" },
  {
    line: 142,
    was: "assertNotEquals(code, 0)",
    now: "assertEquals(code === 0, stop.runs === true)",
  },
  {
    line: 143,
    was: "[fill(`${advised} -- ${command}`)]",
    now: "(stop.printed ?? [advised]).map((flags) => fill(`${flags} -- ${command}`))",
  },
  { line: 145, was: "stop.needsPort === true", now: "false" },
  { line: 148, was: "lines[0]", now: "fill(`${advised} -- ${command}`)" },
].map((entry) => ({ file: STOPS, ...entry, reason: NEW_ADVICE }));

export const CORRECTIONS: readonly Correction[] = [
  ...STOP_CORRECTIONS,
  {
    file: "orm/tests/same_results_test.ts",
    line: 34,
    was: "[]",
    now: NEW_EXPORTS,
    reason: UNKNOWN_EXPORTS,
  },
  {
    file: "orm/values/precedence_test.ts",
    line: 141,
    was: "[]",
    now: NEW_EXPORTS,
    reason: UNKNOWN_EXPORTS,
  },
  {
    file: "web/proxy/proxy_test.ts",
    line: 344,
    was: '[{ path: "/" }]',
    now: '[{ path: "/" }, { path: "/" }]',
    reason: "A single route for / was refused as a duplicate. Two still are.",
  },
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
  ...[50, 85].map((line) => ({
    file: "raft/stop_test.ts",
    line,
    was: ', "snapshot"]',
    now: "]",
    reason: "One failure of snapshot() stopped the member. It is now tried again.",
  })),
  {
    file: ABORT,
    line: 44,
    was: 'assertRejects(() => git.abort(), Error, "in progress")',
    now: "assertEquals(await git.abort(), undefined)",
    reason: REFUSED,
  },
  {
    file: ABORT,
    line: 45,
    was: 'sh("cat up/a")',
    now: 'sh("git -C up show groundwork/aborted:a")',
    reason: REFUSED,
  },
  {
    file: ABORT,
    line: 117,
    was: 'cat up/new`), "A  k\\nA  new\\nnew\\nmine"',
    now: 'git -C up show groundwork/aborted:new`), "A  k\\nnew\\nmine"',
    reason: LEFT_STAGED,
  },
  {
    file: ABORT,
    line: 124,
    was: '"git add new"',
    now: '"! git rebase busy; echo mine >> new; git add new"',
    reason: REFUSED,
  },
  {
    file: ABORT,
    line: 126,
    was: 'assertRejects(() => git.abort(), Error, "new")',
    now: "assertEquals(await git.abort(), undefined)",
    reason: REFUSED,
  },
  {
    file: ABORT,
    line: 127,
    was: "sh(STATE), before",
    now: 'sh(`${STATUS}; git -C up show groundwork/aborted:new`), "new\\nmine"',
    reason: REFUSED,
  },
  {
    file: ABORT,
    line: 266,
    was: 'cat up/a up/clean`), "M  a\\nM  clean\\n',
    now: 'cat up/a; git -C up show groundwork/aborted:clean`), "M  a\\n',
    reason: LEFT_STAGED,
  },
  {
    file: ABORT,
    line: 278,
    was: 'cat up/clean`), "M  clean\\nmine"',
    now: 'git -C up show groundwork/aborted:clean`), "mine"',
    reason: LEFT_STAGED,
  },
  {
    file: ABORT,
    line: 289,
    was: 'cat up/both`), "M  both\\nmine"',
    now:
      'git -C up show groundwork/aborted:both || cat up/both`), option === "-X theirs" ? "mine" : "M  both\\nmine"',
    reason: LEFT_STAGED,
  },
  {
    file: ABORT,
    line: 308,
    was: 'cat up/both`), "M  both\\nmine"',
    now: 'git -C up show groundwork/aborted:both`), "mine"',
    reason: LEFT_STAGED,
  },
  {
    file: ABORT,
    line: 317,
    was: 'assertRejects(() => git.abort(), Error, "both")',
    now: "assertEquals(await git.abort(), undefined)",
    reason: REFUSED,
  },
  {
    file: ABORT,
    line: 318,
    was: 'sh("cat up/both")',
    now: 'sh("git -C up show groundwork/aborted:both")',
    reason: REFUSED,
  },
];
