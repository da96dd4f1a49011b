// @ts-nocheck: tests need no type annotations
import { assert, assertAlmostEquals, assertEquals, assertThrows } from "@std/assert";
import { SearchIndex } from "../../servers/elasticsearch/mod.ts";
import { assertFails, assertFailsLater } from "./_test_data.ts";
import * as ml from "./mod.ts";
import { Random } from "./random.ts";

const { BoostedTrees, KMeans, LearnedRanking, LogisticRegression } = ml;
const CENTERS = [[0, 0], [10, 0], [0, 10]], random = new Random(5);
const targets = Array.from({ length: 90 }, (_, row) => row % 3);
const blobs = {
  targets,
  rows: targets.map((label) => CENTERS[label].map((x) => x + random.normal())),
};

Deno.test("`BoostedTrees` gives a leaf the Newton step, and learns where missing values go", async () => {
  const data = { rows: [[1], [2], [3], [null]], targets: [0, 8, 8, 0] };
  const trees = await BoostedTrees.train(data, {
    task: "regression",
    rounds: 1,
    learningRate: 1,
    l2: 2,
  });
  assertEquals([[1], [1.6], [NaN]].map((row) => trees.predict(row)), [2, 6, 2]);
});

Deno.test("`BoostedTrees` learns a target in any unit", async () => {
  for (const unit of [1e-50, 1e-9, 1e9, 1e50]) {
    const data = { rows: [[1], [2]], targets: [unit, 3 * unit] };
    const trees = await BoostedTrees.train(data, { task: "regression" });
    assertAlmostEquals(trees.predict([2]) / unit, 3, 0.01);
  }
});

Deno.test("models tell timestamps apart that are a second from each other", async () => {
  const times = Array.from({ length: 40 }, (_, i) => 1.7e12 + i * 1_000);
  const data = { rows: times.map((time) => [time, 0.1]), targets: times.map((_, i) => +(i >= 20)) };
  const classesOf = (model) => data.rows.map((row) => model.predict(row));
  const trees = await BoostedTrees.train(data, { task: "classification", rounds: 3 });
  assertEquals(classesOf(BoostedTrees.load(trees.save())), data.targets);
  const linear = LogisticRegression.load((await LogisticRegression.train(data)).save());
  assertEquals(classesOf(linear), data.targets);
  assertEquals(linear.weights.map(([, ofConstant]) => ofConstant), [0, 0]);
  const clusters = KMeans.load((await KMeans.train(data.rows, { clusters: 1 })).save());
  assertEquals(clusters.centers[0][0], 1.7e12 + 19_500);
  const records = times.map((time, i) => ({ at: new Date(time), isLate: i >= 20 }));
  const { model } = await ml.TableModel.train(records, { target: "isLate", rounds: 3 });
  assertEquals(model.predict([records[15], records[25]]).map(({ value }) => value), [
    "false",
    "true",
  ]);
});

Deno.test("`BoostedTrees` classifies, stops early and survives saving", async () => {
  const validation = {
    rows: blobs.rows,
    targets: targets.map((label, row) => row % 4 ? label : 0),
  };
  const trees = await BoostedTrees.train(blobs, {
    task: "classification",
    validation,
    patience: 2,
  });
  const loaded = BoostedTrees.load(trees.save());
  assertEquals(trees.history.loss.length, trees.history.kept + 2);
  assertEquals(CENTERS.map((row) => loaded.predict(row)), [0, 1, 2]);
  const losses = blobs.rows.map((row, i) =>
    -Math.log(loaded.probabilities(row)[validation.targets[i]])
  );
  assertAlmostEquals(
    losses.reduce((a, b) => a + b) / 90,
    Math.min(...trees.history.validationLoss),
  );
  assertFails(() => loaded.predict([1]), "shape_mismatch", "[1]", "[2]");
  assertFails(() => KMeans.load(trees.save()), "invalid_weights", "holds BoostedTrees");
  const { tensors, metadata } = ml.decodeSafetensors(trees.save());
  tensors.nodes.data[2] = 0;
  const circle = ml.encodeSafetensors(tensors, metadata);
  assertFails(() => BoostedTrees.load(circle), "invalid_weights", "malformed");
});

Deno.test("`BoostedTrees` names data that does not fit", async () => {
  const train = (rows, targets, task) => () => BoostedTrees.train({ rows, targets }, { task });
  await assertFailsLater(train([[1], ["2"]], [0, 1], "regression"), "invalid_data", "row 1");
  await assertFailsLater(train([[1]], [0.5], "classification"), "invalid_data", "target 0");
  await assertFailsLater(train([[1]], [1], "ranking"), "invalid_data", "groups");
});

Deno.test("`LogisticRegression` finds the frequencies of its classes, at any scale", async () => {
  const rows = [0, 0, 0, 0, 1, 1, 1, 1].map((x) => [5_000 + 1_000 * x]);
  const trained = await LogisticRegression.train({ rows, targets: [0, 0, 0, 1, 0, 1, 1, 1] }, {
    l2: 0,
  });
  const model = LogisticRegression.load(trained.save());
  assertAlmostEquals(model.probabilities([5_000])[1], 0.25, 1e-3);
  assertAlmostEquals(model.probabilities([6_000])[1], 0.75, 1e-3);
  assertEquals(model.predict([9_000]), 1);
});

Deno.test("`KMeans` finds the centers, and an outlier is far from all", async () => {
  const model = KMeans.load((await KMeans.train(blobs.rows, { clusters: 3 })).save());
  assertEquals(new Set(CENTERS.map((center) => model.predict(center))).size, 3);
  assert(CENTERS.every((center) => model.distance(center) < 0.6) && model.distance([30, 30]) > 30);
  assertEquals((await KMeans.train([[1], [1]], { clusters: 2 })).centers, [[1], [1]]);
});

Deno.test("`LearnedRanking` learns that titles count, and plugs into a search", async () => {
  await using index = await SearchIndex.open();
  const words = Array.from({ length: 21 }, (_, i) => `word${i}`);
  await index.putAll(words.flatMap((word) => [
    { id: `spam ${word}`, title: "offer", body: `${word} ${word} ${word}` },
    { id: word, title: word, body: `all about ${word}` },
  ]));
  const match = (text, field) => ({ type: "match", text, fields: [field] });
  const request = (text) => ({
    query: match(text, "body"),
    features: { title: match(text, "title") },
  });
  const judged = words.slice(1).map((text) => ({ text, relevant: [text] }));
  const { rerank } = LearnedRanking.load(
    (await LearnedRanking.train(index, judged, { request })).save(),
  );
  assertEquals((await index.search(request("word0"))).hits[0].id, "spam word0");
  assertEquals((await index.search({ ...request("word0"), rerank })).hits[0].id, "word0");
  assertThrows(() => rerank.score(1, {}), ml.MlError, 'lacks the feature "title"');
  const wrong = [{ text: "word1", relevant: ["nothing"] }];
  await assertFailsLater(
    () => LearnedRanking.train(index, wrong, { request }),
    "invalid_data",
    "no query",
  );
});
