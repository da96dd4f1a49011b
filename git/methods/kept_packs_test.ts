/** What an open `Git` keeps between calls, and that it notices the changes of another process. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { immediate } from "../../_internal/time.ts";
import { GitError } from "../errors.ts";
import { Git } from "../git.ts";
import { FileObjectStore } from "../objects/file_object_store.ts";
import { PackFile } from "../objects/pack_file.ts";
import { HAVE_GIT, outputOf, realGit, shell } from "../tests/_test_support.ts";
import { env, save, type Scene, scene, write } from "./_test_repositories.ts";

/** Records the receivers of a method's calls, until the result is disposed of. */
function watch<Owner>(owner: Owner, name: keyof Owner): Disposable & { calls: unknown[] } {
  const original = owner[name];
  const calls: unknown[] = [];
  owner[name] = function (this: unknown, ...args: unknown[]): unknown {
    calls.push(this);
    return (original as (...args: unknown[]) => unknown).apply(this, args);
  } as Owner[keyof Owner];
  return { calls, [Symbol.dispose]: () => void (owner[name] = original) };
}

async function packedScene(): Promise<Scene> {
  const made = await scene();
  await made.git.run(["gc"]);
  return made;
}

Deno.test("`Git` reads a pack once for many calls", async () => {
  using made = await packedScene();
  const read =
    async () => [await made.git.log(), await made.git.diff({ from: "side", to: "main" })];
  using reads = watch(PackFile.prototype, "read");
  const first = await read();

  using inflations = watch(PackFile.prototype, "inflate");
  assertEquals(await read(), first);
  assertEquals(new Set(reads.calls).size, 1, "packs opened");
  assertEquals(inflations.calls.length, 0, "objects inflated again");
});

Deno.test("`Git` returns copies of what it keeps", async () => {
  using made = await packedScene();
  const { git } = made;
  const log = await git.log();
  const expected = structuredClone(log);
  log[0]!.parents.pop();
  log[0]!.author.date.setTime(0);
  (await git.readFile("main", "a")).fill(0);

  assertEquals(await git.log(), expected);
  assertEquals(await git.readTextFile("main", "a"), "two");
});

Deno.test("`Git` notices what Git changes between two calls", { ignore: !HAVE_GIT }, async () => {
  using made = await packedScene();
  const { git } = made;
  const changes = [
    "echo three >a && git commit -qam three",
    "git gc -q",
    "git -c pack.compression=0 repack -adFq",
    "git replace main~1 rival",
    "git config core.useReplaceRefs false",
    "git config core.useReplaceRefs true",
    "git replace -d $(git replace -l)",
    "git rev-parse main~1 >.git/shallow",
    "rm .git/shallow",
    "echo 'a -diff' >.gitattributes",
    "git commit -q --amend -m four && git reflog expire --expire=now --all && git gc -q --prune=now",
  ];

  for (const change of ["true", ...changes]) {
    await outputOf(shell(git.directory, change));
    const theirs = (...args: string[]) => outputOf(realGit(git.directory, ...args));
    const log = (await git.log()).map(({ id, message }) => `${id} ${message.trim()}\n`);
    assertEquals(log.join(""), await theirs("log", "--format=%H %s"), change);
    assertEquals(
      await git.diff({ from: "side", to: "main" }),
      await theirs("diff", "--binary", "--full-index", "side", "main"),
      change,
    );
  }
});

Deno.test("`Git` forgets a commit that Git has pruned", { ignore: !HAVE_GIT }, async () => {
  using made = await packedScene();
  const { git } = made;
  const { id } = (await git.log("side"))[0]!;
  const prune = "git branch -D side && git reflog expire --expire=now --all && git gc --prune=now";
  await outputOf(shell(git.directory, prune));

  await assertRejects(() => git.log(id), GitError);
});

Deno.test("`Git` notices a pack that is damaged in place", async () => {
  using made = await packedScene();
  const { git } = made;
  await git.log();

  const folder = `${git.directory}/.git/objects/pack`;
  const { name } = [...Deno.readDirSync(folder)].find(({ name }) => name.endsWith(".pack"))!;
  Deno.chmodSync(`${folder}/${name}`, 0o644);
  Deno.truncateSync(`${folder}/${name}`, 100);
  await assertRejects(() => git.log(), GitError);
});

Deno.test("`Git.stage()` syncs each new object, and each folder once", async () => {
  using made = await scene();
  const git = await Git.open(made.git.directory, { env: { ...env, GIT_TEST_FSYNC: "1" } });
  const folders = () => [...Deno.readDirSync(`${git.directory}/.git/objects`)].length;
  const names = Array.from({ length: 20 }, (_, number) => `file${number}`);
  for (const name of names) write(git, name, name);
  const foldersBefore = folders();

  using syncs = watch(Deno.FsFile.prototype, "syncSync");
  await git.stage(names);
  const syncCount = syncs.calls.length;

  const ids = (await git.run(["hash-object", ...names])).trim().split("\n");
  const buckets = new Set(ids.map((id) => id.slice(0, 2)));
  assert(folders() > foldersBefore + 1);
  // The last three are the object directory, the index and its folder.
  assertEquals(syncCount, names.length + buckets.size + 3);
});

Deno.test("`Git.clone()` does not read the history that it has indexed", async () => {
  using made = await packedScene();
  using reads = watch(FileObjectStore.prototype, "read");
  const copy = `${made.root}/copy`;
  await Git.clone(made.git.directory, copy, { env, bare: true, onProgress() {} });

  const own = (reads.calls as FileObjectStore[]).filter(({ directory }) =>
    directory.endsWith("/copy/objects")
  );
  assertEquals(own.length, 0);
});

Deno.test("`archive` and `gc` let the event loop turn", async () => {
  using made = await scene();
  const { git } = made;
  for (let number = 0; number < 300; number++) write(git, `file${number}`, `${number}`);
  await git.stage(["."]);
  await save(git, "a", "many");

  for (const args of [["archive", "HEAD"], ["gc"]]) {
    // The first run waits for its modules.
    await git.runBytes(args);
    let hasTurned = false;
    immediate(() => hasTurned = true);
    await git.runBytes(args);
    assert(hasTurned, args[0]);
  }
});

Deno.test("two instances may run `gc` at once", async () => {
  using made = await scene();
  const other = await Git.open(made.git.directory, { env });
  await Promise.all([made.git.run(["gc"]), other.run(["gc"])]);
  assertEquals(await other.run(["fsck"]), "");
});
