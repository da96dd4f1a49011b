/**
 * `cloud/ml` beside TensorFlow.js on its WebAssembly backend and, where `python3-torch` is installed,
 * PyTorch. Each runs on one thread, and times are the process's CPU time: the median of rounds in
 * which the two JavaScript libraries take turns. It prints one row of `deno task bench` for each
 * figure and peer.
 */
import process from "node:process";
import { hasTorch, runTorch } from "../../cloud/ml/_test_torch.ts";
import {
  AdamW,
  crossEntropy,
  Linear,
  relu,
  scope,
  Sequential,
  Tensor,
} from "../../cloud/ml/mod.ts";

// By computed names, since their types declare the globals of browsers anew for all checked files.
const load = (name: string) => import(`npm:@tensorflow/${name}@4.22.0`);
const tf = await load("tfjs");
await load("tfjs-backend-wasm");

const SIDE = 512, BATCH = 128, INPUTS = 784, HIDDEN = 256, CLASSES = 10;
const ROUNDS = 15, CALLS = 4, WARM_UP_ROUNDS = 4;
const PRODUCT = "512 × 512 product", STEP = "dense training step";

const TORCH = `
import statistics, time
a, b = torch.randn(${SIDE}, ${SIDE}), torch.randn(${SIDE}, ${SIDE})
model = nn.Sequential(nn.Linear(${INPUTS}, ${HIDDEN}), nn.ReLU(), nn.Linear(${HIDDEN}, ${CLASSES}))
optimizer = torch.optim.AdamW(model.parameters(), lr=1e-5)
x, y = torch.randn(${BATCH}, ${INPUTS}), torch.arange(${BATCH}) % ${CLASSES}
def step():
    optimizer.zero_grad()
    F.cross_entropy(model(x), y).backward()
    optimizer.step()
def measure(run):
    start = time.process_time()
    for _ in range(${CALLS}): run()
    return (time.process_time() - start) * 1000 / ${CALLS}
print(json.dumps([statistics.median(measure(run) for _ in range(5)) for run in [lambda: a @ b, step]]))
`;

const labels = Array.from({ length: BATCH }, (_, row) => row % CLASSES);

function groundwork(): (() => unknown)[] {
  const a = Tensor.normal([SIDE, SIDE]), b = Tensor.normal([SIDE, SIDE]);
  const model = new Sequential(new Linear(INPUTS, HIDDEN), relu, new Linear(HIDDEN, CLASSES));
  const optimizer = new AdamW(model.parameters(), { learningRate: 1e-5 });
  const x = Tensor.normal([BATCH, INPUTS]), y = Tensor.from(labels);
  return [() => scope(() => a.matmul(b).data[0]), () =>
    scope(() => {
      crossEntropy(model.forward(x), y).backward();
      optimizer.step();
    })];
}

async function tensorflow(): Promise<(() => unknown)[]> {
  tf.env().set("WASM_HAS_MULTITHREAD_SUPPORT", false);
  if (!await tf.setBackend("wasm") || !await tf.env().getAsync("WASM_HAS_SIMD_SUPPORT")) {
    throw new Error("Cannot start TensorFlow.js with WebAssembly SIMD");
  }
  const a = tf.randomNormal([SIDE, SIDE]), b = tf.randomNormal([SIDE, SIDE]);
  const [w1, b1, w2, b2] = [[INPUTS, HIDDEN], [HIDDEN], [HIDDEN, CLASSES], [CLASSES]]
    .map((shape) => tf.variable(tf.randomNormal(shape, 0, 0.03)));
  const x = tf.randomNormal([BATCH, INPUTS]), y = tf.oneHot(labels, CLASSES);
  const optimizer = tf.train.adam(1e-5);
  const loss = () => {
    const hidden = tf.relu(tf.add(tf.matMul(x, w1!), b1!));
    return tf.losses.softmaxCrossEntropy(y, tf.add(tf.matMul(hidden, w2!), b2!));
  };
  return [() => tf.tidy(() => tf.matMul(a, b).dataSync()[0]), () => optimizer.minimize(loss)];
}

/** Returns the median milliseconds of a call, for each function. */
function race(runs: (() => unknown)[]): number[] {
  const times = runs.map((): number[] => []);
  for (let round = -WARM_UP_ROUNDS; round < ROUNDS; round++) {
    for (const [index, run] of runs.entries()) {
      const start = process.cpuUsage();
      for (let call = 0; call < CALLS; call++) run();
      const { user, system } = process.cpuUsage(start);
      if (round >= 0) times[index]!.push((user + system) / 1_000 / CALLS);
    }
  }
  return times.map((all) => all.sort((a, b) => a - b)[ROUNDS >> 1]!);
}

function print(name: string, ours: number, peer: string, peerValue: number): void {
  const ratio = peerValue / ours;
  console.log(JSON.stringify({ group: `ml ${name}`, unit: "ms", ours, peer, peerValue, ratio }));
}

const own = groundwork(), theirs = await tensorflow();
const figures = [PRODUCT, STEP].map((name, index) => {
  const [ours, tfjs] = race([own[index]!, theirs[index]!]) as [number, number];
  print(name, ours, "tfjs-backend-wasm", tfjs);
  return { name, ours };
});

const torch: number[] = hasTorch() ? await runTorch(TORCH) : [];
for (const [index, peerValue] of torch.entries()) {
  const { name, ours } = figures[index]!;
  print(name, ours, "PyTorch", peerValue);
}
