// @ts-nocheck: tests need no type annotations
/** Slips of a program that must not lose, leak or spoil a file. */
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { GitError } from "../errors.ts";
import { createGitHost } from "../transport/host.ts";
import { save, scene, write } from "./_test_repositories.ts";

const read = (git, path) => Deno.readTextFileSync(`${git.directory}/${path}`);

ifAllowed.test("`commitFiles()` refuses a `base` without a value", async () => {
  using repository = await scene();
  for (const base of [null, undefined]) {
    const call = () => repository.git.commitFiles("Edit", { a: "3" }, { branch: "side", base });
    await assertRejects(call, GitError, `"base" is ${base}`);
  }
});

Deno.test("`createGitHost()` refuses a guard without a value", () => {
  for (const name of ["authorize", "hideRef", "preReceive", "update"]) {
    const options = { root: "/", authorize: () => true, [name]: undefined };
    assertThrows(() => createGitHost(options), TypeError, `"${name}" is undefined`);
  }
});

ifAllowed.test("no method overwrites an ignored file without force", async () => {
  using repository = await scene();
  const { git } = repository;
  Deno.mkdirSync(`${git.directory}/.git/info`, { recursive: true });
  write(git, ".git/info/exclude", "b\nc\n");
  for (const path of ["b", "c"]) write(git, path, "local");

  const calls = [
    () => git.checkout("side"),
    () => git.merge("ahead"),
    () => git.merge("side"),
    () => git.cherryPick("side"),
    () => git.rebase("side"),
    () => git.reset("side", "keep"),
  ];
  for (const call of calls) {
    await assertRejects(call, GitError, "", String(call));
    assertEquals([read(git, "b"), read(git, "c")], ["local", "local"], String(call));
  }

  await git.checkout("side", { force: true });
  await git.run(["checkout", "ahead"]);
  assertEquals(read(git, "b"), "ahead");
});

ifAllowed.test("conflict markers are neither staged nor committed", async () => {
  using repository = await scene();
  const { git } = repository;
  await git.merge("rival");
  await assertRejects(() => git.commit("Save", { all: true }), GitError, "abort()");
  await assertRejects(() => git.stage(["."]), GitError, "'a'");
  write(git, "other", "new");
  await git.stage(["other"]);

  write(git, "a", "both");
  assertEquals(await git.readTextFile(await git.commit("Merge", { all: true }), "a"), "both");
});

ifAllowed.test("a resolved file may keep the markers that one side had", async () => {
  using repository = await scene();
  const { git } = repository;
  const example = "<<<<<<< example\n=======\n>>>>>>> example\n";
  await save(git, "a", example);
  await git.merge("rival");
  write(git, "a", example);
  await git.stage(["a"]);
  assertEquals((await git.continue()).conflicts, []);
});

ifAllowed.test("`commitEdit()` merges an edit that has other line ends", async () => {
  using repository = await scene();
  const { git } = repository;
  const edits = ["one\n2\n3\n4\n5\n", "1\r\n2\r\n3\r\n4\r\nfive\r\n"];
  for (const [branch, texts] of [["first", edits], ["second", edits.toReversed()]]) {
    const base = await git.commitFiles("Start", { a: "1\n2\n3\n4\n5\n" }, { branch });
    for (const a of texts) {
      assertEquals((await git.commitEdit("Edit", { a }, { branch, base })).conflicts, []);
    }
    assertEquals(await git.readTextFile(branch, "a"), "one\r\n2\r\n3\r\n4\r\nfive\r\n");

    const late = await git.commitEdit("Late", { a: "uno\n2\n3\n4\n5\n" }, { branch, base });
    assertEquals(late.conflicts.length, 1);
  }
});
