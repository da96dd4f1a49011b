/** The common layers, with PyTorch's shapes, names and initial values. */
import {
  checkOptions,
  checkValue,
  type CustomRule,
  describeValue,
  integer,
} from "../../_internal/options.ts";
import { mismatch, type Shape, sizeOf } from "./_shapes.ts";
import { conv2d, CONVOLUTION_RULES, type ConvolutionOptions } from "./convolution.ts";
import { Layer } from "./layer.ts";
import { sharedRandom } from "./random.ts";
import { checkTensor, record, Tensor } from "./tensor.ts";
import { columnsOf, multiply, rowsOf } from "./_kernels.ts";
import { allocate } from "./_pool.ts";

/** Options of a layer with a bias. */
export interface BiasOptions {
  /** Add a learned constant to each output. Default true. */
  bias?: boolean;
}

/** Allows a number from 0 to below 1. */
export const FRACTION: CustomRule = {
  expected: "a number from 0 to below 1",
  isRange: true,
  test: (value) => typeof value === "number" && value >= 0 && value < 1,
};

/** Throws unless all sizes are positive integers. */
export function checkSizes(owner: string, sizes: Record<string, number>): void {
  for (const [name, size] of Object.entries(sizes)) checkValue(owner, name, size, integer(1));
}

/** Makes a tensor a parameter that outlives its scope. */
export function parameter(tensor: Tensor): Tensor {
  return tensor.requireGrad().keep();
}

function initial(shape: Shape, fanIn: number): Tensor {
  return parameter(Tensor.uniform(shape, -(fanIn ** -0.5), fanIn ** -0.5));
}

/** Computes `input · weightᵀ + bias`, with the weight's gradient in the weight's own order. */
export function linear(input: Tensor, weight: Tensor, bias: Tensor | undefined): Tensor {
  const name = "Linear", { shape, size } = checkTensor(name, input);
  const [n, k] = weight.shape as [number, number], m = size / k;
  if (shape.at(-1) !== k) {
    throw mismatch(name, shape, weight.shape, `the input's last axis must have length ${k}`);
  }
  const out = multiply(allocate(m * n), rowsOf(input.data, k), columnsOf(weight.data, k), [
    m,
    k,
    n,
  ]);
  const product = record(
    name,
    out,
    shape.with(-1, n),
    [input, (g) => g.reshape([m, n]).matmul(weight).reshape(shape)],
    [weight, (g) => g.reshape([m, n]).transpose().matmul(input.reshape([m, k]))],
  );
  return bias ? product.add(bias) : product;
}

/** A dense layer, from `[…, inputs]` to `[…, outputs]`. */
export class Linear extends Layer {
  /** The weights, `[outputs, inputs]`. */
  readonly weight: Tensor;
  /** The bias, `[outputs]`. */
  readonly bias: Tensor | undefined;

  /** Creates the layer with random weights. */
  constructor(inputs: number, outputs: number, options: BiasOptions = {}) {
    super();
    checkSizes("Linear", { inputs, outputs });
    const { bias = true } = checkOptions("Linear", options, { bias: "boolean" });
    this.weight = initial([outputs, inputs], inputs);
    this.bias = bias ? initial([outputs], inputs) : undefined;
  }

  /** Computes `input · weightᵀ + bias`. */
  forward(input: Tensor): Tensor {
    return linear(input, this.weight, this.bias);
  }
}

/** A convolution with square filters, from `[batch, inputs, height, width]` to `[batch, outputs, …]`. */
export class Conv2d extends Layer {
  /** The filters, `[outputs, inputs, size, size]`. */
  readonly weight: Tensor;
  /** The bias, `[outputs]`. */
  readonly bias: Tensor | undefined;
  readonly #options: ConvolutionOptions;

  /** Creates the layer with random weights. */
  constructor(
    inputs: number,
    outputs: number,
    size: number,
    options: ConvolutionOptions & BiasOptions = {},
  ) {
    super();
    checkSizes("Conv2d", { inputs, outputs, size });
    const { bias = true, ...rest } = checkOptions("Conv2d", options, {
      ...CONVOLUTION_RULES,
      bias: "boolean",
    });
    this.#options = rest;
    this.weight = initial([outputs, inputs, size, size], inputs * size * size);
    this.bias = bias ? initial([outputs], inputs * size * size) : undefined;
  }

  /** Applies the filters. */
  forward(input: Tensor): Tensor {
    const out = conv2d(input, this.weight, this.#options);
    return this.bias ? out.add(this.bias.reshape([-1, 1, 1])) : out;
  }
}

/** A learned vector for each of `count` ids, from `[…]` to `[…, width]`. */
export class Embedding extends Layer {
  /** The vectors, `[count, width]`. */
  readonly weight: Tensor;

  /** Creates the layer with random vectors. */
  constructor(count: number, width: number) {
    super();
    checkSizes("Embedding", { count, width });
    this.weight = parameter(Tensor.normal([count, width]));
  }

  /** Looks the ids up. */
  forward(ids: Tensor): Tensor {
    return this.weight.take(checkTensor("Embedding", ids));
  }
}

/** Layer normalization over the last axis. */
export class LayerNorm extends Layer {
  /** The scale, `[width]`. */
  readonly weight: Tensor;
  /** The shift, `[width]`. */
  readonly bias: Tensor;
  readonly #epsilon: number;

  /** Creates the layer. `epsilon` (default 1e-5) is added to the variance. */
  constructor(width: number, options: { epsilon?: number } = {}) {
    super();
    checkSizes("LayerNorm", { width });
    this.#epsilon = checkOptions("LayerNorm", options, { epsilon: "positive" }).epsilon ?? 1e-5;
    this.weight = parameter(Tensor.full([width], 1));
    this.bias = parameter(Tensor.zeros([width]));
  }

  /** Gives each row mean 0 and variance 1, then scales and shifts it. */
  forward(input: Tensor): Tensor {
    if (checkTensor("LayerNorm", input).shape.at(-1) !== this.weight.size) {
      throw mismatch("LayerNorm", input.shape, this.weight.shape, "the last axes must be equal");
    }
    const centered = input.sub(input.mean(-1, { keepDims: true }));
    const variance = centered.mul(centered).mean(-1, { keepDims: true });
    return centered.mul(variance.add(this.#epsilon).pow(-0.5)).mul(this.weight).add(this.bias);
  }
}

/** Sets random elements to 0 during training, and scales the others up to keep the mean. */
export class Dropout extends Layer {
  readonly #rate: number;

  /** Creates the layer; `rate` is the share of elements to drop. */
  constructor(rate: number) {
    super();
    this.#rate = checkValue("Dropout", "rate", rate, FRACTION);
  }

  /** Drops elements if the layer is training. */
  forward(input: Tensor): Tensor {
    if (!this.isTraining) return input.reshape(input.shape);
    const rate = this.#rate, scale = 1 / (1 - rate), mask = allocate(input.size);
    for (let i = 0; i < mask.length; i++) mask[i] = Number(sharedRandom.next() >= rate) * scale;
    return input.mul(record("Dropout", mask, input.shape));
  }
}

/** Joins all axes but the first. */
export function flatten(input: Tensor): Tensor {
  const [rows = 1, ...rest] = checkTensor("flatten()", input).shape;
  return input.reshape([rows, sizeOf(rest)]);
}

/** Layers and plain functions, applied in order. Weights are named by position: `0.weight`. */
export class Sequential extends Layer {
  readonly #steps: readonly (Layer | ((input: Tensor) => Tensor))[];

  /** Creates the network. */
  constructor(...steps: (Layer | ((input: Tensor) => Tensor))[]) {
    super();
    for (const step of steps) {
      if (step instanceof Layer || typeof step === "function") continue;
      throw new TypeError(
        `Cannot use Sequential: each argument must be a layer or a function, not ${
          describeValue(step)
        }`,
      );
    }
    this.#steps = steps;
    // As fields, the steps are found and named like those of any layer.
    Object.assign(this, steps);
  }

  /** Applies the steps. */
  forward(input: Tensor): Tensor {
    return this.#steps.reduce(
      (x, step) => step instanceof Layer ? step.forward(x) : step(x),
      input,
    );
  }
}
