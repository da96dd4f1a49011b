/** The search for damage in the folder of an index. Unless it repairs, it changes no data. */
import type { Log } from "../../_internal/log.ts";
import { openStore } from "./_open.ts";
import { DEFAULT_SEARCH_LIMITS } from "./options.ts";
import { findDamage, statsOf } from "./storage/inspect.ts";

export interface IndexCheck {
  /** A message for each damaged segment. */
  problems: string[];
  documents: number;
  segments: number;
}

/** @throws {SearchError} What opening the index throws. */
export async function checkIndex(path: string, repair: boolean, log: Log): Promise<IndexCheck> {
  const { store } = await openStore(path, { repair, log }, DEFAULT_SEARCH_LIMITS, !repair);
  try {
    // A repair that finds no room on the disk must not pass for done.
    if (repair && store.needsCheckpoint) store.checkpoint();
    store.seal();
    const { documents, segments } = statsOf(store);
    return { problems: await findDamage(store.segments), documents, segments: segments.length };
  } finally {
    store.release();
  }
}
