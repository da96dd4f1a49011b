/**
 * Differences between trees, and the pairs of files that all diff output is made from.
 *
 * @module
 */
import { type ByteString, commonLength, toByteString, toHex } from "../_bytes.ts";
import { corrupt } from "../errors.ts";
import { hashBigFile } from "../objects/big_file.ts";
import { hashObject, type ObjectId } from "../objects/hash_algorithm.ts";
import { checkTreeDepth, type ObjectStore, readBlob, readTyped } from "../objects/object_store.ts";
import { type BigObject, openBigObject } from "../objects/object_stream.ts";
import {
  compareTreeNames,
  isFileMode,
  isGitlinkMode,
  isTreeMode,
  recordedMode,
  type TreeEntry,
} from "../objects/objects.ts";
import type { Pathspec } from "../pathspec.ts";

/**
 * One side of a difference.
 *
 * @category Diffs and merges
 */
export interface DiffFile {
  /** Path from the top. */
  path: ByteString;
  /** File mode; 0 when the file is not there. */
  mode: number;
  /** The blob; the zero id when it is only in the worktree. */
  id: ObjectId;
  /** Whether `id` names the content. */
  idKnown: boolean;
  /** Reads the content of a file in the worktree. */
  load?: () => Uint8Array;
  /** Opens the same content in pieces, if it is large. */
  openBig?: () => BigObject | undefined;
  /** A submodule whose worktree has changes. */
  dirty?: boolean;
  /** The changes in the worktree of a submodule. */
  submodule?: { commits: boolean; modified: boolean; untracked: boolean };
}

/**
 * A difference between two files.
 *
 * @category Diffs and merges
 */
export interface DiffPair {
  /** Before. */
  old: DiffFile;
  /** After. */
  new: DiffFile;
  /** `A`, `D`, `M`, `T`, `R`, `C`, `U` (unmerged), or "" when nothing differs. */
  status: string;
  /** Similarity, 0 to 60000, for renames, copies and rewrites. */
  score: number;
  /** Half of a pair that was taken apart because its content was rewritten. */
  broken?: boolean;
  /** The old side is also used by another pair: a copy. */
  copied?: boolean;
}

/** Largest score: the files are the same. */
export const FULL_SCORE = 60000;

/**
 * Options of {@linkcode diffTrees}.
 *
 * @category Diffs and merges
 */
export interface TreeDiffOptions {
  /** Compare inside directories. Default true. */
  recursive?: boolean;
  /** Also report the directories themselves. @default {false} */
  showTrees?: boolean;
  /** Only these paths. @default {all paths} */
  pathspec?: Pathspec | undefined;
  /** Also pair files that do not differ (for copies). @default {false} */
  unchanged?: boolean;
  /**
   * Stops once there are this many pairs.
   *
   * @default {no limit}
   * @internal
   */
  maxPairs?: number;
}

/** Makes a pair and its status. */
export function makePair(oldFile: DiffFile, newFile: DiffFile): DiffPair {
  let status = "M";
  if (oldFile.mode === 0) status = "A";
  else if (newFile.mode === 0) status = "D";
  else if ((oldFile.mode & 0o170000) !== (newFile.mode & 0o170000)) status = "T";
  return { old: oldFile, new: newFile, status, score: 0 };
}

/** An entry with the offset behind it. */
interface ParsedEntry extends TreeEntry {
  readonly end: number;
}

function parseEntry(data: Uint8Array, start: number, rawSize: number): ParsedEntry {
  let at = start, mode = 0;
  for (; data[at] !== 0x20; at++) {
    const digit = data[at]! - 48;
    if (!(digit >= 0 && digit < 8) || at - start > 6) {
      throw corrupt("A tree has an entry whose mode is not an octal number");
    }
    mode = mode * 8 + digit;
  }
  const nameStart = ++at;
  at = data.indexOf(0, at);
  if (nameStart === start + 1) {
    throw corrupt("A tree has an entry whose mode is not an octal number");
  }
  if (at < 0 || at + 1 + rawSize > data.length) {
    throw corrupt("A tree ends in the middle of an entry");
  }
  if (at === nameStart) throw corrupt("A tree has an entry without a name");
  const end = at + 1 + rawSize;
  return {
    mode: recordedMode(mode),
    name: toByteString(data, nameStart, at),
    id: toHex(data, at + 1, end),
    end,
  };
}

/**
 * The size of the entries from `i` and `j` on that are the same to the byte. In a large folder,
 * those are nearly all, so they are compared in blocks and not parsed.
 */
function sameEntriesSize(
  left: Uint8Array,
  i: number,
  right: Uint8Array,
  j: number,
  rawSize: number,
): number {
  const sameBytes = commonLength(left, i, right, j);
  const sameEnd = i + sameBytes;
  if (sameEnd === left.length && j + sameBytes === right.length) return sameBytes;

  for (let start = i;;) {
    let nul = start;
    while (nul < sameEnd && left[nul] !== 0) nul++;
    const end = nul + 1 + rawSize;
    if (end > sameEnd) return start - i;
    start = end;
  }
}

/**
 * Compares two trees (either may be `undefined`: empty). Throws `GitError` ("limit") for trees deeper
 * than 1024 directories.
 *
 * @example
 * ```ts
 * import {
 *   diffStats,
 *   diffTrees,
 *   formatPatch,
 *   fromByteString,
 *   MemoryRepository,
 * } from "@groundwork/std/git/plumbing";
 * import { assertEquals, assertStringIncludes } from "@std/assert";
 *
 * const repository = MemoryRepository.init();
 * const [before, after] = ["one\n", "two\n"].map((text) => {
 *   repository.add("a.txt", fromByteString(text));
 *   return repository.writeTree();
 * });
 *
 * const pairs = diffTrees(repository.objects, before, after);
 * assertStringIncludes(formatPatch(repository.objects, pairs[0]!), "-one\n+two\n");
 * const [stat] = diffStats(repository.objects, pairs, {
 *   abbrev: (id) => id,
 *   quote: (path) => path,
 * });
 * assertEquals([stat?.added, stat?.deleted], [1, 1]);
 * ```
 *
 * @category Diffs and merges
 */
export function diffTrees(
  store: ObjectStore,
  before: ObjectId | undefined,
  after: ObjectId | undefined,
  options: TreeDiffOptions = {},
): DiffPair[] {
  const out: DiffPair[] = [];
  const zero = store.algorithm.zero;
  const recursive = options.recursive ?? true;
  const maxPairs = options.maxPairs ?? Infinity;
  const file = (path: ByteString, entry: TreeEntry | undefined): DiffFile =>
    entry === undefined
      ? { path, mode: 0, id: zero, idKnown: false }
      : { path, mode: entry.mode, id: entry.id, idKnown: true };
  const spec = options.pathspec?.empty ? undefined : options.pathspec;
  const { rawSize } = store.algorithm;
  const treeData = (id: ObjectId | undefined): Uint8Array =>
    id === undefined || id === store.algorithm.emptyTree
      ? new Uint8Array(0)
      : readTyped(store, id, "tree");
  const show = (
    path: ByteString,
    a: TreeEntry | undefined,
    b: TreeEntry | undefined,
    depth: number,
  ): void => {
    const aTree = a !== undefined && isTreeMode(a.mode),
      bTree = b !== undefined && isTreeMode(b.mode);
    if (spec !== undefined) {
      if (
        aTree || bTree
          ? !(recursive
            ? spec.mayMatchInside(path)
            : spec.matches(path, true) || spec.mayMatchInside(path))
          : !spec.matches(path, isGitlinkMode((b ?? a)!.mode))
      ) return;
    }
    if ((aTree || bTree) && recursive) {
      if (options.showTrees) out.push(makePair(file(path, a), file(path, b)));
      else if (aTree !== bTree && a !== undefined && b !== undefined) {
        // A file became a directory or the other way round: both are reported.
        if (!aTree) out.push(makePair(file(path, a), file(path, undefined)));
        walk(aTree ? a.id : undefined, bTree ? b.id : undefined, `${path}/`, depth + 1);
        if (!bTree) out.push(makePair(file(path, undefined), file(path, b)));
        return;
      }
      walk(aTree ? a!.id : undefined, bTree ? b!.id : undefined, `${path}/`, depth + 1);
      return;
    }
    out.push(makePair(file(path, a), file(path, b)));
  };
  const walk = (
    a: ObjectId | undefined,
    b: ObjectId | undefined,
    base: ByteString,
    depth: number,
  ): void => {
    checkTreeDepth(depth);
    const left = treeData(a), right = treeData(b);
    let i = 0, j = 0;
    let x: ParsedEntry | undefined, y: ParsedEntry | undefined;
    while (out.length < maxPairs) {
      if (options.unchanged !== true && x === undefined && y === undefined) {
        const sameBytes = sameEntriesSize(left, i, right, j, rawSize);
        i += sameBytes;
        j += sameBytes;
      }
      if (x === undefined && i < left.length) i = (x = parseEntry(left, i, rawSize)).end;
      if (y === undefined && j < right.length) j = (y = parseEntry(right, j, rawSize)).end;
      if (x === undefined && y === undefined) break;
      const order = x === undefined
        ? 1
        : y === undefined
        ? -1
        : x.name === y.name && isTreeMode(x.mode) === isTreeMode(y.mode)
        ? 0
        : compareTreeNames(x.name, isTreeMode(x.mode), y.name, isTreeMode(y.mode));
      const p = x, q = y;
      if (order <= 0) x = undefined;
      if (order >= 0) y = undefined;
      if (order < 0) show(base + p!.name, p, undefined, depth);
      else if (order > 0) show(base + q!.name, undefined, q, depth);
      else if (p!.id !== q!.id || p!.mode !== q!.mode) show(base + p!.name, p, q, depth);
      else if (options.unchanged) {
        const path = base + p!.name;
        if (isTreeMode(p!.mode)) walk(p!.id, q!.id, `${path}/`, depth + 1);
        else out.push({ old: file(path, p), new: file(path, q), status: "", score: 0 });
      }
    }
  };
  walk(before, after, "", 0);
  return out;
}

/** The content of one side; empty when it is not there. */
export function fileContent(store: ObjectStore, file: DiffFile): Uint8Array {
  if (file.mode === 0) return new Uint8Array(0);
  if (file.load !== undefined) return file.load();
  if ((file.mode & 0o170000) === 0o160000) {
    return new TextEncoder().encode(`Subproject commit ${file.id}${file.dirty ? "-dirty" : ""}\n`);
  }
  return readBlob(store, file.id);
}

/** One side of a difference in pieces, if it is large. */
export function bigContent(store: ObjectStore, file: DiffFile): BigObject | undefined {
  if (!isFileMode(file.mode)) return undefined;
  return file.load === undefined ? openBigObject(store, file.id) : file.openBig?.();
}

/** The size of one side in bytes, if possible without reading it. */
export function contentSize(store: ObjectStore, file: DiffFile): number {
  const isStored = isFileMode(file.mode) && file.load === undefined;
  const known = isStored ? store.describe(file.id) : bigContent(store, file);
  return known?.size ?? fileContent(store, file).length;
}

/** The id of one side, computed for files of the worktree. */
export function idOf(store: ObjectStore, file: DiffFile): ObjectId {
  if (file.mode === 0) return store.algorithm.zero;
  if (file.idKnown || isGitlinkMode(file.mode)) return file.id;
  const big = bigContent(store, file);
  return big
    ? hashBigFile(store.algorithm, file.path, big.size, big.pieces)
    : hashObject(store.algorithm, "blob", fileContent(store, file));
}
