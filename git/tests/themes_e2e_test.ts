/**
 * Random sequences that dwell on one group of commands, run by the real Git and by ours. Each file
 * of `testdata/themes` has the patterns of a group. `GIT_SEEDS=100-200` runs those seeds.
 */
import "../../_internal/testing/whole_file_if_allowed.ts";
import { assert } from "@std/assert";
import { IS_SOAK, setting } from "../../_internal/testing/settings.ts";
import { randomSteps } from "./_test_sequences.ts";
import { HAVE_GIT } from "./_test_support.ts";
import { Twins } from "./_test_twins.ts";

const THEMES = new URL("../testdata/themes/", import.meta.url);
const SEEDS = setting("GIT_SEEDS") ?? (IS_SOAK ? "1-350" : "1");
const STEPS = 10;

const [first = 1, last = first] = SEEDS.split("-").map(Number);
for (const { name } of Deno.readDirSync(THEMES)) {
  Deno.test({
    name: `sequences of ${name} end as in git${HAVE_GIT ? "" : " (ignored: git is not installed)"}`,
    ignore: !HAVE_GIT,
    async fn() {
      const { THEME } = await import(new URL(name, THEMES).href);
      await using twins = new Twins();

      const failures: string[] = [];
      for (let seed = first; seed <= last; seed++) {
        const difference = await twins.replay(randomSteps(seed, STEPS, () => twins.state, THEME));
        if (difference !== undefined) failures.push(`seed ${seed}: ${difference}`);
      }

      console.log(`${failures.length} differ;`, twins.counts, Object.fromEntries(twins.intended));
      assert(failures.length === 0, failures.join("\n"));
    },
  });
}
