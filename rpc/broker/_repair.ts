/** Gives the logs that have lost their declaration a topic or a queue again, so that their records are kept. */
import { recoverQueues } from "./amqp/catalog.ts";
import { recoverTopics } from "./kafka/topics.ts";
import { LogStore } from "./log/mod.ts";

export async function repairBroker(path: string): Promise<string[]> {
  const changes = LogStore.repair(path);
  await using store = LogStore.open(path);
  return [...changes, ...recoverTopics(store), ...recoverQueues(store)];
}
