/**
 * The class `Git` beside isomorphic-git: the status of 3,000 files, of which one has changed. Git
 * itself takes part if it is installed, as a child process, the way that simple-git calls it.
 */
import "../_optional_variables.ts";
import iso from "npm:isomorphic-git@1.44.11";
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import { forgetGitRepository } from "../../_internal/testing/environment.ts";
import { Git } from "../../git/mod.ts";

const FILES = 3_000;
const FILES_PER_FOLDER = 30;

forgetGitRepository();
const dir = Deno.makeTempDirSync();
addEventListener("unload", () => Deno.removeSync(dir, { recursive: true }));

// A file as young as the index would be read again by every status.
const anHourAgo = new Date(Date.now() - 3_600_000);
for (let number = 0; number < FILES; number++) {
  const folder = `${dir}/${Math.floor(number / FILES_PER_FOLDER)}`;
  Deno.mkdirSync(folder, { recursive: true });
  Deno.writeTextFileSync(`${folder}/${number}.txt`, `${number}\n`);
  Deno.utimeSync(`${folder}/${number}.txt`, anHourAgo, anHourAgo);
}

const config = { "user.name": "Ada", "user.email": "ada@example.com" };
const git = await Git.init(dir, { config, env: {} });
await git.stage(["."]);
await git.commit("Add the files");
Deno.writeTextFileSync(`${dir}/0/0.txt`, "changed\n");

/** isomorphic-git's manual advises one cache for many calls. */
const cache = {};

/** Each counts the changed files. */
const subjects: Record<string, () => number | Promise<number>> = {
  groundwork: async () => (await git.status()).length,
  async "isomorphic-git"() {
    const matrix = await iso.statusMatrix({ fs, dir, cache });
    return matrix.filter(([, head, worktree]) => head !== worktree).length;
  },
};
if (spawnSync("git", ["--version"]).status === 0) {
  subjects.git = () => {
    const { stdout } = spawnSync("git", ["status", "--porcelain"], { cwd: dir, encoding: "utf8" });
    return stdout.split("\n").length - 1;
  };
}

for (const [name, countChanges] of Object.entries(subjects)) {
  Deno.bench(name, { group: "git library: status", baseline: name === "groundwork" }, async () => {
    if (await countChanges() !== 1) throw new Error(`Cannot use ${name}: a wrong result`);
  });
}
