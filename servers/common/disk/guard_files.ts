import type { FileSystem } from "../../../_internal/disk/file_system.ts";

/** A file system that calls `check` before each change by path, which that may refuse by throwing. */
export function guardFiles(files: FileSystem, check: () => void): FileSystem {
  const guard = <Args extends string[], Result>(change: (...args: Args) => Result) => {
    return (...args: Args) => {
      check();
      return change.apply(files, args);
    };
  };
  return {
    list: (path) => files.list(path),
    open: (path) => files.open(path),
    lock: (path) => files.lock(path),
    syncDirectory: (path) => files.syncDirectory(path),
    makeDirectory: guard(files.makeDirectory),
    create: guard(files.create),
    openToAppend: guard(files.openToAppend),
    rename: guard(files.rename),
    link: guard(files.link),
    remove: guard(files.remove),
    removeDirectory: guard(files.removeDirectory),
  };
}
