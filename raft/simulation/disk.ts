/**
 * A disk that loses what was not synchronized. Each file has what the process sees and what is
 * durable; a crash picks, for each sector of 512 bytes, how many of the writes since the last sync
 * have reached it. Names are durable in the order of their changes, as in a journal.
 */
import type { Disk, DiskFile, Synced } from "../disk.ts";
import type { Random } from "../../_internal/random.ts";

export const SECTOR_BYTES = 512;

type Change = { position: number; bytes: Uint8Array } | { size: number };

class Contents {
  bytes = new Uint8Array(1024);
  size = 0;

  write(bytes: Uint8Array, position: number): void {
    const end = position + bytes.length;
    this.#reserve(end);
    this.bytes.set(bytes, position);
    this.size = Math.max(this.size, end);
  }

  #reserve(size: number): void {
    if (size <= this.bytes.length) return;
    const grown = new Uint8Array(Math.max(size, this.bytes.length * 2));
    grown.set(this.bytes);
    this.bytes = grown;
  }

  truncate(size: number): void {
    if (size < this.size) this.bytes.fill(0, size, this.size);
    else this.#reserve(size);
    this.size = size;
  }

  apply(change: Change): void {
    if ("size" in change) this.truncate(change.size);
    else this.write(change.bytes, change.position);
  }
}

class SimulatedFile {
  readonly seen = new Contents();
  readonly durable = new Contents();
  changes: Change[] = [];

  change(change: Change): void {
    this.seen.apply(change);
    this.changes.push(change);
  }

  /** Makes the oldest changes durable. */
  settle(count: number): void {
    for (const change of this.changes.splice(0, count)) this.durable.apply(change);
  }

  /** Makes some of the changes durable, by sector, and forgets the rest. */
  lose(random: Random): void {
    const { changes, durable } = this;
    const kept = random.pick([
      () => 0,
      () => changes.length,
      () => random.below(changes.length + 1),
    ]);
    const limits = new Map<number, number>();
    changes.forEach((change, i) => {
      if ("size" in change) {
        if (i < kept()) durable.apply(change);
        return;
      }
      const { position, bytes } = change;
      for (let at = 0; at < bytes.length;) {
        const sector = Math.floor((position + at) / SECTOR_BYTES);
        const next = Math.min(bytes.length, (sector + 1) * SECTOR_BYTES - position);
        let limit = limits.get(sector);
        if (limit === undefined) limits.set(sector, limit = kept());
        if (i < limit) durable.write(bytes.subarray(at, next), position + at);
        at = next;
      }
    });
    this.changes = [];
  }

  /** Makes all changes durable, except for the last sector of the last write. */
  tear(): void {
    const last = this.changes.pop();
    this.settle(this.changes.length);
    if (last === undefined || "size" in last) return;

    const { position, bytes } = last;
    const lastSector = Math.floor((position + bytes.length - 1) / SECTOR_BYTES) * SECTOR_BYTES;
    if (lastSector > position) {
      this.durable.write(bytes.subarray(0, lastSector - position), position);
    }
  }

  restart(): void {
    this.seen.truncate(0);
    this.seen.write(this.durable.bytes.subarray(0, this.durable.size), 0);
  }
}

type Rename = { from: string | undefined; to: string | undefined; file: SimulatedFile };

/** The current faults of a disk. */
export interface DiskFaults {
  full: boolean;
  syncFails: boolean;
  /** How much longer a sync takes. */
  slowness: number;
}

export class SimulatedDisk implements Disk {
  readonly faults: DiskFaults = { full: false, syncFails: false, slowness: 1 };
  /** Whether something durable was changed. */
  hasRotted = false;
  powerCuts = 0;
  /** Called once, when the next sync begins. */
  onSync: (() => void) | undefined;
  onRemoved: ((path: string) => void) | undefined;
  readonly #random: Random;
  readonly #later: (delayMs: number, run: () => void) => void;
  #names = new Map<string, SimulatedFile>();
  #durableNames = new Map<string, SimulatedFile>();
  #renames: Rename[] = [];

  /** `later` plans what the process hears of: it forgets that when the process dies. */
  constructor(random: Random, later: (delayMs: number, run: () => void) => void) {
    this.#random = random;
    this.#later = later;
  }

  #sync(settle: () => void, fail: () => void, done: Synced): void {
    this.onSync?.();
    this.onSync = undefined;
    const delay = this.#random.between(0.1, 2) * this.faults.slowness;
    this.#later(delay, () => {
      if (!this.faults.syncFails) {
        settle();
        return done();
      }
      this.faults.syncFails = false;
      fail();
      done(new Error("EIO: the sync failed"));
    });
  }

  #open(file: SimulatedFile): DiskFile {
    return {
      write: (bytes, position) => {
        if (this.faults.full) throw new Error("ENOSPC: no space left on device");
        file.change({ position, bytes: bytes.slice() });
      },
      truncate: (size) => file.change({ size }),
      sync: (done) => {
        const count = file.changes.length;
        // As in Linux, a failed sync drops the changes: another one would say that all is well.
        this.#sync(() => file.settle(count), () => file.lose(this.#random), done);
      },
      close() {},
    };
  }

  makeDirectory(): void {}

  list(path: string): string[] {
    const names = [...this.#names.keys()].filter((name) => name.startsWith(`${path}/`));
    return names.map((name) => name.slice(path.length + 1)).filter((name) => !name.includes("/"));
  }

  #file(path: string): SimulatedFile {
    const file = this.#names.get(path);
    if (file === undefined) throw new Error(`ENOENT: no such file: ${path}`);
    return file;
  }

  read(path: string): Uint8Array {
    const { bytes, size } = this.#file(path).seen;
    return bytes.slice(0, size);
  }

  create(path: string): DiskFile {
    const file = new SimulatedFile();
    this.#rename({ from: undefined, to: path, file });
    return this.#open(file);
  }

  open(path: string): DiskFile {
    return this.#open(this.#file(path));
  }

  rename(from: string, to: string): void {
    this.#rename({ from, to, file: this.#file(from) });
  }

  remove(path: string): void {
    this.#rename({ from: path, to: undefined, file: this.#file(path) });
    this.onRemoved?.(path);
  }

  #rename(rename: Rename): void {
    applyRename(this.#names, rename);
    this.#renames.push(rename);
  }

  syncDirectory(_path: string, done: Synced): void {
    const count = this.#renames.length;
    const settle = () => {
      for (const rename of this.#renames.splice(0, count)) applyRename(this.#durableNames, rename);
    };
    this.#sync(settle, () => {}, done);
  }

  lock(): () => void {
    return () => {};
  }

  /** Ends the process, or the machine with it: what was not synchronized is lost then, in part. */
  crash(powerLoss: boolean): void {
    if (!powerLoss) return;
    this.powerCuts++;
    const kept = this.#random.below(this.#renames.length + 1);
    for (const rename of this.#renames.slice(0, kept)) applyRename(this.#durableNames, rename);
    this.#renames = [];
    this.#names = new Map(this.#durableNames);
    for (const file of this.#names.values()) {
      file.lose(this.#random);
      file.restart();
    }
  }

  /** Decides the next power cut, which must follow at once: only the end of each file's last write is lost. */
  tear(): void {
    for (const file of this.#names.values()) file.tear();
  }

  /** Takes over the files of another disk, durably. */
  copyFrom(other: SimulatedDisk): void {
    for (const name of other.#names.keys()) {
      const file = new SimulatedFile();
      file.change({ position: 0, bytes: other.read(name) });
      file.settle(1);
      this.#names.set(name, file);
      this.#durableNames.set(name, file);
    }
  }

  /** Changes a byte that is durable, in a file whose name fits; false where there is none. */
  rot(pattern: RegExp): boolean {
    const files = [...this.#names].filter(([name, { seen }]) =>
      pattern.test(name) && seen.size > 0
    );
    if (files.length === 0) return false;
    this.hasRotted = true;
    const [, { seen, durable }] = this.#random.pick(files);
    const used = seen.bytes.subarray(0, seen.size).findLastIndex((byte) => byte !== 0) + 1;
    const at = this.#random.below(used);
    const flipped = seen.bytes[at]! ^ 1 << this.#random.below(8);
    seen.bytes[at] = flipped;
    if (at < durable.size) durable.bytes[at] = flipped;
    return true;
  }
}

function applyRename(names: Map<string, SimulatedFile>, { from, to, file }: Rename): void {
  if (from !== undefined) names.delete(from);
  if (to !== undefined) names.set(to, file);
}
