/**
 * Random sequences that dwell on one group of commands, run by the real Git and by ours. Each file
 * of `testdata/themes` has the patterns of a group.
 */
import "../../_internal/testing/whole_file_if_allowed.ts";
import { assert, assertGreater } from "@std/assert";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { randomSteps } from "./_test_sequences.ts";
import { HAVE_GIT } from "./_test_support.ts";
import { Twins } from "./_test_twins.ts";

const THEMES = new URL("../testdata/themes/", import.meta.url);
const STEPS = 10;

/** The seeds that have shown a difference, by theme. */
const PAST_FAILURES = {
  "history.ts": [265_479_249],
  "merging.ts": [793_365_986],
  "refs.ts": [2_141_368],
  "remotes.ts": [793_365_986],
};

for (const { name } of Deno.readDirSync(THEMES)) {
  Deno.test({
    name: `sequences of ${name} end as in git (seeded)` +
      (HAVE_GIT ? "" : " (ignored: git is not installed)"),
    ignore: !HAVE_GIT,
    async fn() {
      const { THEME } = await import(new URL(name, THEMES).href);
      await using twins = new Twins();

      for (const seed of drawSeeds([1, ...PAST_FAILURES[name] ?? []])) {
        const difference = await twins.replay(randomSteps(seed, STEPS, () => twins.state, THEME));
        assert(difference === undefined, `seed ${seed}: ${difference}`);
      }

      console.log(twins.counts, Object.fromEntries(twins.intended));
      if (IS_SHORT_FORM) assertGreater(twins.counts.commands - twins.counts.differing, STEPS / 2);
    },
  });
}
