/**
 * Takes over a data directory that `etcdctl snapshot restore` made. Its log is valid as it is. etcd keeps the
 * database beside the snapshot, in `member/snap/db`; here it is imported into `member/state`.
 */
import { promisify } from "node:util";
import { collectGarbage } from "../../_internal/memory.ts";
import { etcdApi } from "./_etcd_api.ts";
import { decodeConfChange, RealDisk, SnapshotFiles, WalReader } from "../../raft/internal.ts";
import { openBackup } from "./_backup.ts";
import { decodeBolt } from "./_bolt.ts";
import { DurableState } from "./_durable_state.ts";
import { EtcdState } from "./_state.ts";
import { StateFolder } from "./_state_folder.ts";
import { invalidOption } from "./member_options.ts";

/** Does nothing to a directory of ours. After a crash it can run again: the database is removed last. */
export async function adoptRestoredDirectory(dataDir: string): Promise<void> {
  const disk = new RealDisk();
  const folder = `${dataDir}/member/snap`;
  if (!disk.list(folder).includes("db")) return;
  using _lock = { [Symbol.dispose]: disk.lock(`${dataDir}/LOCK`) };
  const { entries, snapshots } = new WalReader(disk, `${dataDir}/member/wal`).contents;
  const mark = snapshots.at(-1);
  if (mark?.index !== entries.length || entries.some(({ type }) => type === "EntryNormal")) {
    throw invalidOption(
      `etcd has run in ${dataDir}; move its data with etcdctl snapshot save and restore`,
    );
  }
  const files = new SnapshotFiles(disk, folder);
  const snapshot = files.load(mark);
  const api = await etcdApi();
  await (async () => {
    const state = new EtcdState(api);
    for (const entry of entries) {
      state.changeMembership(decodeConfChange(entry), { ...snapshot, index: entry.index });
    }
    using backup = openBackup(`${folder}/db`);
    await using durable = new DurableState(state, api, { folder: new StateFolder(dataDir) });
    const data = await durable.importBackup(decodeBolt(backup), snapshot.index);
    await promisify(files.save.bind(files))({ ...snapshot, data });
  })();
  // The member loads the same keys next, and should reuse this memory. Nothing is served yet.
  collectGarbage();
  disk.remove(`${folder}/db`);
  await promisify(disk.syncDirectory.bind(disk))(folder);
}
