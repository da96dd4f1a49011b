// @ts-nocheck: tests need no type annotations
/** The files of models that releases have trained, each with its predictions. */
import { assertEquals } from "@std/assert";
import { join } from "@std/path";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import {
  checkFixtures,
  newFixture,
  packFolder,
  recordFixtures,
  saveFixture,
  unpackFixture,
} from "../../_internal/testing/store/fixtures.ts";
import * as ml from "./mod.ts";

/** The format is that of `TableModel`, the only kind with versions above 2. */
const FIXTURES = { folder: new URL("./testdata/folders/models/", import.meta.url), format: 4 };
const rows = Array.from({ length: 40 }, (_, index) => [index, index * 7 % 11]);
const targets = rows.map(([x, y]) => x + y > 25 ? 1 : 0);
const PROBES = [[3, 1], [20, 6], [38, 9]];
/** Each day of a year, written day first. */
const DAYS = Array.from({ length: 12 * 28 }, (_, index) => {
  const month = 1 + index % 12;
  return { day: `${1 + Math.floor(index / 12)}/${month}/2024`, month };
});

const network = () => new ml.Sequential(new ml.Linear(2, 3), ml.relu, new ml.Linear(3, 1));

/** Predicts the month of `03/11/2024` in a batch with other days. */
function monthBeside(model, ...others) {
  try {
    return Math.round(model.predict(["03/11/2024", ...others].map((day) => ({ day })))[0].value);
  } catch (error) {
    if (error.name !== "MlError") throw error;
    return "refused";
  }
}

const KINDS = {
  trees: {
    train: () => ml.BoostedTrees.train({ rows, targets }, { task: "classification" }),
    load: (bytes) => ml.BoostedTrees.load(bytes),
    predict: (model) => PROBES.flatMap((row) => [...model.probabilities(row)]),
  },
  linear: {
    train: () => ml.LogisticRegression.train({ rows, targets }),
    load: (bytes) => ml.LogisticRegression.load(bytes),
    predict: (model) => PROBES.flatMap((row) => [...model.probabilities(row)]),
  },
  clusters: {
    train: () => ml.KMeans.train(rows, { clusters: 2 }),
    load: (bytes) => ml.KMeans.load(bytes),
    predict: (model) => PROBES.flatMap((row) => [model.predict(row), model.distance(row)]),
  },
  network: {
    train: network,
    load: (bytes) => network().load(bytes),
    predict: (model) => model.predict(ml.Tensor.from(PROBES)).toRows().flat(),
  },
  table: {
    train: async () => (await ml.TableModel.train(DAYS, { target: "month" })).model,
    load: (bytes) => ml.TableModel.load(bytes),
    predict: (model) =>
      [[], ["25/11/2024"], ["11/25/2024"]].map((others) => monthBeside(model, ...others)),
  },
};

/** The last digits depend on the processor. */
function predictionsOf(kind, model) {
  return kind.predict(model).map((value) => value.toFixed?.(3) ?? value);
}

recordFixtures("models", async () => {
  using folder = temporaryFolder();
  const predictions = {};
  for (const [name, kind] of Object.entries(KINDS)) {
    const model = await kind.train();
    Deno.writeFileSync(join(folder.path, name), model.save());
    predictions[name] = predictionsOf(kind, model);
  }
  saveFixture(newFixture(FIXTURES), packFolder(folder.path), predictions);
});

ifAllowed.test("a stored model predicts as it did, also after it is saved again", () =>
  checkFixtures(FIXTURES, (fixture) => {
    using folder = temporaryFolder();
    const predictions = unpackFixture(fixture, folder.path);
    for (const [name, kind] of Object.entries(KINDS)) {
      const model = kind.load(Deno.readFileSync(join(folder.path, name)));
      assertEquals(predictionsOf(kind, model), predictions[name], name);
      assertEquals(predictionsOf(kind, kind.load(model.save())), predictions[name], name);
    }
  }));
