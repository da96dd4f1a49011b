/**
 * Cheap folders for tests that make and remove thousands of small files.
 *
 * @module
 */
import { existsSync, readFileSync } from "node:fs";
import { encodeText } from "../_bytes.ts";
import { removeTree } from "../_files.ts";
import { IN_MEMORY } from "./_test_player.ts";

const MOUNTS = "/proc/mounts";

function canRunFromMemory(): boolean {
  if (!existsSync(MOUNTS)) return false;
  const mount = readFileSync(MOUNTS, "utf8").split("\n")
    .findLast((line) => line.includes(` ${IN_MEMORY} tmpfs rw`));
  return mount !== undefined && !mount.includes("noexec");
}

/** Makes a folder, which its disposal removes. It is in memory if hooks can run there. */
export function scratchFolder(): Disposable & { readonly path: string } {
  const place = canRunFromMemory() ? { dir: IN_MEMORY } : {};
  const path = Deno.realPathSync(Deno.makeTempDirSync({ prefix: "groundwork-", ...place }))
    .replaceAll("\\", "/");
  return { path, [Symbol.dispose]: () => removeTree(encodeText(path)) };
}

/** Folders, and files with their content, by their paths from a leading slash. */
export type FolderCopy = ReadonlyMap<string, Uint8Array | undefined>;

/** Reads a folder that has no links and no programs. */
export function readFolder(folder: string): FolderCopy {
  const copy = new Map<string, Uint8Array | undefined>();
  const read = (prefix: string): void => {
    for (const { name, isDirectory } of Deno.readDirSync(folder + prefix)) {
      const path = `${prefix}/${name}`;
      copy.set(path, isDirectory ? undefined : Deno.readFileSync(folder + path));
      if (isDirectory) read(path);
    }
  };
  read("");
  return copy;
}

/** Fills an empty folder. */
export function writeFolder(folder: string, copy: FolderCopy): void {
  for (const [path, data] of copy) {
    if (data === undefined) Deno.mkdirSync(folder + path);
    else Deno.writeFileSync(folder + path, data);
  }
}
