import { assertEquals } from "@std/assert";
import { ifAllowed } from "./testing/permissions.ts";
import { runWithHeap } from "./testing/deno.ts";

const IMPORTS = `
  import { heapGuard, heapLimitBytes } from "${import.meta.resolve("./memory.ts")}";
  import { detach } from "${import.meta.resolve("./detach.ts")}";`;

ifAllowed.test("`heapGuard` stops endless growth before V8 does, and notices free room again", async () => {
  const output = await runWithHeap(
    64,
    `${IMPORTS}
    let kept = [];
    while (heapGuard.excessBytes() === 0) kept.push(new Map([[kept.length, {}]]));
    const filled = kept.length > 50_000;
    kept = [];
    while (heapGuard.excessBytes() > 0) await new Promise((resolve) => setTimeout(resolve, 20));
    console.log(heapLimitBytes() / 2 ** 20, filled, typeof gc);`,
  );
  assertEquals(output, "64 true undefined");
});

ifAllowed.test("`heapGuard` lets a caller that evicts go on for ever (soak)", async () => {
  const output = await runWithHeap(
    64,
    `${IMPORTS}
    const kept = new Map();
    let oldest = 0;
    for (let i = 0; i < 200_000; i++) {
      for (let excess = heapGuard.excessBytes(); excess > 0; excess -= 800) {
        kept.delete(oldest++);
        heapGuard.released(800);
      }
      kept.set(i, new Array(100).fill(i));
    }
    console.log(kept.size > 10_000, oldest > 0);`,
  );
  assertEquals(output, "true true");
});

ifAllowed.test("`heapGuard` counts the gaps that large values leave in pages", async () => {
  const output = await runWithHeap(
    96,
    `${IMPORTS}
    const [kept, bytes] = [[], Buffer.alloc(66_000, "a")];
    while (heapGuard.excessBytes(bytes.length) === 0) kept.push(bytes.toString("latin1"));
    console.log(kept.length > 500);`,
  );
  assertEquals(output, "true");
});

ifAllowed.test("`detach()` lets go of a substring's parent", async () => {
  const output = await runWithHeap(
    64,
    `${IMPORTS}
    const kept = [];
    for (let i = 0; i < 300; i++) kept.push(detach(String(i % 10).repeat(1e6).slice(5, 25)));
    console.log(kept[299]);`,
  );
  assertEquals(output, "9".repeat(20));
});
