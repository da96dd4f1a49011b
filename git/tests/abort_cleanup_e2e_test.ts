// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { env } from "../methods/_test_repositories.ts";
import { Git } from "../mod.ts";
import { HAVE_GIT, shell } from "./_test_support.ts";

const withGit = (name, fn) =>
  Deno.test({ name: HAVE_GIT ? name : `${name} (git is not installed)`, ignore: !HAVE_GIT, fn });

// `side` conflicts with `main` in `f`, and changes `g` without a conflict.
const BRANCHES = `git init -q -b main .; echo base | tee f > g; git add .; git commit -qm base
  git checkout -qb side; echo side | tee f > g; git commit -qam side
  git checkout -q main; echo main > f; git commit -qam main`;

/** Registers a test that gets a repository with those branches, and a shell in it. */
function testInRepository(name, run) {
  withGit(name, async () => {
    using folder = temporaryFolder();
    const sh = async (script) => (await shell(folder.path, script)).out.trim();
    await sh(BRANCHES);
    await run(await Git.open(folder.path, { env }), sh);
  });
}

const statusAfterAbort = (git, sh, options) =>
  git.abort(options).then(() => sh("git status --short"), (error) => `throws ${error.code}`);

testInRepository("No file of an aborted merge reaches the next commit", async (git, sh) => {
  await git.merge("side");
  await sh("echo formatted >> g; echo text > notes");
  await git.stage(["g"]);
  await git.abort();

  await git.stage(["notes"]);
  await git.commit("notes");
  assertEquals(await sh("git show --name-only --format="), "notes");
});

const UNRECORDED = {
  "Git's squash with conflicts": "git merge --squash side",
  "Git's squash without conflicts": "git reset -q --hard HEAD~; git merge --squash side",
  "Git's `stash pop`": "git checkout -q side; echo mine > f; git stash; git checkout -q main; " +
    "git stash pop",
  "Git's `cherry-pick -n`": "git cherry-pick -n side",
  "`checkout -m`": "echo mine > f; git checkout -m side",
  "`apply --3way`": "git diff side~ side | git apply --3way",
};

for (const [name, script] of Object.entries(UNRECORDED)) {
  testInRepository(`\`Git.abort()\` cleans up after ${name}`, async (git, sh) => {
    await sh(script);
    const discardConflicts = !name.includes("squash");
    if (discardConflicts) assertEquals(await statusAfterAbort(git, sh), "throws usage");
    assertEquals(await statusAfterAbort(git, sh, { discardConflicts }), "");
  });
}

testInRepository("`Git.abort()` saves an unstaged edit in a rebase", async (git, sh) => {
  await git.rebase("side");
  await sh("echo mine > g");
  const status = await statusAfterAbort(git, sh);
  assertEquals([status, await sh("git show groundwork/aborted:g 2> /dev/null || true")], [
    "",
    "mine",
  ]);
});

/** What events and promises pass to a callback. */
const CALLBACK_ARGUMENTS = [
  [new Event("click")],
  [new Error("Failed")],
  [Object.assign(new Error("Failed"), { code: "EPIPE" })],
  ["SIGINT", 2],
  [null],
  [["f"]],
  [1, { detail: "more" }],
];

testInRepository(
  "`Git.abort()` ignores the arguments that it gets as a callback",
  async (git, sh) => {
    const results = [];
    for (const args of CALLBACK_ARGUMENTS) {
      await git.merge("side");
      await git.abort(...args);
      results.push(await sh("git status --short"));
    }
    assertEquals(results, CALLBACK_ARGUMENTS.map(() => ""));
  },
);

async function stageDuringMerge(git, sh) {
  await git.merge("side");
  await sh("echo mine > new; git add new");
}

testInRepository(
  "`Git.abort()` keeps a new file that was staged during a merge",
  async (git, sh) => {
    await stageDuringMerge(git, sh);
    assertEquals(await statusAfterAbort(git, sh), "A  new");
  },
);

testInRepository(
  "`keepWork: false` discards a file that was staged during a merge, which can then begin again",
  async (git, sh) => {
    await stageDuringMerge(git, sh);
    await git.abort({ keepWork: false });
    assertEquals((await git.merge("side")).conflicts, ["f"]);
  },
);
