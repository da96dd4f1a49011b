/** Losses. Each is the mean over its batch. */
import { checkValue } from "../../_internal/options.ts";
import { isSameShape, mismatch } from "./_shapes.ts";
import { logSoftmax, softplus } from "./activations.ts";
import { MlError } from "./errors.ts";
import { checkIndices, checkTensor, mapElements, type Tensor } from "./tensor.ts";

/** A function from a model's outputs and the targets to one value. */
export type Loss = (outputs: Tensor, targets: Tensor) => Tensor;

/** Broadcasting [n, 1] against [n] would compare every output with every target. */
function aligned(name: string, outputs: Tensor, targets: Tensor): Tensor {
  const a = checkTensor(name, outputs).shape, b = checkTensor(name, targets).shape;
  if (isSameShape(a, b) || isSameShape(a, [...b, 1])) return targets.reshape(a);
  throw mismatch(name, a, b, "each output needs one target");
}

/** The mean squared error. */
export function meanSquaredError(outputs: Tensor, targets: Tensor): Tensor {
  const wanted = aligned("meanSquaredError()", outputs, targets), error = outputs.sub(wanted);
  return error.mul(error).mean();
}

/** The mean absolute error. */
export function meanAbsoluteError(outputs: Tensor, targets: Tensor): Tensor {
  const wanted = aligned("meanAbsoluteError()", outputs, targets);
  return outputs.sub(wanted).abs().mean();
}

/** Huber's loss: quadratic for errors up to `delta`, linear beyond. */
export function huberLoss(outputs: Tensor, targets: Tensor, delta = 1): Tensor {
  checkValue("huberLoss()", "delta", delta, "positive");
  const wanted = aligned("huberLoss()", outputs, targets);
  const slope = (error: number) => Math.min(Math.max(error, -delta), delta);
  const loss = (error: number) => slope(error) * (error - slope(error) / 2);
  return mapElements("huberLoss()", outputs.sub(wanted), loss, slope).mean();
}

/** The cross-entropy of logits (scores before the sigmoid) and targets from 0 to 1. */
export function binaryCrossEntropy(logits: Tensor, targets: Tensor): Tensor {
  const wanted = aligned("binaryCrossEntropy()", logits, targets);
  const stray = wanted.data.find((target) => target < 0 || target > 1);
  if (stray !== undefined) {
    throw new MlError(
      "out_of_range",
      `Cannot apply binaryCrossEntropy(): the target ${stray} is not from 0 to 1`,
    );
  }
  return softplus(logits).sub(logits.mul(wanted)).mean();
}

/** The cross-entropy of logits `[…, classes]` (scores before the softmax) and class numbers `[…]`. */
export function crossEntropy(logits: Tensor, labels: Tensor): Tensor {
  const name = "crossEntropy()", { shape, size } = checkTensor(name, logits);
  const classes = shape.at(-1);
  if (classes === undefined || !isSameShape(shape.slice(0, -1), checkTensor(name, labels).shape)) {
    throw mismatch(name, shape, labels.shape, "each row of logits needs one class number");
  }
  checkIndices(name, labels.data, classes);
  const places = labels.toArray().map((label, row) => row * classes + label);
  return logSoftmax(logits).reshape([size]).take(places).mean().neg();
}

/** Returns the share of rows whose largest output is at their label. With one output a row, a positive logit means class 1. */
export function accuracy(outputs: Tensor, labels: Tensor): number {
  const { shape, size } = checkTensor("accuracy()", outputs);
  const wanted = checkTensor("accuracy()", labels).data;
  using best = outputs.argmax();
  const chosen = size === wanted.length ? outputs.data.map((x) => x > 0 ? 1 : 0) : best.data;
  if (chosen.length !== wanted.length) {
    throw mismatch("accuracy()", shape, labels.shape, "each row needs one class number");
  }
  return chosen.filter((label, row) => label === wanted[row]).length / wanted.length;
}
