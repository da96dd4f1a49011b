// @ts-nocheck: tests need no type annotations
import { assert, assertEquals, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { GitError } from "../errors.ts";
import { Git } from "../git.ts";
import { scene } from "./_test_repositories.ts";
import { SIGNATURES } from "./signatures.ts";

Deno.test("every method of `Git` has a signature", () => {
  const methods = [Git, Git.prototype].flatMap((owner) =>
    Object.getOwnPropertyNames(owner).filter((name) => typeof owner[name] === "function")
  );
  assertEquals(methods.sort(), [...Object.keys(SIGNATURES), "constructor"].sort());
});

const WRONG = [
  undefined,
  null,
  true,
  -1.5,
  NaN,
  1n,
  Symbol(),
  "a\0b",
  [],
  [null],
  [{}],
  { a: {} },
  Object.create(null),
  new Date(NaN),
  new Map(),
  new Uint8Array(1),
  () => {},
];

ifAllowed.test("`Git` rejects any wrong type with a GitError", async () => {
  using place = await scene();
  await place.publish();
  let folders = 0;
  const right = () => ({
    args: ["version"],
    bad: "main",
    directory: `${place.root}/${folders++}`,
    files: { a: "text" },
    good: "main~",
    isGood: () => true,
    key: "a.b",
    message: "text",
    name: "new",
    path: "a",
    paths: ["a"],
    revision: "main",
    upstream: "main",
    url: place.git.directory,
  });

  const raw = [];
  for (const [method, { parameters = {}, options = {} }] of Object.entries(SIGNATURES)) {
    const owner = method in Git ? Git : place.git;
    const valid = () => Object.keys(parameters).map((name) => right()[name]);
    const calls = WRONG.flatMap((wrong) => [
      ...valid().map((_, position) => valid().with(position, wrong)),
      [...valid(), wrong],
      ...Object.keys(options).map((name) => [...valid(), { [name]: wrong }]),
    ]);

    for (const args of calls) {
      await owner[method](...args).catch((error) => {
        const isNamed = error instanceof GitError && !/unexpected failure/.test(error.message);
        if (!isNamed) raw.push(`${method}(${Deno.inspect(args)}): ${error}`);
      });
    }
  }
  assertEquals(raw, []);
});

ifAllowed.test("`Git` says what to write", async () => {
  using place = await scene();
  const { git, root } = place;
  const cases = [
    [() => git.push("origin", "main"), '["main"]'],
    [() => git.push("origin", { force: true }), "Write push(remote, refspecs, { force,"],
    [() => git.run("status"), '["status", "--short"]'],
    [
      () => git.log({ limit: 1 }),
      "Write log(revision, { limit, paths, since, follow, skip, signal })",
    ],
    [() => git.log("HEAD", { follow: true }), "exactly one file"],
    [() => git.stage([]), "is empty"],
    [() => git.log("HEAD", { paths: [] }), "is empty"],
    [() => git.commit(), "needs no message"],
    [() => git.branches({ remote: true }), "takes no options"],
    [() => git.tag("v1", { delete: true, message: "x" }), "not both"],
    [() => Git.clone(git.directory, `${root}/copy`, { ref: "x" }), "bare, branch, depth"],
  ];
  for (const [call, advice] of cases) {
    assert((await assertRejects(call, GitError, advice)).kind === "invalid_argument");
  }
});

ifAllowed.test("`Git.run()` takes a Buffer as its input, byte for byte", async () => {
  using place = await scene();
  const id = await place.git.run(["hash-object", "-w", "--stdin"], Buffer.of(0xe9));
  assertEquals(await place.git.runBytes(["cat-file", "blob", id.trim()]), Uint8Array.of(0xe9));
});

ifAllowed.test("`Git` names a path as the caller wrote it", async () => {
  using place = await scene();
  await assertRejects(() => place.git.stage(["no"]), GitError, "'no'");
});
