/** The folder of a server's files: its locks, its inventory, and whether it is still there. */
import { dirname } from "@std/path";
import { KindError } from "../../../_internal/coded_error.ts";
import { Inventory } from "../../../_internal/disk/inventory.ts";
import { lockFile, type StorageLock } from "../../../_internal/disk/lock_file.ts";
import { makePrivateFolder } from "../../../_internal/disk/private_files.ts";
import { DamageError, type Files } from "./files.ts";

/** A lock on a file that the server writes. */
interface FileLock {
  readonly target: string;
  readonly lock: StorageLock;
}

/** Locks `<target>.lock`. Like Redis, it goes on where a volume has no locks. @throws {Error} when it is held. */
function takeLock(target: string): FileLock {
  const lock = lockFile(`${target}.lock`, { removeOnRelease: true, optional: true });
  if (typeof lock !== "number") return { target, lock };
  throw new KindError(
    "in_use",
    `${target} is in use by another server${lock > 0 ? ` (process ${lock})` : ""}`,
  );
}

function lossOf(held: FileLock | undefined): string | undefined {
  if (!held?.lock.isLost?.()) return undefined;
  return `${dirname(held.target)}, or its lock file, was deleted or replaced while in use`;
}

/** The places that a server writes to. */
export class DataFolder {
  /** The file system. It leaves alone a folder that has vanished, since the path may be another server's. */
  readonly files: Files;
  #snapshot: FileLock | undefined;
  #set: FileLock | undefined;
  #inventory: Inventory | undefined;
  #path = "";
  #inode: number | null = null;

  /** @param files The file system. */
  constructor(files: Files) {
    const lossAt = (path: string): string | undefined => {
      const isInSet = this.#set !== undefined && dirname(path) === dirname(this.#set.target);
      return lossOf(isInSet ? this.#set : this.#snapshot);
    };
    const checked = (path: string): string => {
      const loss = lossAt(path);
      if (loss !== undefined) throw new Error(loss);
      return path;
    };
    this.files = Object.assign(
      Object.create(files) as Files,
      {
        open: (path, mode) => files.open(checked(path), mode),
        replace: (from, to) => files.replace(from, checked(to)),
        replaceContents: (path, contents) => files.replaceContents(checked(path), contents),
        remove(path) {
          if (lossAt(path) === undefined) files.remove(path);
        },
      } satisfies Partial<Files>,
    );
  }

  /** Locks the snapshot, in place of the one before. @throws {Error} when another server has it. */
  lockSnapshot(path: string): void {
    const old = this.#snapshot;
    if (old?.target === path && lossOf(old) === undefined) return;
    this.#snapshot = takeLock(path);
    this.#path = path.slice(0, path.lastIndexOf("/"));
    this.#inode = Deno.statSync(`${this.#path}/`).ino;
    old?.lock.release();
    if (this.#inventory !== undefined) this.openInventory(() => false);
  }

  /** Locks the append-only set, and makes its folder. @throws {Error} when another server has it. */
  lockSet(path: string): void {
    const old = this.#set;
    if (old?.target === path && lossOf(old) === undefined) return;
    const loss = this.loss(false);
    if (loss !== undefined) throw new Error(loss);
    makePrivateFolder(dirname(path));
    this.#set = takeLock(path);
    old?.lock.release();
  }

  /** Checks the files that are about to be read, and goes on recording. @throws {DamageError} */
  openInventory(isNeeded: (path: string) => boolean, warn?: (message: string) => void): void {
    this.#inventory?.close();
    this.#inventory = Inventory.open({
      folder: this.#path,
      lock: this.#snapshot!.lock,
      isNeeded: (name) => isNeeded(`${this.#path}/${name}`),
      refuse: ({ path, reason }) => new DamageError(`Cannot load ${path}: ${reason}`),
      log: ({ message, file, droppedBytes }) =>
        warn?.(`${file}: ${message} (${droppedBytes} bytes)`),
    });
  }

  /** Records how many bytes of a file are durable, or only written. A size of 0 asks that it exists. */
  record(state: "synced" | "written", path: string, sizeBytes: number): void {
    // After CONFIG SET dir, an open append-only set stays in the folder before.
    if (path.startsWith(`${this.#path}/`)) this.#inventory?.[state](this.#nameOf(path), sizeBytes);
  }

  /** Whether the inventory has bytes of a file from an offset on. */
  hasAcknowledged(path: string, offset: number): boolean {
    return this.#inventory?.hasAcknowledged(this.#nameOf(path), offset) ?? false;
  }

  /** Gives up the claims on files that are no longer used, so that their names can be used again. */
  forget(paths: readonly string[]): void {
    this.#inventory?.forget(paths.map((path) => this.#nameOf(path)));
  }

  #nameOf(path: string): string {
    return path.slice(this.#path.length + 1);
  }

  /** Says what has vanished, if anything. */
  loss(usesSet: boolean): string | undefined {
    return lossOf(this.#snapshot) ?? (usesSet ? lossOf(this.#set) : undefined);
  }

  /** Whether the folder itself is the one that was locked, even if its lock file is gone. */
  get isSame(): boolean {
    if (this.loss(false) === undefined) return true;
    try {
      return Deno.statSync(`${this.#path}/`).ino === this.#inode;
    } catch {
      return false;
    }
  }

  /** Closes the inventory and gives the locks back. */
  close(): void {
    this.#inventory?.close();
    this.#set?.lock.release();
    this.#snapshot?.lock.release();
  }
}
