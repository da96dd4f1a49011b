import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { temporaryDirectory } from "../_files.ts";
import { GitError } from "../errors.ts";
import { Git } from "../git.ts";
import { env, scene } from "./_test_repositories.ts";

const READS: [read: (git: Git, name: string) => Promise<unknown>, nothing: unknown][] = [
  [(git, name) => git.findFile(name, "a"), undefined],
  [(git, name) => git.findTextFile(name, "a"), undefined],
  [(git, name) => git.log(name), []],
  [(git, name) => git.listTree(name), []],
  [(git, name) => git.listTree(name, { path: "pages" }), []],
  [(git, name) => git.readFiles(name), new Map()],
  [(git, name) => git.changedFiles(name), []],
  [(git, name) => git.changedFiles(name, { from: name }), []],
  [(git, name) => git.diff({ commit: name }), ""],
  [(git, name) => git.mergeBase(name, name), undefined],
];

ifAllowed.test("a read of the branch that has no commit yet finds nothing", async () => {
  using root = temporaryDirectory();
  const git = await Git.init(root.path, { env, bare: true, initialBranch: "größe" });

  for (const [read, nothing] of READS) {
    for (const name of ["HEAD", "größe", "refs/heads/größe"]) {
      assertEquals(await read(git, name), nothing, `${read} of ${name}`);
    }
    await assertRejects(() => read(git, "misspelt"), GitError, "misspelt");
  }
  await assertRejects(() => git.readFile("größe", "a"), GitError, "'größe' has no file 'a'");
});

ifAllowed.test("`readTextFile()` tells an absent file from an unknown revision", async () => {
  using place = await scene();
  for (
    const [revision, message] of [
      ["main", "'main' has no file 'größe.json'"],
      ["mian", "unknown revision 'mian'"],
    ] as const
  ) {
    const read = () => place.git.readTextFile(revision, "größe.json");
    assertEquals((await assertRejects(read, GitError, message)).code, "not_found");
  }
});

ifAllowed.test("the zero id as `base` guards the first save", async () => {
  const base = "0".repeat(40);
  for (const method of ["commitFiles", "commitEdit"] as const) {
    using root = temporaryDirectory();
    const git = await Git.init(root.path, { env, bare: true, initialBranch: "main" });
    await git[method]("First", { a: "one" }, { base });
    await git[method]("Other file", { b: "two" }, { base });

    const late = git.commitFiles("Late", { a: "late" }, { base });
    assertEquals((await assertRejects(() => late, GitError)).code, "conflict");
    const { conflicts } = await git.commitEdit("Late", { a: "late" }, { base });
    assertEquals(conflicts.map(({ path }) => path), ["a"]);
    assertEquals(await git.readTextFile("main", "a"), "one");
    assertEquals((await git.log()).map(({ message }) => message), ["Other file\n", "First\n"]);
  }
});
