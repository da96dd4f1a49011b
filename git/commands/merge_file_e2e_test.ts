// @ts-nocheck: tests need no type annotations
import { assertEquals, assertStringIncludes } from "@std/assert";
import { ourGitHere, realGit } from "../tests/_test_support.ts";
import { testWithGit } from "../tests/_test_workshop.ts";

const RIVALS = [
  "--no-diff3",
  "--no-zdiff3",
  "--zdiff3 --diff3",
  "--diff3 --zdiff3",
  "--ours --theirs",
  "--theirs --union",
  "--ours --no-union",
];

testWithGit("`merge-file` obeys the last option for a style or a side", async ({ root, sh }) => {
  await sh(`cd up; git config merge.conflictStyle diff3
    printf 'ours\\nboth\\n' > ours; printf 'theirs\\nboth\\n' > theirs`);

  for (const options of RIVALS) {
    const args = [`${root}/up`, ...`merge-file -p ${options} ours a theirs`.split(" ")];
    const [ours, theirs] = [await ourGitHere(...args), await realGit(...args)];
    // The exit code is the number of conflicts.
    assertEquals(theirs.code, theirs.out.includes("<<<<<<<") ? 1 : 0, theirs.err);
    assertStringIncludes(theirs.out, "both");
    assertEquals([ours.code, ours.out], [theirs.code, theirs.out], options);
  }
});
