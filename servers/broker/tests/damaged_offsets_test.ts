// @ts-nocheck: tests need no type annotations
/** A batch's checksum leaves out its offset. */
import { assertEquals, assertRejects } from "@std/assert";
import * as fs from "node:fs";
import { join } from "node:path";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { Broker } from "../mod.ts";

const HEADER_BYTES = 8;

const start = (path) => Broker.start({ port: 0, dataDir: path, log() {} });

/** Publishes messages in a batch each, and returns all that the queue then has. */
async function publish(path, ...texts) {
  await using broker = await start(path);
  await broker.amqp.declareQueue("q");
  for (const text of texts) await broker.amqp.publish("q", text);
  return (await broker.amqp.peek("q", 100)).map((message) => message.text());
}

function raiseOffset(path, batch, bit) {
  const log = fs.readdirSync(path).find((name) => /^amqp_queue.*[\da-f]{24}$/.test(name));
  const segment = join(path, log, `${"0".repeat(20)}.log`);
  const bytes = fs.readFileSync(segment);

  let at = HEADER_BYTES;
  for (let skipped = 0; skipped < batch; skipped++) at += 12 + bytes.readUInt32BE(at + 8);
  bytes.writeBigUInt64BE(bytes.readBigUInt64BE(at) | 1n << bit, at);
  fs.writeFileSync(segment, bytes);
}

for (const [batch, bit, kept] of [[1, 4n, ["a"]], [1, 60n, ["a"]], [2, 60n, ["a", "b"]]]) {
  ifAllowed.test(`a repair cuts a queue before batch ${batch}, whose offset gained bit ${bit}`, async () => {
    using folder = temporaryFolder();
    await publish(folder.path, "a", "b", "c");
    raiseOffset(folder.path, batch, bit);

    await assertRejects(() => publish(folder.path), Error, "broker repair");
    await Broker.repair(folder.path);
    assertEquals(await publish(folder.path, "d"), [...kept, "d"]);
  });
}

ifAllowed.test("a queue keeps its messages if the offset of its last batch has risen", async () => {
  using folder = temporaryFolder();
  await publish(folder.path, "a", "b", "c");
  raiseOffset(folder.path, 2, 4n);

  assertEquals(await publish(folder.path, "d"), ["a", "b", "c", "d"]);
});
