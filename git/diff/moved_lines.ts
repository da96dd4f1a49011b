/**
 * Finds the lines of a patch that were moved, for the modes of `--color-moved` in git-diff(1).
 *
 * @module
 */
import { type ByteString, trimSpaceStart } from "../_bytes.ts";
import { type LineDiffOptions, withoutIgnoredSpace } from "./line_diff.ts";

/**
 * How lines that moved are shown.
 *
 * @category Diffs and merges
 */
export interface MovedOptions {
  /** `plain` marks every moved line, and the other modes only blocks with enough text. */
  mode: "plain" | "blocks" | "zebra" | "dimmed-zebra";
  /** The rule for comparing lines. */
  whitespace: LineDiffOptions;
  /** Blocks whose indentation changed as a whole count too. */
  indentation: boolean;
}

/** A piece of a patch: an added line, a removed line, or anything else. */
export interface PatchPiece {
  readonly kind: "new" | "old" | "other";
  readonly text: ByteString;
}

/** Which of the four colours of moved lines a line gets. */
export interface MovedStyle {
  readonly alternate: boolean;
  readonly dimmed: boolean;
}

/** An added or removed line, as it is compared. */
interface Line {
  readonly kind: "new" | "old";
  readonly key: ByteString;
  /** Columns of indentation, if those are compared apart from the key and the line has text. */
  readonly indentation: number | undefined;
}

/** Pieces from `start` up to `end`. */
interface Block {
  readonly start: number;
  readonly end: number;
}

/** The manual's least number of letters and digits in a block. */
const MIN_ALPHANUMERICS = 20;
/** How many equal lines are tried as the origin of a block. */
const MAX_ORIGINS = 100;
const TAB_COLUMNS = 8;

/** Returns the styles of the lines that moved, by their places among the pieces. */
export function findMovedLines(
  pieces: readonly PatchPiece[],
  options: MovedOptions,
): Map<number, MovedStyle> {
  const lines = pieces.map((piece) => lineOf(piece, options));
  const blocks = findBlocks(lines).filter((block) =>
    options.mode === "plain" || countAlphanumerics(pieces, block) >= MIN_ALPHANUMERICS
  );
  const touches = (first: Block | undefined, second: Block | undefined) =>
    first !== undefined && first.end === second?.start &&
    pieces[first.start]!.kind === pieces[second.start]!.kind;

  const styles = new Map<number, MovedStyle>();
  let alternate = false;
  for (const [index, block] of blocks.entries()) {
    const hasUpperNeighbour = touches(blocks[index - 1], block);
    const hasLowerNeighbour = touches(block, blocks[index + 1]);
    alternate = options.mode.endsWith("zebra") && hasUpperNeighbour && !alternate;

    for (let i = block.start; i < block.end; i++) {
      const isBorder = (i === block.start && hasUpperNeighbour) ||
        (i === block.end - 1 && hasLowerNeighbour);
      styles.set(i, { alternate, dimmed: options.mode === "dimmed-zebra" && !isBorder });
    }
  }
  return styles;
}

function lineOf({ kind, text }: PatchPiece, options: MovedOptions): Line | undefined {
  if (kind === "other") return undefined;
  if (!options.indentation) {
    return {
      kind,
      key: withoutIgnoredSpace(`${text}\n`, options.whitespace),
      indentation: undefined,
    };
  }

  const key = trimSpaceStart(text);
  let columns = 0;
  for (const space of text.slice(0, text.length - key.length)) {
    columns += space === "\t" ? TAB_COLUMNS - columns % TAB_COLUMNS : 1;
  }
  return { kind, key, indentation: key === "" ? undefined : columns };
}

/** From the top, takes the longest run of lines that the other side of the patch has too. */
function findBlocks(lines: readonly (Line | undefined)[]): Block[] {
  const places = { old: new Map<ByteString, number[]>(), new: new Map<ByteString, number[]>() };
  for (const [i, line] of lines.entries()) {
    if (line === undefined) continue;
    const equals = places[line.kind].get(line.key);
    if (equals === undefined) places[line.kind].set(line.key, [i]);
    else if (equals.length < MAX_ORIGINS) equals.push(i);
  }

  const blocks: Block[] = [];
  for (let start = 0; start < lines.length;) {
    const line = lines[start];
    const origins = line && places[line.kind === "new" ? "old" : "new"].get(line.key);
    const length = Math.max(0, ...(origins ?? []).map((origin) => runLength(lines, start, origin)));
    if (length > 0) blocks.push({ start, end: start + length });
    start += Math.max(1, length);
  }
  return blocks;
}

/** How many lines from `start` and from `origin` are equal, with one change of indentation. */
function runLength(lines: readonly (Line | undefined)[], start: number, origin: number): number {
  let shift: number | undefined;
  for (let length = 0;; length++) {
    const here = lines[start + length];
    const there = lines[origin + length];
    if (here?.kind !== lines[start]!.kind || there?.kind !== lines[origin]!.kind) return length;
    if (here.key !== there.key) return length;
    if (here.indentation === undefined) continue;

    const difference = here.indentation - there.indentation!;
    if (difference !== (shift ??= difference)) return length;
  }
}

function countAlphanumerics(pieces: readonly PatchPiece[], { start, end }: Block): number {
  return pieces.slice(start, end)
    .reduce((count, { text }) => count + text.replace(/[^A-Za-z0-9]+/g, "").length, 0);
}
