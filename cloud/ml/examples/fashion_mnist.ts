/**
 * Learns Fashion-MNIST (Zalando Research; 70,000 pictures of clothes in ten classes) from Debian's
 * `dataset-fashion-mnist`.
 *
 * Usage: `deno task script cloud/ml/examples/fashion_mnist.ts [dense|convolutional] [FOLDER]`
 *
 * @module
 */
import process from "node:process";
import { gunzipSync } from "node:zlib";
import {
  accuracy,
  AdamW,
  Conv2d,
  cosineSchedule,
  crossEntropy,
  type Dataset,
  fit,
  flatten,
  Linear,
  maxPool2d,
  relu,
  Sequential,
  setSeed,
  Tensor,
} from "../mod.ts";

/** The folder of Debian's package. */
export const DEBIAN_FOLDER = "/usr/share/datasets/fashion-mnist";

const pool = (images: Tensor) => maxPool2d(images, 2);

const NETWORKS = {
  dense: {
    epochs: 5,
    build: () => new Sequential(flatten, new Linear(784, 192), relu, new Linear(192, 10)),
  },
  convolutional: {
    epochs: 3,
    build: () =>
      new Sequential(
        new Conv2d(1, 12, 3, { padding: 1 }),
        pool,
        relu,
        new Conv2d(12, 32, 3, { padding: 1 }),
        pool,
        relu,
        flatten,
        new Linear(32 * 7 * 7, 96),
        relu,
        new Linear(96, 10),
      ),
  },
};

/** Reads a pair of IDX files, whose headers have 16 and 8 bytes. */
function read(folder: string, part: string): Dataset {
  const unpack = (name: string) => gunzipSync(Deno.readFileSync(`${folder}/${part}-${name}.gz`));
  const targets = Tensor.from(unpack("labels-idx1-ubyte").subarray(8));
  const inputs = Tensor.from(unpack("images-idx3-ubyte").subarray(16), [targets.size, 1, 28, 28]);
  const pixels = inputs.data;
  // The mean and the standard deviation of the training pictures.
  for (let i = 0; i < pixels.length; i++) pixels[i] = (pixels[i]! - 73) / 90;
  return { inputs, targets };
}

/** Trains a network on the 60,000 training pictures, and returns its accuracy on the 10,000 others. */
export async function learn(kind: keyof typeof NETWORKS, folder: string): Promise<number> {
  setSeed(1);
  using model = NETWORKS[kind].build();
  await fit(model, read(folder, "train"), {
    loss: crossEntropy,
    optimizer: new AdamW(model.parameters(), { learningRate: 0.003 }),
    schedule: cosineSchedule({ warmup: 0.05 }),
    epochs: NETWORKS[kind].epochs,
    batchSize: 96,
    progress: true,
    onEpoch: ({ epoch, loss }) => console.log(`Epoch ${epoch}: loss ${loss.toFixed(4)}`),
  });
  const test = read(folder, "t10k");
  using outputs = model.predict(test.inputs);
  return accuracy(outputs, test.targets);
}

if (import.meta.main) {
  const [kind = "dense", folder = DEBIAN_FOLDER] = Deno.args;
  if (kind !== "dense" && kind !== "convolutional") {
    console.error("Usage: fashion_mnist.ts [dense|convolutional] [FOLDER]");
    Deno.exit(2);
  }
  const share = await learn(kind, folder), { user, system } = process.cpuUsage();
  const seconds = ((user + system) / 1e6).toFixed(0);
  console.log(`Test accuracy ${(share * 100).toFixed(2)} % after ${seconds} s of processor time`);
}
