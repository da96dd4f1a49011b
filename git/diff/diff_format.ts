/**
 * Diff output: patches, statistics, raw and name lists, in the formats of git-diff(1).
 *
 * @module
 */
import { zlib } from "../_builtins.ts";
import { type ByteString, ByteWriter, equalBytes, toByteString } from "../_bytes.ts";
import { DeltaIndex } from "../objects/delta.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import type { ObjectStore } from "../objects/object_store.ts";
import { bigFileThreshold } from "../objects/object_stream.ts";
import { isFileMode, isGitlinkMode } from "../objects/objects.ts";
import { PosixRegex } from "../posix_regex.ts";
import { quotePath } from "../quote.ts";
import type { MovedOptions } from "./moved_lines.ts";
import { directoryShares, renameText, statTable } from "./_stat_layout.ts";
import { headingsAbove, type Hunk, type HunkOptions, hunkRanges, makeHunks } from "./hunks.ts";
import { compareLines, type LineChange, type LineDiffOptions } from "./line_diff.ts";
import { Lines } from "./lines.ts";
import {
  type DiffColors,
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
} from "./tree_diff.ts";
import { blankAtEnd, type WhitespaceRule } from "./whitespace.ts";
import { diffWords } from "./word_diff.ts";

/** How differences are shown. */
export interface DiffFormatOptions extends LineDiffOptions, HunkOptions {
  /** Shortens an id for `index` lines. */
  abbrev: (id: ObjectId) => string;
  /** Whole ids in `index` lines. */
  fullIndex?: boolean;
  /** Quotes a path; `prefix` is part of what is quoted. */
  quote: (path: ByteString) => ByteString;
  /** Prefixes. Defaults `a/` and `b/`. */
  oldPrefix?: ByteString;
  /** Prefix of new paths. Default `b/`. */
  newPrefix?: ByteString;
  /** Show binary files as patches. */
  binary?: boolean;
  /** Treat all files as text. */
  text?: boolean;
  /** Exchange the sides. */
  reverse?: boolean;
  /** No lines of deleted files. */
  irreversibleDelete?: boolean;
  /** Width of statistics. */
  statWidth?: number;
  /** Most columns of names in statistics. */
  statNameWidth?: number;
  /** Most columns of bars in statistics. */
  statGraphWidth?: number;
  /** Most files in statistics. */
  statCount?: number;
  /** Paths are shown from here. */
  relative?: ByteString;
  /** Ends records. */
  nul?: boolean;
  /** Looks up the diff settings of a path. */
  driver?: ((path: ByteString) => DiffDriver | undefined) | undefined;
  /** Characters in front of lines: new, old, context. */
  indicators?: [string, string, string];
  /** Names of new, deleted and mode-changed files in statistics say so. */
  compactSummary?: boolean;
  /** Changes whose lines all match one of these are left out. */
  ignoreLines?: readonly ((line: ByteString) => boolean)[];
  /** Colours; none for plain output. */
  colors?: DiffColors | undefined;
  /** Which whitespace is shown as an error in coloured output. */
  whitespace?: ((path: ByteString) => WhitespaceRule) | undefined;
  /** In which lines whitespace errors are shown. Default: new ones. */
  highlight?: WhitespaceHighlight | undefined;
  /** Lines that moved. */
  moved?: MovedOptions | undefined;
  /** Show words rather than lines. */
  wordDiff?: WordDiffStyle | undefined;
  /** The extended regular expression for a word. Default: by driver, else no whitespace. */
  wordRegex?: ByteString | undefined;
  /** The pattern of a word when neither an option nor a driver gives one. */
  defaultWordRegex?: ByteString | undefined;
  /** Unchanged empty lines have no space in front. */
  suppressBlankEmpty?: boolean;
  /** Level of compression of binary patches. Default 1. */
  compression?: number;
  /** Runs `textconv` of drivers. */
  textconv?: boolean;
  /** Describes submodule changes; without text they are shown as a patch. */
  submodule?: ((pair: DiffPair) => ByteString | undefined) | undefined;
}

/** The diff settings of a path, from its attributes and `diff.<driver>.*`. */
export interface DiffDriver {
  /** Whether files are binary, text, or what their content says. */
  binary?: boolean | undefined;
  /** Finds the heading that a line gives, or `undefined`. */
  heading?: HunkOptions["heading"];
  /** The extended regular expression for a word. */
  wordRegex?: ByteString | undefined;
  /** Makes text of a file's content. */
  textconv?: ((file: DiffFile, data: Uint8Array) => Uint8Array) | undefined;
  /** Shows the pair itself; returns the output. */
  external?: ((pair: DiffPair, header: ByteString) => Uint8Array) | undefined;
}

/** How `--dirstat` weighs directories. */
export interface DirstatOptions {
  /** Bytes that changed, lines that changed, or files that changed. */
  mode: "changes" | "lines" | "files";
  /** Directories count what is below them again. */
  cumulative: boolean;
  /** The smallest share that is shown. */
  permille: number;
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
    const kind = 0o170000;
    const external = isFileMode(pair.old.mode) || isFileMode(pair.new.mode)
      ? this.#options.driver?.(pair.old.path)?.external
      : undefined;
    if (
      external === undefined && pair.old.mode !== 0 && pair.new.mode !== 0 &&
      (pair.old.mode & kind) !== (pair.new.mode & kind)
    ) {
      // Files of another kind are removed and added.
      const zero = this.#store.algorithm.zero;
      const nothing = (path: ByteString): DiffFile => ({ path, mode: 0, id: zero, idKnown: false });
      this.#one({ old: pair.old, new: nothing(pair.new.path), status: "D", score: 0 });
      this.#one({ old: nothing(pair.old.path), new: pair.new, status: "A", score: 0 });
    } else this.#one(pair, external);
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
    if (pair.status === "M" && pair.score > 0) {
      const write = (from: ByteString, to: ByteString) =>
        this.#rewrite(before, after, from, to, pair.new.path);
      return { isBinary: false, write };
    }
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
    const texts = compareTexts(before, after, heading ? { ...options, heading } : options);
    if (texts.hunks.length === 0) return undefined;

    const write = (from: ByteString, to: ByteString): void => {
      this.#painter.labels(from, to);
      if (this.#plain) return writeHunks(this.#out, texts, options);
      if (options.wordDiff !== undefined) {
        const word = options.wordRegex ?? oldDriver?.wordRegex ?? newDriver?.wordRegex;
        return this.#words(texts, options.wordDiff, word ?? options.defaultWordRegex);
      }
      this.#painter.file(options.whitespace?.(pair.new.path), blankAtEnd(before, after));
      this.#paintHunks(texts);
    };
    return { isBinary: false, write };
  }

  #paintHunks({ a, b, hunks, headingAt }: ComparedTexts): void {
    const painter = this.#painter;
    const put = (kind: "old" | "new" | "context", lines: Lines, i: number): void => {
      const text = lines.text(i);
      const end = text.endsWith("\n");
      const line = end ? text.slice(0, -1) : text;
      if (kind === "context" && line === "" && this.#options.suppressBlankEmpty) painter.plain("");
      else painter[kind](line);
      if (!end) painter.plain(NO_END);
    };
    for (const hunk of hunks) {
      painter.hunk(
        hunkRanges(hunk),
        headingAt(hunk.oldStart),
        hunk.oldStart + (hunk.oldCount > 0 ? 1 : 0),
        hunk.newStart + (hunk.newCount > 0 ? 1 : 0),
      );
      let j = hunk.newStart;
      for (const change of hunk.changes) {
        for (; j < change.newStart; j++) put("context", b, j);
        for (let i = 0; i < change.oldCount; i++) put("old", a, change.oldStart + i);
        for (; j < change.newStart + change.newCount; j++) put("new", b, j);
      }
      for (; j < hunk.newStart + hunk.newCount; j++) put("context", b, j);
    }
  }

  #words(
    { a, b, hunks, headingAt }: ComparedTexts,
    style: WordDiffStyle,
    regex: ByteString | undefined,
  ): void {
    const painter = this.#painter;
    const expression = regex === undefined ? undefined : wordExpression(regex);
    const line = (lines: Lines, i: number): ByteString => {
      const text = lines.text(i);
      return text.endsWith("\n") ? text : `${text}\n`;
    };
    let before: ByteString[] = [], after: ByteString[] = [];
    const flush = (): void => {
      if (before.length > 0 || after.length > 0) {
        diffWords(
          before.join(""),
          after.join(""),
          expression,
          (kind, text) => painter.raw(markWords(text, kind, style, painter.colors)),
        );
      }
      before = [];
      after = [];
    };
    const context = (i: number): void => {
      flush();
      const text = line(b, i).slice(0, -1);
      if (style === "porcelain") {
        const blank = text === "" && this.#options.suppressBlankEmpty;
        painter.plain(blank ? "" : ` ${text}`);
        painter.raw("~\n");
      } else painter.plain(text);
    };
    for (const hunk of hunks) {
      flush();
      painter.hunk(hunkRanges(hunk), headingAt(hunk.oldStart), 0, 0);
      let j = hunk.newStart;
      for (const change of hunk.changes) {
        for (; j < change.newStart; j++) context(j);
        for (let i = 0; i < change.oldCount; i++) before.push(line(a, change.oldStart + i));
        for (; j < change.newStart + change.newCount; j++) after.push(line(b, j));
      }
      for (; j < hunk.newStart + hunk.newCount; j++) context(j);
    }
    flush();
  }

  /** Everything removed and everything added. */
  #rewrite(
    before: Uint8Array,
    after: Uint8Array,
    labelA: ByteString,
    labelB: ByteString,
    path: ByteString,
  ): void {
    const painter = this.#painter;
    const a = new Lines(before), b = new Lines(after);
    const range = (n: number): string => n === 0 ? "0,0" : n === 1 ? "1" : `1,${n}`;
    painter.labels(labelA, labelB);
    const removed = this.#options.irreversibleDelete ? "?,?" : range(a.count);
    painter.rewriteHunk(`@@ -${removed} +${range(b.count)} @@`);
    painter.file(this.#options.whitespace?.(path), blankAtEnd(before, after));
    for (const [lines, kind] of [[a, "old"], [b, "new"]] as const) {
      if (kind === "old" && this.#options.irreversibleDelete) continue;
      for (let i = 0; i < lines.count; i++) {
        const text = lines.text(i);
        const end = text.endsWith("\n");
        painter[kind](end ? text.slice(0, -1) : text);
        if (!end) painter.plain(NO_END);
      }
    }
  }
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
  const changes = compareLines(a, b, options);
  if (options.ignoreLines !== undefined && options.ignoreLines.length > 0) {
    ignoreMatching(a, b, changes, options.ignoreLines);
  }
  const hunks = makeHunks(a, b, changes, options);
  return { a, b, hunks, headingAt: headingsAbove(a, options.heading) };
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

/** Marks changes whose lines all match one of the patterns as not worth showing. */
function ignoreMatching(
  a: Lines,
  b: Lines,
  changes: LineChange[],
  patterns: readonly ((line: ByteString) => boolean)[],
): void {
  const matches = (text: ByteString): boolean => {
    const line = text.replace(/\n$/, "");
    return patterns.some((pattern) => pattern(line));
  };
  for (const change of changes) {
    let ignored = true;
    for (let i = 0; ignored && i < change.oldCount; i++) {
      ignored = matches(a.text(change.oldStart + i));
    }
    for (let i = 0; ignored && i < change.newCount; i++) {
      ignored = matches(b.text(change.newStart + i));
    }
    if (ignored) change.ignored = true;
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

const BASE85 =
  "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz!#$%&()*+-;<=>?@^_`{|}~";

function binaryPatch(before: Uint8Array, after: Uint8Array, level: number): ByteString {
  return `GIT binary patch\n${binaryHunk(before, after, level)}${binaryHunk(after, before, level)}`;
}

/** One direction of a binary patch: the whole content, or a delta where that is shorter. */
function binaryHunk(from: Uint8Array, to: Uint8Array, level: number): ByteString {
  let literal = new Uint8Array(zlib().deflateSync(to, { level }));
  let out = `literal ${to.length}\n`;
  const delta = from.length > 0 && to.length > 0
    ? new DeltaIndex(from).make(to, literal.length)
    : undefined;
  if (delta !== undefined) {
    const packed = new Uint8Array(zlib().deflateSync(delta, { level }));
    if (packed.length < literal.length) {
      literal = packed;
      out = `delta ${delta.length}\n`;
    }
  }
  for (let at = 0; at < literal.length; at += 52) {
    const line = literal.subarray(at, at + 52);
    out += String.fromCharCode(line.length <= 26 ? 64 + line.length : 96 + line.length - 26);
    for (let i = 0; i < line.length; i += 4) {
      let word = 0;
      for (let k = 0; k < 4; k++) word = word * 256 + (line[i + k] ?? 0);
      let text = "";
      for (let k = 0; k < 5; k++) {
        text = BASE85[word % 85] + text;
        word = Math.floor(word / 85);
      }
      out += text;
    }
    out += "\n";
  }
  return `${out}\n`;
}

/** Lines added and removed; `undefined` counts for binary files. */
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
 */
export function diffStats(
  store: ObjectStore,
  pairs: DiffPair[],
  options: DiffFormatOptions,
): FileStat[] {
  const out: FileStat[] = [];
  for (const pair of pairs) {
    if (pair.status === "U") {
      out.push({ pair, added: 0, deleted: 0, binary: false, unmerged: true });
      continue;
    }
    const sameId = pair.old.idKnown && pair.new.idKnown &&
      pair.old.id === pair.new.id;
    if (isBigBinary(store, pair.old, options) || isBigBinary(store, pair.new, options)) {
      const [deleted = 0, added = 0] = sameId
        ? []
        : [contentSize(store, pair.old), contentSize(store, pair.new)];
      out.push({ pair, added, deleted, binary: true, unmerged: false });
      continue;
    }
    if (sameId && pair.old.mode !== 0 && pair.new.mode !== 0) {
      const binary = isFileMode(pair.new.mode) && !options.text &&
        isBinaryFile(pair.new, fileContent(store, pair.new), options);
      out.push({ pair, added: 0, deleted: 0, binary, unmerged: false });
      continue;
    }
    const before = fileContent(store, pair.old), after = fileContent(store, pair.new);
    if (
      !options.text &&
      (isBinaryFile(pair.old, before, options) || isBinaryFile(pair.new, after, options))
    ) {
      out.push({
        pair,
        added: after.length,
        deleted: before.length,
        binary: true,
        unmerged: false,
      });
      continue;
    }
    let added = 0, deleted = 0;
    if (pair.status === "M" && pair.score > 0) {
      added = new Lines(after).count;
      deleted = new Lines(before).count;
    } else {
      for (const hunk of compareTexts(before, after, options).hunks) {
        for (const change of hunk.changes) {
          added += change.newCount;
          deleted += change.oldCount;
        }
      }
    }
    // A difference only in ignored whitespace does not count.
    if (added === 0 && deleted === 0 && pair.status === "M" && pair.old.mode === pair.new.mode) {
      continue;
    }
    out.push({ pair, added, deleted, binary: false, unmerged: false });
  }
  return out;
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
  let added = 0, deleted = 0, files = 0;
  for (const stat of stats) {
    if (stat.unmerged) continue;
    files++;
    if (stat.binary) continue;
    added += stat.added;
    deleted += stat.deleted;
  }
  if (stats.length === 0) return "";
  return summaryLine(files, added, deleted);
}

/** ` 1 file changed, 2 insertions(+), 3 deletions(-)` */
export function summaryLine(files: number, added: number, deleted: number): ByteString {
  if (files === 0) return " 0 files changed\n";
  let out = ` ${files} file${files === 1 ? "" : "s"} changed`;
  if (added > 0 || deleted === 0) out += `, ${added} insertion${added === 1 ? "" : "s"}(+)`;
  if (deleted > 0 || added === 0) out += `, ${deleted} deletion${deleted === 1 ? "" : "s"}(-)`;
  return `${out}\n`;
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
  const weigh = (pair: DiffPair): number => {
    if (pair.old.idKnown && pair.new.idKnown && pair.old.id === pair.new.id) return 0;
    if (how.mode === "files") return 1;
    const before = fileContent(store, pair.old), after = fileContent(store, pair.new);
    const { removed, added } = changedBytes(before, after);
    // A file whose lines only changed places still counts.
    return Math.max(1, removed + added);
  };

  const files = how.mode === "lines"
    ? stats.map(({ pair, added, deleted, binary }) => ({
      path: shownPath(pair.new.path, options),
      weight: binary ? Math.ceil((added + deleted) / BYTES_PER_BINARY_LINE) : added + deleted,
    }))
    : pairs.map((pair) => ({ path: shownPath(pair.new.path, options), weight: weigh(pair) }));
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
