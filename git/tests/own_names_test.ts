// @ts-nocheck: tests need no type annotations
/** A program's object may have any names beside those of its interface. */
import { assertEquals } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { env } from "../methods/_test_repositories.ts";
import { FileObjectStore, SHA1 } from "../plumbing.ts";
import { Git, Pathspec, revList } from "../mod.ts";

function refuse() {
  throw new Error("The program's own member was called");
}

/** Returns a subclass whose instances have fields of these names, which throw if they are called. */
const withOwn = (Base, ...names) =>
  class extends Base {
    constructor(...args) {
      super(...args);
      for (const name of names) this[name] = refuse;
    }
  };

ifAllowed.test("subclasses of `FileObjectStore` and `Pathspec` may have members of their own", async () => {
  using folder = temporaryFolder();
  const git = await Git.init(folder.path, { env, bare: true, initialBranch: "main" });
  for (const [index, path] of ["a", "b", "a"].entries()) {
    await git.commitFiles("Edit", { [path]: `${index}` });
  }
  const head = (await Deno.readTextFile(`${folder.path}/refs/heads/main`)).trim();
  // Filters let a walk skip commits.
  await git.run(["commit-graph", "write", "--reachable", "--changed-paths"]);

  const Store = withOwn(FileObjectStore, "packIndexes", "holdPacks");
  using store = new Store(`${folder.path}/objects`, SHA1);
  const count = async (pathspec) =>
    (await Array.fromAsync(revList(store, { include: [head], pathspec }))).length;
  class Wider extends Pathspec {
    matches = () => true;
  }
  assertEquals([...store.ids()].includes(head), true);
  assertEquals(await count(new (withOwn(Pathspec, "roots"))(["a"])), 2);
  assertEquals(await count(new Wider(["a"])), 3);
});
