import { assert, assertEquals } from "@std/assert";
import { ifAllowed, IS_ALLOWED } from "../../_internal/testing/permissions.ts";
import { setting } from "../../_internal/testing/settings.ts";
import { toByteString } from "../_bytes.ts";
import { exists, temporaryDirectory } from "../_files.ts";
import { runProgram } from "../system/program.ts";
import { ENV, ourGitHere } from "../tests/_test_support.ts";
import { GitError } from "../errors.ts";
import { SHA1 } from "../objects/hash_algorithm.ts";
import { formatReftable, logKey, parseReftable } from "./reftable.ts";

/** Git 2.45 or later, which may stand beside the one in `PATH`. */
const PEER = setting("GROUNDWORK_REFTABLE_GIT") ?? "git";
const HAS_PEER = IS_ALLOWED && toByteString(
  runProgram([PEER, "init", "-h"], { stdout: "capture", stderr: "stdout" }).stdout,
).includes("ref-format");
const STEPS = [
  "commit --allow-empty -m one",
  "tag -m tag v1",
  "checkout -b a/b",
  "commit --allow-empty -m two",
  "branch -m a/b a",
  "branch gone",
  "branch -d gone",
  "worktree add w",
  "-C w commit --allow-empty -m three",
  "reset HEAD^",
  "reflog delete a@{1}",
  "pack-refs",
  "tag last",
];
const QUERIES = [
  "show-ref -d --head",
  "reflog --date=raw master",
  "log -g -1 --format=%gs",
  "rev-parse ORIG_HEAD a@{0}",
  "-C w symbolic-ref HEAD",
  "branch a/c",
];
type Runner = (cwd: string, ...args: string[]) => Promise<{ code: number; out: string }>;

const peer: Runner = (cwd, ...args) => {
  const { code, stdout } = runProgram([PEER, ...args], {
    cwd,
    env: ENV,
    stdout: "capture",
    stderr: "capture",
  });
  return Promise.resolve({ code, out: toByteString(stdout) });
};

/** Lets the writers take turns, then asks the first of them. */
async function outcome(format: string, ...writers: Runner[]): Promise<unknown[]> {
  using root = temporaryDirectory();
  for (const [i, step] of [`init -b master --ref-format=${format}`, ...STEPS].entries()) {
    assertEquals((await writers[i % writers.length]!(root.path, ...step.split(" "))).code, 0, step);
  }
  assertEquals(exists(`${root.path}/.git/logs`), format === "files");
  return await Array.fromAsync(
    QUERIES,
    (query) => writers[0]!(root.path, ...query.split(" ")).then(({ code, out }) => [code, out]),
  );
}

ifAllowed.test("refs in reftables behave as refs in files", async () => {
  assertEquals(await outcome("reftable", ourGitHere), await outcome("files", ourGitHere));
});

Deno.test({
  name: `git reads our reftables and we read its${HAS_PEER ? "" : " (ignored: needs git 2.45)"}`,
  ignore: !HAS_PEER,
  async fn() {
    const expected = await outcome("reftable", peer);
    assertEquals(await outcome("reftable", peer, ourGitHere), expected);
    assertEquals(await outcome("reftable", ourGitHere, peer), expected);
  },
});

Deno.test("`parseReftable()` throws only `GitError` for a damaged file", () => {
  const entry = { oldId: SHA1.zero, newId: SHA1.emptyTree, who: "A <a> 1 -0230", message: "m" };
  const data = formatReftable({
    minUpdateIndex: 1,
    maxUpdateIndex: 300,
    refs: new Map([["HEAD", { updateIndex: 300, value: { kind: "id", id: SHA1.emptyTree } }]]),
    logs: new Map([[logKey("HEAD", 300), entry]]),
  }, SHA1);
  assertEquals([...parseReftable(data, SHA1).logs.values()], [entry]);
  for (
    const damaged of [...data.keys()].flatMap((
      at,
    ) => [data.with(at, 0), data.with(at, 255), data.subarray(0, at)])
  ) {
    try {
      parseReftable(damaged, SHA1);
    } catch (error) {
      assert(error instanceof GitError, String(error));
    }
  }
});
