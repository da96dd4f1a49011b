// @ts-nocheck: tests need no type annotations
import { assertEquals, assertNotEquals } from "@std/assert";
import { ourGitHere, realGit } from "./_test_support.ts";
import { testWithGit } from "./_test_workshop.ts";

testWithGit("`stash pop` changes nothing while the index is locked", async ({ root, sh }) => {
  await sh("cd up; echo edit > a; git stash -q; touch .git/index.lock");
  for (const git of [realGit, ourGitHere]) {
    assertNotEquals((await git(`${root}/up`, "stash", "pop")).code, 0);
    assertEquals(await sh("cat up/a"), "two");
  }
});

testWithGit("`stash push` changes nothing while the index is locked", async ({ root, sh }) => {
  await sh("cd up; echo edit > a; git add a; echo new > b; touch .git/index.lock");
  for (const git of [realGit, ourGitHere]) {
    for (const option of ["--include-untracked", "--staged"]) {
      assertNotEquals((await git(`${root}/up`, "stash", "push", option)).code, 0);
      assertEquals(await sh("cd up; cat a b; git stash list"), "edit\nnew");
    }
  }
});

for (const file of [".DS_Store", "a"]) {
  testWithGit(`\`submodule update\` treats a stray ${file} as Git does`, async ({ sh, ours }) => {
    await sh(`git init -q top; cd top; git -c protocol.file.allow=always submodule add ../up sm
      git commit -qm sm; git submodule deinit sm; echo stray > sm/${file}
      cp -R . ../twin; git -C ../twin submodule update --init`);
    await ours("-C top submodule update --init");

    const state = `git status --short; cat a ${file}`;
    assertEquals(await sh(`cd top/sm; ${state}`), await sh(`cd twin/sm; ${state}`));
  });
}
