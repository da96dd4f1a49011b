/**
 * Merging one file's contents the way its attributes say: by lines, not at all, by keeping both
 * sides, or by a driver.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { looksBinary } from "./diff_format.ts";
import { type MergeFileOptions, mergeWithByteLabels } from "./merge_file.ts";

/**
 * The input of a merge driver.
 *
 * @category Diffs and merges
 */
export interface MergeDriverInput {
  /** The path, as the merge knows it. */
  readonly path: ByteString;
  /** The common ancestor's content; empty when there is none. */
  readonly base: Uint8Array;
  /** Our content. */
  readonly ours: Uint8Array;
  /** Their content. */
  readonly theirs: Uint8Array;
  /** Length of conflict markers. */
  readonly markerSize: number;
}

/**
 * Merges contents; not `clean` means that the result holds conflicts.
 *
 * @category Diffs and merges
 */
export type MergeDriver = (input: MergeDriverInput) => { data: Uint8Array; clean: boolean };

/**
 * The attributes that control how a path is merged.
 *
 * @category Diffs and merges
 */
export interface MergeAttributes {
  /** The `merge` attribute. Default `"text"`. */
  driver?: "text" | "binary" | "union" | MergeDriver;
  /** The `conflict-marker-size` attribute. Default 7. */
  markerSize?: number;
}

/** The choices that the built-in drivers follow. */
interface Policy {
  /** The rules for comparing lines and marking conflicts. */
  readonly lines: MergeFileOptions;
  /** The winner of a conflict. `base` can only win a whole file, and `union` only lines. */
  readonly preferred: "base" | "ours" | "theirs" | "union" | undefined;
}

/** Merges contents as a value of the `merge` attribute says. An undecided file stays as we have it. */
export function mergeContents(
  input: MergeDriverInput,
  driver: MergeAttributes["driver"],
  policy: Policy,
): ReturnType<MergeDriver> & { isUndecided?: boolean } {
  if (typeof driver === "function") return driver(input);

  const { base, ours, theirs, markerSize } = input;
  const hasLines = driver !== "binary" && ![base, ours, theirs].some((data) => looksBinary(data));
  const preferred = hasLines && driver === "union" ? driver : policy.preferred;
  if (hasLines) {
    const favor = preferred === "base" ? undefined : preferred;
    const rules = { ...policy.lines, algorithm: "histogram", favor, markerSize } as const;
    const { data, conflicts } = mergeWithByteLabels(base, ours, theirs, rules);
    return { data, clean: conflicts === 0 };
  }

  const isUndecided = preferred === undefined || preferred === "union";
  return { data: isUndecided ? ours : input[preferred], clean: !isUndecided, isUndecided };
}
