// @ts-nocheck: tests need no type annotations
/**
 * Random lives of shallow, partial and shared clones, with maintenance by both programs.
 *
 * `GIT_SEEDS=100-200` runs those seeds, and `GROUNDWORK_LIFE_SOURCE` tests a release's source.
 */
import { assert, assertEquals } from "@std/assert";
import { IS_SOAK, setting } from "../../_internal/testing/settings.ts";
import { Life, loadSubject, REMOTE } from "./_test_life.ts";
import { testWithGit } from "./_test_workshop.ts";

const SHORT_SEEDS = "11-18";
const SEEDS = setting("GIT_SEEDS") ?? (IS_SOAK ? "1-500" : SHORT_SEEDS);
const SEEDS_PER_TEST = 20;

const SITUATIONS = [
  ...["git", "command", "class"].flatMap((name) => [`maintenance by ${name}`, `fetch by ${name}`]),
  ...["shallow", "partial", "shared"].map((trait) => `${trait} maintenance`),
  "expiry",
  "refusal",
  "aborted operation",
];

const [first, last = first] = SEEDS.split("-").map(Number);
for (let from = first; from <= last; from += SEEDS_PER_TEST) {
  const to = Math.min(from + SEEDS_PER_TEST - 1, last);
  testWithGit(`clones ${from} to ${to} stay whole as they grow old`, async ({ root, sh }) => {
    await sh(`rm -rf up; ${REMOTE}`);
    const subject = await loadSubject();

    const failures = [];
    const missed = new Set(SITUATIONS);
    for (let seed = from; seed <= to; seed++) {
      await using life = new Life(subject, seed);
      await life.run(`${root}/up`).catch(({ message }) => {
        failures.push(`seed ${seed}: ${message}\n  ${life.history.join("\n  ")}`);
      });
      for (const situation of life.reached) missed.delete(situation);
    }

    assert(failures.length === 0, `These sequences failed:\n\n${failures.join("\n\n")}`);
    if (SEEDS === SHORT_SEEDS) assertEquals([...missed], []);
  });
}
