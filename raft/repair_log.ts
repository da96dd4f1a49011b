import { promisify } from "node:util";
import { portableCommandLine } from "../_internal/cli/command_name.ts";
import { checkValue } from "../_internal/options.ts";
import { absolutePath } from "../_internal/platform.ts";
import { unlessDamaged } from "./storage/damage.ts";
import { markRewritten } from "./storage/data_folder.ts";
import { membersOf } from "./replica/identity.ts";
import { IdentityFile } from "./storage/identity_file.ts";
import { DurableLogStore } from "./storage/log_store.ts";
import { PATH, POLICY } from "./_options.ts";
import {
  lockForRepair,
  notAlone,
  type RaftRepairReport,
  readRemains,
  replaceMember,
} from "./storage/remains.ts";
import { SnapshotFiles } from "./storage/snapshot_files.ts";
import { SEGMENT_BYTES } from "./storage/wal.ts";
import { decodeConfChange } from "./conf_change.ts";
import { RealDisk } from "./disk.ts";
import { type Entry, type MemberId, NO_MEMBER, type Snapshot } from "./types.ts";

function membersAfter(snapshot: Snapshot | undefined, entries: readonly Entry[]): Set<MemberId> {
  const members = new Set(snapshot && membersOf(snapshot.confState));
  for (const entry of entries.filter(({ type }) => type !== "EntryNormal")) {
    for (const { type, nodeId } of decodeConfChange(entry).changes) {
      members[type === "ConfChangeRemoveNode" ? "delete" : "add"](nodeId);
    }
  }
  return members;
}

/**
 * Makes the damaged `dataDir` of a `RaftNode` that is alone in its group usable again. It keeps the newest sound
 * snapshot and the entries that follow it without a gap; later ones are lost, unless a
 * `DurableStateMachine` has applied them. The old files are moved aside.
 *
 * Rejects with a `RaftError`: `locked` while the node runs, `disk` if the disk is full, and `invalid_argument` for one member of several,
 * which must be replaced instead.
 *
 * @example
 * ```ts
 * import { RaftNode, repairLog } from "@groundwork/std/raft";
 * import { assertEquals } from "@std/assert";
 *
 * const dataDir = await Deno.makeTempDir();
 * const node = await RaftNode.start({
 *   id: 1n,
 *   members: new Map([[1n, "127.0.0.1:0"]]),
 *   dataDir,
 *   stateMachine: {
 *     apply: (entries) => entries.map(() => 0),
 *     snapshot: () => new Uint8Array(),
 *     restore() {},
 *   },
 * });
 * const { index } = await node.propose(Uint8Array.of(42));
 * await node.close();
 *
 * assertEquals((await repairLog(dataDir)).lastIndex, index);
 * await Deno.remove(dataDir, { recursive: true });
 * ```
 *
 * @category Disk and repair
 */
export async function repairLog(dataDir: string): Promise<RaftRepairReport> {
  dataDir = absolutePath(checkValue("repairLog()", "dataDir", dataDir, PATH, POLICY));
  const disk = new RealDisk();
  using _lock = lockForRepair(disk, dataDir);
  const remains = readRemains(disk, dataDir);
  const snapshot = new SnapshotFiles(disk, `${dataDir}/member/snap`).newest();
  const entries = remains.after(snapshot?.index ?? 0);
  const members = membersAfter(snapshot, entries);
  const seats = unlessDamaged(() => new IdentityFile(disk, dataDir).read())?.roster.seats ?? [];
  const count = Math.max(members.size, [...seats].filter(([, seat]) => !seat.isRemoved).length);
  if (count > 1) {
    const command = `${portableCommandLine("raft recover")} ${dataDir}`;
    throw notAlone(
      dataDir,
      count,
      `. If the cluster has lost its quorum for good, run "${command}"`,
    );
  }

  const lastIndex = entries.at(-1)?.index ?? snapshot?.index ?? 0;
  const term = Math.max(remains.term, entries.at(-1)?.term ?? snapshot?.term ?? 0) + 1;
  const keptIn = await replaceMember(dataDir, async (directory) => {
    await markRewritten(disk, directory);
    const [memberId] = members;
    // With nothing left, the member founds its group again.
    if (memberId === undefined) return;
    const metadata = { ...remains.metadata, memberId };
    const place = { disk, directory, metadata, segmentBytes: SEGMENT_BYTES };
    const store = (await promisify(DurableLogStore.open)(place))!;
    using _store = { [Symbol.dispose]: () => store.close() };
    const state = { term, vote: NO_MEMBER, commit: lastIndex };
    if (snapshot !== undefined) {
      await promisify(store.saveSnapshot.bind(store))(snapshot);
      store.replaceLog(snapshot, state);
    }
    store.append(state, entries);
    store.write();
    await promisify(store.sync.bind(store))();
  });
  return { lastIndex, keptIn: [keptIn] };
}
