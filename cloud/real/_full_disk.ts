/** The error of a fork for which the temporary folder has no room. */
import { readdirSync, statfsSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { isDiskFull } from "../../_internal/disk/disk_full.ts";
import { isWindows } from "../../_internal/platform.ts";
import type { Workspace } from "./_workspace.ts";

export type Measure = () => number | Promise<number>;

const MEGABYTE = 1_000_000;

/** A program may give no reason for a failed write, and has deleted the unfinished file by now. */
function lacksRoom(folder: string, sizeBytes: number): boolean {
  const { bavail, bsize } = statfsSync(folder);
  return bavail * bsize < sizeBytes;
}

export function sizeBytesOf(folder: string): number {
  const entries = (readdirSync(folder, { recursive: true }) as string[])
    .map((name) => statSync(join(folder, name), { throwIfNoEntry: false }));
  return entries.reduce((sum, entry) => sum + (entry?.isFile() ? entry.size : 0), 0);
}

/**
 * Returns an error that says what to do if the disk is full, or else the given one.
 *
 * @param measure Returns the size of the server's data in bytes.
 */
export async function explainFullDisk(
  cause: unknown,
  { root }: Workspace,
  measure: Measure,
): Promise<unknown> {
  let sizeBytes: number;
  try {
    sizeBytes = await measure();
    if (!isDiskFull(cause) && !lacksRoom(root, sizeBytes)) return cause;
  } catch {
    // The server or its folder is gone, which the first error tells.
    return cause;
  }

  const size = `${Math.ceil(sizeBytes / MEGABYTE)} MB`;
  const message = `No space left on device in ${dirname(root)}: each fork takes about ${size}. ` +
    `Free some space, use fewer workers, or set ${
      isWindows() ? "TEMP" : "TMPDIR"
    } to a folder on a larger disk.`;
  return Object.assign(new Error(message, { cause }), { code: "ENOSPC" });
}
