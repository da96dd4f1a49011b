// @ts-nocheck: tests need no type annotations
import { assertEquals, assertNotEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { Git } from "../git.ts";
import { env, scene } from "./_test_repositories.ts";

const UNKNOWN = "1".repeat(40);

const causeOf = (call) =>
  call.then(() => "no error", (error) => error.is("not_found") ? "not_found" : error.code);

ifAllowed.test("an id that names nothing is `not_found` in each method", async (t) => {
  using place = await scene();
  const { git } = place;
  const calls = [
    () => git.bisect(UNKNOWN, "HEAD", () => true),
    () => git.blame(UNKNOWN, "a"),
    () => git.branch("new", { start: UNKNOWN }),
    () => git.changedFiles(UNKNOWN),
    () => git.changedFiles("HEAD", { from: UNKNOWN }),
    () => git.checkout(UNKNOWN),
    () => git.cherryPick(UNKNOWN),
    () => git.commitEdit("Edit", { a: "" }, { branch: "side", base: UNKNOWN }),
    () => git.commitFiles("Edit", { a: "" }, { branch: "side", base: UNKNOWN }),
    () => git.diff({ commit: UNKNOWN }),
    () => git.diff({ from: UNKNOWN }),
    () => git.diff({ from: "HEAD", to: UNKNOWN }),
    () => git.findFile(UNKNOWN, "a"),
    () => git.listTree(UNKNOWN),
    () => git.log(UNKNOWN),
    () => git.log(`${UNKNOWN}..HEAD`),
    () => git.merge(UNKNOWN),
    () => git.merge(UNKNOWN, { branch: "side" }),
    () => git.readFile(UNKNOWN, "a"),
    () => git.readFiles(UNKNOWN),
    () => git.rebase(UNKNOWN),
    () => git.reset(UNKNOWN),
    () => git.restore(["a"], { source: UNKNOWN }),
    () => git.revert(UNKNOWN),
    () => git.revert(UNKNOWN, { branch: "side" }),
    () => git.tag("new", { target: UNKNOWN }),
  ];
  for (const call of calls) {
    await t.step(String(call), async () => assertEquals(await causeOf(call()), "not_found"));
  }
});

ifAllowed.test("a partial clone does not fetch the zero id of a range", async () => {
  using place = await scene();
  const { git, root } = place;
  await git.setConfig("uploadpack.allowFilter", true);
  await git.run(["clone", "--filter=blob:none", `file://${git.directory}`, `${root}/partial`]);

  const partial = await Git.open(`${root}/partial`, { env });
  assertEquals(await partial.log(`${"0".repeat(40)}..HEAD`), await git.log());
});

ifAllowed.test("a submodule's commit and a shallow clone's past are not damage", async () => {
  using place = await scene();
  const { git, root } = place;
  await git.run(["update-index", "--add", "--cacheinfo", `160000,${UNKNOWN},sub`]);
  await git.commit("Add a submodule");
  assertEquals(await git.resolve("HEAD:sub"), UNKNOWN);
  assertEquals(await causeOf(git.readFile("HEAD", "sub")), "not_found");
  assertEquals(await git.findFile("HEAD", "sub"), undefined);

  const shallow = await Git.clone(git.directory, `${root}/shallow`, { env, depth: 1 });
  for (const revision of ["HEAD~1", "HEAD~2"]) {
    assertEquals(await causeOf(shallow.readFile(revision, "a")), "not_found");
  }

  const commands = [
    "blame",
    "checkout",
    "diff",
    "log",
    "ls-tree",
    "merge",
    "rebase",
    "reset",
    "show",
  ];
  const calls = ["HEAD~1", "HEAD~1..HEAD", "HEAD~1:a", "HEAD~2"].flatMap((revision) => [
    ...commands.map((command) => [command, revision]),
    ["cat-file", "-p", revision],
    ["cherry-pick", revision],
  ]);
  for (const args of calls) {
    assertNotEquals(await causeOf(shallow.run(args)), "corrupt", args.join(" "));
  }
  assertNotEquals(await causeOf(shallow.diff({ from: "HEAD~1..HEAD" })), "corrupt");
});

ifAllowed.test("a damaged branch can be left and repaired", async () => {
  using place = await scene();
  const { git } = place;
  const id = await git.resolve("main");
  Deno.writeTextFileSync(`${git.directory}/.git/refs/heads/main`, "");

  assertEquals(await git.readTextFile("side", "c"), "side");
  await git.checkout("side", { force: true });
  await git.run(["update-ref", "refs/heads/main", id]);
  assertEquals(await git.branches(), ["ahead", "main", "rival", "side"]);
});

ifAllowed.test("lists of refs skip a stray file, and fail for a damaged ref", async () => {
  using place = await scene();
  const { git } = place;
  const put = (ref, text) => Deno.writeTextFileSync(`${git.directory}/.git/refs/${ref}`, text);
  put("heads/desktop.ini", "[.ShellClassInfo]\r\n");
  put("tags/Thumbs.db", "\xd0\xcf\x11\0\0");
  assertEquals(await git.branches(), ["ahead", "main", "rival", "side"]);
  assertEquals(await git.tags(), ["v1"]);

  for (const text of ["", "\0\0\0", "1a2b\n", "junk"]) {
    put("tags/v1", text);
    put("heads/side", text);
    assertEquals([await causeOf(git.branches()), await causeOf(git.tags())], [
      "corrupt",
      "corrupt",
    ]);
    assertEquals(await causeOf(git.log("side")), "corrupt");
  }
});

ifAllowed.test("picking the oldest commit of a shallow clone names the cause", async () => {
  using place = await scene();
  const { git, root } = place;
  const bare = await Git.clone(git.directory, `${root}/bare`, { env, depth: 1, bare: true });
  const copy = await Git.clone(git.directory, `${root}/copy`, { env, depth: 1 });
  for (const [clone, method] of [[bare, "revert"], [copy, "revert"], [copy, "cherryPick"]]) {
    const { code, message } = await clone[method]("HEAD").catch((error) => error);
    assertEquals([code, message.includes("the clone is shallow")], ["not_found", true], message);
  }
});
