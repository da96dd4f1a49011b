import { existsSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";

/** Returns the bytes in the files below a folder. A server may delete any of them meanwhile. */
export function folderSize(folder: string): number {
  const entries = existsSync(folder) ? readdirSync(folder, { withFileTypes: true }) : [];
  let sizeBytes = 0;
  for (const entry of entries) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) sizeBytes += folderSize(path);
    if (entry.isFile()) sizeBytes += statSync(path, { throwIfNoEntry: false })?.size ?? 0;
  }
  return sizeBytes;
}

/** Returns the bytes in a file or below a folder, and 0 if it is missing. */
export function sizeOfTree(path: string): number {
  const info = statSync(path, { throwIfNoEntry: false });
  return info?.isDirectory() ? folderSize(path) : info?.size ?? 0;
}
