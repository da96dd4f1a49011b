/** The contents of packs, for commands that treat them as sets. */
import type { Pack } from "../../objects/file_object_store.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";

/** Yields the IDs of each pack in turn, so an object may come more than once. */
export function* idsInPacks(packs: Iterable<Pack>): Generator<ObjectId> {
  for (const { index } of packs) {
    for (let at = 0; at < index.count; at++) yield index.id(at);
  }
}
