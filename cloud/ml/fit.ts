/** The training loop of networks. */
import { checkOptions, checkValue, integer } from "../../_internal/options.ts";
import { formatShape, mismatch } from "./_shapes.ts";
import {
  type History,
  noteValidation,
  pause,
  ProgressBar,
  TRAINING_RULES,
  type TrainingOptions,
} from "./_training.ts";
import { MlError } from "./errors.ts";
import { Layer } from "./layer.ts";
import type { Loss } from "./losses.ts";
import { AdamW, clipGradients, type Optimizer, type Schedule } from "./optimizers.ts";
import { Random } from "./random.ts";
import {
  checkTensor,
  noGrad,
  parametersOf,
  propagate,
  scope,
  scopedTensors,
  type Tensor,
} from "./tensor.ts";

/** Examples, one for each index of the first axis. */
export interface Dataset {
  /** The model's inputs. */
  inputs: Tensor;
  /** The wanted outputs, or class numbers. */
  targets: Tensor;
}

/** The result of one epoch. */
export interface EpochReport {
  /** Its number, from 1. */
  epoch: number;
  /** The mean loss of its batches. */
  loss: number;
  /** The loss on the validation data, if there is any. */
  validationLoss: number | undefined;
}

/** Options of {@linkcode fit}. */
export interface FitOptions extends TrainingOptions {
  /** The loss, such as `crossEntropy`. */
  loss: Loss;
  /** Default: `AdamW` with its defaults. */
  optimizer?: Optimizer;
  /** The number of passes over the data. Default 10. */
  epochs?: number;
  /** The number of examples in a step. Default 32. */
  batchSize?: number;
  /** Take the examples in a new order in each epoch. Default true. */
  shuffle?: boolean;
  /** Examples that are only measured, after each epoch. */
  validation?: Dataset;
  /** Stop after this many epochs without a lower validation loss, and keep the best epoch's weights. */
  patience?: number;
  /** The factor of the learning rate at each step. Default: constant. */
  schedule?: Schedule;
  /** The largest joint norm of the gradients. Default: no clipping. */
  clipNorm?: number;
  /** Called, and awaited, after each epoch. */
  onEpoch?(report: EpochReport): unknown;
}

const RULES = {
  ...TRAINING_RULES,
  loss: "function",
  optimizer: "object",
  epochs: integer(1),
  batchSize: integer(1),
  shuffle: "boolean",
  validation: "object",
  patience: integer(1),
  schedule: "function",
  clipNorm: "positive",
  onEpoch: "function",
} as const;

function countExamples({ inputs, targets }: Dataset): number {
  const a = checkTensor("fit()", inputs).shape, b = checkTensor("fit()", targets).shape;
  if (a[0] && a[0] === b[0]) return a[0];
  throw mismatch("fit()", a, b, "inputs and targets need the same number of rows, at least one");
}

const hasNaN = ({ data }: Tensor): boolean => data.includes(NaN);
const hasInfinity = ({ data }: Tensor): boolean => data.some((x) => Math.abs(x) === Infinity);

function notFinite(moment: string, reason: string, operation?: string): MlError {
  const place = operation === undefined ? {} : { operation };
  return new MlError("not_finite", `Cannot go on training ${moment}: ${reason}`, place);
}

/** Finds the source of a loss that is not finite among the tensors of the current step. */
function explainLoss(model: Layer, batch: Dataset, value: number, moment: string): MlError {
  const isBad = Number.isNaN(value) ? hasNaN : hasInfinity;
  const given = { "the inputs": batch.inputs, "the targets": batch.targets, ...model.weights() };
  const source = Object.entries(given).find(([, tensor]) => isBad(tensor))?.[0];
  if (source) return notFinite(moment, `the loss is ${value}, as is a value in ${source}`);
  const name = scopedTensors().find((tensor) => !tensor.isDisposed && isBad(tensor))?.operation;
  const advice = "Check the range of its input, or lower the learning rate";
  return notFinite(moment, `the loss is ${value}, first made by ${name}. ${advice}`, name);
}

/** Runs the tape again to find the operation whose gradient is not finite. */
function explainGradient(loss: Tensor, moment: string): MlError {
  let name: string | undefined;
  propagate(loss, (gradient, operation) => {
    if (name === undefined && (hasNaN(gradient) || hasInfinity(gradient))) name = operation;
  });
  return notFinite(moment, `the gradient of ${name ?? "a parameter"} is not finite`, name);
}

/** Refuses outputs that depend on a parameter which would be neither trained nor saved. */
function checkOwnership(outputs: Tensor, known: readonly Tensor[]): Tensor {
  const stray = parametersOf(checkTensor("the loss", outputs)).find((own) => !known.includes(own));
  if (stray === undefined) return outputs;
  throw new TypeError(
    `Cannot use fit(): forward() uses a parameter of shape ${formatShape(stray.shape)} that is ` +
      "not among the model's. Keep its layer in a public field, or call it in noGrad() to freeze it",
  );
}

function lossOf(model: Layer, batch: Dataset, loss: Loss, moment: string): Tensor {
  const result = checkTensor("the loss", loss(model.forward(batch.inputs), batch.targets));
  if (Number.isFinite(result.item())) return result;
  throw explainLoss(model, batch, result.item(), moment);
}

/** Runs `measure` on each batch in a scope of its own, and returns the mean of its results. */
async function eachBatch(
  { inputs, targets }: Dataset,
  order: Int32Array,
  { batchSize = 32, signal }: FitOptions,
  measure: (batch: Dataset) => number,
): Promise<number> {
  // A strided view would be copied for every batch.
  using rowsIn = scope(() => inputs.detach().reshape(inputs.shape));
  using rowsOut = scope(() => targets.detach().reshape(targets.shape));
  let sum = 0;
  for (let start = 0; start < order.length; start += batchSize) {
    await pause(signal);
    const rows = order.subarray(start, start + batchSize);
    sum += rows.length *
      scope(() => measure({ inputs: rowsIn.take(rows), targets: rowsOut.take(rows) }));
  }
  return sum / order.length;
}

const inOrder = (count: number): Int32Array => new Int32Array(count).map((_, row) => row);

/**
 * Trains a model by minibatch gradient descent. Each step gives its memory back, and the event loop
 * turns between steps.
 *
 * @throws {MlError} `not_finite` if the loss or a gradient becomes NaN or infinite, with the first
 * `operation` that made such a value. The weights are then those of the last good step.
 */
export async function fit(model: Layer, data: Dataset, options: FitOptions): Promise<History> {
  checkValue("fit()", "model", model, { expected: "a Layer", test: (x) => x instanceof Layer });
  options = checkOptions("fit()", options, RULES, { required: ["loss"] });
  const { loss, epochs = 10, batchSize = 32, validation, patience, schedule } = options;
  if (patience !== undefined && validation === undefined) {
    throw new TypeError('Cannot use fit(): "patience" needs "validation"');
  }
  const count = countExamples(data), heldOut = inOrder(validation ? countExamples(validation) : 0);
  const optimizer = options.optimizer ?? new AdamW(model.parameters());
  const { learningRate } = optimizer, parameters = model.parameters();
  if (!optimizer.parameters?.some((tensor) => parameters.includes(tensor))) {
    throw new TypeError("Cannot use fit(): the optimizer has none of the model's parameters");
  }
  const random = new Random(options.seed ?? 0), steps = epochs * Math.ceil(count / batchSize);
  const history: History = { loss: [], validationLoss: [], kept: 0 };
  const wasTraining = model.isTraining;
  const clearGradients = () => parameters.forEach((tensor) => tensor.grad = undefined);
  using bar = new ProgressBar(options.progress);
  let step = 0, best: Float32Array[] | undefined;
  const firstLoss: Loss = (outputs, targets) =>
    loss(checkOwnership(outputs, [...parameters, ...optimizer.parameters]), targets);
  const train = (batch: Dataset): number => {
    const epoch = history.loss.length + 1, moment = `at step ${step + 1} (epoch ${epoch})`;
    clearGradients();
    const result = lossOf(model, batch, step === 0 ? firstLoss : loss, moment);
    result.backward();
    const norm = clipGradients(optimizer.parameters, options.clipNorm ?? Infinity);
    if (!Number.isFinite(norm)) throw explainGradient(result, moment);
    if (schedule) {
      const factor = checkValue("fit()", "schedule()", schedule(step, steps), "nonNegative");
      optimizer.learningRate = learningRate * factor;
    }
    optimizer.step();
    bar.show(++step, steps, `epoch ${epoch}, loss ${result.item().toFixed(4)}`);
    return result.item();
  };
  const validate = (batch: Dataset) =>
    noGrad(() => lossOf(model, batch, loss, "during validation").item());
  try {
    for (let epoch = 1; epoch <= epochs; epoch++) {
      model.setTraining(true);
      const order = options.shuffle === false ? inOrder(count) : random.permutation(count);
      history.loss.push(await eachBatch(data, order, options, train));
      model.setTraining(false);
      const validationLoss = validation && await eachBatch(validation, heldOut, options, validate);
      if (validationLoss !== undefined && noteValidation(history, validationLoss) && patience) {
        best = parameters.map((tensor) => tensor.data.slice());
      }
      bar.clear();
      await options.onEpoch?.({ epoch, loss: history.loss.at(-1)!, validationLoss });
      if (patience && epoch - history.kept >= patience) break;
    }
  } finally {
    clearGradients();
    model.setTraining(wasTraining);
    if (schedule) optimizer.learningRate = learningRate;
  }
  if (best) best.forEach((values, index) => parameters[index]!.data.set(values));
  else history.kept = history.loss.length;
  return history;
}
