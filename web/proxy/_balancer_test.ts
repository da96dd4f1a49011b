import { assertAlmostEquals, assertEquals } from "@std/assert";
import { STRATEGIES } from "./_balancer.ts";

const candidates = (weights: number[], loads = [0, 0, 0]) =>
  weights.map((weight, at) => ({ id: "abc"[at]!, weight, active: loads[at]!, credit: 0 }));

Deno.test("every strategy shares idle upstreams out by weight", () => {
  for (const [name, pick] of Object.entries(STRATEGIES)) {
    const all = candidates([5, 3, 2]);
    const picked = Array.from({ length: 20_000 }, (_, key) => pick(all, `key ${key}`));
    for (const each of all) {
      assertAlmostEquals(
        picked.filter((one) => one === each).length,
        each.weight * 2_000,
        600,
        name,
      );
    }
  }
});

Deno.test("round robin interleaves a heavy upstream with the others", () => {
  const all = candidates([5, 1, 1]);
  assertEquals(Array.from({ length: 7 }, () => STRATEGIES.weighted(all).id).join(""), "aabacaa");
});

Deno.test("least connections takes the least loaded, power of two never the most loaded", () => {
  const all = candidates([1, 4, 1], [2, 4, 3]);
  const picks = (name: keyof typeof STRATEGIES) =>
    new Set(Array.from({ length: 1_000 }, () => STRATEGIES[name](all).id));
  assertEquals([picks("least-connections"), picks("power-of-two")], [new Set("b"), new Set("ab")]);
});

Deno.test("consistent hashing moves only the keys of an upstream that left", () => {
  const all = candidates([1, 1, 1]);
  for (let key = 0; key < 1_000; key++) {
    const [before, after] = [all, all.slice(1)].map((list) =>
      STRATEGIES["consistent-hash"](list, `${key}`).id
    );
    if (before !== "a") assertEquals(after, before);
  }
});
