/** What the system says of this process. */
import { statfsSync } from "node:fs";

/** Less room than this is none: databases write more at a time. */
const LEAST_FREE_BYTES = 8 * 2 ** 20;

/** Whether a folder's disk has no room left; false where the system does not tell. */
export function isDiskFull(path: string): boolean {
  try {
    const { bavail, bsize } = statfsSync(path);
    return bavail * bsize < LEAST_FREE_BYTES;
  } catch {
    return false;
  }
}
