/** The work that an open `Git` saves on its index and on absent files, and what it must still notice. */
import { assertEquals, assertRejects } from "@std/assert";
import { exists } from "../_files.ts";
import { GitError } from "../errors.ts";
import { parseIndex } from "../index_file.ts";
import { Repository } from "../repository.ts";
import { HAVE_GIT, outputOf, realGit, shell } from "../tests/_test_support.ts";
import { checkoutFile } from "../worktree.ts";
import { FORCE, WorktreeGate } from "../worktree/worktree_gate.ts";
import { save, scene, write } from "./_test_repositories.ts";

/** Records the paths of a file call, and those for which it throws. */
function watchCalls(name: "lstatSync" | "statSync" | "readFileSync" | "readDirSync") {
  const original = Deno[name];
  const paths: string[] = [];
  const failed: string[] = [];
  const replace = (call: unknown) => void Object.assign(Deno, { [name]: call });
  replace((path: string) => {
    paths.push(path);
    try {
      return original(path);
    } catch (error) {
      failed.push(path);
      throw error;
    }
  });
  return { paths, failed, [Symbol.dispose]: () => replace(original) };
}

function stopClock(timeMs: number): Disposable {
  const { now } = Date;
  Date.now = () => timeMs;
  return { [Symbol.dispose]: () => void (Date.now = now) };
}

Deno.test("`Git` asks for absent settings, hooks and state files without an error", async () => {
  using made = await scene();
  using reads = watchCalls("readFileSync");
  using stats = watchCalls("statSync");
  using lists = watchCalls("readDirSync");
  await save(made.git, "a", "three");
  await made.git.checkout("side");

  assertEquals([...reads.failed, ...stats.failed, ...lists.failed], []);
});

Deno.test("`Git` notices a ref that is a dangling link", {
  ignore: Deno.build.os === "windows",
}, async () => {
  using made = await scene();
  const { git } = made;
  const heads = `${git.directory}/.git/refs/heads`;
  Deno.utimeSync(heads, 1_000, 1_000);
  using _clock = stopClock(Date.now() + 60_000);
  await assertRejects(() => git.resolve("alias"), GitError);

  Deno.symlinkSync("refs/heads/main", `${heads}/alias`);
  assertEquals(await git.resolve("alias"), await git.resolve("main"));
});

Deno.test("`Git` notices changes of the index by Git", { ignore: !HAVE_GIT }, async () => {
  using made = await scene();
  const { git } = made;
  const changes = [
    "echo new >b && git add b",
    "git update-index --chmod=+x b",
    "git update-index --index-version 4",
    "git update-index --split-index",
    "git rm -qf b",
  ];

  for (const change of changes) {
    await save(git, "a", change);
    await outputOf(shell(git.directory, change));
    assertEquals(
      await git.diff({ staged: true }),
      await outputOf(realGit(git.directory, "diff", "--cached", "--full-index")),
      change,
    );
  }
});

Deno.test("A kept index equals its file, whatever its readers change", async () => {
  using made = await scene();
  await save(made.git, "a", "three");
  using repository = Repository.open(made.git.directory);
  const parsed = parseIndex(Deno.readFileSync(repository.indexPath), repository.algorithm);

  for (let round = 0; round < 2; round++) {
    const index = repository.readIndex();
    assertEquals([index.entries, index.cacheTree], [parsed.entries, parsed.cacheTree]);
    index.entries[0]!.stat.size++;
    index.remove("a");
  }
});

Deno.test("Writing the index reads no file whose entry stays racy", async () => {
  using made = await scene();
  const { git } = made;
  const future = new Date(Date.now() + 3_600_000);
  write(git, "recent", "one");
  Deno.utimeSync(`${git.directory}/recent`, future, future);
  await git.stage(["recent"]);

  using reads = watchCalls("readFileSync");
  write(git, "other", "one");
  await git.stage(["other"]);
  assertEquals(reads.paths.filter((path) => path.endsWith("/recent")), []);
});

for (const [name, clockMs] of [["before", 2_000_000], ["while", 1_000_000]] as const) {
  Deno.test(`A racy change stays visible if its second ends ${name} the index is written`, async () => {
    using made = await scene();
    const { git } = made;
    Deno.utimeSync(`${git.directory}/a`, 1_000, 1_000);
    await git.stage(["a"]);
    using repository = Repository.open(git.directory);
    Deno.utimeSync(repository.indexPath, 1_000, 1_000);

    // The entry has its file's stat data, but other content.
    const id = repository.objects.write("blob", new TextEncoder().encode("old"));
    using _clock = stopClock(clockMs);
    repository.updateIndex((index) => void (index.get("a")!.id = id));
    assertEquals(repository.readIndex().get("a")!.stat.size, 0);
  });
}

Deno.test("A checkout into a new folder writes through no link that has come there", {
  ignore: Deno.build.os === "windows",
}, async () => {
  using made = await scene();
  using repository = Repository.open(made.git.directory);
  const id = repository.objects.write("blob", new TextEncoder().encode("text"));
  const gate = new WorktreeGate(repository, FORCE.named);
  using _folders = gate.rememberFolders();
  using looks = watchCalls("lstatSync");
  checkoutFile(gate, { path: "new/first", mode: 0o100644, id });
  assertEquals(looks.failed.filter((path) => path.endsWith("/first")), []);

  const link = `${made.git.directory}/new/second`;
  Deno.symlinkSync(`${made.root}/outside`, link);
  checkoutFile(gate, { path: "new/second", mode: 0o100644, id });
  assertEquals(Deno.lstatSync(link).isFile, true);
  assertEquals(exists(`${made.root}/outside`), false);
});
