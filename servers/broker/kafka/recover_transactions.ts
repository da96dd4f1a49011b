/** Makes the coordinator and the partitions agree again after a repair has cut their logs. */
import { systemClock } from "../../../_internal/time.ts";
import type { LogStore } from "../log/log_store.ts";
import { encodeMarker } from "../log/record_batch.ts";
import { appendEntries, COORDINATOR_LOG, latestEntries, METADATA_LOG } from "./_entries.ts";
import { Producers } from "./_producers.ts";
import type { Transaction } from "./_transactions.ts";
import { logNamesOf, type Topic } from "./topics.ts";

function valuesOf<Value>(store: LogStore, logName: string, wanted: string): Value[] {
  return [...latestEntries(store.log(logName)).values()]
    .filter(([[kind]]) => kind === wanted)
    .map(([, value]) => value as Value);
}

/** Whether a partition has seen more, and would take new batches and markers for repeated ones. */
function isBehind(transaction: Transaction, producers: Producers): boolean {
  const { producerId, producerEpoch, serial, state } = transaction;
  const lastEnded = state === "open" ? serial - 1 : serial;
  return producers.epochOf(producerId) > producerEpoch ||
    producers.serialOf(producerId) > lastEnded;
}

/** Forgets outdated producers, and aborts what nobody would end. Returns a sentence for each. */
export async function recoverTransactions(store: LogStore): Promise<string[]> {
  const partitions = [];
  for (const topic of valuesOf<Topic>(store, METADATA_LOG, "topic")) {
    for (const [index, name] of logNamesOf(topic).entries()) {
      const log = store.log(name);
      partitions.push({ topic, index, log, producers: await Producers.load(log) });
    }
  }

  const changes: string[] = [];
  const known = new Map<number, Transaction>();
  for (const transaction of valuesOf<Transaction>(store, COORDINATOR_LOG, "transaction")) {
    const { transactionalId, producerId } = transaction;
    if (partitions.some(({ producers }) => isBehind(transaction, producers))) {
      appendEntries(store.log(COORDINATOR_LOG), [[["transaction", transactionalId], null]]);
      changes.push(`The transactional id ${transactionalId} begins anew; restart its producer`);
    } else known.set(producerId, transaction);
  }

  for (const { topic, index, log, producers } of partitions) {
    for (const marker of producers.aborts()) {
      if (known.get(marker.producerId)?.partitions.includes(`${topic.id} ${index}`)) continue;

      log.appendBatch(encodeMarker(marker, systemClock.now()));
      changes.push(`A transaction in ${topic.name}-${index} has lost its outcome, and was aborted`);
    }
  }
  return changes;
}
