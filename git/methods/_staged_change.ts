/**
 * Comparing the index with the change of an operation.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { DiffFile, DiffPair } from "../diff/tree_diff.ts";
import type { GitIndex } from "../index_file.ts";

/** Whether the index has one side of a change at a path, without a conflict. */
export function isStagedAs(index: GitIndex, path: ByteString, { mode, id }: DiffFile): boolean {
  if (mode === 0) return !index.hasPath(path);
  const entry = index.get(path);
  return entry?.id === id && entry.mode === mode;
}

/**
 * Whether a change may have been staged, and edited since. It is ruled out if some of its paths are
 * as they were before it, and none shows its result or a conflict.
 */
export function mayBeStaged(index: GitIndex, pairs: readonly DiffPair[]): boolean {
  const hasHadConflict = (path: ByteString) =>
    index.resolveUndo.has(path) || index.stages(path).some(({ stage }) => stage > 0);
  const showsChange = ({ new: side }: DiffPair) =>
    isStagedAs(index, side.path, side) || hasHadConflict(side.path);

  return pairs.some(showsChange) ||
    !pairs.some((pair) => isStagedAs(index, pair.new.path, pair.old));
}
