// A slice of a string or a buffer keeps the whole alive, such as a script or a client's message, so what
// is stored gets its own copy. Parts are replaced in place by equal ones, which nobody can observe.
import { detach } from "../../../_internal/detach.ts";
import { Decimal } from "../types/decimal.ts";
import { SqlArray, SqlRow, type Value } from "../types/type.ts";
import { cellsOf, LazyValue } from "./lazy_row.ts";
import { isShared } from "./sizes.ts";

const MAX_DEPTH = 1_000;
/** A value that contains the same parts many times over could take forever to visit. */
const MAX_VISITS = 2 ** 24;
/** Short buffers share pools of this size. */
const POOL_BYTES = 8 * 1024;

let visits = 0;

function detached(value: Value, depth: number): Value {
  if (typeof value === "string") return detach(value);
  if (typeof value !== "object" || value === null || value instanceof Decimal) return value;
  if (depth > MAX_DEPTH || ++visits > MAX_VISITS) return value;
  if (value instanceof Uint8Array) {
    const isSlice = value.buffer.byteLength > Math.max(POOL_BYTES, 2 * value.length);
    return isSlice ? new Uint8Array(value) : value;
  }
  if (value instanceof Map) {
    // A new one, since replacing keys would disturb a query that is iterating over it.
    const copy = new Map<string, Value>();
    for (const [key, item] of value) copy.set(detach(key), detached(item, depth + 1));
    return copy;
  }
  if (value instanceof SqlArray || value instanceof SqlRow) detachItems(value.values, depth);
  else if (Array.isArray(value)) detachItems(value, depth);
  else if (!isShared(value)) detachProperties(value, depth);
  return value;
}

function detachItems(items: readonly Value[], depth: number): void {
  for (let i = 0; i < items.length; i++) (items as Value[])[i] = detached(items[i]!, depth + 1);
}

function detachProperties(object: object, depth: number): void {
  const properties = object as Record<string, Value>;
  for (const name of Object.keys(object)) properties[name] = detached(properties[name]!, depth + 1);
}

/**
 * Detaches the values of a row that is about to be stored. Where one equals that of the stored row
 * `like`, as an unchanged column or a constant does, the two share it and nothing is copied.
 */
export function detachRow(row: readonly Value[], like: readonly Value[] | undefined): void {
  const cells = cellsOf(row), likeCells = like && cellsOf(like);
  visits = 0;
  for (let i = 0; i < cells.length; i++) {
    const value = cells[i]!;
    if (typeof value !== "string" && (typeof value !== "object" || value instanceof LazyValue)) {
      continue;
    }
    const known = likeCells?.[i];
    if (known instanceof LazyValue && known.holds(value)) continue;
    (cells as Value[])[i] = (row as Value[])[i] = value === known ? known : detached(value, 0);
  }
}

/** Detaches the strings in an object of the catalog, except in the parts that it shares with its earlier version. */
export function detachMembers(object: object, earlier: object = {}): void {
  const members = object as Record<string, Value>;
  visits = 0;
  for (const name of Object.keys(object)) {
    const value = members[name]!, known = (earlier as typeof members)[name];
    if (value === known) {
      // An equal string may still be another slice.
      if (typeof known === "string") members[name] = known;
    } else if (Array.isArray(value) && Array.isArray(known)) detachMembers(value, known);
    else members[name] = detached(value, 1);
  }
}
