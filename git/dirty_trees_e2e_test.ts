/**
 * On a dirty tree, each uncommitted byte that the real Git keeps, ours keeps.
 *
 * `GIT_SEEDS=100-200` runs those seeds.
 */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { IS_SOAK, setting } from "../_internal/testing/settings.ts";
import { DIRTY_SCENE } from "./_test_dirty_scene.ts";
import { randomSteps } from "./_test_sequences.ts";
import { HAVE_GIT } from "./_test_support.ts";
import { Twins } from "./_test_twins.ts";

const SEEDS = setting("GIT_SEEDS") ?? (IS_SOAK ? "1-2000" : "1-3");
const SEEDS_PER_TEST = 100;
const STEPS = 4;

function test(name: string, fn: (t: Deno.TestContext) => Promise<void>): void {
  Deno.test({
    name: `${name}${HAVE_GIT ? "" : " (ignored: git is not installed)"}`,
    ignore: !HAVE_GIT,
    fn,
  });
}

const [first = 1, last = first] = SEEDS.split("-").map(Number);
for (let from = first; from <= last; from += SEEDS_PER_TEST) {
  const to = Math.min(from + SEEDS_PER_TEST - 1, last);
  test(`sequences ${from} to ${to} on a dirty tree lose nothing that git keeps`, async () => {
    await using twins = new Twins("losses", DIRTY_SCENE.setup);

    const failures: string[] = [];
    for (let seed = from; seed <= to; seed++) {
      const loss = await twins.replay(randomSteps(seed, STEPS, () => twins.state, DIRTY_SCENE));
      if (loss !== undefined) failures.push(`seed ${seed}: ${loss}`);
    }

    console.log(`${failures.length} lose work;`, twins.counts);
    assert(failures.length === 0, failures.join("\n"));
  });
}
