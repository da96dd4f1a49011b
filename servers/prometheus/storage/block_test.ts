// @ts-nocheck: tests need no type annotations
/** Two blocks that promtool 2.42 made of `testdata/input.om.gz`. */
import { assertEquals } from "@std/assert";
import { fromFileUrl } from "@std/path";
import { gunzipSync } from "node:zlib";
import { ifAllowed, IS_ALLOWED } from "../../../_internal/testing/permissions.ts";
import { RealFileSystem } from "../../../_internal/disk/file_system.ts";
import { parseFloat64 } from "../../../_internal/go_text.ts";
import { labelsKey, Samples } from "../../series/internal.ts";
import { parseSeriesLabels } from "../../series/promql/internal.ts";
import { Block } from "./_block.ts";
import { readChunk, toChunks } from "./chunks.ts";
import { FileCache } from "./_files.ts";
import { View } from "./view.ts";

const FOLDER = fromFileUrl(new URL("testdata", import.meta.url)), files = new RealFileSystem();
const names = IS_ALLOWED ? files.list(FOLDER).filter((name) => name.length === 26).sort() : [];

function open() {
  const caches = { files: new FileCache(files), indexes: new Map() };
  return {
    cache: caches.files,
    blocks: names.map((name) => new Block(caches, FOLDER, name)),
    [Symbol.dispose]: () => caches.files.close(),
  };
}

ifAllowed.test(`all 472 of Prometheus' chunks are decoded and encoded again to the same bytes`, () => {
  using opened = open();
  let count = 0;
  for (const block of opened.blocks) {
    for (
      const place of block.select([], block.interval).flatMap(({ chunks }) =>
        chunks.filter((_, i) => i % 3 === 2)
      )
    ) {
      const input = opened.cache.record(`${block.path}/chunks/000001`, place, true, 1),
        samples = new Samples();
      readChunk(input.byte(), input.bytes, input.at, samples);
      const [{ bytes }] = toChunks(samples, 0, samples.length, samples.length);
      assertEquals(bytes, input.bytes.subarray(input.at, input.end));
      count++;
    }
  }
  assertEquals(count, 472);
});

ifAllowed.test(
  `Prometheus' blocks hold the 45,393 samples that they were made of`,
  async () => {
    const expected = new Map(), actual = new Map();
    for (
      const line of gunzipSync(Deno.readFileSync(`${FOLDER}/input.om.gz`)).toString().split("\n")
    ) {
      const [, series, value, time] = /^([^#].*) (\S+) (\S+)$/.exec(line) ?? [];
      if (!series) continue;
      if (!expected.has(series)) expected.set(series, []);
      expected.get(series).push(Math.trunc(Number(time) * 1000), parseFloat64(value));
    }
    using opened = open();
    for (const series of await new View({ blocks: opened.blocks }).find([], [0, Infinity])) {
      const samples = new Samples();
      series.read(samples);
      actual.set(
        labelsKey(series.labels),
        Array.from(samples.times.subarray(0, samples.length)).flatMap((
          time,
          i,
        ) => [time, samples.values[i]]),
      );
    }
    assertEquals([...actual.values()].flat().length, 2 * 45_393);
    for (const [series, samples] of expected) {
      assertEquals(
        actual.get(labelsKey(parseSeriesLabels(series))),
        samples,
        series,
      );
    }
  },
);
