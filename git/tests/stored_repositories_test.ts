// @ts-nocheck: tests need no type annotations
/** Repositories that releases have written, some in the middle of an operation. */
import { assertEquals } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import {
  checkFixtures,
  newFixture,
  packFolder,
  recordFixtures,
  saveFixture,
  unpackFixture,
} from "../../_internal/testing/store/fixtures.ts";
import { Git } from "../git.ts";
import { env, write } from "../methods/_test_repositories.ts";

const fixturesIn = (name) => ({
  folder: new URL(`../testdata/folders/${name}/`, import.meta.url),
  format: 1,
});
const REPOSITORIES = fixturesIn("repositories");
const UNDO_RECORDS = fixturesIn("undo_records");

/** A step is a command, or a file with its text. */
const HISTORY = [
  ...[["a", "one"], "add a", "commit -m one", "checkout -b rival"],
  ...[["a", "rival"], "commit -am rival", "checkout main", "tag -a v1 -m v1", "gc"],
  ...[["a", "stashed"], "stash", ["a", "two"], "commit -am two"],
];
const CONFLICTS = { squash: "merge --squash rival", stash: "stash pop" };

async function linesOf(git, command) {
  return (await git.run(command.split(" "))).split("\n").filter(Boolean);
}

async function assertWhole(git) {
  await git.run(["fsck", "--strict"]);
  assertEquals(await linesOf(git, "for-each-ref --format=%(refname):%(subject)"), [
    "refs/heads/main:two",
    "refs/heads/rival:rival",
    `refs/stash:WIP on main: ${(await linesOf(git, "rev-parse --short main~"))[0]} one`,
    "refs/tags/v1:v1",
  ]);
  // `gc` has expired the first entry.
  assertEquals(await linesOf(git, "log -g --format=%gs main"), ["commit: two"]);

  const texts = [];
  for (const name of ["v1", "rival", "stash", "main"]) {
    texts.push(await git.readTextFile(name, "a"));
  }
  assertEquals(texts, ["one", "rival", "stashed", "two"]);
  assertEquals(Deno.readTextFileSync(`${git.directory}/a`), "two");
}

recordFixtures("Git", async () => {
  for (const [note, conflict] of [[], ...Object.entries(CONFLICTS)]) {
    using folder = temporaryFolder();
    const git = await Git.init(folder.path, { env, initialBranch: "main" });
    for (const step of HISTORY) {
      if (typeof step === "string") await git.run(step.split(" "));
      else write(git, ...step);
    }

    // The command fails for its conflict.
    if (conflict) await git.run(conflict.split(" ")).catch(() => {});
    saveFixture(newFixture(conflict ? UNDO_RECORDS : REPOSITORIES, note), packFolder(folder.path));
  }
});

ifAllowed.test("a stored repository has all its refs, logs and files, and takes a commit", () =>
  checkFixtures(REPOSITORIES, async (fixture) => {
    using folder = temporaryFolder();
    unpackFixture(fixture, folder.path);
    const git = await Git.open(folder.path, { env });
    await assertWhole(git);
    assertEquals(await linesOf(git, "status --short"), []);

    write(git, "a", "three");
    await git.run(["commit", "-am", "three"]);
    const reopened = await Git.open(folder.path, { env });
    assertEquals(await linesOf(reopened, "log --format=%s"), ["three", "two", "one"]);
  }));

ifAllowed.test("`Git.abort()` undoes a squash or a stash by its stored record, and keeps other work", () =>
  checkFixtures(UNDO_RECORDS, async (fixture) => {
    using folder = temporaryFolder();
    unpackFixture(fixture, folder.path);
    const git = await Git.open(folder.path, { env });
    write(git, "notes", "mine");
    await git.stage(["notes"]);
    assertEquals(await linesOf(git, "status --short"), ["UU a", "A  notes"]);

    await git.abort({ discardConflicts: true });
    assertEquals(await linesOf(git, "status --short"), ["A  notes"]);
    await assertWhole(git);
  }));
