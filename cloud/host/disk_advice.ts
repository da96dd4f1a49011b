/** Advice for the errors of a full disk, and of data that belongs to another user. */
import { existsSync, statfsSync, statSync } from "node:fs";
import { dirname, resolve, sep } from "node:path";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { isDiskFull } from "../../_internal/disk/disk_full.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { shellWord } from "../stack/shell_word.ts";
import { userProjectsFolder } from "../stack/user_folder.ts";

const DENIED = /\b(?:EACCES|EPERM)\b|\(os error (?:1|13)\)/;
/** The folders that we make outside the user's data folder, at the start of a path. */
const OWN_TOP = /^.*?\/(?:\.groundwork|groundwork-data)(?=\/|$)/;

/** Returns the paths that a system's error quotes. An error of a host arrives as its message alone. */
function pathsIn(error: unknown): string[] {
  return [...messageOf(error).matchAll(/(?<= ')[^\n]+?(?='(?:$| -> |[.,;:] ))/gm)]
    .map(([path]) => resolve(path));
}

function nearestFolder(path: string): string {
  return existsSync(path) || dirname(path) === path ? path : nearestFolder(dirname(path));
}

function freeBytesOf(path: string): number {
  const { bavail, bsize } = statfsSync(path);
  return bavail * bsize;
}

/** Returns the folder whose disk is full, if that is not the project's. Mounted folders have data too. */
function findOtherDisk(folder: string, error: unknown): string | undefined {
  const own = nearestFolder(resolve(folder));
  // A copy names its target last. A write names no path, and the checkout is then the other candidate.
  const target = pathsIn(error).at(-1);
  const other = nearestFolder(target === undefined ? resolve(".") : dirname(target));
  if (statSync(other).dev === statSync(own).dev) return undefined;
  return target !== undefined || freeBytesOf(other) < freeBytesOf(own) ? other : undefined;
}

/** Runs some work on a project's folder. If it fails for lack of space, the error says where. */
export async function withDiskAdvice<Result>(
  folder: string,
  work: () => Result | Promise<Result>,
): Promise<Result> {
  try {
    return await work();
  } catch (cause) {
    if (!isDiskFull(cause)) throw cause;
    const other = findOtherDisk(folder, cause);
    const advice = `The disk of ${other ?? folder} is full: free some space and try again`;
    const sizes = other ? "" : `. "${commandLine("volume ls")}" shows the size of each volume`;
    throw new Error(`${messageOf(cause)}\n${advice}${sizes}`, { cause });
  }
}

/** Returns the part of a sentence that says how to own a file or a folder again. */
export function adviseTakingBack(path: string): string {
  return `run "sudo chown -R $USER ${shellWord(path)}"`;
}

/** Returns advice for an error that denies access to our own data. Other files may not be the user's to take. */
export function adviseOnAccess(error: unknown): string | undefined {
  if (!DENIED.test(messageOf(error)) || sep !== "/") return undefined;

  for (const path of pathsIn(error)) {
    const isInStore = () => `${path}/`.startsWith(`${userProjectsFolder()}/`);
    const top = OWN_TOP.exec(path)?.[0] ?? (isInStore() ? userProjectsFolder() : undefined);
    if (top === undefined || !existsSync(top)) continue;
    return `You may not use some of ${top}. If groundwork has run as root or as another user, ` +
      `stop it as that user, ${adviseTakingBack(top)} and try again`;
  }
  return undefined;
}
