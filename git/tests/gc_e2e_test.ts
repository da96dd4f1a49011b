// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { ourGitHere, realGit } from "./_test_support.ts";
import { testWithGit } from "./_test_workshop.ts";

const AGE = "find .git/objects -type f -exec touch -t 202001010000 {} +";
const FORGET = "git reset -q --hard HEAD~; git reflog expire --expire=now --all";
const OBJECTS = "cat-file --batch-all-objects --batch-check";

const SCENES = {
  "the index's trees": `mkdir d; echo x > d/x; git add d; git write-tree; ${AGE}`,
  "a resolved conflict": `git checkout -qb side HEAD~; save a side; git checkout -q main
    git cherry-pick -n side || git add a; git branch -D side
    git reflog expire --expire=now --all; ${AGE}`,
  "a commit graph": `git gc -q; ${FORGET}; ${AGE}`,
  "a split commit graph": `git commit-graph write --reachable --split; ${FORGET}; ${AGE}`,
  "a recent commit on old, packed ones": `git repack -adq; ${AGE}
    git commit-tree -p HEAD -m recent HEAD~^{tree}; ${FORGET}`,
  "a shallow end that has expired": `git rev-parse HEAD > .git/shallow
    git checkout -q --orphan new; save a new; git branch -D main
    git reflog expire --expire=now --all; ${AGE}`,
};

for (const [name, script] of Object.entries(SCENES)) {
  testWithGit(`\`gc\` leaves what Git's leaves, with ${name}`, async ({ sh, ours }) => {
    await sh(`cd up; ${script}; cp -Rp . ../twin; git -C ../twin gc -q`);
    await ours("-C up gc");

    const state = `git ${OBJECTS}; cat .git/shallow || :`;
    assertEquals(await sh(`cd up; ${state}`), await sh(`cd twin; ${state}`));
    await sh("cd up; git fsck; git gc -q");
  });
}

testWithGit("an unreadable expiry is refused", async ({ root, sh }) => {
  const before = await sh(`cd up; git repack -adq; ${FORGET}; ${AGE}; git ${OBJECTS}`);
  for (
    const line of [
      "gc --prune=no",
      "-c gc.pruneExpire=off gc",
      "-c gc.pruneExpire=false gc",
      "prune --expire=none",
    ]
  ) {
    for (const git of [realGit, ourGitHere]) {
      assertEquals((await git(`${root}/up`, ...line.split(" "))).code, 128, line);
    }
  }
  assertEquals(await sh(`git -C up ${OBJECTS}`), before);
});

for (const filter of ["blob:none", "tree:0"]) {
  testWithGit(`\`gc\` downloads nothing after --filter=${filter}`, async ({ root, sh, ours }) => {
    const before = await sh(`git -C up config uploadpack.allowFilter true
      git clone -q --filter=${filter} file://${root}/up part; cd part; save b local
      git ${OBJECTS}; echo garbage | git hash-object -w --stdin >&2`);
    await ours("-C part gc --prune=now");

    assertEquals(await sh(`git -C part ${OBJECTS}`), before);
    await sh("cd part; git fsck; git gc -q");
  });
}

for (const line of ["gc --keep-largest-pack", "-c gc.bigPackThreshold=200 gc"]) {
  testWithGit(`\`${line}\` keeps the pack that Git keeps`, async ({ sh, ours }) => {
    await sh(`cd up; git repack -adq; ${FORGET}
      echo garbage | git hash-object -w --stdin | git pack-objects -q .git/objects/pack/pack
      ${AGE}; cp -Rp . ../twin; git -C ../twin ${line}`);
    await ours(`-C up ${line}`);

    assertEquals(await sh(`git -C up ${OBJECTS}`), await sh(`git -C twin ${OBJECTS}`));
  });
}
