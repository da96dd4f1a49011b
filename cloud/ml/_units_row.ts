import { readNumber } from "./_cells.ts";
import type { Table } from "./table.ts";

function isNumber(cell: string): boolean {
  return !Number.isNaN(readNumber(cell, ".")) || !Number.isNaN(readNumber(cell, ","));
}

/** Yields a warning if the first row has no value, or no number where the others have numbers. */
export function* unitsRowWarnings(table: Table): Generator<string> {
  const columns = table.columns.map((name) => table.cells(name));
  const tops = columns.flatMap(([top, ...others]) => {
    const filled = others.filter(Boolean);
    return filled.length > 0 && filled.every(isNumber) ? [top!] : [];
  });

  const isEmpty = columns.every(([top]) => top === "");
  const lacksNumbers = tops.length > 0 && !tops.filter(Boolean).some(isNumber);
  // A record whose numbers are merely missing usually shares a class or category with others.
  const isRecord = tops.every((top) => top === "") &&
    columns.some((cells) => cells[0] && cells.includes(cells[0], 1));

  if (isEmpty || (lacksNumbers && !isRecord)) {
    yield `Line ${
      table.lines[0]
    } looks like a row of units, but is read as data. If it is one, remove it.`;
  }
}
