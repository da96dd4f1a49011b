import {
  constants,
  copyFileSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  symlinkSync,
} from "node:fs";
import { join, posix } from "node:path";
import { turnIfDue } from "../../_internal/event_loop.ts";
import type { Workspace } from "./_workspace.ts";

/** In the units of `turnIfDue()`. */
const WORK_OF_FILE = 16;
/** Without `EXCL` each new file is truncated first, which makes ext4 flush it: twice the time in all. */
const COPY_MODE = constants.COPYFILE_FICLONE | constants.COPYFILE_EXCL;

/** Runs a step on a file that a running server may have deleted meanwhile. */
function unlessGone<Result>(step: () => Result): Result | undefined {
  try {
    return step();
  } catch (error) {
    if ((error as { code?: string }).code !== "ENOENT") throw error;
  }
}

/**
 * Copies a folder's contents into an existing one, for the programs of a workspace. A file shares its blocks with
 * the original where the file system can do that. Links stay as they are, and sockets are left out.
 *
 * @param isWanted Gets a path below `source`, with slashes.
 */
export async function copyTree(
  workspace: Workspace,
  source: string,
  target: string,
  isWanted: (path: string) => boolean = () => true,
): Promise<void> {
  const folders = [""];
  for (const folder of folders) {
    const list = () => readdirSync(join(source, folder), { withFileTypes: true });
    for (const entry of (folder === "" ? list() : unlessGone(list)) ?? []) {
      const path = posix.join(folder, entry.name);
      if (!isWanted(path)) continue;

      const [from, to] = [join(source, path), join(target, path)];
      if (entry.isDirectory()) folders.push(path);
      unlessGone(() => {
        if (entry.isDirectory()) mkdirSync(to, { mode: 0o700 });
        else if (entry.isSymbolicLink()) symlinkSync(readlinkSync(from), to, "junction");
        else if (entry.isFile()) copyFileSync(from, to, COPY_MODE);
        workspace.handOver(to);
      });
      await turnIfDue(WORK_OF_FILE);
    }
  }
}
