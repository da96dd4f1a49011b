// @ts-nocheck: tests need no type annotations
import { assertEquals, assertNotEquals } from "@std/assert";
import { ourGitHere } from "./_test_support.ts";
import { testWithGit } from "./_test_workshop.ts";

for (const isStale of [false, true]) {
  const name = isStale ? "a pruned commit is listed as an end" : "`gc` has run";
  testWithGit(`\`fetch --unshallow\` gets everything when ${name}`, async ({ root, sh, ours }) => {
    await sh(`git clone -q --bare --depth 1 file://${root}/up c.git; cd up; save a three`);
    await ours("-C c.git fetch --depth 1 origin +main:main");
    await ours("-C c.git gc --prune=now");
    if (isStale) await sh("git -C up rev-parse main main~ > c.git/shallow");
    await ours("-C c.git fetch --unshallow origin main");

    assertEquals(await sh("cd c.git; git fsck; git log --format=%s"), "three\ntwo\none");
  });
}

testWithGit("a fetch of an incomplete history moves nothing", async ({ root, sh }) => {
  // The remote takes the second end for complete, but only its commit is here.
  await sh(`(cd up; save a three); git clone -q --bare --depth 1 file://${root}/up c.git
    git -C up cat-file commit main~ |
      git -C c.git hash-object -t commit -w --stdin >> c.git/shallow
    cd up; save a four`);
  const state = "cd c.git; git show-ref; cat shallow";
  const before = await sh(state);

  const fetched = await ourGitHere(`${root}/c.git`, "fetch", "--unshallow", "origin", "main:main");
  assertNotEquals(fetched.code, 0);
  assertEquals(await sh(state), before);
});
