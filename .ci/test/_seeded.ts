/** What the runner does differently for generators. */
import { IS_SHORT_FORM, superviseSeeds, type Supervisor } from "../../_internal/testing/seeds.ts";
import { DEADLINES_MS, type Kind, SEEDED_MARK } from "./kinds.ts";

/**
 * Runs a test, and fails it unless its mark and its loop agree. `soak` finds generators by the mark,
 * and gives each the time for one loop.
 */
export async function watchSeeds(
  name: string,
  run: () => void | Promise<void>,
  supervisor: Supervisor,
): Promise<void> {
  let loops = 0;
  let hasLeft = false;
  superviseSeeds({
    ...supervisor,
    onProgress(progress) {
      if (progress.state === "running" && progress.cases === 0) loops++;
      hasLeft = progress.state === "left";
      supervisor.onProgress(progress);
    },
  });
  await run();

  if (loops !== (name.includes(SEEDED_MARK) ? 1 : 0)) {
    throw new Error(
      `The test has ${loops} loops over drawSeeds(). A test with ${SEEDED_MARK} in its name ` +
        "needs exactly one, and no other test may have any.",
    );
  }
  if (hasLeft && !IS_SHORT_FORM) {
    throw new Error("The test left its loop over drawSeeds() early. Skip a case with `continue`.");
  }
}

/** Named seeds and full sizes may take hours, whichever task runs them. */
export function deadlineMsOf(kind: Kind): number {
  return DEADLINES_MS[IS_SHORT_FORM ? kind : "soak"];
}
