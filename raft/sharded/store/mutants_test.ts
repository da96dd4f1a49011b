// Needs Deno: it changes the TypeScript source and imports the result.
import { assert, assertEquals } from "@std/assert";
import { loadMutant, MUTANTS, SOURCES } from "./testdata/mutants.ts";

const soak = Deno.env.has("GROUNDWORK_SOAK");

Deno.test("the table of mutants fits the sources", async () => {
  for (const { name, file, from } of MUTANTS) {
    const text = await Deno.readTextFile(new URL(file, SOURCES));
    assertEquals(text.split(from).length, 2, `${name}: its line is not in ${file} once`);
  }
});

for (const mutant of soak ? MUTANTS : MUTANTS.slice(-1)) {
  Deno.test(`simulate() catches: ${mutant.name}`, async () => {
    const folder = await Deno.makeTempDir();
    try {
      const load = await loadMutant(mutant, folder);
      const { simulate } = await load("sharded/store/simulation/simulate.ts");
      const { LISTS, listWorkload } = await load("sharded/store/_test_lists.ts");
      let violation: string | undefined;
      for (let seed = 0; seed < 1_000 && violation === undefined; seed++) {
        ({ violation } = await simulate({ seed, commands: LISTS, workload: listWorkload() }));
      }
      if (soak) console.log(violation?.split("\n")[0].slice(0, 200));
      assert(violation !== undefined, "a thousand runs without a violation");
    } finally {
      await Deno.remove(folder, { recursive: true });
    }
  });
}
