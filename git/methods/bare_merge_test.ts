// @ts-nocheck: tests need no type annotations
import { assert, assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { GitError } from "../errors.ts";
import { Git } from "../git.ts";
import { scratchFolder } from "../tests/_test_scratch.ts";
import { env } from "./_test_repositories.ts";

const PAGE = "Größe/田中.md";
const TEXT = "1\n2\n3\n4\n5\n";
const bytes = (text) => new TextEncoder().encode(text);
const BINARY = { base: "a\n\0\nb\n", first: "A\n\0\nb\n", second: "a\n\0\nB\n" };

async function fails(call, cause) {
  const error = await assertRejects(() => call, GitError);
  assert(error.is(cause), `${error.code}: ${error.message}`);
}

/** Runs a test on a bare repository whose commit `base` has a page, a script and a binary file. */
function test(name, check) {
  ifAllowed.test(name, async () => {
    using root = scratchFolder();
    const git = await Git.init(root.path, { env, bare: true, initialBranch: "main" });
    const base = await git.commitFiles("Start", {
      [PAGE]: TEXT,
      "run": { content: "#!/bin/sh\n", type: "executable" },
      "logo": BINARY.base,
    });
    const edit = (from, to, options) =>
      git.commitFiles(`Write ${to}`, { [PAGE]: TEXT.replace(from, to) }, options);
    const types = async () =>
      Object.fromEntries(
        (await git.listTree("HEAD", { recursive: true })).map(({ path, type }) => [path, type]),
      );
    await check({ git, base, edit, types });
  });
}

test("`commitFiles()` renames files and sets their kinds", async ({ git, base, types }) => {
  await git.commitFiles("Move", {
    "bin/größe": { renamedFrom: "run" },
    "é.md": { renamedFrom: PAGE, content: "new" },
    "logo": { type: "executable" },
    "link": { content: "é.md", type: "symlink" },
  });
  const kinds = { "bin/größe": "executable", link: "symlink", logo: "executable", "é.md": "file" };
  assertEquals(await types(), kinds);
  assertEquals(await git.readTextFile("HEAD", "bin/größe"), "#!/bin/sh\n");

  await git.commitFiles("Swap", { link: { renamedFrom: "é.md" }, "é.md": { renamedFrom: "link" } });
  assertEquals(await types(), { ...kinds, link: "file", "é.md": "symlink" });

  await fails(git.commitFiles("No", { a: { renamedFrom: "missing" } }), "not_found");
  await fails(git.commitFiles("No", { a: { renamedFrom: "bin" } }), "not_found");
  await fails(git.commitFiles("No", { logo: { renamedFrom: "link" } }), "exists");
  await fails(git.commitFiles("No", { a: { renamedFrom: PAGE } }, { base }), "conflict");
  await fails(git.commitFiles("No", { a: { content: "", type: "folder" } }), "usage");
  await fails(git.commitFiles("No", { a: { content: "", mode: 0o755 } }), "usage");
  await fails(
    git.commitFiles("No", { ".gitmodules": { content: "a", type: "symlink" } }),
    "unsafe",
  );
});

test("`commitEdit()` merges the edits of several instances", async ({ git, base }) => {
  await Promise.all(["1", "3", "5"].map(async (line) => {
    const other = await Git.open(git.directory, { env });
    const files = { [PAGE]: TEXT.replace(line, "é") };
    assertEquals((await other.commitEdit(line, files, { base })).conflicts, []);
  }));
  assertEquals(await git.readTextFile("HEAD", PAGE), "é\n2\né\n4\né\n");
  assertEquals((await git.log()).map(({ parents }) => parents.length), [1, 1, 1, 0]);

  const repeated = { [PAGE]: TEXT.replace("1", "é") };
  await fails(git.commitEdit("Again", repeated, { base }), "nothing_to_commit");
  await fails(git.commitEdit("No base", repeated, {}), "usage");
});

test("`commitEdit()` returns each conflict, and commits nothing", async ({ git, base }) => {
  const theirs = { [PAGE]: TEXT.replace("1", "Zoë"), logo: BINARY.first, run: null };
  const head = await git.commitFiles("First", theirs);
  const ours = { [PAGE]: TEXT.replace("1", "田中"), logo: BINARY.second, run: "exit\n", other: "" };

  const conflict = (path, base, merged) => ({
    path,
    base: bytes(base),
    current: theirs[path] === null ? undefined : bytes(theirs[path]),
    edited: bytes(ours[path]),
    merged,
  });
  assertEquals(await git.commitEdit("Second", ours, { base }), {
    head,
    written: [],
    conflicts: [
      conflict(PAGE, TEXT, "<<<<<<< current\nZoë\n=======\n田中\n>>>>>>> edited\n2\n3\n4\n5\n"),
      conflict("logo", BINARY.base),
      conflict("run", "#!/bin/sh\n"),
    ],
  });
  assertEquals(await git.resolve("HEAD"), head);
});

test("`commitEdit()` follows a rename, and leaves a new file in its folder", async (scene) => {
  const { git, base, types } = scene;
  await git.commitFiles("Move", { "neu/é.md": { renamedFrom: PAGE, type: "executable" } });
  await git.commitEdit("Edit", { [PAGE]: `${TEXT}6\n`, "Größe/new": "new" }, {
    base,
    followRenames: true,
  });

  assertEquals(await git.readTextFile("HEAD", "neu/é.md"), `${TEXT}6\n`);
  const { "neu/é.md": moved, "Größe/new": added } = await types();
  assertEquals([moved, added], ["executable", "file"]);
});

const recipe = (title, minutes = 30) =>
  `${title}\nserves 4\n200 g flour\n2 eggs\n100 g sugar\n50 g butter\nbake ${minutes}\n`;
const STEPS = "stir it well for a long time\n".repeat(8);
const pathsOf = ({ conflicts }) => conflicts.map(({ path }) => path);

test("a misspelt key of a file is named", async ({ git }) => {
  await assertRejects(() => git.commitFiles("No", { a: { contents: "" } }), GitError, '"contents"');
});

test("`commitEdit()` obeys `renamedFrom`, whatever the files resemble", async ({ git }) => {
  const base = await git.commitFiles("Add", { a: recipe("Pie"), b: recipe("Pie") });
  await git.commitFiles("Longer", { a: recipe("Pie", 55) });

  /** Each edit, and the files that it leaves. */
  const cases = [
    [{ y: { renamedFrom: "b" }, z: { renamedFrom: "a" } }, {
      y: recipe("Pie"),
      z: recipe("Pie", 55),
    }],
    [{ y: { renamedFrom: "a", content: STEPS + recipe("Pie") }, b: null, z: recipe("Pie") }, {
      y: STEPS + recipe("Pie", 55),
      z: recipe("Pie"),
    }],
    [{ a: { renamedFrom: "b" }, b: { renamedFrom: "a" } }, {
      a: recipe("Pie"),
      b: recipe("Pie", 55),
    }],
    [{ "a/a": { renamedFrom: "a" }, b: null }, { "a/a": recipe("Pie", 55) }],
    [{ y: { renamedFrom: "a" }, a: "See y", b: null }, { a: "See y", y: recipe("Pie", 55) }],
  ];
  for (const [files, expected] of cases) {
    await git.branch("try", { force: true });
    const { written } = await git.commitEdit("Move", files, { base, branch: "try" });
    const found = await git.readFiles("try", { paths: ["a", "b", "y", "z"] });
    assertEquals(found, new Map(Object.entries(expected).map(([at, text]) => [at, bytes(text)])));
    assertEquals(written, Object.keys(expected));
  }

  const replaced = await git.commitEdit("Replace", { a: null, z: recipe("Tart") }, { base });
  assertEquals(pathsOf(replaced), ["a"]);
});

for (const branch of ["main", "merged"]) {
  test(`\`commitEdit()\` follows the renames of ${branch} commits one by one`, async ({ git }) => {
    const start = await git.commitFiles("Add", { a: recipe("Pie"), waffles: recipe("Waffles") });
    const base = await git.commitFiles("Other", { other: "" });
    if (branch !== "main") await git.branch(branch, { start });
    await git.commitFiles("Delete", { waffles: null }, { branch });
    await git.commitFiles("Add", { scones: recipe("Scones") }, { branch });
    await git.commitFiles("Move", { é: { renamedFrom: "a" } }, { branch });
    await git.commitFiles("Grow", { é: recipe("Pie") + STEPS }, { branch });
    await git.merge(branch);
    await git.commitFiles("Reuse the name", { a: recipe("Pie") });

    const lost = await git.commitEdit("Edit", { waffles: recipe("Waffles", 3) }, { base });
    assertEquals(lost.conflicts.map(({ path, current }) => [path, current]), [
      ["waffles", undefined],
    ]);
    const { written } = await git.commitEdit("Edit", { a: recipe("Tart") }, {
      base,
      followRenames: true,
    });
    assertEquals(written, ["é"]);
    assertEquals(await git.readTextFile("main", "é"), recipe("Tart") + STEPS);
    assertEquals(await git.readTextFile("main", "a"), recipe("Pie"));
  });
}

test("`commitEdit()` merges into a file whose deletion was reverted", async ({ git, base }) => {
  await git.revert(await git.commitFiles("Delete", { [PAGE]: null }));
  assertEquals((await git.commitEdit("Edit", { [PAGE]: "new" }, { base })).written, [PAGE]);
});

test("`commitEdit()` reports a disputed name as it is spelt", async ({ git, base }) => {
  await git.commitFiles("First", { "x/y": "1", file: "1", moved: { renamedFrom: "run" } });
  const cases = [
    [{ x: "2" }, "x"],
    [{ "file/y": "2" }, "file"],
    [{ file: "2" }, "file"],
    [{ file: { content: "x", type: "symlink" } }, "file"],
    [{ file: { renamedFrom: PAGE } }, "file"],
    [{ elsewhere: { renamedFrom: "run" } }, "moved"],
    [{ run: null }, "moved"],
    [{ run: "exit\n", moved: "2" }, "moved"],
  ];
  for (const [files, path] of cases) {
    assertEquals(pathsOf(await git.commitEdit("Second", files, { base, followRenames: true })), [
      path,
    ]);
  }
});

test("`merge()` works in a bare repository", async ({ git, base, edit }) => {
  const side = await edit("5", "five", { branch: "café", base });
  await git.branch("copy");
  assertEquals(await git.merge("café", { branch: "copy" }), { head: side, conflicts: [] });

  const main = await edit("1", "one");
  await fails(git.merge("café", { fastForwardOnly: true }), "refused");
  await fails(git.merge("café", { branch: "typo" }), "not_found");
  const { head } = await git.merge("café", { author: "Zoë <z@example.com>" });
  const [{ id, parents, message, author }] = await git.log();
  assertEquals([id, parents, author.name], [head, [main, side], "Zoë"]);
  assertEquals(message, "Merge branch 'café'\n");
  assertEquals(await git.readTextFile(head, PAGE), "one\n2\n3\n4\nfive\n");
  assertEquals(await git.merge("café"), { head, conflicts: [] });

  await git.merge("main", { branch: "copy", noFastForward: true, message: "Zurück" });
  const [forced] = await git.log("copy");
  assertEquals([forced.parents, forced.message], [[side, head], "Zurück\n"]);
});

test("conflicts of `merge()` change nothing in a bare repository", async ({ git, base }) => {
  await git.commitFiles("Side", { [PAGE]: "a", logo: BINARY.first }, { branch: "side", base });
  const head = await git.commitFiles("Main", { [PAGE]: "b", logo: BINARY.second });
  assertEquals(await git.merge("side"), { head, conflicts: [PAGE, "logo"] });
  assertEquals(await git.resolve("HEAD"), head);

  await git.commitFiles("File", { x: "1" }, { branch: "file", base });
  await git.commitFiles("Folder", { "x/y": "1" });
  assertEquals((await git.merge("file")).conflicts, ["x"]);
});

test("`revert()` works in a bare repository", async ({ git, base, edit }) => {
  const first = await edit("1", "é");
  const head = await git.commitFiles("Again", { [PAGE]: "è\n2\n3\n4\n5\n" });
  assertEquals(await git.revert(first), { head, conflicts: [PAGE] });

  await git.revert(`${base}..${head}`);
  assertEquals(await git.readTextFile("HEAD", PAGE), TEXT);
  assertEquals((await git.log())[0].message, `Revert "Write é"\n\nThis reverts commit ${first}.\n`);
  await fails(git.revert(first), "nothing_to_commit");

  await edit("5", "five", { branch: "side", base });
  await git.merge("side");
  await fails(git.revert("HEAD"), "usage");
  await git.revert("HEAD", { mainline: 1 });
  assertEquals(await git.readTextFile("HEAD", PAGE), TEXT);
});

test("`findFile()` returns the file, or nothing", async ({ git }) => {
  assertEquals(await git.findTextFile("main", PAGE), TEXT);
  for (const path of ["missing", "Größe", `${PAGE}/below`, ""]) {
    assertEquals(await git.findFile("main", path), undefined);
  }
  await fails(git.findFile("typo", PAGE), "not_found");

  await git.run(["symbolic-ref", "HEAD", "refs/heads/unborn"]);
  assertEquals(await git.findFile("HEAD", PAGE), undefined);
});
