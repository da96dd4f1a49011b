import { assert, assertEquals, assertRejects } from "@std/assert";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { temporaryDirectory } from "../_files.ts";
import { ourGitHere } from "../tests/_test_support.ts";
import { GitError } from "../errors.ts";
import { Git } from "../git.ts";
import { env } from "./_test_repositories.ts";

const OPTIONS = { env, bare: true, initialBranch: "main" };

async function contents(git: Git): Promise<Record<string, string>> {
  const files: Record<string, string> = {};
  for (const { path } of await git.listTree("HEAD", { recursive: true })) {
    files[path] = await git.readTextFile("HEAD", path);
  }
  return files;
}

async function compareWithMap(seed: number): Promise<void> {
  using root = temporaryDirectory();
  const git = await Git.init(root.path, OPTIONS);
  const draw = randomIntegers(seed);
  const names = ["a", "a.b", "[é] *"];
  const drawPath = () => Array.from({ length: 1 + draw(3) }, () => names[draw(3)]).join("/");
  const isBelow = (paths: string[], folder: string) =>
    paths.some((p) => p.startsWith(`${folder}/`));

  let model: Record<string, string> = {};
  const counts = { commits: 0, conflicts: 0 };
  for (let step = 0; step < (IS_SOAK ? 300 : 60); step++) {
    const files: Record<string, string | null> = { count: `${step}` };
    for (const path of Object.keys(model)) {
      if (path !== "count" && draw(3) === 0) files[path] = null;
    }
    for (let left = draw(4); left > 0; left--) files[drawPath()] = `${draw(3)}`;

    const kept = Object.entries({ ...model, ...files }).filter(([, text]) => text !== null);
    const paths = kept.map(([path]) => path);
    const call = () => git.commitFiles("Edit", files);
    if (paths.some((path) => isBelow(paths, path))) {
      assertEquals((await assertRejects(call, GitError)).code, "conflict", `seed ${seed}`);
      counts.conflicts++;
    } else {
      await call();
      const next = Object.fromEntries(kept) as typeof model;
      assertEquals(
        (await git.changedFiles()).map(({ path }) => path).sort(),
        Object.keys(files).filter((path) => model[path] !== next[path]).sort(),
        `seed ${seed}`,
      );
      model = next;
      counts.commits++;
    }
    assertEquals(await contents(git), model, `seed ${seed}`);
  }
  await git.run(["fsck", "--strict"]);
  if (IS_SHORT_FORM) assert(counts.commits > 10 && counts.conflicts > 0, JSON.stringify(counts));
}

ifAllowed.test("`Git.commitFiles()` agrees with a map of files (seeded)", async () => {
  for (const seed of drawSeeds(1)) await compareWithMap(seed);
});

ifAllowed.test("`Git.commitFiles()` refuses an edit of a file that has changed since `base`", async () => {
  using root = temporaryDirectory();
  const git = await Git.init(root.path, OPTIONS);
  const base = await git.commitFiles("Start", { a: "1", b: "1", c: "1" });
  await git.commitFiles("Theirs", { a: "theirs", c: null, d: "theirs" });

  for (const files of [{ a: "mine" }, { a: null }, { c: "mine" }, { d: "mine" }]) {
    const error = await assertRejects(() => git.commitFiles("Mine", files, { base }), GitError);
    assertEquals(error.code, "conflict");
  }
  await git.commitFiles("Mine", { b: "mine" }, { base });
  assertEquals(await contents(git), { a: "theirs", b: "mine", d: "theirs" });
});

ifAllowed.test("`Git.commitFiles()` keeps modes, folders and working trees intact", async () => {
  using root = temporaryDirectory();
  const git = await Git.init(root.path, { env, initialBranch: "main" });
  await git.run(
    ["fast-import", "--quiet"],
    [
      "commit refs/heads/side",
      "committer A <a@example.com> 0 +0000",
      "data 0",
      "M 100755 inline d/run\ndata 0",
      "M 120000 inline link\ndata 1\nd",
      `M 160000 ${"1".repeat(40)} sub\n`,
    ].join("\n"),
  );
  await git.commitFiles("Edit", { "d/run": "new", "link/no": null }, { branch: "side" });
  const entries = await git.listTree("side", { recursive: true });
  assertEquals(entries.map(({ type }) => type), ["executable", "symlink", "submodule"]);

  const refusals: [code: string, files: Record<string, string | null>, branch: string][] = [
    ["conflict", { d: null }, "side"],
    ["conflict", { "link/a": "" }, "side"],
    ["conflict", { sub: "" }, "side"],
    ["conflict", { a: "" }, "side/inner"],
    ["invalid", { a: "" }, "refs/tags/v1"],
    ["usage", { a: "" }, "refs/heads/main"],
    ["invalid", { a: "" }, "a..b"],
    ["unsafe", { "../a": "" }, "side"],
    ["unsafe", { "d/.GIT/config": "" }, "side"],
    ["usage", { a: "" }, "main"],
  ];
  for (const [code, files, branch] of refusals) {
    const error = await assertRejects(() => git.commitFiles("No", files, { branch }), GitError);
    assertEquals([error.code, files], [code, files]);
  }
});

ifAllowed.test("`Git.commitFiles()` takes the full name of a branch", async () => {
  using root = temporaryDirectory();
  const git = await Git.init(root.path, OPTIONS);
  await git.commitFiles("Start", { a: "1" });
  await git.commitFiles("Edit", { b: "2" }, { branch: "refs/heads/main" });
  assertEquals(await contents(git), { a: "1", b: "2" });
});

ifAllowed.test("`Git.commitFiles()` names the value that it cannot use", async () => {
  using root = temporaryDirectory();
  const git = await Git.init(root.path, OPTIONS);
  await assertRejects(
    () => git.commitFiles("No", { a: "", v: 7 as never }),
    GitError,
    '"files.v" must be a string, a Uint8Array or null, not 7',
  );
  await assertRejects(
    () => git.commitFiles("No", { a: "" }, { date: new Date(NaN) }),
    GitError,
    "not an invalid Date",
  );
});

ifAllowed.test("`Git.commitFiles()` waits for a lock, and builds on its holder's commit", async () => {
  using root = temporaryDirectory();
  const git = await Git.init(root.path, OPTIONS);
  const base = await git.commitFiles("Start", { a: "1" });
  const theirs = await git.commitFiles("Theirs", { b: "1" }, { base, branch: "theirs" });
  const ref = `${root.path}/refs/heads/main`;
  Deno.writeTextFileSync(`${ref}.lock`, `${theirs}\n`);

  // The first try runs before any timer.
  const mine = git.commitFiles("Mine", { c: "1" });
  setTimeout(() => Deno.renameSync(`${ref}.lock`, ref));
  assertEquals((await git.log(await mine))[0]!.parents, [theirs]);
  assertEquals(await contents(git), { a: "1", b: "1", c: "1" });
});

/** Adds files of its own, and raises a shared counter by reading it and writing it back. */
const WRITER = `
  const { Git } = await import(Deno.args[0]);
  const git = await Git.open(Deno.args[1]);
  for (let round = 0; round < Number(Deno.args[2]);) {
    const base = await git.resolve("HEAD");
    const count = String(Number(await git.readTextFile(base, "count")) + 1);
    try {
      await git.commitFiles("Count", { count }, { base });
    } catch (error) {
      if (error.is("conflict")) continue;
      throw error;
    }
    await git.commitFiles("Add", { [Deno.pid + "/" + round++]: "" });
  }`;

for (const format of ["files", "reftable"]) {
  ifAllowed.test(`\`Git.commitFiles()\` loses nothing beside other processes, with ${format} (e2e) (Deno)`, async () => {
    using root = temporaryDirectory();
    await ourGitHere(root.path, "init", "--bare", `--ref-format=${format}`);
    const git = await Git.open(root.path, { env });
    assertEquals(await git.getConfig("extensions.refStorage") ?? "files", format);
    await git.commitFiles("Start", { count: "0" });

    const [writers, rounds] = [3, IS_SOAK ? 200 : 15];
    const module = new URL("../git.ts", import.meta.url).href;
    const args = ["eval", ...STD_FLAGS, WRITER, module, root.path, `${rounds}`];
    const results = await Promise.all(
      Array.from(
        { length: writers },
        () => new Deno.Command(Deno.execPath(), { args, env }).output(),
      ),
    );
    for (const { success, stderr } of results) assert(success, new TextDecoder().decode(stderr));

    const { count, ...added } = await contents(git);
    assertEquals([Number(count), Object.keys(added).length], [writers * rounds, writers * rounds]);
    assertEquals((await git.log()).length, 1 + 2 * writers * rounds);
    await git.run(["fsck", "--strict"]);
  });
}

Deno.test("the `Parameters` of `commitFiles()` have contents, all of which have a length", () => {
  const files: Parameters<Git["commitFiles"]>[1] = { a: "text", b: null };
  assertEquals(Object.values(files).map((content) => content?.length), [4, undefined]);
});

ifAllowed.test("`commitFiles()` makes the same id from the same people and dates", async () => {
  const options = {
    author: "Ada <ada@example.com>",
    date: new Date(1e12),
    committer: "Böb <bob@example.com>",
    committerDate: new Date(2e12),
  };
  const ids = new Set<string>();
  for (const machine of [env, { TZ: "Asia/Tokyo" }]) {
    using root = temporaryDirectory();
    const git = await Git.init(root.path, { ...OPTIONS, env: machine });
    const base = await git.commitFiles("Start", { a: "1" }, options);
    ids.add(
      (await git.commitEdit("Edit", { a: "2" }, { ...options, base, date: undefined! })).head,
    );

    assertEquals(
      await git.run(["log", "--format=%an %ad, %cn %cd", "--date=raw"]),
      "Ada 2000000000 +0000, Böb 2000000000 +0000\nAda 1000000000 +0000, Böb 2000000000 +0000\n",
    );
    const nameless = () => git.commitFiles("Bad", { a: "3" }, { ...options, committer: "Bob" });
    await assertRejects(nameless, Error, '"committer" must have the form');
  }
  assertEquals(ids.size, 1);
});
