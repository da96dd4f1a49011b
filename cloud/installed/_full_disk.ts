/** The errors of servers and forks for which the temporary folder has no room. */
import { readdirSync, statfsSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { isDiskFull } from "../../_internal/disk/disk_full.ts";
import { isWindows } from "../../_internal/platform.ts";
import type { Workspace } from "./_workspace.ts";

export type Measure = () => number | Promise<number>;

const MEGABYTE = 1_000_000;
/** How PostgreSQL's errors and Redis' warnings begin, unlike a statement in the log. */
const FAILURE = /(?:ERROR|FATAL|PANIC): +(?:\w+: )?could not (?:write|extend|create)|\.\d{3} # /;
const NO_SPACE = /No space left on device|wrote only \d+ of/;

/** A program may give no reason for a failed write, and has deleted the unfinished file by now. */
function lacksRoom(folder: string, sizeBytes: number): boolean {
  const { bavail, bsize } = statfsSync(folder);
  return bavail * bsize < sizeBytes;
}

/** Tells whether a line of a server's log is about a write for which its folder had no room. */
export function showsFullDisk(line: string, folder: string): boolean {
  try {
    // By the time that a line is read, the server may have freed a few blocks, as it does when it stops.
    return FAILURE.test(line) && (NO_SPACE.test(line) || lacksRoom(folder, MEGABYTE));
  } catch {
    // The folder is gone.
    return false;
  }
}

export function adviseSpace(): string {
  const variable = isWindows() ? "TEMP" : "TMPDIR";
  return `Free some space, use fewer workers, or set ${variable} to a folder on a larger disk.`;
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
    adviseSpace();
  return Object.assign(new Error(message, { cause }), { code: "ENOSPC" });
}
