/** Gives the logs that have lost their declaration a topic or a queue again, so that their records are kept. */
import { recoverQueues } from "./amqp/catalog.ts";
import { recoverTransactions } from "./kafka/recover_transactions.ts";
import { recoverTopics } from "./kafka/topics.ts";
import { LogStore } from "./log/mod.ts";

export async function repairBroker(path: string): Promise<string[]> {
  const changes = LogStore.repair(path);
  await using store = LogStore.open(path);
  // A log that cannot be opened or written must fail the repair, and not the next start.
  const flushAll = () => Promise.all(store.names().map((name) => store.log(name).flush()));

  changes.push(...recoverTopics(store), ...recoverQueues(store));
  await flushAll();

  changes.push(...await recoverTransactions(store));
  await flushAll();
  return changes;
}
