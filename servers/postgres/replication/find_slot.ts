// The slots of all databases, whose names are unique among them.
import { SqlError } from "../sql_error.ts";
import type { ChangeFeed, Slot } from "../state/change_feed.ts";
import type { ReplicationContext } from "./context.ts";

/** A slot, with the name and the feed of its database. */
export interface FoundSlot {
  slot: Slot;
  feed: ChangeFeed;
  database: string;
}

export function allSlots({ database: { cluster } }: ReplicationContext): FoundSlot[] {
  return [...cluster.databases].flatMap(([database, { feed }]) =>
    Array.from(feed.slots.values(), (slot) => ({ slot, feed, database }))
  ).sort((a, b) => a.slot.id - b.slot.id);
}

export function findSlot(backend: ReplicationContext, name: string): FoundSlot {
  const found = allSlots(backend).find(({ slot }) => slot.name === name);
  if (!found) throw new SqlError("42704", `replication slot "${name}" does not exist`);
  return found;
}
