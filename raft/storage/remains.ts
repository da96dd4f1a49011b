/** What is left of a damaged data directory, and its replacement by a sound one. */
import * as fs from "node:fs";
import { RealFileSystem } from "../../_internal/disk/file_system.ts";
import { Inventory } from "../../_internal/disk/inventory.ts";
import { moveToLost } from "../../_internal/disk/lost_folder.ts";
import { syncFolder } from "../../_internal/platform.ts";
import { withDiskPath } from "./damage.ts";
import { REPAIRING } from "./data_folder.ts";
import { listSegments, type SnapshotMark, type WalContents, WalReader } from "./wal_reader.ts";
import type { Disk } from "../disk.ts";
import { RaftError } from "../errors.ts";
import type { Entry } from "../types.ts";

/**
 * The outcome of a repair.
 *
 * @category Disk and repair
 */
export interface RaftRepairReport {
  /** The last entry of the log whose effect is kept. */
  lastIndex: number;
  /** The folders to which the old files were moved. Delete them once the result has been checked. */
  keptIn: string[];
}

export interface LogRemains {
  /** Unknown ids are 0. */
  readonly metadata: WalContents["metadata"];
  /** The highest term that is known. */
  readonly term: number;
  /** The highest entry that is known to be committed. */
  readonly commit: number;
  /** The last entry that can be read, or else the last snapshot. */
  readonly last: SnapshotMark;
  /** Whether the log has all that the member has acknowledged. */
  readonly isWhole: boolean;
  /** Returns the entries that follow an index without a gap. */
  after(index: number): Entry[];
}

/** Reads each run of sound segments, as far as it goes. */
export function readRemains(disk: Disk, dataDir: string): LogRemains {
  const folder = `${dataDir}/member/wal`;
  const segments = listSegments(disk, folder);
  const runs: WalContents[] = [];
  let isWhole = segments.length > 0 && Inventory.losses({ folder }).length === 0;
  while (segments.length > 0) {
    const reader = new WalReader(disk, folder, segments.slice(), "until damage");
    runs.push(reader.contents);
    segments.splice(0, reader.segmentsRead);
    isWhole &&= segments.length === 0 && !reader.isDamaged;
  }
  return {
    metadata: runs.find(({ metadata }) => metadata.memberId !== 0n)?.metadata ??
      { memberId: 0n, clusterId: 0n },
    term: Math.max(0, ...runs.map(({ hardState }) => hardState?.term ?? 0)),
    commit: Math.max(0, ...runs.map(({ hardState }) => hardState?.commit ?? 0)),
    last: runs.at(-1)?.entries.at(-1) ?? runs.at(-1)?.snapshots.at(-1) ?? { index: 0, term: 0 },
    isWhole,
    after(index) {
      let found: Entry[] = [];
      for (const { entries } of runs) {
        const next = (found.at(-1)?.index ?? index) + 1;
        const at = next - (entries[0]?.index ?? Infinity);
        if (at >= 0) found = found.concat(entries.slice(at));
      }
      return found;
    },
  };
}

/** Takes the lock of a directory that a member has run in. */
export function lockForRepair(disk: Disk, dataDir: string, verb = "repair"): Disposable {
  if (disk.list(dataDir).includes("member")) {
    return { [Symbol.dispose]: disk.lock(`${dataDir}/LOCK`) };
  }
  throw new RaftError("invalid_argument", `Cannot ${verb} ${dataDir}: it is not a data directory`);
}

/** The error for one member of several, which alone would forget votes and entries that the others count on. */
export function notAlone(dataDir: string, count: number, remedy = ""): RaftError {
  return new RaftError(
    "invalid_argument",
    `Cannot repair ${dataDir} by itself: its cluster has ${count} members. Remove it from the ` +
      `cluster and add it again with an empty directory${remedy}`,
  );
}

/** Builds a new data directory, puts its files in the place of the old ones, and returns where those are now. */
export async function replaceMember(
  dataDir: string,
  build: (newDir: string) => Promise<void>,
): Promise<string> {
  const newDir = `${dataDir}/${REPAIRING}`;
  fs.rmSync(newDir, { recursive: true, force: true });
  try {
    await build(newDir);
  } catch (error) {
    // On a full disk, the member needs that room to run as before.
    fs.rmSync(newDir, { recursive: true, force: true });
    throw withDiskPath(error, "write the new log of", dataDir);
  }

  fs.mkdirSync(`${dataDir}/member`, { recursive: true });
  const keptIn = moveToLost(new RealFileSystem(), dataDir, `${dataDir}/member`);
  fs.renameSync(`${newDir}/member`, `${dataDir}/member`);
  syncFolder(dataDir);
  fs.rmSync(newDir, { recursive: true });
  return keptIn;
}
