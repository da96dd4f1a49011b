import * as fs from "node:fs";
import { basename, dirname, join } from "@std/path";
import { openPrivateFile } from "../../_internal/disk/private_files.ts";
import { checkValue } from "../../_internal/options.ts";
import { absolutePath } from "../../_internal/platform.ts";
import {
  decodeConfChange,
  EMPTY_CONF_STATE,
  lockForRepair,
  type LogRemains,
  type MemberId,
  notAlone,
  PATH,
  POLICY,
  type RaftRepairReport,
  readRemains,
  RealDisk,
  replaceMember,
  SnapshotFiles,
} from "../../raft/internal.ts";
import { streamBackup } from "./_backup.ts";
import { DurableState } from "./_durable_state.ts";
import { etcdApi } from "./_etcd_api.ts";
import { EtcdState } from "./_state.ts";
import { StateFolder } from "./_state_folder.ts";
import { restoreBackup } from "./restore.ts";

const LOCAL_NODES = ["node-1", "node-2", "node-3"];
const BACKUP_FILE = "repairing.db";

/** The state that one member can still come to. It is in the member's `BACKUP_FILE`. */
interface Salvage {
  readonly dataDir: string;
  readonly log: LogRemains;
  readonly members: ReadonlyMap<MemberId, string>;
  /** The greatest is the best: whether nothing is missing, then the term and the index of its last entry. */
  readonly rank: readonly [isWhole: number, term: number, index: number];
}

async function salvage(dataDir: string): Promise<Salvage> {
  const [disk, api] = [new RealDisk(), await etcdApi()];
  const log = readRemains(disk, dataDir);
  const snapshot = new SnapshotFiles(disk, `${dataDir}/member/snap`).newest();
  const state = new EtcdState(api);
  await using durable = new DurableState(state, api, { folder: new StateFolder(dataDir) });
  const isDatabaseWhole = await durable.salvage(snapshot, log.after(0).at(-1)?.index ?? 0);
  for (const entry of log.after(state.index)) {
    const at = { ...entry, confState: EMPTY_CONF_STATE };
    if (entry.type === "EntryNormal") state.apply([entry]);
    else state.changeMembership(decodeConfChange(entry), at);
  }
  const file = openPrivateFile(join(dataDir, BACKUP_FILE), "w");
  using _file = { [Symbol.dispose]: () => fs.closeSync(file) };
  for await (const { blob } of streamBackup(state, api)) fs.writeFileSync(file, blob);
  const isWhole = isDatabaseWhole && log.isWhole && state.index >= log.last.index;
  const members = new Map([...state.members].map(([id, one]) => [id, one.peerURLs.join(",")]));
  return { dataDir, log, members, rank: [Number(isWhole), log.last.term, state.index] };
}

/** Takes the folder of a `LocalCluster`, or that of one of its nodes, for all three. */
function directoriesOf(path: string): string[] {
  const isNode = LOCAL_NODES.includes(basename(path));
  const folder = isNode ? dirname(path) : path;
  const nodes = LOCAL_NODES.map((name) => join(folder, name));
  return nodes.filter((node) => fs.existsSync(node)).length > 1 ? nodes : [path];
}

function best(all: readonly Salvage[]): Salvage {
  // Only if a majority is whole does the most recent of those have all that was acknowledged.
  const whole = all.filter(({ rank }) => rank[0] === 1);
  return whole.length * 2 > all.length
    ? whole.reduce((a, b) => (b.rank[1] - a.rank[1] || b.rank[2] - a.rank[2]) > 0 ? b : a)
    : all.reduce((a, b) => b.rank[2] > a.rank[2] ? b : a);
}

/**
 * Rebuilds damaged data directories from what is left in them, as if from a backup. Give it the directory of a
 * single member, that of a `LocalCluster`, or those of all members of a cluster, none of which may be running.
 * A cluster loses nothing as long as a majority of its directories is sound. The old files are moved aside.
 *
 * Rejects with a `RaftError`: `locked` while a member runs, and `invalid_argument` if members are left out.
 */
export async function repairEtcd(dataDirs: string | readonly string[]): Promise<RaftRepairReport> {
  const given = [dataDirs].flat()
    .map((path) => absolutePath(checkValue("repairEtcd()", "dataDirs", path, PATH, POLICY)));
  const disk = new RealDisk();
  const paths = given.length === 1 ? directoriesOf(given[0]!) : [...new Set(given)];
  using cleanUp = new DisposableStack();
  for (const path of paths) {
    if (paths.length > 1 && disk.list(path).length === 0) disk.makeDirectory(`${path}/member`);
    cleanUp.use(lockForRepair(disk, path));
    cleanUp.defer(() => fs.rmSync(join(path, BACKUP_FILE), { force: true }));
  }
  const all: Salvage[] = [];
  for (const path of paths) all.push(await salvage(path));
  const source = best(all);
  const members = source.members.size > 0
    ? source.members
    : new Map(all.map(({ log }, index) => [log.metadata.memberId || BigInt(index + 1), ""]));
  const owners = all.map(({ log }) => log.metadata);
  const unclaimed = [...members.keys()].filter((id) => owners.every((one) => one.memberId !== id));
  const clusterId = owners.find((one) => one.clusterId !== 0n)?.clusterId ?? 0n;
  const isOfOneCluster = owners.every((one) =>
    one.memberId === 0n || members.has(one.memberId) && [0n, clusterId].includes(one.clusterId)
  );
  if (members.size !== paths.length || !isOfOneCluster) {
    const remedy = ", or stop all members and repair their directories together";
    throw notAlone(given.join(", "), members.size, remedy);
  }
  const backup = { path: join(source.dataDir, BACKUP_FILE) };
  const keptIn: string[] = [];
  for (const { dataDir, log } of all) {
    const id = log.metadata.memberId || unclaimed.shift()!;
    const restore = (dataDir: string) => restoreBackup(backup, { dataDir, id, members, clusterId });
    keptIn.push(await replaceMember(dataDir, restore));
  }
  return { lastIndex: source.rank[2], keptIn };
}
