/**
 * `update-index`: entries of the index, one by one.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import { lstat } from "../_files.ts";
import { type GitIndex, type IndexEntry, makeEntry, unresolve } from "../index_file.ts";
import { isObjectId } from "../objects/hash_algorithm.ts";
import { MemoryObjectStore } from "../objects/object_store.ts";
import {
  canonicalMode,
  isFileMode,
  isGitlinkMode,
  MODE_EXECUTABLE,
  MODE_FILE,
  MODE_GITLINK,
} from "../objects/objects.ts";
import { unquotePath } from "../quote.ts";
import { isSafePath } from "../safe_path.ts";
import { diffTreeIndex, submoduleHead, WorktreeComparer } from "../status.ts";
import { headTree } from "../verbs/head_tree.ts";
import { makePathspec } from "../verbs/revisions.ts";
import { die, Exit } from "../verbs/context.ts";
import { linkAbove, stageFile } from "../worktree.ts";
import type { Cli } from "./cli.ts";
import { usageError } from "./_options.ts";

/** Options that hold for the paths after them. */
const SWITCHES = [
  "--add",
  "--remove",
  "--force-remove",
  "--replace",
  "-q",
  "--unmerged",
  "--ignore-missing",
  "--info-only",
  "--verbose",
  "-z",
  "--ignore-submodules",
  "--ignore-skip-worktree-entries",
  "--unresolve",
];
const MARKS: Readonly<Record<string, Partial<IndexEntry>>> = {
  "--assume-unchanged": { assumeValid: true },
  "--no-assume-unchanged": { assumeValid: false },
  "--skip-worktree": { skipWorktree: true },
  "--no-skip-worktree": { skipWorktree: false },
};
/** Options for caches that only make Git faster. */
const CACHES = /^--(no-|test-|force-)?(split-index|untracked-cache|fsmonitor|fsmonitor-valid)$/;

class IndexUpdate {
  readonly #cli: Cli;
  readonly #index: GitIndex;
  readonly #on = new Set<string>();
  #marks: Partial<IndexEntry> = {};
  #chmod: string | undefined;
  code = 0;

  constructor(cli: Cli, index: GitIndex) {
    this.#cli = cli;
    this.#index = index;
  }

  #say(line: ByteString): void {
    if (this.#on.has("--verbose")) this.#cli.out(`${line}\n`);
  }

  #refresh(really: boolean): void {
    const on = this.#on;
    const comparer = new WorktreeComparer(this.#cli.repo, this.#index);
    const lines = new Set<ByteString>();
    for (const entry of this.#index.entries) {
      if (on.has("--ignore-submodules") && isGitlinkMode(entry.mode)) continue;
      if (entry.stage > 0) {
        if (!on.has("--unmerged")) lines.add(`${entry.path}: needs merge`);
        continue;
      }
      const state = comparer.state(
        really && entry.assumeValid ? { ...entry, assumeValid: false } : entry,
        true,
      );
      if (
        state !== "clean" && !on.has("-q") && !(state === "deleted" && on.has("--ignore-missing"))
      ) lines.add(`${entry.path}: needs update`);
    }
    this.#cli.out(joinLines(lines));
    if (lines.size > 0) this.code = 1;
  }

  #checkAddition(path: ByteString, fatal: ByteString): void {
    const known = this.#index.hasPath(path);
    const clash = !known && !this.#on.has("--replace") && this.#index.directoryConflict(path);
    if (!clash && (known || this.#on.has("--add"))) return;
    if (clash && this.#on.has("--add")) {
      this.#cli.error(`The index cannot have '${path}' as a file and as a folder`);
    }
    this.#cli.error(`${path} is not tracked; pass --add to track it`);
    die(fatal);
  }

  #fromWorktree(path: ByteString): void {
    const { repo } = this.#cli;
    const index = this.#index, on = this.#on;
    const fatal = `Cannot update the entry of ${path}`;
    const failure = (text: ByteString) => new Exit(128, `error: ${text}\nfatal: ${fatal}\n`);
    if (linkAbove(repo, path) !== undefined) {
      throw failure(`The path '${path}' leads through a symbolic link`);
    }
    const info = lstat(repo.worktreePath(path)), known = index.get(path);
    if (known?.skipWorktree) {
      if (on.has("--remove") && !on.has("--ignore-skip-worktree-entries")) index.remove(path);
    } else if (
      info === undefined ||
      (info.isDirectory && submoduleHead(repo.worktreePath(path)) === undefined)
    ) {
      if (info && known?.mode === MODE_GITLINK) return;
      if (info && !known) throw failure(`${path} is a folder; name the files in it`);
      if (!on.has("--remove")) throw failure(`${path} is missing; pass --remove to drop its entry`);
      index.remove(path);
    } else {
      this.#checkAddition(path, fatal);
      stageFile(
        repo,
        index,
        path,
        on.has("--info-only") ? { store: new MemoryObjectStore(repo.algorithm) } : {},
      );
    }
  }

  path(argument: ByteString): void {
    const cli = this.#cli, index = this.#index;
    cli.needWorkTree();
    const path = cli.pathArgument(argument);
    if (!isSafePath(path)) {
      return cli.err(`Skipping ${argument}, which a repository may not contain\n`);
    }
    if (this.#on.has("--unresolve")) return unresolve(index, (one) => one === path);
    if (Object.keys(this.#marks).length > 0) {
      const entry = index.get(path) ?? die(`Cannot flag ${path}: it is not tracked`);
      return index.add({ ...entry, ...this.#marks });
    }
    if (this.#on.has("--force-remove")) {
      index.remove(path);
      return this.#say(`remove '${path}'`);
    }
    this.#fromWorktree(path);
    this.#say(`add '${path}'`);
    if (this.#chmod === undefined) return;
    const entry = index.get(path);
    if (entry === undefined || !isFileMode(entry.mode)) {
      die(`Cannot apply ${this.#chmod} to '${path}': it is not a tracked, regular file`);
    }
    index.add({ ...entry, mode: this.#chmod === "+x" ? MODE_EXECUTABLE : MODE_FILE });
    this.#say(`chmod ${this.#chmod} '${path}'`);
  }

  #cacheInfo(args: ByteString[]): void {
    const joined = /^([0-7]+),([0-9a-f]+),(.*)$/s.exec(args[0] ?? "");
    const words = args.splice(0, joined ? 1 : 3);
    const [mode = "", id = "", path = ""] = joined?.slice(1) ?? words;
    if (!isObjectId(this.#cli.repo.algorithm, id)) {
      throw new Exit(129, "error: --cacheinfo takes MODE,ID,PATH\n");
    }
    const fatal = `Cannot make an entry for ${path}`;
    if (!isSafePath(path, parseInt(mode, 8))) die(fatal);
    this.#checkAddition(path, fatal);
    this.#index.add(makeEntry(path, canonicalMode(parseInt(mode, 8)), id));
    this.#say(`add '${path}'`);
  }

  #indexInfo(): void {
    const nul = this.#on.has("-z");
    for (const line of this.#cli.stdinLines(nul ? "\0" : "\n")) {
      const [, octal, id, stage = 0, name = ""] =
        /^([0-7]+) (?:\w+ )?([0-9a-f]{40,64})(?: ([0-3]))?\t(.*)$/s.exec(line) ??
          die(`Expected a mode, an ID, a tab and a path, but read '${line}'`);
      const path = nul || name[0] !== '"'
        ? name
        : unquotePath(name)?.path ?? die("A path has malformed quotes");
      const mode = parseInt(octal!, 8);
      if (!isSafePath(path, mode)) {
        this.#cli.err(`Skipping ${path}, which a repository may not contain\n`);
      } else if (mode === 0) this.#index.remove(path);
      else this.#index.add(makeEntry(path, mode, id!, Number(stage)), { keepMerged: true });
    }
  }

  /** Acts on an option, and takes its values from `args`. */
  option(name: ByteString, args: ByteString[]): void {
    const cli = this.#cli, index = this.#index;
    if (SWITCHES.includes(name)) this.#on.add(name);
    else if (name in MARKS) Object.assign(this.#marks, MARKS[name]);
    else if (/^--chmod=[+-]x$/.test(name)) this.#chmod = name.slice(-2);
    else if (name === "--refresh" || name === "--really-refresh") {
      this.#refresh(name !== "--refresh");
    } else if (name === "--cacheinfo") this.#cacheInfo(args);
    else if (name === "--index-info") this.#indexInfo();
    else if (name === "--") args.splice(0).forEach((path) => this.path(path));
    else if (name === "--stdin") {
      cli.stdinPaths(this.#on.has("-z")).forEach((path) => this.path(path));
    } else if (name === "--again" || name === "-g") {
      const pathspec = makePathspec(cli, args.length === 0 ? ["."] : args.splice(0));
      for (
        const { new: file } of diffTreeIndex(cli.repo, headTree(cli), index, {
          cached: true,
          pathspec,
        })
      ) if (file.mode !== 0) this.#fromWorktree(file.path);
    } else if (/^--(index-version|clear-resolve-undo|force-write-index)(=|$)/.test(name)) {
      if (name.startsWith("--index-version")) {
        const version = Number(name.split("=")[1] ?? args.shift());
        if (![2, 3, 4].includes(version)) {
          die(`The index's version must be 2, 3 or 4, not ${version}`);
        }
        index.version = version;
      }
      if (name === "--clear-resolve-undo") index.resolveUndo.clear();
      index.changed = true;
    } else if (!CACHES.test(name)) {
      throw usageError(
        `error: Unknown option --${name.replace(/^-+/, "")}`,
        "git update-index [options] [--] [PATH...]",
      );
    }
  }
}

/** `git update-index` */
export function run(cli: Cli, [...args]: ByteString[]): number {
  using lock = cli.repo.lockIndex();
  const index = cli.repo.readIndex();
  const update = new IndexUpdate(cli, index);
  for (let word = args.shift(); word !== undefined; word = args.shift()) {
    if (word.startsWith("-")) update.option(word, args);
    else update.path(word);
  }
  if (index.changed) cli.repo.writeIndex(index, lock);
  return update.code;
}
