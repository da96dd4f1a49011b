/** A server's folder, which a restore on the server's thread replaces in two renames. */
import { existsSync } from "node:fs";

/** Returns the path at which a checked copy waits to take a folder's place. */
export function replacementOf(folder: string): string {
  return `${folder}.restored`;
}

/** Whether a folder is gone, and not just between those renames. */
export function isLost(folder: string): boolean {
  // The second rename may come between the first two looks.
  return !existsSync(folder) && !existsSync(replacementOf(folder)) && !existsSync(folder);
}
