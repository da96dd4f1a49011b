/** The folder `lost`, where a store keeps the files that it cannot use. Nothing there is ever replaced. */
import { relative } from "node:path";
import type { FileSystem } from "./file_system.ts";

/** The name of that folder within a store's folder. */
export const LOST_FOLDER = "lost";

/** An empty file that a repair of `kv` removes. An owner that cannot use a part of its data puts it there. */
export const UNREPAIRED_FILE = "UNREPAIRED";

const COPY_BYTES = 2 ** 20;

type Files = Pick<
  FileSystem,
  "makeDirectory" | "list" | "open" | "create" | "rename" | "syncDirectory"
>;

/** Creates `folder/lost`, and returns an unused path in it for the file or folder at `path`. */
export function lostPath(fileSystem: Files, folder: string, path: string): string {
  const lost = `${folder}/${LOST_FOLDER}`;
  fileSystem.makeDirectory(lost);

  const taken = new Set(fileSystem.list(lost));
  // Files of the same name in different sub-folders stay apart.
  const stem = relative(folder, path).replace(/[\\/]/g, "-");
  let name = stem;
  for (let count = 2; taken.has(name); count++) name = `${stem}.${count}`;
  return `${lost}/${name}`;
}

/** Durably moves a file or folder to `folder/lost`, and returns its new path. */
export function moveToLost(fileSystem: Files, folder: string, path: string): string {
  const target = lostPath(fileSystem, folder, path);
  fileSystem.rename(path, target);
  syncLost(fileSystem, folder);
  return target;
}

/**
 * Durably copies a file that is about to be cut or rewritten to `folder/lost`, and returns the copy's path.
 * With `fromBytes` it copies only the end, and adds that offset to the name.
 */
export function copyToLost(
  fileSystem: Files,
  folder: string,
  path: string,
  fromBytes = 0,
): string {
  const target = lostPath(fileSystem, folder, fromBytes > 0 ? `${path}.from-${fromBytes}` : path);
  using files = new DisposableStack();
  const source = files.adopt(fileSystem.open(path), (file) => file.close());
  const copy = files.adopt(fileSystem.create(target), (file) => file.close());

  const bytes = new Uint8Array(Math.min(COPY_BYTES, source.size()));
  for (let offset = fromBytes, count; (count = source.read(bytes, offset)) > 0; offset += count) {
    copy.append(bytes.subarray(0, count));
  }
  copy.sync();
  syncLost(fileSystem, folder);
  return target;
}

function syncLost(fileSystem: Files, folder: string): void {
  fileSystem.syncDirectory(`${folder}/${LOST_FOLDER}`);
  fileSystem.syncDirectory(folder);
}
