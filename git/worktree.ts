/**
 * Writing a worktree: checking out files, and moving from one tree to another without losing
 * what the user changed.
 *
 * @module
 */
import { type ByteString, decodeText, toByteString } from "./_bytes.ts";
import {
  directoriesAbove,
  lstat,
  makeDirectories,
  nativePath,
  readPieces,
  writeAll,
} from "./_files.ts";
import { isRawName, onRawName } from "./system/raw_names.ts";
import { GitError } from "./errors.ts";
import {
  type GitIndex,
  type IndexEntry,
  makeEntry,
  statDataOf,
  unmergedPaths,
} from "./index_file.ts";
import { hasLfsObject, lfsObjectPath, parsePointer } from "./lfs/pointer.ts";
import { commitLinks } from "./merge_base.ts";
import { storeBigFile } from "./objects/big_file.ts";
import { type ObjectStore, readBlob } from "./objects/object_store.ts";
import { isGitlinkMode, isLinkMode, MODE_GITLINK, MODE_SYMLINK } from "./objects/objects.ts";
import type { Repository } from "./repository.ts";
import { ensureSafePath } from "./worktree/safe_path.ts";
import { type SparseFilter, sparseFilterOf } from "./worktree/sparse_checkout.ts";
import {
  readWorktreeFile,
  submoduleHead,
  treesToSwitch,
  WorktreeComparer,
  worktreeMode,
  writeIndexTree,
} from "./worktree/status.ts";
import {
  bigBlobPieces,
  isBigFile,
  isOwnLfsPath,
  prepareCheckout,
  smudgeContent,
} from "./worktree/worktree_content.ts";
import type { ObjectId } from "./objects/hash_algorithm.ts";
import { FORCE, type Force, linkAbove, WorktreeGate } from "./worktree/worktree_gate.ts";

/** U+FFFD, which the runtime lists in place of bytes that are not UTF-8. */
const REPLACEMENT_CHARACTER = "\xef\xbf\xbd";

/**
 * Puts a file of the worktree into an index: its content is stored as a blob. Throws `GitError`:
 * "not_found" when it is not there, "unsafe" for a path that must not be tracked or that leads through
 * a symbolic link, "invalid" for a directory that is not a repository with a commit.
 */
export function stageFile(
  repository: Repository,
  index: GitIndex,
  path: ByteString,
  options: { renormalize?: boolean; store?: ObjectStore } = {},
): void {
  ensureSafePath(path);
  if (linkAbove(repository, path) !== undefined) {
    throw new GitError("unsafe", `The path '${path}' leads through a symbolic link`);
  }
  const full = repository.worktreePath(path);
  const info = lstat(full);
  if (info === undefined && path.includes(REPLACEMENT_CHARACTER)) {
    throw new GitError(
      "encoding",
      `Cannot read '${path}': its name is not UTF-8, and /bin/sh is missing. Rename the file.`,
    );
  }
  if (info === undefined) {
    throw new GitError("not_found", `Cannot read '${path}': the file is missing`);
  }

  const { store = repository.objects, renormalize = false } = options;
  const mode = info.isDirectory ? MODE_GITLINK : modeToStage(repository, info, index.stages(path));
  const storeBlob = () =>
    isBigFile(repository, path, info)
      ? storeBigFile(repository.objects, full, info.size)
      : store.write(
        "blob",
        readWorktreeFile(repository, path, mode, { renormalize, stores: !renormalize }),
      );
  const id = info.isDirectory ? submoduleHead(full) : storeBlob();
  if (id === undefined) {
    throw new GitError("invalid", `Cannot add the repository '${path}': it has no commit`);
  }
  index.add({ ...makeEntry(path, mode, id), stat: statDataOf(info) });
}

/** The mode of a file. Its entries supply what the file system cannot express. */
function modeToStage(
  { config }: Repository,
  info: Deno.FileInfo,
  entries: readonly IndexEntry[],
): number {
  const modes = new Map<number, number>(entries.map(({ stage, mode }) => [stage, mode]));
  // In a conflict our side says what kind of file it is, then the common base.
  const known = modes.get(0) ?? modes.get(2) ?? modes.get(1);
  const standsForLink = known === MODE_SYMLINK && info.isFile &&
    !config.bool("core.symlinks", true);
  return standsForLink ? known : worktreeMode(info, known, config.bool("core.filemode", true));
}

/** Writes one file of the worktree and records its stat data. Returns the index entry. */
export function checkoutFile(gate: WorktreeGate, { path, mode, id }: TreeFile): IndexEntry {
  const { repository } = gate;
  ensureSafePath(path, mode);
  const full = repository.worktreePath(path);
  const entry = makeEntry(path, mode, id);
  if (isGitlinkMode(mode)) {
    gate.makeRoom(path, mode);
    makeDirectories(full);
    const now = lstat(full);
    if (now !== undefined) entry.stat = statDataOf(now);
    return entry;
  }
  writeBlobTo(repository, entry, full, (create) => createInRoom(gate, entry, create));
  entry.stat = statDataOf(lstat(full)!);
  return entry;
}

/**
 * Creates a file after making room for it. In a new folder it tries first, since a look-up that
 * finds nothing is slow. On POSIX, exclusive creation neither replaces a file nor follows a link.
 */
function createInRoom(gate: WorktreeGate, { path, mode }: TreeFile, create: () => void): void {
  gate.makeFoldersAbove(path);
  const isExclusive = Deno.build.os !== "windows" && !isRawName(gate.repository.worktreePath(path));
  if (isExclusive && gate.isInNewFolder(path)) {
    try {
      return create();
    } catch (error) {
      if (!(error instanceof Deno.errors.AlreadyExists)) throw error;
    }
  }

  gate.makeRoom(path, mode);
  create();
}

/** Like {@linkcode checkoutFile}, but refuses to replace a file by a folder. */
export function checkoutBelowFolders(gate: WorktreeGate, file: TreeFile): IndexEntry {
  const above = gate.fileAbove(file.path);
  if (above !== undefined) {
    throw new GitError("unsafe", `'${above}' is in the way of '${file.path}'`);
  }
  return checkoutFile(gate, file);
}

// deno-lint-ignore no-control-regex
const NOT_ON_WINDOWS = /[<>:"|?*\\\0-\x1f]|[ .](\/|$)|(^|\/)(con|prn|aux|nul|com\d|lpt\d)([./]|$)/i;

const LEAVE_OUT = "Rename it in the repository, or leave it out with 'git sparse-checkout'.";

function refuseImpossibleName(path: ByteString): void {
  const { os } = Deno.build;
  const isImpossible = os === "windows"
    ? NOT_ON_WINDOWS.test(path) || isRawName(path)
    : os === "darwin" && isRawName(path);
  if (!isImpossible) return;
  throw new GitError(
    "invalid",
    `Cannot create '${path}': this system has no such names. ${LEAVE_OUT}`,
  );
}

/** Creates `full` with a blob as the worktree has it. `place` removes what is there, and calls `create`. */
export function writeBlobTo(
  repository: Repository,
  { path, mode, id }: TreeFile,
  full: ByteString,
  place: (create: () => void) => void = (create) => create(),
): void {
  refuseImpossibleName(path);
  // The content comes first: if a filter fails, the old file stays.
  const plain = !isLinkMode(mode) && !isRawName(full);
  const big = plain ? bigBlobPieces(repository, path, id) : undefined;
  const data = big ? new Uint8Array() : readBlob(repository.objects, id);
  const pointer = plain && !big ? parsePointer(data) : undefined;
  const { commonDir } = repository.paths;
  const pieces = pointer && isOwnLfsPath(repository, path) && hasLfsObject(commonDir, pointer)
    ? readPieces(lfsObjectPath(commonDir, pointer.oid))
    : big ?? [isLinkMode(mode) ? data : smudgeContent(repository, path, data)];
  const link = isLinkMode(mode) && repository.config.bool("core.symlinks", true);
  place(() => {
    if (isRawName(full)) {
      const script = link
        ? 'ln -s -- "$(cat)" "$p"'
        : `set -C; cat >"$p"${mode & 0o100 ? ' && chmod +x "$p"' : ""}`;
      if (onRawName(full, script, [...pieces][0]) !== undefined) return;
      throw new GitError("io", `Cannot create '${path}', whose name is not UTF-8. ${LEAVE_OUT}`);
    }
    if (link) Deno.symlinkSync(decodeText(toByteString(data)), nativePath(full));
    else {
      using file = Deno.openSync(nativePath(full), {
        write: true,
        createNew: true,
        mode: mode & 0o100 ? 0o777 : 0o666,
      });
      for (const piece of pieces) writeAll(file, piece);
    }
  });
}

/** A file of a tree. */
export interface TreeFile {
  path: ByteString;
  mode: number;
  id: string;
}

/** Removes and writes files so that the worktree has what a sparse checkout includes. */
export function applySparsity(
  repository: Repository,
  index: GitIndex,
  includes: SparseFilter,
): void {
  const comparer = new WorktreeComparer(repository, index);
  const gate = new WorktreeGate(repository, FORCE.none, index);
  const fateOf = (entry: IndexEntry) => {
    const { path, mode, skipWorktree } = entry;
    if (skipWorktree) {
      return comparer.info(path) || gate.fileAbove(path) ? "occupied" : "arriving";
    }
    return !isGitlinkMode(mode) && gate.hasEdits(entry) ? "edited" : "leaving";
  };
  const { arriving = [], edited = [], leaving = [], occupied = [] } = Object.groupBy(
    index.entries.filter(({ path, stage, skipWorktree }) =>
      stage === 0 && skipWorktree === includes(path)
    ),
    fateOf,
  );

  for (const { path } of arriving) refuseImpossibleName(path);

  const warn = (entries: readonly IndexEntry[], what: string) =>
    repository.onWarning?.(
      `These paths ${what}, against the sparse patterns:\n` +
        entries.map(({ path }) => `\t${path}\n`).join("") +
        "When you have dealt with them, run: git sparse-checkout reapply",
    );
  if (edited.length > 0) warn(edited, "have changes, so they stay");
  if (occupied.length > 0) warn(occupied, "exist already, so they are not written");

  for (const { path } of leaving) gate.remove(path);
  for (const entry of [...arriving, ...leaving, ...occupied]) {
    entry.skipWorktree = !entry.skipWorktree;
  }
  prepareCheckout(repository, arriving);
  for (const entry of arriving) {
    Object.assign(entry, checkoutFile(gate, entry));
  }
}

/**
 * Why a switch was refused.
 *
 * @category Working tree
 */
export interface SwitchConflicts {
  /** Files with changes that would be lost. */
  changed: ByteString[];
  /** Untracked files that would be overwritten. */
  untracked: ByteString[];
  /** Untracked files that would be removed. */
  removed: ByteString[];
}

/**
 * The error for a checkout or merge that would overwrite local changes.
 *
 * @example
 * ```ts
 * import { checkout, commit, Repository, stage, SwitchError } from "@groundwork/std/git";
 * import { assertEquals, assertThrows } from "@std/assert";
 *
 * const root = await Deno.makeTempDir();
 * using repository = Repository.init(root);
 * const [first] = ["one", "two"].map((text) => {
 *   Deno.writeTextFileSync(`${root}/a.txt`, text);
 *   stage(repository, ["a.txt"]);
 *   return commit(repository, { message: text, author: "Ada <ada@example.com> 0 +0000" });
 * });
 *
 * Deno.writeTextFileSync(`${root}/a.txt`, "not committed");
 * const error = assertThrows(() => checkout(repository, first!), SwitchError);
 * assertEquals(error.conflicts.changed, ["a.txt"]);
 * await Deno.remove(root, { recursive: true });
 * ```
 *
 * @category Working tree
 */
export class SwitchError extends GitError {
  /** The paths that are in the way. */
  readonly conflicts: SwitchConflicts;
  /** Makes the error for the paths that are in the way. */
  constructor(conflicts: SwitchConflicts) {
    super("conflict", "Uncommitted changes are in the way");
    this.conflicts = conflicts;
  }
}

/** Moves the worktrees of submodules along with the superproject's. No commit is a removal. */
export interface SubmoduleMover {
  /** Whether a submodule can move from the `recorded` commit without losing changes. */
  canMove(path: ByteString, recorded: ObjectId, commit: ObjectId | undefined): boolean;
  move(path: ByteString, commit: ObjectId | undefined): void;
}

/** Options of {@linkcode switchTree}. */
export interface SwitchOptions {
  /** Discards local changes. `"tracked"` still refuses to overwrite untracked files. */
  force?: boolean | "tracked";
  overwriteIgnored?: boolean;
  updateWorktree?: boolean;
  dry?: boolean;
  /** Whether a sparse checkout applies. Default true. */
  sparse?: boolean;
  /** Discards staged changes and conflicts, but not changes that are only in the worktree. */
  discardIndex?: boolean;
  /**
   * With `force`, also discards edits of files that are marked with `--assume-unchanged`, where the
   * entry stays the same. Where the entry of a marked file would change, no force is enough.
   */
  discardAssumed?: boolean | undefined;
  /** With `force`, also discards a folder in the place of a tracked file, and the reverse. */
  discardReplacements?: boolean;
  /** Refuses to pass over a changed file even where the worktree is not updated. */
  checkWorktree?: boolean;
  /** Default: submodules stay as they are. */
  submodules?: SubmoduleMover | undefined;
  /** Called with how many files are written. */
  progress?: (done: number, total: number) => void;
  /** Stops the work; the index is not changed then. */
  signal?: AbortSignal;
}

/** A planned change of the worktree. */
interface WorktreePlan {
  write: TreeFile[];
  remove: ByteString[];
  /** The entries that stay as they are. */
  keep: IndexEntry[];
}

function sameFile(a: Omit<TreeFile, "path"> | undefined, b: typeof a): boolean {
  return a?.mode === b?.mode && a?.id === b?.id;
}

function discardsIndex({ force = false, discardIndex }: SwitchOptions): boolean {
  return force !== false || discardIndex === true;
}

function forceOf({ force, overwriteIgnored, discardAssumed }: SwitchOptions): Force {
  const base: Force = force === true ? FORCE.hard : force ? FORCE.tracked : FORCE.checkout;
  const sparesIgnored = overwriteIgnored === false && force !== true;
  return base.filter((work) => work !== "ignored" || !sparesIgnored)
    .concat(force && discardAssumed ? ["assumed"] : []);
}

/** Decides on each path by the rules of "Two Tree Merge" in git-read-tree(1). */
function planSwitch(
  gate: WorktreeGate,
  index: GitIndex,
  from: string | undefined,
  to: string | undefined,
  options: SwitchOptions,
  includes: SparseFilter | undefined,
): WorktreePlan {
  const { repository } = gate;
  const { force = false, updateWorktree: update = true, submodules } = options;
  const discards = discardsIndex(options);
  const { before, after, entries, settled } = treesToSwitch(
    repository,
    index,
    discards ? undefined : from,
    to,
  );
  for (const { path, mode } of settled) ensureSafePath(path, mode);
  for (const [path, { mode }] of after) ensureSafePath(path, mode);
  const comparer = new WorktreeComparer(repository, index);
  const guard = (path: ByteString, mode: number) => update && gate.losesUntracked(path, mode);
  const guardWrite = (path: ByteString, mode: number, entry: IndexEntry | undefined) => {
    if (!guard(path, mode)) return false;
    const isDiscarded = force && options.discardReplacements && entry !== undefined &&
      !entry.skipWorktree && !isGitlinkMode(entry.mode);
    if (isDiscarded) gate.forfeitReplacement(entry);
    return !isDiscarded;
  };
  const conflicts: SwitchConflicts = { changed: [], untracked: [], removed: [] };
  const plan: WorktreePlan = { write: [], remove: [], keep: [] };
  const paths = new Set<ByteString>([...before.keys(), ...after.keys()]);
  const current = new Map<ByteString, IndexEntry>();
  for (const entry of entries) {
    paths.add(entry.path);
    if (entry.stage === 0) current.set(entry.path, entry);
  }
  for (const path of [...paths].sort()) {
    const old = before.get(path), next = after.get(path), entry = current.get(path);
    const unmerged = entry === undefined && index.hasPath(path);
    if (entry !== undefined && sameFile(entry, next) && !entry.intentToAdd) {
      const compared = options.discardAssumed ? { ...entry, assumeValid: false } : entry;
      const rewrites = update &&
        (submodules && isGitlinkMode(entry.mode)
          ? discards
          : force && comparer.state(compared) !== "clean");
      if (rewrites && guardWrite(path, entry.mode, entry)) conflicts.untracked.push(path);
      else if (rewrites) plan.write.push(entry);
      else plan.keep.push(entry);
      continue;
    }
    if (!discards && !unmerged && sameFile(old, next)) {
      if (entry !== undefined) plan.keep.push(entry);
      continue;
    }
    if (!discards && entry === undefined && !unmerged && next === undefined) {
      if (includes?.(path) !== false && guard(path, old!.mode)) conflicts.removed.push(path);
      continue;
    }
    const staged = !discards && !sameFile(old, unmerged ? next : entry);
    const forced = force && !entry?.assumeValid && !entry?.skipWorktree;
    const edited = (update || options.checkWorktree) && !forced && entry !== undefined &&
      (isGitlinkMode(entry.mode)
        ? submodules?.canMove(path, entry.id, next?.id) === false
        : gate.hasEdits(entry));
    if (staged || edited) conflicts.changed.push(path);
    else if (next === undefined) {
      const { mode } = entry ?? index.stages(path)[0]!;
      if (update && force !== true && comparer.info(path)?.isDirectory && guard(path, mode)) {
        conflicts.removed.push(path);
      }
      plan.remove.push(path);
    } else {
      if (includes?.(path) !== false && guardWrite(path, next.mode, entry)) {
        conflicts.untracked.push(path);
      }
      plan.write.push({ path, ...next });
    }
  }
  // A staged file may be where the target has a directory, or the other way round.
  const added = discards ? [] : plan.keep.filter(({ path }) => !after.has(path));
  if (added.length > 0) {
    const written = new Set(plan.write.map(({ path }) => path));
    const directories = new Set([...written].flatMap(directoriesAbove));
    const displaced = new Set(
      added.filter(({ path }) =>
        directories.has(path) || directoriesAbove(path).some((above) => written.has(above))
      ),
    );
    for (const { path } of displaced) if (update) conflicts.changed.push(path);
    plan.keep = plan.keep.filter((entry) => !displaced.has(entry));
  }
  if (conflicts.changed.length + conflicts.untracked.length + conflicts.removed.length > 0) {
    throw new SwitchError(conflicts);
  }
  for (const { path, mode } of update ? plan.write : []) {
    if (!isGitlinkMode(mode)) gate.spareCurrentFolder(path);
  }
  return { ...plan, keep: settled.concat(plan.keep) };
}

/** Replaces the entries of an index, which still knows the trees of the folders that stay the same. */
function replaceEntries(index: GitIndex, entries: IndexEntry[]): void {
  const { cacheTree, entries: previous } = index;
  index.replaceAll(entries);
  index.cacheTree = cacheTree;

  // Both lists are sorted, and an entry that was kept is the same object in both.
  let at = 0;
  for (const entry of index.entries) {
    for (
      ;
      at < previous.length && previous[at] !== entry && previous[at]!.path <= entry.path;
      at++
    ) {
      index.invalidate(previous[at]!.path);
    }
    if (previous[at] === entry) at++;
    else index.invalidate(entry.path);
  }
  for (const { path } of previous.slice(at)) index.invalidate(path);
}

/**
 * Moves index and worktree from one tree to another. Files that do not differ between the trees
 * keep local changes; others must be clean. Throws {@linkcode SwitchError} before anything is
 * touched.
 */
export function switchTree(
  repository: Repository,
  index: GitIndex,
  from: string | undefined,
  to: string | undefined,
  options: SwitchOptions = {},
): void {
  options.signal?.throwIfAborted();
  const { updateWorktree: update = true, submodules } = options;
  const includes = update && options.sparse !== false ? sparseFilterOf(repository) : undefined;
  const gate = new WorktreeGate(repository, forceOf(options), index);
  const { write, remove, keep } = planSwitch(gate, index, from, to, options, includes);
  if (options.dry) return;

  // A file that was in conflict stays in the worktree, even outside a sparse checkout.
  const unmerged = new Set(includes && unmergedPaths(index));
  const wanted = includes && ((path: ByteString) => unmerged.has(path) || includes(path));
  const deleted = [...remove], writes: TreeFile[] = [];
  for (const file of write) {
    const { path, mode, id } = file;
    const known = index.get(path);
    const skipWorktree = update ? wanted?.(path) === false : known?.skipWorktree ?? false;
    if (update && !skipWorktree) writes.push(file);
    // The size in its stat data later tells a file with other line ends from an unchanged one.
    else if (file === known) keep.push({ ...known, skipWorktree });
    else keep.push({ ...makeEntry(path, mode, id), skipWorktree });
    if (skipWorktree && index.hasPath(path)) remove.push(path);
  }

  // Without sparse patterns, the user has set the flag: it stays, and its file follows the tree.
  const hasOwnFlags = includes === undefined && options.sparse !== false;
  if (update) {
    const present = remove.filter((path) => hasOwnFlags || !index.get(path)?.skipWorktree);
    for (const { path } of writes) refuseImpossibleName(path);
    gate.check(present);
    prepareCheckout(repository, writes, deleted, includes && write);
    for (const path of submodules ? remove : []) {
      if (index.get(path)?.mode === MODE_GITLINK) submodules!.move(path, undefined);
    }
    gate.removeEach(present);
    // A file that a sparse checkout left out still takes its empty directory along.
    for (const path of includes && !options.force && !options.discardIndex ? deleted : []) {
      if (!lstat(repository.worktreePath(path))) gate.remove(path);
    }
  }
  {
    using _folders = gate.rememberFolders();
    for (const [done, file] of writes.entries()) {
      options.signal?.throwIfAborted();
      const entry = checkoutFile(gate, file);
      const known = index.get(file.path);
      if (file === known) entry.assumeValid = known.assumeValid;
      if (hasOwnFlags && known?.skipWorktree) entry.skipWorktree = true;
      keep.push(entry);
      options.progress?.(done + 1, writes.length);
    }
  }
  for (const { path, mode, id } of writes) if (isGitlinkMode(mode)) submodules?.move(path, id);
  if (discardsIndex(options)) index.replaceAll(keep);
  else replaceEntries(index, keep);
  index.resolveUndo.clear();
  if (wanted !== undefined) applySparsity(repository, index, wanted);
}

/** Writes the files and the index of `HEAD` in a new worktree. */
export function populateWorktree(repository: Repository): void {
  const { tree } = commitLinks(repository.objects, repository.head()!);
  repository.updateIndex((index) => {
    switchTree(repository, index, undefined, tree, { force: true });
    writeIndexTree(repository, index, { dry: true });
  });
}
