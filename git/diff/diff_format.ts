/**
 * Diff output: patches, statistics, raw and name lists, in the formats of git-diff(1).
 *
 * @module
 */
import { type ByteString, ByteWriter, equalBytes, joinLines, toByteString } from "../_bytes.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import type { ObjectStore } from "../objects/object_store.ts";
import { bigFileThreshold } from "../objects/object_stream.ts";
import { isFileMode, isGitlinkMode } from "../objects/objects.ts";
import { PosixRegex } from "../posix_regex.ts";
import { quotePath } from "../text/quote.ts";
import type { MovedOptions } from "./moved_lines.ts";
import { directoryShares, renameText, statTable } from "./_stat_layout.ts";
import { headingsAbove, type Hunk, type HunkOptions, hunkRanges, makeHunks } from "./hunks.ts";
import { compareLines, type LineChange, type LineDiffOptions } from "./line_diff.ts";
import { Lines } from "./lines.ts";
import {
  type DiffColors,
  type LineKind,
  markWords,
  PatchPainter,
  type WhitespaceHighlight,
  type WordDiffStyle,
} from "./patch_painter.ts";
import { changedBytes } from "./similarity.ts";
import {
  bigContent,
  contentSize,
  type DiffFile,
  type DiffPair,
  fileContent,
  FULL_SCORE,
  idOf,
  makePair,
} from "./tree_diff.ts";
import { grownBlankTail, type WhitespaceRule } from "./whitespace.ts";
import { diffWords } from "./word_diff.ts";
import { formatBlock } from "./_binary_patch.ts";
import { halvesOf } from "./break_rewrites.ts";

/**
 * How differences are shown.
 *
 * @category Diffs and merges
 */
export interface DiffFormatOptions extends LineDiffOptions, HunkOptions {
  /** Shortens an id for `index` lines. */
  abbrev: (id: ObjectId) => string;
  /** Whole ids in `index` lines. @default {false} */
  fullIndex?: boolean;
  /** Quotes a path, which already has its prefix. */
  quote: (path: ByteString) => ByteString;
  /** The prefix of old paths. @default {"a/"} */
  oldPrefix?: ByteString;
  /** Prefix of new paths. @default {"b/"} */
  newPrefix?: ByteString;
  /** Show binary files as patches. @default {false} */
  binary?: boolean;
  /** Treat all files as text. @default {false} */
  text?: boolean;
  /** Exchange the sides. @default {false} */
  reverse?: boolean;
  /** Omits the lines of deleted files. @default {false} */
  irreversibleDelete?: boolean;
  /** The width of the diffstat in columns. @default {80} */
  statWidth?: number;
  /** The maximum width of a name in the diffstat. @default {as many as fit} */
  statNameWidth?: number;
  /** The maximum width of a bar in the diffstat. @default {as many as fit} */
  statGraphWidth?: number;
  /** The maximum number of files in the diffstat. @default {no limit} */
  statCount?: number;
  /** The directory that paths are shown relative to. @default {the repository's root} */
  relative?: ByteString;
  /** Ends records with a NUL byte instead of a line feed. @default {false} */
  nul?: boolean;
  /** Looks up the diff settings of a path. @default {none} */
  driver?: ((path: ByteString) => DiffDriver | undefined) | undefined;
  /** Characters in front of lines: new, old, context. @default {["+", "-", " "]} */
  indicators?: [string, string, string];
  /** Marks new and deleted files and changed modes in the diffstat. @default {false} */
  compactSummary?: boolean;
  /** Changes whose lines all match one of these are left out. @default {none} */
  ignoreLines?: readonly ((line: ByteString) => boolean)[];
  /** Colours; none for plain output. @default {none} */
  colors?: DiffColors | undefined;
  /** Which whitespace is shown as an error in coloured output. @default {none} */
  whitespace?: ((path: ByteString) => WhitespaceRule) | undefined;
  /** In which lines whitespace errors are shown. Default: new ones. */
  highlight?: WhitespaceHighlight | undefined;
  /** Highlights lines that have moved. @default {none} */
  moved?: MovedOptions | undefined;
  /** Show words rather than lines. @default {none} */
  wordDiff?: WordDiffStyle | undefined;
  /** The extended regular expression for a word. Default: by driver, else no whitespace. */
  wordRegex?: ByteString | undefined;
  /** The pattern of a word when neither an option nor a driver gives one. @default {none} */
  defaultWordRegex?: ByteString | undefined;
  /** Unchanged empty lines have no space in front. @default {false} */
  suppressBlankEmpty?: boolean;
  /** Level of compression of binary patches. Default 1. */
  compression?: number;
  /** Runs `textconv` of drivers. @default {false} */
  textconv?: boolean;
  /** Describes submodule changes; without text they are shown as a patch. @default {none} */
  submodule?: ((pair: DiffPair) => ByteString | undefined) | undefined;
}

/**
 * The diff settings of a path, from its attributes and `diff.<driver>.*`.
 *
 * @category Diffs and merges
 */
export interface DiffDriver {
  /** Whether files are binary. If it is not set, their content decides. */
  binary?: boolean | undefined;
  /** Returns the hunk heading for a line that can be one, such as a function's first line. */
  heading?: HunkOptions["heading"];
  /** The extended regular expression for a word. */
  wordRegex?: ByteString | undefined;
  /** Converts a file's content to text. */
  textconv?: ((file: DiffFile, data: Uint8Array) => Uint8Array) | undefined;
  /** Formats the pair in place of the built-in diff, and returns the output. */
  external?: ((pair: DiffPair, header: ByteString) => Uint8Array) | undefined;
}

/** How `--dirstat` weighs directories. */
export interface DirstatOptions {
  /** Bytes that changed, lines that changed, or files that changed. */
  mode: "changes" | "lines" | "files";
  /** Directories count what is below them again. */
  cumulative: boolean;
  /** The smallest share that is shown. */
  leastThousandths: number;
}

/** Whether content is binary: a NUL among the first 8000 bytes. */
export function looksBinary(data: Uint8Array): boolean {
  return data.subarray(0, 8000).indexOf(0) >= 0;
}

/** Whether a file is binary, by its attributes or else by its content. */
export function isBinaryFile(
  file: DiffFile,
  data: Uint8Array,
  options: DiffFormatOptions,
): boolean {
  if (file.mode === 0 || isGitlinkMode(file.mode)) return false;
  const driver = isFileMode(file.mode) ? options.driver?.(file.path) : undefined;
  return driver?.binary ?? looksBinary(data);
}

/** Whether a file is large and binary, which its start tells. */
function isBigBinary(store: ObjectStore, file: DiffFile, options: DiffFormatOptions): boolean {
  const big = options.text ? undefined : bigContent(store, file);
  if (big === undefined) return false;
  const [start] = big.pieces;
  return options.driver?.(file.path)?.binary ??
    (big.size > bigFileThreshold(store) || looksBinary(start!));
}

/** A mode as patches show it. */
export function octal(mode: number): string {
  return mode.toString(8).padStart(6, "0");
}

function prefixed(options: DiffFormatOptions, prefix: ByteString, path: ByteString): ByteString {
  return options.quote(prefix + path);
}

/** Similarity in percent. */
export function percent(score: number): number {
  return Math.floor(score * 100 / FULL_SCORE);
}

/**
 * The patch of one pair; nothing when contents agree under the options.
 *
 * @see {@linkcode diffTrees} for an example.
 *
 * @category Diffs and merges
 */
export function formatPatch(
  store: ObjectStore,
  pair: DiffPair,
  options: Partial<DiffFormatOptions> = {},
): ByteString {
  const out = new ByteWriter();
  const writer = new PatchWriter(store, {
    abbrev: (id) => id.slice(0, 7),
    quote: quotePath,
    ...options,
  }, out);
  writer.pair(pair);
  writer.finish();
  return toByteString(out.view());
}

const NO_FILE = "/dev/null";

/** The part of a patch below its header, ready to be written under the names of the two sides. */
interface PatchBody {
  readonly isBinary: boolean;
  write(from: ByteString, to: ByteString): void;
}

function hasOnlySubmodules(pair: DiffPair): boolean {
  return [pair.old, pair.new].every(({ mode }) => mode === 0 || isGitlinkMode(mode));
}

/** A section of a patch is about one kind of file, so a change of kind takes two. */
function sectionsOf(pair: DiffPair, store: ObjectStore): DiffPair[] {
  return makePair(pair.old, pair.new).status === "T" ? halvesOf(pair, store) : [pair];
}

function isRewrite({ status, score }: DiffPair): boolean {
  return status === "M" && score > 0;
}

/** Whether the IDs alone show that both sides have the same content. */
function keepsContent({ old, new: now }: DiffPair): boolean {
  return old.idKnown && now.idKnown && old.id === now.id;
}

/** The two names of the line `diff --git`. */
function patchNames(pair: DiffPair, options: DiffFormatOptions): [ByteString, ByteString] {
  const prefixes = [options.oldPrefix ?? "a/", options.newPrefix ?? "b/"];
  if (options.reverse) prefixes.reverse();

  const name = (prefix: ByteString, { path }: DiffFile) =>
    prefixed(options, prefix, path.replace(/^\//, ""));
  return [name(prefixes[0]!, pair.old), name(prefixes[1]!, pair.new)];
}

/** The extended header lines about modes (git-diff, "Generating patch text"). */
function modeLines({ old: { mode: from }, new: { mode: to } }: DiffPair): ByteString {
  if (from === to) return "";
  if (from === 0) return `new file mode ${octal(to)}\n`;
  if (to === 0) return `deleted file mode ${octal(from)}\n`;
  return `old mode ${octal(from)}\nnew mode ${octal(to)}\n`;
}

/** The extended header lines of a rename, a copy or a rewrite. */
function originLines(pair: DiffPair, { quote }: DiffFormatOptions): ByteString {
  const { status, score } = pair;
  if (status === "M" && score > 0) return `dissimilarity index ${percent(score)}%\n`;
  if (status !== "R" && status !== "C") return "";

  const verb = status === "R" ? "rename" : "copy";
  return `similarity index ${percent(score)}%\n` +
    `${verb} from ${quote(pair.old.path)}\n${verb} to ${quote(pair.new.path)}\n`;
}

/** Writes the patches of pairs, one after the other. */
export class PatchWriter {
  readonly #store: ObjectStore;
  readonly #options: DiffFormatOptions;
  readonly #out: ByteWriter;
  readonly #painter: PatchPainter;
  /** Lines go out as they are, without going through the painter. */
  readonly #plain: boolean;

  /** Writes to `out`. With lines that moved, nothing is written before {@linkcode finish}. */
  constructor(store: ObjectStore, options: DiffFormatOptions, out: ByteWriter) {
    this.#store = store;
    this.#options = options;
    this.#out = out;
    this.#painter = new PatchPainter(options, (text) => out.text(text));
    this.#plain = options.colors === undefined && options.wordDiff === undefined;
  }

  /** Writes what waited. */
  finish(): void {
    this.#painter.finish();
  }

  /** Writes the patch of a pair. */
  pair(pair: DiffPair): void {
    const hasFile = [pair.old, pair.new].some(({ mode }) => isFileMode(mode));
    const external = hasFile ? this.#options.driver?.(pair.old.path)?.external : undefined;
    const sections = external ? [pair] : sectionsOf(pair, this.#store);

    for (const section of sections) this.#one(section, external);
  }

  #one(pair: DiffPair, external?: DiffDriver["external"]): void {
    const painter = this.#painter;
    if (pair.status === "U") return painter.raw(`* Unmerged path ${pair.new.path}\n`);
    const summary = hasOnlySubmodules(pair) ? this.#options.submodule?.(pair) : undefined;
    if (summary !== undefined) return painter.raw(summary);

    const store = this.#store;
    const ids = [idOf(store, pair.old), idOf(store, pair.new)] as const;
    if (external !== undefined) {
      const header = originLines(pair, this.#options) + this.#indexLine(pair, ids, false);
      return painter.raw(toByteString(external(pair, header)));
    }

    const isSame = ids[0] === ids[1] && !pair.old.dirty && !pair.new.dirty;
    const body = isSame ? undefined : this.#body(pair);
    const facts = modeLines(pair) + originLines(pair, this.#options);
    if (facts === "" && body === undefined) return;

    const [oldName, newName] = patchNames(pair, this.#options);
    const index = this.#indexLine(pair, ids, body?.isBinary === true);
    painter.header(`diff --git ${oldName} ${newName}\n${facts}${index}`);
    if (pair.new.mode === 0 && this.#options.irreversibleDelete) return;
    body?.write(pair.old.mode === 0 ? NO_FILE : oldName, pair.new.mode === 0 ? NO_FILE : newName);
  }

  #indexLine(pair: DiffPair, ids: readonly [ObjectId, ObjectId], isBinary: boolean): ByteString {
    if (ids[0] === ids[1]) return "";

    // A binary patch has no context, so only whole ids can show that it fits.
    const { fullIndex, binary, abbrev } = this.#options;
    const range = ids.map((id) => fullIndex || (binary && isBinary) ? id : abbrev(id)).join("..");
    return `index ${range}${pair.old.mode === pair.new.mode ? ` ${octal(pair.old.mode)}` : ""}\n`;
  }

  /** Compares the contents of a pair. Returns `undefined` if they agree under the options. */
  #body(pair: DiffPair): PatchBody | undefined {
    const [store, options] = [this.#store, this.#options];
    const sides = [pair.old, pair.new].map((file) => ({
      file,
      convert: options.textconv && isFileMode(file.mode)
        ? options.driver?.(file.path)?.textconv
        : undefined,
    }));
    const unconverted = sides.filter(({ convert }) => convert === undefined);
    if (unconverted.some(({ file }) => isBigBinary(store, file, options))) {
      return this.#binary(pair);
    }

    const [before, after] = sides.map(({ file, convert }) => {
      const data = fileContent(store, file);
      if (convert !== undefined) return convert(file, data);
      return !options.text && isBinaryFile(file, data, options) ? undefined : data;
    });
    if (before === undefined || after === undefined) return this.#binary(pair);
    return equalBytes(before, after) ? undefined : this.#hunks(pair, before, after);
  }

  #binary(pair: DiffPair): PatchBody {
    const { binary, compression = 1 } = this.#options;
    const content = (file: DiffFile) => fileContent(this.#store, file);
    return {
      isBinary: true,
      write: (from, to) =>
        this.#painter.raw(
          binary
            ? binaryPatch(content(pair.old), content(pair.new), compression)
            : `Binary files ${from} and ${to} differ\n`,
        ),
    };
  }

  #hunks(pair: DiffPair, before: Uint8Array, after: Uint8Array): PatchBody | undefined {
    const options = this.#options;
    const [oldDriver, newDriver] = [pair.old, pair.new].map(({ path }) => options.driver?.(path));
    const heading = oldDriver?.heading ?? newDriver?.heading;
    const texts = comparePair(pair, before, after, heading ? { ...options, heading } : options);
    if (texts.hunks.length === 0) return undefined;

    const write = (from: ByteString, to: ByteString): void => {
      this.#painter.labels(from, to);
      const hidesOld = isRewrite(pair) && options.irreversibleDelete === true;
      if (this.#plain && !hidesOld) return writeHunks(this.#out, texts, options);

      const word = options.wordRegex ?? oldDriver?.wordRegex ?? newDriver?.wordRegex;
      const view = options.wordDiff === undefined || isRewrite(pair)
        ? this.#lineView(texts, options.whitespace?.(pair.new.path), hidesOld)
        : this.#wordView(texts, options.wordDiff, word ?? options.defaultWordRegex);
      for (const hunk of texts.hunks) {
        const ranges = hidesOld ? hunkRanges(hunk).replace(/-\S+/, "-?,?") : hunkRanges(hunk);
        this.#painter.hunk(ranges, texts.headingAt(hunk.oldStart));
        showHunk(hunk, view);
      }
    };
    return { isBinary: false, write };
  }

  #lineView(
    { a, b }: ComparedTexts,
    rule: WhitespaceRule | undefined,
    hidesOld: boolean,
  ): HunkView {
    const painter = this.#painter;
    const tail = (rule?.blankAtEof ? grownBlankTail(a, b) : undefined) ?? Infinity;
    const put = (kind: LineKind, lines: Lines, i: number): void => {
      const whole = lines.text(i);
      const text = withoutFeed(whole);
      if (kind === "context" && text === "" && this.#options.suppressBlankEmpty) painter.plain("");
      else painter.line({ kind, text, rule, isSurplus: kind === "new" && i >= tail });
      if (text === whole) painter.plain(NO_END);
    };

    return {
      unchanged: (i) => put("context", b, i),
      changed({ oldStart, oldCount, newStart, newCount }) {
        for (let i = 0; i < oldCount && !hidesOld; i++) put("old", a, oldStart + i);
        for (let i = 0; i < newCount; i++) put("new", b, newStart + i);
      },
    };
  }

  #wordView(
    { a, b }: ComparedTexts,
    style: WordDiffStyle,
    regex: ByteString | undefined,
  ): HunkView {
    const painter = this.#painter;
    const expression = regex === undefined ? undefined : wordExpression(regex);
    const [indent, lineEnd] = style === "porcelain" ? [" ", "~\n"] : ["", ""];

    return {
      unchanged: (i) => {
        const text = withoutFeed(b.text(i));
        painter.plain(text === "" && this.#options.suppressBlankEmpty ? "" : indent + text);
        painter.raw(lineEnd);
      },
      changed(change) {
        const [removed, added] = changedLines(a, b, change);
        const runs = diffWords(joinLines(removed), joinLines(added), expression);
        painter.raw(
          runs.map(({ kind, text }) => markWords(text, kind, style, painter.colors)).join(""),
        );
      },
    };
  }
}

/** A way to show the inside of hunks. */
interface HunkView {
  /** Shows a line of context, by its index in the new text. */
  unchanged(line: number): void;
  changed(change: LineChange): void;
}

function showHunk({ changes, newStart, newCount }: Hunk, view: HunkView): void {
  let line = newStart;
  for (const change of changes) {
    while (line < change.newStart) view.unchanged(line++);
    view.changed(change);
    line += change.newCount;
  }
  while (line < newStart + newCount) view.unchanged(line++);
}

function withoutFeed(line: ByteString): ByteString {
  return line.endsWith("\n") ? line.slice(0, -1) : line;
}

/** The lines that a change removes and adds, without their line feeds. */
function changedLines(a: Lines, b: Lines, change: LineChange): [ByteString[], ByteString[]] {
  const slice = (lines: Lines, start: number, length: number) =>
    Array.from({ length }, (_, i) => withoutFeed(lines.text(start + i)));
  return [slice(a, change.oldStart, change.oldCount), slice(b, change.newStart, change.newCount)];
}

const NO_END = "\\ No newline at end of file";

const wordExpressions = new Map<ByteString, PosixRegex>();

/** Words by an expression; compiled once. */
function wordExpression(source: ByteString): PosixRegex {
  let expression = wordExpressions.get(source);
  if (expression === undefined) {
    expression = new PosixRegex(source, { extended: true, multiline: true });
    if (wordExpressions.size > 100) wordExpressions.clear();
    wordExpressions.set(source, expression);
  }
  return expression;
}

/** Two texts with the hunks that show their differences. */
interface ComparedTexts {
  a: Lines;
  b: Lines;
  hunks: Hunk[];
  headingAt: (line: number) => ByteString;
}

function compareTexts(
  before: Uint8Array,
  after: Uint8Array,
  options: Partial<DiffFormatOptions>,
): ComparedTexts {
  const a = new Lines(before), b = new Lines(after);
  const { ignoreLines = [] } = options;
  const matters = (line: ByteString) => !ignoreLines.some((matches) => matches(line));
  const changes = compareLines(a, b, options).map((change) =>
    ignoreLines.length === 0 || changedLines(a, b, change).flat().some(matters)
      ? change
      : { ...change, ignored: true }
  );

  const hunks = makeHunks(a, b, changes, options);
  return { a, b, hunks, headingAt: headingsAbove(a, options.heading) };
}

/** Compares the texts of a pair. A rewrite is one change that spans both. */
function comparePair(
  pair: DiffPair,
  before: Uint8Array,
  after: Uint8Array,
  options: DiffFormatOptions,
): ComparedTexts {
  if (!isRewrite(pair)) return compareTexts(before, after, options);

  const [a, b] = [new Lines(before), new Lines(after)];
  const all = { oldStart: 0, oldCount: a.count, newStart: 0, newCount: b.count };
  return { a, b, hunks: [{ ...all, changes: [{ ...all, ignored: false }] }], headingAt: () => "" };
}

/** Writes hunks without colours. */
function writeHunks(
  out: ByteWriter,
  { a, b, hunks, headingAt }: ComparedTexts,
  options: Partial<DiffFormatOptions>,
): void {
  const [plus, minus, space] = (options.indicators ?? ["+", "-", " "]).map((mark) =>
    mark.charCodeAt(0)
  );
  const blank = options.suppressBlankEmpty === true;
  const put = (mark: number, lines: Lines, from: number, to: number): void => {
    const { data, starts } = lines;
    for (let i = from; i < to; i++) {
      const start = starts[i]!, end = starts[i + 1]!;
      if (blank && mark === space && end === start + 1) out.byte(10);
      else out.marked(mark, data, start, end);
    }
    if (to === lines.count && from < to && data[data.length - 1] !== 10) out.text(`\n${NO_END}\n`);
  };
  for (const hunk of hunks) {
    out.text(`${hunkRanges(hunk)}${headingAt(hunk.oldStart)}\n`);
    let j = hunk.newStart;
    for (const change of hunk.changes) {
      put(space!, b, j, change.newStart);
      put(minus!, a, change.oldStart, change.oldStart + change.oldCount);
      j = change.newStart + change.newCount;
      put(plus!, b, change.newStart, j);
    }
    put(space!, b, j, hunk.newStart + hunk.newCount);
  }
}

/** The hunks of a unified diff between two texts. */
export function formatHunks(
  before: Uint8Array,
  after: Uint8Array,
  options: Partial<DiffFormatOptions> = {},
): ByteString {
  const out = new ByteWriter();
  writeHunks(out, compareTexts(before, after, options), options);
  return toByteString(out.view());
}

function binaryPatch(before: Uint8Array, after: Uint8Array, level: number): ByteString {
  return `GIT binary patch\n${formatBlock(before, after, level)}${
    formatBlock(after, before, level)
  }`;
}

/**
 * The lines added to a file and removed from it, or the sizes of a binary file.
 *
 * @category Diffs and merges
 */
export interface FileStat {
  /** The pair. */
  pair: DiffPair;
  /** Added lines, or bytes after, for binary files. */
  added: number;
  /** Removed lines, or bytes before. */
  deleted: number;
  /** Whether bytes are counted rather than lines. */
  binary: boolean;
  /** Whether it is unmerged in the index. */
  unmerged: boolean;
}

/**
 * Counts the lines of each pair.
 *
 * @see {@linkcode diffTrees} for an example.
 *
 * @category Diffs and merges
 */
export function diffStats(
  store: ObjectStore,
  pairs: DiffPair[],
  options: DiffFormatOptions,
): FileStat[] {
  const stats = pairs.map((pair): FileStat => {
    const unmerged = pair.status === "U";
    const { binary, amounts } = unmerged
      ? { binary: false, amounts: [] }
      : measure(store, pair, options);
    const total = (side: keyof Amount) => amounts.reduce((sum, amount) => sum + amount[side], 0);
    return { pair, added: total("newCount"), deleted: total("oldCount"), binary, unmerged };
  });

  // A file is not listed for differences that the options ignore.
  return stats.filter(({ pair, added, deleted, binary }) =>
    added + deleted > 0 || binary || pair.status !== "M" || pair.old.mode !== pair.new.mode ||
    keepsContent(pair)
  );
}

/** The size of a change: in lines, or in bytes for a binary file. */
type Amount = Pick<LineChange, "oldCount" | "newCount">;

function measure(
  store: ObjectStore,
  pair: DiffPair,
  options: DiffFormatOptions,
): { binary: boolean; amounts: Amount[] } {
  const files = keepsContent(pair) ? [pair.new] : [pair.old, pair.new];
  const isBig = files.some((file) => isBigBinary(store, file, options));
  const contents = isBig ? [] : files.map((file) => fileContent(store, file));
  const binary = isBig ||
    (!options.text && files.some((file, i) => isBinaryFile(file, contents[i]!, options)));
  if (files.length === 1) return { binary, amounts: [] };

  const size = (side: number) => contents[side]?.length ?? contentSize(store, files[side]!);
  const amounts = binary
    ? [{ oldCount: size(0), newCount: size(1) }]
    : comparePair(pair, contents[0]!, contents[1]!, options).hunks.flatMap(({ changes }) =>
      changes
    );
  return { binary, amounts };
}

function shownPath(path: ByteString, options: DiffFormatOptions): ByteString {
  const { relative } = options;
  return relative !== undefined && path.startsWith(relative) ? path.slice(relative.length) : path;
}

function statName(stat: FileStat, options: DiffFormatOptions): ByteString {
  const { pair } = stat;
  const a = shownPath(pair.old.path, options), b = shownPath(pair.new.path, options);
  const name = pair.status === "R" || pair.status === "C"
    ? renameText(a, b, options.quote)
    : options.quote(b);
  return options.compactSummary ? name + compactNote(pair) : name;
}

/** The letters of `--compact-summary` for an executable file and a symbolic link. */
const MODE_LETTERS: Readonly<Record<number, string>> = { 0o100755: "x", 0o120000: "l" };

/** ` (new +x)` and the like. */
function compactNote({ old, new: now, status }: DiffPair): string {
  if (status === "U") return "";
  if (now.mode === 0) return " (gone)";

  const [before, after] = [old, now].map(({ mode }) => MODE_LETTERS[mode]);
  if (old.mode === 0) return after === undefined ? " (new)" : ` (new +${after})`;
  if (before === after) return "";
  return after === undefined || before === "l" ? ` (mode -${before})` : ` (mode +${after})`;
}

/** `--stat` */
export function formatStat(stats: FileStat[], options: DiffFormatOptions): ByteString {
  const shown = stats.slice(0, options.statCount || stats.length);
  const rows = shown.map((stat) => ({ ...stat, name: statName(stat, options) }));
  const more = shown.length < stats.length ? " ...\n" : "";
  return statTable(rows, options) + more + formatShortStat(stats);
}

/** The line that sums statistics up. */
export function formatShortStat(stats: FileStat[]): ByteString {
  const files = stats.filter(({ unmerged }) => !unmerged);
  const sum = (key: "added" | "deleted") =>
    files.reduce((lines, file) => file.binary ? lines : lines + file[key], 0);
  const totals = [
    { count: files.length, noun: "file", suffix: " changed" },
    { count: sum("added"), noun: "insertion", suffix: "(+)" },
    { count: sum("deleted"), noun: "deletion", suffix: "(-)" },
  ];

  // Zeros are spelled out only for files that changed without any of their lines.
  const positive = totals.filter(({ count }) => count > 0);
  const phrases = (positive.length === 1 ? totals : positive)
    .map(({ count, noun, suffix }) => `${count} ${noun}${count === 1 ? "" : "s"}${suffix}`);
  return stats.length === 0 ? "" : ` ${phrases.join(", ") || "0 files changed"}\n`;
}

/** `--numstat` */
export function formatNumStat(stats: FileStat[], options: DiffFormatOptions): ByteString {
  let out = "";
  for (const stat of stats) {
    const counts = stat.binary ? "-\t-" : `${stat.added}\t${stat.deleted}`;
    const { pair } = stat;
    if (options.nul) {
      out += pair.status === "R" || pair.status === "C"
        ? `${counts}\t\0${shownPath(pair.old.path, options)}\0${
          shownPath(pair.new.path, options)
        }\0`
        : `${counts}\t${shownPath(pair.new.path, options)}\0`;
    } else out += `${counts}\t${statName(stat, { ...options, compactSummary: false })}\n`;
  }
  return out;
}

/** The bytes of a binary file that `--dirstat=lines` counts as a line, according to git-diff(1). */
const BYTES_PER_BINARY_LINE = 64;

/** `--dirstat`: the share of each directory in all changes. */
export function formatDirstat(
  store: ObjectStore,
  pairs: readonly DiffPair[],
  stats: readonly FileStat[],
  how: DirstatOptions,
  options: DiffFormatOptions,
): ByteString {
  const edited = pairs.filter((pair) => !keepsContent(pair));
  const weighings = {
    changes: () =>
      edited.map((pair) => {
        const { removed, added } = changedBytes(
          fileContent(store, pair.old),
          fileContent(store, pair.new),
        );
        // A file whose lines only changed places still counts.
        return { pair, weight: removed + added || 1 };
      }),
    files: () => edited.map((pair) => ({ pair, weight: 1 })),
    lines: () =>
      stats.map(({ pair, added, deleted, binary }) => ({
        pair,
        weight: Math.ceil((added + deleted) / (binary ? BYTES_PER_BINARY_LINE : 1)),
      })),
  };

  const weights = new Map(weighings[how.mode]().map(({ pair, weight }) => [pair, weight]));
  const listed = how.mode === "lines" ? [...weights.keys()] : pairs;
  const files = listed.map((pair) => ({
    path: shownPath(pair.new.path, options),
    weight: weights.get(pair) ?? 0,
  }));
  return directoryShares(files, how);
}

/** `--summary` */
export function formatSummary(pairs: DiffPair[], options: DiffFormatOptions): ByteString {
  let out = "";
  for (const pair of pairs) {
    const a = shownPath(pair.old.path, options), b = shownPath(pair.new.path, options);
    if (pair.status === "A") out += ` create mode ${octal(pair.new.mode)} ${options.quote(b)}\n`;
    else if (pair.status === "D") {
      out += ` delete mode ${octal(pair.old.mode)} ${options.quote(a)}\n`;
    } else if (pair.status === "R" || pair.status === "C") {
      out += ` ${pair.status === "R" ? "rename" : "copy"} ${renameText(a, b, options.quote)} (${
        percent(pair.score)
      }%)\n`;
      if (pair.old.mode !== pair.new.mode) {
        out += ` mode change ${octal(pair.old.mode)} => ${octal(pair.new.mode)}\n`;
      }
    } else if (pair.status === "M" && pair.score > 0) {
      out += ` rewrite ${options.quote(b)} (${percent(pair.score)}%)\n`;
      if (pair.old.mode !== pair.new.mode) {
        out += ` mode change ${octal(pair.old.mode)} => ${octal(pair.new.mode)}\n`;
      }
    } else if (pair.status !== "U" && pair.old.mode !== pair.new.mode) {
      out += ` mode change ${octal(pair.old.mode)} => ${octal(pair.new.mode)} ${
        options.quote(b)
      }\n`;
    }
  }
  return out;
}

/** `--raw`; ids as given by `options.abbrev`. */
export function formatRaw(
  store: ObjectStore,
  pairs: DiffPair[],
  options: DiffFormatOptions,
): ByteString {
  let out = "";
  const end = options.nul ? "\0" : "\n";
  const between = options.nul ? "\0" : "\t";
  const zero = store.algorithm.zero;
  for (const pair of pairs) {
    const id = (file: DiffFile): string =>
      options.abbrev(file.mode === 0 || (!file.idKnown) ? zero : file.id);
    const score = pair.status === "R" || pair.status === "C" || pair.score > 0
      ? String(percent(pair.score)).padStart(3, "0")
      : "";
    const a = shownPath(pair.old.path, options), b = shownPath(pair.new.path, options);
    const show = (path: ByteString): ByteString => options.nul ? path : options.quote(path);
    const names = pair.status === "R" || pair.status === "C"
      ? show(a) + between + show(b)
      : show(b);
    out += `:${octal(pair.old.mode)} ${octal(pair.new.mode)} ${id(pair.old)} ${
      id(pair.new)
    } ${pair.status}${score}${between}${names}${end}`;
  }
  return out;
}

/** `--name-status` and `--name-only` */
export function formatNames(
  pairs: DiffPair[],
  withStatus: boolean,
  options: DiffFormatOptions,
): ByteString {
  let out = "";
  const end = options.nul ? "\0" : "\n";
  const between = options.nul ? "\0" : "\t";
  for (const pair of pairs) {
    const show = (path: ByteString): ByteString =>
      options.nul ? shownPath(path, options) : options.quote(shownPath(path, options));
    const score = pair.status === "R" || pair.status === "C" || pair.score > 0
      ? String(percent(pair.score)).padStart(3, "0")
      : "";
    const both = withStatus && (pair.status === "R" || pair.status === "C");
    out += `${withStatus ? `${pair.status}${score}${between}` : ""}${
      both ? show(pair.old.path) + between : ""
    }${show(pair.new.path)}${end}`;
  }
  return out;
}
