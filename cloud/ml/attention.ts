/** Attention (Vaswani et al., "Attention Is All You Need", 2017). */
import { checkOptions } from "../../_internal/options.ts";
import { mismatch } from "./_shapes.ts";
import { maskedSoftmax } from "./activations.ts";
import { Layer } from "./layer.ts";
import { checkSizes, Linear, linear, parameter } from "./layers.ts";
import { checkTensor, Tensor } from "./tensor.ts";

/** Options of {@linkcode attention}. */
export interface AttentionOptions {
  /** Hide later positions from earlier ones. Default false. */
  causal?: boolean;
  /** Added to the scores `[…, queries, keys]`: `-Infinity` hides a key, such as padding. A query that sees no key gives zeros. */
  mask?: Tensor | undefined;
}

/** Scaled dot-product attention of queries `[…, n, d]` to keys `[…, m, d]` with values `[…, m, e]`. */
export function attention(
  queries: Tensor,
  keys: Tensor,
  values: Tensor,
  options: AttentionOptions = {},
): Tensor {
  const name = "attention()";
  const { causal, mask } = checkOptions(name, options, { causal: "boolean", mask: "object" });
  let scores = checkTensor(name, queries).matmul(checkTensor(name, keys).transpose())
    .div(Math.sqrt(queries.shape.at(-1)!));
  if (mask) scores = scores.add(mask);
  if (causal) {
    const future = Tensor.zeros(scores.shape.slice(-2)), [n, m] = future.shape as [number, number];
    for (let i = 0; i < n; i++) future.data.fill(-Infinity, i * m + i + 1, (i + 1) * m);
    scores = scores.add(future);
  }
  return maskedSoftmax(scores).matmul(values);
}

/** Self-attention over `[batch, positions, width]`, with the weights of PyTorch's `MultiheadAttention`. */
export class MultiheadAttention extends Layer {
  /** The projections to queries, keys and values, `[3 × width, width]`. */
  readonly in_proj_weight: Tensor;
  /** Their bias. */
  readonly in_proj_bias: Tensor;
  /** The projection of the joined heads. */
  readonly out_proj: Linear;
  readonly #heads: number;
  readonly #causal: boolean;

  /** Creates the layer. `width` must be a multiple of `heads`; `causal` hides later positions. */
  constructor(width: number, heads: number, options: { causal?: boolean } = {}) {
    super();
    const name = "MultiheadAttention";
    checkSizes(name, { width, heads });
    if (width % heads !== 0) {
      throw new RangeError(
        `Cannot use ${name}: width ${width} is not a multiple of ${heads} heads`,
      );
    }
    this.#heads = heads;
    this.#causal = checkOptions(name, options, { causal: "boolean" }).causal ?? false;
    const bound = Math.sqrt(1.5 / width);
    this.in_proj_weight = parameter(Tensor.uniform([3 * width, width], -bound, bound));
    this.in_proj_bias = parameter(Tensor.zeros([3 * width]));
    this.out_proj = new Linear(width, width);
    this.out_proj.bias!.data.fill(0);
  }

  /** Lets each position attend to the others. `mask` is added to the scores `[batch, heads, positions, positions]`. */
  forward(input: Tensor, mask?: Tensor): Tensor {
    const name = "MultiheadAttention", { shape } = checkTensor(name, input);
    const [batch, positions, width] = shape as [number, number, number];
    if (shape.length !== 3 || width !== this.out_proj.weight.shape[0]) {
      throw mismatch(name, shape, this.out_proj.weight.shape, "give [batch, positions, width]");
    }
    const projected = linear(input, this.in_proj_weight, this.in_proj_bias);
    const part = (index: number) =>
      projected.slice(-1, index * width, (index + 1) * width)
        .reshape([batch, positions, this.#heads, width / this.#heads]).transpose(1, 2);
    const mixed = attention(part(0), part(1), part(2), { causal: this.#causal, mask });
    return this.out_proj.forward(mixed.transpose(1, 2).reshape(shape));
  }
}
