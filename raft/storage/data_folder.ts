/**
 * The parts of a data directory beside the log and the snapshots.
 *
 *     machine/           the files of a durable state machine, if it keeps them here
 *     member/rewritten   an empty file: a recovery or a repair has written this log, and a durable
 *                        machine has yet to be compared with it
 *     restoring/         the files that a restore is building
 *     repairing/         the files that a recovery or a repair is building
 */
import type { Disk, Synced } from "../disk.ts";
import { RaftError } from "../errors.ts";

export const MACHINE = "machine";
export const RESTORING = "restoring";
export const REPAIRING = "repairing";
const REWRITTEN = "rewritten";

/** Resolves when a step calls back. */
export function whenSynced(start: (done: Synced) => void): Promise<void> {
  return new Promise((resolve, reject) => start((error) => error ? reject(error) : resolve()));
}

/** Durably marks a log that may differ from the one that its state machine has followed. */
export async function markRewritten(disk: Disk, dataDir: string): Promise<void> {
  disk.makeDirectory(`${dataDir}/member`);
  disk.create(`${dataDir}/member/${REWRITTEN}`).close();
  await whenSynced((done) => disk.syncDirectory(`${dataDir}/member`, done));
}

export function isRewritten(disk: Disk, dataDir: string): boolean {
  return disk.list(`${dataDir}/member`).includes(REWRITTEN);
}

export async function clearRewritten(disk: Disk, dataDir: string): Promise<void> {
  disk.remove(`${dataDir}/member/${REWRITTEN}`);
  await whenSynced((done) => disk.syncDirectory(`${dataDir}/member`, done));
}

/** Refuses a folder whose log is still being built. A member would take it for empty, and found a new cluster. */
export function refuseUnfinished(disk: Disk, dataDir: string): void {
  const names = disk.list(dataDir);
  if (names.includes("member")) return;

  const refuse = (reason: string): never => {
    throw new RaftError("invalid_argument", `Cannot start a member in ${dataDir}: ${reason}`);
  };
  if (names.includes(RESTORING)) refuse("a restore did not finish. Restore the backup again");
  if (names.includes(REPAIRING)) {
    refuse(`a repair did not finish. Move ${REPAIRING}/member to member in that folder`);
  }
}
