/** The hot element-wise loops as data, from which both the SIMD code and the plain loops are made. */

/** An operation on 32-bit floats. `gate` gives its first operand where the second is positive, else 0. */
export type Operator = "add" | "sub" | "mul" | "div" | "max" | "gate" | "sqrt";

/** An element of an array, a scalar, or an operation. */
export type Term =
  | { readonly array: number }
  | { readonly scalar: number }
  | readonly [Operator, Term, Term?];

/** Assignments to arrays by their numbers, made in order for each element. */
export type Formula = readonly (readonly [array: number, value: Term])[];

const array = (index: number): Term => ({ array: index });
const scalar = (index: number): Term => ({ scalar: index });
const [A, B, C, D] = [array(0), array(1), array(2), array(3)];
const times = (term: Term, factor: number): Term => ["mul", term, scalar(factor)];

export const FORMULAS = {
  add: [[0, ["add", B, C]]],
  sub: [[0, ["sub", B, C]]],
  mul: [[0, ["mul", B, C]]],
  div: [[0, ["div", B, C]]],
  gate: [[0, ["gate", B, C]]],
  atLeast: [[0, ["max", B, scalar(0)]]],
  /** Arrays: weight, gradient, velocity. Scalars: momentum, weight decay, learning rate. */
  sgd: [
    [2, ["add", times(C, 0), ["add", B, times(A, 1)]]],
    [0, ["sub", A, times(C, 2)]],
  ],
  /** Arrays: weight, gradient, both moments. Scalars: β₁, 1 − β₁, β₂, 1 − β₂, shrinkage, step size, correction, ε. */
  adamw: [
    [2, ["add", times(C, 0), times(B, 1)]],
    [3, ["add", times(D, 2), times(["mul", B, B], 3)]],
    [0, ["sub", times(A, 4), ["div", times(C, 5), ["add", times(["sqrt", D], 6), scalar(7)]]]],
  ],
} as const satisfies Record<string, Formula>;

export type FormulaName = keyof typeof FORMULAS;

/** A matrix within an array; the steps are in elements. */
export interface Matrix {
  readonly data: Float32Array;
  readonly rowStep: number;
  readonly columnStep: number;
}

/** The loops that take most of the time. All give the same bits, except in fused products. */
export interface Kernels {
  /** Sets `out` (m × n) to `a` (m × k) times `b` (k × n), summing in the order of k. */
  multiply(out: Float32Array, a: Matrix, b: Matrix, m: number, k: number, n: number): void;
  /** Applies a formula to arrays of one length. */
  apply(name: FormulaName, arrays: readonly Float32Array[], scalars?: readonly number[]): void;
}
