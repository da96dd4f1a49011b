// @ts-nocheck: tests need no type annotations
import { assertEquals, assertThrows } from "@std/assert";
import { compact } from "../log/cleaner.ts";
import { LogReplica, LogStore } from "../log/mod.ts";
import { encodeBatch, encodeMarker, RecordBatch } from "../log/record_batch.ts";
import { Producers } from "./_producers.ts";
import { bytes } from "./_test_broker.ts";

function batchOf(key, producerId, baseSequence, isTransactional = false) {
  const options = { now: 0, producerId, producerEpoch: 0, baseSequence, isTransactional };
  return encodeBatch([{ key: bytes(key), value: bytes("1") }], options);
}

/** Returns the producers of a copy that has `seen`, and got `missed` only after a compaction. */
async function afterAbsence(seen, missed) {
  await using store = LogStore.open();
  const [source, copy] = [store.log("source"), store.log("copy")];
  const pull = (offset) => Promise.resolve(LogReplica.piece(source, offset));

  let producers;
  for (const batches of [seen, missed]) {
    for (const batch of batches) source.appendBatch(batch);
    source.roll();
    await source.flush();
    await compact(source, { cleanOffset: 0, oldestTombstone: Infinity, latestTimestamp: Infinity });

    await LogReplica.copy(copy, source.endOffset, pull);
    await copy.flush();
    producers = await Producers.load(copy);
    producers.save(copy);
  }
  return producers;
}

Deno.test("`Producers` ends a transaction whose marker was compacted away", async () => {
  const abort = encodeMarker({ producerId: 1, producerEpoch: 0, isCommit: false, serial: 1 }, 0);
  const producers = await afterAbsence([batchOf("a", 1, 0, true)], [abort, batchOf("b", 2, 0)]);
  assertEquals(producers.stableOffset(3), 3);
});

Deno.test("`Producers` takes the batch that follows one that was compacted away", async () => {
  const missed = [batchOf("b", 1, 1), batchOf("b", 2, 0)];
  const producers = await afterAbsence([batchOf("a", 1, 0)], missed);

  assertEquals(producers.admit(new RecordBatch(batchOf("c", 1, 2))), undefined);
  assertThrows(() => producers.admit(new RecordBatch(batchOf("c", 2, 2))), Error, "is 2, not 1");
});
