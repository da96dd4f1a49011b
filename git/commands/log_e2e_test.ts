// @ts-nocheck: tests need no type annotations
import { assertSameOutput } from "../tests/_test_support.ts";
import { testWithGit } from "../tests/_test_workshop.ts";

testWithGit("`%m` shows a commit's side without `--left-right`", async ({ root, sh }) => {
  await sh(`cd up; git branch side; save b left; save c both
    git checkout -q side; save d right; save c both`);

  for (const command of ["log", "rev-list"]) {
    for (const option of ["--date-order", "--cherry-mark", "--boundary", "--left-right"]) {
      await assertSameOutput(`${root}/up`, command, option, "--format=%m %s", "main...side");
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

    await assertSameOutput(`${root}/up`, ...line.split(" "));
  });
}
