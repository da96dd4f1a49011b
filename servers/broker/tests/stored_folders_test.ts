// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { unpackFixture } from "../../../_internal/testing/store/fixtures.ts";
import { until } from "../../../_internal/testing/until.ts";
import { Broker } from "../mod.ts";

/**
 * The exchange `later` holds a message for the queue `q` for three seconds. The topic `t` has had
 * one record, and `deleteRecords()` up to it.
 */
const FIXTURE = new URL(
  "../testdata/folders/delayed/format_1_0.1.0-build.2.json.gz",
  import.meta.url,
);

ifAllowed.test("a stored delayed message is delivered once, and a stored topic keeps its offsets", async () => {
  using folder = temporaryFolder();
  unpackFixture(FIXTURE, folder.path);

  for (const expectedOffset of [1, 2]) {
    const clock = new ManualClock();
    await using broker = await Broker.start({ port: 0, dataDir: folder.path, clock });
    const { amqp, kafka } = broker;
    await clock.advance(3_000);
    await until("the message", async () => (await amqp.peek("q")).length > 0);
    assertEquals((await amqp.peek("q", 9)).map((message) => message.text()), ["due"]);

    const [{ offset }] = await kafka.producer().send("t", { value: "x".repeat(100) });
    assertEquals(offset, expectedOffset);
    await kafka.deleteRecords({ topic: "t", partition: 0, offset });
  }
});
