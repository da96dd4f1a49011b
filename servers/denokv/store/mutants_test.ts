// @ts-nocheck: tests need no type annotations
// Needs Deno: it changes the TypeScript source and imports the result.
import { assert, assertEquals } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { importMutant, SOURCES } from "../../../raft/testdata/plant_bug.ts";
import { LISTS, listWorkload } from "./_test_lists.ts";
import { MUTANTS } from "./testdata/mutants.ts";

ifAllowed.test("the table of mutants fits the sources", async () => {
  for (const { name, file, from, to } of MUTANTS) {
    const text = await Deno.readTextFile(new URL(file, SOURCES));
    assertEquals(text.split(from).length, 2, `${name}: its line is not in ${file} once`);
    for (const member of to.match(/#\w+/g) ?? []) {
      assert(text.includes(member), `${name}: ${file} has no ${member}`);
    }
  }
});

/** A usual run takes one that is found at once. */
const QUICK = "a split leaves old routes valid";

for (const mutant of MUTANTS.filter(({ name }) => IS_SOAK || name === QUICK)) {
  ifAllowed.test(`simulate() catches: ${mutant.name}`, async () => {
    const folder = await Deno.makeTempDir();
    try {
      const { simulate } = await importMutant(
        "../servers/denokv/store/simulation/simulate.ts",
        mutant,
        folder,
      );
      let violation: string | undefined;
      for (let seed = 0; seed < 1_000 && violation === undefined; seed++) {
        ({ violation } = await simulate({ seed, commands: LISTS, workload: listWorkload() }));
      }
      if (IS_SOAK) console.log(violation?.split("\n")[0].slice(0, 200));
      assert(violation !== undefined, "a thousand runs without a violation");
    } finally {
      await Deno.remove(folder, { recursive: true });
    }
  });
}
