import type { LogStore } from "../log/log_store.ts";
import { appendEntries, COORDINATOR_LOG, type Entry, latestEntries } from "./_entries.ts";
import type { StoredGroup } from "./_group.ts";
import { Producers } from "./_producers.ts";
import { isPartitionLog } from "./_topics.ts";
import { carriedOver, type Transaction } from "./_transactions.ts";

/**
 * Prepares an earlier copy of a broker's logs for the clients of `previous`, the logs that it
 * replaces. No producer id or epoch is given out again, producers go on with their sequences, and
 * consumers join again, since their positions are void. No broker may be using either store.
 */
export async function takeOver(restored: LogStore, previous: LogStore | undefined): Promise<void> {
  const log = restored.log(COORDINATOR_LOG);
  const own = latestEntries(log);
  const entries: Entry[] = [];
  for (const [key, value] of own.values()) {
    if (key[0] === "group") entries.push([key, { ...value as StoredGroup, members: [] }]);
  }
  for (const [name, [key, value]] of previous ? latestEntries(previous.log(COORDINATOR_LOG)) : []) {
    if (key[0] === "producers") entries.push([key, value]);
    if (key[0] !== "transaction") continue;
    entries.push([key, carriedOver(value as Transaction, own.get(name)?.[1] as Transaction)]);
  }
  appendEntries(log, entries);
  await log.flush();
  for (const name of restored.names().filter(isPartitionLog)) {
    const partition = restored.log(name);
    const producers = await Producers.load(partition);
    producers.forgetSequences();
    producers.save(partition);
  }
}
