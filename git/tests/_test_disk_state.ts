/**
 * Reads the refs, indexes and files below a folder, without the code under test or a child process.
 *
 * @module
 */
import { Buffer } from "node:buffer";

/**
 * Values by path. A ref is under its loose path even if it is packed, and an index entry is under
 * `<git directory>/index/<path>`, with `:<stage>` after it in a conflict.
 */
export type DiskState = Map<string, string>;

/** The files of a git directory that later commands act on. The others are caches and drafts. */
const STATE_FILE =
  /^(HEAD|(ORIG|MERGE|CHERRY_PICK|REVERT|REBASE)_HEAD|MERGE_AUTOSTASH|config|config\.worktree|gitdir|locked|shallow|.*\.lock)$/;
const OPERATION_FOLDER = /^(rebase-merge|rebase-apply|sequencer)$/;

function read(path: string): string {
  return Buffer.from(Deno.readFileSync(path).buffer).toString("latin1");
}

/** The moves in a reflog, and the checkouts that `@{-1}` looks for. Other messages are left out. */
function movesOf(log: string): string {
  return Array.from(
    log.matchAll(/^(\w+) (\w+) [^\t\n]*(\tcheckout: .*)?/gm),
    ([, from, to, checkout = ""]) => from === to && !checkout ? "" : `${from} ${to}${checkout}\n`,
  ).join("");
}

/** Reads everything below `root`. Folders whose names end in `.git` are git directories. */
export function readDiskState(root: string): DiskState {
  const state: DiskState = new Map();
  const text = (path: string) => read(`${root}/${path}`).replaceAll(root, "ROOT");
  const list = (path: string) => Deno.readDirSync(`${root}/${path}`);

  function readFiles(prefix: string): void {
    for (const { name, isDirectory, isSymlink } of list(prefix)) {
      const path = prefix + name;
      if (isSymlink) state.set(path, `link to ${Deno.readLinkSync(`${root}/${path}`)}`);
      else if (!isDirectory) {
        const executable = Deno.lstatSync(`${root}/${path}`).mode! & 0o100;
        state.set(path, (executable ? "executable\n" : "") + text(path));
      } else if (name.endsWith(".git")) readGitDirectory(`${path}/`);
      else {
        state.set(`${path}/`, "folder");
        readFiles(`${path}/`);
      }
    }
  }

  function readRefs(prefix: string): void {
    for (const { name, isDirectory } of list(prefix)) {
      const path = prefix + name;
      if (isDirectory) readRefs(`${path}/`);
      else if (!path.includes("/logs/") || name === "stash") state.set(path, text(path));
      else if (movesOf(text(path)) !== "") state.set(path, movesOf(text(path)));
    }
  }

  function readGitDirectory(prefix: string): void {
    for (const { name } of list(prefix)) {
      const path = prefix + name;
      if (STATE_FILE.test(name)) state.set(path, text(path).trimEnd());
      else if (OPERATION_FOLDER.test(name)) {
        const stashed = [...list(path)].some((file) => file.name === "autostash");
        state.set(
          path,
          `in progress${stashed ? ` with ${text(`${path}/autostash`).trimEnd()}` : ""}`,
        );
      } else if (name === "refs" || name === "logs") readRefs(`${path}/`);
      else if (name === "info" && [...list(path)].some((file) => file.name === "sparse-checkout")) {
        state.set(`${path}/sparse-checkout`, text(`${path}/sparse-checkout`));
      } else if (name === "index") readIndex(read(`${root}/${path}`), path, state);
      else if (name === "worktrees" || name === "modules") {
        for (const inner of list(path)) readGitDirectory(`${path}/${inner.name}/`);
      } else if (name === "packed-refs") {
        for (const [, id, ref] of text(path).matchAll(/^(\w{40}) (.*)$/gm)) {
          if (!state.has(prefix + ref)) state.set(prefix + ref, `${id}\n`);
        }
      }
    }
  }

  readFiles("");
  for (const [key, value] of state) {
    // Git leaves this file behind at the end of some rebases.
    if (key.endsWith("/REBASE_HEAD") && !state.has(key.replace(/\w+$/, "rebase-merge"))) {
      state.delete(key);
    }
    if (!value.endsWith(" skip-worktree")) continue;
    const [gitDirectory, path] = key.split("/index/");
    if (!state.has(`${gitDirectory}/info/sparse-checkout`)) continue;
    // The flag is void for a file that is there; Git clears it whenever it next writes the index.
    const file = (state.get(`${gitDirectory}/gitdir`)?.slice("ROOT/".length) ?? gitDirectory!)
      .replace(/\.git\n?$/, path!);
    if (state.has(file) || state.has(`${file}/`)) {
      state.set(key, value.replace(" skip-worktree", ""));
    }
  }
  return state;
}

/** Reads the entries of an index of version 2 or 3; see gitformat-index(5). */
export function readIndex(content: string, key: string, state: DiskState): void {
  const data = Buffer.from(content, "latin1");
  for (let left = data.readUInt32BE(8), at = 12; left > 0; left--) {
    const flags = data.readUInt16BE(at + 60);
    const extended = flags & 0x4000 ? data.readUInt16BE(at + 62) : 0;
    const start = at + (flags & 0x4000 ? 64 : 62), end = data.indexOf(0, start);
    const stage = (flags >> 12) & 3;
    state.set(
      `${key}/${data.toString("utf8", start, end)}${stage === 0 ? "" : `:${stage}`}`,
      `${data.readUInt32BE(at + 24).toString(8)} ${data.toString("hex", at + 40, at + 60)}` +
        (flags & 0x8000 ? " assume-unchanged" : "") + (extended & 0x4000 ? " skip-worktree" : "") +
        (extended & 0x2000 ? " intent-to-add" : ""),
    );
    at += (end - at + 8) & ~7;
  }
}

/** Describes the values that differ, each by the lines that only one side has. */
export function stateDifferences(expected: DiskState, actual: DiskState): string[] {
  const only = (one: string | undefined, other = "") => {
    if (one === undefined) return "nothing";
    const lines = one.split("\n"), others = other.split("\n");
    const same = lines.findIndex((line, i) => line !== others[i]);
    return JSON.stringify(lines.slice(same, same + 3).join("\n").replace(/(\w{7})\w{33}/g, "$1"));
  };
  const differences: string[] = [];
  for (const key of new Set([...expected.keys(), ...actual.keys()])) {
    const git = expected.get(key), ours = actual.get(key);
    if (git !== ours) differences.push(`${key}: git ${only(git, ours)}, ours ${only(ours, git)}`);
  }
  return differences;
}
