import { collectGarbage } from "../memory.ts";
import { sleep } from "../time.ts";

/** Collects garbage, and lets its finalizers run, which they do in a later turn. */
export async function collectAndFinalize(): Promise<void> {
  for (let round = 0; round < 3; round++) {
    collectGarbage();
    await sleep(1);
  }
}
