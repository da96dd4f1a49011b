// @ts-nocheck: tests need no type annotations
/** Calls that could guess, lose a byte or ignore a setting, and do not. */
import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { fromByteString } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import { Git } from "../git.ts";
import { env, save } from "./_test_repositories.ts";

function testInRepository(name, options, run) {
  ifAllowed.test(name, async () => {
    using folder = temporaryFolder();
    const git = await Git.init(`${folder.path}/repo`, { env, initialBranch: "main", ...options });
    await run(git, folder.path);
  });
}

const testBare = (name, run) => testInRepository(name, { bare: true }, run);
const failure = (call, text) => assertRejects(() => call, GitError, text);
const pathsOf = (entries) => entries.map(({ path }) => path);

testBare("`commitEdit()` does not take a similar new file for a deleted one", async (git) => {
  const flag = (key, enabled) =>
    `${JSON.stringify({ key, owner: "web", description: "", enabled, default: "off" }, null, 2)}\n`;
  const base = await git.commitFiles("Start", { "banner.json": flag("banner", false) });
  await git.commitFiles("Swap", { "banner.json": null, "checkout.json": flag("checkout", false) });

  const result = await git.commitEdit("On", { "banner.json": flag("banner", true) }, { base });
  assertEquals([pathsOf(result.conflicts), result.written], [["banner.json"], []]);
});

testBare("`commitEdit()` does not choose among equal files", async (git) => {
  const base = await git.commitFiles("Start", { a: "off", b: "off", "old/c": "off" });
  await git.commitFiles("Swap", { a: null, b: null, "old/c": null, d: "off", "new/c": "off" });

  const options = { base, followRenames: true };
  assertEquals(pathsOf((await git.commitEdit("On", { a: "on" }, options)).conflicts), ["a"]);
  assertEquals((await git.commitEdit("On", { "old/c": "on" }, options)).written, ["new/c"]);
});

testBare("`commitEdit()` names an equal new file, and does not write it", async (git) => {
  const off = '{"on":false}';
  const base = await git.commitFiles("Start", { "dark-mode.json": off });
  const tip = await git.commitFiles("Swap", { "dark-mode.json": null, "free-checkout.json": off });

  const { head, conflicts } = await git.commitEdit("On", { "dark-mode.json": '{"on":true}' }, {
    base,
  });
  assertEquals(head, tip);
  assertEquals(conflicts.map(({ path, current, renamedTo }) => [path, current, renamedTo]), [
    ["dark-mode.json", undefined, "free-checkout.json"],
  ]);
});

const record = (name, enabled = false) => `name: ${name}\nowner: web\nenabled: ${enabled}\n`;

/** The commits after which the path `a` has the record `z`. */
const REPLACEMENTS = {
  "created after a deletion": [{ a: null }, { a: record("z") }],
  "written as the old one moves away": [{ b: record("a"), a: record("z"), z: "other" }],
  "written beside a copy of the old one": [{ b: record("a"), a: record("z") }],
  "moved over the old one": [{ a: record("z"), z: null }],
  "swapped with the old one": [{ a: record("z"), z: record("a") }],
};

for (const [how, commits] of Object.entries(REPLACEMENTS)) {
  for (const branch of ["main", "merged"]) {
    testBare(`\`commitEdit()\` does not edit a file ${how} (${branch})`, async (git) => {
      const base = await git.commitFiles("Start", { a: record("a"), z: record("z") });
      if (branch !== "main") await git.branch(branch);
      for (const files of commits) await git.commitFiles("Replace", files, { branch });
      const { head } = await git.merge(branch, { noFastForward: true });

      for (const followRenames of [false, true]) {
        const result = await git.commitEdit("On", { a: record("a", true) }, {
          base,
          followRenames,
        });
        assertEquals([result.head, pathsOf(result.conflicts)], [head, ["a"]]);
        assertEquals(result.conflicts[0].current, fromByteString(record("z")));
      }
    });
  }
}

testBare("`commitEdit()` merges with an edit that a merge has brought", async (git) => {
  const base = await git.commitFiles("Start", { a: record("a") });
  await git.commitFiles("Copy", { b: record("a") }, { branch: "draft", base });
  await git.commitFiles("Edit", { a: record("A") }, { branch: "draft" });
  await git.merge("draft", { noFastForward: true });

  const { head } = await git.commitEdit("On", { a: record("a", true) }, { base });
  assertEquals(await git.readTextFile(head, "a"), record("A", true));
});

testBare("merges without a working tree follow the committed attributes", async (git) => {
  const base = await git.commitFiles("Start", { ".gitattributes": "a -merge\n", a: "1\n2\n3\n" });
  await git.commitFiles("Draft", { a: "1\n2\ny\n" }, { branch: "draft", base });
  const first = await git.commitFiles("First", { a: "x\n2\n3\n" });

  assertEquals((await git.merge("draft")).conflicts, ["a"]);
  const edit = await git.commitEdit("Edit", { a: "1\n2\ny\n" }, { base });
  assertEquals(pathsOf(edit.conflicts), ["a"]);
  await git.commitFiles("Second", { a: "x\n2\nz\n" });
  assertEquals((await git.revert(first)).conflicts, ["a"]);
});

testBare("a merge without a working tree follows the settings, or fails", async (git) => {
  const base = await git.commitFiles("Start", { a: "1" });
  await git.branch("old");
  await git.commitFiles("Draft", { a: "2" }, { branch: "draft", base });
  await git.commitFiles("Main", { a: "3" });

  await git.setConfig("merge.verifySignatures", true);
  await failure(git.merge("draft", { branch: "old" }), "is not signed");
  await failure(git.merge("draft", { dryRun: true }), "is not signed");
  await git.setConfig("merge.verifySignatures", undefined);

  await git.setConfig("branch.main.mergeOptions", "--no-commit");
  await failure(git.merge("draft"), "--no-commit in branch.main.mergeOptions");
  await git.setConfig("branch.main.mergeOptions", "-Xtheirs");
  assertEquals(await git.readTextFile((await git.merge("draft")).head, "a"), "2");

  await git.setConfig("branch.old.mergeOptions", "--no-ff");
  await git.setConfig("merge.log", true);
  await git.merge("draft", { branch: "old" });
  const [{ message }] = await git.log("old");
  assertEquals(message, "Merge branch 'draft' into old\n\n* draft:\n  Draft\n");
});

testInRepository("no write guesses between a branch and a tag", {}, async (git) => {
  for (const text of ["1", "2", "3"]) await save(git, "a", text);
  await git.tag("main", { target: "HEAD~" });

  for (
    const call of [
      () => git.tag("v1", { target: "main" }),
      () => git.restore(["a"], { source: "main" }),
      () => git.branch("new", { start: "main~" }),
      () => git.checkout("main~"),
      () => git.bisect("main~", "HEAD", () => true),
      () => git.push(".", ["+main~:refs/heads/new"]),
      () => git.commitFiles("Edit", { a: "4" }, { branch: "new", base: "main" }),
      () => git.merge("main", { dryRun: true }),
    ]
  ) {
    assertEquals((await failure(call(), "refs/heads/main")).code, "invalid", String(call));
  }
  await git.checkout("main");
  assertEquals(await git.currentBranch(), "main");
});

testBare("text that is not UTF-8 is never decoded for a save", async (git) => {
  const base = await git.commitFiles("Start", { a: fromByteString("Zo\xeb\n1\n") });
  for (const method of ["readTextFile", "findTextFile"]) {
    assertEquals((await failure(git[method](base, "a"), "readFile()")).code, "encoding");
  }

  await git.commitFiles("Two", { a: fromByteString("Zo\xeb\n2\n") });
  const edit = await git.commitEdit("Three", { a: fromByteString("Zo\xeb\n3\n") }, { base });
  assertEquals(edit.conflicts.map(({ merged }) => merged), [undefined]);

  const blob = await git.resolve("main:a");
  const entries = ["\xe8", "\xe9"].map((end) => `100644 blob ${blob}\tcaf${end}\n`).join("");
  const tree = await git.run(["mktree"], fromByteString(entries));
  assertEquals((await failure(git.readFiles(tree.trim()))).code, "encoding");
});

testBare("reads take wildcards, ranges and the zero id", async (git) => {
  const base = await git.commitFiles("Start", { "d/a.txt": "1", "[b].md": "2", "b.md": "3" });
  await git.commitFiles("Main", { "b.md": "4" });
  await git.commitFiles("Draft", { "c.txt": "5" }, { branch: "draft", base });
  const [paths, from] = [["*.txt"], "0".repeat(40)];

  assertEquals((await git.log("draft", { paths })).length, 2);
  assertEquals([...(await git.readFiles("draft", { paths })).keys()], ["c.txt", "d/a.txt"]);
  assertEquals(pathsOf(await git.changedFiles("draft", { from, paths })), ["c.txt", "d/a.txt"]);
  assertEquals((await git.diff({ from, to: "draft", paths })).match(/^diff/gm).length, 2);
  assertEquals(pathsOf(await git.changedFiles(base, { paths: ["[b].md"] })), ["[b].md"]);
  assertEquals(pathsOf(await git.changedFiles("main...draft")), ["c.txt"]);
  assertEquals((await failure(git.log(`${base}..${"1".repeat(40)}`))).kind, "not_found");
});

testBare("a name of both a branch and a tag is refused once they differ", async (git) => {
  await git.commitFiles("Start", { a: "1" });
  await git.tag("main", { message: "Tag" });
  assertEquals(await git.readTextFile("main", "a"), "1");

  await git.commitFiles("Edit", { a: "2" });
  await failure(git.readTextFile("main", "a"), "refs/heads/main");
  await failure(git.log("HEAD~..main"), "refs/heads/main");
  await failure(git.diff({ from: "main~", to: "HEAD" }), "refs/heads/main");
  assertEquals(await git.readTextFile("refs/heads/main", "a"), "2");
});

testBare("`blame()` applies `.mailmap`", async (git) => {
  const files = { a: "1", ".mailmap": "Ada <ada@new> <ada@old>\n" };
  await git.commitFiles("Start", files, { author: "A <ada@old>" });
  assertEquals((await git.blame("main", "a"))[0].commit.author.email, "ada@new");
});

testBare("a bare repository squashes, and publishes a dry run only on its tip", async (git) => {
  const base = await git.commitFiles("Start", { a: "1" });
  await git.commitFiles("Draft", { b: "2" }, { branch: "draft", base });
  const tried = await git.merge("draft", { squash: true, dryRun: true });

  const tip = await git.commitFiles("Rival", { c: "3" });
  assertEquals(
    (await failure(git.merge(tried.head, { fastForwardOnly: true }))).is("conflict"),
    true,
  );

  const { head } = await git.merge("draft", { squash: true, message: "Squash" });
  const [{ id, parents, message }] = await git.log("main");
  assertEquals([id, parents, message], [head, [tip], "Squash\n"]);
  assertEquals(pathsOf(await git.listTree("main")), ["a", "b", "c"]);
});

testBare("a branch stays while `packed-refs.lock` is held", async (git) => {
  await git.setConfig("core.packedRefsTimeout", 0);
  await git.branch("gone", { start: await git.commitFiles("Start", { a: "1" }) });
  Deno.writeTextFileSync(`${git.directory}/packed-refs.lock`, "");

  assertEquals((await failure(git.run(["branch", "-D", "gone"]))).code, "locked");
  assertEquals((await failure(git.branch("gone", { delete: true }))).code, "locked");
  assertEquals(await git.branches(), ["gone", "main"]);
});

testBare("an option or a setting that cannot be followed fails", async (git) => {
  await git.commitFiles("Start", { a: "1" });
  for (
    const line of [
      "rev-list --objects --author=Nobody HEAD",
      "blame --reverse HEAD -- a",
      "-c submodule.recurse=true -c submodule.propagateBranches=true branch new",
    ]
  ) {
    assertEquals((await failure(git.run(line.split(" ")), "is not supported")).exitCode, 128, line);
  }
});

testBare("a push to a host that is down is `unavailable`", async (git, root) => {
  await git.commitFiles("Start", { a: "1" });
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const address = `127.0.0.1:${listener.addr.port}/a.git`;
  listener.close();

  for (const scheme of ["http", "git"]) {
    assertEquals((await failure(git.push(`${scheme}://${address}`, ["main"]))).kind, "unavailable");
  }

  const config = { "transfer.credentialsInUrl": "die" };
  const clone = Git.clone(`http://ada:pw@${address}`, `${root}/copy`, { env, config });
  await failure(clone, "transfer.credentialsInUrl");

  await git.setConfig(`http.http://${address}.cookieFile`, "cookies");
  await failure(git.push(`http://${address}`, ["main"]), "http.cookieFile");
});

for (const name of ["main", "main^{tree}", "main:a"]) {
  for (const damage of ["lost", "garbled"]) {
    testBare(
      `\`fsck\` and a local clone report a ${damage} ${name} as \`corrupt\``,
      async (git, root) => {
        await git.commitFiles("Start", { a: "1" });
        const id = await git.resolve(name);
        const path = `${git.directory}/objects/${id.slice(0, 2)}/${id.slice(2)}`;
        Deno.removeSync(path);
        if (damage === "garbled") Deno.writeTextFileSync(path, "junk");

        assertEquals((await failure(git.run(["fsck"]))).kind, "corrupt");
        for (const depth of [undefined, 1]) {
          const error = await failure(Git.clone(git.directory, `${root}/${depth}`, { env, depth }));
          assertEquals(error.kind, "corrupt", error.message);
        }
      },
    );
  }
}

for (const method of ["rebase", "cherryPick", "merge"]) {
  testInRepository(
    `\`continue()\` keeps the lines with \`#\` after \`${method}()\``,
    {},
    async (git) => {
      const save = async (text, message) => {
        Deno.writeTextFileSync(`${git.directory}/a`, text);
        await git.stage(["a"]);
        return message && git.commit(message);
      };
      await save("base", "Start");

      for (
        const message of ["#12 Fix\n\nWhy\n", "#12 Fix the total\n", "Fix\n\n# Heading\nWhy\n"]
      ) {
        await git.branch("side", { force: true });
        await save(`main ${message}`, message);
        await git.checkout("side");
        await save(`side ${message}`, message);
        await git.checkout("main");

        await git[method]("side", method === "merge" ? { message } : {});
        await save(`both ${message}`);
        await git.continue();
        assertEquals((await git.log())[0].message, message);
      }
    },
  );
}
