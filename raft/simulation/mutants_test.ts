// Needs Deno: it changes the TypeScript source and imports the result.
import { assert, assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK, setting } from "../../_internal/testing/settings.ts";
import { importMutant, SOURCES } from "../testdata/plant_bug.ts";
import { MUTANTS } from "./testdata/mutants.ts";

const wanted = setting("GROUNDWORK_MUTANT");

ifAllowed.test("the table of mutants fits the sources", async () => {
  assert(MUTANTS.length >= 30);
  for (const { name, file, from, to } of MUTANTS) {
    const text = await Deno.readTextFile(new URL(file, SOURCES));
    assertEquals(text.split(from).length, 2, `${name}: its line is not in ${file} once`);
    for (const member of to.match(/#\w+/g) ?? []) {
      assert(text.includes(member), `${name}: ${file} has no ${member}`);
    }
  }
});

// Each has to be caught within 1,000 seeds. That takes minutes, so a usual run takes one that is found at once.
const QUICK = "half of the votes are enough";

for (const mutant of MUTANTS) {
  const isMeant = wanted === undefined ? IS_SOAK || mutant.name === QUICK : wanted === mutant.name;
  if (!isMeant) continue;
  ifAllowed.test(`simulate() catches: ${mutant.name}`, async () => {
    const folder = await Deno.makeTempDir();
    try {
      const { simulate: run } = await importMutant("simulation/simulate.ts", mutant, folder);
      let seed = 0;
      let violation: string | undefined;
      while (seed < 1000 && violation === undefined) violation = run({ seed: seed++ }).violation;
      if (IS_SOAK || wanted) console.log(`seed ${seed - 1}: ${violation?.split("\n")[0]}`);
      assert(violation !== undefined, "a thousand runs without a violation");
    } finally {
      await Deno.remove(folder, { recursive: true });
    }
  });
}
