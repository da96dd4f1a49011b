/** Operations of one's own, and the check of their gradients. */
import { checkOptions, checkValue } from "../../_internal/options.ts";
import { isSameShape, mismatch } from "./_shapes.ts";
import { MlError } from "./errors.ts";
import { Random } from "./random.ts";
import { checkTensor, type Edge, noGrad, record, scope, Tensor } from "./tensor.ts";

/** An operation with its gradient. Neither function is recorded on the tape. */
export interface OperationDefinition<Inputs extends readonly Tensor[]> {
  /** The name in error messages. */
  name: string;
  /** Computes the result. */
  forward(...inputs: Inputs): Tensor;
  /** Returns the gradient of each input, given that of the result. */
  backward(gradient: Tensor, inputs: Inputs, result: Tensor): readonly Tensor[];
}

/** Options of {@linkcode checkGradient}. */
export interface GradientCheckOptions {
  /** The distance of the finite differences. Default 0.01, since floats have 32 bits. */
  step?: number;
  /** The largest difference allowed, relative for gradients above 1. Default 0.01. */
  tolerance?: number;
}

/** Returns a function of tensors that takes part in `backward()` like a built-in operation. */
export function defineOperation<Inputs extends readonly Tensor[]>(
  definition: OperationDefinition<Inputs>,
): (...inputs: Inputs) => Tensor {
  const rules = { name: "string", forward: "function", backward: "function" } as const;
  checkOptions("defineOperation()", definition, rules, { required: Object.keys(rules) });
  const { name } = definition;
  return (...inputs) => {
    for (const input of inputs) checkTensor(name, input);
    const { values, shape } = scope(() => {
      const { data, shape } = checkTensor(name, noGrad(() => definition.forward(...inputs)));
      return { values: data.slice(), shape };
    });
    const found = new WeakMap<Tensor, readonly Tensor[]>();
    const edges = inputs.map((input, index): Edge => [input, (outer) => {
      if (!found.has(outer)) found.set(outer, definition.backward(outer, inputs, result));
      const gradient = found.get(outer)?.[index];
      if (!(gradient instanceof Tensor)) {
        throw new TypeError(`Cannot use ${name}: backward() must return a tensor for each input`);
      }
      if (isSameShape(gradient.shape, input.shape)) return gradient;
      throw mismatch(name, input.shape, gradient.shape, "a gradient needs its input's shape");
    }]);
    const result: Tensor = record(name, values, shape, ...edges);
    return result;
  };
}

/**
 * Compares the gradients of a function at some inputs with central differences, and returns the
 * largest difference. It calls the function twice for each element, so keep the inputs small.
 *
 * @throws {MlError} `wrong_gradient`, with the element and both values.
 */
export function checkGradient<Inputs extends Tensor[]>(
  compute: (...inputs: NoInfer<[...Inputs]>) => Tensor,
  inputs: readonly [...Inputs],
  options: GradientCheckOptions = {},
): number {
  const name = "checkGradient()";
  const { step = 0.01, tolerance = 0.01 } = checkOptions(name, options, {
    step: "positive",
    tolerance: "positive",
  });
  checkValue(name, "inputs", inputs, "array");
  return scope(() => {
    const copies = inputs.map((input) => checkTensor(name, input).clone().requireGrad());
    const run = () => checkTensor(name, compute(...copies as unknown as Inputs));
    // Unequal weights expose gradients that are right only in their sum.
    const result = run(), random = new Random(1);
    const weights = result.data.map(() => 0.5 + random.next());
    result.mul(Tensor.from(weights, result.shape)).sum().backward();
    const measure = () =>
      scope(() => noGrad(run).data.reduce((sum, value, i) => sum + value * weights[i]!, 0));
    let largest = 0;
    for (const [index, { data, grad }] of copies.entries()) {
      const claimed = grad?.data;
      for (const [i, value] of data.entries()) {
        data[i] = value + step;
        const above = measure();
        data[i] = value - step;
        const measured = (above - measure()) / (2 * step), found = claimed?.[i] ?? 0;
        data[i] = value;
        largest = Math.max(largest, Math.abs(found - measured) / Math.max(1, Math.abs(measured)));
        if (largest <= tolerance) continue;
        throw new MlError(
          "wrong_gradient",
          `The gradient of element ${i} of input ${index} is ${found.toPrecision(5)}, ` +
            `but finite differences give ${measured.toPrecision(5)}`,
        );
      }
    }
    return largest;
  });
}
