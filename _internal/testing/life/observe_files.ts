/** Makes every `RealFileSystem` of this thread report to an {@linkcode ObservedDisk}. */
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import type { FileSystem, StorageFile } from "../../disk/file_system.ts";
import { immediate } from "../../time.ts";
import type { ObservedDisk } from "./disk.ts";

/** Replaces methods of an object until the result is disposed of. `make` gets the originals. */
export function replaceMethods<Target extends object>(
  target: Target,
  make: (original: Target) => Partial<Target> & ThisType<Target>,
): Disposable {
  const descriptors = Object.getOwnPropertyDescriptors(target);
  Object.assign(target, make(Object.defineProperties({}, descriptors) as Target));
  return { [Symbol.dispose]: () => void Object.defineProperties(target, descriptors) };
}

/** Syncs are recorded instead of done, since no real power cut follows. */
function observeFile(disk: ObservedDisk, path: string, file: StorageFile): StorageFile {
  if (!disk.holds(path)) return file;

  const beginSync = disk.follow(path);
  return {
    read: (target, position) => file.read(target, position),
    size: () => file.size(),
    close: () => file.close(),
    append(bytes) {
      disk.before("write", path);
      file.append(bytes);
    },
    truncate(sizeBytes) {
      disk.before("write", path);
      file.truncate!(sizeBytes);
    },
    sync: () => beginSync()(),
    async syncLater() {
      const end = beginSync();
      await new Promise<void>(immediate);
      end();
    },
  };
}

/** Observes the instances of a `RealFileSystem` class, given its prototype. */
export function observeFiles(disk: ObservedDisk, prototype: FileSystem): Disposable {
  return replaceMethods(prototype, (real) => ({
    makeDirectory(path) {
      const parents: string[] = [];
      for (let at = path; !existsSync(at); at = dirname(at)) parents.push(dirname(at));
      real.makeDirectory(path);
      for (const parent of parents) disk.sync(parent);
    },
    create(path) {
      disk.before("create", path);
      return observeFile(disk, path, real.create(path));
    },
    open: (path) => observeFile(disk, path, real.open(path)),
    openToAppend: (path) => observeFile(disk, path, real.openToAppend(path)),
    rename(from, to) {
      disk.before("rename", to);
      real.rename(from, to);
    },
    link(from, to) {
      disk.before("create", to);
      real.link(from, to);
    },
    remove(path) {
      disk.before("remove", path);
      real.remove(path);
    },
    removeDirectory(path) {
      disk.before("remove", path);
      real.removeDirectory(path);
    },
    syncDirectory: (path) => disk.holds(path) ? disk.sync(path) : real.syncDirectory(path),
  }));
}
