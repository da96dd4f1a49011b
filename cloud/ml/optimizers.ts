/** Optimizers with PyTorch's update rules, schedules of the learning rate, and clipping. */
import { checkOptions, checkValue, integer } from "../../_internal/options.ts";
import { apply } from "./_kernels.ts";
import { FRACTION } from "./layers.ts";
import { scope, Tensor } from "./tensor.ts";

/** Changes parameters by their gradients. */
export interface Optimizer {
  /** The tensors that it changes. */
  readonly parameters: readonly Tensor[];
  /** The size of the next step. */
  learningRate: number;
  /** Updates the parameters that have a gradient, and clears the gradients. */
  step(): void;
}

/** Options of {@linkcode Sgd}. */
export interface SgdOptions {
  /** Default 0.01. */
  learningRate?: number;
  /** The share of the last step that carries over. Default 0. */
  momentum?: number;
  /** The factor of an L2 penalty. Default 0. */
  weightDecay?: number;
}

/** Options of {@linkcode AdamW}. */
export interface AdamWOptions {
  /** Default 0.001. */
  learningRate?: number;
  /** The decay of the gradients' mean. Default 0.9. */
  beta1?: number;
  /** The decay of their squares' mean. Default 0.999. */
  beta2?: number;
  /** Added to the denominator. Default 1e-8. */
  epsilon?: number;
  /** The share by which weights shrink, times the learning rate. Default 0.01. */
  weightDecay?: number;
}

const SHARED_RULES = { learningRate: "nonNegative", weightDecay: "nonNegative" } as const;
const POLICY = { aliases: { lr: "learningRate", eps: "epsilon", betas: "beta1" } };

function checkParameters(owner: string, parameters: readonly Tensor[]): Tensor[] {
  checkValue(owner, "parameters", parameters, {
    expected: "a non-empty array of tensors that require gradients, such as model.parameters()",
    test: (value) =>
      Array.isArray(value) && value.length > 0 &&
      value.every((item) => item instanceof Tensor && item.requiresGrad),
  });
  return [...new Set(parameters)];
}

/** Stochastic gradient descent with momentum. */
export class Sgd implements Optimizer {
  /** The tensors that it changes. */
  readonly parameters: readonly Tensor[];
  /** The size of the next step. */
  learningRate: number;
  readonly #scalars: readonly number[];
  readonly #velocities: readonly Float32Array[];

  /** Creates the optimizer. */
  constructor(parameters: readonly Tensor[], options: SgdOptions = {}) {
    const rules = { ...SHARED_RULES, momentum: FRACTION };
    const { learningRate = 0.01, momentum = 0, weightDecay = 0 } = checkOptions(
      "Sgd",
      options,
      rules,
      POLICY,
    );
    this.parameters = checkParameters("Sgd", parameters);
    this.learningRate = learningRate;
    this.#scalars = [momentum, weightDecay];
    this.#velocities = this.parameters.map(({ size }) => new Float32Array(size));
  }

  /** Updates the parameters that have a gradient, and clears the gradients. */
  step(): void {
    for (const [index, tensor] of this.parameters.entries()) {
      if (tensor.grad === undefined) continue;
      const arrays = [tensor.data, tensor.grad.data, this.#velocities[index]!];
      apply("sgd", arrays, [...this.#scalars, this.learningRate]);
      tensor.grad = undefined;
    }
  }
}

/** Adam with decoupled weight decay (Loshchilov and Hutter, 2019). */
export class AdamW implements Optimizer {
  /** The tensors that it changes. */
  readonly parameters: readonly Tensor[];
  /** The size of the next step. */
  learningRate: number;
  readonly #options: AdamWOptions;
  readonly #states: readonly { steps: number; moments: Float32Array[] }[];

  /** Creates the optimizer. */
  constructor(parameters: readonly Tensor[], options: AdamWOptions = {}) {
    const rules = {
      ...SHARED_RULES,
      beta1: FRACTION,
      beta2: FRACTION,
      epsilon: "positive",
    } as const;
    this.#options = { ...checkOptions("AdamW", options, rules, POLICY) };
    this.parameters = checkParameters("AdamW", parameters);
    this.learningRate = this.#options.learningRate ?? 0.001;
    this.#states = this.parameters.map(({ size }) => ({
      steps: 0,
      moments: [new Float32Array(size), new Float32Array(size)],
    }));
  }

  /** Updates the parameters that have a gradient, and clears the gradients. */
  step(): void {
    const { beta1 = 0.9, beta2 = 0.999, epsilon = 1e-8, weightDecay = 0.01 } = this.#options;
    for (const [index, tensor] of this.parameters.entries()) {
      if (tensor.grad === undefined) continue;
      const state = this.#states[index]!, steps = ++state.steps;
      apply("adamw", [tensor.data, tensor.grad.data, ...state.moments], [
        beta1,
        1 - beta1,
        beta2,
        1 - beta2,
        1 - this.learningRate * weightDecay,
        this.learningRate / (1 - beta1 ** steps),
        (1 - beta2 ** steps) ** -0.5,
        epsilon,
      ]);
      tensor.grad = undefined;
    }
  }
}

/** Returns the Euclidean norm of all gradients together. */
export function gradientNorm(parameters: readonly Tensor[]): number {
  let sum = 0;
  for (const { grad } of parameters) {
    const data = grad?.data ?? new Float32Array();
    for (let i = 0; i < data.length; i++) sum += data[i]! * data[i]!;
  }
  return Math.sqrt(sum);
}

/** Scales the gradients down so that their joint norm is at most `maxNorm`. Returns the norm before. */
export function clipGradients(parameters: readonly Tensor[], maxNorm: number): number {
  checkValue("clipGradients()", "maxNorm", maxNorm, "positive");
  const norm = gradientNorm(parameters);
  if (norm > maxNorm) {
    scope(() => parameters.forEach((tensor) => tensor.grad = tensor.grad?.mul(maxNorm / norm)));
  }
  return norm;
}

/** The factor of the learning rate at a step (from 0) out of all steps. */
export type Schedule = (step: number, steps: number) => number;

/** Rises linearly for the share `warmup` of the steps (default 0), then falls to 0 along a cosine. */
export function cosineSchedule(options: { warmup?: number } = {}): Schedule {
  const { warmup = 0 } = checkOptions("cosineSchedule()", options, { warmup: FRACTION });
  return (step, steps) => {
    const rising = Math.floor(warmup * steps);
    if (step < rising) return (step + 1) / rising;
    return (1 + Math.cos(Math.PI * (step - rising) / (steps - rising))) / 2;
  };
}

/** Multiplies the learning rate by `factor` after every `every` steps. */
export function stepSchedule(options: { every: number; factor: number }): Schedule {
  const rules = { every: integer(1), factor: "positive" } as const;
  const { every, factor } = checkOptions("stepSchedule()", options, rules, {
    required: ["every", "factor"],
  });
  return (step) => factor ** Math.floor(step / every);
}
