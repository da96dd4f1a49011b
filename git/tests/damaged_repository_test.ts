// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { env } from "../methods/_test_repositories.ts";
import { blame, encodeText, Git, Repository } from "../mod.ts";

const bytes = (text) => new TextEncoder().encode(text);
const UNKNOWN = "1".repeat(40);

/** Registers a test that gets a bare repository with one commit. */
function testInRepository(name, run) {
  ifAllowed.test(name, async () => {
    using folder = temporaryFolder();
    const options = { env, bare: true, initialBranch: "main" };
    const git = await Git.init(`${folder.path}/wiki.git`, options);
    await git.commitFiles("Start", { "Home.md": "Hello", "Café.md": "Open\n" });
    await run(git, folder.path);
  });
}

/** Runs calls in turn, and lists their results, or the codes of their errors. */
async function outcomes(...calls) {
  const results = [];
  for (const call of calls) {
    try {
      results.push(await call());
    } catch (error) {
      results.push(error.code ?? error.name);
    }
  }
  return results;
}

testInRepository(
  "A lock that a crash has left does not hold up a read behind a write",
  async (git) => {
    const lock = `${git.directory}/refs/heads/main.lock`;
    Deno.writeTextFileSync(lock, "");
    Deno.utimeSync(lock, 1, 1);

    const write = git.commitFiles("Edit", { "Home.md": "Welcome" })
      .catch(() => "the write gave up first");
    const read = git.readTextFile("main", "Home.md").then(() => "the read ended first");
    const first = await Promise.race([write, read]);
    Deno.removeSync(lock);
    await Promise.all([write, read]);
    assertEquals(first, "the read ended first");
  },
);

testInRepository("A damaged branch is `corrupt`, not an empty repository", async (git) => {
  Deno.writeFileSync(`${git.directory}/refs/heads/main`, new Uint8Array(41));
  using repository = Repository.open(git.directory);
  const actual = await outcomes(
    () => git.log(),
    () => git.listTree(),
    () => git.branches(),
    () => git.run(["log"]),
    () => repository.head(),
  );
  assertEquals(actual, Array(5).fill("corrupt"));
});

testInRepository(
  "A damaged ref stops the lists of refs and `prune`, but not `log`",
  async (git) => {
    await git.tag("v1");
    for (const ref of ["heads/old", "tags/v0"]) {
      Deno.writeTextFileSync(`${git.directory}/refs/${ref}`, "");
    }
    const actual = await outcomes(
      () => git.branches(),
      () => git.tags(),
      () => git.run(["log", "--all", "--format=%s"]),
      () => git.run(["prune"]),
    );
    assertEquals(actual, ["corrupt", "corrupt", "Start\n", "corrupt"]);
  },
);

testInRepository("`log --all` reports a branch whose commit is lost", async (git) => {
  Deno.writeTextFileSync(`${git.directory}/refs/heads/lost`, `${UNKNOWN}\n`);
  assertEquals(await outcomes(() => git.run(["log", "--all", "--format=%s"])), ["corrupt"]);
});

testInRepository("A repository with a damaged `HEAD` is `corrupt`", async (git) => {
  Deno.writeTextFileSync(`${git.directory}/HEAD`, "");
  assertEquals(await outcomes(() => Git.open(git.directory)), ["corrupt"]);
});

testInRepository("An emptied index stops the next commit", async (git, root) => {
  const copy = await Git.clone(git.directory, `${root}/copy`, { env });
  Deno.writeTextFileSync(`${copy.directory}/.git/index`, "");
  assertEquals(await outcomes(async () => await copy.listTree(await copy.commit("Next"))), [
    "corrupt",
  ]);
});

testInRepository("An unknown commit id has the code `not_found`", async (git) => {
  assertEquals(
    await outcomes(
      () => git.changedFiles(UNKNOWN),
      () => git.changedFiles("HEAD", { from: UNKNOWN }),
      () => git.listTree(UNKNOWN),
      () => git.diff({ commit: UNKNOWN }),
      () => git.commitFiles("Edit", { a: "" }, { base: UNKNOWN }),
    ),
    Array(5).fill("not_found"),
  );
});

testInRepository(
  "`log()`, `restore()` and `push()` report an unknown commit id as `not_found`",
  async (git, root) => {
    const copy = await Git.clone(git.directory, `${root}/copy`, { env });
    const calls = [
      copy.log(`${UNKNOWN}..HEAD`),
      copy.restore(["Home.md"], { source: UNKNOWN }),
      copy.push("origin", [`${UNKNOWN}:refs/heads/new`]),
    ];
    const actual = await Promise.all(
      calls.map((call) => call.then(() => false, (error) => error.is("not_found"))),
    );
    assertEquals(actual, [true, true, true]);
  },
);

testInRepository("A leftover pack does not make sound files unreadable", async (git) => {
  await git.run(["repack", "-ad"]);
  const folder = `${git.directory}/objects/pack`;
  const { name } = [...Deno.readDirSync(folder)].find(({ name }) => name.endsWith(".pack"));
  const leftover = `${folder}/.tmp-1-pack-abc`;
  Deno.writeFileSync(`${leftover}.pack`, Deno.readFileSync(`${folder}/${name}`).slice(0, -30));
  Deno.copyFileSync(`${folder}/${name.replace(/pack$/, "idx")}`, `${leftover}.idx`);
  // The newest pack is searched first.
  Deno.utimeSync(`${folder}/${name}`, 1, 1);
  assertEquals(await outcomes(() => git.readTextFile("main", "Home.md")), ["Hello"]);
});

testInRepository("`commitFiles()` commits the bytes as they were at the call", async (git) => {
  const data = bytes("new");
  const commit = git.commitFiles("Edit", { "Home.md": data });
  data.set(bytes("X"));
  assertEquals(await git.readTextFile(await commit, "Home.md"), "new");
});

testInRepository(
  "`blame()` finds a path outside ASCII, as text or as a byte string",
  async (git) => {
    using repository = Repository.open(git.directory);
    const runs = (path) => () => blame(repository.objects, repository.head(), path).entries.length;
    assertEquals(await outcomes(runs("Café.md"), runs(encodeText("Café.md"))), [1, 1]);
  },
);
