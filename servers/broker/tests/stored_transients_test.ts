// @ts-nocheck: tests need no type annotations
/** Durable queues with transient messages that releases have written: a folder, and a copy of it. */
import { assertEquals } from "@std/assert";
import { join } from "@std/path";
import * as fs from "node:fs";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import {
  checkFixtures,
  newFixture,
  packFolder,
  recordFixtures,
  saveFixture,
  unpackFixture,
} from "../../../_internal/testing/store/fixtures.ts";
import { Broker } from "../mod.ts";

const FIXTURES = { folder: new URL("../testdata/folders/transients/", import.meta.url), format: 2 };
const START_MS = Date.parse("2025-03-01T00:00Z");
const TRANSIENT = 1;
const PERSISTENT = 2;
const MESSAGES = [
  { body: "first", deliveryMode: PERSISTENT },
  { body: "second", deliveryMode: TRANSIENT },
  { body: "third", deliveryMode: PERSISTENT },
  { body: "fourth", deliveryMode: TRANSIENT },
];

/** A restart loses transient messages. The copy for a snapshot or a fork keeps them. */
const SURVIVORS = {
  original: MESSAGES.filter(({ deliveryMode }) => deliveryMode === PERSISTENT),
  copy: MESSAGES,
};

const start = (dataDir) => Broker.start({ port: 0, dataDir, clock: new ManualClock(START_MS) });

recordFixtures("transient messages", async () => {
  using folder = temporaryFolder();
  const original = join(folder.path, "original");
  const copy = join(folder.path, "copy");
  const broker = await start(original);
  await broker.amqp.declareQueue("q");
  for (const { body, deliveryMode } of MESSAGES) {
    await broker.amqp.publish("q", body, { deliveryMode });
  }

  fs.cpSync(original, copy, { recursive: true });
  await broker.completeCopy(copy);
  await broker.close();
  saveFixture(newFixture(FIXTURES), packFolder(folder.path));
});

ifAllowed.test("a stored queue loses its transient messages, and a stored copy keeps them", () =>
  checkFixtures(FIXTURES, async (fixture) => {
    using folder = temporaryFolder();
    unpackFixture(fixture, folder.path);

    for (const [name, survivors] of Object.entries(SURVIVORS)) {
      await using broker = await start(join(folder.path, name));
      await broker.amqp.publish("q", "new");

      const messages = (await broker.amqp.peek("q")).map((message) => (
        { body: message.text(), deliveryMode: message.properties.deliveryMode }
      ));
      assertEquals(messages, [...survivors, { body: "new", deliveryMode: PERSISTENT }], name);
    }
  }));
