// Slow: it replays thousands of recorded steps.
/**
 * Replays `testdata/cases`, which are recorded from the `git` in `PATH`. `_test_player.ts` explains
 * their steps, and `_test_answer.ts` their answers.
 */
import { recordedCases } from "../../_internal/testing/recorded_cases.ts";
import { CASES, IN_MEMORY, ourCall, Player, realCall } from "./_test_player.ts";

let ours: Player | undefined;
let incumbent: Player | undefined;

recordedCases("The commands print, exit and change files as Git does", {
  folder: CASES,
  quickShare: 2 / 3,
  startOurs: () => Promise.resolve((ours ??= new Player(ourCall, IN_MEMORY)).start()),
  startIncumbent: () => Promise.resolve((incumbent ??= new Player(realCall)).start()),
});
