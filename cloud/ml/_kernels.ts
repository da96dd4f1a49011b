/** The choice of kernels, and products in the terms that operations use. */
import type { FormulaName, Kernels, Matrix } from "./_formulas.ts";
import { plainKernels } from "./_plain_kernels.ts";
import { assembleKernels } from "./_simd_kernels.ts";

/** Operands of more elements would pass the 2 GiB that the SIMD code addresses. */
const MAX_SIMD_ELEMENTS = 400_000_000;

let chosen: Kernels | undefined;

function kernels(): Kernels {
  return chosen ??= assembleKernels(true) ?? assembleKernels(false) ?? plainKernels;
}

/** Reads an array as a matrix with rows of `width` elements. */
export function rowsOf(data: Float32Array, width: number): Matrix {
  return { data, rowStep: width, columnStep: 1 };
}

/** Reads an array as the transpose of a matrix with rows of `width` elements. */
export function columnsOf(data: Float32Array, width: number): Matrix {
  return { data, rowStep: 1, columnStep: width };
}

/** Sets `out` (m × n) to `a` (m × k) times `b` (k × n), and returns it. */
export function multiply(
  out: Float32Array,
  a: Matrix,
  b: Matrix,
  [m, k, n]: readonly [number, number, number],
): Float32Array {
  const fits = (m + 5) * k + (k + m + 5) * (n + 16) < MAX_SIMD_ELEMENTS;
  (fits ? kernels() : plainKernels).multiply(out, a, b, m, k, n);
  return out;
}

/** Applies a formula to arrays of one length, and returns the first. */
export function apply(
  name: FormulaName,
  arrays: readonly Float32Array[],
  scalars?: readonly number[],
): Float32Array {
  kernels().apply(name, arrays, scalars);
  return arrays[0]!;
}
