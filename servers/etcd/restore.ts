import { promisify } from "node:util";
import { checkOptions, checkValue, type OptionRules } from "../../_internal/options.ts";
import { absolutePath } from "../../_internal/platform.ts";
import { etcdApi } from "./_etcd_api.ts";
import {
  EMPTY_CONF_STATE,
  IdentityFile,
  MEMBER_ID,
  type MemberId,
  MEMBERS,
  originOf,
  PATH,
  POLICY,
  RaftError,
  RealDisk,
  replaceLog,
  requiring,
  Roster,
  UNKNOWN,
} from "../../raft/internal.ts";
import { checkHash, openBackup } from "./_backup.ts";
import { type BoltSource, decodeBolt, sourceOf } from "./_bolt.ts";
import { initialMember } from "./_cluster_member.ts";
import { DurableState } from "./_durable_state.ts";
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

const RULES: OptionRules<RestoreOptions> = {
  dataDir: PATH,
  id: MEMBER_ID,
  members: MEMBERS,
  clusterId: "bigint",
};

/**
 * Makes the folder of a member from a backup, as `etcdctl snapshot save` writes it: keys, leases and users
 * come with their revisions, members are new. Restore the same backup for each member. With `{ path }` the
 * file is read piece by piece, and only its keys are held in memory.
 *
 * Rejects with a `RaftError`: `corrupted` where the backup is damaged, `invalid_argument` where the folder
 * is in use.
 */
export async function restoreBackup(
  backup: Uint8Array | { path: string },
  options: RestoreOptions,
): Promise<void> {
  const owner = "restoreBackup()";
  options = checkOptions(owner, options, RULES, requiring("dataDir"));
  if (typeof backup !== "object" || backup === null || !("path" in backup)) {
    return await restore(sourceOf(checkValue(owner, "backup", backup, "bytes", POLICY)), options);
  }
  using file = openBackup(checkOptions(owner, backup, { path: PATH }, requiring("path")).path);
  await restore(file, options);
}

async function restore(backup: BoltSource, options: RestoreOptions): Promise<void> {
  const { id = 1n, clusterId = 1n, members = new Map([[id, ""]]) } = options;
  await checkHash(backup);
  const buckets = decodeBolt(backup);
  const api = await etcdApi();
  const state = new EtcdState(api);
  const position = { index: 1, term: 1 };
  state.members = new Map(Array.from(members, ([id, address]) => [id, initialMember(id, address)]));
  const confState = { ...EMPTY_CONF_STATE, voters: [...members.keys()] };
  const directory = absolutePath(options.dataDir);
  await replaceLog(directory, { memberId: id, clusterId }, async ({ isNew }) => {
    const folder = new StateFolder(directory);
    if (!isNew || folder.current() !== undefined) {
      throw new RaftError(
        "invalid_argument",
        `Cannot restore into ${directory}: it has the data of a member`,
      );
    }
    await using durable = new DurableState(state, api, { folder });
    const data = await durable.importBackup(buckets, position.index);
    // Every restored log begins at the same position, so only the origin tells two backups apart.
    const roster = new Roster();
    roster.origin = originOf(members.keys(), `revision ${state.store.revision}`);
    const file = new IdentityFile(new RealDisk(), directory);
    await promisify(file.write.bind(file))({ directory: UNKNOWN, roster });
    return { ...position, confState, data };
  });
}
