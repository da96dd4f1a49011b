import { readNumber } from "./_cells.ts";
import type { Table } from "./table.ts";

function isNumber(cell: string): boolean {
  return !Number.isNaN(readNumber(cell, ".")) || !Number.isNaN(readNumber(cell, ","));
}

/** Yields a warning if the first row has no value, or only words where the others have numbers. */
export function* unitsRowWarnings(table: Table): Generator<string> {
  const columns = table.columns.map((name) => table.cells(name));
  const tops = columns.flatMap(([top, ...others]) => {
    const filled = others.filter(Boolean);
    return top && filled.length > 0 && filled.every(isNumber) ? [top] : [];
  });

  const isEmpty = columns.every(([top]) => top === "");
  if (isEmpty || (tops.length > 0 && !tops.some(isNumber))) {
    yield `Line ${
      table.lines[0]
    } looks like a row of units, but is read as data. If it is one, remove it.`;
  }
}
