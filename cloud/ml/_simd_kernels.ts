/**
 * The kernels as WebAssembly SIMD, assembled at first use.
 *
 * Tensors live outside the module's memory, which can neither shrink nor grow without detaching its
 * views, so operands are copied in. A product follows Goto's scheme: a block of B is packed into
 * panels of 8 columns that stay in the second-level cache, 5 rows of A are packed for the first
 * level, and a 5 × 8 tile of the result stays in registers.
 *
 * Memory: the scalars, the packed rows, the packed block, and then the operands.
 */
import {
  add,
  branchIf,
  type Code,
  constant,
  formatModule,
  get,
  lessSigned,
  load,
  loadSplat,
  loadVector,
  loop,
  set,
  simd,
  store,
  storeVector,
  type WasmFunction,
} from "../../_internal/wasm.ts";
import {
  type Formula,
  type FormulaName,
  FORMULAS,
  type Kernels,
  type Matrix,
  type Term,
} from "./_formulas.ts";

const ROWS = 5, COLUMNS = 8;
const BLOCK_DEPTH = 256, BLOCK_WIDTH = 256;
/** Elements of each array that a formula handles at once; not a power of two, to spread over the cache's sets. */
const CHUNK = 4_160;
const PAGE_BYTES = 65_536;
const PACKED_A = 64;
const PACKED_B = PACKED_A + ROWS * BLOCK_DEPTH * 4;
const OPERANDS = PACKED_B + BLOCK_WIDTH * BLOCK_DEPTH * 4;

const F32X4 = { sqrt: 227, add: 228, sub: 229, mul: 230, div: 231, max: 235, greater: 68 };
const V128_AND = 78;
/** Relaxed SIMD's `a * b + c`, which rounds only once where the processor can. */
const MULTIPLY_ADD = 0x105;
const ZERO: Code = [simd(12), Array<number>(16).fill(0)];

const upTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index);
const advance = (local: number, by: Code): Code => set(local, add(get(local), by));
const roundUp = (value: number, unit: number): number => Math.ceil(value / unit) * unit;

/** Runs `body` at least once, and until `local`, which grows by `stepBytes`, reaches `end`. */
function repeat(local: number, stepBytes: number, end: Code, body: Code): Code {
  return loop([
    body,
    advance(local, constant(stepBytes)),
    branchIf(0, lessSigned(get(local), end)),
  ]);
}

/** `name(from, across, along, to, end)` interleaves `width` lines of a matrix. */
function pack(name: string, width: number, areAdjacent: boolean): WasmFunction {
  const from = 0, across = 1, along = 2, to = 3, end = 4, at = 5;
  const copy = areAdjacent
    ? upTo(width / 4).map((i) => storeVector(get(to), loadVector(get(from), i * 16), i * 16))
    : [
      set(at, get(from)),
      upTo(width).map((i) => [store(get(to), load(get(at)), i * 4), advance(at, get(across))]),
    ];
  const body = repeat(to, width * 4, get(end), [copy, advance(from, get(along))]);
  return { name, parameters: 5, locals: 1, body };
}

/** `sweep(c, rowBytes, cEnd, aEnd)` adds the packed rows times the packed block to 5 rows of the result. */
function sweep(isFused: boolean): WasmFunction {
  const c = 0, rowBytes = 1, cEnd = 2, aEnd = 3, a = 4, b = 5, row = 6;
  const factor = 7, right = 8, sums = 10;
  const eachSum = (code: (sum: number, offset: number) => Code): Code => [
    set(row, get(c)),
    upTo(ROWS).map((i) => [
      upTo(2).map((half) => code(sums + i * 2 + half, half * 16)),
      advance(row, get(rowBytes)),
    ]),
  ];
  const step = [
    upTo(2).map((half) => set(right + half, loadVector(get(b), half * 16))),
    upTo(ROWS).map((i) => [
      set(factor, loadSplat(get(a), i * 4)),
      upTo(2).map((half) => {
        const sum = sums + i * 2 + half;
        const factors = [get(factor), get(right + half)];
        if (isFused) return set(sum, simd(MULTIPLY_ADD, factors, get(sum)));
        return set(sum, simd(F32X4.add, get(sum), simd(F32X4.mul, factors)));
      }),
    ]),
    advance(b, constant(COLUMNS * 4)),
  ];
  const tile = [
    eachSum((sum, offset) => set(sum, loadVector(get(row), offset))),
    set(a, constant(PACKED_A)),
    repeat(a, ROWS * 4, get(aEnd), step),
    eachSum((sum, offset) => storeVector(get(row), get(sum), offset)),
  ];
  const body = [set(b, constant(PACKED_B)), repeat(c, COLUMNS * 4, get(cEnd), tile)];
  return { name: "sweep", parameters: 4, locals: 3, vectors: 3 + ROWS * 2, body };
}

const chunkAddress = (array: number): number => OPERANDS + array * CHUNK * 4;

/** `name(endBytes)` applies a formula to the chunks. */
function elementwise(name: string, formula: Formula): WasmFunction {
  const end = 0, at = 1;
  const valueOf = (term: Term): Code => {
    if ("array" in term) return loadVector(get(at), chunkAddress(term.array));
    if ("scalar" in term) return loadSplat(constant(term.scalar * 4));
    const [operator, left, right] = term;
    return operator === "gate"
      ? simd(V128_AND, valueOf(left), simd(F32X4.greater, valueOf(right!), ZERO))
      : simd(F32X4[operator], valueOf(left), right ? valueOf(right) : []);
  };
  const body = formula.map(([array, term]) =>
    storeVector(get(at), valueOf(term), chunkAddress(array))
  );
  return { name, parameters: 1, locals: 1, body: repeat(at, 16, get(end), body) };
}

type Routines = Record<
  FormulaName | "packRows" | "packColumns" | "packAdjacent" | "sweep",
  (...words: number[]) => void
>;

class SimdKernels implements Kernels {
  readonly #routines: Routines;
  readonly #memory: WebAssembly.Memory;
  #floats: Float32Array;

  constructor(module: WebAssembly.Module) {
    const { exports } = new WebAssembly.Instance(module);
    this.#routines = exports as Routines;
    this.#memory = exports.memory as WebAssembly.Memory;
    this.#floats = new Float32Array(this.#memory.buffer);
  }

  multiply(out: Float32Array, a: Matrix, b: Matrix, m: number, k: number, n: number): void {
    // Tiles at the edges read beyond A and B. That only reaches the padding of C, which is dropped.
    const width = roundUp(n, COLUMNS);
    const aAt = OPERANDS / 4, bAt = aAt + roundUp(a.data.length, 16);
    const cAt = bAt + roundUp(b.data.length, 16), cEnd = cAt + roundUp(m, ROWS) * width;
    const floats = this.#reserve(cEnd + COLUMNS * k);
    floats.set(a.data, aAt);
    floats.set(b.data, bAt);
    floats.fill(0, cAt, cEnd);
    const { packRows, packColumns, packAdjacent, sweep } = this.#routines;
    const packB = b.columnStep === 1 ? packAdjacent : packColumns;
    for (let left = 0; left < width; left += BLOCK_WIDTH) {
      const right = Math.min(width, left + BLOCK_WIDTH);
      for (let p = 0; p < k; p += BLOCK_DEPTH) {
        const depth = Math.min(BLOCK_DEPTH, k - p);
        const panelBytes = depth * COLUMNS * 4, aEnd = PACKED_A + depth * ROWS * 4;
        for (let j = left, to = PACKED_B; j < right; j += COLUMNS, to += panelBytes) {
          const from = bAt + p * b.rowStep + j * b.columnStep;
          packB(from * 4, b.columnStep * 4, b.rowStep * 4, to, to + panelBytes);
        }
        for (let i = 0; i < m; i += ROWS) {
          const from = aAt + i * a.rowStep + p * a.columnStep, row = cAt + i * width;
          packRows(from * 4, a.rowStep * 4, a.columnStep * 4, PACKED_A, aEnd);
          sweep((row + left) * 4, width * 4, (row + right) * 4, aEnd);
        }
      }
    }
    for (let i = 1; width > n && i < m; i++) {
      floats.copyWithin(cAt + i * n, cAt + i * width, cAt + i * width + n);
    }
    out.set(floats.subarray(cAt, cAt + m * n));
  }

  apply(name: FormulaName, arrays: readonly Float32Array[], scalars: readonly number[] = []): void {
    const floats = this.#floats, formula: Formula = FORMULAS[name], { length } = arrays[0]!;
    // A formula with one assignment does not read its target.
    const firstRead = formula.length === 1 ? 1 : 0;
    floats.set(scalars);
    for (let start = 0; start < length; start += CHUNK) {
      const count = Math.min(CHUNK, length - start);
      for (let i = firstRead; i < arrays.length; i++) {
        floats.set(arrays[i]!.subarray(start, start + count), chunkAddress(i) / 4);
      }
      this.#routines[name](count * 4);
      for (const [i] of formula) {
        const at = chunkAddress(i) / 4;
        arrays[i]!.set(floats.subarray(at, at + count), start);
      }
    }
  }

  #reserve(length: number): Float32Array {
    if (length > this.#floats.length) {
      this.#memory.grow(Math.ceil((length - this.#floats.length) * 4 / PAGE_BYTES));
      this.#floats = new Float32Array(this.#memory.buffer);
    }
    return this.#floats;
  }
}

/** Assembles the kernels, or returns `undefined` where WebAssembly or its SIMD is missing. Fusing needs relaxed SIMD. */
export function assembleKernels(isFused: boolean): Kernels | undefined {
  if (typeof WebAssembly === "undefined") return undefined;
  const bytes = formatModule(Math.ceil(chunkAddress(4) / PAGE_BYTES), [
    pack("packRows", ROWS, false),
    pack("packColumns", COLUMNS, false),
    pack("packAdjacent", COLUMNS, true),
    sweep(isFused),
    ...Object.entries(FORMULAS).map(([name, formula]) => elementwise(name, formula)),
  ]);
  return WebAssembly.validate(bytes) ? new SimdKernels(new WebAssembly.Module(bytes)) : undefined;
}
