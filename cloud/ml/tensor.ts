/**
 * Tensors, their lifetimes and the tape. An operation computes its values at once and, if an input
 * requires gradients, notes one function for each input that turns the result's gradient into that
 * input's. `backward()` calls them from the latest operation to the earliest.
 */
import { checkOptions, checkValue, describeValue } from "../../_internal/options.ts";
import { contentsOf } from "./_contents.ts";
import { apply, columnsOf, multiply, rowsOf } from "./_kernels.ts";
import { allocate, release } from "./_pool.ts";
import {
  around,
  axisOf,
  broadcastLayout,
  broadcastShapes,
  checkShape,
  denseLayout,
  formatShape,
  gather,
  isDense,
  isSameShape,
  type Layout,
  mismatch,
  scatter,
  type Shape,
  sizeOf,
} from "./_shapes.ts";
import { MlError } from "./errors.ts";
import { sharedRandom } from "./random.ts";

/** A number, or arrays of numbers nested to any depth. */
export type NestedNumbers = number | ArrayLike<number> | readonly NestedNumbers[];

/** Options of a reduction. */
export interface ReduceOptions {
  /** Keep the reduced axes, with length 1. Default false. */
  keepDims?: boolean;
}

/** An input of an operation, with the function that gives its gradient from the result's. */
export type Edge = readonly [input: Tensor, gradient: (outer: Tensor) => Tensor];

interface Storage {
  readonly array: Float32Array;
  users: number;
}

const MAX_RANK = 16;

let isRecording = true;
let created = 0;
/** The tensors of the innermost scope, in order of creation. */
let scoped: Tensor[] | undefined;

/** Makes the result of an operation, which takes over `values`. */
export let record: (name: string, values: Float32Array, shape: Shape, ...edges: Edge[]) => Tensor;
/** Runs the tape backwards from a tensor. `inspect` sees each gradient with the operation that made it. */
export let propagate: (root: Tensor, inspect?: (gradient: Tensor, name: string) => void) => void;
/** Returns the parameters that a tensor was computed from. */
export let parametersOf: (root: Tensor) => Tensor[];

/** Throws unless a value is a tensor, and returns it. */
export function checkTensor(operation: string, value: unknown): Tensor {
  if (value instanceof Tensor) return value;
  throw new TypeError(
    `Cannot apply ${operation} to ${describeValue(value)}: make a tensor with Tensor.from()`,
  );
}

/** Throws unless all indices are whole numbers below `length`. */
export function checkIndices(operation: string, indices: ArrayLike<number>, length: number): void {
  for (let i = 0; i < indices.length; i++) {
    const index = indices[i]!;
    if (Number.isInteger(index) && index >= 0 && index < length) continue;
    throw new MlError(
      "out_of_range",
      `Cannot apply ${operation}: ${index} at position ${i} is not an index from 0 to ${
        length - 1
      }`,
    );
  }
}

/** Applies a function to each element. `slope` gives its derivative from the argument and the result. */
export function mapElements(
  name: string,
  input: Tensor,
  compute: (x: number) => number,
  slope: (x: number, y: number) => number,
): Tensor {
  const x = input.data, y = allocate(x.length);
  for (let i = 0; i < x.length; i++) y[i] = compute(x[i]!);
  const result: Tensor = record(name, y, input.shape, [input, (outer) => {
    const x = input.data, y = result.data, g = outer.data, out = allocate(x.length);
    for (let i = 0; i < x.length; i++) out[i] = g[i]! * slope(x[i]!, y[i]!);
    return record(name, out, input.shape);
  }]);
  return result;
}

function isList(value: unknown): value is ArrayLike<unknown> {
  return Array.isArray(value) || (ArrayBuffer.isView(value) && "length" in value);
}

function flatten(values: unknown, shape: Shape, axis: number, out: Float32Array, at: number): void {
  const expected = shape.slice(axis);
  if (!isList(values) || values.length !== shape[axis]) {
    const found = isList(values) ? [values.length] : [];
    throw mismatch("Tensor.from()", expected, found, "the rows differ in length");
  }
  const step = sizeOf(expected.slice(1));
  for (let i = 0; i < values.length; i++) {
    const value = values[i];
    if (axis < shape.length - 1) flatten(value, shape, axis + 1, out, at + i * step);
    else if (typeof value === "number") out[at + i] = value;
    else throw new TypeError(`Cannot make a tensor: ${describeValue(value)} is not a number`);
  }
}

/**
 * An array of 32-bit floats with a shape. Operations return new tensors and broadcast as in NumPy;
 * a negative axis counts from the end. They throw an {@linkcode MlError} with the code
 * `shape_mismatch`, `out_of_range` or `disposed`.
 *
 * @example
 * ```ts
 * import { Tensor } from "@groundwork/std/cloud/ml";
 * import { assertEquals } from "@std/assert";
 *
 * using x = Tensor.from([1, 2, 3]).requireGrad();
 * x.mul(x).sum().backward();
 * assertEquals(x.grad?.toArray(), [2, 4, 6]);
 * ```
 */
export class Tensor implements Disposable {
  /** The length of each axis. */
  readonly shape: readonly number[];
  /** The number of elements. */
  readonly size: number;
  /** The name of the operation that made it. */
  readonly operation: string;
  readonly #layout: Layout;
  readonly #sequence = created++;
  #storage: Storage | undefined;
  /** The elements in row-major order: part of the storage, or the latest copy of a strided view. */
  #dense: Float32Array | undefined;
  #edges: readonly Edge[] = [];
  #requiresGrad = false;
  #isKept = false;
  #grad: Tensor | undefined;

  static {
    record = (name, array, shape, ...edges) =>
      new Tensor(name, { array, users: 0 }, denseLayout(shape), edges);
    propagate = (root, inspect) => scope(() => noGrad(() => root.#propagate(inspect)));
    parametersOf = (root) =>
      root.#reach().filter((tensor) => tensor.#requiresGrad && tensor.#edges.length === 0);
  }

  private constructor(name: string, storage: unknown, layout: unknown, edges: unknown) {
    this.#storage = storage as Storage;
    this.#storage.users++;
    this.#layout = layout as Layout;
    this.shape = this.#layout.shape;
    this.size = sizeOf(this.shape);
    this.operation = name;
    if (isRecording) {
      this.#edges = (edges as Edge[]).filter(([input]) => input.#requiresGrad);
      this.#requiresGrad = this.#edges.length > 0;
    }
    scoped?.push(this);
  }

  /** Copies a number, nested arrays or a typed array. With `shape`, the values are laid out in it row by row. */
  static from(values: NestedNumbers, shape?: readonly number[]): Tensor {
    const found: number[] = [];
    for (let at: unknown = values; isList(at) && found.length < MAX_RANK; at = at[0]) {
      found.push(at.length);
    }
    const wanted = shape === undefined ? found : checkShape(shape);
    if (sizeOf(wanted) !== sizeOf(found)) {
      throw mismatch("Tensor.from()", found, wanted, "they differ in size");
    }
    const array = allocate(sizeOf(found));
    if (found.length === 0) flatten([values], [1], 0, array, 0);
    else if (ArrayBuffer.isView(values)) array.set(values as ArrayLike<number>);
    else flatten(values, found, 0, array, 0);
    return record("Tensor.from()", array, wanted);
  }

  /** Returns a tensor with one value everywhere. */
  static full(shape: readonly number[], value: number): Tensor {
    checkValue("Tensor.full()", "value", value, "number");
    shape = checkShape(shape);
    return record("Tensor.full()", allocate(sizeOf(shape)).fill(value), shape);
  }

  /** Returns a tensor of zeros. */
  static zeros(shape: readonly number[]): Tensor {
    return Tensor.full(shape, 0);
  }

  /** Returns values from the standard normal distribution; see {@linkcode setSeed}. */
  static normal(shape: readonly number[]): Tensor {
    const tensor = Tensor.zeros(shape), { data } = tensor;
    for (let i = 0; i < data.length; i++) data[i] = sharedRandom.normal();
    return tensor;
  }

  /** Returns values spread evenly from `low` to `high`; see {@linkcode setSeed}. */
  static uniform(shape: readonly number[], low = 0, high = 1): Tensor {
    const tensor = Tensor.zeros(shape), { data } = tensor;
    for (let i = 0; i < data.length; i++) data[i] = low + (high - low) * sharedRandom.next();
    return tensor;
  }

  /** Joins tensors along an axis; their other axes must be equal. */
  static concat(tensors: readonly Tensor[], axis = 0): Tensor {
    const { shape: first } = checkTensor("concat()", tensors[0]);
    axis = axisOf("concat()", first, axis);
    let total = 0;
    const starts = tensors.map((tensor) => {
      const { shape } = checkTensor("concat()", tensor);
      if (!isSameShape(shape, first.with(axis, shape[axis]!))) {
        throw mismatch("concat()", first, shape, `only axis ${axis} may differ`);
      }
      return (total += shape[axis]!) - shape[axis]!;
    });
    const [outer, , inner] = around(first, axis), out = allocate(outer * total * inner);
    const edges = tensors.map((tensor, index): Edge => {
      const start = starts[index]!, length = tensor.shape[axis]!, run = length * inner;
      const { data } = tensor;
      for (let i = 0; i < outer; i++) {
        out.set(data.subarray(i * run, (i + 1) * run), (i * total + start) * inner);
      }
      return [tensor, (g) => g.slice(axis, start, start + length)];
    });
    return record("concat()", out, first.with(axis, total), ...edges);
  }

  /**
   * The elements in row-major order, valid until the tensor is disposed. This is the tensor's own
   * memory, except for a view with gaps or in another order, which is copied on each access.
   */
  get data(): Float32Array {
    const { array } = this.#live(), layout = this.#layout;
    if (!isDense(layout)) return gather(this.#dense ??= allocate(this.size), array, layout);
    return this.#dense ??= array.subarray(layout.offset, layout.offset + this.size);
  }

  /** Whether gradients flow to or through this tensor. */
  get requiresGrad(): boolean {
    return this.#requiresGrad;
  }

  /** The sum of the gradients that `backward()` has found, for a tensor marked by `requireGrad()`. */
  get grad(): Tensor | undefined {
    return this.#grad;
  }

  /** Replaces the gradient, or clears it. */
  set grad(value: Tensor | undefined) {
    if (value !== undefined && !isSameShape(checkTensor("grad", value).shape, this.shape)) {
      throw mismatch("grad", this.shape, value.shape, "they must be equal");
    }
    const old = this.#grad;
    this.#grad = value?.detach().keep();
    old?.dispose();
  }

  /** Returns the only element. */
  item(): number {
    if (this.size !== 1) throw mismatch("item()", this.shape, [], "it needs exactly one element");
    return this.data[0]!;
  }

  /** Returns a copy of the elements in row-major order. */
  toArray(): number[] {
    return Array.from(this.data);
  }

  /** Returns a copy of the elements, with one array for each index of the first axis. */
  toRows(): number[][] {
    const [, count, width] = around(this.shape, axisOf("toRows()", this.shape, 0)), { data } = this;
    return Array.from({ length: count }, (_, i) => [...data.subarray(i * width, (i + 1) * width)]);
  }

  /** Returns the shape and the first elements. */
  toString(): string {
    if (this.#storage === undefined) return `Tensor ${formatShape(this.shape)} (disposed)`;
    const first = Array.from(this.data.subarray(0, 12), (value) => Number(value.toPrecision(6)));
    return `Tensor ${formatShape(this.shape)}: ${first.join(", ")}${this.size > 12 ? ", …" : ""}`;
  }

  /** Prints the tensor in `console.log()`. */
  [Symbol.for("nodejs.util.inspect.custom")](): string {
    return this.toString();
  }

  /** Makes this tensor a parameter: a start of the tape, whose `grad` is filled by `backward()`. Returns it. */
  requireGrad(): this {
    if (!isDense(this.#layout)) {
      throw new TypeError("Cannot make a strided view a parameter: clone() it first");
    }
    this.#requiresGrad = true;
    this.#edges = [];
    return this;
  }

  /** Lets the tensor outlive the {@linkcode scope} that it was made in. Returns it. */
  keep(): this {
    this.#isKept = true;
    return this;
  }

  /** Whether `keep()` was called. */
  get isKept(): boolean {
    return this.#isKept;
  }

  /** Whether the tensor was disposed. */
  get isDisposed(): boolean {
    return this.#storage === undefined;
  }

  /** Gives the memory back, once no view uses it. */
  dispose(): void {
    const storage = this.#storage;
    if (storage === undefined) return;
    if (--storage.users === 0) release(storage.array);
    if (this.#dense && !isDense(this.#layout)) release(this.#dense);
    this.#storage = this.#dense = this.grad = undefined;
    this.#edges = [];
  }

  /** Calls `dispose()`. */
  [Symbol.dispose](): void {
    this.dispose();
  }

  /** Adds the gradient of this single value to the `grad` of each parameter that it was computed from. */
  backward(): void {
    if (this.size !== 1) throw mismatch("backward()", this.shape, [], "reduce it to one value");
    propagate(this);
  }

  /** Returns a view through which no gradient flows. */
  detach(): Tensor {
    return new Tensor("detach()", this.#live(), this.#layout, []);
  }

  /** Returns a copy with memory of its own. */
  clone(): Tensor {
    const copy = gather(allocate(this.size), this.#live().array, this.#layout);
    return record("clone()", copy, this.shape, [this, (g) => g]);
  }

  /** Returns the elements in another shape, as a view if they are in row-major order. One length may be -1. */
  reshape(shape: readonly number[]): Tensor {
    const free = Array.isArray(shape) ? shape.indexOf(-1) : -1;
    let wanted = checkShape(free < 0 ? shape : shape.with(free, 1));
    if (free >= 0) wanted = wanted.with(free, Math.floor(this.size / sizeOf(wanted)));
    if (sizeOf(wanted) !== this.size) {
      throw mismatch("reshape()", this.shape, shape, "they differ in size");
    }
    const source = isDense(this.#layout) ? this : this.clone();
    const layout = denseLayout(wanted, source.#layout.offset);
    return source.#view("reshape()", layout, (g) => g.reshape(this.shape));
  }

  /** Returns a view with the axes in another order. */
  permute(axes: readonly number[]): Tensor {
    const order = axes.map((axis) => axisOf("permute()", this.shape, axis));
    if (order.length !== this.shape.length || new Set(order).size !== order.length) {
      throw mismatch("permute()", this.shape, axes, "each axis must be named once");
    }
    const { strides, offset } = this.#layout, pick = (from: Shape) => order.map((i) => from[i]!);
    const layout = { shape: pick(this.shape), strides: pick(strides), offset };
    return this.#view("permute()", layout, (g) => g.permute(order.map((_, i) => order.indexOf(i))));
  }

  /** Returns a view with two axes swapped, by default the last two. */
  transpose(first = -2, second = -1): Tensor {
    const a = axisOf("transpose()", this.shape, first);
    const b = axisOf("transpose()", this.shape, second);
    return this.permute(this.shape.map((_, axis) => axis === a ? b : axis === b ? a : axis));
  }

  /** Returns a view of the indices from `start` to below `end` on an axis. Negative ones count from the end. */
  slice(axis: number, start: number, end?: number): Tensor {
    axis = axisOf("slice()", this.shape, axis);
    const length = this.shape[axis]!;
    const [from, to] = [start, end ?? length].map((at) => at < 0 ? at + length : at) as [
      number,
      number,
    ];
    checkIndices("slice()", [from, to, to - from], length + 1);
    const cut = ({ strides, offset }: Layout): Layout => ({
      shape: this.shape.with(axis, to - from),
      strides,
      offset: offset + from * strides[axis]!,
    });
    return this.#view("slice()", cut(this.#layout), (g) => this.#collect(g, cut));
  }

  /** Returns a view that repeats the elements to fill a shape. */
  broadcastTo(shape: readonly number[]): Tensor {
    shape = checkShape(shape);
    const common = broadcastShapes(this.shape, shape);
    if (common === undefined || !isSameShape(common, shape)) {
      throw mismatch("broadcastTo()", this.shape, shape, "only axes of length 1 can grow");
    }
    const layout = broadcastLayout(this.#layout, shape);
    return this.#view("broadcastTo()", layout, (g) => this.#reduce(g));
  }

  /** Picks indices along an axis, which is replaced by the axes of `indices`. */
  take(indices: Tensor | ArrayLike<number>, axis = 0): Tensor {
    axis = axisOf("take()", this.shape, axis);
    const picks = indices instanceof Tensor ? indices.toArray() : Array.from(indices);
    const [outer, length, inner] = around(this.shape, axis), { data } = this;
    checkIndices("take()", picks, length);
    const eachPick = (visit: (from: number, to: number) => void) => {
      for (let i = 0, to = 0; i < outer; i++) {
        for (const pick of picks) visit((i * length + pick) * inner, inner * to++);
      }
    };
    const out = allocate(outer * picks.length * inner);
    eachPick((from, to) => out.set(data.subarray(from, from + inner), to));
    const axes = indices instanceof Tensor ? indices.shape : [picks.length];
    return record("take()", out, this.shape.toSpliced(axis, 1, ...axes), [this, ({ data }) => {
      const sums = allocate(this.size).fill(0);
      eachPick((from, to) => {
        for (let i = 0; i < inner; i++) sums[from + i]! += data[to + i]!;
      });
      return record("take()", sums, this.shape);
    }]);
  }

  /** Adds element by element. */
  add(other: Tensor | number): Tensor {
    return this.#combine("add", other, (g) => g, (g) => g);
  }

  /** Subtracts element by element. */
  sub(other: Tensor | number): Tensor {
    return this.#combine("sub", other, (g) => g, (g) => g.neg());
  }

  /** Multiplies element by element. */
  mul(other: Tensor | number): Tensor {
    return this.#combine("mul", other, (g) => g.mul(other), (g) => g.mul(this));
  }

  /** Divides element by element. */
  div(other: Tensor | number): Tensor {
    const ofDivisor = (g: Tensor) => g.mul(this.div(other).div(other)).neg();
    return this.#combine("div", other, (g) => g.div(other), ofDivisor);
  }

  /** Changes the sign. */
  neg(): Tensor {
    return this.mul(-1);
  }

  /** Raises to a power. */
  pow(exponent: number): Tensor {
    checkValue("pow()", "exponent", exponent, "number");
    const slope = (x: number) => exponent === 0 ? 0 : exponent * x ** (exponent - 1);
    return mapElements("pow()", this, (x) => x ** exponent, slope);
  }

  /** Takes the square root. */
  sqrt(): Tensor {
    return mapElements("sqrt()", this, Math.sqrt, (_, y) => 0.5 / y);
  }

  /** Raises e to each element. */
  exp(): Tensor {
    return mapElements("exp()", this, Math.exp, (_, y) => y);
  }

  /** Takes the natural logarithm. */
  log(): Tensor {
    return mapElements("log()", this, Math.log, (x) => 1 / x);
  }

  /** Takes the absolute value. */
  abs(): Tensor {
    return mapElements("abs()", this, Math.abs, Math.sign);
  }

  /** Limits the elements to a range. */
  clamp(low: number, high: number): Tensor {
    checkValue("clamp()", "low", low, "number");
    checkValue("clamp()", "high", high, "number");
    const limit = (x: number) => Math.min(Math.max(x, low), high);
    return mapElements("clamp()", this, limit, (x) => x >= low && x <= high ? 1 : 0);
  }

  /** Sums over some axes, or all. */
  sum(axes?: number | readonly number[], options: ReduceOptions = {}): Tensor {
    const { keepDims } = checkOptions("sum()", options, { keepDims: "boolean" });
    const chosen = [axes ?? [...this.shape.keys()]].flat()
      .map((axis) => axisOf("sum()", this.shape, axis));
    const kept = this.shape.map((length, axis) => chosen.includes(axis) ? 1 : length);
    const layout = broadcastLayout(denseLayout(kept), this.shape);
    return record(
      "sum()",
      scatter(allocate(sizeOf(kept)), this.data, layout),
      keepDims ? kept : kept.filter((_, axis) => !chosen.includes(axis)),
      [this, (g) => g.reshape(kept).broadcastTo(this.shape)],
    );
  }

  /** Averages over some axes, or all. */
  mean(axes?: number | readonly number[], options?: ReduceOptions): Tensor {
    const sums = this.sum(axes, options);
    return sums.div(this.size / sums.size || 0);
  }

  /** Finds the largest element along an axis, or of all. Its gradient goes to the first of equals. */
  max(axis?: number, options: ReduceOptions = {}): Tensor {
    const { keepDims } = checkOptions("max()", options, { keepDims: "boolean" });
    const flat = this.reshape([this.size]);
    if (axis === undefined) return flat.max(0).reshape(keepDims ? this.shape.map(() => 1) : []);
    axis = axisOf("max()", this.shape, axis);
    const shape = keepDims ? this.shape.with(axis, 1) : this.shape.toSpliced(axis, 1);
    return flat.take(this.#placesOfLargest(axis)).reshape(shape);
  }

  /** Finds the smallest element along an axis, or of all. */
  min(axis?: number, options?: ReduceOptions): Tensor {
    return this.neg().max(axis, options).neg();
  }

  /** Finds the index of the largest element along an axis, by default the last. */
  argmax(axis = -1): Tensor {
    axis = axisOf("argmax()", this.shape, axis);
    const [, length, inner] = around(this.shape, axis);
    const indices = this.#placesOfLargest(axis).map((at) => Math.floor(at / inner) % length);
    return Tensor.from(indices, this.shape.toSpliced(axis, 1));
  }

  /** Multiplies matrices in the last two axes, and broadcasts the others. A vector counts as a row on the left and a column on the right. */
  matmul(other: Tensor): Tensor {
    const a = this.shape, b = checkTensor("matmul()", other).shape;
    const m = a.at(-2) ?? 1, k = a.at(-1), n = b.length > 1 ? b.at(-1)! : 1;
    if (k === undefined || k !== (b.at(-2) ?? b[0])) {
      throw mismatch("matmul()", a, b, "the first needs as many columns as the second has rows");
    }
    const batch = broadcastShapes(a.slice(0, -2), b.slice(0, -2));
    if (batch === undefined) throw mismatch("matmul()", a, b, "the leading axes do not broadcast");
    const left = this.broadcastTo([...batch, m, k]);
    const right = (b.length > 1 ? other : other.reshape([k, 1])).broadcastTo([...batch, k, n]);
    const count = sizeOf(batch), out = allocate(count * m * n);
    const [leftAt, rightAt] = [left.#matrices(), right.#matrices()];
    for (let i = 0; i < count; i++) {
      multiply(out.subarray(i * m * n, (i + 1) * m * n), leftAt(i), rightAt(i), [m, k, n]);
    }
    return record(
      "matmul()",
      out,
      [...batch, ...a.length > 1 ? [m] : [], ...b.length > 1 ? [n] : []],
      [left, (g) => g.reshape([...batch, m, n]).matmul(right.transpose())],
      [right, (g) => left.transpose().matmul(g.reshape([...batch, m, n]))],
    );
  }

  #live(): Storage {
    if (this.#storage) return this.#storage;
    throw new MlError(
      "disposed",
      `Cannot use the result of ${this.operation}, of shape ${formatShape(this.shape)}: it was ` +
        "disposed. Return it from its scope or keep() it, and call backward() before disposing",
    );
  }

  #view(name: string, layout: Layout, gradient: Edge[1]): Tensor {
    return new Tensor(name, this.#live(), layout, [[this, gradient]]);
  }

  /** Sums the gradient of a view into this tensor's shape. */
  #collect(gradient: Tensor, view: (dense: Layout) => Layout): Tensor {
    const sums = scatter(allocate(this.size), gradient.data, view(denseLayout(this.shape)));
    return record("sum()", sums, this.shape);
  }

  /** Sums a gradient over the axes along which this tensor was broadcast. */
  #reduce(gradient: Tensor): Tensor {
    if (isSameShape(gradient.shape, this.shape)) return gradient;
    return this.#collect(gradient, (dense) => broadcastLayout(dense, gradient.shape));
  }

  #combine(
    name: "add" | "sub" | "mul" | "div",
    operand: Tensor | number,
    ofThis: Edge[1],
    ofOther: Edge[1],
  ): Tensor {
    const label = `${name}()`;
    const other = typeof operand === "number" ? Tensor.from(operand) : checkTensor(label, operand);
    const shape = broadcastShapes(this.shape, other.shape);
    if (shape === undefined) {
      throw mismatch(label, this.shape, other.shape, "from the end, axes must be equal or 1");
    }
    using left = this.broadcastTo(shape), right = other.broadcastTo(shape);
    return record(
      label,
      apply(name, [allocate(left.size), left.data, right.data]),
      shape,
      [this, (g) => this.#reduce(ofThis(g))],
      [other, (g) => other.#reduce(ofOther(g))],
    );
  }

  /** Returns a reader of the matrices in the last two axes, which spares a transposed view its copy. */
  #matrices(): (index: number) => ReturnType<typeof rowsOf> {
    using swapped = this.transpose();
    const isSwapped = isDense(swapped.#layout), { data } = isSwapped ? swapped : this;
    const [rows, columns] = this.shape.slice(-2) as [number, number], size = rows * columns;
    return (index) => {
      const part = data.subarray(index * size, (index + 1) * size);
      return isSwapped ? columnsOf(part, rows) : rowsOf(part, columns);
    };
  }

  #placesOfLargest(axis: number): number[] {
    const [outer, length, inner] = around(this.shape, axis), { data } = this;
    if (length === 0) throw mismatch("max()", this.shape, [], "an empty axis has no maximum");
    return Array.from({ length: outer * inner }, (_, line) => {
      const first = Math.floor(line / inner) * length * inner + line % inner;
      let best = first;
      for (let at = first; at < first + length * inner; at += inner) {
        if (data[at]! > data[best]! || Number.isNaN(data[at])) best = at;
      }
      return best;
    });
  }

  /** Returns this tensor and all on the tape that it was computed from. */
  #reach(): Tensor[] {
    const reached = new Set<Tensor>([this]);
    for (const tensor of reached) {
      tensor.#live();
      for (const [input] of tensor.#edges) reached.add(input);
    }
    return [...reached];
  }

  #propagate(inspect?: (gradient: Tensor, name: string) => void): void {
    this.#live();
    if (!this.#requiresGrad) {
      throw new MlError(
        "no_gradient",
        "Cannot find gradients: the value depends on no parameter, or was computed in noGrad()",
      );
    }
    const gradients = new Map<Tensor, Tensor>([[this, Tensor.full(this.shape, 1)]]);
    for (const tensor of this.#reach().sort((a, b) => b.#sequence - a.#sequence)) {
      const outer = gradients.get(tensor)!;
      if (tensor.#edges.length === 0) tensor.grad = tensor.#grad?.add(outer) ?? outer;
      for (const [input, gradientOf] of tensor.#edges) {
        const gradient = gradientOf(outer);
        inspect?.(gradient, tensor.operation);
        gradients.set(input, gradients.get(input)?.add(gradient) ?? gradient);
      }
    }
  }
}

function refusePromise<Result>(owner: string, result: Result): Result {
  if (!(result instanceof Promise)) return result;
  throw new TypeError(`Cannot use ${owner} with an async function: it ends at the first await`);
}

function mayHoldTensors(value: object): boolean {
  return !(value instanceof Tensor) && !ArrayBuffer.isView(value);
}

/**
 * Runs a synchronous function and disposes the tensors that it made, except those marked by `keep()`
 * and those it returns: alone, or at any depth within arrays, maps, sets and objects.
 */
export function scope<Result>(run: () => Result): Result {
  const outer = scoped, own: Tensor[] = scoped = [];
  let returned: unknown[] = [];
  try {
    const result = refusePromise("scope()", run());
    if (result instanceof Tensor) returned = [result];
    else if (typeof result === "object") {
      returned = contentsOf([result], mayHoldTensors).map(([, value]) => value);
    }
    return result;
  } finally {
    scoped = outer;
    for (const tensor of own) {
      if (returned.includes(tensor)) outer?.push(tensor);
      else if (!tensor.isKept) tensor.dispose();
    }
  }
}

/** Returns the tensors that the innermost scope has made so far, in order. */
export function scopedTensors(): readonly Tensor[] {
  return scoped ?? [];
}

/** Runs a synchronous function without recording its operations for gradients. */
export function noGrad<Result>(run: () => Result): Result {
  const wasRecording = isRecording;
  isRecording = false;
  try {
    return refusePromise("noGrad()", run());
  } finally {
    isRecording = wasRecording;
  }
}
