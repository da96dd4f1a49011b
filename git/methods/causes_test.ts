// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { GitError } from "../errors.ts";
import { Git } from "../git.ts";
import { scene, write } from "./_test_repositories.ts";

/** The calls of `exact` have the cause as their code. Those of `refused` have it as their reason. */
const CAUSES = {
  "an unknown revision": {
    cause: "not_found",
    exact: [
      (git) => git.resolve("no"),
      (git) => git.readFile("no", "a"),
      (git) => git.restore(["a"], { source: "no" }),
      (git) => git.checkout("no"),
      (git) => git.reset("no"),
      (git) => Git.clone(git.directory, `${git.directory}2`, { branch: "no" }),
    ],
    refused: [
      (git) => git.log("no"),
      (git) => git.log("main..no"),
      (git) => git.log("no", { paths: ["a"], follow: true }),
      (git) => git.diff({ from: "no" }),
      (git) => git.branch("x", { start: "no" }),
      (git) => git.branch("no", { delete: true }),
      (git) => git.tag("x", { target: "no" }),
      (git) => git.tag("no", { delete: true }),
      (git) => git.merge("no"),
      (git) => git.rebase("no"),
      (git) => git.rebase("side", { onto: "no" }),
      (git) => git.cherryPick("no"),
      (git) => git.revert("no"),
      (git) => git.bisect("no", "main", () => true),
      (git) => git.push(".", ["no"]),
      (git) => git.stashPop(),
    ],
  },
  "an unknown path": {
    cause: "not_found",
    exact: [
      (git) => git.stage(["no"]),
      (git) => git.restore(["no"]),
      (git) => git.commit("x", { paths: ["no"] }),
      (git) => git.readFile("HEAD", "no"),
    ],
    refused: [(git) => git.remove(["no"])],
  },
  "a missing remote": {
    cause: "not_found",
    exact: [(git) => git.fetch(), (git) => git.push()],
    refused: [(git) => git.pull()],
  },
  "a missing repository": {
    cause: "not_found",
    prepare: (git) => Deno.remove(git.directory, { recursive: true }),
    exact: [(git) => git.status(), (git) => git.run(["gc"]), (git) => Git.open(git.directory)],
  },
  "a name that is taken": {
    cause: "exists",
    exact: [(git) => git.checkout("side", { create: true })],
    refused: [(git) => git.branch("side"), (git) => git.tag("v1")],
  },
  "a malformed name": {
    cause: "invalid",
    exact: [(git) => git.checkout("a..b", { create: true })],
    refused: [(git) => git.branch("a..b"), (git) => git.tag("a..b")],
  },
  "a local change": {
    cause: "conflict",
    prepare: (git) => write(git, "a", "edit"),
    exact: [
      (git) => git.checkout("rival"),
      (git) => git.merge("rival"),
      (git) => git.rebase("rival"),
      (git) => git.reset("rival", "keep"),
    ],
    refused: [
      (git) => git.cherryPick("rival"),
      (git) => git.revert("HEAD"),
      (git) => git.remove(["a"]),
    ],
  },
  "an unresolved conflict": {
    cause: "conflict",
    prepare: (git) => git.merge("rival"),
    exact: [
      (git) => git.checkout("side"),
      (git) => git.merge("side"),
      (git) => git.rebase("side"),
      (git) => git.commit("x"),
      (git) => git.continue(),
      (git) => git.pull(),
    ],
    refused: [(git) => git.cherryPick("side"), (git) => git.stash(), (git) => git.restore(["a"])],
  },
  "a locked index": {
    cause: "locked",
    prepare: (git) => write(git, ".git/index.lock", ""),
    exact: [
      (git) => git.stage(["a"]),
      (git) => git.checkout("side"),
      (git) => git.merge("side"),
      (git) => git.rebase("side"),
      (git) => git.cherryPick("side"),
      (git) => git.commit("x"),
      (git) => git.reset("side"),
      (git) => git.remove(["a"]),
    ],
  },
  "a ref that another writer holds": {
    cause: "conflict",
    prepare(git) {
      for (const name of ["heads/side", "tags/v1"]) write(git, `.git/refs/${name}.lock`, "");
    },
    exact: [
      (git) => git.branch("side", { force: true }),
      (git) => git.tag("v1", { target: "side", force: true }),
    ],
    refused: [
      (git) => git.branch("side", { delete: true, force: true }),
      (git) => git.tag("v1", { delete: true }),
    ],
  },
};

ifAllowed.test("a missing upstream or object is `not_found` beside its code", async () => {
  using place = await scene();
  const { git } = place;
  for (const call of [() => git.resolve("@{u}"), () => git.tag("x", { target: "1".repeat(40) })]) {
    const error = await assertRejects(call, GitError);
    assertEquals([error.code, error.is("not_found")], ["invalid", true]);
  }
});

for (const [name, { cause, prepare, exact, refused = [] }] of Object.entries(CAUSES)) {
  ifAllowed.test(`${name} is "${cause}" in every method of \`Git\``, async () => {
    using place = await scene();
    await prepare?.(place.git);

    const wrong = [];
    for (const call of [...exact, ...refused]) {
      const error = await assertRejects(() => call(place.git), GitError);
      const code = exact.includes(call) ? cause : "refused";
      if (error.code !== code || !error.is(cause)) wrong.push(`${call}: ${error.code} ${error}`);
    }
    assertEquals(wrong, []);
  });
}

ifAllowed.test("`continue()` in a rebase with open conflicts is `conflict` beside its code", async () => {
  using place = await scene();
  await place.git.rebase("rival");

  const error = await assertRejects(() => place.git.continue(), GitError);
  assertEquals([error.code, error.is("conflict")], ["refused", true]);
});

ifAllowed.test("of concurrent clones into one folder, one succeeds and keeps its files", async () => {
  using place = await scene();
  for (const branches of [["main", "no"], ["no", "main"], ["main", "main"]]) {
    const folder = `${place.root}/${branches.join("-")}`;
    const results = await Promise.allSettled(
      branches.map((branch) => Git.clone(place.git.directory, folder, { branch })),
    );

    const codes = results.flatMap((result) => "reason" in result ? result.reason.code : []);
    assertEquals(codes, [branches.includes("no") ? "not_found" : "exists"]);
    assertEquals(Array.from(Deno.readDirSync(folder), ({ name }) => name).sort(), [".git", "a"]);
  }
});
