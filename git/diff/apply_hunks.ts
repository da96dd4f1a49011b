/**
 * Applies the hunks of a patch to a file, by the rules of git-apply(1).
 *
 * Each hunk is looked for in the file as it was, nearest to where it is expected. The file is
 * rewritten once, when all hunks have their place.
 *
 * @module
 */
import { type ByteString, fromByteString, splitLines, toByteString } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import type { PatchHunk } from "./apply_patch.ts";
import { withoutIgnoredSpace } from "./line_diff.ts";

/**
 * Options of {@linkcode applyHunks}.
 *
 * @category Diffs and merges
 */
export interface ApplyOptions {
  /** The minimum number of context lines that must match (`-C`). Default all. */
  context?: number;
  /** White space does not count in context. @default {false} */
  ignoreSpace?: boolean;
  /** Hunks without context may sit anywhere (`--unidiff-zero`). @default {false} */
  unidiffZero?: boolean;
  /** A hunk from the start or end of a file applies only there, like `git apply`. Default false. */
  anchored?: boolean;
  /**
   * Skips the hunks that do not apply, and adds them to this array (`--reject`).
   *
   * @default {such a hunk throws a `PatchConflict`}
   */
  rejected?: PatchHunk[];
  /** Called when a hunk applies at a different line than its header states. @default {none} */
  offset?: (hunk: PatchHunk, found: number, by: number) => void;
}

/**
 * The error for a hunk that does not apply. Its code is "conflict".
 *
 * @see {@linkcode applyHunks} for an example.
 *
 * @category Diffs and merges
 */
export class PatchConflict extends GitError {
  /** Where the hunk should have applied. */
  readonly line: number;
  /** The hunk. */
  readonly hunk: PatchHunk;

  /** Makes the error for a hunk and its expected line. */
  constructor(line: number, hunk: PatchHunk) {
    super("conflict", `The hunk for line ${line} does not match the file`);
    this.line = line;
    this.hunk = hunk;
  }
}

/** A line of a hunk, with its line feed if it has one. */
interface HunkLine {
  readonly sign: string;
  readonly text: ByteString;
}

/** A way to apply a hunk: all of its lines, or those that remain with less context. */
interface Attempt {
  readonly lines: readonly HunkLine[];
  /** How many lines of context were dropped from its top. */
  readonly dropped: number;
  readonly atStart: boolean;
  readonly atEnd: boolean;
}

/**
 * Applies the hunks of a patch to content. Throws {@linkcode PatchConflict}.
 *
 * @example
 * ```ts
 * import {
 *   applyHunks,
 *   fromByteString,
 *   parsePatches,
 *   PatchConflict,
 *   toByteString,
 * } from "@groundwork/std/git/plumbing";
 * import { assertEquals, assertThrows } from "@std/assert";
 *
 * const [patch] = parsePatches("--- a/a.txt\n+++ b/a.txt\n@@ -1 +1 @@\n-one\n+two\n");
 * assertEquals(toByteString(applyHunks(fromByteString("one\n"), patch!.hunks)), "two\n");
 * assertThrows(() => applyHunks(fromByteString("three\n"), patch!.hunks), PatchConflict);
 * ```
 *
 * @category Diffs and merges
 */
export function applyHunks(
  data: Uint8Array,
  hunks: readonly PatchHunk[],
  options: ApplyOptions = {},
): Uint8Array {
  const file = new PatchedFile(splitLines(toByteString(data)), options.ignoreSpace === true);
  // Where one hunk is found off its place, the next is likely off by as much.
  let drift = 0;
  let growth = 0;

  for (const hunk of hunks) {
    const stated = hunk.oldCount === 0 ? hunk.oldStart : hunk.oldStart - 1;
    const top = file.place(attemptsFor(hunk, options), stated + drift);
    if (top === undefined) {
      if (options.rejected === undefined) throw new PatchConflict(hunk.oldStart, hunk);
      options.rejected.push(hunk);
      continue;
    }

    drift = top - stated;
    if (drift !== 0) options.offset?.(hunk, top + growth + 1, drift);
    growth += hunk.newCount - hunk.oldCount;
  }
  return fromByteString(file.text());
}

/** The ways to apply a hunk, the strictest first. */
function* attemptsFor(hunk: PatchHunk, options: ApplyOptions): Generator<Attempt> {
  const lastOld = hunk.oldNoEnd ? hunk.lines.findLastIndex((line) => line[0] !== "+") : -1;
  const lastNew = hunk.newNoEnd ? hunk.lines.findLastIndex((line) => line[0] !== "-") : -1;
  const lines = hunk.lines.map((line, i) => ({
    sign: line[0]!,
    text: line.slice(1) + (i === lastOld || i === lastNew ? "" : "\n"),
  }));
  const isChange = ({ sign }: HunkLine) => sign !== " ";
  const first = Math.max(0, lines.findIndex(isChange));
  const last = lines.findLastIndex(isChange);
  const distances = lines.map((_, at) => Math.max(0, first - at, at - last));
  const within = (radius: number): Attempt => ({
    lines: lines.filter((_, at) => distances[at]! <= radius),
    dropped: Math.max(0, first - radius),
    atStart: false,
    atEnd: false,
  });

  // Only the edge of the file can have cut a hunk's context short.
  const edges = { atStart: hunk.oldStart <= 1, atEnd: last === lines.length - 1 };
  yield { ...within(Infinity), ...options.anchored && !options.unidiffZero ? edges : {} };

  const radii = [...new Set([0, ...distances])].filter((radius) =>
    radius >= (options.context ?? Infinity)
  );
  if (radii.length < 2) return;
  for (const radius of radii.sort((a, b) => b - a)) yield within(radius);
}

/** The lines of a file, and what the hunks so far do to them. */
class PatchedFile {
  readonly #lines: readonly ByteString[];
  readonly #keyOf: (line: ByteString) => ByteString;
  /** The lines as they are compared; `undefined` for those that are removed. */
  readonly #keys: (ByteString | undefined)[];
  /** The added text, by the line that it comes before. */
  readonly #added = new Map<number, ByteString>();

  constructor(lines: readonly ByteString[], ignoreSpace: boolean) {
    this.#lines = lines;
    this.#keyOf = (line) => withoutIgnoredSpace(line, { ignoreSpaceChange: ignoreSpace });
    this.#keys = lines.map(this.#keyOf);
  }

  /** Applies the first attempt that fits, and returns the line at which the whole hunk starts. */
  place(attempts: Iterable<Attempt>, expected: number): number | undefined {
    for (const attempt of attempts) {
      const start = this.#find(attempt, expected + attempt.dropped);
      if (start === undefined) continue;

      let at = start;
      for (const { sign, text } of attempt.lines) {
        if (sign === "+") this.#added.set(at, (this.#added.get(at) ?? "") + text);
        else if (sign === "-") this.#keys[at++] = undefined;
        else at++;
      }
      return start - attempt.dropped;
    }
    return undefined;
  }

  text(): ByteString {
    const parts = this.#lines.map((line, i) =>
      (this.#added.get(i) ?? "") + (this.#keys[i] === undefined ? "" : line)
    );
    return parts.join("") + (this.#added.get(this.#lines.length) ?? "");
  }

  #find({ lines, atStart, atEnd }: Attempt, expected: number): number | undefined {
    const wanted = lines.filter(({ sign }) => sign !== "+").map(({ text }) => this.#keyOf(text));
    const last = this.#keys.length - wanted.length;
    const lowest = atEnd ? Math.max(0, last) : 0;
    const highest = atStart ? Math.min(0, last) : last;
    // Lines between which another hunk has added text are no longer next to each other.
    const fits = (start: number) =>
      start >= lowest && start <= highest &&
      wanted.every((key, i) =>
        key === this.#keys[start + i] && (i === 0 || !this.#added.has(start + i))
      );

    const nearest = Math.max(lowest, Math.min(highest, expected));
    for (let distance = 0; distance <= highest - lowest; distance++) {
      if (fits(nearest + distance)) return nearest + distance;
      if (fits(nearest - distance)) return nearest - distance;
    }
    return undefined;
  }
}
