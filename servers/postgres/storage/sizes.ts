// The estimated sizes by which values count against the memory limits.
import { Decimal } from "../types/decimal.ts";
import { SqlRow, type Value } from "../types/type.ts";
import { cellsOf, LazyValue, lazyValuesOf } from "./lazy_row.ts";

/** In a folder, a value of this size gets a page of its own. */
export const MIN_LARGE_BYTES = 8 * 1024;
/** Handling so much of a large value takes about as long as handling a small row. */
export const BYTES_PER_ROW_OF_WORK = 256;
/** The memory of a reference to such a page. */
export const REFERENCE_BYTES = 400;
const OBJECT_BYTES = 40, POINTER_BYTES = 8;
/** A value that contains the same parts many times over could take forever to count. */
const MAX_COUNTED_BYTES = 2 ** 29;

function objectBytes(root: object): number {
  let bytes = 0;
  for (const pending = [root]; pending.length > 0 && bytes < MAX_COUNTED_BYTES;) {
    const value = pending.pop()!;
    if (value instanceof LazyValue) {
      bytes += value.memoryBytes;
      continue;
    }

    bytes += OBJECT_BYTES;
    if (ArrayBuffer.isView(value)) bytes += value.byteLength;
    else if (!isShared(value)) {
      for (const part of partsOf(value)) {
        if (typeof part === "object" && part !== null) pending.push(part);
        else bytes += valueBytes(part);
      }
    }
  }
  return bytes;
}

function partsOf(value: object): Iterable<Value> {
  if (Array.isArray(value)) return cellsOf(value);
  if (value instanceof Map) return value;
  return value instanceof SqlRow ? value.values : Object.values(value);
}

/** Whether it is a stored tuple, a type or a catalog object, to which a row only refers. */
export function isShared(value: object): boolean {
  return "rowId" in value || "oid" in value;
}

export function valueBytes(value: Value): number {
  if (typeof value === "string") return 3 * POINTER_BYTES + value.length;
  if (typeof value === "bigint") return 3 * POINTER_BYTES + (value.toString(16).length >> 1);
  if (typeof value !== "object" || value === null) return POINTER_BYTES;
  if (value instanceof Decimal) return OBJECT_BYTES + valueBytes(value.units);
  return value instanceof Map ? mapBytes(value) : objectBytes(value);
}

/** Most `jsonb` objects have only scalars, and need no stack. */
function mapBytes(map: Map<Value, Value>): number {
  let bytes = OBJECT_BYTES;
  for (const [key, value] of map) {
    if (typeof value === "object" && value !== null && !(value instanceof Decimal)) {
      return objectBytes(map);
    }
    bytes += OBJECT_BYTES + valueBytes(key) + valueBytes(value);
  }
  return bytes;
}

/** It counts the values that are in pages of their own, but does not read them. */
export function rowBytes(row: readonly Value[]): number {
  const cells = cellsOf(row);
  let bytes = OBJECT_BYTES + 2 * POINTER_BYTES;
  for (let i = 0; i < cells.length; i++) bytes += valueBytes(cells[i]!);
  return bytes;
}

/** The part of a row's size that it keeps in memory, which is without the values in pages of their own. */
export function heldBytes(row: readonly Value[], sizeBytes: number): number {
  if (sizeBytes < MIN_LARGE_BYTES) return sizeBytes;
  return lazyValuesOf(row)
    .reduce((rest, { memoryBytes }) => rest - memoryBytes + REFERENCE_BYTES, sizeBytes);
}
