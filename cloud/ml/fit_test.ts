// @ts-nocheck: tests need no type annotations
import {
  assert,
  assertAlmostEquals,
  assertEquals,
  assertNotEquals,
  assertRejects,
} from "@std/assert";
import { assertFails, assertFailsLater } from "./_test_data.ts";
import * as ml from "./mod.ts";

const { Tensor, Linear, Sequential, fit, meanSquaredError: loss } = ml;
const line = { inputs: Tensor.from([[0], [1], [2], [3]]), targets: Tensor.from([1, 3, 5, 7]) };

Deno.test("`fit()` learns XOR, and repeats itself from the same seeds", async () => {
  const inputs = Tensor.from([[0, 0], [0, 1], [1, 0], [1, 1]]), targets = Tensor.from([0, 1, 1, 0]);
  const run = async (seed) => {
    ml.setSeed(1);
    using model = new Sequential(
      new Linear(2, 16),
      ml.tanh,
      new ml.Dropout(0.05),
      new Linear(16, 2),
    );
    const history = await fit(model, { inputs, targets }, {
      loss: ml.crossEntropy,
      optimizer: new ml.AdamW(model.parameters(), { learningRate: 0.05 }),
      schedule: ml.cosineSchedule(),
      epochs: 60,
      batchSize: 2,
      seed,
    });
    assertEquals(ml.accuracy(model.predict(inputs), targets), 1);
    return history;
  };
  const first = await run(1);
  assertEquals(await run(1), first);
  assertNotEquals(await run(2), first);
});

Deno.test("`fit()` stops early and keeps the best weights", async () => {
  const model = new Linear(1, 1), validation = { ...line, targets: line.targets.mul(0.5) };
  const optimizer = new ml.Sgd(model.parameters());
  const history = await fit(model, line, { loss, optimizer, epochs: 99, validation, patience: 3 });
  assertEquals(history.loss.length, history.kept + 3);
  const now = loss(model.predict(line.inputs), validation.targets).item();
  assertAlmostEquals(now, Math.min(...history.validationLoss), 1e-5);
});

Deno.test("`fit()` gives each step's memory back, and lets a timer cancel it", async () => {
  const stop = new AbortController(), seen = [];
  const model = new Sequential(new Linear(1, 1), (x) => (seen.push(x), x));
  const onEpoch = ({ epoch }) => epoch === 1 && setTimeout(() => stop.abort(new Error("enough")));
  const options = { loss, epochs: 1e9, signal: stop.signal, onEpoch };
  await assertRejects(() => fit(model, line, options), Error, "enough");
  assert(seen.length > 0 && seen.every((tensor) => tensor.isDisposed) && !model.isTraining);
});

Deno.test("`fit()` names the first operation that makes a NaN", async () => {
  const train = (step, data = line) => fit(new Sequential(new Linear(1, 1), step), data, { loss });
  const error = await assertFailsLater(
    () => train((x) => x.sub(99).log().exp()),
    "not_finite",
    "step 1",
  );
  assertEquals(error.operation, "log()");
  await assertFailsLater(() => train((x) => x.mul(0).sqrt()), "not_finite", "gradient of sqrt()");
  const holed = { ...line, inputs: Tensor.from([[0], [NaN], [2], [3]]) };
  await assertFailsLater(() => train(ml.relu, holed), "not_finite", "the inputs");
});

Deno.test("`fit()` refuses options that would have no effect", async () => {
  const model = new Linear(1, 1), optimizer = new ml.Sgd(new Linear(1, 1).parameters());
  await assertRejects(() => fit(model, line, { loss, epoch: 3 }), TypeError, '"epochs"');
  await assertRejects(() => fit(model, line, { loss, patience: 3 }), TypeError, "validation");
  await assertRejects(
    () => fit(model, line, { loss, optimizer }),
    TypeError,
    "none of the model's",
  );
});

Deno.test("schedules and clipping give their documented values", () => {
  const cosine = ml.cosineSchedule({ warmup: 0.2 });
  assertEquals([0, 1, 2, 6].map((step) => cosine(step, 10)), [0.5, 1, 1, 0.5]);
  assertEquals([1, 2, 4].map(ml.stepSchedule({ every: 2, factor: 0.5 })), [1, 0.5, 0.25]);
  const [a, b] = [0, 0].map(() => Tensor.zeros([2]).requireGrad());
  a.add(b).sum().backward();
  assertEquals(ml.clipGradients([a, b], 1), 2);
  assertEquals([...a.grad.data, ...b.grad.data], [0.5, 0.5, 0.5, 0.5]);
});

Deno.test("weights load into an equal network, and into no other", () => {
  const build = (width = 3) => new Sequential(new Linear(1, width), ml.relu, new Linear(width, 1));
  const model = build(), bytes = model.save(), inputs = Tensor.normal([300, 1]);
  assertEquals(Object.keys(model.weights()), ["0.weight", "0.bias", "2.weight", "2.bias"]);
  assertEquals(build().load(bytes).predict(inputs).toArray(), model.forward(inputs).toArray());
  assertFails(() => build(4).load(bytes), "shape_mismatch", "[3, 1]", "[4, 1]");
  assertFails(
    () => new Linear(1, 1).load(bytes),
    "invalid_weights",
    '"0.bias" is only in the file',
  );
});

Deno.test("a layer finds its parts in nested arrays, maps, sets and objects", () => {
  const part = () => new Linear(1, 1, { bias: false }), model = new Sequential();
  const heads = { age: part(), dropout: new ml.Dropout(0.5) };
  heads.self = heads;
  Object.assign(model, {
    heads,
    grid: [[part()]],
    map: new Map([["a", part()]]),
    set: new Set([part()]),
  });
  assertEquals(Object.keys(model.weights()), [
    "heads.age.weight",
    "grid.0.0.weight",
    "map.a.weight",
    "set.0.weight",
  ]);
  model.setTraining(true);
  assert(heads.dropout.isTraining);
});

Deno.test("`fit()` refuses a layer that the model uses but does not hold, unless it is frozen", async () => {
  const hidden = new Linear(1, 1), before = hidden.save();
  const train = (step) => fit(new Sequential(step, new Linear(1, 1)), line, { loss, epochs: 1 });
  await assertRejects(() => train((x) => hidden.forward(x)), TypeError, "public field");
  assertEquals((await train((x) => ml.noGrad(() => hidden.forward(x)))).kept, 1);
  assertEquals(hidden.save(), before);
});

Deno.test("tied weights load from one of their names, and not from two that differ", () => {
  const shared = new Linear(1, 1, { bias: false }), model = new Sequential(shared, shared);
  const fileOf = (...values) =>
    ml.encodeSafetensors(
      Object.fromEntries(values.map((x, i) => [`${i}.weight`, Tensor.from([[x]])])),
    );
  assertEquals(model.load(fileOf(2)).predict(Tensor.from([[1]])).item(), 4);
  assertEquals(model.load(fileOf(3, 3)).predict(Tensor.from([[1]])).item(), 9);
  assertFails(
    () => model.load(fileOf(4, 5)),
    "invalid_weights",
    '"0.weight" and "1.weight" differ',
  );
  assertFails(() => model.load(fileOf()), "invalid_weights", "only in the model");
  assertEquals(shared.weight.item(), 3);
});

Deno.test("a damaged weights file is refused with its offset", () => {
  const bytes = ml.encodeSafetensors({ a: Tensor.from([1, 2]) }), bodyAt = bytes.length - 8;
  const offsetOf = (file) =>
    assertFails(() => ml.decodeSafetensors(file), "invalid_weights", "at offset").offset;
  for (let end = 0; end < bytes.length; end++) {
    assertEquals(offsetOf(bytes.subarray(0, end)), end >= 8 && end < bodyAt ? 0 : end);
  }
  assertEquals(offsetOf(Uint8Array.of(...bytes, 0)), bytes.length);
  assertEquals(offsetOf(bytes.with(-1, 7)), bodyAt);
  assertEquals(offsetOf(bytes.with(8, 0xff)), 8);
});
