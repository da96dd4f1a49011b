/** A program whose subjects are the calls of `Git`, each in a repository of its own. */
import { dirname, join } from "@std/path";
import { cpSync, lstatSync, readdirSync, readFileSync, readlinkSync } from "node:fs";
import { Git } from "../../git/mod.ts";
import { serveSubjects, type State } from "./_subjects.ts";
import { GIT_CALLS } from "./git_calls.ts";

let firstFolder: string | undefined;

function writeFiles(git: Git, files: Record<string, string>): void {
  for (const [name, text] of Object.entries(files)) {
    const path = join(git.directory, name);
    Deno.mkdirSync(dirname(path), { recursive: true });
    Deno.writeTextFileSync(path, text, { mode: text.startsWith("#!") ? 0o755 : 0o644 });
  }
}

async function makeRepositories(folder: string): Promise<void> {
  const git = await Git.init(join(folder, "shop"), { initialBranch: "main" });
  writeFiles(git, {
    ".gitignore": ".env\n",
    ".gitattributes": "notes.txt eol=crlf\n",
    "prices.csv": "tea,3\n",
    "notes.txt": "Open at nine\r\n",
    "pages/guide.md": "Welcome\n",
  });
  Deno.symlinkSync("pages/guide.md", join(git.directory, "README.md"));
  await git.stage(["."]);
  await git.commit("Start");
  await git.tag("v1");
  await git.run(["gc", "--quiet"]);

  for (const name of ["topic", "rival"]) await git.branch(name);
  await git.commitFiles("Add a menu", { "menu/tea.md": "Green\n" }, { branch: "topic" });
  await git.commitFiles("Raise a price", { "prices.csv": "tea,4\n" }, { branch: "topic" });
  await git.commitFiles("Greet", { "pages/guide.md": "Hello\n" }, { branch: "rival" });
  writeFiles(git, { "pages/guide.md": "Welcome to the shop\n" });
  await git.commit("Name the shop", { all: true });

  const origin = await Git.init(join(folder, "origin.git"), { bare: true, initialBranch: "main" });
  await git.run(["remote", "add", "origin", "../origin.git"]);
  await git.run(["push", "--quiet", "--set-upstream", "origin", "main"]);
  await origin.commitFiles("Add the hours", { "hours.txt": "Nine to five\n" });

  writeFiles(git, {
    "notes.txt": "Open at ten\r\n",
    "draft.txt": "Sell coffee\n",
    ".env": "SECRET=tea leaves\n",
    ".git/hooks/commit-msg": '#!/bin/sh\necho "Checked" >>"$1"\n',
  });
}

async function prepare(folder: string): Promise<void> {
  if (firstFolder === undefined) await makeRepositories(firstFolder = folder);
  else cpSync(firstFolder, folder, { recursive: true, verbatimSymlinks: true });
}

function readWorkingTree(directory: string): Record<string, string> {
  const names = readdirSync(directory, { recursive: true, encoding: "utf8" });
  const files: Record<string, string> = {};
  for (const name of names.filter((name) => !/^\.git(?:\/|$)/.test(name)).sort()) {
    const path = join(directory, name);
    const info = lstatSync(path);
    if (info.isSymbolicLink()) files[name] = `a link to ${readlinkSync(path)}`;
    else if (info.isFile()) files[name] = readFileSync(path, "utf8");
  }
  return files;
}

/** The work that no commit had is precious: an edit, a new file and an ignored one. */
async function inspect(folder: string): Promise<State> {
  const git = await Git.open(join(folder, "shop"));
  const origin = await Git.open(join(folder, "origin.git"));
  await git.run(["fsck", "--no-dangling"]);

  const files = readWorkingTree(git.directory);
  const hasStash = await git.run(["stash", "list"]) !== "";
  const notes = [
    files["notes.txt"],
    await git.readTextFile(hasStash ? "stash" : "main", "notes.txt"),
  ];
  const refs = [await git.run(["show-ref", "--head"]), await origin.run(["show-ref"])];
  const settings = await git.run(["config", "--local", "--list"]);
  return {
    whole: { files, refs, settings, index: await git.run(["ls-files", "--stage"]) },
    precious: [notes.some((text) => text?.includes("ten")), files["draft.txt"], files[".env"]],
  };
}

await serveSubjects(
  Object.entries(GIT_CALLS).map(([name, call]) => ({
    name,
    prepare,
    use: async (folder) => await call(await Git.open(join(folder, "shop"))),
    inspect,
  })),
);
