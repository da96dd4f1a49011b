/** Finds the segments that were deleted or cut short, by the store's inventory and each log's `meta`. */
import type { FileSystem, StorageLock } from "../../../_internal/disk/file_system.ts";
import { Inventory, INVENTORY_FILE } from "../../../_internal/disk/inventory.ts";
import { type Log, logEntry } from "../../../_internal/log.ts";
import type { Disk, Files } from "./_files.ts";
import { Segment } from "./_segment.ts";
import { BrokerLogError } from "./log_error.ts";
import type { LogMeta } from "./segment_log.ts";

interface Place {
  readonly files: Files;
  readonly fileSystem: FileSystem;
  readonly root: string;
  /** By the name of the log's folder. */
  readonly metas: ReadonlyMap<string, LogMeta>;
}

const MISSING = "the file is missing";

function lost(path: string, reason: string): BrokerLogError {
  return new BrokerLogError("damaged", `Cannot read ${path}: ${reason}`);
}

/** Whether a file was dropped or compacted, perhaps by a version that keeps no inventory. */
function isExplained({ files, root, metas }: Place, name: string, isThere: boolean): boolean {
  const [folder, file] = name.split("/") as [string, string];
  const meta = metas.get(folder);
  if (meta === undefined) return true;
  const baseOffset = parseInt(file);
  const { segments = [], startOffset } = meta;
  const isNewest = baseOffset >= startOffset && segments.every((offset) => offset < baseOffset);
  if (!segments.includes(baseOffset) && !isNewest) return true;
  return isThere && new Segment(files, `${root}/${folder}`, baseOffset).fitsIndex();
}

/** What shows without an inventory. The oldest segments may be gone, as after a drop on a full disk. */
function checkListed({ files, root, metas }: Place, log: Log | undefined): void {
  const doubtful: string[] = [];
  for (const [entry, { startOffset, segments = [] }] of metas) {
    const folder = `${root}/${entry}`;
    const names = files.disk.list(folder);
    const found = names.filter((name) => name.endsWith(".log")).map((name) => parseInt(name));
    const missing = segments.findLast((offset) => !found.includes(offset));
    if (missing !== undefined && (found.length === 0 || missing > Math.min(...found))) {
      throw lost(new Segment(files, folder, missing).path, MISSING);
    }
    if (found.length > 0 || startOffset > 0) continue;
    // `meta` does not list the first segment, and a crash can come between the two. That hits one log at a time.
    doubtful.push(new Segment(files, folder, 0).path);
    if (names.includes("checkpoint")) throw lost(doubtful.at(-1)!, MISSING);
  }
  if (doubtful.length > 1) throw lost(doubtful[0]!, MISSING);
  for (const file of doubtful) {
    log?.(logEntry("warn", "a log has no segment, and begins empty", { file }));
  }
}

/** Opens the inventory of a store, or throws `damaged` for the first file that has lost records. */
export function openInventory(place: Place, lock: StorageLock, log: Log | undefined): Inventory {
  const { fileSystem, root: folder } = place;
  if (!fileSystem.list(folder).includes(INVENTORY_FILE)) checkListed(place, log);
  const explained = new Set(
    Inventory.losses({ folder, fileSystem })
      .filter(({ name, foundBytes }) => isExplained(place, name, foundBytes !== undefined))
      .map(({ name }) => name),
  );
  return Inventory.open({
    folder,
    fileSystem,
    lock,
    log,
    isNeeded: (name) => !explained.has(name),
    refuse: ({ path, reason }) => lost(path, reason),
  });
}

/** Returns a disk that changes nothing once the folder has vanished: its path may be another store's by then. */
export function guarded(disk: Disk, inventory: Inventory): Disk {
  const guard =
    <Args extends string[], Result>(run: (...args: Args) => Result) => (...args: Args) => {
      const reason = inventory.vanished(true);
      if (reason !== undefined) throw new Error(reason);
      return run.apply(disk, args);
    };
  return {
    list: (path) => disk.list(path),
    syncDirectory: (path) => disk.syncDirectory(path),
    open: guard(disk.open),
    openToAppend: guard(disk.openToAppend),
    create: guard(disk.create),
    rename: guard(disk.rename),
    remove: guard(disk.remove),
    makeDirectory: guard(disk.makeDirectory),
    removeDirectory: guard(disk.removeDirectory),
  };
}
