/** Branches, tags and merges. */
import type { Case } from "../case.ts";
import { toCase } from "./_test_repository.ts";

export { setUp, skipReason } from "./_test_repository.ts";

export const cases: Case[] = [
  toCase({
    task: "Start a branch, with edits under way",
    given: "echo c >> a.txt",
    theirs: "git switch -c feature/x",
    ours: (git) => git.checkout("feature/x", { create: true }),
    inspect: "git status --short --branch",
    result: "## feature/x\n M a.txt",
  }),
  toCase({
    task: "Go back to the previous branch",
    given: "git switch -q side",
    theirs: "git switch -",
    ours: (git) => git.run(["switch", "-"]),
    inspect: "git branch --show-current",
    result: "main",
  }),
  toCase({
    task: "Delete a branch that is not merged",
    theirs: "git branch -D side",
    ours: (git) => git.branch("side", { delete: true, force: true }),
    inspect: "git branch",
    result: "* main\n  rival",
  }),
  toCase({
    task: "Rename the current branch",
    theirs: "git branch -m trunk",
    ours: (git) => git.run(["branch", "-m", "trunk"]),
    inspect: "git status --short --branch",
    result: "## trunk...origin/main",
  }),
  toCase({
    task: "Tag a release",
    theirs: "git tag -a v1.0 -m 'First release'",
    ours: (git) => git.tag("v1.0", { message: "First release" }),
    inspect: "git tag -n",
    result: "v1.0            First release",
  }),
  toCase({
    task: "Merge a branch",
    theirs: "git merge --no-edit side",
    ours: (git) => git.merge("side"),
    inspect: "git log --format=%s -1 && ls",
    result: "Merge branch 'side'\na.txt\nside.txt",
  }),
  toCase({
    task: "Squash a branch",
    theirs: "git merge --squash side && git commit -m All",
    ours: async (git) => {
      await git.merge("side", { squash: true });
      await git.commit("All");
    },
    inspect: "git log --format=%s && ls",
    result: "All\nTwo\nOne\na.txt\nside.txt",
  }),
  toCase({
    task: "Resolve a conflict",
    theirs: "git merge rival || echo both > a.txt && git add a.txt && git commit --no-edit",
    ours: async (git) => {
      await git.merge("rival");
      await Deno.writeTextFile(`${git.directory}/a.txt`, "both\n");
      await git.stage(["a.txt"]);
      await git.continue();
    },
    inspect: "git log --format=%s -1 && git show HEAD:a.txt",
    result: "Merge branch 'rival'\nboth",
  }),
  toCase({
    task: "Stage a file that still has conflict markers",
    given: "git merge rival || true",
    theirs: "git add a.txt",
    ours: (git) => git.stage(["a.txt"]),
    inspect: "git status --short",
    result: "M  a.txt",
    difference: {
      kind: "protective",
      reason:
        "`stage()` refuses it, since the next commit would record the markers as content and " +
        "lose the fact that the conflict is unresolved. Pass `force: true` if they belong " +
        "there.",
      error: /marker/,
    },
  }),
  toCase({
    task: "Abort a merge",
    given: "git merge rival || true",
    theirs: "git merge --abort",
    ours: (git) => git.abort(),
    inspect: "git status --short && cat a.txt",
    result: "a\nb;",
  }),
  toCase({
    task: "Rebase a branch",
    given: "git switch -q side",
    theirs: "git rebase main",
    ours: (git) => git.rebase("main"),
    inspect: "git log --format=%s",
    result: "Side\nTwo\nOne",
  }),
  toCase({
    task: "Fold a fixup into its commit",
    given: "echo c >> a.txt && " +
      "git commit -qa --fixup HEAD && " +
      "git config rebase.missingCommitsCheck error",
    theirs: "git -c sequence.editor=: rebase -i --autosquash HEAD~2",
    ours: (git) => git.run(["-c", "sequence.editor=:", "rebase", "-i", "--autosquash", "HEAD~2"]),
    inspect: "git log --format=%s && cat a.txt",
    result: "Two\nOne\na\nb;\nc",
  }),
  toCase({
    task: "Cherry-pick a commit",
    theirs: "git cherry-pick side",
    ours: (git) => git.cherryPick("side"),
    inspect: "git log --format=%s",
    result: "Side\nTwo\nOne",
  }),
  toCase({
    task: "Add a second working tree",
    theirs: "git worktree add ../second side",
    ours: (git) => git.run(["worktree", "add", "../second", "side"]),
    inspect: "ls ../second",
    result: "a.txt\nside.txt",
  }),
  toCase({
    task: "Create a branch in all submodules",
    given: "git config submodule.propagateBranches true",
    theirs: "git branch --recurse-submodules topic",
    inspect: "git branch --list topic",
    result: "  topic",
    difference: {
      kind: "missing",
      reason: "`branch` has no `--recurse-submodules`, and refuses `submodule.propagateBranches` " +
        "with `submodule.recurse`. Write `submodule foreach git branch NAME`.",
    },
  }),
];
