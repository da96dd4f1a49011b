// @ts-nocheck: tests need no type annotations
import { assertEquals, assertStringIncludes } from "@std/assert";
import { ourGitHere, outputOf, realGit } from "./_test_support.ts";
import { testWithGit } from "./_test_workshop.ts";

/** Returns a script that commits `ours`, and writes a mail with `theirs` and another new file. */
function diverge(ours, theirs) {
  return `cd up; git checkout -qb side; ${theirs}; git add -A; save other new
    git format-patch -1 --stdout > ../mail
    git checkout -q main; ${ours}; git add -A; git commit -qm ours`;
}

/** Conflicts that write nothing to the file. */
const UNMARKED = {
  "that the patch deletes": ["a", "echo ours > a", "rm a"],
  "that is binary": ["a", "printf 'o\\0' > a", "printf 't\\0' > a"],
  "that is binary and new on both sides": ["n", "printf 'o\\0' > n", "printf 't\\0' > n"],
  "that the branch has made a link": ["a", "ln -sf elsewhere a", "echo theirs > a"],
};

for (const [name, [path, ours, theirs]] of Object.entries(UNMARKED)) {
  testWithGit(`\`am -3\` keeps the edit of a file ${name}`, async ({ root, sh }) => {
    await sh(`${diverge(ours, theirs)}; rm ${path}; echo mine > ${path}`);

    for (const git of [realGit, ourGitHere]) {
      for (const action of ["--abort", "--skip"]) {
        assertEquals((await git(`${root}/up`, "am", "-3", "../mail")).code, 128);
        assertEquals((await git(`${root}/up`, "am", action)).code, 0);
        assertEquals(await sh(`cat up/${path}`), "mine");
      }
    }
  });
}

testWithGit("`am -3` stores the edit of a renamed file that it deletes", async ({ root, sh }) => {
  await sh(`${diverge("mv a b", "rm a")}; echo mine > b`);
  const { err } = await ourGitHere(`${root}/up`, "am", "-3", "../mail");

  assertStringIncludes(err, "discard your 'b'");
  assertEquals(await sh(`cd up; git am --abort; ${/git show \w+/.exec(err)}`), "mine");
});

testWithGit("Git's `rebase --apply` counts as a rebase, not as `am`", async ({ root, sh }) => {
  await sh(`${diverge("echo ours > a", "echo theirs > a")}; ! git rebase --apply side`);
  const [heading] = (await sh("git -C up status")).split("\n");

  assertStringIncludes(await outputOf(ourGitHere(`${root}/up`, "status")), heading);
  assertStringIncludes((await ourGitHere(`${root}/up`, "rebase", "--abort")).err, "apply backend");
});

testWithGit(
  "`am -3` commits no part of a patch with a damaged hunk header",
  async ({ root, sh }) => {
    await sh(
      `${diverge("echo ours > b", "echo theirs > a")}; sed 's/^@@ -/@@ ?/' ../mail > ../damaged`,
    );
    const head = await sh("git -C up rev-parse HEAD");

    for (const git of [realGit, ourGitHere]) {
      assertEquals((await git(`${root}/up`, "am", "-3", "../damaged")).code, 128);
      assertEquals(await sh("git -C up rev-parse HEAD"), head);
      assertEquals((await git(`${root}/up`, "am", "--abort")).code, 0);
    }
  },
);
