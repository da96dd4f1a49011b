import { assertEquals, assertGreater, assertNotEquals, assertThrows } from "@std/assert";
import { rounds } from "../../_internal/testing/depth.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { FAULT_KINDS, simulate, type SimulationOptions } from "./simulate.ts";

const SIZE = IS_SOAK ? { faults: 20, operations: 100 } : { faults: 2, operations: 20 };

function assertSound(options: SimulationOptions): void {
  const { violation, history } = simulate(options);
  assertEquals(violation, undefined, JSON.stringify(options));

  const answered = history.filter(({ output }) => output !== undefined);
  if (IS_SHORT_FORM) assertGreater(answered.length, 20);
}

Deno.test("simulate() finds no violation in runs with ten faults each (seeded)", () => {
  for (const seed of drawSeeds(rounds(3), { first: 0 })) assertSound({ seed });
});

Deno.test("simulate() repeats a run from its seed", () => {
  const run = (seed: number) => {
    const lines: string[] = [];
    const { hash, history, timeMs } = simulate({ seed, ...SIZE, log: (line) => lines.push(line) });
    return { hash, history, timeMs, lines };
  };
  const first = run(11);
  assertEquals(run(11), first);
  assertNotEquals(first.hash, run(12).hash);
});

Deno.test("simulate() does each kind of fault alone, and knows no others", () => {
  for (const kind of FAULT_KINDS) {
    const { violation } = simulate({ seed: 5, kinds: [kind], ...SIZE });
    assertEquals(violation, undefined, kind);
  }
  assertThrows(() => simulate({ seed: 1, kinds: ["fire"] }), RangeError, 'no fault "fire"');
});

Deno.test("simulate() damages no log in a group of two voters, which could not recover", () => {
  for (let seed = 0; seed < 3; seed++) {
    assertEquals(simulate({ seed, members: 2, kinds: ["rot"] }).violation, undefined);
  }
});

Deno.test("power cuts that are aimed at changes of membership lose no write (seeded)", () => {
  for (const seed of drawSeeds(20, { first: 0 })) {
    assertSound({ seed, kinds: ["membership_power"], faults: 3 });
  }
});

Deno.test("a single member serves no stale read after a restart (seeded)", () => {
  for (const seed of drawSeeds(rounds(2), { first: 0 })) {
    const kinds = ["kill", "power", "blackout", "slow_disk", "full_disk"];
    assertSound({ seed, members: 1, kinds });
  }
});

Deno.test("members on empty and foreign folders are turned away, and no write is lost (seeded)", () => {
  const refusals = { empty_folder: /already been bootstrapped/, foreign_folder: /ignoring member/ };
  const refused = new Set<string>();
  let cases = 0;
  for (const seed of drawSeeds([0])) {
    for (const [kind, refusal] of Object.entries(refusals)) {
      const log = (line: string) => {
        if (refusal.test(line)) refused.add(kind);
      };
      assertSound({ seed, kinds: [kind], log });
    }
    cases++;
  }
  if (IS_SHORT_FORM || cases >= 10) assertEquals(refused, new Set(Object.keys(refusals)));
});
