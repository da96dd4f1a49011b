// @ts-nocheck: tests need no type annotations
/** Values, gradients, training and weights files beside PyTorch's. */
import "../../_internal/testing/whole_file_if_allowed.ts";
import { assert, assertEquals } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { hasTorch, runTorch } from "./_test_torch.ts";
import * as ml from "./mod.ts";
import { Random } from "./random.ts";

const { Tensor } = ml;
const SEED = 7, ROUNDS = IS_SOAK ? 40 : 5, TOLERANCE = 1e-4;
const ignore = !hasTorch(), note = ignore ? " (ignored: python3-torch is not installed)" : "";

/** Debian 12 has no safetensors package, so this reads and writes the format with torch's own buffers. */
const FILES = `
def load(path):
    raw = open(path, "rb").read()
    size = int.from_bytes(raw[:8], "little")
    header, body = json.loads(raw[8:8 + size]), raw[8 + size:]
    header.pop("__metadata__")
    return {name: torch.frombuffer(bytearray(body[slice(*entry["data_offsets"])]), dtype=torch.float32)
            .reshape(entry["shape"]) for name, entry in header.items()}
def save(tensors, path):
    types = {torch.float32: "F32", torch.float16: "F16", torch.bfloat16: "BF16", torch.float64: "F64", torch.int64: "I64"}
    header, body = {}, b""
    for name, tensor in tensors.items():
        data = bytes(tensor.detach().flatten().view(torch.uint8).tolist())
        header[name] = dict(dtype=types[tensor.dtype], shape=list(tensor.shape), data_offsets=[len(body), len(body) + len(data)])
        body += data
    text = json.dumps(header).encode()
    open(path, "wb").write(len(text).to_bytes(8, "little") + text + body)
folder = sys.argv[1]
`;

const OPERATIONS = `
results = []
for code, inputs, outer in json.load(open(folder + "/cases.json")):
    xs = [torch.tensor(data, dtype=torch.float32).reshape(shape).requires_grad_() for shape, data in inputs]
    y = eval(code, globals(), dict(zip("abc", xs)))
    (y.flatten() * torch.tensor(outer)).sum().backward()
    results.append([[list(t.shape), t.flatten().tolist()] for t in [y] + [x.grad for x in xs]])
print(json.dumps(results))
`;

const TRAINING = `
class Text(nn.Module):
    def __init__(self):
        super().__init__()
        self.embedding, self.norm = nn.Embedding(9, 8), nn.LayerNorm(8)
        self.attention, self.head = nn.MultiheadAttention(8, 2, batch_first=True), nn.Linear(8, 3)
    def forward(self, ids):
        x = self.embedding(ids.long())
        return self.head(self.norm(x + self.attention(x, x, x)[0]).mean(1))
image = nn.Sequential(nn.Conv2d(1, 3, 3, padding=1), nn.ReLU(), nn.MaxPool2d(2), nn.Flatten(), nn.Linear(27, 3))
text, data, losses = Text(), load(folder + "/data"), {}
for name, model, optimizer in [
    ("image", image, torch.optim.AdamW(image.parameters(), lr=0.003)),
    ("text", text, torch.optim.SGD(text.parameters(), lr=0.02, momentum=0.9, weight_decay=0.01)),
]:
    model.load_state_dict(load(f"{folder}/{name}"))
    losses[name] = []
    for step in range(100):
        optimizer.zero_grad()
        loss = F.cross_entropy(model(data[name]), data["labels"].long())
        loss.backward()
        nn.utils.clip_grad_norm_(model.parameters(), 0.5)
        optimizer.step()
        losses[name].append(loss.item())
    save(model.state_dict(), f"{folder}/{name}.trained")
save({str(t): torch.tensor([-2, 0, 3]).to(t) for t in [torch.float16, torch.bfloat16, torch.float64, torch.int64]}, folder + "/types")
print(json.dumps(losses))
`;

/** Each case is PyTorch's expression, ours, and the shapes of the inputs. */
function cases(random) {
  const upTo = (most) => 1 + Math.floor(random.next() * most);
  const [i, j, k, n] = [upTo(4), upTo(6), upTo(11), upTo(13)], x = [i, j, k], axis = upTo(3) - 1;
  const [stride, padding, size] = [upTo(2), upTo(3) - 1, upTo(3)], image = [i, j, k + 2, n + 2];
  const picks = Array.from({ length: n }, () => upTo(x[axis]) - 1);
  const labels = Array.from({ length: j }, () => upTo(k) - 1);
  const positive = (a) => a.abs().add(0.5);
  const norm = (a, weight, bias) =>
    Object.assign(new ml.LayerNorm(k + 2), { weight, bias }).forward(a);
  const dense = (a, weight, bias) =>
    Object.assign(new ml.Linear(k, n), { weight, bias }).forward(a);
  return [
    ...["add", "sub", "mul"].map((
      name,
    ) => [`a.${name}(b)`, (a, b) => a[name](b), [i, 1, k], [j, 1]]),
    ["a / (b.abs() + 0.5)", (a, b) => a.div(positive(b)), x, [k]],
    ...["neg", "exp", "abs", "clone", "sum", "mean", "max", "min"].map((
      f,
    ) => [`a.${f}()`, (a) => a[f](), x]),
    ...["log", "sqrt"].map((f) => [`(a.abs() + 0.5).${f}()`, (a) => positive(a)[f](), x]),
    ["a ** 3", (a) => a.pow(3), x],
    ["a.clamp(-0.5, 1)", (a) => a.clamp(-0.5, 1), x],
    [`a.sum(${axis})`, (a) => a.sum(axis), x],
    ["a.mean((0, 2), True)", (a) => a.mean([0, 2], { keepDims: true }), x],
    ...["max", "min"].map((f) => [`a.${f}(${axis})[0]`, (a) => a[f](axis), x]),
    [`a.argmax(${axis}) + a.sum(${axis})`, (a) => a.argmax(axis).add(a.sum(axis)), x],
    ["a.permute(2, 0, 1).reshape(-1)", (a) => a.permute([2, 0, 1]).reshape([-1]), x],
    ["a.transpose(-2, -1)[:, 1:-1]", (a) => a.transpose().slice(1, 1, -1), [i, j, k + 2]],
    [`a.expand(${x})`, (a) => a.broadcastTo(x), [j, 1]],
    [`a.index_select(${axis}, torch.tensor([${picks}]))`, (a) => a.take(picks, axis), x],
    ["torch.cat([a, b], 1)", (a, b) => Tensor.concat([a, b], 1), x, [i, n, k]],
    ...[[[j, k], [k, n]], [[2, 1, j, k], [i, k, n]], [[k], [i, k, n]], [x, [k]], [[k], [k]]]
      .map((shapes) => ["a @ b", (a, b) => a.matmul(b), ...shapes]),
    ...["relu", "gelu", "softplus"].map((f) => [`F.${f}(a)`, ml[f], x]),
    ...["sigmoid", "tanh"].map((f) => [`a.${f}()`, ml[f], x]),
    ["F.leaky_relu(a)", ml.leakyRelu, x],
    [`a.softmax(${axis})`, (a) => ml.softmax(a, axis), x],
    [`a.log_softmax(${axis})`, (a) => ml.logSoftmax(a, axis), x],
    ["F.mse_loss(a, b)", ml.meanSquaredError, x, x],
    ["F.l1_loss(a, b)", ml.meanAbsoluteError, x, x],
    ["F.huber_loss(a, b)", ml.huberLoss, x, x],
    [
      "F.binary_cross_entropy_with_logits(a, b.sigmoid())",
      (a, b) => ml.binaryCrossEntropy(a, ml.sigmoid(b)),
      x,
      x,
    ],
    [
      `F.cross_entropy(a, torch.tensor([${labels}]))`,
      (a) => ml.crossEntropy(a, Tensor.from(labels)),
      [j, k],
    ],
    [
      `F.conv2d(a, b, None, ${stride}, ${padding})`,
      (a, b) => ml.conv2d(a, b, { stride, padding }),
      image,
      [upTo(5), j, size, upTo(3)],
    ],
    [`F.max_pool2d(a, ${size}, ${stride})`, (a) => ml.maxPool2d(a, size, { stride }), image],
    [`F.avg_pool2d(a, ${size}, ${stride})`, (a) => ml.avgPool2d(a, size, { stride }), image],
    ["F.linear(a, b, c)", dense, x, [n, k], [n]],
    [`F.layer_norm(a, [${k + 2}], b, c)`, norm, [i, j, k + 2], [k + 2], [k + 2]],
    [
      `(a @ b.mT / ${k} ** 0.5 + torch.full((${j}, ${j}), -torch.inf).triu(1)).softmax(-1) @ c`,
      (a, b, c) => ml.attention(a, b, c, { causal: true }),
      x,
      x,
      [i, j, n],
    ],
  ];
}

/** The largest difference, relative for values above 1. */
const difference = (ours, theirs) =>
  theirs.reduce(
    (most, x, i) => Math.max(most, Math.abs(ours[i] - x) / Math.max(1, Math.abs(x))),
    0,
  );

async function compareOperations(seed) {
  using folder = temporaryFolder();
  ml.setSeed(seed);
  const random = new Random(seed), plain = (tensor) => [tensor.shape, tensor.toArray()];
  const runs = Array.from({ length: ROUNDS }, () => cases(random)).flat().map(
    ([code, compute, ...shapes]) => {
      const inputs = shapes.map((shape) => Tensor.normal(shape).requireGrad());
      const result = compute(...inputs), outer = Tensor.normal(result.shape);
      result.mul(outer).sum().backward();
      const ours = [result, ...inputs.map(({ grad }) => grad)].map(plain);
      return { code, ours, request: [code, inputs.map(plain), outer.toArray()] };
    },
  );
  Deno.writeTextFileSync(
    `${folder.path}/cases.json`,
    JSON.stringify(runs.map(({ request }) => request)),
  );
  let largest = 0;
  const results = await runTorch(FILES + OPERATIONS, folder.path);
  assertEquals(results.length, runs.length);
  for (const [index, theirs] of results.entries()) {
    const { code, ours } = runs[index];
    for (const [part, [shape, values]] of theirs.entries()) {
      const label = `${code}, ${part ? `gradient ${part}` : "value"}, seed ${seed}, case ${index}`;
      assertEquals(ours[part][0], shape, label);
      largest = Math.max(largest, difference(ours[part][1], values));
      assert(largest <= TOLERANCE, `${label}: ${largest}`);
    }
  }
  console.log(`${runs.length} cases, largest difference ${largest.toExponential(1)}`);
}

Deno.test(
  `every operation's value and gradient is PyTorch's (seeded)${note}`,
  { ignore },
  async () => {
    for (const seed of drawSeeds([SEED])) await compareOperations(seed);
  },
);

class Text extends ml.Layer {
  embedding = new ml.Embedding(9, 8);
  norm = new ml.LayerNorm(8);
  attention = new ml.MultiheadAttention(8, 2);
  head = new ml.Linear(8, 3);

  forward(ids) {
    const x = this.embedding.forward(ids);
    return this.head.forward(this.norm.forward(x.add(this.attention.forward(x))).mean(1));
  }
}

Deno.test(`networks follow PyTorch's loss for 100 steps, and weights go both ways${note}`, {
  ignore,
}, async () => {
  using folder = temporaryFolder();
  ml.setSeed(SEED);
  const whole = (shape, end) =>
    Tensor.from(Tensor.uniform(shape, 0, end).data.map(Math.floor), shape);
  const data = {
    image: Tensor.normal([12, 1, 6, 6]),
    text: whole([12, 5], 9),
    labels: whole([12], 3),
  };
  const pool = (x) => ml.maxPool2d(x, 2), text = new Text();
  const image = new ml.Sequential(
    new ml.Conv2d(1, 3, 3, { padding: 1 }),
    ml.relu,
    pool,
    ml.flatten,
    new ml.Linear(27, 3),
  );
  Deno.writeFileSync(`${folder.path}/data`, ml.encodeSafetensors(data));
  Deno.writeFileSync(`${folder.path}/image`, image.save());
  Deno.writeFileSync(`${folder.path}/text`, text.save());
  const losses = await runTorch(FILES + TRAINING, folder.path);
  for (
    const [name, model, optimizer] of [
      ["image", image, new ml.AdamW(image.parameters(), { learningRate: 0.003 })],
      [
        "text",
        text,
        new ml.Sgd(text.parameters(), { learningRate: 0.02, momentum: 0.9, weightDecay: 0.01 }),
      ],
    ]
  ) {
    const options = { loss: ml.crossEntropy, optimizer, epochs: 100, clipNorm: 0.5 };
    const { loss } = await ml.fit(model, { inputs: data[name], targets: data.labels }, options);
    const apart = difference(loss, losses[name]), outputs = model.predict(data[name]).toArray();
    console.log(`${name}: largest difference ${apart.toExponential(1)}`);
    assert(apart <= TOLERANCE && loss[99] < loss[0] / 2, `${name}: ${apart}, ${loss[99]}`);
    model.load(Deno.readFileSync(`${folder.path}/${name}.trained`));
    assert(difference(outputs, model.predict(data[name]).toArray()) <= TOLERANCE, name);
  }
  const { tensors } = ml.decodeSafetensors(Deno.readFileSync(`${folder.path}/types`));
  assertEquals(Object.values(tensors).map((tensor) => tensor.toArray()), Array(4).fill([-2, 0, 3]));
});
