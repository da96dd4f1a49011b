// @ts-nocheck: tests need no type annotations
// Needs Deno: it imports the source of earlier releases.
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { env } from "../../../git/methods/_test_repositories.ts";
import { acrossReleases } from "./releases.ts";

const ZERO = "0".repeat(40);

/** Registers a program that gives the same on both releases, in a repository of commits a to d. */
function unchanged(name, result, program) {
  acrossReleases(name, { "0.5.0": result, now: result }, async (release) => {
    using folder = temporaryFolder();
    const api = await release.load("git");
    const options = { env, bare: true, initialBranch: "main" };
    const git = await api.Git.init(`${folder.path}/origin.git`, options);
    const ids = {};
    for (const name of ["a", "b", "c", "d"]) ids[name] = await git.commitFiles(name, { f: name });

    const clone = (depth) => api.Git.clone(git.directory, `${folder.path}/copy`, { env, depth });
    return await program({ api, git, ids, clone });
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

unchanged(
  "`log()` lists the commits of a push that creates or deletes a branch",
  ["dcba", "", "dcba", ""],
  async ({ git, ids }) => {
    const ranges = [`${ZERO}..${ids.d}`, `${ids.d}..${ZERO}`];
    const follow = { paths: ["f"], follow: true };
    return [...await logs(git, ranges), ...await logs(git, ranges, follow)];
  },
);

unchanged("`push()` of the zero id deletes a branch", ["main"], async ({ git, clone }) => {
  await git.branch("old");
  const copy = await clone();
  await copy.push("origin", [`${ZERO}:refs/heads/old`]);
  return await git.branches();
});

unchanged(
  "`log()` takes a range with an end beyond a shallow clone",
  ["dc", "dc", "dc", "dc", ""],
  async ({ ids: { a, b }, clone }) =>
    logs(await clone(2), [`${a}..HEAD`, `${b}..`, "HEAD~2..HEAD", "HEAD^^..HEAD", `HEAD..${a}`]),
);

unchanged(
  "`^{commit}` demands that an end of the range is in the shallow clone",
  ["refused", "refused", "d"],
  async ({ ids: { a, c }, clone }) =>
    logs(await clone(2), [a, "HEAD~2", c].map((base) => `${base}^{commit}..HEAD`)),
);

unchanged(
  "The commands take a range that starts at the parent of a shallow clone",
  ["d\nc\n", "2\n"],
  async ({ clone }) => {
    const copy = await clone(2);
    return [
      await copy.run(["log", "--format=%s", "HEAD~2..HEAD"]),
      await copy.run(["rev-list", "--count", "HEAD~2..HEAD"]),
    ];
  },
);

unchanged(
  "`HEAD~1` is the parent's id at the end of a shallow clone",
  [true, true, true],
  async ({ api, ids, clone }) => {
    const copy = await clone(1);
    using repository = api.Repository.open(copy.directory);
    return [
      await copy.resolve("HEAD~1"),
      (await copy.run(["rev-parse", "HEAD~1"])).trim(),
      api.resolveRevision(repository, "HEAD~1"),
    ].map((id) => id === ids.c);
  },
);

unchanged(
  "An older ancestor has the code `not_found`",
  Array(4).fill("not_found"),
  async ({ api, clone }) => {
    const copy = await clone(1);
    using repository = api.Repository.open(copy.directory);
    const calls = [
      copy.resolve("HEAD~2"),
      copy.log("HEAD~2..HEAD"),
      copy.run(["log", "HEAD~2..HEAD"]),
      Promise.try(() => api.resolveRevision(repository, "HEAD~2")),
    ];
    return await Promise.all(calls.map((call) => call.catch((error) => error.code)));
  },
);
