/** Opens the folder in which a pipeline keeps its journal and its spool, and checks that nothing is lost. */
import { RealFileSystem } from "../../../_internal/disk/file_system.ts";
import { Inventory, type Loss } from "../../../_internal/disk/inventory.ts";
import type { StorageLock } from "../../../_internal/disk/lock_file.ts";
import { makePrivateFolder } from "../../../_internal/disk/private_files.ts";
import { copyToLost } from "../../../_internal/disk/lost_folder.ts";
import { type Log, logEntry, logTornTail } from "../../../_internal/log.ts";
import { LogsError } from "../errors.ts";
import { Journal, repairAdvice } from "./_journal.ts";
import { segmentNumber, Spool } from "./_spool.ts";

export interface StatePlace {
  readonly folder: string;
  /** The agent's lock on all its state. */
  readonly lock: StorageLock;
  /** Whether to go on without what is missing or cut short. */
  readonly repair: boolean;
}

const fileSystem = new RealFileSystem();

function refuse({ path, reason }: Loss): LogsError {
  return new LogsError("corrupt", `Cannot read ${path}: ${reason}; ${repairAdvice()}`);
}

/** @throws {LogsError} `corrupt` or `unsupported`. */
export function openState(
  { folder, lock, repair }: StatePlace,
  log: Log,
): { journal: Journal; spool: Spool; inventory: Inventory } {
  makePrivateFolder(folder);
  const journal = new Journal(folder, repair);
  const isNeeded = (name: string) => (segmentNumber(name) ?? Infinity) >= journal.spool[0];
  const losses = repair ? Inventory.losses({ folder, isNeeded }) : [];
  for (const { path: file, reason } of losses) {
    log(logEntry("warn", "gave up the lost part of a file", { file, reason }));
  }
  for (const { path, foundBytes } of losses) if (foundBytes) copyToLost(fileSystem, folder, path);
  if (losses.length > 0) Inventory.discard(folder);
  const inventory = Inventory.open({ folder, isNeeded, lock, log, refuse });
  journal.inventory = inventory;
  if (journal.tornBytes > 0) logTornTail(log, journal.path, journal.tornBytes);
  // The batches that wait for their acknowledgement are nowhere else.
  const dropsRecords = journal.tornBytes > 0 &&
    (repair || journal.isDamaged || inventory.hasAcknowledged("state", journal.wholeBytes));
  if (dropsRecords) copyToLost(fileSystem, folder, journal.path);
  return { journal, spool: new Spool(folder, journal.spool, inventory, log), inventory };
}
