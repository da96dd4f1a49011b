/** Recovery from the loss of a majority: one member goes on alone, with all that its log has. */
import { etcdApi } from "./_etcd_api.ts";
import {
  decodeConfChange,
  EMPTY_CONF_STATE,
  replaceLog,
  type WalMetadata,
} from "../../raft/internal.ts";
import { DurableState } from "./_durable_state.ts";
import { EtcdState } from "./_state.ts";
import { StateFolder } from "./_state_folder.ts";
import { invalidOption } from "./member_options.ts";

/** Entries past the member's commit index are kept: the leader may have acknowledged them. */
export function forceNewCluster(dataDir: string, owner: WalMetadata): Promise<void> {
  return replaceLog(dataDir, owner, async ({ storage, restored: snapshot, isNew }) => {
    const api = await etcdApi();
    const state = new EtcdState(api);
    await using durable = new DurableState(state, api, { folder: new StateFolder(dataDir) });
    await durable.open({ snapshot, isNew });
    const confState = { ...EMPTY_CONF_STATE, voters: [owner.memberId] };
    // Applied past the database, which must stay as it is until the log has been replaced.
    for (const entry of storage.entries(storage.firstIndex(), storage.lastIndex() + 1, Infinity)!) {
      if (entry.type === "EntryNormal") state.apply([entry]);
      else state.changeMembership(decodeConfChange(entry), { ...entry, confState });
    }
    const own = state.members.get(owner.memberId);
    if (own === undefined) {
      throw invalidOption(`the member in ${dataDir} does not belong to its cluster`);
    }
    for (const id of state.members.keys()) if (id !== own.ID) state.removed.add(id);
    state.members = new Map([[own.ID, { ...own, isLearner: false }]]);
    return {
      index: Math.max(state.index, storage.lastIndex()) + 1,
      term: storage.initialState().hardState!.term + 1,
      confState,
      data: await state.snapshot(),
    };
  });
}
