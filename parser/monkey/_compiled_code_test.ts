import { assertEquals, assertLess, assertThrows } from "@std/assert";
import { runWithHeap } from "../../_internal/testing/deno.ts";
import { heapGrowthPerStep } from "../../_internal/testing/heap_growth.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { Monkey, MonkeyError } from "./mod.ts";

const ENGINES = ["auto", "eval", "vm", "jit", "wasm"] as const;

for (const engine of ENGINES) {
  ifAllowed.test(`finished runs hold no memory under the engine ${engine} (e2e)${engine === "auto" ? "" : " (soak)"}`, async () => {
    // The comment makes each program cost 40 KB if it is kept, so that few runs fill the heap.
    const output = await runWithHeap(
      24,
      `
      import { Monkey } from "${import.meta.resolve("./mod.ts")}";
      const monkey = new Monkey({ engine: "${engine}" });
      monkey.run("let total = fn(p) { p * 2 }");
      let sum = 0;
      for (let i = 0; i < 700; i++) {
        const comment = () => " // " + String(i).padEnd(20_000, "я");
        sum += monkey.run("total(50)" + comment());
        sum += monkey.run("first(map([1], fn(x) { total(x) }))" + comment());
        sum += monkey.call(monkey.run("fn(x) { total(x) }" + comment()), 2);
        monkey.disassemble("total(1)" + comment());
        try {
          monkey.run("total(true)" + comment());
        } catch {
          sum++;
        }
      }
      console.log(sum);
    `,
    );
    assertEquals(output, String(700 * 107));
  });
}

for (const engine of IS_SOAK ? ENGINES : ["auto"]) {
  ifAllowed.test(`calls of \`run()\` leave the heap level under the engine ${engine} (e2e)${engine === "auto" ? "" : " (soak)"}`, async () => {
    const bytes = await heapGrowthPerStep(
      `import { Monkey } from "${import.meta.resolve("./mod.ts")}";
      const monkey = new Monkey({ engine: "${engine}" });
      monkey.run("let total = fn(p) { p * 2 }");`,
      `if (monkey.run("total(" + i + ")") !== 2 * i) throw new Error("Wrong result");`,
      IS_SOAK ? 200_000 : 20_000,
    );
    // The smallest leak, one pointer for each call, takes 8 bytes.
    assertLess(bytes, IS_SOAK ? 4 : 100);
  });
}

ifAllowed.test("recompilation adds no call sites to a function that stays (e2e)", async () => {
  const output = await runWithHeap(
    32,
    `
    import { Monkey } from "${import.meta.resolve("./mod.ts")}";
    const monkey = new Monkey({ engine: "vm" });
    const rule = monkey.run("let id = fn(x) { x }; fn() { " + "id(limit);".repeat(200) + " }");
    let last;
    for (let i = 0; i < 5_000; i++) {
      monkey.set("limit", i);
      last = monkey.call(rule);
    }
    console.log(last);
  `,
  );
  assertEquals(output, "4999");
});

Deno.test("functions keep their results and stack traces after compiled code is dropped", () => {
  for (const engine of ENGINES) {
    const monkey = new Monkey({ engine, hotAfter: 2 });
    monkey.run("let inner = fn(x) { x + 1 }");
    const held = monkey.run("fn(x) {\n  2 * inner(x) }");
    for (let round = 0; round < 12; round++) {
      assertEquals(monkey.call(held, round), 2 * round + 2, engine);
      const { trace } = assertThrows(() => monkey.call(held, true), MonkeyError);
      const places = trace.map(({ functionName, line }) => `${functionName}:${line}`);
      assertEquals(places, ["inner:1", "<anonymous>:2"], engine);
      monkey.run(`fn() { inner(1) + 1 }() // ${"x".repeat(20_000)}`);
    }
  }
});
