/**
 * The precision and scale of a decimal, and the length of a text. SQLite's types have neither, so a
 * migration that changes them must rewrite the values: `1.50` and `1.5000` differ in a unique column.
 *
 * @module
 */
import { decimalKey, fitWritten } from "../base/decimal.ts";
import { elementOf } from "../values/encode.ts";
import type { ColumnDefinition } from "../column.ts";
import type { ValueKind } from "../values/value_kind.ts";

/** The limits of a column's values, or of their elements. It is empty if there are none. */
export type Size = Pick<ColumnDefinition, "precision" | "scale" | "length">;

/** A kind, and its size if that is known. */
export interface SizedKind {
  readonly kind: ValueKind;
  readonly size: Size | undefined;
}

const LABEL = /^(?<name>[a-z]+)(?:\((?<numbers>(?:\d+(?:,\d+)?)?)\))?(?<brackets>\[\])?$/;

/** Whether a size is known, and limits the values. */
export function isLimited(size: Size | undefined): size is Size {
  return size?.precision !== undefined || size?.length !== undefined;
}

function numbersOf({ precision, scale = 0, length }: Size): string {
  return precision === undefined ? String(length ?? "") : `${precision},${scale}`;
}

/** Writes a kind with its size, as in `numeric(10,2)[]`. `text()` says that there is no limit. */
export function writeLabel({ kind, size }: SizedKind): string {
  if (size === undefined) return kind;
  const element = elementOf(kind);
  return `${element ?? kind}(${numbersOf(size)})${element === undefined ? "" : "[]"}`;
}

/** Reads what {@linkcode writeLabel} writes. */
export function readLabel(label: string): SizedKind | undefined {
  const groups = LABEL.exec(label)?.groups;
  if (groups === undefined) return undefined;
  const { name, numbers, brackets = "" } = groups;
  const kind = `${name}${brackets}` as ValueKind;
  if (numbers === undefined) return { kind, size: undefined };
  if (numbers === "") return { kind, size: {} };

  const [digits, scale = 0] = numbers.split(",").map(Number) as [number, number?];
  return { kind, size: name === "numeric" ? { precision: digits, scale } : { length: digits } };
}

/** Whether two sizes say the same. */
export function isSameSize(one: Size, other: Size): boolean {
  return numbersOf(one) === numbersOf(other);
}

/** Whether every value of one size is also a value of another. */
export function isWiderSize(from: Size, to: Size): boolean {
  if (to.length !== undefined) return (from.length ?? Infinity) <= to.length;
  if (to.precision === undefined) return true;
  if (from.precision === undefined) return false;

  const [scale, newScale] = [from.scale ?? 0, to.scale ?? 0];
  return scale <= newScale && from.precision - scale <= to.precision - newScale;
}

function fitOne(value: string, size: Size, mayCut: boolean): string | undefined {
  const { precision, scale = 0, length = Infinity } = size;
  if (precision !== undefined) {
    const rounded = fitWritten(value, precision, scale);
    const isEqual = rounded !== undefined && decimalKey(rounded) === decimalKey(value);
    return mayCut || isEqual ? rounded : undefined;
  }

  if (value.length <= length) return value;
  const cut = [...value].slice(0, length).join("");
  return mayCut || cut === value ? cut : undefined;
}

function fitList(list: string, size: Size, mayCut: boolean): string | undefined {
  let items: unknown;
  try {
    items = JSON.parse(list);
  } catch {
    // A function that SQLite calls must not throw.
    return undefined;
  }
  if (!Array.isArray(items)) return undefined;

  const fitted = items.map((item) => item === null ? null : fitOne(String(item), size, mayCut));
  return fitted.includes(undefined) ? undefined : JSON.stringify(fitted);
}

/**
 * A stored value as a column of this kind and size stores it; `undefined` if it does not fit.
 *
 * @param mayCut Whether a decimal may be rounded, and a text cut, as a cast of PostgreSQL's does.
 */
export function fitSize(
  value: string,
  { kind, size = {} }: SizedKind,
  mayCut: boolean,
): string | undefined {
  return (elementOf(kind) === undefined ? fitOne : fitList)(value, size, mayCut);
}
