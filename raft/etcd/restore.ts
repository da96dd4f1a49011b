import { Buffer } from "node:buffer";
import { absolutePath } from "../../parser/platform.ts";
import { etcdApi } from "../_etcd_api.ts";
import { RealDisk } from "../disk.ts";
import { RaftError } from "../errors.ts";
import { DurableLogStore } from "../_log_store.ts";
import { EMPTY_CONF_STATE, type MemberId, NO_MEMBER } from "../types.ts";
import { SEGMENT_BYTES } from "../_wal.ts";
import { hashBackup } from "./_backup.ts";
import { initialMember } from "./_cluster_member.ts";
import { EtcdState } from "./_state.ts";
import { StateFolder } from "./_state_folder.ts";

/** For whom a backup is restored. */
export interface RestoreOptions {
  /** The folder of the member, which must be new. */
  dataDir: string;
  /** The member's id. Default: 1. */
  id?: MemberId;
  /** All members of the new cluster with their `host:port`. Default: this one alone. */
  members?: ReadonlyMap<MemberId, string>;
  /** The id of the new cluster. Default: 1. */
  clusterId?: bigint;
}

const HASH_BYTES = 32;

/**
 * Makes the folder of a member from a backup, as `etcdctl snapshot save` writes it: keys, leases and users
 * come with their revisions, members are new. Restore the same backup for each member.
 *
 * Rejects with a `RaftError`: `corrupted` where the backup is damaged, `invalid_argument` where the folder
 * is in use.
 */
export async function restoreBackup(backup: Uint8Array, options: RestoreOptions): Promise<void> {
  const { id = 1n, clusterId = 1n, members = new Map([[id, ""]]) } = options;
  // Whoever copied the database file itself has no hash behind it.
  const hasHash = backup.length % 512 === HASH_BYTES;
  const database = hasHash ? backup.subarray(0, -HASH_BYTES) : backup;
  if (hasHash && Buffer.compare(await hashBackup(database), backup.subarray(-HASH_BYTES)) !== 0) {
    throw new RaftError("corrupted", "The backup is damaged: its hash does not fit");
  }
  const state = new EtcdState(await etcdApi());
  const position = { index: 1, term: 1 };
  state.restore(database, position);
  state.forgetCluster();
  state.members = new Map(Array.from(members, ([id, address]) => [id, initialMember(id, address)]));
  const confState = { ...EMPTY_CONF_STATE, voters: [...members.keys()] };
  await write(options.dataDir, { memberId: id, clusterId }, {
    ...position,
    confState,
    data: await state.snapshot(),
  });
}

function write(
  dataDir: string,
  metadata: { memberId: MemberId; clusterId: bigint },
  snapshot: Parameters<DurableLogStore["saveSnapshot"]>[0],
): Promise<void> {
  const directory = absolutePath(dataDir);
  const log = { disk: new RealDisk(), directory, metadata, segmentBytes: SEGMENT_BYTES };
  return new Promise((resolve, reject) => {
    DurableLogStore.open(log, (error, store) => {
      if (store === undefined) return reject(error);
      const finish = (error?: Error) => {
        store.close();
        if (error === undefined) resolve();
        else reject(error);
      };
      if (!store.isNew || new StateFolder(directory).current() !== undefined) {
        const reason = `Cannot restore into ${directory}: it has the data of a member`;
        return finish(new RaftError("invalid_argument", reason));
      }
      store.saveSnapshot(snapshot, (error) => {
        if (error !== undefined) return finish(error);
        store.append({ term: snapshot.term, vote: NO_MEMBER, commit: snapshot.index }, []);
        store.markSnapshot(snapshot, true);
        store.write();
        store.sync(finish);
      });
    });
  });
}
