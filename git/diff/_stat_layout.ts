/**
 * The layout of `--stat` and `--dirstat`, which git-diff(1) describes.
 *
 * @module
 */
import { unicodeWidth } from "@std/cli/unicode-width";
import { type ByteString, decodeText, encodeText } from "../_bytes.ts";
import type { DiffColors } from "./patch_painter.ts";

/** A file in the table of `--stat`. The counts of a binary file are its sizes. */
export interface StatRow {
  readonly name: ByteString;
  readonly added: number;
  readonly deleted: number;
  readonly binary: boolean;
  readonly unmerged: boolean;
}

/** The most columns of the table and of its parts; 0 or nothing stands for the default. */
export interface StatLayout {
  readonly statWidth?: number;
  readonly statNameWidth?: number;
  readonly statGraphWidth?: number;
  readonly colors?: DiffColors | undefined;
}

const DEFAULT_WIDTH = 80;
/** The margins, the ` | ` after the name and the space after the count. */
const FRAME_COLUMNS = 6;
/** A table that would have less room than this for names and bars gets wider than was asked for. */
const MIN_COLUMNS = 16;
const ELLIPSIS = "...";

/** The lines of the table. Long names are cut only to leave the bars a third of the room. */
export function statTable(rows: readonly StatRow[], layout: StatLayout): ByteString {
  const largest = (measure: (row: StatRow) => number) =>
    rows.reduce((most, row) => Math.max(most, measure(row)), 0);
  const mostLines = largest((row) => row.binary ? 0 : row.added + row.deleted);
  const countWidth = largest((row) => row.binary ? "Bin".length : `${mostLines}`.length);

  const room = Math.max(
    MIN_COLUMNS,
    (layout.statWidth || DEFAULT_WIDTH) - FRAME_COLUMNS - countWidth,
  );
  const wantedBar = Math.min(mostLines, layout.statGraphWidth || Infinity);
  const nameWidth = Math.min(
    largest((row) => unicodeWidth(decodeText(row.name))),
    layout.statNameWidth || Infinity,
    room - Math.min(wantedBar, Math.floor(room / 3)),
  );
  const barWidth = Math.min(wantedBar, room - nameWidth);

  const paint = (kind: "old" | "new", text: string) =>
    layout.colors === undefined || text === ""
      ? text
      : layout.colors[kind] + text + layout.colors.reset;
  const figures = ({ added, deleted, binary, unmerged }: StatRow): string => {
    const total = added + deleted;
    if (unmerged) return "Unmerged";
    if (binary) {
      const sizes = ` ${paint("old", `${deleted}`)} -> ${paint("new", `${added}`)} bytes`;
      return "Bin".padStart(countWidth) + (total === 0 ? "" : sizes);
    }
    if (total === 0) return "0".padStart(countWidth);

    const { plus, minus } = divideBar(added, deleted, Math.ceil(total * barWidth / mostLines));
    const bar = paint("new", "+".repeat(plus)) + paint("old", "-".repeat(minus));
    return `${`${total}`.padStart(countWidth)} ${bar}`;
  };

  return rows.map((row) => ` ${fitName(row.name, nameWidth)} | ${figures(row)}\n`).join("");
}

/** Divides a bar between the two signs. Each sign that has lines appears. */
function divideBar(added: number, deleted: number, length: number) {
  if (added === 0) return { plus: 0, minus: length };
  if (deleted === 0) return { plus: length, minus: 0 };
  const plus = Math.max(1, Math.floor(length * added / (added + deleted)));
  return { plus, minus: Math.max(1, length - plus) };
}

/** Pads a name, or keeps its end: whole directories if possible. */
function fitName(name: ByteString, width: number): ByteString {
  const text = decodeText(name);
  if (unicodeWidth(text) <= width) return name + " ".repeat(width - unicodeWidth(text));

  let end = "";
  for (const character of [...text].reverse()) {
    if (unicodeWidth(ELLIPSIS + character + end) > width) break;
    end = character + end;
  }

  const short = ELLIPSIS + end.slice(Math.max(0, end.indexOf("/")));
  return encodeText(short) + " ".repeat(Math.max(0, width - unicodeWidth(short)));
}

/** `a => b`, with the directories that both paths start with and end with outside of braces. */
export function renameText(
  a: ByteString,
  b: ByteString,
  quote: (path: ByteString) => ByteString,
): ByteString {
  const [from, to] = [a.split("/"), b.split("/")];
  const isPlain = [a, b].every((path) => quote(path) === path);
  const places = [...Array(isPlain ? Math.min(from.length, to.length) - 1 : 0).keys()];
  const leading = places.find((at) => from[at] !== to[at]) ?? places.length;
  // Behind a directory, a side may be left empty: `src/{ => util}/a.c`.
  const trailing =
    places.find((at) => leading + at > places.length || from.at(-1 - at) !== to.at(-1 - at)) ??
      places.length;

  const change = [from, to].map((parts) =>
    quote(parts.slice(leading, parts.length - trailing).join("/"))
  ).join(" => ");
  const shown = from.toSpliced(leading, from.length - leading - trailing, `{${change}}`);
  return shown.length === 1 ? change : shown.join("/");
}

/** A directory with changes in it or below it. */
interface Directory {
  /** The changes that are not yet accounted for by a line of a directory below. */
  weight: number;
  hasFiles: boolean;
  subdirectories: number;
}

/**
 * The lines of `--dirstat` for files with the weights of their changes. A directory comes after
 * those below it, and is left out if all its changes are in one of them.
 */
export function directoryShares(
  files: readonly { path: ByteString; weight: number }[],
  { cumulative, leastThousandths }: { cumulative: boolean; leastThousandths: number },
): ByteString {
  const parentOf = (path: ByteString) => path.slice(0, path.lastIndexOf("/", path.length - 2) + 1);
  const directories = new Map<ByteString, Directory>();
  let total = 0;

  for (const { path, weight } of files) {
    if (weight === 0) continue;
    total += weight;
    for (let name = parentOf(path); name !== "" && !directories.has(name); name = parentOf(name)) {
      directories.set(name, { weight: 0, hasFiles: false, subdirectories: 0 });
    }
    const directory = directories.get(parentOf(path));
    if (directory === undefined) continue;
    directory.weight += weight;
    directory.hasFiles = true;
  }

  // No byte sorts behind this mark, so a directory follows everything in it.
  const deepestFirst = [...directories.keys()].map((name) => `${name}\u0100`).sort();
  let out = "";
  for (const name of deepestFirst.map((key) => key.slice(0, -1))) {
    const { weight, hasFiles, subdirectories } = directories.get(name)!;
    const share = Math.floor(weight * 1000 / total);
    const isShown = weight > 0 && share >= leastThousandths && (hasFiles || subdirectories > 1);
    if (isShown) out += `${(share / 10).toFixed(1).padStart(6)}% ${name}\n`;

    const parent = directories.get(parentOf(name));
    if (parent === undefined) continue;
    parent.subdirectories++;
    if (cumulative || !isShown) parent.weight += weight;
  }
  return out;
}
