/**
 * Merging one file's contents the way its attributes say: by lines, not at all, by keeping both
 * sides, or by a driver.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { looksBinary } from "./diff_format.ts";
import { mergeFile, type MergeFileOptions } from "./merge_file.ts";

/** The input of a merge driver. */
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

/** Merges contents; not `clean` means that the result holds conflicts. */
export type MergeDriver = (input: MergeDriverInput) => { data: Uint8Array; clean: boolean };

/** The attributes that control how a path is merged. */
export interface MergeAttributes {
  /** The `merge` attribute. Default `text`. */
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
  /** Called when a whole file has no winner, and stays as we have it. */
  onUndecided(): void;
}

function byWholeFile({ preferred = "union", onUndecided }: Policy): MergeDriver {
  if (preferred !== "union") return (input) => ({ data: input[preferred], clean: true });
  return ({ ours }) => {
    onUndecided();
    return { data: ours, clean: false };
  };
}

function byLines({ lines, preferred }: Policy, fallback: MergeDriver): MergeDriver {
  const favor = preferred === "base" ? undefined : preferred;
  return (input) => {
    const { base, ours, theirs, markerSize } = input;
    if ([base, ours, theirs].some((data) => looksBinary(data))) return fallback(input);

    const { data, conflicts } = mergeFile(base, ours, theirs, {
      ...lines,
      algorithm: "histogram",
      favor,
      markerSize,
    });
    return { data, clean: conflicts === 0 };
  };
}

/** Returns the function that a value of the `merge` attribute stands for. */
export function contentMerger(driver: MergeAttributes["driver"], policy: Policy): MergeDriver {
  if (typeof driver === "function") return driver;

  const whole = byWholeFile(policy);
  if (driver === "binary") return whole;
  return byLines(driver === "union" ? { ...policy, preferred: driver } : policy, whole);
}
