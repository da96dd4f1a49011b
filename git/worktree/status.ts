/**
 * The state of a worktree: what differs between `HEAD`, the index and the files, and what is not
 * tracked.
 *
 * @module
 */
import { partitionPoint } from "../../_internal/partition_point.ts";
import { unlessDenied } from "../../_internal/permissions.ts";
import { type ByteString, decodeText, fromByteString, toByteString } from "../_bytes.ts";
import {
  isAbsolute,
  isOutOfReach,
  listDirectory,
  lstat,
  readFileIfAny,
  readLink,
  readPieces,
  readTextIfAny,
  stat,
} from "../_files.ts";
import { commonDirectory, holdsRepository } from "../repository/git_directory.ts";
import type { StatThread } from "./stat_thread.ts";
import { expandHome } from "../config.ts";
import { type DiffFile, type DiffPair, makePair } from "../diff/tree_diff.ts";
import { GitError } from "../errors.ts";
import { IgnoreRules } from "./ignore.ts";
import { precompose, precomposes } from "./precomposed.ts";
import {
  type CacheTree,
  GitIndex,
  type IndexEntry,
  makeEntry,
  type StatData,
  statDataOf,
} from "../index_file.ts";
import { MAX_POINTER_BYTES, storeLfsObject } from "../lfs/pointer.ts";
import { hashBigFile } from "../objects/big_file.ts";
import { hashObject, type ObjectId, SHA1, SHA256 } from "../objects/hash_algorithm.ts";
import { flattenTree as flattenObjects, peelTo } from "../objects/object_store.ts";
import {
  formatTree,
  isFileMode,
  isGitlinkMode,
  isLinkMode,
  MODE_EXECUTABLE,
  MODE_FILE,
  MODE_GITLINK,
  MODE_SYMLINK,
  MODE_TREE,
  type TreeEntry,
} from "../objects/objects.ts";
import type { Pathspec } from "../pathspec.ts";
import { openRefStore } from "../refs/reftable_store.ts";
import type { Repository } from "../repository.ts";
import {
  type CleanOptions,
  cleanWorktreeContent,
  isBigFile,
  isOwnLfsPath,
} from "./worktree_content.ts";

/** The mode that a file on disk would be recorded with. */
export function worktreeMode(
  info: Deno.FileInfo,
  known: number | undefined,
  keepsModes: boolean,
): number {
  if (info.isSymlink) return MODE_SYMLINK;
  if (info.isDirectory) return MODE_GITLINK;
  if (!keepsModes) {
    return known !== undefined && (known & 0o170000) === 0o100000 ? known : MODE_FILE;
  }
  return (info.mode ?? 0) & 0o100 ? MODE_EXECUTABLE : MODE_FILE;
}

/** Reads a file of the worktree as blob content: links as their target, text through filters. */
export function readWorktreeFile(
  repository: Repository,
  path: ByteString,
  mode: number,
  options?: CleanOptions,
): Uint8Array {
  const full = repository.worktreePath(path);
  if (isLinkMode(mode)) {
    // Where links cannot be made, a link is a file that holds its target.
    return lstat(full)?.isFile ? readFileIfAny(full)! : fromByteString(readLink(full));
  }
  if (isOwnLfsPath(repository, path) && (stat(full)?.size ?? 0) >= MAX_POINTER_BYTES) {
    return storeLfsObject(repository.paths.commonDir, readPieces(full));
  }
  const data = readFileIfAny(full);
  if (data === undefined) {
    throw new Deno.errors.NotFound(`Cannot read '${path}': the working tree has no such file`);
  }
  return cleanWorktreeContent(repository, path, data, options);
}

/** The id that a file would have if it were staged now. */
export function hashWorktreeFile(
  repository: Repository,
  { path, mode }: Pick<IndexEntry, "path" | "mode">,
  info: Deno.FileInfo,
): ObjectId {
  return isBigFile(repository, path, info)
    ? hashBigFile(repository.algorithm, repository.worktreePath(path), info.size)
    : hashObject(repository.algorithm, "blob", readWorktreeFile(repository, path, mode));
}

function statMatches(a: StatData, b: StatData, trustCtime: boolean): boolean {
  return a.mtime === b.mtime && (!trustCtime || a.ctime === b.ctime) && a.ino === b.ino &&
    a.uid === b.uid && a.gid === b.gid &&
    a.size === b.size;
}

/** The same as {@linkcode statMatches} of the file's stat data, which is not made. */
function fileMatches(a: StatData, info: Deno.FileInfo, trustCtime: boolean): boolean {
  return a.size === info.size % 0x100000000 && a.ino === (info.ino ?? 0) % 0x100000000 &&
    a.mtime === Math.floor((info.mtime?.getTime() ?? 0) / 1000) >>> 0 &&
    (!trustCtime || a.ctime === Math.floor((info.ctime?.getTime() ?? 0) / 1000) >>> 0) &&
    a.uid === (info.uid ?? 0) >>> 0 && a.gid === (info.gid ?? 0) >>> 0;
}

/** The state of an index entry's file in the worktree. */
export type EntryState = "clean" | "modified" | "deleted" | "type";

/** Compares index entries with files. */
export class WorktreeComparer {
  readonly #repository: Repository;
  readonly #index: GitIndex;
  readonly #keepsModes: boolean;
  readonly #trustCtime: boolean;
  #directories = new Map<ByteString, boolean>();

  constructor(repository: Repository, index: GitIndex) {
    this.#repository = repository;
    this.#index = index;
    this.#keepsModes = repository.config.bool("core.filemode", true);
    this.#trustCtime = repository.config.bool("core.trustctime", true);
  }

  /** Whether a directory on the way to a path is a symbolic link. */
  behindLink(path: ByteString): boolean {
    const last = path.lastIndexOf("/");
    if (last < 0) return false;
    // Paths come sorted: the one before was nearly always in the same directory.
    if (last === this.#here.length && path.startsWith(this.#here)) return this.#hereBehindLink;
    const behind = this.#linkAbove(path);
    this.#here = path.slice(0, last);
    this.#hereBehindLink = behind;
    return behind;
  }

  /** A file that was written in the same second as the index may have changed since. */
  #isRacy(entry: IndexEntry): boolean {
    return this.#index.timestamp !== 0 && this.#index.timestamp <= entry.stat.mtime;
  }

  /** Tells whether an entry is clean if its file has its stat data. */
  trustsStat(entry: IndexEntry): boolean {
    return entry.stage === 0 && !entry.intentToAdd && !this.#isRacy(entry) &&
      !this.behindLink(entry.path);
  }

  #here: ByteString = "";
  #hereBehindLink = false;

  #linkAbove(path: ByteString): boolean {
    for (let slash = path.indexOf("/"); slash >= 0; slash = path.indexOf("/", slash + 1)) {
      const directory = path.slice(0, slash);
      let link = this.#directories.get(directory);
      if (link === undefined) {
        link = lstat(this.#repository.worktreePath(directory))?.isSymlink ?? false;
        this.#directories.set(directory, link);
      }
      if (link) return true;
    }
    return false;
  }

  /** `lstat` of a path, `undefined` when it is missing or behind a link. */
  info(path: ByteString): Deno.FileInfo | undefined {
    if (this.behindLink(path)) return undefined;
    return lstat(this.#repository.worktreePath(path));
  }

  /** The mode on disk. */
  mode(entry: IndexEntry, info: Deno.FileInfo): number {
    if (
      isLinkMode(entry.mode) && info.isFile && !this.#repository.config.bool("core.symlinks", true)
    ) return entry.mode;
    return worktreeMode(info, entry.mode, this.#keepsModes);
  }

  /** Whether writing over a file would lose changes, whatever marks its entry has. */
  hasChanges(entry: IndexEntry, info: Deno.FileInfo | undefined = this.info(entry.path)): boolean {
    const state = this.#compare(entry, info, false, false);
    return state !== "clean" && state !== "deleted";
  }

  /**
   * Whether a file is as the index says. Racy entries (changed in the second the index was
   * written) are compared by content. With `refresh`, stat data of unchanged files is updated.
   */
  state(entry: IndexEntry, refresh = false, statOnly = false): EntryState {
    if (entry.assumeValid || entry.skipWorktree) return "clean";
    return this.#compare(entry, this.info(entry.path), refresh, statOnly);
  }

  #compare(
    entry: IndexEntry,
    info: Deno.FileInfo | undefined,
    refresh: boolean,
    statOnly: boolean,
  ): EntryState {
    const mode = this.modeIfPresent(entry, info);
    if (mode === entry.mode && !entry.intentToAdd) {
      const id = isGitlinkMode(mode)
        ? submoduleHead(this.#repository.worktreePath(entry.path)) ?? entry.id
        : this.#blobId(entry, info!, refresh, statOnly);
      return id === entry.id ? "clean" : "modified";
    }

    if (mode === 0) return "deleted";
    return entry.intentToAdd || (isFileMode(mode) && isFileMode(entry.mode)) ? "modified" : "type";
  }

  /** The mode on disk, or 0 if nothing is there. A folder counts only for a submodule, or one to be. */
  modeIfPresent(entry: IndexEntry, info: Deno.FileInfo | undefined): number {
    if (info === undefined) return 0;
    const isPresent = !info.isDirectory || isGitlinkMode(entry.mode) ||
      (entry.intentToAdd && submoduleHead(this.#repository.worktreePath(entry.path)) !== undefined);
    return isPresent ? this.mode(entry, info) : 0;
  }

  /** The id of an entry's file, found as cheaply as possible; `undefined` for "another than its own". */
  #blobId(
    entry: IndexEntry,
    info: Deno.FileInfo,
    refresh: boolean,
    statOnly: boolean,
  ): ObjectId | undefined {
    const isUntouched = fileMatches(entry.stat, info, this.#trustCtime);
    // A recorded size of 0 may mean that the size is unknown.
    const isInDoubt = isUntouched
      ? this.#isRacy(entry)
      : !statOnly && [0, info.size >>> 0].includes(entry.stat.size);
    if (!isInDoubt) return isUntouched ? entry.id : undefined;

    const id = hashWorktreeFile(this.#repository, entry, info);
    if (refresh && id === entry.id && !fileMatches(entry.stat, info, true)) {
      entry.stat = statDataOf(info);
      this.#index.changed = true;
    }
    return id;
  }
}

/** The commit that a submodule has checked out. */
export function submoduleHead(path: ByteString): string | undefined {
  const info = stat(`${path}/.git`);
  if (info === undefined) return undefined;
  let gitDir = `${path}/.git`;
  if (info.isFile) {
    const text = readTextIfAny(gitDir)?.trim() ?? "";
    if (!text.startsWith("gitdir: ")) return undefined;
    gitDir = isAbsolute(text.slice(8)) ? text.slice(8) : `${path}/${text.slice(8)}`;
  }
  const commonDir = commonDirectory(gitDir);
  const algorithm = /objectformat\s*=\s*sha256/i.test(readTextIfAny(`${commonDir}/config`) ?? "")
    ? SHA256
    : SHA1;
  return openRefStore(gitDir, commonDir, algorithm).id("HEAD");
}

/** The changes to ignore in submodules: none, untracked files, all but new commits, or all. */
export type SubmoduleIgnore = "none" | "untracked" | "dirty" | "all";

/** Submodules in submodules are looked into this deep. */
const MAX_SUBMODULE_DEPTH = 16;
let submoduleDepth = 0;

/** The changes in the worktree of a submodule; `undefined` when it is not checked out. */
function submoduleChanges(
  repository: Repository,
  path: ByteString,
  untracked: boolean,
): { commits: boolean; modified: boolean; untracked: boolean } | undefined {
  const directory = repository.worktreePath(path);
  if (stat(`${directory}/.git`) === undefined || submoduleDepth >= MAX_SUBMODULE_DEPTH) {
    return undefined;
  }
  submoduleDepth++;
  try {
    using inner = repository.openAt(decodeText(directory));
    const index = inner.readIndex();
    const head = inner.refs.id("HEAD");
    const tree = head === undefined ? undefined : peelTo(inner.objects, head, "tree");
    const unstaged = diffIndexWorktree(inner, index, undefined, {
      submodules: () => untracked ? "none" : "untracked",
    }).map((pair) => pair.new.submodule);
    return {
      commits: false,
      modified: unstaged.some((nested) => !nested || nested.commits || nested.modified) ||
        diffTreeIndex(inner, tree, index, { cached: true }).length > 0,
      untracked: untracked &&
        (unstaged.some((nested) => nested?.untracked) ||
          listUntracked(inner, index, { collapse: true }).untracked.length > 0),
    };
  } catch (error) {
    if (error instanceof GitError) return undefined;
    throw error;
  } finally {
    submoduleDepth--;
  }
}

/** Whether some file may have changed in the moment the index was written. */
export function hasRacyEntries(index: GitIndex): boolean {
  return index.timestamp !== 0 &&
    index.entries.some((entry) =>
      entry.stage === 0 && (entry.mode & 0o170000) !== 0o160000 &&
      entry.stat.mtime >= index.timestamp
    );
}

/** Refreshes stat data; returns what is not clean, by path. */
export function renewStatData(
  repository: Repository,
  index: GitIndex,
  pathspec?: Pathspec,
): Map<ByteString, EntryState> {
  const comparer = new WorktreeComparer(repository, index);
  const out = new Map<ByteString, EntryState>();
  for (const entry of index.entries) {
    if (entry.stage !== 0 || (pathspec !== undefined && !pathspec.matches(entry.path))) continue;
    // A file that may not be read keeps its data, and is not known to be clean.
    const state = unlessDenied(() => comparer.state(entry, true)) ?? "modified";
    if (state !== "clean") out.set(entry.path, state);
  }
  return out;
}

/** One side of a difference: a stored version of a path or, without one, its absence. */
function versionOf(
  { algorithm }: Repository,
  path: ByteString,
  stored?: { mode: number; id: ObjectId },
): DiffFile {
  return { path, mode: stored?.mode ?? 0, id: stored?.id ?? algorithm.zero, idKnown: !!stored };
}

function byPath(a: DiffPair, b: DiffPair): number {
  return a.new.path < b.new.path ? -1 : a.new.path > b.new.path ? 1 : 0;
}

/** Whether an entry is the first of its path. */
function opensPath(entry: IndexEntry, at: number, entries: readonly IndexEntry[]): boolean {
  return entry.stage === 0 || entries[at - 1]?.path !== entry.path;
}

/** Options of {@linkcode diffIndexWorktree}. */
interface WorktreeDiffOptions {
  refresh?: boolean;
  /** Take a file whose stat data differ for changed, without a look at its content. */
  statOnly?: boolean;
  /** The changes to ignore in a submodule. Default: untracked files. */
  submodules?: (path: ByteString) => SubmoduleIgnore;
  /** A thread that was started for these entries. */
  thread?: Pick<StatThread, "hasMatched"> | undefined;
}

/** The worktree as an overlay on entries: the versions on disk of those that differ from it. */
function worktreeOverlay(
  repository: Repository,
  comparer: WorktreeComparer,
  entries: readonly IndexEntry[],
  isSuspect: (entry: IndexEntry, at: number) => boolean,
  { refresh = true, statOnly }: WorktreeDiffOptions = {},
): Map<IndexEntry, DiffFile> {
  const overlay = new Map<IndexEntry, DiffFile>();
  entries.forEach((entry, at) => {
    if (!isSuspect(entry, at)) return;
    const state = comparer.state(entry, refresh && entry.stage === 0, statOnly);
    if (state === "deleted") overlay.set(entry, versionOf(repository, entry.path));
    else if (state !== "clean") overlay.set(entry, worktreeFile(repository, comparer, entry));
  });
  return overlay;
}

/** Amends an overlay by what has happened inside a submodule, as far as that is not ignored. */
function overlaySubmodule(
  repository: Repository,
  overlay: Map<IndexEntry, DiffFile>,
  entry: IndexEntry,
  ignore: SubmoduleIgnore,
): void {
  const version = overlay.get(entry) ?? versionOf(repository, entry.path, entry);
  if (!isGitlinkMode(version.mode)) return;

  const inside = ignore === "all" || ignore === "dirty"
    ? undefined
    : submoduleChanges(repository, entry.path, ignore === "none");
  const { modified = false, untracked = false } = inside ?? {};
  const commits = ignore !== "all" && overlay.has(entry);
  const submodule = { commits, modified, untracked };

  if (modified || untracked) overlay.set(entry, { ...version, submodule, dirty: true });
  else if (commits) overlay.set(entry, { ...version, submodule });
  else overlay.delete(entry);
}

/** Differences between the index and the worktree. */
export function diffIndexWorktree(
  repository: Repository,
  index: GitIndex,
  pathspec?: Pathspec,
  options: WorktreeDiffOptions = {},
): DiffPair[] {
  const { entries } = index;
  const comparer = new WorktreeComparer(repository, index);
  const isMeant = ({ path, mode }: IndexEntry) =>
    pathspec?.matches(path, isGitlinkMode(mode)) ?? true;
  const isSuspect = (entry: IndexEntry, at: number) =>
    !(options.thread?.hasMatched(at) && comparer.trustsStat(entry)) &&
    entry.stage === 0 && isMeant(entry);

  const overlay = worktreeOverlay(repository, comparer, entries, isSuspect, options);
  const submodules = entries.filter((entry) =>
    entry.stage === 0 &&
    isGitlinkMode(entry.intentToAdd ? overlay.get(entry)?.mode ?? 0 : entry.mode)
  );
  for (const entry of submodules.filter(isMeant)) {
    overlaySubmodule(repository, overlay, entry, options.submodules?.(entry.path) ?? "untracked");
  }

  const edits = Array.from(overlay, ([entry, version]) => {
    const staged = versionOf(repository, entry.path, entry);
    const isNew = entry.intentToAdd && version.mode !== 0;
    return makePair(isNew ? { ...staged, mode: 0, idKnown: false } : staged, version);
  });

  const unmerged = entries.filter((entry) => entry.stage > 0 && isMeant(entry));
  const conflicts = unmerged.filter(opensPath).map((entry) => {
    const old = versionOf(repository, entry.path);
    const mode = comparer.modeIfPresent(entry, comparer.info(entry.path));
    return { old, new: { ...old, mode }, status: "U", score: 0 };
  });
  return edits.concat(conflicts).sort(byPath);
}

function worktreeFile(
  repository: Repository,
  comparer: WorktreeComparer,
  entry: IndexEntry,
): DiffFile {
  const info = comparer.info(entry.path)!;
  const mode = comparer.mode(entry, info);
  if ((mode & 0o170000) === 0o160000) {
    return {
      path: entry.path,
      mode,
      id: submoduleHead(repository.worktreePath(entry.path)) ?? entry.id,
      idKnown: true,
    };
  }
  return {
    path: entry.path,
    mode,
    id: repository.algorithm.zero,
    idKnown: false,
    load: () => readWorktreeFile(repository, entry.path, mode),
    openBig: () =>
      isBigFile(repository, entry.path, info)
        ? { type: "blob", size: info.size, pieces: readPieces(repository.worktreePath(entry.path)) }
        : undefined,
  };
}

/** Entries of a tree by path. */
export function flattenTree(
  repository: Pick<Repository, "objects">,
  tree: string | undefined,
): Map<ByteString, { mode: number; id: string }> {
  return tree === undefined ? new Map() : flattenObjects(repository.objects, tree);
}

/** The files of a tree and of the index, without the directories that the index knows to be equal. */
function withoutEqualTrees(
  repository: Repository,
  tree: ObjectId,
  index: GitIndex,
): [ReturnType<typeof flattenTree>, IndexEntry[]] {
  if (index.cacheTree?.id === tree && index.cacheTree.count >= 0) return [new Map(), []];

  const equal = new Uint8Array(index.entries.length);
  const files = flattenObjects(repository.objects, tree, (path, id) => {
    const known = path.split("/").reduce((node, name) => node?.children.get(name), index.cacheTree);
    if (known?.id !== id || known.count < 0) return false;
    equal.fill(1, ...index.range(`${path}/`));
    return true;
  });
  return [files, index.entries.filter((_, at) => equal[at] === 0)];
}

/** The files of two trees and of the index, apart from the entries that are the same in all three. */
export interface TreesToSwitch {
  readonly before: ReturnType<typeof flattenTree>;
  readonly after: ReturnType<typeof flattenTree>;
  readonly entries: readonly IndexEntry[];
  /** Entries that both trees have as they are. Neither map lists them, nor does `entries`. */
  readonly settled: readonly IndexEntry[];
}

/** Lists two trees beside an index, without reading the directories that the index knows. */
export function treesToSwitch(
  repository: Repository,
  index: GitIndex,
  from: ObjectId | undefined,
  to: ObjectId | undefined,
): TreesToSwitch {
  if (from === undefined || to === undefined) {
    const [before, after] = [flattenTree(repository, from), flattenTree(repository, to)];
    return { before, after, entries: index.entries, settled: [] };
  }

  const [before, unsureOfBefore] = withoutEqualTrees(repository, from, index);
  const [after, unsureOfAfter] = withoutEqualTrees(repository, to, index);
  const entries: IndexEntry[] = [];
  const settled: IndexEntry[] = [];
  let [nextBefore, nextAfter] = [0, 0];
  for (const entry of index.entries) {
    const { path, mode, id } = entry;
    const isInBefore = unsureOfBefore[nextBefore] !== entry;
    const isInAfter = unsureOfAfter[nextAfter] !== entry;
    if (isInBefore && isInAfter) {
      settled.push(entry);
      continue;
    }

    entries.push(entry);
    if (isInBefore) before.set(path, { mode, id });
    else nextBefore++;
    if (isInAfter) after.set(path, { mode, id });
    else nextAfter++;
  }
  return { before, after, entries, settled };
}

/** The versions that a commit would take from entries. Conflicts and announced files have none. */
function stagedVersions(repository: Repository, entries: readonly IndexEntry[]): DiffFile[] {
  return entries.map((entry) =>
    versionOf(repository, entry.path, entry.stage > 0 || entry.intentToAdd ? undefined : entry)
  );
}

/** The versions of entries on disk. With `fillsGaps`, the entry stands in for a missing file. */
function worktreeVersions(
  repository: Repository,
  index: GitIndex,
  entries: readonly IndexEntry[],
  fillsGaps = false,
): DiffFile[] {
  const comparer = new WorktreeComparer(repository, index);
  const overlay = worktreeOverlay(repository, comparer, entries, () => true);
  for (const [entry, { mode }] of fillsGaps ? overlay : []) if (mode === 0) overlay.delete(entry);

  const versions = entries.map((entry) =>
    overlay.get(entry) ?? versionOf(repository, entry.path, entry)
  );
  for (const version of versions.filter(({ mode }) => isGitlinkMode(mode))) {
    if (submoduleChanges(repository, version.path, false)?.modified) version.dirty = true;
  }
  return versions;
}

/** Differences between a tree and the index (`cached`) or the worktree seen through the index. */
export function diffTreeIndex(
  repository: Repository,
  tree: string | undefined,
  index: GitIndex,
  options: {
    cached: boolean;
    pathspec?: Pathspec | undefined;
    ignoresDeleted?: boolean;
    unchanged?: boolean;
  },
): DiffPair[] {
  const { cached, pathspec, unchanged } = options;
  const [committed, candidates] = cached && !unchanged && tree !== undefined
    ? withoutEqualTrees(repository, tree, index)
    : [flattenTree(repository, tree), index.entries];
  const entries = candidates
    .filter(({ path, mode }) => pathspec?.matches(path, isGitlinkMode(mode)) ?? true)
    .filter(opensPath);

  // The newer side gets a version, if only an absent one, for every path of either side.
  const tracked = new Set(candidates.map(({ path }) => path));
  const dropped = [...committed.keys()]
    .filter((path) => !tracked.has(path) && (pathspec?.matches(path) ?? true))
    .map((path) => versionOf(repository, path));
  const versions = cached
    ? stagedVersions(repository, entries)
    : worktreeVersions(repository, index, entries, options.ignoresDeleted);

  const pairs = versions.concat(dropped).map((version) => {
    const old = versionOf(repository, version.path, committed.get(version.path));
    const isEqual = old.mode === version.mode && old.id === version.id && !version.dirty;
    return isEqual ? { old, new: version, status: "", score: 0 } : makePair(old, version);
  });
  entries.forEach(({ stage }, at) => {
    if (cached && stage > 0) pairs[at]!.status = "U";
  });
  return pairs.filter(({ status, old }) => status !== "" || (unchanged && old.mode !== 0)).sort(
    byPath,
  );
}

/** Options of {@linkcode listUntracked}. */
export interface UntrackedOptions {
  /** Whole directories as `dir/` rather than each file. Default true. */
  collapse?: boolean;
  /** Ignored files instead of unignored ones: `only`, or both kinds apart. */
  ignored?: boolean;
  pathspec?: Pathspec | undefined;
  /** Rules; those of the repository by default. */
  rules?: IgnoreRules;
  /** List empty directories too. */
  emptyDirectories?: boolean;
  /** What is listed of a directory that no rule matches, but all its files. Default `directory`. */
  allIgnored?: "directory" | "files" | "both" | undefined;
}

/** A file or folder of the worktree, with what it inherits from the folders around it. */
interface Place {
  /** That of a folder ends in a slash, and that of the root is empty. */
  readonly path: ByteString;
  readonly isIgnored: boolean;
  /** The unignored folders that may be listed in its stead, the outermost first. */
  readonly covers: readonly ByteString[];
  /** The ignored folder that is listed in its stead. */
  readonly ignoredAs?: ByteString | undefined;
  /** A folder in place of a tracked file is reported only as the deletion of that file. */
  readonly isHidden?: boolean;
}

/** Returns a lookup of the modes of tracked paths, which is fastest for ascending paths. */
function trackedModes(
  { config }: Repository,
  index: GitIndex,
): (path: ByteString) => number | undefined {
  const folded = config.bool("core.ignorecase", false)
    ? new Map(index.entries.map(({ path, mode }) => [path.toLowerCase(), mode]))
    : undefined;

  let next = 0;
  return (path) => {
    if (index.entries[next]?.path !== path) {
      const at = index.search(path);
      next = at < 0 ? -1 - at : at;
      if (index.entries[next]?.path !== path) return folded?.get(path.toLowerCase());
    }
    return index.entries[next++]!.mode;
  };
}

/** The sorted paths in a folder, by kind. Sockets, devices and `.git` are left out. */
function contentsOf(
  repository: Repository,
  index: GitIndex,
  folder: ByteString,
): Record<"files" | "folders", ByteString[]> {
  const files: ByteString[] = [];
  const folders: ByteString[] = [];
  for (const entry of listDirectory(repository.worktreePath(folder.slice(0, -1)))) {
    if (entry.name.length === 4 && entry.name.toLowerCase() === ".git") continue;
    if (entry.isDirectory) folders.push(entry.name);
    else if (entry.isFile || entry.isSymlink) files.push(entry.name);
  }

  const spelled = (names: ByteString[]) =>
    precomposes(repository) ? names.map((name) => precompose(index, folder, name)) : names;
  const paths = (names: ByteString[]) => spelled(names).sort().map((name) => folder + name);
  return { files: paths(files), folders: paths(folders) };
}

function isNestedRepository(repository: Repository, path: ByteString): boolean {
  const dotGit = `${repository.worktreePath(path)}/.git`;
  const marker = stat(dotGit);
  if (marker?.isFile) return readTextIfAny(dotGit)?.startsWith("gitdir: ") ?? false;
  return marker !== undefined && holdsRepository(dotGit);
}

/** Lets an untracked folder stand for its contents, where the options ask for that. */
function asCover(folder: Place, replacesFile: boolean, options: UntrackedOptions): Place {
  const { collapse = true, allIgnored } = options;
  const { path, covers, ignoredAs = path, isHidden } = folder;
  if (folder.isIgnored) {
    return collapse || allIgnored === "files" ? { ...folder, ignoredAs } : folder;
  }
  return collapse
    ? { ...folder, covers: [...covers, path], isHidden: isHidden || replacesFile }
    : folder;
}

/** Searches breadth first. Strays are the files and nested repositories that the index lacks. */
function findStrays(
  repository: Repository,
  index: GitIndex,
  options: UntrackedOptions,
): Record<"strays" | "searched", Place[]> {
  const rules = options.rules ?? ignoreRulesOf(repository, index);
  const spec = options.pathspec?.empty ? undefined : options.pathspec;
  const modeOf = trackedModes(repository, index);
  const isStray = (path: ByteString) => modeOf(path) === undefined && (spec?.matches(path) ?? true);
  const mayHoldStrays = (path: ByteString) =>
    !isGitlinkMode(modeOf(path) ?? 0) && (spec?.mayMatchInside(path) ?? true);

  const strays: Place[] = [];
  const queue: Place[] = [{ path: "", isIgnored: false, covers: [] }];
  const admit = (path: ByteString, folder: Place) => {
    const isSelected = spec?.matches(path, true) ?? true;
    if (!isNestedRepository(repository, path)) {
      queue.push(isSelected ? asCover(folder, modeOf(path) !== undefined, options) : folder);
    } else if (isSelected) strays.push(folder);
  };

  for (const parent of queue) {
    const { files, folders } = contentsOf(repository, index, parent.path);
    const placeOf = (path: ByteString, isFolder: boolean): Place => ({
      ...parent,
      path: isFolder ? `${path}/` : path,
      isIgnored: parent.isIgnored || rules.isIgnored(path, isFolder),
    });

    for (const path of files.filter(isStray)) strays.push(placeOf(path, false));
    for (const path of folders.filter(mayHoldStrays)) {
      const folder = placeOf(path, true);
      if (index.hasDirectory(path)) queue.push(folder);
      else if (options.ignored || !folder.isIgnored) admit(path, folder);
    }
  }

  const isShown = ({ isHidden }: Place) => !isHidden;
  return { strays: strays.filter(isShown), searched: queue.filter(isShown) };
}

function coversOf(places: readonly Place[]): Set<ByteString> {
  // The files of a folder share one array.
  return new Set([...new Set(places.map(({ covers }) => covers))].flat());
}

/** Paths that are not tracked, sorted; ignored ones separately. */
export function listUntracked(
  repository: Repository,
  index: GitIndex,
  options: UntrackedOptions = {},
): { untracked: ByteString[]; ignored: ByteString[] } {
  if (repository.paths.workTree === undefined) return { untracked: [], ignored: [] };
  const { strays, searched } = findStrays(repository, index, options);

  const occupied = coversOf(strays);
  const empty = options.emptyDirectories
    ? searched.filter(({ path, covers }) => covers.at(-1) === path && !occupied.has(path))
    : [];
  const unignored = strays.filter(({ isIgnored }) => !isIgnored).concat(empty);
  const untracked = unignored.map(({ path, covers }) => covers[0] ?? path);

  // A folder can stand for an ignored file only if it holds nothing else.
  const mixed = coversOf(unignored);
  const listing = options.ignored ? options.allIgnored ?? "directory" : "files";
  const ignored = strays.filter(({ isIgnored }) => isIgnored).flatMap((stray) => {
    const names = [
      ...stray.covers.filter((path) => !mixed.has(path)),
      stray.ignoredAs ?? stray.path,
    ];
    return { both: names, directory: names[0]!, files: names.at(-1)! }[listing];
  });

  return { untracked: [...new Set(untracked)].sort(), ignored: [...new Set(ignored)].sort() };
}

/** The ignore rules of a repository; `index` gives the files that a sparse checkout leaves out. */
export function ignoreRulesOf(repository: Repository, index?: GitIndex): IgnoreRules {
  let sparse: boolean | undefined;
  const skipped = (path: ByteString): ByteString | undefined => {
    sparse ??= index?.entries.some((entry) => entry.skipWorktree) ?? false;
    const entry = sparse ? index!.get(path) : undefined;
    const object = entry?.skipWorktree ? repository.objects.read(entry.id) : undefined;
    return object === undefined ? undefined : toByteString(object.data);
  };
  const home = repository.environment.get("HOME");
  const configured = repository.config.get("core.excludesfile");
  const xdg = repository.environment.get("XDG_CONFIG_HOME") ||
    (home === undefined ? undefined : `${home}/.config`);
  const globalPath = configured === undefined
    ? (xdg === undefined || isOutOfReach(`${xdg}/git/ignore`) ? undefined : `${xdg}/git/ignore`)
    : configured === ""
    ? undefined
    : expandHome(configured, home);
  const rules = new IgnoreRules(
    (path) => {
      const full = repository.worktreePath(path);
      return readTextIfAny(full) ?? skipped(path);
    },
    repository.config.bool("core.ignorecase", false),
  );
  if (globalPath !== undefined) rules.addFile(globalPath);
  rules.addFile(`${repository.paths.commonDir}/info/exclude`);
  return rules;
}

/** A folder and its part of the index's entries. */
interface Folder {
  /** Its path with a slash at the end, or "" for the top. */
  readonly path: ByteString;
  readonly start: number;
  readonly end: number;
  readonly node: CacheTree;
  /** Its own files, once it has been opened. */
  files?: TreeEntry[];
}

/** Returns a node that has yet to be computed. */
function staleTree(): CacheTree {
  return { count: -1, id: "", children: new Map() };
}

/** Sorts a folder's entries into its files and its subfolders, which it returns. */
function openFolder(folder: Folder, entries: readonly IndexEntry[]): Folder[] {
  const subfolders: Folder[] = [];
  const children = new Map<ByteString, CacheTree>();
  folder.files = [];

  for (let start = folder.start, end; start < folder.end; start = end) {
    const { path: full, mode, id, intentToAdd } = entries[start]!;
    const slash = full.indexOf("/", folder.path.length);
    if (slash < 0) {
      if (!intentToAdd) folder.files.push({ name: full.slice(folder.path.length), mode, id });
      end = start + 1;
      continue;
    }

    const path = full.slice(0, slash + 1);
    const name = full.slice(folder.path.length, slash);
    const node = folder.node.children.get(name) ?? staleTree();
    end = partitionPoint(start, folder.end, (at) => entries[at]!.path.startsWith(path));
    children.set(name, node);
    subfolders.push({ path, start, end, node });
  }

  folder.node.children = children;
  return subfolders;
}

function checkFiles({ objects, algorithm }: Repository, folder: Folder, missingOk: boolean): void {
  for (const { name, mode, id } of folder.files!) {
    const path = folder.path + name;
    if (folder.node.children.has(name)) {
      throw new GitError("invalid", `The index has '${path}' both as a file and as a folder`);
    }
    if (id === algorithm.zero || !(missingOk || isGitlinkMode(mode) || objects.has(id))) {
      throw new GitError(
        "not_found",
        `Cannot write a tree: the object ${id} of '${path}' is missing`,
      );
    }
  }
}

/**
 * Gives each node of the cache tree (gitformat-index) its id. With `dry`, no tree is stored. A node counts as valid
 * only if its tree is stored and has all its entries, which `add --intent-to-add` prevents.
 */
function refreshCacheTree(
  repository: Repository,
  index: GitIndex,
  root: CacheTree,
  { missingOk = true, dry = false }: { missingOk?: boolean; dry?: boolean },
): void {
  const { objects, algorithm } = repository;
  const { entries } = index;
  const isCurrent = ({ node, start, end }: Folder) =>
    node.count === end - start && objects.has(node.id);

  const top: Folder = { path: "", start: 0, end: entries.length, node: root };
  const stale = isCurrent(top) ? [] : [top];
  for (const folder of stale) {
    for (const inner of openFolder(folder, entries)) if (!isCurrent(inner)) stale.push(inner);
  }

  using _syncs = objects.deferFolderSyncs();
  // Backwards, each folder comes after those in it.
  const emptyId = hashObject(algorithm, "tree", new Uint8Array());
  for (const folder of stale.reverse()) {
    const { node, files, start, end } = folder;
    if (!dry) checkFiles(repository, folder, missingOk);
    const trees = Array.from(node.children, ([name, { id }]) => ({ name, mode: MODE_TREE, id }));
    const data = formatTree([...files!, ...trees.filter(({ id }) => id !== emptyId)]);
    node.id = dry ? hashObject(algorithm, "tree", data) : objects.write("tree", data);

    const covered = [...node.children.values()].reduce(
      (sum, { count }) => sum + count,
      files!.length,
    );
    node.count = covered === end - start && (!dry || objects.has(node.id)) ? covered : -1;
    index.changed = true;
  }
}

/**
 * Computes the tree of the index, or of its folder `prefix`, and stores the trees unless `dry` is set.
 * Throws `GitError` for unmerged entries, and with `missingOk: false` for a blob that is missing.
 */
export function writeIndexTree(
  repository: Repository,
  index: GitIndex,
  options: { missingOk?: boolean; dry?: boolean; prefix?: ByteString } = {},
): string {
  const unmerged = index.entries.find(({ stage }) => stage !== 0);
  if (unmerged !== undefined) {
    throw new GitError("conflict", `Cannot write a tree while '${unmerged.path}' has a conflict`);
  }

  const root = index.cacheTree ??= staleTree();
  refreshCacheTree(repository, index, root, options);

  let node: CacheTree | undefined = root;
  for (const name of options.prefix?.match(/[^/]+/g) ?? []) node = node?.children.get(name);
  if (node === undefined) {
    throw new GitError("not_found", `The index has no folder '${options.prefix}'`);
  }
  return node.id;
}

/** The entries whose files may have changed unseen, in the second in which the index was written. */
export function findRacyEntries(repository: Repository, index: GitIndex): IndexEntry[] {
  if (index.timestamp === 0 || repository.paths.workTree === undefined) return [];
  return index.entries.filter(({ stat }) => stat.mtime >= index.timestamp && stat.size > 0);
}

/**
 * Gives a size of zero to the entries whose files have changed with their stat data unchanged, so
 * that every later reader compares content. Returns whether there were any.
 */
export function distrustChanged(repository: Repository, entries: readonly IndexEntry[]): boolean {
  const changed = entries.filter((entry) =>
    unlessDenied(() => hidesChange(repository, entry)) ?? true
  );
  for (const entry of changed) entry.stat.size = 0;
  return changed.length > 0;
}

/** Whether a file differs from its entry in nothing but its content. */
function hidesChange(repository: Repository, entry: IndexEntry): boolean {
  const isBlob = entry.stage === 0 && !isGitlinkMode(entry.mode);
  const info = isBlob ? lstat(repository.worktreePath(entry.path)) : undefined;
  return info?.isDirectory === false && worktreeMode(info, entry.mode, true) === entry.mode &&
    statMatches(entry.stat, statDataOf(info), true) &&
    hashWorktreeFile(repository, entry, info) !== entry.id;
}

/** Writes the tree that has the given files. */
export function writeFilesTree(
  repository: Repository,
  files: Iterable<readonly [ByteString, { mode: number; id: ObjectId }]>,
): ObjectId {
  const index = new GitIndex(repository.algorithm);
  for (const [path, { mode, id }] of files) index.add(makeEntry(path, mode, id));
  return writeIndexTree(repository, index);
}
