/** Staging, committing and undoing. */
import { Git } from "../../../git/mod.ts";
import type { Case } from "../case.ts";
import { gitOptions, toCase } from "./_test_repository.ts";

export { setUp, skipReason } from "./_test_repository.ts";

export const cases: Case[] = [
  toCase({
    task: "Create a repository",
    theirs: "git init -b trunk ../new",
    ours: (git) => Git.init(`${git.directory}/../new`, { ...gitOptions(), initialBranch: "trunk" }),
    inspect: "git -C ../new branch --show-current",
    result: "trunk",
  }),
  toCase({
    task: "List changed files",
    given: "echo c >> a.txt && touch new.txt debug.log",
    theirs: "git status --short | cut -c4-",
    ours: async (git) => (await git.status()).map(({ path }) => path).join("\n"),
    result: "a.txt\nnew.txt",
  }),
  toCase({
    task: "Stage everything",
    given: 'rm a.txt && echo n > "grüße 1.txt" && touch debug.log',
    theirs: "git add .",
    ours: (git) => git.stage(["."]),
    inspect: "git -c core.quotePath=false status --short",
    result: 'D  a.txt\nA  "grüße 1.txt"',
  }),
  toCase({
    task: "Stage files by a pattern",
    given: "touch x.md y.md z.txt",
    theirs: "git add '*.md'",
    ours: (git) => git.run(["add", "*.md"]),
    inspect: "git status --short",
    result: "A  x.md\nA  y.md\n?? z.txt",
  }),
  toCase({
    task: "Unstage a file",
    given: "echo c >> a.txt && git add .",
    theirs: "git restore --staged a.txt",
    ours: (git) => git.unstage(["a.txt"]),
    inspect: "git status --short",
    result: " M a.txt",
  }),
  toCase({
    task: "Discard an edit",
    given: "echo c >> a.txt",
    theirs: "git restore a.txt",
    ours: (git) => git.restore(["a.txt"]),
    inspect: "cat a.txt",
    result: "a\nb;",
  }),
  toCase({
    task: "Stop tracking a file",
    theirs: "git rm --cached a.txt",
    ours: (git) => git.remove(["a.txt"], { cached: true }),
    inspect: "git status --short",
    result: "D  a.txt\n?? a.txt",
  }),
  toCase({
    task: "Rename a file",
    theirs: "git mv a.txt b.txt",
    ours: (git) => git.run(["mv", "a.txt", "b.txt"]),
    inspect: "git status --short",
    result: "R  a.txt -> b.txt",
  }),
  toCase({
    task: "Commit all edits as another author",
    given: "echo c >> a.txt",
    theirs: "git commit -am Three --author='Bob <bob@example.com>'",
    ours: (git) => git.commit("Three", { all: true, author: "Bob <bob@example.com>" }),
    inspect: "git show --format='%an %s' --name-only",
    result: "Bob Three\n\na.txt",
  }),
  toCase({
    task: "Amend the last commit",
    given: "echo c >> a.txt",
    theirs: "git commit -a --amend --no-edit",
    ours: (git) => git.commit(undefined, { all: true, amend: true }),
    inspect: "git log --format=%s && git show HEAD:a.txt",
    result: "Two\nOne\na\nb;\nc",
  }),
  toCase({
    task: "Commit with a fixed committer and date",
    given: "git switch -q --detach",
    theirs: "git switch -q main && " +
      "echo n > n.txt && " +
      "git add . && " +
      "export GIT_COMMITTER_NAME=Bot GIT_COMMITTER_EMAIL=bot@example.com && " +
      "export GIT_COMMITTER_DATE=2020-01-01T00:00:00Z && " +
      "git commit -qm New --date=2020-01-01T00:00:00Z",
    ours: (git) =>
      git.commitFiles("New", { "n.txt": "n\n" }, {
        branch: "main",
        committer: "Bot <bot@example.com>",
        committerDate: new Date("2020-01-01"),
      }),
    inspect: "git rev-parse main",
    result: "8af781ae1676500018defb68e539acf94e1b5840",
  }),
  toCase({
    task: "Undo a commit, and keep its changes",
    theirs: "git reset --soft HEAD~1",
    ours: (git) => git.reset("HEAD~1", "soft"),
    inspect: "git log --format=%s && git status --short",
    result: "One\nM  a.txt",
  }),
  toCase({
    task: "Throw away a commit and all edits",
    given: "echo c >> a.txt",
    theirs: "git reset --hard HEAD~1",
    ours: (git) => git.reset("HEAD~1", "hard"),
    inspect: "cat a.txt",
    result: "a\nb",
  }),
  toCase({
    task: "Revert a commit",
    theirs: "git revert --no-edit HEAD",
    ours: (git) => git.revert("HEAD"),
    inspect: "git log --format=%s -1 && cat a.txt",
    result: 'Revert "Two"\na\nb',
  }),
  toCase({
    task: "Stash work, and take it to another branch",
    given: "echo tmp >> .gitignore && touch new.txt",
    theirs: "git stash -u && git switch side && git stash pop",
    ours: async (git) => {
      await git.stash({ untracked: true });
      await git.checkout("side");
      await git.stashPop();
    },
    inspect: "git status --short --branch",
    result: "## side\n M .gitignore\n?? new.txt",
  }),
  toCase({
    task: "Delete untracked files",
    given: "mkdir d && touch d/x debug.log",
    theirs: "git clean -fd",
    ours: (git) => git.run(["clean", "-fd"]),
    inspect: "ls",
    result: "a.txt\ndebug.log",
  }),
  toCase({
    task: "Change a setting",
    theirs: "git config pull.rebase true",
    ours: (git) => git.setConfig("pull.rebase", true),
    inspect: "git config pull.rebase",
    result: "true",
  }),
];
