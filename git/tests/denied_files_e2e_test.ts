// @ts-nocheck: tests need no type annotations
// Needs Deno: it tests Deno's permissions.
import { assert, assertEquals } from "@std/assert";
import { join } from "@std/path";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";

const PRELUDE = `
  import { Git } from "${import.meta.resolve("../mod.ts")}";
  const config = { "user.name": "Ada", "user.email": "ada@example.com" };
  const open = (options) => Git.open("shop", { config, ...options });
  const show = (call) => call.then(console.log, (error) => console.log(error.name));`;

const SHOP = `
  const git = await Git.init("shop", { config, initialBranch: "main" });
  for (const name of ["prices.csv", "notes.txt"]) Deno.writeTextFileSync("shop/" + name, "old");
  await git.stage(["."]);
  await git.commit("Start");
  await git.branch("old");
  Deno.writeTextFileSync("shop/notes.txt", "newer");`;

/** Runs a program in a folder, and returns what it prints. */
async function run(folder, source, ...flags) {
  Deno.writeTextFileSync(join(folder, "main.ts"), PRELUDE + source);
  const { success, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["run", "-A", "--no-check", ...STD_FLAGS, ...flags, "main.ts"],
    cwd: folder,
    env: { NO_COLOR: "1" },
  }).output();
  const [out, err] = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes).trim());
  assert(success, err);
  return { out, namesFlag: /--allow-\w+/.test(err) };
}

/** Prepares a repository, and then runs `source` with one more flag. */
async function withFlag(flag, source, setUp = "") {
  using folder = temporaryFolder();
  await run(folder.path, SHOP + setUp);
  return await run(folder.path, source, flag);
}

ifAllowed.test("`Git.stage()` does not take a denied file for deleted", async () => {
  const source = `const git = await open();
    await show(git.stage(["."]).then(() => git.commit("Save")));`;
  assertEquals(await withFlag("--deny-read=shop/prices.csv", source), {
    out: "NotCapable",
    namesFlag: false,
  });
});

ifAllowed.test("`Git.commit()` fails rather than skip a denied hook", async () => {
  const source = `await show((await open()).commit("Save", { all: true }));`;
  const hook =
    `Deno.writeTextFileSync("shop/.git/hooks/pre-commit", "#!/bin/sh\\nexit 1", { mode: 0o755 });`;
  assertEquals(await withFlag("--deny-read=shop/.git/hooks", source, hook), {
    out: "NotCapable",
    namesFlag: false,
  });
});

ifAllowed.test("`hooks: false` needs neither the hooks nor `--allow-all`", async () => {
  const source = `const git = await open({ hooks: false });
    await show(git.commit("Save", { all: true }).then(() => "committed"));`;
  assertEquals(await withFlag("--deny-read=shop/.git/hooks", source), {
    out: "committed",
    namesFlag: false,
  });
});

ifAllowed.test("`Git` works on other files beside one that is denied", async () => {
  const source = `const git = await open();
    await git.stage(["notes.txt"]);
    await git.unstage(["notes.txt"]);
    await git.stage(["notes.txt"]);
    await git.commit("Save");
    await git.revert("HEAD");
    await git.checkout("old");
    await show(git.currentBranch());`;
  assertEquals(await withFlag("--deny-read=shop/prices.csv", source), {
    out: "old",
    namesFlag: false,
  });
});

ifAllowed.test("`Git` takes a denied variable for unset, and names the flag", async () => {
  const source = `const git = await open();
    await git.commit("Save", { all: true });
    await show(git.run(["log", "-1", "--format=%an"]));`;
  assertEquals(await withFlag("--deny-env=GIT_AUTHOR_NAME", source), {
    out: "Ada",
    namesFlag: true,
  });
});
