/** The kernels for runtimes without WebAssembly SIMD. Each operation rounds to 32 bits, as it does there. */
import { type Formula, FORMULAS, type Kernels, type Operator, type Term } from "./_formulas.ts";

const OPERATORS: Record<Operator, (a: number, b: number) => number> = {
  add: (a, b) => a + b,
  sub: (a, b) => a - b,
  mul: (a, b) => a * b,
  div: (a, b) => a / b,
  max: (a, b) => a < b ? b : a,
  gate: (a, b) => b > 0 ? a : 0,
  sqrt: Math.sqrt,
};

function readerOf(
  term: Term,
  arrays: readonly Float32Array[],
  scalars: readonly number[],
): (index: number) => number {
  if ("array" in term) {
    const values = arrays[term.array]!;
    return (index) => values[index]!;
  }
  if ("scalar" in term) {
    const value = Math.fround(scalars[term.scalar]!);
    return () => value;
  }
  const operate = OPERATORS[term[0]];
  const left = readerOf(term[1], arrays, scalars);
  const right = term[2] ? readerOf(term[2], arrays, scalars) : () => 0;
  return (index) => Math.fround(operate(left(index), right(index)));
}

export const plainKernels: Kernels = {
  multiply(out, a, b, m, k, n) {
    out.fill(0);
    for (let i = 0; i < m; i++) {
      for (let p = 0; p < k; p++) {
        const factor = a.data[i * a.rowStep + p * a.columnStep]!;
        for (let j = 0, at = p * b.rowStep; j < n; j++, at += b.columnStep) {
          out[i * n + j]! += Math.fround(factor * b.data[at]!);
        }
      }
    }
  },
  apply(name, arrays, scalars = []) {
    for (const [target, term] of FORMULAS[name] as Formula) {
      const out = arrays[target]!, read = readerOf(term, arrays, scalars);
      for (let i = 0; i < out.length; i++) out[i] = read(i);
    }
  },
};
