/**
 * The everyday calls of the class `Git` beside Git's command, which must be installed, with a small
 * and a large change. Each side has its own copy of a repository of 1,000 files and
 * 100 commits.
 */
import "../_optional_variables.ts";
import { execFileSync } from "node:child_process";
import { forgetGitRepository } from "../../_internal/testing/environment.ts";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { Git } from "../../git/mod.ts";
import { addRow } from "../_rows.ts";

const FILES = 1_000;
const COMMITS = 100;
const CHANGED_FILES = { small: 3, large: 200 };

forgetGitRepository();
const root = Deno.makeTempDirSync();
addEventListener("unload", () => Deno.removeSync(root, { recursive: true }));

const env = {
  GIT_CONFIG_NOSYSTEM: "1",
  GIT_CONFIG_GLOBAL: "/dev/null",
  GIT_AUTHOR_NAME: "Ada",
  GIT_AUTHOR_EMAIL: "ada@example.com",
  GIT_COMMITTER_NAME: "Ada",
  GIT_COMMITTER_EMAIL: "ada@example.com",
};
function command(...args: string[]): string {
  const options = { cwd: `${root}/theirs`, env: { ...Deno.env.toObject(), ...env } };
  return execFileSync("git", args, { ...options, encoding: "utf8" });
}

const below = randomIntegers(1);
const line = () => `  const value${below(1e4)} = compute(${below(1e6)});\n`;
const files = Array.from({ length: FILES }, () => Array.from({ length: 20 + below(200) }, line));
const pathOf = (number: number) => `src/part${number % 8}/unit${number % 50}/file${number}.ts`;

function commit(numbers: number[]): void {
  for (const number of numbers) {
    const path = `${root}/theirs/${pathOf(number)}`;
    const lines = files[number]!;
    for (let edit = 0; edit < 3; edit++) lines.splice(below(lines.length), below(3), line());
    Deno.mkdirSync(path.slice(0, path.lastIndexOf("/")), { recursive: true });
    Deno.writeTextFileSync(path, lines.join(""));
  }
  command("add", ".");
  command("commit", "-qm", "Change");
}

Deno.mkdirSync(`${root}/theirs`);
command("init", "-q", "--initial-branch=main");
commit([...files.keys()]);
for (let count = 1; count < COMMITS; count++) commit([below(FILES), below(FILES)]);
for (const [branch, count] of Object.entries(CHANGED_FILES)) {
  command("checkout", "-qb", branch, "main");
  commit(Array.from({ length: count }, () => below(FILES)));
}
command("checkout", "-q", "main");
command("gc", "-q");
execFileSync("cp", ["-R", `${root}/theirs`, `${root}/ours`]);
const git = await Git.open(`${root}/ours`, { env });
await git.run(["update-index", "--refresh"]);

const linesOf = (text: string) => text.split("\n").slice(0, -1);

for (const branch of Object.keys(CHANGED_FILES)) {
  await addRow(`git: diff(), ${branch}`, {
    groundwork: () => git.diff({ from: "main", to: branch }),
    git: () => command("diff", "--full-index", "main", branch),
  });
  await addRow(`git: changedFiles(), ${branch}`, {
    groundwork: async () => (await git.changedFiles(branch)).map(({ path }) => path),
    git: () => linesOf(command("diff", "--name-only", "main", branch)),
  });
  await addRow(`git: checkout() and back, ${branch}`, {
    async groundwork(): Promise<string> {
      for (const name of [branch, "main"]) await git.checkout(name);
      return "";
    },
    git: () => command("checkout", "-q", branch) + command("checkout", "-q", "main"),
  });
}

await addRow("git: readTextFile()", {
  groundwork: () => git.readTextFile("main", pathOf(7)),
  git: () => command("show", `main:${pathOf(7)}`),
});
await addRow("git: branches()", {
  groundwork: () => git.branches(),
  git: () => linesOf(command("branch", "--format=%(refname:short)")),
});
await addRow("git: log()", {
  groundwork: async () => (await git.log()).map(({ id, message }) => `${id} ${message.trim()}`),
  git: () => linesOf(command("log", "--format=%H %s")),
});

/** Clones the repository through a pack, and returns the names in the clone's `src`. */
async function cloneWith(clone: (url: string, path: string) => unknown): Promise<string[]> {
  const path = `${root}/clone`;
  await clone(`file://${root}/origin`, path);
  const names = [...Deno.readDirSync(`${path}/src`)].map(({ name }) => name).sort();
  // Removing it here would count as our time only.
  Deno.renameSync(path, `${Deno.makeTempDirSync({ dir: root })}/clone`);
  return names;
}

command("clone", "-q", "--bare", ".", `${root}/origin`);
await addRow("git: clone()", {
  groundwork: () => cloneWith((url, path) => Git.clone(url, path, { env })),
  git: () => cloneWith((url, path) => command("clone", "-q", url, path)),
});

/** Gives some files of a side new content, and returns their paths. */
function editor(side: string, count: number): () => string[] {
  let edits = 0;
  return () =>
    Array.from({ length: count }, () => {
      const number = edits++ * 37 % FILES;
      Deno.writeTextFileSync(
        `${root}/${side}/${pathOf(number)}`,
        `${files[number]!.join("")}// ${count} ${edits}\n`,
      );
      return pathOf(number);
    });
}

// These rows have their own copies, since they move the branch. Git's default syncs no loose object.
for (const side of ["ours", "theirs"]) {
  execFileSync("cp", ["-R", `${root}/theirs`, `${root}/${side}-commits`]);
  command("-C", `../${side}-commits`, "update-index", "--refresh");
  command("-C", `../${side}-commits`, "config", "gc.auto", "0");
}
const committer = await Git.open(`${root}/ours-commits`, { env });
for (const count of [3, 30]) {
  const editOurs = editor("ours-commits", count);
  const editTheirs = editor("theirs-commits", count);
  await addRow(`git: stage() and commit() of ${count} files`, {
    async groundwork(): Promise<string> {
      await committer.stage(editOurs());
      await committer.commit("Change");
      return "";
    },
    git: () =>
      command("-C", "../theirs-commits", "add", ...editTheirs()) +
      command("-C", "../theirs-commits", "commit", "-qm", "Change"),
  });
}
