// A stored row may have values that are read only when they are needed. It is still an array of SQL values: such
// an element is a getter. So code that knows nothing of this gets the right values, and at worst reads too many.
// Code that copies or measures rows takes their cells instead, in which a `LazyValue` stands for itself.
import type { Value } from "../types/type.ts";

type Row = readonly Value[];

const CELLS = Symbol("cells");

type LazyRow = Row & { [CELLS]?: Row };

/** A value that may not be in memory. It is never NULL, and never leaves the cells of a row. */
export abstract class LazyValue {
  /** The result of `valueBytes()` for the value. */
  abstract readonly memoryBytes: number;
  abstract load(): Value;
  /** Whether `load()` is known to give this very value, without a read. */
  abstract holds(value: Value): boolean;
}

/** By index. All rows share them. */
const getters: PropertyDescriptor[] = [];

function getterAt(index: number): PropertyDescriptor {
  return getters[index] ??= {
    enumerable: true,
    get(this: LazyRow) {
      return (this[CELLS]![index] as LazyValue).load();
    },
  };
}

/** The values of a row, with a `LazyValue` in place of each that has one. For most rows it is the row itself. */
export function cellsOf(row: Row): Row {
  return (row as LazyRow)[CELLS] ?? row;
}

export function isLazyRow(row: Row): boolean {
  return (row as LazyRow)[CELLS] !== undefined;
}

/** Turns a new array of cells into a row, in place. It must not be changed afterwards. */
export function rowOfCells(cells: Value[]): Value[] {
  for (let i = 0; i < cells.length; i++) {
    if (!(cells[i] instanceof LazyValue)) continue;
    (cells as LazyRow)[CELLS] ??= cells.slice();
    Object.defineProperty(cells, i, getterAt(i));
  }
  return cells;
}

/** Like `row.with()`, but reads no value. */
export function withValue(row: Row, index: number, value: Value): Row {
  return rowOfCells(cellsOf(row).with(index, value));
}

/** The lazy values of a row, and of the rows in it, which those of the change log have. */
export function lazyValuesOf(row: Row): LazyValue[] {
  const found: LazyValue[] = [];
  for (const cell of cellsOf(row)) {
    if (cell instanceof LazyValue) found.push(cell);
    else if (Array.isArray(cell) && isLazyRow(cell)) found.push(...lazyValuesOf(cell));
  }
  return found;
}
