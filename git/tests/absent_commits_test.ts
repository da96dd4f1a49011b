// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { env } from "../methods/_test_repositories.ts";
import { Git, Repository, resolveRevision } from "../mod.ts";

const ZERO = "0".repeat(40);

/** Registers a test that gets a repository of the commits a to d. */
function testWithCommits(name, run) {
  ifAllowed.test(name, async () => {
    using folder = temporaryFolder();
    const options = { env, bare: true, initialBranch: "main" };
    const git = await Git.init(`${folder.path}/origin.git`, options);
    const ids = {};
    for (const name of ["a", "b", "c", "d"]) ids[name] = await git.commitFiles(name, { f: name });

    const clone = (depth) => Git.clone(git.directory, `${folder.path}/copy`, { env, depth });
    await run({ git, ids, clone });
  });
}

/** Returns the subjects of each range as one word, or the code of its error. */
function logs(git, ranges, options?) {
  return Promise.all(ranges.map((range) =>
    git.log(range, options).then(
      (commits) => commits.map(({ message }) => message.trim()).join(""),
      (error) => error.code,
    )
  ));
}

testWithCommits(
  "`log()` lists the commits of a push that creates or deletes a branch",
  async ({ git, ids }) => {
    const ranges = [`${ZERO}..${ids.d}`, `${ids.d}..${ZERO}`];
    const follow = { paths: ["f"], follow: true };
    assertEquals([...await logs(git, ranges), ...await logs(git, ranges, follow)], [
      "dcba",
      "",
      "dcba",
      "",
    ]);
  },
);

testWithCommits("`push()` of the zero id deletes a branch", async ({ git, clone }) => {
  await git.branch("old");
  const copy = await clone();
  await copy.push("origin", [`${ZERO}:refs/heads/old`]);
  assertEquals(await git.branches(), ["main"]);
});

testWithCommits(
  "`log()` takes a range with an end beyond a shallow clone",
  async ({ ids: { a, b }, clone }) => {
    assertEquals(
      await logs(await clone(2), [
        `${a}..HEAD`,
        `${b}..`,
        "HEAD~2..HEAD",
        "HEAD^^..HEAD",
        `HEAD..${a}`,
      ]),
      ["dc", "dc", "dc", "dc", ""],
    );
  },
);

testWithCommits(
  "`^{commit}` demands that an end of the range is in the shallow clone",
  async ({ ids: { a, c }, clone }) => {
    assertEquals(
      await logs(await clone(2), [a, "HEAD~2", c].map((base) => `${base}^{commit}..HEAD`)),
      ["refused", "refused", "d"],
    );
  },
);

testWithCommits(
  "The commands take a range that starts at the parent of a shallow clone",
  async ({ clone }) => {
    const copy = await clone(2);
    const actual = [
      await copy.run(["log", "--format=%s", "HEAD~2..HEAD"]),
      await copy.run(["rev-list", "--count", "HEAD~2..HEAD"]),
    ];
    assertEquals(actual, ["d\nc\n", "2\n"]);
  },
);

testWithCommits(
  "`HEAD~1` is the parent's id at the end of a shallow clone",
  async ({ ids, clone }) => {
    const copy = await clone(1);
    using repository = Repository.open(copy.directory);
    const actual = [
      await copy.resolve("HEAD~1"),
      (await copy.run(["rev-parse", "HEAD~1"])).trim(),
      resolveRevision(repository, "HEAD~1"),
    ].map((id) => id === ids.c);
    assertEquals(actual, [true, true, true]);
  },
);

testWithCommits(
  "An ancestor beyond the parent of a shallow clone has the code `not_found`",
  async ({ clone }) => {
    const copy = await clone(1);
    using repository = Repository.open(copy.directory);
    const calls = [
      copy.resolve("HEAD~2"),
      copy.log("HEAD~2..HEAD"),
      copy.run(["log", "HEAD~2..HEAD"]),
      Promise.resolve().then(() => resolveRevision(repository, "HEAD~2")),
    ];
    assertEquals(
      await Promise.all(calls.map((call) => call.catch((error) => error.code))),
      Array(4).fill("not_found"),
    );
  },
);
