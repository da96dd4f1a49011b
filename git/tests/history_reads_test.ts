// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { env } from "../methods/_test_repositories.ts";
import { Git, MemoryRepository, Pathspec, revList } from "../mod.ts";

/** Registers a test that gets a bare repository in which `old` has become `new`. */
function testInRepository(name, run) {
  ifAllowed.test(name, async () => {
    using folder = temporaryFolder();
    const git = await Git.init(folder.path, { env, bare: true, initialBranch: "main" });
    await git.commitFiles("Start", { old: "text\n", "d/a": "a" });
    await git.commitFiles("Move", { old: null, new: "text\n" });
    await git.commitFiles("Edit", { new: "text\nmore\n", "d/b": "b" });
    await run(git);
  });
}

testInRepository("`commit-graph write --changed-paths` writes filters", async (git) => {
  await git.run(["commit-graph", "write", "--reachable", "--changed-paths"]);
  const actual = (await Deno.readTextFile(`${git.directory}/objects/info/commit-graph`)).includes(
    "BDAT",
  );
  assertEquals(actual, true);
});

Deno.test("`revList()` with a `pathspec` obeys a timeout", async () => {
  const repository = MemoryRepository.init();
  const commit = () => repository.commit({ author: "A <a@b> 0 +0000", message: "Nothing\n" });
  const include = Array.from({ length: 2_000 }, commit).slice(-1);

  // The timer is due before the walk starts.
  const signal = AbortSignal.timeout(1);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
  const walk = revList(repository.objects, { include, pathspec: new Pathspec(["a"]), signal });
  assertEquals(
    await Array.fromAsync(walk).then(() => "finished", (error) => error.name),
    "TimeoutError",
  );
});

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

testInRepository("`Git.log()` follows a file", async (git) => {
  assertEquals(
    await Promise.all([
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
    )),
    FOLLOWED,
  );
});

/** Registers a test that gets a working tree with one commit of the file `a`. */
function testInWorkingTree(name, run) {
  ifAllowed.test(name, async () => {
    using folder = temporaryFolder();
    const git = await Git.init(`${folder.path}/main`, { env, initialBranch: "main" });
    Deno.writeTextFileSync(`${git.directory}/a`, "old\n");
    await git.stage(["a"]);
    await git.commit("Start");
    await run(git);
  });
}

testInWorkingTree(
  "`git diff COMMIT` leaves out a file whose staged change was undone on disk",
  async (git) => {
    Deno.writeTextFileSync(`${git.directory}/a`, "staged\n");
    await git.stage(["a"]);
    Deno.writeTextFileSync(`${git.directory}/a`, "old\n");
    assertEquals((await git.run(["diff", "--name-only", "HEAD"])).trim(), "");
  },
);

testInWorkingTree(
  "`git diff` lists a conflict once, and prints no patch with `--quiet`",
  async (git) => {
    await git.branch("side");
    await git.commitFiles("Theirs", { a: "theirs\n" }, { branch: "side" });
    Deno.writeTextFileSync(`${git.directory}/a`, "ours\n");
    await git.run(["commit", "-am", "Ours"]);
    await git.merge("side");
    Deno.writeTextFileSync(`${git.directory}/a`, "ours\n");

    const quiet = await git.run(["diff", "--quiet"]).catch((error) => error.message);
    const actual = [(await git.run(["diff", "--name-status"])).trim(), quiet.includes("diff --cc")];
    assertEquals(actual, ["U\ta", false]);
  },
);

testInWorkingTree(
  "`rev-parse --all` leaves out the detached `HEAD` of another worktree",
  async (git) => {
    await git.run(["worktree", "add", "--detach", "../other"]);
    await git.run(["commit", "--allow-empty", "-m", "Next"]);
    assertEquals((await git.run(["rev-parse", "--symbolic", "--all"])).trim().split("\n"), [
      "refs/heads/main",
    ]);
  },
);
