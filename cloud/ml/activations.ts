/** Activation functions. All stay finite for large inputs. */
import { apply } from "./_kernels.ts";
import { allocate } from "./_pool.ts";
import { around, axisOf } from "./_shapes.ts";
import { checkTensor, mapElements, record, type Tensor } from "./tensor.ts";

/** The logistic function of a number. */
export function logistic(x: number): number {
  return 1 / (1 + Math.exp(-x));
}

/** ln(1 + eˣ) of a number, without overflow. */
export function logOnePlusExp(x: number): number {
  return Math.max(x, 0) + Math.log1p(Math.exp(-Math.abs(x)));
}

/** The normal distribution function, within 1e-7 (Abramowitz and Stegun, 7.1.26). */
function normalBelow(x: number): number {
  const t = 1 / (1 + 0.3275911 * Math.abs(x) * Math.SQRT1_2);
  const series = 0.254829592 +
    t * (-0.284496736 + t * (1.421413741 + t * (-1.453152027 + t * 1.061405429)));
  const tail = t * series * Math.exp(-x * x / 2) / 2;
  return x < 0 ? tail : 1 - tail;
}

/** Replaces negative elements by 0. */
export function relu(x: Tensor): Tensor {
  const { size, shape, data } = checkTensor("relu()", x);
  return record("relu()", apply("atLeast", [allocate(size), data], [0]), shape, [
    x,
    (g) => record("relu()", apply("gate", [allocate(size), g.data, x.data]), shape),
  ]);
}

/** Multiplies negative elements by `slope`. */
export function leakyRelu(x: Tensor, slope = 0.01): Tensor {
  const factor = (value: number) => value > 0 ? 1 : slope;
  return mapElements("leakyRelu()", checkTensor("leakyRelu()", x), (v) => v * factor(v), factor);
}

/** The logistic function, 1 / (1 + e⁻ˣ). */
export function sigmoid(x: Tensor): Tensor {
  return mapElements("sigmoid()", checkTensor("sigmoid()", x), logistic, (_, y) => y * (1 - y));
}

/** The hyperbolic tangent. */
export function tanh(x: Tensor): Tensor {
  return mapElements("tanh()", checkTensor("tanh()", x), Math.tanh, (_, y) => 1 - y * y);
}

/** ln(1 + eˣ). */
export function softplus(x: Tensor): Tensor {
  return mapElements("softplus()", checkTensor("softplus()", x), logOnePlusExp, logistic);
}

/** The Gaussian error linear unit, in its exact form. */
export function gelu(x: Tensor): Tensor {
  const slope = (v: number) => normalBelow(v) + v * Math.exp(-v * v / 2) / Math.sqrt(2 * Math.PI);
  return mapElements("gelu()", checkTensor("gelu()", x), (v) => v * normalBelow(v), slope);
}

function normalizeLines(name: string, x: Tensor, axis: number, asLogarithm: boolean): Float32Array {
  const { shape, data, size } = checkTensor(name, x), out = allocate(size);
  const [outer, length, inner] = around(shape, axisOf(name, shape, axis));
  for (let line = 0; line < outer * inner; line++) {
    const first = Math.floor(line / inner) * length * inner + line % inner;
    const end = first + length * inner;
    let largest = -Infinity, sum = 0;
    for (let at = first; at < end; at += inner) largest = Math.max(largest, data[at]!);
    for (let at = first; at < end; at += inner) sum += out[at] = Math.exp(data[at]! - largest);
    const logSum = Math.log(sum);
    for (let at = first; at < end; at += inner) {
      out[at] = asLogarithm ? data[at]! - largest - logSum : out[at]! / sum;
    }
  }
  return out;
}

function recordSoftmax(x: Tensor, axis: number, shares: Float32Array): Tensor {
  const y: Tensor = record("softmax()", shares, x.shape, [
    x,
    (g) => g.sub(g.mul(y).sum(axis, { keepDims: true })).mul(y),
  ]);
  return y;
}

/** Turns scores into probabilities along an axis, by default the last. */
export function softmax(x: Tensor, axis = -1): Tensor {
  return recordSoftmax(x, axis, normalizeLines("softmax()", x, axis, false));
}

/** The softmax along the last axis, with zeros instead of NaN for a row whose scores are all `-Infinity`. */
export function maskedSoftmax(x: Tensor): Tensor {
  const shares = normalizeLines("softmax()", x, -1, false), { data } = x, width = x.shape.at(-1)!;
  for (let at = 0; at < data.length; at += width) {
    const isHidden = Number.isNaN(shares[at]) &&
      data.subarray(at, at + width).every((score) => score === -Infinity);
    if (isHidden) shares.fill(0, at, at + width);
  }
  return recordSoftmax(x, -1, shares);
}

/** The logarithm of {@linkcode softmax}, without its underflow. */
export function logSoftmax(x: Tensor, axis = -1): Tensor {
  return record("logSoftmax()", normalizeLines("logSoftmax()", x, axis, true), x.shape, [
    x,
    (g) => g.sub(softmax(x, axis).mul(g.sum(axis, { keepDims: true }))),
  ]);
}
