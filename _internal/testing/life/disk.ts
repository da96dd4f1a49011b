/**
 * A real folder, and a record of what in it is durable. From the two it makes the image that a
 * crash or a power cut leaves. What a crash leaves unsynced can still be lost to a later power cut.
 */
import { Buffer } from "node:buffer";
import * as fs from "node:fs";
import { join, relative } from "node:path";
import { crc32c } from "../../bytes/crc32c.ts";
import { INVENTORY_FILE } from "../../disk/inventory.ts";
import type { Random } from "../../random.ts";

/** The kinds of file operations before which a fault can strike. */
export type FileOperation = "create" | "write" | "sync" | "rename" | "remove";

/** The identity of a file or folder, whatever its names. */
interface Inode {
  readonly mode: number;
}

/** A file's bytes, a folder's names, or a symbolic link's target. */
type Contents = Buffer | Map<string, Inode> | string;

/** A folder at one instant. */
export interface Image {
  readonly root: Inode;
  readonly current: Map<Inode, Contents>;
  readonly durable: Map<Inode, Contents>;
}

function isFolder({ mode }: Inode): boolean {
  return (mode & fs.constants.S_IFMT) === fs.constants.S_IFDIR;
}

/** An inventory forgives the loss of unsynced bytes only if the system has restarted since. */
function fromEarlierBoot(inventory: Buffer): Buffer {
  const text = inventory.toString().replace(/^(inventory \d+) .*\n/, (_, version) => {
    const heading = Buffer.from(`${version} earlier`);
    return `${heading} ${(crc32c(heading, 0, heading.length) >>> 0).toString(16)}\n`;
  });
  return Buffer.from(text);
}

/** Unsynced bytes are lost, kept or torn. */
function survivingBytes(durable: Buffer, current: Buffer, random: Random): Buffer {
  if (random.chance(0.5)) return durable;
  if (random.chance(0.5) || !current.subarray(0, durable.length).equals(durable)) return current;
  return current.subarray(0, durable.length + random.below(current.length - durable.length + 1));
}

/** Returns what a power cut may leave of an image. */
export function afterPowerCut(
  { root, current, durable }: Image,
  random: Random,
  { keepsOnlyRemovals = false } = {},
): Image {
  const left = new Map<Inode, Contents>();
  const named = new Set(
    [...durable.values()].flatMap((names) => names instanceof Map ? [...names.values()] : []),
  );

  // One draw for each inode, since a rename changes both of its names or neither.
  const removalChance = keepsOnlyRemovals ? 1 : random.pick([0, 0.5, 1, 1]);
  const namingChance = keepsOnlyRemovals ? 0 : random.pick([0, 0, 0.5, 1]);
  const draws = new Map<Inode, boolean>();
  const keepsChange = (inode: Inode) => {
    // `makePrivateFolder()` syncs a new folder's name unobserved.
    if (isFolder(inode) && !named.has(inode)) return true;

    const chance = current.has(inode) ? namingChance : removalChance;
    if (!draws.has(inode)) draws.set(inode, random.chance(chance));
    return draws.get(inode)!;
  };

  const visit = (inode: Inode, name: string) => {
    const before = durable.get(inode) ?? (isFolder(inode) ? new Map() : Buffer.alloc(0));
    const now = current.get(inode) ?? before;
    if (typeof now === "string") {
      left.set(inode, now);
    } else if (now instanceof Map) {
      const names = new Map(before as Map<string, Inode>);
      for (const [name, child] of names) {
        if (!now.has(name) && keepsChange(child)) names.delete(name);
      }
      for (const [name, child] of now) if (keepsChange(child)) names.set(name, child);
      left.set(inode, names);
      names.forEach(visit);
    } else {
      const synced = before as Buffer;
      const bytes = keepsOnlyRemovals ? synced : survivingBytes(synced, now, random);
      left.set(inode, name === INVENTORY_FILE ? fromEarlierBoot(bytes) : bytes);
    }
  };

  visit(root, "");
  return { root, current: left, durable: left };
}

/** Is told of a store's file operations. It ignores paths outside its folder. */
export class ObservedDisk implements Disposable {
  /** Is called before each operation, with a path within the folder. It may throw. */
  onOperation: ((operation: FileOperation, name: string) => void) | undefined;
  /** By inode number. The open descriptor keeps the system from reusing that number. */
  readonly #known = new Map<number, { inode: Inode; fd: number }>();
  #durable = new Map<Inode, Contents>();
  /** The latest sync that has ended for each inode. Syncs may end out of order. */
  readonly #lastSync = new WeakMap<Inode, number>();
  #syncs = 0;

  constructor(readonly folder: string) {}

  /** Whether a path is the folder or lies below it. */
  holds(path: string): boolean {
    return path === this.folder || path.startsWith(`${this.folder}/`);
  }

  /** Announces an operation. It throws if the operation must fail. */
  before(operation: FileOperation, path: string): void {
    if (this.holds(path)) this.onOperation?.(operation, relative(this.folder, path));
  }

  /**
   * Follows a file or folder that has just been opened, also through renames.
   *
   * @returns A function to call when a sync begins. Call its result when that sync has ended.
   */
  follow(path: string): () => () => void {
    if (!this.holds(path)) return () => () => {};

    const { inode, fd } = this.#find(path);
    return () => {
      this.before("sync", path);
      const contents = isFolder(inode) ? this.#readNames(path) : this.#readBytes(fd);
      const order = ++this.#syncs;
      return () => {
        if (order < (this.#lastSync.get(inode) ?? 0)) return;
        this.#lastSync.set(inode, order);
        this.#durable.set(inode, contents);
      };
    };
  }

  /** Announces a sync that ends before anything else happens. */
  sync(path: string): void {
    const end = this.follow(path)();
    end();
  }

  /** Makes everything durable, as the system does after a while. */
  syncAll(): void {
    this.#durable = this.capture().current;
  }

  /** Returns what a crash would leave now. */
  capture(): Image {
    const current = new Map<Inode, Contents>();
    const visit = (inode: Inode, path: string) => {
      if (isFolder(inode)) {
        const names = this.#readNames(path);
        current.set(inode, names);
        names.forEach((child, name) => visit(child, join(path, name)));
      } else {
        const isLink = (inode.mode & fs.constants.S_IFMT) === fs.constants.S_IFLNK;
        current.set(inode, isLink ? this.#durable.get(inode)! : fs.readFileSync(path));
      }
    };

    const root = this.#find(this.folder).inode;
    visit(root, this.folder);
    return { root, current, durable: new Map(this.#durable) };
  }

  /** Replaces the folder of a closed store by an image. */
  restore({ root, current, durable }: Image): void {
    this[Symbol.dispose]();
    fs.rmSync(this.folder, { recursive: true });
    this.#durable = new Map(durable);

    const paths = new Map<Inode, string>();
    const visit = (inode: Inode, path: string): void => {
      const contents = current.get(inode)!;
      const mode = inode.mode & 0o777;
      if (typeof contents === "string") return fs.symlinkSync(contents, path);

      if (contents instanceof Map) {
        fs.mkdirSync(path, { mode });
        contents.forEach((child, name) => visit(child, join(path, name)));
      } else if (paths.has(inode)) fs.linkSync(paths.get(inode)!, path);
      else fs.writeFileSync(path, contents, { mode });

      paths.set(inode, path);
      this.#find(path).inode = inode;
    };
    visit(root, this.folder);
  }

  [Symbol.dispose](): void {
    for (const { fd } of this.#known.values()) fs.closeSync(fd);
    this.#known.clear();
  }

  #find(path: string): { inode: Inode; fd: number } {
    // On Deno this takes 7 µs, and `fs.statSync()` 33.
    const { ino, mode } = Deno.statSync(path) as { ino: number; mode: number };
    if (!this.#known.has(ino)) {
      this.#known.set(ino, { inode: { mode }, fd: fs.openSync(path, "r") });
    }
    return this.#known.get(ino)!;
  }

  #readBytes(fd: number): Buffer {
    const bytes = Buffer.alloc(fs.fstatSync(fd).size);
    if (bytes.length > 0) fs.readSync(fd, bytes, 0, bytes.length, 0);
    return bytes;
  }

  #readNames(folder: string): Map<string, Inode> {
    const names = new Map<string, Inode>();
    const entries = fs.readdirSync(folder, { withFileTypes: true });
    for (const entry of entries.sort((a, b) => a.name < b.name ? -1 : 1)) {
      const path = `${folder}/${entry.name}`;
      if (entry.isSymbolicLink()) {
        const link = { mode: fs.constants.S_IFLNK };
        this.#durable.set(link, fs.readlinkSync(path));
        names.set(entry.name, link);
      } else if (entry.isFile() || entry.isDirectory()) {
        names.set(entry.name, this.#find(path).inode);
      }
    }
    return names;
  }
}
