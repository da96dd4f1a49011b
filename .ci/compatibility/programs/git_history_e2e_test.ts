// @ts-nocheck: tests need no type annotations
// Needs Deno: it imports the source of earlier releases.
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { env } from "../../../git/methods/_test_repositories.ts";
import { acrossReleases, corrected } from "./releases.ts";

/** Makes a program that gets a bare repository in which `old` has become `new`. */
function inRepository(program) {
  return async (release) => {
    using folder = temporaryFolder();
    const { Git } = await release.load("git");
    const git = await Git.init(folder.path, { env, bare: true, initialBranch: "main" });
    await git.commitFiles("Start", { old: "text\n", "d/a": "a" });
    await git.commitFiles("Move", { old: null, new: "text\n" });
    await git.commitFiles("Edit", { new: "text\nmore\n", "d/b": "b" });
    return await program(git);
  };
}

corrected(
  "`commit-graph write --changed-paths` wrote no filters",
  { "0.5.0": false, now: true },
  inRepository(async (git) => {
    await git.run(["commit-graph", "write", "--reachable", "--changed-paths"]);
    return (await Deno.readTextFile(`${git.directory}/objects/info/commit-graph`)).includes("BDAT");
  }),
);

corrected(
  "`revList()` with a `pathspec` ignored a timeout",
  { "0.5.0": "finished", now: "TimeoutError" },
  async (release) => {
    const { MemoryRepository, Pathspec, revList } = await release.load("git");
    const repository = MemoryRepository.init();
    const commit = () => repository.commit({ author: "A <a@b> 0 +0000", message: "Nothing\n" });
    const include = Array.from({ length: 2_000 }, commit).slice(-1);

    // The timer is due before the walk starts.
    const signal = AbortSignal.timeout(1);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
    const walk = revList(repository.objects, { include, pathspec: new Pathspec(["a"]), signal });
    return await Array.fromAsync(walk).then(() => "finished", (error) => error.name);
  },
);

const FOLLOWED = [
  "Edit Move Start",
  "Edit",
  "Edit Move",
  "",
  "Edit Move",
  "Edit Start",
  "Edit Move Start",
  "",
  "usage",
];

acrossReleases(
  "`Git.log()` follows a file",
  { "0.5.0": FOLLOWED, now: FOLLOWED },
  inRepository((git) =>
    Promise.all([
      ["main", {}],
      ["main", { limit: 1 }],
      ["main", { limit: 1.5 }],
      ["main", { limit: 0 }],
      ["main~2..main", {}],
      ["main", { paths: ["d"] }],
      ["main", { paths: ["."] }],
      ["main^{tree}", {}],
      ["main", { paths: ["old", "new"] }],
    ].map(([revision, options]) =>
      git.log(revision, { paths: ["new"], follow: true, ...options }).then(
        (commits) => commits.map(({ message }) => message.trim()).join(" "),
        (error) => error.code,
      )
    ))
  ),
);

/** Makes a program that gets a working tree with one commit of the file `a`. */
function inWorkingTree(program) {
  return async (release) => {
    using folder = temporaryFolder();
    const { Git } = await release.load("git");
    const git = await Git.init(`${folder.path}/main`, { env, initialBranch: "main" });
    Deno.writeTextFileSync(`${git.directory}/a`, "old\n");
    await git.stage(["a"]);
    await git.commit("Start");
    return await program(git);
  };
}

corrected(
  "`git diff COMMIT` listed a file whose staged change was undone on disk",
  { "0.5.0": "a", now: "" },
  inWorkingTree(async (git) => {
    Deno.writeTextFileSync(`${git.directory}/a`, "staged\n");
    await git.stage(["a"]);
    Deno.writeTextFileSync(`${git.directory}/a`, "old\n");
    return (await git.run(["diff", "--name-only", "HEAD"])).trim();
  }),
);

corrected(
  "`git diff` said too much about a conflict",
  { "0.5.0": ["U\ta\nM\ta", true], now: ["U\ta", false] },
  inWorkingTree(async (git) => {
    await git.branch("side");
    await git.commitFiles("Theirs", { a: "theirs\n" }, { branch: "side" });
    Deno.writeTextFileSync(`${git.directory}/a`, "ours\n");
    await git.run(["commit", "-am", "Ours"]);
    await git.merge("side");
    Deno.writeTextFileSync(`${git.directory}/a`, "ours\n");

    const quiet = await git.run(["diff", "--quiet"]).catch((error) => error.message);
    return [(await git.run(["diff", "--name-status"])).trim(), quiet.includes("diff --cc")];
  }),
);

corrected(
  "`rev-parse --all` listed the detached `HEAD` of another worktree",
  { "0.5.0": ["refs/heads/main", "worktrees/other/HEAD"], now: ["refs/heads/main"] },
  inWorkingTree(async (git) => {
    await git.run(["worktree", "add", "--detach", "../other"]);
    await git.run(["commit", "--allow-empty", "-m", "Next"]);
    return (await git.run(["rev-parse", "--symbolic", "--all"])).trim().split("\n");
  }),
);
