/** Checks that doing one thing many times leaves the heap level. */
import { runWithHeap } from "./deno.ts";

/** With half of this, V8 collects without a pause, and a step can take nine times as long. */
const HEAP_MIB = 128;

/**
 * Runs `step`, which sees the counter `i`, so many times in a child process after `setup`. Returns by
 * how many bytes each step of the last three quarters grew the live heap; the first fills the caches.
 */
export async function heapGrowthPerStep(
  setup: string,
  step: string,
  steps: number,
): Promise<number> {
  const warmUp = Math.ceil(steps / 4);
  const output = await runWithHeap(
    HEAP_MIB,
    `import { collectGarbage, heapUsedBytes } from "${import.meta.resolve("../memory.ts")}";
    ${setup}
    const liveAfter = async (from, to) => {
      for (let i = from; i < to; i++) { ${step} }
      collectGarbage();
      return heapUsedBytes();
    };
    const before = await liveAfter(0, ${warmUp});
    console.log(await liveAfter(${warmUp}, ${steps}) - before);`,
  );
  return Number(output) / (steps - warmUp);
}
