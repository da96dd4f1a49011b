// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { ourGitHere, realGit } from "../tests/_test_support.ts";
import { testWithGit } from "../tests/_test_workshop.ts";

testWithGit("`%m` shows a commit's side without `--left-right`", async ({ root, sh }) => {
  await sh(`cd up; git branch side; save b left; save c both
    git checkout -q side; save d right; save c both`);

  for (const command of ["log", "rev-list"]) {
    for (const option of ["--date-order", "--cherry-mark", "--boundary", "--left-right"]) {
      const args = [`${root}/up`, command, option, "--format=%m %s", "main...side"];
      assertEquals((await ourGitHere(...args)).out, (await realGit(...args)).out, args.join(" "));
    }
  }
});

for (
  const line of [
    "log --all --format=%s,%S",
    "log --format=%s%+S main...side",
    "shortlog --format=%m%s main...side",
    "show -s --format=%s,%S side main side",
    "show -s --source --oneline",
  ]
) {
  testWithGit(`\`${line}\` tells where a commit was found`, async ({ root, sh }) => {
    await sh("cd up; git branch side; save b left; git checkout -q side; save d right");

    const args = [`${root}/up`, ...line.split(" ")];
    assertEquals((await ourGitHere(...args)).out, (await realGit(...args)).out);
  });
}
