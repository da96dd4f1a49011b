/** Tables for a terminal. */
import { unicodeWidth } from "@std/cli";
import { printable } from "./command_line.ts";

/**
 * Returns rows as lines with aligned columns, without a final line break. The columns in `numbers`
 * are aligned to the right. A cell can neither break a line nor steer the terminal.
 */
export function formatTable(
  rows: readonly (readonly unknown[])[],
  numbers: readonly number[] = [],
): string {
  const cells = rows.map((row) =>
    row.map((cell) => printable(String(cell ?? "").replace(/\r?\n|\t/g, " ")))
  );
  const widths: number[] = [];
  for (const row of cells) {
    for (const [i, cell] of row.entries()) widths[i] = Math.max(unicodeWidth(cell), widths[i] ?? 0);
  }
  const pad = (cell: string, i: number): string => {
    const padding = " ".repeat(widths[i]! - unicodeWidth(cell));
    return numbers.includes(i) ? padding + cell : cell + padding;
  };
  return cells.map((row) => row.map(pad).join("  ").trimEnd()).join("\n");
}
