/** On a dirty tree, each uncommitted byte that the real Git keeps, ours keeps. */
import { assert, assertEquals, assertGreater } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { DIRTY_SCENE } from "./_test_dirty_scene.ts";
import { randomSteps } from "./_test_sequences.ts";
import { HAVE_GIT } from "./_test_support.ts";
import { Twins } from "./_test_twins.ts";

const STEPS = 4;

function test(name: string, fn: (t: Deno.TestContext) => Promise<void>): void {
  ifAllowed.test({
    name: `${name}${HAVE_GIT ? "" : " (ignored: git is not installed)"}`,
    ignore: !HAVE_GIT,
    fn,
  });
}

/** Steps, separated by `; `, after which our side is like Git's. */
const SAME: Record<string, string> = {
  "restore takes the current folder for a name":
    "!line app/d/page 2 mine; 'r/app/[id]': restore page",
  "clean takes the current folder for a name": "!write app/i mine; 'r/app/[id]': clean -fd",
  "add matches a pattern below such a folder": "!write app/[id]/n.ts mine; 'r/app/[id]': add *.ts",
  "a pattern may leave such a folder": "!line sx/page 2 mine; 'r/app/[id]': restore ../../s?/page",
  "restore takes the path of a tracked file for a name":
    "!line app/d/page 2 mine; restore app/[id]/page",
  "rm takes the path of a tracked file for a name": "!line sx/page 2 mine; rm -f s*/page",
  ...Object.fromEntries(["skip-worktree", "assume-unchanged"].flatMap((flag) =>
    [
      "format-patch -1 -o ../mail/cur odd -- a; am ../mail",
      "diff --output=../fix HEAD odd -- a; apply --index ../fix",
      "reset --hard odd",
      "checkout -f odd",
      "read-tree --reset -u odd",
    ].map((steps) => [
      `${steps.split("; ").at(-1)} keeps an edit under --${flag}`,
      `!line a 1 mine; update-index --${flag} a; ${steps}`,
    ])
  )),
  "a checkout keeps the flag --skip-worktree":
    "update-index --skip-worktree a; checkout odd; !line a 1 mine; reset --hard",
  "switch --discard-changes keeps an untracked file": "!write n mine; switch --discard-changes odd",
  "switch --discard-changes keeps an untracked folder":
    "!write n/k mine; switch --discard-changes odd",
  "an exclusion may start with #": "!write #notes# mine; ls-files -o -x #*#; clean -f -e #*#",
  "an exclusion may end in a space": "!write 't ' mine; ls-files -o -x 't '; clean -f -e 't '",
  "reset --hard keeps the current folder": "'r/e f': reset --hard odd",
  "apply keeps the current folder": "diff --output=../fix HEAD odd; 'r/e f': apply ../../fix",
  "mv refuses a file that has become a folder": "!write a/k mine; mv a m",
};

test("commands on a dirty tree end as in git", async (t) => {
  await using twins = new Twins("everything", DIRTY_SCENE.setup);
  for (const [name, steps] of Object.entries(SAME)) {
    await t.step(name, async () => {
      assertEquals(await twins.replay(steps.split("; ")), undefined);
      assertEquals([...twins.intended.keys()], []);
    });
  }
});

test("an autostash keeps both a staged file and the folder in its place", async () => {
  await using twins = new Twins("losses");
  const steps = ["!line a 4 staged", "add a", "!write a/k mine", "rebase --autostash v1"];
  assertEquals(await twins.replay(steps), undefined);
});

test("sequences on a dirty tree lose nothing that git keeps (seeded)", async () => {
  await using twins = new Twins("losses", DIRTY_SCENE.setup);

  for (const seed of drawSeeds(2)) {
    const loss = await twins.replay(randomSteps(seed, STEPS, () => twins.state, DIRTY_SCENE));
    assert(loss === undefined, `seed ${seed}: ${loss}`);
  }

  console.log(twins.counts);
  if (IS_SHORT_FORM) assertGreater(twins.counts.commands, STEPS);
});
