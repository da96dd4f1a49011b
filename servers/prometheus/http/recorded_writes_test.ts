// @ts-nocheck: tests need no type annotations
/** Request bodies that Prometheus 2.42 and vmagent 1.79 have sent. */
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { snappyLength } from "../../series/http/internal.ts";
import { formatLabels, toLabelList } from "../../series/internal.ts";
import { testApi } from "./_test_client.ts";

const FOLDER = `${import.meta.dirname}/testdata`;

ifAllowed.test("Every recorded remote-write body is stored whole", async () => {
  const expected = Deno.readTextFileSync(`${FOLDER}/expected.jsonl`);
  const cases = expected.trim().split("\n").map((line) => JSON.parse(line));
  assertEquals(cases.length, 9);
  for (const { file, uncompressedBytes, samples, first } of cases) {
    await using api = await testApi({}, { clock: new ManualClock(first.timestampMs + 60_000) });
    const body = Deno.readFileSync(`${FOLDER}/${file}`);
    const { status } = await api.post("/api/v1/write", body, { "content-encoding": "snappy" });
    const { result } = await api.db.query('{__name__!=""}[1h]');
    const stored = result.reduce((sum, { values }) => sum + values.length, 0);
    assertEquals([file, status, snappyLength(body), stored], [
      file,
      204,
      uncompressedBytes,
      samples,
    ]);
    const [series] = (await api.db.query(`${formatLabels(toLabelList(first.labels))}[1h]`)).result;
    assertEquals([series.labels, series.timesMs[0], series.values[0]], [
      first.labels,
      first.timestampMs,
      first.value,
    ]);
  }
});
