// @ts-nocheck: tests need no type annotations
/** Layers and losses on inputs small enough to work out by their definitions. */
import { assertEquals, assertThrows } from "@std/assert";
import * as ml from "./mod.ts";

const { Tensor } = ml;

Deno.test("`meanAbsoluteError()` and `huberLoss()` weigh large errors less than squares do", () => {
  const [outputs, targets] = [Tensor.from([[0.5], [-3], [5], [1]]), Tensor.from([0, 0, 1, 1])];
  assertEquals(ml.meanAbsoluteError(outputs, targets).item(), (0.5 + 3 + 4) / 4);
  assertEquals(ml.huberLoss(outputs, targets).item(), (0.125 + 2.5 + 3.5) / 4);
  assertEquals(ml.huberLoss(outputs, targets, 3).item(), (0.125 + 4.5 + 7.5) / 4);
  assertThrows(() => ml.huberLoss(outputs, targets, 0), RangeError, "delta");
});

Deno.test("`binaryCrossEntropy()` and `accuracy()` refuse targets that don't fit", () => {
  for (const target of [-0.5, 2]) {
    const apply = () => ml.binaryCrossEntropy(Tensor.from([0]), Tensor.from([target]));
    assertThrows(apply, ml.MlError, `the target ${target} is not from 0 to 1`);
  }
  const apply = () => ml.accuracy(Tensor.zeros([2, 2]), Tensor.zeros([3]));
  assertThrows(apply, ml.MlError, "each row needs one class number");
});

Deno.test("`leakyRelu()` scales only negative elements", () => {
  assertEquals(ml.leakyRelu(Tensor.from([-2, 0, 3]), 0.25).toArray(), [-0.5, 0, 3]);
});

Deno.test("`Conv2d` adds each filter's bias, unless it has none", () => {
  const input = Tensor.from([[[[1, 2, 3], [4, 5, 6]]]]);
  for (const bias of [true, false]) {
    const layer = new ml.Conv2d(1, 2, 2, { bias });
    layer.weight.data.set([1, 0, 0, 1, 0, -1, 0, 0]);
    layer.bias?.data.set([10, 20]);
    const output = ml.flatten(layer.forward(input));
    assertEquals([output.shape, output.toArray()], [
      [1, 4],
      bias ? [16, 18, 18, 17] : [6, 8, -2, -3],
    ]);
  }
});

Deno.test("`Embedding` gives each id its row", () => {
  const layer = new ml.Embedding(3, 2);
  layer.weight.data.set([1, 2, 3, 4, 5, 6]);
  const output = layer.forward(Tensor.from([[2, 0]]));
  assertEquals([output.shape, output.toArray()], [[1, 2, 2], [5, 6, 1, 2]]);
});

Deno.test("`LayerNorm` and `Sequential` refuse what they cannot apply", () => {
  const apply = () => new ml.LayerNorm(3).forward(Tensor.zeros([3, 2]));
  assertThrows(apply, ml.MlError, "the last axes must be equal");
  assertThrows(() => new ml.Sequential(ml.relu, 1), TypeError, "a layer or a function");
});
