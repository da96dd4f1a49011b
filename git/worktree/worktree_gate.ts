/**
 * The gate through which each overwrite and deletion in a working tree passes.
 *
 * A file may go if its bytes are stored, or if the command's force covers the kind of work that it
 * holds. Other code only creates files; `.ci/check/_overwrites.ts` lists the exceptions.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import {
  directoriesAbove,
  directoryName,
  listDirectory,
  lstat,
  makeDirectories,
  nativePath,
  removeEmptyDirectory,
  removeFile,
  removeTree,
  stat,
  writeFile,
} from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { GitError } from "../errors.ts";
import type { IgnoreRules } from "./ignore.ts";
import type { GitIndex, IndexEntry } from "../index_file.ts";
import { isGitlinkMode, MODE_FILE, MODE_SYMLINK } from "../objects/objects.ts";
import type { Repository } from "../repository.ts";
import { precompose, precomposes } from "./precomposed.ts";
import { isSafePath } from "./safe_path.ts";
import { hashWorktreeFile, ignoreRulesOf, WorktreeComparer } from "./status.ts";

/**
 * The kinds of uncommitted work that a file can hold. `assumed` and `skipped` are edits of files
 * that are marked with `--assume-unchanged` and `--skip-worktree`.
 */
export type Work = "edited" | "assumed" | "skipped" | "conflict" | "untracked" | "ignored";

/** The kinds of work that a command may destroy. */
export type Force = readonly Work[];

/** The forces that commands have. */
export const FORCE = {
  none: [],
  /** Going to another tree, as `checkout` and `merge` do. */
  checkout: ["ignored", "conflict"],
  /** `switch --discard-changes`. */
  tracked: ["ignored", "conflict", "edited"],
  /** `checkout --force` and `reset --hard`. */
  hard: ["ignored", "conflict", "edited", "untracked"],
  /** `clean`. */
  clean: ["ignored", "untracked"],
  /** The user has named the file to lose, or its new content is made from the present one. */
  named: ["ignored", "conflict", "edited", "untracked", "assumed", "skipped"],
} as const satisfies Record<string, Force>;

/** The symbolic link that a path would lead through, or `undefined`: what is behind it is not ours. */
export function linkAbove(repository: Repository, path: ByteString): ByteString | undefined {
  return directoriesAbove(path).find((above) => lstat(repository.worktreePath(above))?.isSymlink);
}

/**
 * One command's right to change a working tree. Paths start at its top.
 *
 * A method that would destroy work throws `GitError` ("conflict") instead. Commands ask first, with
 * `hasEdits()`, `losesUntracked()` or `check()`, so that they do not stop halfway.
 */
export class WorktreeGate {
  readonly repository: Repository;
  readonly #force: ReadonlySet<Work>;
  /** The files whose bytes are known to be stored. A checkout may change their filters later. */
  readonly #stored = new Set<ByteString>();
  /** The untracked files that go with a discarded change. */
  readonly #forfeited = new Set<ByteString>();
  /** The folders that are known to be real ones, during {@linkcode rememberFolders}. */
  #folders: Set<ByteString> | undefined;
  /** Those of them that the gate has made. */
  readonly #newFolders = new Set<ByteString>();
  #knownIndex: GitIndex | undefined;
  #comparer: WorktreeComparer | undefined;
  #rules: IgnoreRules | undefined;
  #spellings: Map<ByteString, ByteString> | undefined;

  /** `index` describes the files as they are. By default it is read when it is first needed. */
  constructor(repository: Repository, force: Force, index?: GitIndex) {
    this.repository = repository;
    const isForced = force.includes("edited") || force.includes("untracked");
    const keepsIgnored = !isForced && currentProcess().keepsIgnoredFiles;
    this.#force = new Set(keepsIgnored ? force.filter((work) => work !== "ignored") : force);
    this.#knownIndex = index;
  }

  get #index(): GitIndex {
    return this.#knownIndex ??= this.repository.readIndex();
  }

  get #coversAll(): boolean {
    return this.#force.size === FORCE.named.length;
  }

  get #files(): WorktreeComparer {
    return this.#comparer ??= new WorktreeComparer(this.repository, this.#index);
  }

  /** The file or link that is where a path needs a folder. */
  fileAbove(path: ByteString): ByteString | undefined {
    return directoriesAbove(path).find((above) => this.#info(above)?.isDirectory === false);
  }

  /**
   * Whether the user has changed or replaced an entry's file, whatever flags the entry has. A
   * deletion does not count.
   */
  hasEdits(entry: IndexEntry): boolean {
    const info = this.#files.info(entry.path);
    if (info === undefined) {
      const above = entry.skipWorktree ? undefined : this.fileAbove(entry.path);
      return above !== undefined && stat(this.repository.worktreePath(above))?.isFile === true;
    }
    if (info.isDirectory || this.#files.hasChanges(entry, info)) return true;

    this.#stored.add(entry.path);
    return false;
  }

  /** Whether writing a path would destroy an untracked file that the force does not cover. */
  losesUntracked(path: ByteString, mode: number): boolean {
    if (this.#force.has("untracked")) return false;
    if (this.#stored.has(path) && this.#index.hasPath(path)) return false;
    return this.#inTheWay(path, mode).some((file) =>
      this.#entriesOf(file).length === 0 && !this.#force.has(this.#workIn(file))
    );
  }

  /** Lets the files go that the user has put in the place of an entry's file, or of its folder. */
  forfeitReplacement({ path, mode }: IndexEntry): void {
    for (const file of this.#inTheWay(path, mode)) {
      if (this.#entriesOf(file).length === 0) this.#forfeited.add(file);
    }
  }

  /** Throws if removing or replacing some paths would destroy work. Nothing is changed. */
  check(paths: Iterable<ByteString>): void {
    if (this.#coversAll) return;
    for (const path of paths) {
      if (this.#files.info(path)?.isDirectory === false) this.#admit(path);
    }
  }

  /** Throws if a file at `path` would take the place of the command's current folder. */
  spareCurrentFolder(path: ByteString): void {
    if (this.#holdsCurrentFolder(path)) {
      throw new GitError("conflict", `Cannot replace '${path}': it holds the current folder`);
    }
  }

  /**
   * Lets {@linkcode makeRoom} check each folder once, until the result is disposed of. Meanwhile,
   * the command must remove and rename nothing in any other way.
   */
  rememberFolders(): Disposable {
    this.#folders = new Set();
    this.#newFolders.clear();
    return { [Symbol.dispose]: () => this.#folders = undefined };
  }

  /** Whether a path is in a folder that the gate has made and still remembers. */
  isInNewFolder(path: ByteString): boolean {
    const folder = directoryName(path);
    return this.#newFolders.has(folder) && this.#folders?.has(folder) === true;
  }

  /**
   * Removes all that is in the way of a new file, and makes the folders above it. For a submodule,
   * a folder stays.
   */
  makeRoom(path: ByteString, mode: number): void {
    this.makeFoldersAbove(path);

    const info = this.#info(path);
    if (info === undefined) return;
    if (!info.isDirectory) this.#removeFile(path);
    else if (!isGitlinkMode(mode)) {
      this.spareCurrentFolder(path);
      // All are forgotten: where case is ignored, this folder may be known by another spelling.
      this.#folders?.clear();
      this.removeAll(path);
    }
  }

  /** Makes real folders on the way to a path. */
  makeFoldersAbove(path: ByteString): void {
    for (const above of directoriesAbove(path)) {
      if (this.#folders?.has(above)) continue;
      const info = this.#info(above);
      if (!info?.isDirectory) {
        // A link goes too, since it may lead out of the worktree.
        if (info !== undefined) this.#removeFile(above);
        makeDirectories(this.repository.worktreePath(above));
        this.#newFolders.add(above);
      }
      this.#folders?.add(above);
    }
  }

  /** Removes a file or an empty folder, and the folders that this empties, except the current one. */
  remove(path: ByteString): void {
    this.removeEach([path]);
  }

  /** Like {@linkcode remove} for many paths, but looks at each of their folders once. */
  removeEach(paths: readonly ByteString[]): void {
    const byFolder = Map.groupBy(paths.filter((path) => isSafePath(path)), directoryName);
    for (const siblings of byFolder.values()) {
      if (linkAbove(this.repository, siblings[0]!) !== undefined) continue;

      for (const path of siblings) {
        const info = this.#info(path);
        if (info?.isDirectory) this.#removeEmptyFolders([path]);
        else if (info !== undefined) this.#removeFile(path);
      }
      this.#removeEmptyFolders(directoriesAbove(siblings[0]!));
    }
  }

  /** Removes nested folders from the innermost on, as long as they are empty. */
  #removeEmptyFolders(folders: readonly ByteString[]): void {
    for (const folder of folders.toReversed()) {
      if (this.#holdsCurrentFolder(folder)) return;
      if (!removeEmptyDirectory(this.repository.worktreePath(folder))) return;
    }
  }

  /** Removes a file or an empty folder, and nothing above it. Throws the system's errors. */
  removeOne(path: ByteString): void {
    if (this.#info(path)?.isDirectory === false) this.#removeFile(path);
    else Deno.removeSync(nativePath(this.repository.worktreePath(path)));
  }

  /** Removes a file, or a folder with its contents. The current folder stays, but is emptied. */
  removeAll(path: ByteString): void {
    for (const file of this.#filesAt(path)) this.#admit(file);

    const full = this.repository.worktreePath(path);
    if (!this.#holdsCurrentFolder(path)) return removeTree(full);
    for (const { name } of listDirectory(full)) this.removeAll(`${path}/${name}`);
  }

  /** Gives a file new content, and leaves its mode. */
  rewrite(path: ByteString, data: ByteString | Uint8Array): void {
    if (this.#info(path) !== undefined) this.#admit(path);
    writeFile(this.repository.worktreePath(path), data);
  }

  /** Renames a file or folder, which replaces a file at `to`. Throws the system's errors. */
  move(from: ByteString, to: ByteString): void {
    const { repository } = this;
    const isRespelling = from.toLowerCase() === to.toLowerCase() &&
      repository.config.bool("core.ignorecase", false);
    if (!isRespelling && this.#info(to)?.isDirectory === false) this.#admit(to);

    Deno.renameSync(
      nativePath(repository.worktreePath(from)),
      nativePath(repository.worktreePath(to)),
    );
  }

  #info(path: ByteString): Deno.FileInfo | undefined {
    return lstat(this.repository.worktreePath(path));
  }

  #holdsCurrentFolder(path: ByteString): boolean {
    return this.repository.currentFolder.startsWith(`${path}/`);
  }

  /** The file at a path, or the files at any depth of the folder there. */
  #filesAt(path: ByteString): ByteString[] {
    const info = this.#info(path);
    if (!info?.isDirectory) return info === undefined ? [] : [path];

    const files: ByteString[] = [];
    const folders = [path];
    for (const folder of folders) {
      for (const { name, isDirectory } of listDirectory(this.repository.worktreePath(folder))) {
        const spelled = precomposes(this.repository)
          ? precompose(this.#index, `${folder}/`, name)
          : name;
        (isDirectory ? folders : files).push(`${folder}/${spelled}`);
      }
    }
    return files;
  }

  /** The files that {@linkcode makeRoom} would remove. */
  #inTheWay(path: ByteString, mode: number): ByteString[] {
    const info = this.#files.info(path);
    if (info === undefined) return [this.fileAbove(path) ?? []].flat();
    if (!info.isDirectory) return [path];

    const isCovered = this.#force.has("ignored") && this.#isIgnored(path, true);
    return isGitlinkMode(mode) || isCovered ? [] : this.#filesAt(path);
  }

  #isIgnored(path: ByteString, isFolder: boolean): boolean {
    return (this.#rules ??= ignoreRulesOf(this.repository)).isIgnored(path, isFolder);
  }

  /** The entries of a file, which may be spelled otherwise where the file system ignores case. */
  #entriesOf(path: ByteString): IndexEntry[] {
    const index = this.#index;
    if (index.hasPath(path)) return index.stages(path);

    this.#spellings ??= new Map(
      this.repository.config.bool("core.ignorecase", false)
        ? index.entries.map((entry) => [entry.path.toLowerCase(), entry.path])
        : [],
    );
    return index.stages(this.#spellings.get(path.toLowerCase()) ?? path);
  }

  /** The kind of work that a file holds, unless its bytes are stored. */
  #workIn(path: ByteString): Work {
    const [entry] = this.#entriesOf(path);
    if (entry === undefined) return this.#isIgnored(path, false) ? "ignored" : "untracked";
    if (entry.stage > 0) return "conflict";
    return entry.skipWorktree ? "skipped" : entry.assumeValid ? "assumed" : "edited";
  }

  /** Whether a file is as its entry says, or has been saved otherwise, as by a stash. */
  #isStored(path: ByteString): boolean {
    const { repository } = this;
    const entry = this.#index.get(path);
    if (entry !== undefined && !this.#files.hasChanges(entry)) return true;

    const info = this.#info(path)!;
    if (!info.isFile && !info.isSymlink) return false;
    const mode = info.isSymlink ? MODE_SYMLINK : MODE_FILE;
    return repository.objects.has(hashWorktreeFile(repository, { path, mode }, info));
  }

  /** Throws unless a file may go. */
  #admit(path: ByteString): void {
    if (this.#stored.has(path) || this.#forfeited.has(path) || this.#coversAll) return;
    if (this.#force.has(this.#workIn(path))) return;
    if (!this.#isStored(path)) {
      throw new GitError(
        "conflict",
        `Cannot replace '${path}': its content is stored nowhere else`,
      );
    }
    this.#stored.add(path);
  }

  #removeFile(path: ByteString): void {
    this.#admit(path);
    removeFile(this.repository.worktreePath(path));
  }
}
