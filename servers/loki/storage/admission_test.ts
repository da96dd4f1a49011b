import { assertEquals, assertStringIncludes, assertThrows } from "@std/assert";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { NOW } from "../_test_helpers.ts";
import { DEFAULT_LOG_STORE_LIMITS, LogsError } from "../mod.ts";
import { REMEMBERED_BATCHES } from "../protocol.ts";
import { Admission, BatchIds } from "./admission.ts";
import { Entry } from "./entry.ts";

Deno.test("BatchIds forgets the oldest batch of an agent, and the agent that is silent longest", () => {
  const ids = new BatchIds();
  for (let id = 0; id <= REMEMBERED_BATCHES; id++) ids.add("first", `${id}`);
  assertEquals([ids.has("first", "0"), ids.has("first", "1")], [false, true]);
  for (let agent = 1; agent < 4096; agent++) ids.add(`${agent}`, "a");
  ids.add("first", "again");
  ids.add("one more", "a");
  assertEquals([ids.has("first", "again"), ids.has("1", "a"), ids.has("2", "a")], [
    true,
    false,
    true,
  ]);
});

const LIMITS = {
  ...DEFAULT_LOG_STORE_LIMITS,
  maxLabels: 2,
  maxLabelBytes: 6,
  maxLineBytes: 6,
  maxMetadataBytes: 9,
  maxPastMs: 100,
  maxFutureMs: 10,
  maxSourceBytesPerSecond: 10,
};

Deno.test("Admission.sort() refuses what is just beyond each limit, and names it", () => {
  const admission = new Admission(LIMITS, () => 50, new ManualClock(NOW));
  const sort = (labels: string, line = "", metadata = "", ageMs = 0) => {
    const entries = [new Entry(NOW - ageMs, 0, line, metadata)];
    const { runs, refusals } = admission.sort([{ labels: labels.split(" "), entries }]);
    assertEquals(runs.length + refusals.length, 1);
    return refusals[0]?.reason ?? `stored at ${entries[0]!.timeMs - NOW}`;
  };
  const cases: [result: string, part: string][] = [
    [sort("a 1 b b", "€€", '["a","b"]', 50), "stored at -50"],
    [sort("a x b x"), "stored"],
    [sort("a 1 b 2 c 3"), "has 3 label names; limit 2"],
    [sort("abcdefg 1"), "label name too long: 'abcdefg'"],
    [sort("a €€x"), "label value too long"],
    [sort("1a 1"), "invalid label name: '1a'"],
    [sort("a 1 a 2"), "duplicate label name: 'a'"],
    [sort("a 1", "€€x"), "with length '7' bytes"],
    [sort("a 1", "", '["a","bc"]'), "metadata too large: '10' bytes"],
    [sort("a 1", "", "", 51), "timestamp too old"],
    [sort("a 1", "", "", -10), "stored at 10"],
    // The time that a line had goes into its metadata, for which these limits have no room.
    [sort("a 1", "", "", -11), "metadata too large"],
    [sort("a 1", "", "", 101), "metadata too large"],
  ];
  for (const [result, part] of cases) assertStringIncludes(result, part);
});

Deno.test("Admission.charge() lets a source overdraw once, and remembers that until it has refilled", async () => {
  const clock = new ManualClock(NOW), admission = new Admission(LIMITS, () => Infinity, clock);
  const charge = (source: string, length: number) =>
    admission.charge([{
      labels: ["source", source],
      entries: [new Entry(NOW, 0, "x".repeat(length), "")],
    }]);
  charge("a", 38);
  charge("a", 0);
  admission.forgetIdleSources();
  assertThrows(() => charge("a", 0), LogsError, "for source a");
  charge("b", 1000);
  await clock.advance(1);
  charge("a", 0);
});
