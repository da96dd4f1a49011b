import { assertEquals, assertMatch } from "@std/assert";
import type { RunEvent } from "./preload/run_folder.ts";
import { type CheckedRun, compareRuns } from "./reuse_check.ts";

/** Each result is an ID, a name and a state. */
function runOf(code: number, given: [string, string, string][], isReused = true): CheckedRun {
  const results = given.map(([id, name, state]) => ({ id, name, state }));
  return { code, events: [{ type: "file", isReused }, { type: "results", results }] };
}

Deno.test("`compareRuns()` keeps the exit code of runs that agree, whatever their titles", () => {
  const plain = runOf(3, [["0", "a", "fail"], ["1", "at 10:01", "pass"]]);
  const reused = runOf(3, [["1", "at 10:02", "pass"], ["0", "a", "fail"]]);
  assertEquals(compareRuns(plain, reused), {
    lines: ["The runs with and without --reuse-workers agree in 2 results."],
    code: 3,
  });
});

Deno.test("`compareRuns()` finds tests that one run lacks, and tells equal titles apart", () => {
  const plain = runOf(0, [["0", "gone", "pass"], ["1", "twin", "pass"], ["2", "twin", "pass"]]);
  const reused = runOf(0, [["0", "twin", "pass"], ["1", "twin", "skip"], ["9", "new", "run"]]);
  const { lines, code } = compareRuns(plain, reused);
  assertEquals([code, ...lines.slice(0, -1)], [
    1,
    "gone passes in a new process, but is absent with --reuse-workers.",
    "new is absent in a new process, but does not finish with --reuse-workers.",
    "twin passes in a new process, but is skipped with --reuse-workers.",
  ]);
});

Deno.test("`compareRuns()` claims no agreement if no worker was reused", () => {
  assertEquals(compareRuns(runOf(0, []), runOf(0, [], false)), {
    lines: ["No file ran in a reused worker, so the check says nothing about reuse."],
    code: 0,
  });
});

Deno.test("`compareRuns()` claims no agreement on a failure that has not met the other files' state", () => {
  const results = [{ id: "0", name: "day.js > a", file: "day.js", state: "fail" }];
  const verdictAfter = (...others: RunEvent[]) => {
    const events: RunEvent[] = [{ type: "file", isReused: true }, { type: "results", results }];
    return compareRuns({ code: 1, events }, { code: 1, events: [...events, ...others] });
  };
  const tried: RunEvent = { type: "reuseFailure", file: "day.js", outcome: "failed" };
  assertMatch(verdictAfter(tried).lines.join(), /agree in 1 result/);

  const replacements: RunEvent[][] = [
    [],
    [{ type: "doubt", reason: "a file has changed the order of addresses" }, tried],
    [{ type: "reuseFailure", file: "other.js", outcome: "passed" }, tried],
  ];
  for (const events of replacements) {
    const { lines, code } = verdictAfter(...events);
    assertEquals([code, lines.length], [1, 1]);
    assertMatch(lines[0]!, /^The check cannot tell whether reuse hides the failure of day\.js,/);
  }
});

Deno.test("`compareRuns()` does not call a file absent whose own error has gone", () => {
  const results = [{ id: "0", name: "hook.js", state: "fail", isError: true }];
  const { lines } = compareRuns({ code: 1, events: [{ type: "results", results }] }, runOf(0, []));
  assertEquals(
    lines[0],
    "hook.js fails in a new process, but has no such error with --reuse-workers.",
  );
});
