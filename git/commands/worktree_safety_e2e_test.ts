/** Commands that write a worktree, beside real Git: what is lost, kept and refused is the same. */
import { assertEquals } from "@std/assert";
import { join } from "@std/path";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { maskErrors } from "../tests/_test_prose.ts";
import { HAVE_GIT, ourGitHere, type Ran, realGit } from "../tests/_test_support.ts";

type Git = (cwd: string, ...args: string[]) => Promise<Ran>;
type Files = Record<string, string | Uint8Array>;

async function write(folder: string, files: Files): Promise<void> {
  for (const [path, content] of Object.entries(files)) {
    await Deno.mkdir(join(folder, path, ".."), { recursive: true });
    const bytes = typeof content === "string" ? new TextEncoder().encode(content) : content;
    await Deno.writeFile(join(folder, path), bytes);
  }
}

/** All files but Git's own, with their bytes. */
async function snapshot(folder: string, below = ""): Promise<Record<string, string>> {
  const found: Record<string, string> = {};
  for await (const entry of Deno.readDir(join(folder, below))) {
    const path = `${below}${entry.name}`;
    if (entry.name === ".git") continue;
    if (entry.isDirectory) Object.assign(found, await snapshot(folder, `${path}/`));
    else found[path] = (await Deno.readFile(join(folder, path))).toHex();
  }
  return found;
}

/** Runs the last of the steps by both, after the others by real Git, and compares what is there. */
async function compare(
  prepare: (folder: string, git: Git) => Promise<void>,
  commands: readonly string[][],
): Promise<void> {
  const results = [];
  for (const git of [realGit, ourGitHere]) {
    const folder = await Deno.realPath(await Deno.makeTempDir());
    try {
      await realGit(folder, "init", "-q", "-b", "main", ".");
      await prepare(folder, realGit);
      const ran = [];
      for (const command of commands) {
        const { code, err } = await git(folder, ...command);
        const fatal = maskErrors(err).split("\n").filter((line) => /^(?:fatal|error):/.test(line));
        ran.push({ command, code, fatal });
      }
      const index = (await realGit(folder, "ls-files", "-s")).out;
      results.push({ ran, index, files: await snapshot(folder) });
    } finally {
      await Deno.remove(folder, { recursive: true });
    }
  }
  assertEquals(results[1], results[0]);
}

function check(
  name: string,
  prepare: (folder: string, git: Git) => Promise<void>,
  ...commands: string[][]
): void {
  ifAllowed.test({
    name: HAVE_GIT ? name : `${name} (ignored: git is not installed)`,
    ignore: !HAVE_GIT,
    fn: () => compare(prepare, commands),
  });
}

async function withIgnored(folder: string, git: Git): Promise<void> {
  await write(folder, {
    ".gitignore": "*.log\n.env\nout/\n",
    "kept.txt": "tracked\n",
    ".env": "secret\n",
    "a.log": "",
    "new.txt": "",
    "out/x": "",
    "dir/.env": "",
    "dir/y": "",
  });
  await git(folder, "add", ".gitignore", "kept.txt");
  await git(folder, "commit", "-qm", "one");
}
check("`git clean -x -e` keeps what -e names", withIgnored, ["clean", "-fdx", "-e", ".env"]);
check("`git clean -x` takes everything that is not tracked", withIgnored, ["clean", "-fdx"]);
check("`git clean -X -e` takes the ignored files alone", withIgnored, [
  "clean",
  "-fdX",
  "-e",
  "new.txt",
]);
check("`git clean -e` keeps it and the ignored files", withIgnored, ["clean", "-fd", "-e", "new*"]);

async function withBranches(folder: string, git: Git): Promise<void> {
  const commit = async (message: string, files: Files) => {
    await write(folder, files);
    await git(folder, "add", "-A");
    await git(folder, "commit", "-qm", message);
  };
  await commit("base", { both: "1\n", gone: "1\n", mine: "1\n" });
  await git(folder, "checkout", "-qb", "x");
  await commit("x", { both: "x\n", fresh: "x\n" });
  await git(folder, "rm", "-q", "gone");
  await git(folder, "commit", "-qm", "without gone");
  await git(folder, "checkout", "-q", "main");
}
const MERGE = ["read-tree", "-m", "-u", "main", "main", "x"];
check(
  "`git read-tree -n` writes nothing",
  withBranches,
  ["read-tree", "-n", ...MERGE.slice(1)],
  [
    "read-tree",
    "-n",
    "-m",
    "-u",
    "x",
  ],
  ["read-tree", "-n", "--reset", "-u", "x"],
  ["read-tree", "-n", "-u", "--prefix=sub/", "x"],
);
check("`git read-tree -m -u` of three trees writes, removes and adds", withBranches, MERGE);
check("`git read-tree -m -u` leaves an untracked file alone", async (folder, git) => {
  await withBranches(folder, git);
  await write(folder, { fresh: "mine\n" });
}, MERGE);
check("`git read-tree -m -u` leaves a changed file alone", async (folder, git) => {
  await withBranches(folder, git);
  await write(folder, { both: "mine\n" });
}, MERGE);
check("`git read-tree -m -u` leaves a staged change alone", async (folder, git) => {
  await withBranches(folder, git);
  await write(folder, { both: "mine\n" });
  await git(folder, "add", "both");
}, MERGE);

check(
  "a branch that another worktree has is not taken",
  async (folder, git) => {
    await withBranches(folder, git);
    await git(folder, "worktree", "add", "-q", "other", "x");
  },
  ["checkout", "x"],
  ["switch", "x"],
  ["rebase", "main", "x"],
  ["checkout", "--detach", "x"],
  [
    "checkout",
    "--ignore-other-worktrees",
    "x",
  ],
);

const UTF16 = Uint8Array.fromHex("fffe6100e9000d000a00");
async function withEncodings(folder: string, git: Git): Promise<void> {
  await write(folder, {
    ".gitattributes": [
      "*.txt working-tree-encoding=UTF-16 eol=crlf",
      "*.le working-tree-encoding=UTF-16LE",
      "*.be working-tree-encoding=UTF-16BE",
      "*.bom working-tree-encoding=UTF-16LE-BOM",
      "*.l1 working-tree-encoding=ISO-8859-1",
      "*.id ident",
      "",
    ].join("\n"),
    "a.txt": UTF16,
    "a.le": UTF16.subarray(2),
    "a.be": Uint8Array.fromHex("006100e9000a"),
    "a.bom": UTF16,
    "a.l1": Uint8Array.fromHex("61e90a"),
    "a.id": "x $Id$ y $Id: old $ $Id: of somebody else $\n$Id:$ $Id\n",
  });
  await git(folder, "config", "advice.statusHints", "false");
}
const FILES = ["a.txt", "a.le", "a.be", "a.bom", "a.l1", "a.id"];
check(
  "`working-tree-encoding` and `ident` hold in both directions",
  withEncodings,
  [
    "add",
    "-A",
  ],
  ["commit", "-qm", "one"],
  ["rm", "-q", ...FILES],
  ["checkout", "HEAD", "--", ...FILES],
);
check(
  "a file that is not in its `working-tree-encoding` is refused",
  async (folder, git) => {
    await withEncodings(folder, git);
    await write(folder, { "no.txt": UTF16.subarray(2), "with.le": UTF16, "odd.bom": "\xff\xfea" });
  },
  ["add", "no.txt"],
  ["add", "with.le"],
);
