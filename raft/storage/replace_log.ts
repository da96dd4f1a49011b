import { promisify } from "node:util";
import { absolutePath } from "../../_internal/platform.ts";
import { DurableLogStore, type LogStore } from "./log_store.ts";
import { SEGMENT_BYTES, type WalMetadata } from "./wal.ts";
import { RealDisk } from "../disk.ts";
import { NO_MEMBER, type Snapshot } from "../types.ts";

/** Opens or creates the log of a member that is not running, and replaces it by a snapshot. */
export async function replaceLog(
  dataDir: string,
  metadata: WalMetadata,
  snapshotOf: (store: LogStore) => Promise<Snapshot>,
): Promise<void> {
  const options = {
    disk: new RealDisk(),
    directory: absolutePath(dataDir),
    metadata,
    segmentBytes: SEGMENT_BYTES,
  };
  const store = (await promisify(DurableLogStore.open)(options))!;
  using _store = { [Symbol.dispose]: () => store.close() };
  const snapshot = await snapshotOf(store);
  await promisify(store.saveSnapshot.bind(store))(snapshot);
  store.replaceLog(snapshot, { term: snapshot.term, vote: NO_MEMBER, commit: snapshot.index });
  store.write();
  await promisify(store.sync.bind(store))();
}
