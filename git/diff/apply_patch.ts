/**
 * Patches in the formats of git-diff(1): parsing and reversing them, and their binary changes.
 *
 * @module
 */
import { type ByteString, splitLines } from "../_bytes.ts";
import { applyDelta } from "../objects/delta.ts";
import { MAX_BINARY_BYTES } from "./_binary_patch.ts";
import { parseSections } from "./_patch_parser.ts";

/**
 * A group of changed lines.
 *
 * @category Diffs and merges
 */
export interface PatchHunk {
  /** First line before, from 1 (0 for none). */
  readonly oldStart: number;
  /** How many lines before. */
  readonly oldCount: number;
  /** First line after. */
  readonly newStart: number;
  /** How many lines after. */
  readonly newCount: number;
  /** Lines with their sign in front, without line feeds. */
  readonly lines: readonly ByteString[];
  /** The last line before has no line feed. */
  readonly oldNoEnd: boolean;
  /** The last line after has no line feed. */
  readonly newNoEnd: boolean;
  /** The rest of its header after the second `@@`, such as the name of a function. */
  readonly section?: ByteString;
  /** Line of the patch at which it starts. */
  readonly line: number;
}

/**
 * A binary change.
 *
 * @category Diffs and merges
 */
export interface BinaryHunk {
  /** The content itself, or a delta against what is there. */
  readonly kind: "literal" | "delta";
  /** The content or the delta, decompressed. */
  readonly data: Uint8Array;
}

/**
 * The changes that a patch makes to one file.
 *
 * @category Diffs and merges
 */
export interface FilePatch {
  /** Path before; `undefined` for a new file. */
  oldName: ByteString | undefined;
  /** Path after; `undefined` for a deleted file. */
  newName: ByteString | undefined;
  /** The old mode, if the patch states it. */
  oldMode: number | undefined;
  /** The new mode, if the patch states it. */
  newMode: number | undefined;
  /** The file is created. */
  isNew: boolean;
  /** The file is removed. */
  isDelete: boolean;
  /** The file is moved. */
  isRename: boolean;
  /** The file is copied. */
  isCopy: boolean;
  /** Similarity in percent. */
  score: number;
  /** Id of the blob before, possibly abbreviated; empty if the patch omits it. */
  oldId: ByteString;
  /** Id of the blob after. */
  newId: ByteString;
  /** A binary change; `unknown` when its content is not in the patch. */
  binary: { forward: BinaryHunk; reverse: BinaryHunk | undefined } | "unknown" | undefined;
  /** Changes of lines. */
  hunks: PatchHunk[];
  /** Line of the patch at which it starts. */
  line: number;
}

/**
 * How names in a patch become paths.
 *
 * @category Diffs and merges
 */
export interface ParseOptions {
  /** How many leading parts of a path are dropped. Default 1, or 0 for names without a directory. */
  strip?: number | undefined;
}

/**
 * Parses all patches in a text. Throws `GitError` ("invalid").
 *
 * @see {@linkcode applyHunks} for an example.
 *
 * @category Diffs and merges
 */
export function parsePatches(text: ByteString, options: ParseOptions = {}): FilePatch[] {
  return parseSections(text, options.strip);
}

/** Returns a copy in which `oldX` and `newX` have traded places, for each given `X`. */
function mirrored<
  Field extends string,
  T extends { [Key in `${"old" | "new"}${Field}`]?: unknown },
>(
  value: T,
  fields: readonly Field[],
): T {
  const traded = fields.flatMap((field) => [
    [`old${field}`, value[`new${field}`]],
    [`new${field}`, value[`old${field}`]],
  ]);
  return { ...value, ...Object.fromEntries(traded) };
}

function reverseBinary(binary: FilePatch["binary"]): FilePatch["binary"] {
  if (typeof binary !== "object") return binary;
  return binary.reverse ? { forward: binary.reverse, reverse: binary.forward } : "unknown";
}

/** The same change, backwards. */
export function reversePatch(patch: FilePatch): FilePatch {
  const flip = (line: ByteString) => line.replace(/^[-+]/, (sign) => sign === "-" ? "+" : "-");
  const hunks = patch.hunks.map((hunk) => ({
    ...mirrored(hunk, ["Count", "NoEnd", "Start"]),
    lines: reorder(hunk.lines.map(flip)),
  }));

  // A mode that does not change is stated only as the old one.
  const { isNew, isDelete, newMode = isNew || isDelete ? undefined : patch.oldMode } = patch;
  const binary = reverseBinary(patch.binary);
  return mirrored({ ...patch, binary, hunks, newMode, isNew: isDelete, isDelete: isNew }, [
    "Id",
    "Mode",
    "Name",
  ]);
}

/** Removed lines come before added ones within each run of changes. */
function reorder(lines: readonly ByteString[]): ByteString[] {
  const out: ByteString[] = [];
  let added: ByteString[] = [];
  for (const line of lines) {
    if (line.startsWith("+")) added.push(line);
    else if (line.startsWith("-")) out.push(line);
    else {
      out.push(...added, line);
      added = [];
    }
  }
  return [...out, ...added];
}

/** Applies a binary change. Throws `GitError` ("corrupt"). */
export function patchedBytes(data: Uint8Array, hunk: BinaryHunk): Uint8Array {
  return hunk.kind === "literal" ? hunk.data : applyDelta(data, hunk.data, MAX_BINARY_BYTES);
}

/** A patch whose hunk headers count the lines that follow them, as an edited one needs. */
export function recountHunks(text: ByteString): ByteString {
  const lines = splitLines(text);
  let before = 0, after = 0;
  // A hunk that runs into anything but another hunk or file keeps its numbers.
  let endsCleanly = true;
  for (let at = lines.length - 1; at >= 0; at--) {
    const line = lines[at]!;
    if (/^[ \n-]/.test(line)) before++;
    if (/^[ \n+]/.test(line)) after++;
    if (/^[ \n+\\-]/.test(line)) continue;
    if (endsCleanly) {
      lines[at] = line.replace(/^@@ -(\d+)\S* \+(\d+)\S*/, `@@ -$1,${before} +$2,${after}`);
    }
    endsCleanly = /^(@@|diff) /.test(line);
    before = after = 0;
  }
  return lines.join("");
}
