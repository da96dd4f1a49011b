/**
 * The everyday calls of the class `Git` beside Git's command, which must be installed, with a small
 * and a large change. Each side has its own copy of a repository of 1,000 files.
 */
import "../_optional_variables.ts";
import { execFileSync } from "node:child_process";
import { forgetGitRepository } from "../../_internal/testing/environment.ts";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { Git } from "../../git/mod.ts";
import { addRow } from "../_rows.ts";

const FILES = 1_000;
const CHANGED_FILES = { small: 3, large: 200 };

forgetGitRepository();
const root = Deno.makeTempDirSync();
addEventListener("unload", () => Deno.removeSync(root, { recursive: true }));

const env = { GIT_CONFIG_NOSYSTEM: "1", GIT_CONFIG_GLOBAL: "/dev/null" };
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
  command("-c", "user.name=Ada", "-c", "user.email=ada@example.com", "commit", "-qm", "Change");
}

Deno.mkdirSync(`${root}/theirs`);
command("init", "-q", "--initial-branch=main");
commit([...files.keys()]);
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
