/**
 * Three-way merge of a file's lines, after Khanna, Kunal and Pierce, "A Formal Investigation of
 * Diff3" (2007). The markers are those of git-merge(1), "How conflicts are presented".
 *
 * Both sides are compared with the base. The lines that neither side changed divide the three
 * texts into chunks, and a chunk that both sides changed, each in its own way, is a conflict. So is
 * a change whose place in the other side is in doubt.
 *
 * @module
 */
import { concat } from "@std/bytes";
import { checkOptions, checkValue, oneOf, type OptionRules } from "../../_internal/options.ts";
import { encodeText, equalBytes, fromByteString, toByteString } from "../_bytes.ts";
import { widenDoubtfulChanges } from "./_merge_doubts.ts";
import { looksBinary } from "./diff_format.ts";
import {
  compareLines,
  LINE_DIFF_RULES,
  type LineChange,
  type LineDiffOptions,
  USAGE_POLICY,
} from "./line_diff.ts";
import { bytesOfLines, Lines } from "./lines.ts";

/**
 * Options of {@linkcode mergeFile}.
 *
 * @category Diffs and merges
 */
export interface MergeFileOptions extends LineDiffOptions {
  /** The labels that follow the conflict markers, which are written as UTF-8. @default {none} */
  labels?: { ours?: string; base?: string; theirs?: string };
  /**
   * Whether a file with a NUL in its first 8,000 bytes is binary, and is taken whole. If both sides
   * have changed it, each in its own way, the result is `ours` with one conflict, unless `favor`
   * names a side.
   *
   * @default {true}
   */
  detectBinary?: boolean;
  /** The style of conflict markers. @default {"merge"} */
  style?: "merge" | "diff3" | "zdiff3";
  /** Resolve conflicts by taking one side or both. @default {conflicts are marked} */
  favor?: "ours" | "theirs" | "union" | undefined;
  /** Marker length. Default 7. */
  markerSize?: number;
  /**
   * The agreement between the sides that is kept out of conflicts. With `none`, even the same
   * change on both sides conflicts; with `changes` it does not. `lines`, the default, also takes
   * shared lines out of a conflict, if they are at its ends or more than three in a row. `text`
   * leaves such a row in if it has no letter or digit.
   *
   * @default {"lines"}
   */
  agreement?: "none" | "changes" | "lines" | "text";
}

/**
 * The result of merging a file.
 *
 * @category Diffs and merges
 */
export interface MergeFileResult {
  /** The merged text, with markers where it conflicts. */
  data: Uint8Array;
  /** How many conflicts there are. */
  conflicts: number;
}

type Version = "base" | "ours" | "theirs";
type Labels = NonNullable<MergeFileOptions["labels"]>;
type Texts = Readonly<Record<Version, Lines>>;

/** Lines from `start` up to `end`. */
interface Range {
  readonly start: number;
  readonly end: number;
}

/** Corresponding lines of the three texts, and whose lines the result gets. */
interface Chunk extends Readonly<Record<Version, Range>> {
  readonly winner: "ours" | "theirs" | "conflict";
}

/** Length of conflict markers unless an option or an attribute says otherwise. */
export const DEFAULT_MARKER_SIZE = 7;
/** Two conflicts this close are shown as one, which takes no more lines than the markers would. */
const MAX_LINES_INSIDE = 3;
const RULES: OptionRules<MergeFileOptions> = {
  ...LINE_DIFF_RULES,
  labels: "object",
  detectBinary: "boolean",
  style: oneOf("merge", "diff3", "zdiff3"),
  favor: oneOf("ours", "theirs", "union"),
  markerSize: "number",
  agreement: oneOf("none", "changes", "lines", "text"),
};
const LABEL_RULES = { ours: "string", base: "string", theirs: "string" } as const;
const LINE_FEED = 10;
const CARRIAGE_RETURN = 13;

/**
 * Merges `ours` and `theirs`, which both come from `base`.
 *
 * A binary file is not merged by lines: if both sides have changed it, the result is one conflict.
 *
 * @throws {GitError} With the code `usage` if a version is not bytes, or an option is unknown or wrong.
 *
 * @example
 * ```ts
 * import { fromByteString, mergeFile, toByteString } from "@groundwork/std/git";
 * import { assertEquals } from "@std/assert";
 *
 * const [base, ours, theirs] = ["1\n2\n3\n", "one\n2\n3\n", "1\n2\nthree\n"].map(fromByteString);
 * const { data, conflicts } = mergeFile(base!, ours!, theirs!);
 * assertEquals([toByteString(data), conflicts], ["one\n2\nthree\n", 0]);
 * ```
 *
 * @category Diffs and merges
 */
export function mergeFile(
  base: Uint8Array,
  ours: Uint8Array,
  theirs: Uint8Array,
  options: MergeFileOptions = {},
): MergeFileResult {
  for (const [name, data] of Object.entries({ base, ours, theirs })) {
    checkValue("mergeFile()", name, data, "bytes", USAGE_POLICY);
  }
  options = checkOptions("mergeFile()", options, RULES, USAGE_POLICY);
  const rules = { ...options, detectBinary: options.detectBinary ?? true };
  return mergeWithByteLabels(base, ours, theirs, { ...rules, labels: encodeLabels(options) });
}

/** {@linkcode mergeFile} for labels that are byte strings, such as the names of refs and paths. Its callers have their own test for binary files. */
export function mergeWithByteLabels(
  base: Uint8Array,
  ours: Uint8Array,
  theirs: Uint8Array,
  options: MergeFileOptions,
): MergeFileResult {
  const isBinary = options.detectBinary && [base, ours, theirs].some(looksBinary);
  if (isBinary) return mergeWhole(base, ours, theirs, options);

  const texts = { base: new Lines(base), ours: new Lines(ours), theirs: new Lines(theirs) };
  const { agreement = "lines" } = options;
  // Indentation differs between the sides, and could put the same change at two places.
  const rules = { ...options, agreement, indentHeuristic: false };

  const sideOf = (lines: Lines) => ({
    lines,
    changes: compareLines(texts.base, lines, { ...rules, traces: true }),
  });
  const sides = [sideOf(texts.ours), sideOf(texts.theirs)] as const;
  const [ourChanges, theirChanges] = widenDoubtfulChanges(texts.base, sides, rules);
  if (ourChanges.length === 0 && theirChanges.length > 0) return { data: theirs, conflicts: 0 };

  const coarse = changedChunks(ourChanges, theirChanges);
  const chunks = agreement === "none" ? coarse : redraw(coarse, texts, rules);

  const conflicts = options.favor ? 0 : chunks.filter(({ winner }) => winner === "conflict").length;
  return { data: render(chunks, texts, options), conflicts };
}

/** Merges a file that has no lines. */
function mergeWhole(
  base: Uint8Array,
  ours: Uint8Array,
  theirs: Uint8Array,
  { favor }: MergeFileOptions,
): MergeFileResult {
  if (equalBytes(base, theirs) || equalBytes(ours, theirs)) return { data: ours, conflicts: 0 };
  if (equalBytes(base, ours) || favor === "theirs") return { data: theirs, conflicts: 0 };
  return { data: ours, conflicts: favor === "ours" ? 0 : 1 };
}

function encodeLabels({ labels = {} }: MergeFileOptions): Labels {
  const checked = checkOptions("the labels of mergeFile()", labels, LABEL_RULES, USAGE_POLICY);
  return Object.fromEntries(
    Object.entries(checked).map(([version, label]) => [version, label && encodeText(label)]),
  );
}

/** One side's changes, read from the top. */
class ChangeCursor {
  readonly #changes: readonly LineChange[];
  /** How many changes have been taken. */
  taken = 0;
  /** What they add to a line number of the base to give that of the side. */
  shift = 0;

  constructor(changes: readonly LineChange[]) {
    this.#changes = changes;
  }

  /** The line of the base at which the next change starts. */
  get nextStart(): number {
    return this.#changes[this.taken]?.oldStart ?? Infinity;
  }

  /** Takes the next change, and returns the line of the base at which it ends. */
  take(): number {
    const { oldStart, oldCount, newCount } = this.#changes[this.taken++]!;
    this.shift += newCount - oldCount;
    return oldStart + oldCount;
  }
}

/** Gathers changes into chunks. Changes that overlap or touch are in the same chunk. */
function changedChunks(
  ourChanges: readonly LineChange[],
  theirChanges: readonly LineChange[],
): Chunk[] {
  const ours = new ChangeCursor(ourChanges);
  const theirs = new ChangeCursor(theirChanges);
  const earlier = () => ours.nextStart <= theirs.nextStart ? ours : theirs;
  const chunks: Chunk[] = [];

  while (earlier().nextStart !== Infinity) {
    const start = earlier().nextStart;
    const ourStart = start + ours.shift;
    const theirStart = start + theirs.shift;
    const takenBefore = { ours: ours.taken, theirs: theirs.taken };

    let end = start;
    while (earlier().nextStart <= end) end = Math.max(end, earlier().take());

    let winner: Chunk["winner"] = "conflict";
    if (theirs.taken === takenBefore.theirs) winner = "ours";
    else if (ours.taken === takenBefore.ours) winner = "theirs";
    chunks.push({
      winner,
      base: { start, end },
      ours: { start: ourStart, end: end + ours.shift },
      theirs: { start: theirStart, end: end + theirs.shift },
    });
  }
  return chunks;
}

function bytesOf(lines: Lines, { start, end }: Range): Uint8Array {
  return bytesOfLines(lines, start, end);
}

/** A stretch of the result that needs a decision, and the chunk that it lies in. */
interface Spot extends Chunk {
  readonly source: Chunk;
}

/** Lists the places in a conflict at which the sides differ from each other. */
function disagreements(source: Chunk, texts: Texts, options: MergeFileOptions): Spot[] {
  const linesOf = (side: Version) => new Lines(bytesOf(texts[side], source[side]));
  const within = ({ start }: Range, offset: number, count: number) => ({
    start: start + offset,
    end: start + offset + count,
  });

  return compareLines(linesOf("ours"), linesOf("theirs"), options).map((change) => ({
    ...source,
    source,
    ours: within(source.ours, change.oldStart, change.oldCount),
    theirs: within(source.theirs, change.newStart, change.newCount),
  }));
}

/** The way in which a style puts markers around disagreements. */
interface Framing {
  /** Whether two neighbors get markers of their own. */
  separates(above: Spot, below: Spot): boolean;
  /** Returns the conflict that is shown for the spots from `first` to `last`. */
  frame(first: Spot, last: Spot): Chunk;
}

/** The base's lines cannot be divided, so a style that shows them has one frame for each chunk. */
const WHOLE_CHUNKS: Framing = {
  separates: (above, below) => above.source !== below.source,
  frame: ({ source }) => source,
};

/** Frames that end at a run of shared lines which is long enough, and has a match of `substance`. */
function framesAtGaps(ours: Lines, substance: RegExp | undefined): Framing {
  return {
    separates: ({ ours: { end: start } }, { ours: { start: end } }) =>
      end - start > MAX_LINES_INSIDE &&
      (substance?.test(toByteString(bytesOf(ours, { start, end }))) ?? true),
    frame: spanning,
  };
}

function framingOf({ style = "merge", agreement }: MergeFileOptions, ours: Lines): Framing {
  const byStyle = {
    diff3: WHOLE_CHUNKS,
    merge: framesAtGaps(ours, agreement === "text" ? /[A-Za-z0-9]/ : undefined),
    zdiff3: { ...WHOLE_CHUNKS, frame: spanning },
  };
  return agreement === "changes" ? WHOLE_CHUNKS : byStyle[style];
}

function spanning(first: Chunk, last: Chunk): Chunk {
  const range = (version: Version) => ({ start: first[version].start, end: last[version].end });
  return { winner: "conflict", base: range("base"), ours: range("ours"), theirs: range("theirs") };
}

/** Draws the borders of conflicts anew, around the places where the sides really disagree. */
function redraw(chunks: readonly Chunk[], texts: Texts, options: MergeFileOptions): Chunk[] {
  const spots = chunks.flatMap((source): Spot[] => {
    const found = source.winner === "conflict" ? disagreements(source, texts, options) : [];
    const winner = source.winner === "theirs" ? "theirs" : "ours";
    return found.length > 0 ? found : [{ ...source, source, winner }];
  });

  const { separates, frame } = framingOf(options, texts.ours);
  const isOpen = (at: number) => spots[at]?.winner === "conflict";
  const borders = [...spots.keys()].filter((at) =>
    !isOpen(at - 1) || !isOpen(at) || separates(spots[at - 1]!, spots[at]!)
  );

  return borders.map((start, at) => {
    const end = borders[at + 1] ?? spots.length;
    return isOpen(start) ? frame(spots[start]!, spots[end - 1]!) : spots[start]!;
  });
}

/** Joins what the chunks become with the stable lines around them, as we spell those. */
function render(chunks: readonly Chunk[], texts: Texts, options: MergeFileOptions): Uint8Array {
  const stableAbove = (at: number) =>
    bytesOf(texts.ours, {
      start: chunks[at - 1]?.ours.end ?? 0,
      end: chunks[at]?.ours.start ?? texts.ours.count,
    });
  const pieces = chunks.flatMap((
    chunk,
    at,
  ) => [stableAbove(at), ...piecesOf(chunk, texts, options)]);
  return concat([...pieces, stableAbove(chunks.length)]);
}

/** A version's lines, or a marker with the label of a version. */
type Part = Version | readonly [sign: string, label?: Version];

const WITH_BASE: readonly Part[] = [["<", "ours"], "ours", ["|", "base"], "base", ["="], "theirs", [
  ">",
  "theirs",
]];
/** The parts that a chunk becomes, by its winner or else by the style. */
const LAYOUTS = {
  diff3: WITH_BASE,
  merge: [["<", "ours"], "ours", ["="], "theirs", [">", "theirs"]],
  ours: ["ours"],
  theirs: ["theirs"],
  union: ["ours", "theirs"],
  zdiff3: WITH_BASE,
} as const;

function piecesOf(chunk: Chunk, texts: Texts, options: MergeFileOptions): Uint8Array[] {
  const { favor, labels, style = "merge", markerSize = 0 } = options;
  const layout: readonly Part[] =
    LAYOUTS[chunk.winner === "conflict" ? favor ?? style : chunk.winner];
  const lineEnd = fromByteString(lineEndAt(chunk, texts));

  return layout.flatMap((part, at) => {
    if (typeof part === "string") {
      const data = bytesOf(texts[part], chunk[part]);
      const runsIntoNext = at + 1 < layout.length && (data.at(-1) ?? LINE_FEED) !== LINE_FEED;
      return runsIntoNext ? [data, lineEnd] : [data];
    }

    const [sign, version] = part;
    const marker = sign.repeat(markerSize > 0 ? markerSize : DEFAULT_MARKER_SIZE);
    const label = version && labels?.[version];
    return [fromByteString(label === undefined ? marker : `${marker} ${label}`), lineEnd];
  });
}

/** CRLF if each text that has a whole line ends its lines so where the chunk starts. */
function lineEndAt(chunk: Chunk, texts: Texts): string {
  const votes: boolean[] = [];
  for (const version of ["base", "ours", "theirs"] as const) {
    const { data, starts, count } = texts[version];
    const end = starts[Math.min(count, Math.max(1, chunk[version].start))]!;
    if (data[end - 1] === LINE_FEED) votes.push(data[end - 2] === CARRIAGE_RETURN);
  }
  return votes.length > 0 && !votes.includes(false) ? "\r\n" : "\n";
}
