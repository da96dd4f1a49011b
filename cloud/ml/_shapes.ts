/** Shapes and strides, and loops over strided arrays. */
import { describeValue } from "../../_internal/options.ts";
import { MlError } from "./errors.ts";

/** The length of each axis. A scalar has none. */
export type Shape = readonly number[];

/** The place of a tensor's elements in an array. */
export interface Layout {
  readonly shape: Shape;
  readonly strides: readonly number[];
  readonly offset: number;
}

export function sizeOf(shape: Shape): number {
  return shape.reduce((size, length) => size * length, 1);
}

export function formatShape(shape: Shape): string {
  return `[${shape.join(", ")}]`;
}

export function isSameShape(a: Shape, b: Shape): boolean {
  return a.length === b.length && a.every((length, axis) => length === b[axis]);
}

export function isShape(value: unknown): value is Shape {
  return Array.isArray(value) &&
    value.every((length) => Number.isSafeInteger(length) && length >= 0);
}

/** Returns a copy of a shape that a user gave. */
export function checkShape(shape: Shape): Shape {
  if (isShape(shape)) return [...shape];
  const given = Array.isArray(shape) ? formatShape(shape) : describeValue(shape);
  throw new TypeError(`Cannot use ${given} as a shape: it must be an array of whole numbers`);
}

export function mismatch(operation: string, a: Shape, b: Shape, reason: string): MlError {
  return new MlError(
    "shape_mismatch",
    `Cannot apply ${operation} to shapes ${formatShape(a)} and ${formatShape(b)}: ${reason}`,
  );
}

/** Returns an axis counted from the front; a negative one counts from the end. */
export function axisOf(operation: string, shape: Shape, axis: number): number {
  if (Number.isInteger(axis) && axis >= -shape.length && axis < shape.length) {
    return axis < 0 ? axis + shape.length : axis;
  }
  throw new MlError(
    "out_of_range",
    `Cannot apply ${operation}: shape ${formatShape(shape)} has no axis ${describeValue(axis)}`,
  );
}

/** Returns the number of elements before, along and after an axis. */
export function around(shape: Shape, axis: number): [outer: number, length: number, inner: number] {
  return [sizeOf(shape.slice(0, axis)), shape[axis]!, sizeOf(shape.slice(axis + 1))];
}

/** Returns the row-major layout. */
export function denseLayout(shape: Shape, offset = 0): Layout {
  const strides = shape.map(() => 1);
  for (let axis = shape.length - 1; axis > 0; axis--) {
    strides[axis - 1] = strides[axis]! * shape[axis]!;
  }
  return { shape, strides, offset };
}

export function isDense({ shape, strides }: Layout): boolean {
  for (let axis = shape.length - 1, step = 1; axis >= 0; step *= shape[axis--]!) {
    if (shape[axis] !== 1 && strides[axis] !== step) return false;
  }
  return true;
}

/** Returns the shape that both broadcast to, by NumPy's rules, if there is one. */
export function broadcastShapes(a: Shape, b: Shape): Shape | undefined {
  const shape: number[] = [];
  for (let back = Math.max(a.length, b.length); back > 0; back--) {
    const left = a[a.length - back] ?? 1, right = b[b.length - back] ?? 1;
    if (left !== right && left !== 1 && right !== 1) return undefined;
    shape.push(left === 1 ? right : left);
  }
  return shape;
}

/** Returns a layout that repeats the elements to fill a larger shape. */
export function broadcastLayout(from: Layout, shape: Shape): Layout {
  const added = shape.length - from.shape.length;
  const strides = shape.map((length, axis) =>
    from.shape[axis - added] === length ? from.strides[axis - added]! : 0
  );
  return { shape, strides, offset: from.offset };
}

/** Calls `visit` for each run of evenly spaced elements, in row-major order. */
export function eachRun(
  { shape, strides, offset }: Layout,
  visit: (denseAt: number, at: number, step: number, count: number) => void,
): void {
  const size = sizeOf(shape), step = strides.at(-1) ?? 0;
  let outer = shape.length, count = 1;
  while (outer > 0 && strides[outer - 1] === step * count) count *= shape[--outer]!;
  const index = shape.map(() => 0);
  for (let denseAt = 0, at = offset; denseAt < size; denseAt += count) {
    visit(denseAt, at, step, count);
    for (let axis = outer - 1; axis >= 0; axis--) {
      at += strides[axis]!;
      if (++index[axis]! < shape[axis]!) break;
      at -= strides[axis]! * shape[axis]!;
      index[axis] = 0;
    }
  }
}

/** Copies the elements of a layout into `out` in row-major order. */
export function gather(out: Float32Array, from: Float32Array, layout: Layout): Float32Array {
  eachRun(layout, (to, at, step, count) => {
    if (step === 1 && count > 32) out.set(from.subarray(at, at + count), to);
    else for (let i = 0; i < count; i++) out[to + i] = from[at + i * step]!;
  });
  return out;
}

/** The transpose of {@linkcode gather}: sums dense values into the places of a layout. */
export function scatter(out: Float32Array, values: Float32Array, layout: Layout): Float32Array {
  const sums = new Float64Array(out.length);
  eachRun(layout, (from, at, step, count) => {
    for (let i = 0; i < count; i++) sums[at + i * step]! += values[from + i]!;
  });
  out.set(sums);
  return out;
}
