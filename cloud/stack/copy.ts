/** Copies of folders for backups: files are linked where that works, which takes neither time nor room. */
import { join } from "@std/path";
import { existsSync, readFileSync } from "node:fs";
import { replaceContents } from "../../_internal/disk/replace_contents.ts";

/** Which entries of a folder are copied, by their path below it with slashes. */
export type EntryFilter = (path: string, entry: Deno.DirEntry) => boolean;

/**
 * Copies a folder into another that is there, but for what that has already. What disappears meanwhile
 * is left out. A file that a program changes in place goes on changing in the copy.
 */
export async function copyFolder(
  from: string,
  to: string,
  includes: EntryFilter = () => true,
  copyFile: (from: string, to: string) => Promise<void> = linkOrCopy,
): Promise<void> {
  const folders = [""];
  for (let path = folders.pop(); path !== undefined; path = folders.pop()) {
    for (const entry of await listFolder(join(from, path))) {
      const inner = path === "" ? entry.name : `${path}/${entry.name}`;
      if (!includes(inner, entry)) continue;
      if (entry.isDirectory) {
        await Deno.mkdir(join(to, inner), { recursive: true });
        folders.push(inner);
      } else if (entry.isSymlink) {
        await Deno.symlink(await Deno.readLink(join(from, inner)), join(to, inner));
      } else if (entry.isFile) {
        await copyFile(join(from, inner), join(to, inner));
      }
    }
  }
}

async function listFolder(path: string): Promise<Deno.DirEntry[]> {
  try {
    return await Array.fromAsync(Deno.readDir(path));
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return [];
    throw error;
  }
}

/** Links a file, or copies it where links don't work, unless it is gone or there already. */
export async function linkOrCopy(from: string, to: string): Promise<void> {
  try {
    await Deno.link(from, to);
  } catch (error) {
    const { NotFound, AlreadyExists } = Deno.errors;
    if (error instanceof NotFound || error instanceof AlreadyExists) return;
    await copyIfThere(from, to);
  }
}

/** Copies a file, unless it is gone. */
export async function copyIfThere(from: string, to: string): Promise<void> {
  try {
    await Deno.copyFile(from, to);
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
}

/** Takes lines out of a file, if it is there, and returns the rest. */
export function removeLines(path: string, lines: RegExp): string {
  const text = existsSync(path) ? readFileSync(path, "utf8") : "";
  const rest = text.replace(lines, "");
  // A new file, since the one in a backup is a link to the original.
  if (rest !== text) replaceContents(path, rest);
  return rest;
}
