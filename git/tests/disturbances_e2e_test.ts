// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { env } from "../methods/_test_repositories.ts";
import * as api from "../mod.ts";
import {
  faultsAfterDamage,
  faultsAtEachMoment,
  faultsBesideHousekeeping,
} from "./_test_disturbances.ts";
import { HAVE_GIT } from "./_test_support.ts";

const withGit = (name, fn) => Deno.test({ name, ignore: !HAVE_GIT, fn });

withGit(
  "each call gives Git's result with a repack or a prune between two file operations (seeded)",
  async () => {
    for (const seed of drawSeeds(3)) {
      assertEquals(await faultsBesideHousekeeping(api, { seed }), []);
    }
  },
);

withGit(
  "each call gives Git's result or `corrupt` after one file is damaged (seeded)",
  async () => {
    for (const seed of drawSeeds(3)) {
      assertEquals(await faultsAfterDamage(api, { seed, oneIn: 12 }), []);
    }
  },
);

withGit("a read, a commit and the deletion of a branch hold while `git gc` runs", async () => {
  const counts = { readFile: 40, commitFiles: 20, "branch with delete": 25 };
  for (const [name, cases] of Object.entries(counts)) {
    assertEquals(await faultsBesideHousekeeping(api, { seed: 1, cases, names: [name] }), []);
  }
});

withGit("a push and a clone of a folder succeed while `git gc` runs", async () => {
  assertEquals(await faultsAtEachMoment(api, "push onto a known commit", Infinity), []);
  assertEquals(await faultsAtEachMoment(api, "clone of a folder", 24), []);
});

withGit("no damage makes a file or a tree read as absent", async () => {
  const options = { seed: 1, oneIn: 1, names: ["readFile", "listTree"] };
  assertEquals(await faultsAfterDamage(api, options), []);
});

withGit("`fsck` accepts a commit that is made during the check", async () => {
  using folder = temporaryFolder();
  const git = await api.Git.init(folder.path, { env, bare: true });
  await git.commitFiles("Start", { "Home.md": "Hello" });
  const args = ["-c", "git update-ref HEAD $(git commit-tree -p HEAD -m Next HEAD^{tree})"];
  const { readDirSync } = Deno;
  using restore = new DisposableStack();
  restore.defer(() => Deno.readDirSync = readDirSync);

  // Another process commits while the last folder of loose objects is listed.
  Deno.readDirSync = (path) => {
    if (!String(path).endsWith("/objects/ff")) return readDirSync(path);
    new Deno.Command("sh", { args, cwd: git.directory, env }).outputSync();
    return [];
  };
  assertEquals(await git.run(["fsck", "--no-dangling"]), "");
});
