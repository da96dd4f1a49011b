/** Cloning, fetching and pushing. */
import { Git } from "../../../git/mod.ts";
import type { Case } from "../case.ts";
import { gitOptions, toCase } from "./_test_repository.ts";

export { setUp, skipReason } from "./_test_repository.ts";

export const cases: Case[] = [
  toCase({
    task: "Clone a repository",
    theirs: "git clone ../origin.git ../copy",
    ours: (git) =>
      Git.clone(`${git.directory}/../origin.git`, `${git.directory}/../copy`, gitOptions()),
    inspect: "git -C ../copy log --format=%s",
    result: "Two\nOne",
  }),
  toCase({
    task: "Clone the last commit of one branch",
    theirs: 'git clone --depth 1 -b side "file://$PWD" ../copy',
    ours: (git) =>
      Git.clone(`file://${git.directory}`, `${git.directory}/../copy`, {
        ...gitOptions(),
        depth: 1,
        branch: "side",
      }),
    inspect: "git -C ../copy log --format=%s",
    result: "Side",
  }),
  toCase({
    task: "Fetch, and forget deleted branches",
    given: "git update-ref refs/remotes/origin/gone HEAD",
    theirs: "git fetch --prune",
    ours: (git) => git.fetch("origin", { prune: true }),
    inspect: "git branch -r",
    result: "  origin/main",
  }),
  toCase({
    task: "Fetch with `-4`",
    given: "git push -qf origin side:main && git update-ref refs/remotes/origin/main HEAD~1",
    theirs: "git fetch -4",
    ours: (git) => git.run(["fetch", "-4"]),
    inspect: "git log --format=%s -1 origin/main",
    result: "Side",
  }),
  toCase({
    task: "Pull with a rebase",
    given: "git push -qf origin side:main && " +
      "git update-ref refs/remotes/origin/main HEAD~1 && " +
      "git reflog expire --expire=all --all",
    theirs: "git pull --rebase",
    ours: (git) => git.pull({ rebase: true }),
    inspect: "git log --format=%s",
    result: "Two\nSide\nOne",
  }),
  toCase({
    task: "Publish a branch",
    given: "git switch -q side",
    theirs: "git push -u origin side",
    ours: (git) => git.push("origin", ["side"], { setUpstream: true }),
    inspect: "git status --short --branch",
    result: "## side...origin/side",
  }),
  toCase({
    task: "Push a rewritten branch",
    given: "git commit -q --amend -m Better",
    theirs: "git push --force-with-lease",
    ours: (git) => git.run(["push", "--force-with-lease"]),
    inspect: "git -C ../origin.git log --format=%s",
    result: "Better\nOne",
  }),
  toCase({
    task: "Delete a remote branch",
    given: "git push -q origin side",
    theirs: "git push origin :side",
    ours: (git) => git.push("origin", [":side"]),
    inspect: "git -C ../origin.git branch",
    result: "* main",
  }),
  toCase({
    task: "Push tags under `push.gpgSign=if-asked`",
    given: "git tag v1 && git config push.gpgSign if-asked",
    theirs: "git push --tags",
    ours: (git) => git.push("origin", undefined, { tags: true }),
    inspect: "git -C ../origin.git tag",
    result: "v1",
  }),
  toCase({
    task: "Add a submodule",
    theirs: "git -c protocol.file.allow=always submodule add ../origin.git lib",
    ours: (git) =>
      git.run(["-c", "protocol.file.allow=always", "submodule", "add", "../origin.git", "lib"]),
    inspect: "git status --short",
    result: "A  .gitmodules\nA  lib",
  }),
];
