import { randomBytes } from "node:crypto";
import { promisify } from "node:util";
import { checkOptions, checkValue } from "../_internal/options.ts";
import { absolutePath } from "../_internal/platform.ts";
import { PATH, POLICY } from "./_options.ts";
import { decodeConfChange, encodeConfChange } from "./conf_change.ts";
import { RealDisk } from "./disk.ts";
import { RaftError } from "./errors.ts";
import { Membership } from "./protocol/membership.ts";
import { Roster, UNKNOWN } from "./replica/roster.ts";
import { unlessDamaged } from "./storage/damage.ts";
import { markRewritten } from "./storage/data_folder.ts";
import { IdentityFile, type StoredIdentity } from "./storage/identity_file.ts";
import { DurableLogStore } from "./storage/log_store.ts";
import { lockForRepair, readRemains, replaceMember } from "./storage/remains.ts";
import { SnapshotFiles } from "./storage/snapshot_files.ts";
import { SEGMENT_BYTES } from "./storage/wal.ts";
import {
  type ConfChangeSingle,
  EMPTY_CONF_STATE,
  type Entry,
  type MemberId,
  NO_BYTES,
  NO_MEMBER,
  type Snapshot,
} from "./types.ts";

/**
 * Options of {@linkcode recoverCluster}.
 *
 * @category Disk and repair
 */
export interface RecoverClusterOptions {
  /** Only reports, and changes nothing. Default: false. */
  dryRun?: boolean;
}

/**
 * The outcome of {@linkcode recoverCluster}. Of several survivors, recover the one with the highest
 * `lastTerm`, and among those the highest `lastIndex`.
 *
 * @category Disk and repair
 */
export interface RecoveryReport {
  /** The survivor, which becomes the only member. */
  id: MemberId;
  /** The members that are removed. */
  removed: MemberId[];
  /** The last entry that is kept. Writes that the others committed after it are lost. */
  lastIndex: number;
  /** The term of that entry. */
  lastTerm: number;
  /** The last entry that the survivor knew to be committed. Later ones take effect too, even if their writes failed. */
  commitIndex: number;
  /** The risks of this recovery, in words for an operator. */
  warnings: string[];
  /** The folder that has the old files; none in a dry run. Delete it once the result has been checked. */
  keptIn: string[];
}

/**
 * Brings back a cluster that has lost its quorum for good. The stopped member in `dataDir` becomes
 * the only voter, with every entry that its log has. Start it as before, and add new members with
 * empty folders. The old files are moved aside. A `DurableStateMachine` keeps all that it has
 * applied, and the log goes on beyond that.
 *
 * **Acknowledged writes that had not reached this member are lost.** Recover only one survivor, and
 * keep the other old members stopped. The recovered cluster ignores them, but a majority of them
 * would go on as a second cluster.
 *
 * Rejects with a `RaftError`: `locked` while the member runs, `disk` if the disk is full, `invalid_argument` for a folder
 * without a member's log, and `corrupted` if the log does not continue a sound snapshot.
 *
 * @example
 * ```ts
 * import { MemoryNetwork, RaftNode, recoverCluster } from "@groundwork/std/raft";
 * import { assertEquals } from "@std/assert";
 *
 * const dataDir = await Deno.makeTempDir();
 * const node = await RaftNode.start({
 *   id: 1n,
 *   members: new Map([[1n, ""], [2n, ""], [3n, ""]]),
 *   dataDir,
 *   transport: new MemoryNetwork().transport(1n),
 *   stateMachine: { apply: () => [], snapshot: () => new Uint8Array(), restore() {} },
 * });
 * await node.close();
 *
 * assertEquals((await recoverCluster(dataDir)).removed, [2n, 3n]);
 * await Deno.remove(dataDir, { recursive: true });
 * ```
 *
 * @category Disk and repair
 */
export async function recoverCluster(
  dataDir: string,
  options: RecoverClusterOptions = {},
): Promise<RecoveryReport> {
  const { dryRun } = checkOptions("recoverCluster()", options, { dryRun: "boolean" }, POLICY);
  dataDir = absolutePath(checkValue("recoverCluster()", "dataDir", dataDir, PATH, POLICY));
  const disk = new RealDisk();
  using _lock = lockForRepair(disk, dataDir, "recover");
  const survivor = readSurvivor(disk, dataDir);
  const { metadata, snapshot, entries, report } = survivor;
  if (dryRun) return report;

  const term = Math.max(survivor.term, report.lastTerm) + 1;
  const changes = changesToBeAlone(report.id, survivor.membership).map((changes, i): Entry => ({
    index: report.lastIndex + 1 + i,
    term,
    type: "EntryConfChangeV2",
    data: encodeConfChange({ transition: "ConfChangeTransitionAuto", changes, context: NO_BYTES }),
  }));
  const state = { term, vote: NO_MEMBER, commit: report.lastIndex + changes.length };
  const identity = newIdentity(survivor.identity, report);

  const keptIn = await replaceMember(dataDir, async (directory) => {
    await markRewritten(disk, directory);
    const place = { disk, directory, metadata, segmentBytes: SEGMENT_BYTES };
    const store = (await promisify(DurableLogStore.open)(place))!;
    using _store = { [Symbol.dispose]: () => store.close() };
    if (snapshot !== undefined) {
      await promisify(store.saveSnapshot.bind(store))(snapshot);
      store.replaceLog(snapshot, state);
    }
    store.append(state, [...entries, ...changes]);
    store.write();
    await promisify(store.sync.bind(store))();

    const file = new IdentityFile(disk, directory);
    await promisify(file.write.bind(file))(identity);
  });
  return { ...report, keptIn: [keptIn] };
}

/** Reads what a folder has, without changing it. */
function readSurvivor(disk: RealDisk, dataDir: string) {
  const refuse = (code: "invalid_argument" | "corrupted", reason: string) =>
    new RaftError(code, `Cannot recover ${dataDir}: ${reason}`);
  if (disk.list(`${dataDir}/member`).includes("state")) {
    throw refuse("invalid_argument", "it is an etcd member's. Start it with --force-new-cluster");
  }

  const { metadata, term, commit, last, isWhole, after } = readRemains(disk, dataDir);
  const snapshot = new SnapshotFiles(disk, `${dataDir}/member/snap`).newest();
  const entries = continuing(snapshot, after);
  const { index: lastIndex, term: lastTerm } = entries.at(-1) ?? snapshot ?? { index: 0, term: 0 };
  if (lastIndex === 0 && last.index > 0) throw refuse("corrupted", "it has no sound snapshot");
  if (lastIndex === 0 || metadata.memberId === NO_MEMBER) {
    throw refuse("invalid_argument", "it has no log");
  }

  const id = metadata.memberId;
  let membership = Membership.from(snapshot?.confState ?? EMPTY_CONF_STATE);
  let wasMember = membership.has(id);
  for (const entry of entries) {
    if (entry.type !== "EntryNormal") membership = membership.after(decodeConfChange(entry));
    wasMember ||= membership.has(id);
  }

  // The log may end before the removal, of which the other members have told the roster.
  const identity = unlessDamaged(() => new IdentityFile(disk, dataDir).read());
  const wasRemoved = wasMember && !membership.has(id) ||
    (identity?.roster.seats.get(id)?.isRemoved ?? false);

  const found = {
    id,
    removed: membership.all.filter((other) => other !== id),
    lastIndex,
    lastTerm,
    commitIndex: Math.min(Math.max(commit, snapshot?.index ?? 0), lastIndex),
  };
  const isDamaged = !isWhole || lastIndex < commit;
  const warnings = warningsOf(found, { isDamaged, wasRemoved });
  const report: RecoveryReport = { ...found, warnings, keptIn: [] };
  return { metadata, term, snapshot, entries, membership, identity, report };
}

/** A crash can leave a leader's snapshot beside the log that it was to replace, whose entries then do not count. */
function continuing(snapshot: Snapshot | undefined, after: (index: number) => Entry[]): Entry[] {
  if (snapshot === undefined) return after(0);
  const [shared] = after(snapshot.index - 1);
  return shared === undefined || shared.term === snapshot.term ? after(snapshot.index) : [];
}

function warningsOf(
  { id, removed, lastIndex, commitIndex }: Omit<RecoveryReport, "warnings" | "keptIn">,
  { isDamaged, wasRemoved }: { isDamaged: boolean; wasRemoved: boolean },
): string[] {
  const warnings: string[] = [];
  if (wasRemoved) {
    warnings.push(
      `Member ${id.toString(16)} had been removed from its cluster, and lacks every write since ` +
        "then. Recover another member if there is one.",
    );
  }
  if (isDamaged) {
    warnings.push(
      `The log is damaged. What it had after entry ${lastIndex} is lost, unless a durable state ` +
        "machine has applied it.",
    );
  }
  if (commitIndex < lastIndex) {
    warnings.push(
      `Entries ${commitIndex + 1} to ${lastIndex} were not known to be committed. They take ` +
        "effect, even if their writes failed.",
    );
  }
  if (removed.length > 0) {
    const others = removed.map((id) => id.toString(16)).join(", ");
    warnings.push(
      `Writes that were acknowledged after entry ${lastIndex}, without this member, are lost.`,
      `Never start the other members (${others}) on their old folders.`,
    );
  }
  return warnings;
}

/** Returns the contents of the entries after which a member is the only one. */
function changesToBeAlone(id: MemberId, membership: Membership): ConfChangeSingle[][] {
  const { voters, learners, votersOutgoing, learnersNext } = membership.toConfState();
  const steps: ConfChangeSingle[][] = [];

  // An entry without changes ends joint consensus.
  if (votersOutgoing.length > 0) steps.push([]);
  if (!voters.includes(id)) steps.push([{ type: "ConfChangeAddNode", nodeId: id }]);
  for (const nodeId of [...voters, ...learners, ...learnersNext]) {
    if (nodeId !== id) steps.push([{ type: "ConfChangeRemoveNode", nodeId }]);
  }
  return steps;
}

/**
 * The log now differs from the old cluster's, so it gets an origin of its own. The old roster may
 * know of entries that this log lacks, and so only the survivor's address is taken from it.
 */
function newIdentity(
  old: StoredIdentity | undefined,
  { id, lastIndex }: RecoveryReport,
): StoredIdentity {
  const roster = new Roster();
  roster.origin = randomBytes(8).readBigUInt64BE() | 1n;
  // A removal of this id that is replayed concerns a predecessor.
  roster.seat(id).generation = lastIndex;

  const seat = old?.roster.seats.get(id);
  if (seat !== undefined) roster.move(id, seat.address, Math.min(seat.addressIndex, lastIndex));
  return { directory: UNKNOWN, roster };
}
