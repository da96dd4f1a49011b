// @ts-nocheck: tests need no type annotations
import { assert, assertAlmostEquals, assertEquals, assertThrows } from "@std/assert";
import process from "node:process";
import { FORMULAS } from "./_formulas.ts";
import { columnsOf, rowsOf } from "./_kernels.ts";
import { plainKernels } from "./_plain_kernels.ts";
import { assembleKernels } from "./_simd_kernels.ts";
import { assertFails } from "./_test_data.ts";
import * as ml from "./mod.ts";
import { Random } from "./random.ts";

const { Tensor, scope } = ml;
const random = new Random(1);
const floats = (length) => new Float32Array(length).map(() => random.normal());

Deno.test("SIMD products have the bits of the plain loop unless fused, across tiles and blocks", () => {
  const simd = assembleKernels(false), fused = assembleKernels(true);
  assert(fused !== undefined || process.versions.node.startsWith("20."));
  for (
    const [m, k, n] of [[1, 1, 1], [3, 0, 2], [0, 2, 2], [5, 7, 9], [8, 16, 8], [11, 259, 261]]
  ) {
    const a = floats(m * k), b = floats(k * n);
    for (const left of [rowsOf(a, k), columnsOf(a, m)]) {
      for (const right of [rowsOf(b, n), columnsOf(b, k)]) {
        const fast = floats(m * n), plain = floats(m * n);
        simd.multiply(fast, left, right, m, k, n);
        plainKernels.multiply(plain, left, right, m, k, n);
        assert(fast.every((value, i) => value === plain[i]), `${m} × ${k} × ${n}`);
        (fused ?? simd).multiply(fast.fill(NaN), left, right, m, k, n);
        assert(fast.every((value, i) => Math.abs(value - plain[i]) < 1e-4), "fused");
      }
    }
  }
});

Deno.test("SIMD formulas have the bits of the plain loops", () => {
  const simd = assembleKernels(false), scalars = [...floats(8)];
  for (const name of Object.keys(FORMULAS)) {
    const fast = [0, 1, 2, 3].map(() => floats(4_171)), plain = fast.map((array) => array.slice());
    fast[1][5] = plain[1][5] = NaN;
    simd.apply(name, fast, scalars);
    plainKernels.apply(name, plain, scalars);
    assert(fast.every((array, i) => array.every((x, at) => Object.is(x, plain[i][at]))), name);
  }
});

Deno.test("`Tensor` broadcasts, reduces and multiplies", () => {
  const x = Tensor.from([[1, 2, 3], [4, 5, 6]]);
  assertEquals(x.add(Tensor.from([[10], [20]])).toRows(), [[11, 12, 13], [24, 25, 26]]);
  assertEquals(x.sum(0).toArray(), [5, 7, 9]);
  assertEquals(x.mean(-1, { keepDims: true }).toRows(), [[2], [5]]);
  assertEquals(x.matmul(x.transpose()).toRows(), [[14, 32], [32, 77]]);
  assertEquals(x.take([2, 0], 1).argmax().toArray(), [0, 0]);
  assertEquals([x.max().item(), x.min().item()], [6, 1]);
  assertEquals(`${x}`, "Tensor [2, 3]: 1, 2, 3, 4, 5, 6");
});

Deno.test("a view shares its memory, and outlives its source", () => {
  const x = Tensor.from([1, 2, 3, 4], [2, 2]), column = x.slice(1, 1);
  x.data[3] = 9;
  x.dispose();
  Tensor.zeros([4]);
  assertEquals(column.toArray(), [2, 9]);
  assertFails(() => x.add(1), "disposed", "[2, 2]");
});

Deno.test("`scope()` disposes what is neither returned nor kept, and its memory is used again", () => {
  let inner, kept, buffer;
  const { result } = scope(() => {
    inner = Tensor.zeros([12_345]);
    buffer = inner.data.buffer;
    kept = Tensor.from(1).keep();
    return { result: inner.sum() };
  });
  assertEquals([inner.isDisposed, kept.item(), result.item()], [true, 1, 0]);
  assert(Tensor.zeros([12_345]).data.buffer === buffer);
  assertThrows(() => scope(() => Promise.resolve()), TypeError, "async");
});

Deno.test("shapes that do not fit are both named", () => {
  const a = Tensor.zeros([2, 3]), b = Tensor.zeros([4, 5]);
  for (
    const run of [
      () => a.add(b),
      () => a.matmul(b),
      () => a.reshape([4, 5]),
      () => a.broadcastTo([4, 5]),
      () => Tensor.concat([a, b]),
      () => ml.meanSquaredError(a, b),
      () => ml.crossEntropy(a, b),
      () => ml.conv2d(a, b),
      () => new ml.Linear(5, 4).forward(a),
    ]
  ) assertFails(run, "shape_mismatch", "[2, 3]", "[4, 5]");
  assertFails(() => Tensor.from([[1, 2], [3]]), "shape_mismatch", "[2]", "[1]");
  assertFails(() => a.take([2]), "out_of_range", "2 at position 0");
  assertFails(() => a.sum(2), "out_of_range", "no axis 2");
  assertFails(() => a.sum().backward(), "no_gradient");
  assertThrows(() => Tensor.from(["1"]), TypeError, "not a number");
  assertThrows(() => a.sum(0, { keepdim: true }), TypeError, "keepDims");
});

Deno.test("gradients agree with finite differences", () => {
  ml.setSeed(2);
  const normal = (...shape) => Tensor.normal(shape), layer = new ml.MultiheadAttention(4, 2);
  for (
    const [compute, ...inputs] of [
      [(a, b) => a.mul(b).sub(a).div(b.mul(b).add(1)), normal(2, 3), normal(3)],
      [(a, b) => a.matmul(b), normal(2, 2, 3), normal(3, 2)],
      [(a) => Tensor.concat([a.slice(1, 1), a.take([0, 0], 1)], 1).transpose(), normal(2, 3)],
      [(a) => ml.softmax(ml.gelu(a), 0).add(ml.logSoftmax(ml.tanh(a))), normal(2, 3)],
      [
        (a, w) => ml.conv2d(a, w, { padding: 1, stride: 2 }),
        normal(2, 2, 3, 3),
        normal(2, 2, 2, 2),
      ],
      [(a) => ml.maxPool2d(a, 2).add(ml.avgPool2d(a, 2)), Tensor.from([1, 4, 3, 2], [1, 1, 2, 2])],
      [(a) => layer.forward(new ml.LayerNorm(4).forward(a)), normal(1, 2, 4)],
    ]
  ) assert(ml.checkGradient(compute, inputs) < 0.01);
});

Deno.test("`checkGradient()` passes a right operation of one's own, and names the fault of a wrong one", () => {
  const square = (factor) =>
    ml.defineOperation({
      name: "square",
      forward: (x) => x.mul(x),
      backward: (gradient, [x]) => [gradient.mul(x).mul(factor)],
    });
  const x = Tensor.from([0, 2]);
  assert(ml.checkGradient(square(2), [x]) < 1e-3);
  assertFails(() => ml.checkGradient(square(3), [x]), "wrong_gradient", "element 1 of input 0");
});

Deno.test("`backward()` walks a long tape, and adds up over calls", () => {
  const x = Tensor.from(1).requireGrad();
  let y = x;
  for (let i = 0; i < 12_000; i++) y = y.reshape([]);
  y.backward();
  x.mul(2).backward();
  assertEquals(x.grad.item(), 3);
});

Deno.test("activations and losses are finite for large inputs", () => {
  const x = Tensor.from([[1e4, -1e4]]).requireGrad();
  assertEquals(ml.softmax(x).toArray(), [1, 0]);
  assertEquals(ml.sigmoid(x).toArray(), [1, 0]);
  assertAlmostEquals(ml.binaryCrossEntropy(x, Tensor.from([[0, 1]])).item(), 1e4);
  const loss = ml.crossEntropy(x, Tensor.from([1]));
  loss.backward();
  assertEquals([loss.item(), x.grad.toArray()], [2e4, [1, -1]]);
});

Deno.test("`scope()` spares returned tensors at any depth", () => {
  let dropped;
  const { parts } = ml.scope(() => {
    dropped = Tensor.from(0);
    return { parts: [[Tensor.from(1)], new Map([["a", Tensor.from(2)]])] };
  });
  assertEquals([parts[0][0].item(), parts[1].get("a").item(), dropped.isDisposed], [1, 2, true]);
});

Deno.test("`attention()` gives zeros, not NaN, for a query that sees no key", () => {
  const x = Tensor.from([[1, 2], [3, 4]]).requireGrad(), mask = Tensor.from([-Infinity, 0]);
  const mixed = ml.attention(x, x, x, { causal: true, mask });
  mixed.sum().backward();
  assertEquals([mixed.toRows(), x.grad.toRows()], [[[0, 0], [3, 4]], [[0, 0], [1, 1]]]);
});
