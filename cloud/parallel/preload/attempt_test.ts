import { assertEquals } from "@std/assert";
import { decide, type Decision, type Ending } from "./attempt.ts";

const CASES: [ending: Ending, isCancelled: boolean, hasData: boolean, decision: Decision][] = [
  ["passed", false, true, "accept"],
  ["passed", false, false, "accept"],
  ["passed", true, true, "accept"],
  ["passed", true, false, "accept"],
  ["failed", false, true, "tryAgain"],
  ["failed", false, false, "stands"],
  ["failed", true, true, "accept"],
  ["failed", true, false, "accept"],
  ["crashed", false, true, "crash"],
  ["crashed", false, false, "crash"],
  ["crashed", true, true, "accept"],
  ["crashed", true, false, "accept"],
];

Deno.test("`decide()` gives a second try only to a failure whose data can be had", () => {
  for (const [ending, isCancelled, hasData, decision] of CASES) {
    const first = { ending, isCancelled, hasData };
    assertEquals(decide(first), decision, JSON.stringify(first));
  }
});
