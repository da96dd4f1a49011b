/**
 * Lists in columns, as `column.*` asks for them.
 *
 * @module
 */
import { unicodeWidth } from "@std/cli/unicode-width";
import { type ByteString, decodeText, joinLines } from "../_bytes.ts";
import { GitError } from "../errors.ts";

// deno-lint-ignore no-control-regex
const COLOR = /\x1b\[[\d;]*m/g;

/** How a list is laid out. */
export interface ColumnLayout {
  /** Whether columns are used at all; `auto` on terminals. */
  when: "always" | "never" | "auto";
  /** Columns filled first, rows filled first, or one name to a line. */
  fill: "column" | "row" | "plain";
  /** Columns as narrow as they can be. */
  dense: boolean;
}

const WORDS: ReadonlyMap<string, Partial<ColumnLayout>> = new Map([
  ["always", { when: "always" }],
  ["never", { when: "never" }],
  ["auto", { when: "auto" }],
  ["column", { fill: "column" }],
  ["row", { fill: "row" }],
  ["plain", { fill: "plain" }],
  ["dense", { dense: true }],
  ["nodense", { dense: false }],
]);

/** Changes a layout by a list of words; throws `GitError` ("invalid") for an unknown one. */
export function parseColumnLayout(text: ByteString, layout: ColumnLayout): ColumnLayout {
  const given: Partial<ColumnLayout> = {};
  for (const word of text.match(/[^ ,]+/g) ?? []) {
    if (!WORDS.has(word)) throw new GitError("invalid", `'${word}' is not a setting for columns`);
    Object.assign(given, WORDS.get(word));
  }

  // Asking for a way to fill columns is asking for columns.
  return { ...layout, ...given.fill !== undefined && { when: "always" }, ...given };
}

/** Lays names out in columns over at most `width` columns of text. */
export function formatColumns(
  names: readonly ByteString[],
  layout: ColumnLayout,
  options: { width: number; padding?: number; indent?: ByteString },
): ByteString {
  const { width, padding = 1, indent = "" } = options;
  if (layout.fill === "plain" || names.length === 0) {
    return joinLines(names.map((name) => indent + name));
  }

  const sizes = names.map((name) => unicodeWidth(decodeText(name.replace(COLOR, ""))));
  const cell = sizes.reduce((most, size) => Math.max(most, size), 0) + padding;
  const room = width - indent.length;
  const gridOf = (rowCount: number, columnCount = Math.ceil(names.length / rowCount)) => {
    const rows: number[][] = Array.from({ length: rowCount }, () => []);
    const widths: number[] = [];
    for (const [index, size] of sizes.entries()) {
      const row = rows[layout.fill === "row" ? Math.floor(index / columnCount) : index % rowCount]!;
      widths[row.length] = Math.max(widths[row.length] ?? 0, layout.dense ? size + padding : cell);
      row.push(index);
    }
    return { rows, widths, fits: widths.reduce((sum, width) => sum + width) <= room };
  };

  // Equal columns always fit. Dense ones may do with fewer rows.
  const equalColumns = Math.max(1, Math.floor(room / Math.max(1, cell)));
  let grid = gridOf(Math.ceil(names.length / equalColumns), equalColumns);
  for (
    let columns = equalColumns + 1;
    layout.dense && columns <= Math.min(room, names.length);
    columns++
  ) {
    const denser = gridOf(Math.ceil(names.length / columns));
    if (denser.fits && denser.rows.length < grid.rows.length) grid = denser;
  }

  return joinLines(
    grid.rows.map((row) =>
      indent + row.map((index, column) =>
        names[index] +
        " ".repeat(
          column === row.length - 1 ? 0 : Math.max(0, grid.widths[column]! - sizes[index]!),
        )
      ).join("")
    ),
  );
}
