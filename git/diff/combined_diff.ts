/**
 * Combined diffs: a merge result beside all its parents at once (`-c`, `--cc`), in the format that
 * git-diff(1) describes.
 *
 * The result and its parents are laid out as one table. A row is a line, and says which of the
 * versions have it. Hunks are stretches of that table.
 *
 * @module
 */
import { type ByteString, fromByteString, joinLines } from "../_bytes.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import type { ObjectStore } from "../objects/object_store.ts";
import { isFileMode } from "../objects/objects.ts";
import { type DiffFormatOptions, isBinaryFile, octal } from "./diff_format.ts";
import { headingsAbove } from "./hunks.ts";
import { compareLines, type LineDiffOptions } from "./line_diff.ts";
import { Lines } from "./lines.ts";
import { marked } from "./patch_painter.ts";
import { type DiffFile, fileContent, idOf } from "./tree_diff.ts";

/** A parent's version of a file. */
export interface CombinedParent {
  /** Mode; 0 when the parent does not have the file. */
  readonly mode: number;
  /** Its content. */
  readonly id: ObjectId;
  /** Where the parent has it. */
  readonly path: ByteString;
}

/** Options of {@linkcode formatCombined}. */
export interface CombinedOptions extends DiffFormatOptions {
  /** The result is a file in the worktree. It has no id, and is named even without hunks. */
  inWorktree?: boolean;
  /** Name the file of each parent (`--combined-all-paths`). */
  allPaths?: boolean;
}

/** A line of the result or of a parent, without its line feed. */
interface Row {
  readonly text: ByteString;
  readonly inResult: boolean;
  /** The parents, in order, that lack a line of the result, or that have one which it lacks. */
  readonly differing: number[];
}

/** Rows from `start` up to `end`. */
interface Stretch {
  start: number;
  end: number;
}

/**
 * A combined diff of a merge result with its parents; "" when nothing is to be shown. `dense`
 * leaves out the changes where the parents have two variants and the result takes one of them.
 */
export function formatCombined(
  store: ObjectStore,
  path: ByteString,
  parents: readonly CombinedParent[],
  result: DiffFile,
  dense: boolean,
  options: CombinedOptions,
): ByteString {
  const paint = (lines: ByteString[]) =>
    joinLines(lines.map((line) => (options.colors?.meta ?? "") + line + resetOf(options)));
  const header = paint([
    `diff --${dense ? "cc" : "combined"} ${options.quote(path)}`,
    indexLine(store, parents, result, options),
    ...modeLines(parents, result),
  ]);

  const files = [result, ...parents.map((parent) => ({ ...parent, idKnown: true }))];
  const texts = files.map((file) => textOf(store, file, options));
  if (texts.includes(undefined)) return `${header}Binary files differ\n`;

  const [resultLines, ...parentLines] = texts.map((text) => new Lines(text!));
  let hunks = "";
  if (result.mode !== 0) {
    const rows = tabulate(resultLines!, parentLines, options);
    const stretches = chooseStretches(rows, parents.length, dense, options.context ?? 3);
    const heading = options.heading ?? options.driver?.(path)?.heading;
    hunks = formatHunks(
      rows,
      stretches,
      parents.length,
      headingsAbove(resultLines!, heading),
      options,
    );
  }

  const keepsMode = parents.every(({ mode }) => mode === result.mode);
  if (hunks === "" && keepsMode && !options.inWorktree) return "";
  return header + paint(nameLines(path, parents, result, options)) + hunks;
}

function resetOf(options: CombinedOptions): string {
  return options.colors?.reset ?? "";
}

/** The text to compare; `undefined` for a binary file. */
function textOf(store: ObjectStore, file: DiffFile, options: CombinedOptions) {
  const data = fileContent(store, file);
  const convert = options.textconv && isFileMode(file.mode) &&
    options.driver?.(file.path)?.textconv;
  if (convert) return convert(file, data);
  return !options.text && isBinaryFile(file, data, options) ? undefined : data;
}

function indexLine(
  store: ObjectStore,
  parents: readonly CombinedParent[],
  result: DiffFile,
  options: CombinedOptions,
): ByteString {
  const resultId = options.inWorktree ? store.algorithm.zero : idOf(store, result);
  const shorten = (id: ObjectId) => options.fullIndex ? id : options.abbrev(id);
  return `index ${parents.map(({ id }) => shorten(id)).join(",")}..${shorten(resultId)}`;
}

function modeLines(parents: readonly CombinedParent[], result: DiffFile): ByteString[] {
  const modes = parents.map(({ mode }) => octal(mode)).join(",");
  if (parents.every(({ mode }) => mode === result.mode)) return [];
  if (parents.every(({ mode }) => mode === 0)) return [`new file mode ${octal(result.mode)}`];
  return [
    result.mode === 0 ? `deleted file mode ${modes}` : `mode ${modes}..${octal(result.mode)}`,
  ];
}

function nameLines(
  path: ByteString,
  parents: readonly CombinedParent[],
  result: DiffFile,
  options: CombinedOptions,
): ByteString[] {
  const { oldPrefix = "a/", newPrefix = "b/" } = options;
  const name = (exists: boolean, text: ByteString) => exists ? options.quote(text) : "/dev/null";

  const oldNames = options.allPaths
    ? parents.map((parent) => name(parent.mode !== 0, oldPrefix + parent.path))
    : [name(parents.some(({ mode }) => mode !== 0), oldPrefix + path)];
  const newName = name(result.mode !== 0, newPrefix + path);
  return [...oldNames.map((oldName) => `--- ${oldName}`), `+++ ${newName}`];
}

function rowsOf(lines: Lines, start: number, count: number, parent?: number): Row[] {
  return Array.from({ length: count }, (_, i) => ({
    text: lines.text(start + i).replace(/\n$/, ""),
    inResult: parent === undefined,
    differing: parent === undefined ? [] : [parent],
  }));
}

function tabulate(result: Lines, parents: readonly Lines[], options: LineDiffOptions): Row[] {
  const kept = rowsOf(result, 0, result.count);
  /** The rows of removed lines, by the line of the result that they come before. */
  const removed = new Map<number, Row[]>();

  for (const [parent, lines] of parents.entries()) {
    for (const { oldStart, oldCount, newStart, newCount } of compareLines(lines, result, options)) {
      for (let i = newStart; i < newStart + newCount; i++) kept[i]!.differing.push(parent);
      const rows = rowsOf(lines, oldStart, oldCount, parent);
      removed.set(newStart, interleave(removed.get(newStart) ?? [], rows, options));
    }
  }

  const rows = kept.flatMap((row, i) => [...removed.get(i) ?? [], row]);
  return rows.concat(removed.get(result.count) ?? []);
}

/** Adds one parent's removed rows to those of earlier parents. A line that both have is one row. */
function interleave(earlier: Row[], later: Row[], options: LineDiffOptions): Row[] {
  if (earlier.length === 0) return later;

  const bytesOf = (rows: Row[]) => fromByteString(joinLines(rows.map(({ text }) => text)));
  const end = { oldStart: earlier.length, oldCount: 0, newStart: later.length, newCount: 0 };
  const rows: Row[] = [];
  let i = 0;
  let j = 0;

  const changes = compareLines(new Lines(bytesOf(earlier)), new Lines(bytesOf(later)), options);
  for (const change of [...changes, end]) {
    while (i < change.oldStart) {
      earlier[i]!.differing.push(...later[j++]!.differing);
      rows.push(earlier[i++]!);
    }
    while (i < change.oldStart + change.oldCount) rows.push(earlier[i++]!);
    while (j < change.newStart + change.newCount) rows.push(later[j++]!);
  }
  return rows;
}

/** The stretches of rows to show, with their context. */
function chooseStretches(
  rows: readonly Row[],
  parentCount: number,
  dense: boolean,
  context: number,
): Stretch[] {
  const changed = [...rows.keys()].filter((at) => rows[at]!.differing.length > 0);
  // The merge just took one side if all changes are against the same parents, and not against all.
  const isOwnWork = (group: readonly number[]) =>
    new Set(group.map((at) => rows[at]!.differing.join())).size > 1 ||
    rows[group[0]!]!.differing.length >= parentCount;
  const shown = dense
    ? groupsWithin(Math.max(1, context), changed).filter(isOwnWork).flat()
    : changed;

  return groupsWithin(2 * context + 1, shown).map((group) => ({
    start: Math.max(0, group[0]! - context),
    end: Math.min(rows.length, group.at(-1)! + 1 + context),
  }));
}

/** Cuts ascending numbers into groups, wherever two are more than `distance` apart. */
function groupsWithin(distance: number, numbers: readonly number[]): number[][] {
  const cuts = [...numbers.keys()].filter((at) =>
    at === 0 || numbers[at]! - numbers[at - 1]! > distance
  );
  return cuts.map((cut, at) => numbers.slice(cut, cuts[at + 1]));
}

function formatHunks(
  rows: readonly Row[],
  stretches: readonly Stretch[],
  parentCount: number,
  headingAt: (line: number) => ByteString,
  options: CombinedOptions,
): ByteString {
  const { frag = "", func = "", context = "" } = options.colors ?? {};
  const reset = resetOf(options);
  const fence = "@".repeat(parentCount + 1);

  // How many lines of each parent, and last of the result, are above the row `counted`.
  const lineCounts = new Array<number>(parentCount + 1).fill(0);
  let counted = 0;
  const linesAbove = (row: number): number[] => {
    for (; counted < row; counted++) {
      const { inResult, differing } = rows[counted]!;
      for (let version = 0; version <= parentCount; version++) {
        if (inResult !== differing.includes(version)) lineCounts[version]!++;
      }
    }
    return [...lineCounts];
  };

  let out = "";
  for (const { start, end } of stretches) {
    const above = linesAbove(start);
    const ranges = linesAbove(end).map((count, version) =>
      `${version < parentCount ? "-" : "+"}${above[version]! + 1},${count - above[version]!}`
    );
    const heading = headingAt(above[parentCount]!).slice(1);

    out += `${frag}${fence} ${ranges.join(" ")} ${fence}${reset}`;
    out += heading === "" ? "\n" : `${context} ${reset}${func}${heading}${reset}\n`;
    for (let i = start; i < end; i++) out += formatRow(rows[i]!, parentCount, options);
  }
  return out;
}

function formatRow(row: Row, parentCount: number, options: CombinedOptions): ByteString {
  const sign = row.inResult ? "+" : "-";
  const columns = Array.from(
    { length: parentCount },
    (_, i) => row.differing.includes(i) ? sign : " ",
  );
  const kind = row.differing.length === 0 ? "context" : row.inResult ? "new" : "old";
  return `${marked(options.colors?.[kind] ?? "", columns.join(""), row.text, resetOf(options))}\n`;
}
