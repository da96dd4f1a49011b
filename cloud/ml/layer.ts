/** The base of all layers and networks. */
import { contentsOf, isContainer } from "./_contents.ts";
import { formatShape, isSameShape } from "./_shapes.ts";
import { MlError } from "./errors.ts";
import { decodeSafetensors, encodeSafetensors } from "./safetensors.ts";
import { checkTensor, noGrad, scope, Tensor } from "./tensor.ts";

const PREDICT_ROWS = 256;

/** Refuses a file that has different values for the names of one tensor. */
function checkTies(own: Record<string, Tensor>, loaded: Record<string, Tensor>): void {
  const firstNames = new Map<Tensor, string>();
  for (const [name, { data }] of Object.entries(loaded)) {
    const first = firstNames.get(own[name]!);
    if (first === undefined) firstNames.set(own[name]!, name);
    else if (loaded[first]!.data.some((value, i) => !Object.is(value, data[i]))) {
      throw new MlError(
        "invalid_weights",
        `Cannot load weights: "${first}" and "${name}" differ in the file, ` +
          "but are one tensor in the model",
      );
    }
  }
}

/**
 * A function of tensors with parameters. A subclass holds its layers and parameters in public
 * fields, or in arrays, maps, sets and plain objects there; they get the names that PyTorch's
 * `state_dict()` would give them.
 */
export abstract class Layer implements Disposable {
  #isTraining = false;

  /** Computes the outputs of a batch, on the tape. */
  abstract forward(input: Tensor): Tensor;

  /** Whether dropout is active. False, except within `fit()` or after `setTraining(true)`. */
  get isTraining(): boolean {
    return this.#isTraining;
  }

  /** Turns dropout on or off, here and in all layers within. */
  setTraining(isTraining: boolean): void {
    this.#isTraining = isTraining;
    for (const [, part] of this.#parts()) if (part instanceof Layer) part.setTraining(isTraining);
  }

  /** Returns all tensors by name, such as `0.weight`. */
  weights(): Record<string, Tensor> {
    return Object.fromEntries(
      this.#parts().flatMap(([name, part]): [string, Tensor][] =>
        part instanceof Tensor
          ? [[name, part]]
          : Object.entries(part.weights()).map(([inner, tensor]) => [`${name}.${inner}`, tensor])
      ),
    );
  }

  /** Returns the tensors that are trained, each once. */
  parameters(): Tensor[] {
    return [...new Set(Object.values(this.weights()))].filter((tensor) => tensor.requiresGrad);
  }

  /** Computes outputs without dropout and without the tape, 256 rows at a time. */
  predict(inputs: Tensor): Tensor {
    const { shape } = checkTensor("predict()", inputs), rows = shape[0] ?? 0;
    const wasTraining = this.#isTraining;
    this.setTraining(false);
    const run = (): Tensor => {
      if (rows <= PREDICT_ROWS || shape.length < 2) return this.forward(inputs);
      const parts: Tensor[] = [];
      for (let start = 0; start < rows; start += PREDICT_ROWS) {
        const end = Math.min(rows, start + PREDICT_ROWS);
        parts.push(scope(() => this.forward(inputs.slice(0, start, end))));
      }
      return Tensor.concat(parts);
    };
    try {
      return scope(() => noGrad(run));
    } finally {
      this.setTraining(wasTraining);
    }
  }

  /** Returns the weights as a safetensors file. */
  save(): Uint8Array<ArrayBuffer> {
    return encodeSafetensors(this.weights(), { format: "pt" });
  }

  /**
   * Replaces the weights by those of a safetensors file, all or none. Returns the layer. A tensor
   * that has several names (tied weights) needs only one of them in the file.
   *
   * @throws {MlError} `invalid_weights` for damage or other names, `shape_mismatch` for other shapes.
   */
  load(bytes: Uint8Array): this {
    scope(() => {
      const { tensors } = decodeSafetensors(bytes), own = this.weights();
      const filled = new Set(Object.keys(tensors).map((name) => own[name]));
      const unfilled = Object.entries(own).filter(([, tensor]) => !filled.has(tensor));
      const strays = [
        ...unfilled.map(([name]) => `"${name}" is only in the model`),
        ...Object.keys(tensors).filter((name) => !Object.hasOwn(own, name))
          .map((name) => `"${name}" is only in the file`),
      ];
      if (strays.length > 0) {
        throw new MlError("invalid_weights", `Cannot load weights: ${strays.join(", ")}`);
      }
      for (const [name, { shape }] of Object.entries(tensors)) {
        if (isSameShape(shape, own[name]!.shape)) continue;
        throw new MlError(
          "shape_mismatch",
          `Cannot load weights: "${name}" is ${formatShape(shape)} in the file ` +
            `and ${formatShape(own[name]!.shape)} in the model`,
        );
      }
      checkTies(own, tensors);
      for (const [name, { data }] of Object.entries(tensors)) own[name]!.data.set(data);
    });
    return this;
  }

  /** Disposes all weights. */
  [Symbol.dispose](): void {
    for (const tensor of Object.values(this.weights())) tensor.dispose();
  }

  #parts(): [string, Tensor | Layer][] {
    return contentsOf(this, isContainer).filter((part): part is [string, Tensor | Layer] =>
      part[1] instanceof Tensor || part[1] instanceof Layer
    );
  }
}
