// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { scene } from "./_test_repositories.ts";

const branch = "side";

ifAllowed.test("a read sees the writes that were called before it and not awaited", async () => {
  using place = await scene();
  const { git } = place;
  const calls = ["1", "2", "3"].flatMap((text) => [
    git.commitFiles(text, { c: text }, { branch }).then(() => "saved"),
    git.readTextFile(branch, "c"),
  ]);
  assertEquals(await Promise.all(calls), ["saved", "1", "saved", "2", "saved", "3"]);
});

ifAllowed.test("a read stays behind a write that waits for a young lock", async () => {
  using place = await scene();
  const { git } = place;
  await git.setConfig("core.filesRefLockTimeout", 60_000);
  const lock = `${git.directory}/.git/refs/heads/side.lock`;
  const writes = [
    () => git.commitFiles("Edit", { c: "new" }, { branch }),
    () => git.branch(branch, { force: true }),
  ];
  for (const write of writes) {
    const before = await git.resolve(branch);
    Deno.writeTextFileSync(lock, "");
    // This date keeps the lock young on a busy machine.
    const later = new Date(Date.now() + 3_600_000);
    Deno.utimeSync(lock, later, later);
    setTimeout(() => Deno.removeSync(lock), 50);

    const [, seen] = await Promise.all([write(), git.resolve(branch)]);
    assertEquals([seen === before, seen], [false, await git.resolve(branch)]);
  }
});

ifAllowed.test("a read passes a write once its lock has grown old", async () => {
  using place = await scene();
  const { git } = place;
  const lock = `${git.directory}/.git/refs/heads/side.lock`;
  Deno.writeTextFileSync(lock, "");

  const write = git.commitFiles("Edit", { c: "new" }, { branch });
  assertEquals(await git.readTextFile(branch, "c"), "side");
  Deno.removeSync(lock);
  await write;
});

/** Each write, and the ref that it waits for. */
const WRITES = [
  ["refs/heads/side", (git) => git.commitFiles("Edit", { c: "new" }, { branch })],
  ["refs/heads/side", (git) => git.commitEdit("Edit", { c: "new" }, { branch, base: branch })],
  ["refs/heads/side", (git) => git.merge("ahead", { branch })],
  ["refs/heads/side", (git) => git.revert(branch, { branch })],
  ["refs/heads/side", (git) => git.branch(branch, { force: true })],
  ["refs/tags/v1", (git) => git.tag("v1", { target: branch, force: true })],
  ["refs/heads/main", (git) => git.commit("Empty", { allowEmpty: true })],
  ["refs/heads/main", (git) => git.merge("ahead")],
  ["refs/heads/main", (git) => git.reset("ahead")],
  ["HEAD", (git) => git.checkout("ahead")],
];

ifAllowed.test("a write that waits for an old lock holds up only later writes", async (t) => {
  for (const [ref, write] of WRITES) {
    await t.step(String(write), async () => {
      using place = await scene();
      const { git } = place;
      await git.setConfig("core.filesRefLockTimeout", 60_000);
      const before = await git.resolve(ref);
      const lock = `${git.directory}/.git/${ref}.lock`;
      Deno.writeTextFileSync(lock, "");
      Deno.utimeSync(lock, 1, 1);

      const ended = [];
      const first = write(git).then(() => ended.push("first"));
      const second = git.setConfig("a.b", "c").then(() => ended.push("second"));
      assertEquals(await git.resolve(ref), before);
      assertEquals(await git.run(["rev-parse", ref]), `${before}\n`);
      assertEquals((await git.log("v1")).length, 2);
      assertEquals(ended, []);

      Deno.removeSync(lock);
      await Promise.all([first, second]);
      assertEquals(ended, ["first", "second"]);
      assertEquals(await git.resolve(ref) === before, false);
    });
  }
});
