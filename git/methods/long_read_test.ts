// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { immediate } from "../../_internal/time.ts";
import { Git, GitError, log, MemoryRepository, Pathspec, Repository, revList } from "../mod.ts";
import { walkObjects } from "../plumbing.ts";
import { env } from "./_test_repositories.ts";

/** More commits than a walk takes without a pause, however fast the machine is. */
const LENGTH = 600;
const bytes = (text) => new TextEncoder().encode(text);
const create = (folder) => Git.init(folder.path, { env, bare: true, initialBranch: "main" });

/** A repository in which only the first and the last commit change `page`. */
function longHistory() {
  const repository = MemoryRepository.init();
  const ids = Array.from({ length: LENGTH }, (_, number) => {
    if (number === 0) repository.add("page", bytes("one\n"));
    if (number === LENGTH - 1) repository.add("page", bytes("one\ntwo\n"));
    return repository.commit({ author: `Ada <a@b> ${number} +0000`, message: `${number}\n` });
  });
  return { objects: repository.objects, first: ids[0], last: ids.at(-1) };
}

async function longGit(folder) {
  const git = await create(folder);
  const { objects, last } = longHistory();
  using repo = Repository.open(folder.path, { overrides: [["core.fsync", "none"]] });
  for (const { id, type } of walkObjects(objects, { include: [{ id: last }] })) {
    repo.objects.write(type, objects.read(id).data);
  }
  await git.branch("main", { start: last });
  return git;
}

/** A signal that aborts only if the event loop gets a turn. */
function abortedSoon() {
  const controller = new AbortController();
  immediate(() => controller.abort(new Error("enough")));
  return controller.signal;
}

Deno.test("`revList()` pauses and obeys its signal before it has found anything", async () => {
  const { objects, first, last } = longHistory();
  const walks = [
    { pathspec: new Pathspec(["absent"]) },
    { maxParents: 0 },
    { exclude: [first] },
    { ancestryPath: [first] },
    { order: "topo" },
    { reverse: true },
  ];
  for (const options of walks) {
    const walk = revList(objects, { include: [last], ...options, signal: abortedSoon() });
    await assertRejects(() => walk.next(), Error, "enough");
  }
});

Deno.test("`log()` pauses while it searches for a commit's simplified parents", async () => {
  const { objects, first, last } = longHistory();
  const options = { include: [last], pathspec: new Pathspec(["page"]) };
  await assertRejects(
    () => log(objects, { ...options, signal: abortedSoon() }).next(),
    Error,
    "enough",
  );
  assertEquals((await log(objects, options).next()).value.parents, [first]);
});

ifAllowed.test("the long reads of `Git` run beside other work", async (t) => {
  using folder = temporaryFolder();
  const git = await longGit(folder);
  const reads = {
    log: (signal) => git.log("main", { paths: ["page"], signal }),
    follow: (signal) => git.log("main", { paths: ["page"], follow: true, signal }),
    blame: (signal) => git.blame("main", "page", { signal }),
  };

  await t.step("each obeys its signal", async () => {
    for (const read of Object.values(reads)) {
      await assertRejects(() => read(abortedSoon()), Error, "enough");
      await assertRejects(() => read(AbortSignal.abort(new Error("early"))), Error, "early");
    }
  });

  await t.step("later calls neither wait for one nor change its result", async () => {
    for (const [name, read] of Object.entries(reads)) {
      const expected = await read();
      const order = [];
      const [result] = await Promise.all([
        read().finally(() => order.push(name)),
        git.resolve("main").then(() => order.push("resolve")),
        git.commitFiles("Edit", { page: `one\n${name}\n` }),
      ]);
      assertEquals([result, order], [expected, ["resolve", name]]);
    }
  });

  await t.step("one that waits for its turn rejects at once", async () => {
    const order = [];
    const controller = new AbortController();
    const calls = [
      git.run(["version"]).then(() => order.push("earlier call")),
      reads.log(controller.signal).catch(() => order.push("aborted")),
    ];
    controller.abort();
    await Promise.all([...calls, git.resolve("main")]);
    assertEquals(order, ["aborted", "earlier call"]);
  });

  await t.step("a later `prune` waits for one", async () => {
    const [commits] = await Promise.all([
      git.log("main"),
      git.branch("main", { delete: true, force: true }),
      git.run(["prune"]),
    ]);
    assertEquals(commits.length, LENGTH + 3);
  });
});

ifAllowed.test("`Git.log()` and `Git.blame()` follow a name outside ASCII", async () => {
  using folder = temporaryFolder();
  const git = await create(folder);
  const text = "Zoë drinks tea\r\n田中 drinks coffee\n";
  const start = await git.commitFiles("Start", { "Café.md": text });
  const move = await git.commitFiles("Move", { "Café.md": null, "喫茶/店.md": text });
  const edit = await git.commitFiles("Edit", { "喫茶/店.md": `Menu\n${text}End` });

  const follow = async (options) =>
    (await git.log("main", { paths: ["喫茶/店.md"], follow: true, ...options }))
      .map(({ id, path }) => [id, path]);
  assertEquals(await follow(), [[edit, "喫茶/店.md"], [move, "喫茶/店.md"], [start, "Café.md"]]);
  assertEquals(await follow({ skip: 2, limit: 5 }), [[start, "Café.md"]]);
  assertEquals(await follow({ limit: 0 }), []);

  const lines = await git.blame("main", "喫茶/店.md");
  assertEquals(lines.map((line) => ({ ...line, commit: line.commit.id })), [
    { line: 1, text: "Menu", commit: edit, path: "喫茶/店.md", originalLine: 1 },
    { line: 2, text: "Zoë drinks tea", commit: start, path: "Café.md", originalLine: 1 },
    { line: 3, text: "田中 drinks coffee", commit: start, path: "Café.md", originalLine: 2 },
    { line: 4, text: "End", commit: edit, path: "喫茶/店.md", originalLine: 4 },
  ]);

  for (const [revision, path] of [["main", "Café.md"], ["main", "喫茶"], ["absent", "a"]]) {
    const error = await assertRejects(() => git.blame(revision, path), GitError);
    assertEquals(error.code, "not_found");
  }
});

ifAllowed.test("`Git.readFiles()` reads files and folders, and leaves out what is absent", async () => {
  using folder = temporaryFolder();
  const git = await create(folder);
  assertEquals(await git.readFiles(), new Map());
  await git.commitFiles("Start", { "a.b": "1", "a/é": "2", "a/田/x": "", "ab": "4", "*": "5" });

  const read = async (paths) => [...await git.readFiles("main", { paths })];
  assertEquals((await read()).map(([path]) => path), ["*", "a.b", "a/é", "a/田/x", "ab"]);
  assertEquals(await read(["a/", "a/é"]), [["a/é", bytes("2")], ["a/田/x", bytes("")]]);
  assertEquals(await read(["./ab", "\\*", "ab/c", "absent"]), [["*", bytes("5")], [
    "ab",
    bytes("4"),
  ]]);
  assertEquals((await assertRejects(() => git.readFiles("absent"), GitError)).code, "not_found");

  const many = Array.from({ length: LENGTH }, (_, number) => [`many/${number}`, "same"]);
  await git.commitFiles("More", Object.fromEntries(many));
  await assertRejects(() => git.readFiles("main", { signal: abortedSoon() }), Error, "enough");
});
