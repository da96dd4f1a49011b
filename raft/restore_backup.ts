import * as fs from "node:fs";
import { promisify } from "node:util";
import { RealFileSystem } from "../_internal/disk/file_system.ts";
import { moveToLost } from "../_internal/disk/lost_folder.ts";
import { checkOptions, checkValue, type OptionRules } from "../_internal/options.ts";
import { absolutePath, syncFolder } from "../_internal/platform.ts";
import { MEMBER_ID, MEMBERS, PATH, POLICY, requiring } from "./_options.ts";
import { RealDisk } from "./disk.ts";
import { RaftError } from "./errors.ts";
import { originOf } from "./replica/identity.ts";
import { isDurable, lackOf, openMachine } from "./replica/machine_checks.ts";
import { Roster, UNKNOWN } from "./replica/roster.ts";
import { importState, joinChunks } from "./replica/snapshot_stream.ts";
import type { DurableStateMachine, SnapshotPosition, StateMachine } from "./state_machine.ts";
import { type BackupSource, stateOf, verifyBackup } from "./storage/backup_file.ts";
import { withDiskPath } from "./storage/damage.ts";
import { MACHINE, RESTORING } from "./storage/data_folder.ts";
import { IdentityFile } from "./storage/identity_file.ts";
import { replaceLog } from "./storage/replace_log.ts";
import { EMPTY_CONF_STATE, type MemberId } from "./types.ts";

/**
 * Options of {@linkcode restoreBackup}. Start the member with the same values.
 *
 * @category Disk and repair
 */
export interface RestoreBackupOptions {
  /** The member's folder, which must not have a member's data yet. */
  dataDir: string;
  /** The member's id. */
  id: MemberId;
  /** All members of the new cluster. They need not be those of the old one. */
  members: ReadonlyMap<MemberId, string>;
  /** The id of the new cluster. Default: 1. */
  clusterId?: bigint;
  /**
   * For the backup of a `DurableStateMachine`: one with empty storage. It is opened, given the state
   * and closed. An ordinary `StateMachine` is not called.
   *
   * @default {none}
   */
  stateMachine?: StateMachine | DurableStateMachine;
}

const OWNER = "restoreBackup()";
const RULES: OptionRules<RestoreBackupOptions> = {
  dataDir: PATH,
  id: MEMBER_ID,
  members: MEMBERS,
  clusterId: "bigint",
  stateMachine: "object",
};

/**
 * Makes the folder of a new cluster's member from the result of {@linkcode RaftNode.backup}. Restore
 * the same backup with the same `members` for each member, and then start them. They ignore the
 * members of the old cluster, and have another {@linkcode RaftNode.epoch}.
 *
 * Rejects with a `RaftError`: `corrupted` if the backup is damaged or has bytes after its end, `disk`
 * if the disk is full, and `invalid_argument` if the folder has a member's data, or the backup is of the other kind of state
 * machine. A member refuses to start on the folder of a restore that failed or did not finish.
 *
 * @example
 * ```ts
 * import { RaftNode, restoreBackup } from "@groundwork/std/raft";
 * import { assertEquals } from "@std/assert";
 *
 * const folder = await Deno.makeTempDir();
 * const member = { id: 1n, members: new Map([[1n, "127.0.0.1:0"]]) };
 * const stateMachine = { apply: () => [], snapshot: () => Uint8Array.of(42), restore() {} };
 * await using node = await RaftNode.start({ ...member, stateMachine });
 * const path = `${folder}/state.backup`;
 * await Deno.writeFile(path, await node.backup());
 *
 * const { index } = await restoreBackup({ path }, { ...member, dataDir: `${folder}/1` });
 * assertEquals(index, node.status().applied);
 * await Deno.remove(folder, { recursive: true });
 * ```
 *
 * @category Disk and repair
 */
export async function restoreBackup(
  backup: Uint8Array | { path: string },
  options: RestoreBackupOptions,
): Promise<SnapshotPosition> {
  options = checkOptions(OWNER, options, RULES, requiring("dataDir", "id", "members"));
  const lack = options.stateMachine && lackOf(options.stateMachine);
  if (lack !== undefined) refuse(lack);
  if (!options.members.has(options.id)) refuse(`member ${options.id} is not among the members`);

  if (!(backup instanceof Uint8Array)) {
    checkValue(OWNER, "backup", backup, "object", POLICY);
    backup = checkOptions(OWNER, backup, { path: PATH }, requiring("path"));
  }

  const directory = absolutePath(options.dataDir);
  try {
    using _lock = beginRestore(directory);
    return await withSource(backup, (read) => buildMember(read, directory, options));
  } catch (error) {
    throw withDiskPath(error, "restore the backup into", directory);
  }
}

/** Locks the folder and marks it before the backup is read, so that no member starts empty after a failure. */
function beginRestore(directory: string): Disposable {
  const disk = new RealDisk();
  disk.makeDirectory(directory);
  using lock = new DisposableStack();
  lock.defer(disk.lock(`${directory}/LOCK`));
  if (disk.list(directory).includes("member")) refuse(`${directory} has the data of a member`);

  disk.makeDirectory(`${directory}/${RESTORING}`);
  return lock.move();
}

async function withSource(
  backup: Uint8Array | { path: string },
  restore: (read: BackupSource) => Promise<SnapshotPosition>,
): Promise<SnapshotPosition> {
  if (backup instanceof Uint8Array) {
    return await restore((at, sizeBytes) => backup.subarray(at, at + sizeBytes));
  }

  const fd = fs.openSync(backup.path, "r");
  try {
    const { size } = fs.fstatSync(fd);
    return await restore((at, sizeBytes) => {
      const bytes = new Uint8Array(Math.min(sizeBytes, size - at));
      return bytes.subarray(0, fs.readSync(fd, bytes, 0, bytes.length, at));
    });
  } finally {
    fs.closeSync(fd);
  }
}

function refuse(reason: string): never {
  throw new RaftError("invalid_argument", `Cannot restore the backup: ${reason}`);
}

async function buildMember(
  read: BackupSource,
  directory: string,
  { id, members, clusterId = 1n, stateMachine }: RestoreBackupOptions,
): Promise<SnapshotPosition> {
  const { index, term, crc, isDurable: wasDurable } = await verifyBackup(read);
  const durable = stateMachine && isDurable(stateMachine) ? stateMachine : undefined;
  if (wasDurable && !durable) refuse("it needs a DurableStateMachine as stateMachine");
  if (durable && !wasDurable) refuse("it is not of a DurableStateMachine");

  // The files are built aside, so that a restore which is cut short leaves no empty log to start on.
  const newDir = `${directory}/${RESTORING}`;
  const disk = new RealDisk();
  for (const name of disk.list(newDir)) fs.rmSync(`${newDir}/${name}`, { recursive: true });

  const voters = [...members.keys()].sort((a, b) => a < b ? -1 : 1);
  const position = { index, term, confState: { ...EMPTY_CONF_STATE, voters } };
  const data = await (durable ? fill(durable, newDir, read) : joinChunks(stateOf(read)));
  const metadata = { memberId: id, clusterId };
  await replaceLog(newDir, metadata, () => Promise.resolve({ ...position, data }));

  const roster = new Roster();
  roster.origin = originOf(voters, `backup ${index} ${crc}`);
  roster.isRestored = true;
  const file = new IdentityFile(disk, newDir);
  await promisify(file.write.bind(file))({ directory: UNKNOWN, roster });

  if (disk.list(newDir).includes(MACHINE)) {
    const target = `${directory}/${MACHINE}`;
    if (fs.existsSync(target)) moveToLost(new RealFileSystem(), directory, target);
    fs.renameSync(`${newDir}/${MACHINE}`, target);
    syncFolder(directory);
  }
  fs.renameSync(`${newDir}/member`, `${directory}/member`);
  syncFolder(directory);
  fs.rmSync(newDir, { recursive: true });
  return position;
}

/** Gives a durable machine the state, and returns the data of its snapshot. */
async function fill(
  machine: DurableStateMachine,
  dataDir: string,
  read: BackupSource,
): Promise<Uint8Array> {
  try {
    const context = { snapshot: undefined, isNew: true, directory: `${dataDir}/${MACHINE}` };
    if (await openMachine(machine, context) > 0) refuse("the storage of stateMachine is not empty");
    return await importState(machine, stateOf(read));
  } finally {
    await machine.close();
  }
}
