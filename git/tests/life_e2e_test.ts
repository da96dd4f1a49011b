// @ts-nocheck: tests need no type annotations
/** Random lives of shallow, partial and shared clones, with maintenance by both programs. */
import { assertEquals } from "@std/assert";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { Life, REMOTE } from "./_test_life.ts";
import { testWithGit } from "./_test_workshop.ts";

const SITUATIONS = [
  ...["git", "command", "class"].flatMap((name) => [`maintenance by ${name}`, `fetch by ${name}`]),
  ...["shallow", "partial", "shared"].map((trait) => `${trait} maintenance`),
  "expiry",
  "refusal",
  "aborted operation",
];

testWithGit("clones stay whole as they grow old (seeded)", async ({ root, sh }) => {
  await sh(`rm -rf up; ${REMOTE}`);

  const missed = new Set(SITUATIONS);
  for (const seed of drawSeeds(8, { first: 11 })) {
    await using life = new Life(seed);
    await life.run(`${root}/up`).catch((cause) => {
      throw new Error(`seed ${seed}: ${cause.message}\n  ${life.history.join("\n  ")}`, { cause });
    });
    for (const situation of life.reached) missed.delete(situation);
  }

  if (IS_SHORT_FORM) assertEquals([...missed], []);
});
