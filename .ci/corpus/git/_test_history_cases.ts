/** Reading the history. */
import type { Case } from "../case.ts";
import { toCase } from "./_test_repository.ts";

export { setUp, skipReason } from "./_test_repository.ts";

export const cases: Case[] = [
  toCase({
    task: "List the commits of a range",
    theirs: "git log --format=%s main..side",
    ours: async (git) => (await git.log("main..side")).map(({ message }) => message).join(""),
    result: "Side",
  }),
  toCase({
    task: "Follow a file through a rename",
    given: "git mv a.txt b.txt && git commit -qm Move",
    theirs: "git log --format=%s --follow b.txt",
    ours: async (git) => {
      const commits = await git.log("HEAD", { paths: ["b.txt"], follow: true });
      return commits.map(({ message }) => message).join("");
    },
    result: "Move\nTwo\nOne",
  }),
  toCase({
    task: "Search the history for a text",
    theirs: "git log --format=%s --all -Srival",
    ours: (git) => git.run(["log", "--format=%s", "--all", "-Srival"]),
    result: "Rival",
  }),
  toCase({
    task: "Read a file of an older commit",
    theirs: "git show HEAD~1:a.txt",
    ours: (git) => git.readTextFile("HEAD~1", "a.txt"),
    result: "a\nb",
  }),
  toCase({
    task: "List the files of a branch",
    theirs: "git ls-tree -r --name-only side",
    ours: async (git) =>
      (await git.listTree("side", { recursive: true })).map(({ path }) => path).join("\n"),
    result: ".gitignore\na.txt\nside.txt",
  }),
  toCase({
    task: "List the files that a branch has changed",
    theirs: "git diff --name-only main...side",
    ours: async (git) => (await git.changedFiles("main...side")).map(({ path }) => path).join("\n"),
    result: "side.txt",
  }),
  toCase({
    task: "Show the staged changes",
    given: "echo c >> a.txt && git add .",
    theirs: "git diff --staged | tail -n 4",
    ours: async (git) => (await git.diff({ staged: true })).split("\n").slice(-5).join("\n"),
    result: "@@ -1,2 +1,3 @@\n a\n b;\n+c",
  }),
  toCase({
    task: "Show changes relative to a folder",
    given: "git config diff.relative true && mkdir d && touch d/x top && git add .",
    theirs: "git -C d diff --staged --name-only",
    ours: (git) => git.run(["-C", "d", "diff", "--staged", "--name-only"]),
    result: "x",
  }),
  toCase({
    task: "Blame, without the commits that only reformat",
    given: "git rev-parse HEAD > .git-blame-ignore-revs && " +
      "git config blame.ignoreRevsFile .git-blame-ignore-revs",
    theirs: "git blame --line-porcelain a.txt | sed -n 's/^summary //p'",
    ours: async (git) =>
      (await git.blame("HEAD", "a.txt")).map(({ commit }) => commit.message).join(""),
    result: "One\nOne",
  }),
  toCase({
    task: "Blame backwards, or only since a date",
    theirs: "git blame --reverse HEAD~1.. --line-porcelain a.txt | sed -n 's/^summary //p'",
    result: "Two\nOne",
    difference: {
      kind: "missing",
      reason: "`blame` has no `--reverse` or `--since`. Use `log -S` to find where a line was " +
        "removed, and a range such as `v1..` to limit the search.",
    },
  }),
  toCase({
    task: "Search the files",
    theirs: "git grep -n b",
    ours: (git) => git.run(["grep", "-n", "b"]),
    result: "a.txt:2:b;",
  }),
  toCase({
    task: "Name a commit after a tag",
    given: "git tag -am First v1 HEAD~1",
    theirs: "git describe --tags --abbrev=0",
    ours: (git) => git.run(["describe", "--tags", "--abbrev=0"]),
    result: "v1",
  }),
  toCase({
    task: "Count commits by author",
    theirs: "git shortlog -sn HEAD",
    ours: (git) => git.run(["shortlog", "-sn", "HEAD"]),
    result: "     2\tA U Thor",
  }),
  toCase({
    task: "Find the commit that broke something",
    given: "git commit -q --allow-empty -m Three",
    theirs: "git bisect start HEAD HEAD~2 > /dev/null && " +
      "git bisect run grep -qx b a.txt > /dev/null && " +
      "git log --format=%s -1 bisect/bad",
    ours: async (git) => {
      const isGood = async (id: string) => await git.readTextFile(id, "a.txt") === "a\nb\n";
      const culprit = await git.bisect("HEAD~2", "HEAD", isGood);
      return (await git.log(culprit))[0]!.message;
    },
    result: "Two",
  }),
  toCase({
    task: "Send a commit as a patch",
    given: "git format-patch -1 side --stdout > ../side.patch",
    theirs: "git am ../side.patch",
    ours: (git) => git.run(["am", "../side.patch"]),
    inspect: "git log --format=%s",
    result: "Side\nTwo\nOne",
  }),
];
