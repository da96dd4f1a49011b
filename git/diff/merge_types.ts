/**
 * The options and the result of merging trees.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import type { ObjectStore } from "../objects/object_store.ts";
import type { LineDiffOptions } from "./line_diff.ts";
import type { MergeAttributes } from "./merge_content.ts";

/**
 * One version of a path.
 *
 * @category Diffs and merges
 */
export interface MergeSide {
  /** File mode. */
  readonly mode: number;
  /** The blob, or a submodule's commit. */
  readonly id: ObjectId;
}

/**
 * A path that could not be merged.
 *
 * @category Diffs and merges
 */
export interface MergeConflict {
  /** Its path. */
  readonly path: ByteString;
  /** Versions of base, ours, theirs. */
  readonly stages: readonly [MergeSide | undefined, MergeSide | undefined, MergeSide | undefined];
}

/**
 * A message about a merge, such as a conflict's description.
 *
 * @category Diffs and merges
 */
export interface MergeMessage {
  /** Its type, in the stable terms of `git merge-tree -z`. */
  readonly kind:
    | "Auto-merging"
    | "CONFLICT (contents)"
    | "CONFLICT (binary)"
    | "CONFLICT (file/directory)"
    | "CONFLICT (distinct modes)"
    | "CONFLICT (modify/delete)"
    | "CONFLICT (rename/rename)"
    | "CONFLICT (rename involved in collision)"
    | "CONFLICT (rename/delete)"
    | "CONFLICT (directory rename suggested)"
    | "Path updated due to directory rename"
    | "Directory rename skipped since directory was renamed on both sides"
    | "CONFLICT (file in way of directory rename)"
    | "CONFLICT(directory rename collision)"
    | "CONFLICT(directory rename unclear split)"
    | "Fast forwarding submodule"
    | "CONFLICT (submodule)"
    | "CONFLICT (submodule with possible resolution)"
    | "CONFLICT (submodule not initialized)"
    | "CONFLICT (submodule history not available)"
    | "CONFLICT (submodule may have rewinds)"
    | "CONFLICT (submodule lacks merge base)";
  /** The paths it is about, the one it is listed under first. */
  readonly paths: readonly ByteString[];
  /** The message, for people. That of a conflict starts with `CONFLICT (kind):`. */
  readonly text: ByteString;
}

/**
 * A submodule that has to be merged by hand.
 *
 * @category Diffs and merges
 */
export interface MergeSubmodule {
  /** Its path. */
  readonly path: ByteString;
  /**
   * The abbreviated id of the commit to merge in it; `undefined` if that commit is not available.
   */
  readonly commit: ByteString | undefined;
}

/**
 * A submodule's repository, as a merge needs it.
 *
 * @category Diffs and merges
 */
export interface SubmoduleRepository {
  /** Its objects. */
  readonly objects: ObjectStore;
  /** The tips of its refs. */
  tips(): Iterable<ObjectId>;
  /** A short name of one of its commits. */
  abbreviate(id: ObjectId): ByteString;
}

/**
 * Options of {@linkcode mergeTrees}.
 *
 * @category Diffs and merges
 */
export interface MergeTreesOptions {
  /** Label of our side in markers and messages. @default {"ours"} */
  ours?: ByteString;
  /** Label of their side. @default {"theirs"} */
  theirs?: ByteString;
  /**
   * Label of the base.
   *
   * @default {the base's short id, or a description if there is not exactly one}
   */
  base?: ByteString;
  /** Kind of markers. @default {"merge"} */
  style?: "merge" | "diff3" | "zdiff3";
  /** Resolve content conflicts by a side. @default {conflicts are marked} */
  favor?: "ours" | "theirs" | "union" | undefined;
  /** The rules for comparing lines. @default {white space counts} */
  whitespace?: LineDiffOptions;
  /** Look for renames. Default true. */
  renames?: boolean;
  /** The minimum similarity of a rename, 0 to 60000. Default half. */
  renameScore?: number;
  /** See `RenameOptions.limit`. Default 7000. */
  renameLimit?: number;
  /**
   * A file that the other side added in a renamed directory moves along (true), moves along but
   * conflicts ("conflict", the default), or stays (false).
   *
   * @default {"conflict"}
   */
  directoryRenames?: boolean | "conflict";
  /**
   * Merges their tree into this directory of ours. With `""`, the directory is detected.
   *
   * @default {none}
   */
  subtree?: ByteString;
  /**
   * How contents of a path are merged; `virtual` is true while several merge bases are merged into
   * one.
   *
   * @default {none}
   */
  attributes?: (path: ByteString, virtual: boolean) => MergeAttributes | undefined;
  /**
   * Brings a file's content into the form that is compared (end of line, filters).
   *
   * @default {none}
   */
  renormalize?: (path: ByteString, data: Uint8Array) => Uint8Array;
  /** Submodules that are checked out. @default {none} */
  submodule?: (path: ByteString) => SubmoduleRepository | undefined;
  /** A short name of a commit. Default its first 7 digits. */
  abbreviate?: (id: ObjectId) => ByteString;
}

/**
 * The result of merging trees.
 *
 * @category Diffs and merges
 */
export interface MergeTreesResult {
  /** The tree, conflicts with markers included. */
  readonly tree: ObjectId;
  /**
   * Whether the merge has no conflicts. An ambiguous directory rename makes it false, even if
   * `conflicts` is empty.
   */
  readonly clean: boolean;
  /** The conflicts, in the order of the paths. */
  readonly conflicts: readonly MergeConflict[];
  /** The messages, sorted by the path that they are listed under. */
  readonly messages: readonly MergeMessage[];
  /** Submodules that were not merged. */
  readonly submodules: readonly MergeSubmodule[];
  /** The `renameLimit` with which all renames would have been looked for, if it was too low. */
  readonly sufficientLimit?: number | undefined;
}
