/** Logistic regression. */
import { checkOptions, integer } from "../../_internal/options.ts";
import {
  countClasses,
  type Grid,
  gridOf,
  indexOfLargest,
  type LabeledRows,
  meanOf,
  probabilitiesOf,
  type Row,
  targetsOf,
} from "./_rows.ts";
import { TRAINING_RULES, type TrainingOptions } from "./_training.ts";
import { fit } from "./fit.ts";
import { Layer } from "./layer.ts";
import { linear } from "./layers.ts";
import { crossEntropy } from "./losses.ts";
import { AdamW, cosineSchedule } from "./optimizers.ts";
import { arrayOfRows, damaged, decodeModel, encodeModel, rowsOfArray } from "./safetensors.ts";
import { Tensor } from "./tensor.ts";

/** Options of {@linkcode LogisticRegression.train}. */
export interface LogisticRegressionOptions extends TrainingOptions {
  /** The L2 penalty on the weights of the standardized features, against the summed loss. Default 1. */
  l2?: number;
  /** The number of passes over the data. Default: enough for 400 steps, and at least 5. */
  epochs?: number;
}

const KIND = "LogisticRegression";
const BATCH_ROWS = 512;

/** A linear layer that starts at zero: the loss is convex, so it needs no random start. */
class Logits extends Layer {
  readonly weight: Tensor;
  readonly bias: Tensor;

  constructor(width: number, classes: number) {
    super();
    this.weight = Tensor.zeros([classes, width]).requireGrad();
    this.bias = Tensor.zeros([classes]).requireGrad();
  }

  forward(input: Tensor): Tensor {
    return linear(input, this.weight, this.bias);
  }
}

/** Gives each feature mean 0 and variance 1, in place, and returns what they were. */
function standardize({ values, count, width }: Grid): { mean: number; deviation: number }[] {
  return Array.from({ length: width }, (_, feature) => {
    const column = new Float64Array(count).map((_, row) => values[row * width + feature]!);
    // The rounding error of a constant's mean would be taken for its deviation.
    const mean = column[0]! + meanOf(column.map((value) => value - column[0]!));
    const deviation = Math.sqrt(meanOf(column.map((value) => (value - mean) ** 2))) || 1;
    column.forEach((value, row) => values[row * width + feature] = (value - mean) / deviation);
    return { mean, deviation };
  });
}

/** A linear classifier for two or more classes. It scales the features itself; none may be missing. */
export class LogisticRegression {
  /** The weight of each feature, for each class, in the features' own units. */
  readonly weights: readonly (readonly number[])[];
  /** The constant of each class. */
  readonly biases: readonly number[];

  private constructor(weights: number[][], biases: number[]) {
    this.weights = weights;
    this.biases = biases;
  }

  /** Fits the model to rows and their class numbers. */
  static async train(
    data: LabeledRows,
    options: LogisticRegressionOptions = {},
  ): Promise<LogisticRegression> {
    const owner = `${KIND}.train()`;
    const rules = { ...TRAINING_RULES, l2: "nonNegative", epochs: integer(1) } as const;
    const { l2 = 1, epochs, ...training } = checkOptions(owner, options, rules);
    const grid = gridOf(owner, data.rows), { count, width } = grid, scales = standardize(grid);
    const labels = targetsOf(owner, data.targets, count, Infinity);
    using model = new Logits(width, countClasses(labels));
    using inputs = Tensor.from(grid.values, [count, width]), targets = Tensor.from(labels);
    await fit(model, { inputs, targets }, {
      ...training,
      loss: (logits, classes) =>
        crossEntropy(logits, classes).add(model.weight.mul(model.weight).sum().mul(l2 / count / 2)),
      optimizer: new AdamW(model.parameters(), { learningRate: 0.1, weightDecay: 0 }),
      schedule: cosineSchedule(),
      batchSize: BATCH_ROWS,
      epochs: epochs ?? Math.max(5, Math.ceil(400 / Math.ceil(count / BATCH_ROWS))),
    });
    const weights = model.weight.toRows().map((row) => row.map((w, i) => w / scales[i]!.deviation));
    const biases = model.bias.toArray().map((bias, label) =>
      weights[label]!.reduce((sum, weight, i) => sum - weight * scales[i]!.mean, bias)
    );
    return new LogisticRegression(weights, biases);
  }

  /** Reads a file of `save()`. Throws an {@linkcode MlError} (`invalid_weights`) if it is damaged. */
  static load(bytes: Uint8Array): LogisticRegression {
    const { weight, bias } = decodeModel(KIND, bytes).arrays, weights = rowsOfArray(weight);
    if (weights.length === 0 || bias?.data.length !== weights.length) {
      throw damaged("the weights are malformed");
    }
    return new LogisticRegression(weights, [...bias.data]);
  }

  /** Returns the likeliest class. */
  predict(row: Row): number {
    return indexOfLargest(this.probabilities(row));
  }

  /** Returns the probability of each class. */
  probabilities(row: Row): number[] {
    const { values } = gridOf("predict()", [row], { width: this.weights[0]!.length });
    return probabilitiesOf(
      this.weights.map((weights, label) =>
        weights.reduce((sum, weight, i) => sum + weight * values[i]!, this.biases[label]!)
      ),
    );
  }

  /** Returns the model as a safetensors file. */
  save(): Uint8Array<ArrayBuffer> {
    const bias = { shape: [this.biases.length], data: Float64Array.from(this.biases) };
    return encodeModel(KIND, {}, { weight: arrayOfRows(this.weights), bias });
  }
}
