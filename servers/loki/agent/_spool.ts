/**
 * The buffer of inputs that are not files. Segments are named `spool-NUMBER`, and each of their lines
 * is a stream's labels as JSON, a tab, and one value of Loki's push; with a second tab if its time is a
 * guess. Each run begins a new segment.
 */
import { Buffer } from "node:buffer";
import * as fs from "node:fs";
import { join } from "@std/path";
import { RealFileSystem, type StorageFile } from "../../../_internal/disk/file_system.ts";
import type { Inventory } from "../../../_internal/disk/inventory.ts";
import { moveToLost } from "../../../_internal/disk/lost_folder.ts";
import { isJson } from "../../../_internal/is_json.ts";
import { type Log, logTornTail } from "../../../_internal/log.ts";
import type { EntrySink } from "./_batch.ts";

/** The place up to which a spool was read. */
export type SpoolCursor = readonly [segment: number, offset: number];

const CHUNK_BYTES = 64 * 1024, MAX_SEGMENT_BYTES = 4 * 2 ** 20;
const fileSystem = new RealFileSystem();

function nameOf(number: number): string {
  return `spool-${number}`;
}

/** The number of the segment with a name, if it is one. */
export function segmentNumber(name: string): number | undefined {
  return /^spool-\d+$/.test(name) ? Number(name.slice("spool-".length)) : undefined;
}

export class Spool {
  /** The segments with lines that could not be read. */
  readonly #damaged = new Set<number>();
  cursor: SpoolCursor;
  readonly #folder: string;
  readonly #inventory: Inventory;
  readonly #log: Log;
  /** The size of each segment, oldest first. */
  readonly #segments = new Map<number, number>();
  /** The segments from this number on were written by this run. */
  readonly #firstOwn: number;
  #last: number;
  #file: StorageFile | undefined;
  #isSynced = true;

  constructor(folder: string, cursor: SpoolCursor, inventory: Inventory, log: Log) {
    this.#inventory = inventory;
    this.#log = log;
    this.#folder = folder;
    this.cursor = cursor;
    const numbers = fs.readdirSync(folder).flatMap((name) => segmentNumber(name) ?? []).sort((
      a,
      b,
    ) => a - b);
    for (const number of numbers) this.#segments.set(number, fs.statSync(this.#path(number)).size);
    for (const [number, size] of this.#segments) inventory.written(nameOf(number), size);
    this.#last = Math.max(cursor[0], numbers.at(-1) ?? 0);
    this.#firstOwn = this.#last + 1;
  }

  /** The bytes that were not read. */
  get restBytes(): number {
    const [current, offset] = this.cursor;
    let sum = 0;
    for (const [number, size] of this.#segments) {
      if (number >= current) sum += Math.max(0, size - (number === current ? offset : 0));
    }
    return sum;
  }

  /** Appends whole lines. */
  append(bytes: Uint8Array): void {
    if (this.#file === undefined || this.#segments.get(this.#last)! >= MAX_SEGMENT_BYTES) {
      this.close();
      this.#checkPresent();
      this.#file = fileSystem.create(this.#path(++this.#last));
      this.#segments.set(this.#last, 0);
      fileSystem.syncDirectory(this.#folder);
    }
    const size = this.#segments.get(this.#last)!;
    try {
      this.#file.append(bytes);
    } catch (error) {
      this.#file.truncate!(size);
      throw error;
    }
    this.#segments.set(this.#last, size + bytes.length);
    this.#isSynced = false;
    this.#inventory.written(nameOf(this.#last), size + bytes.length);
  }

  /** Makes the lines durable that have to wait here. */
  async sync(): Promise<void> {
    if (this.#isSynced) return;
    this.#isSynced = true;
    const last = this.#last, size = this.#segments.get(last)!;
    await this.#file?.syncLater();
    if (this.#segments.has(last)) this.#inventory.synced(nameOf(last), size);
  }

  /** Hands over some lines, and tells whether there were any. */
  read(sink: EntrySink): boolean {
    for (const [number, size] of this.#segments) {
      const offset = number === this.cursor[0] ? this.cursor[1] : 0;
      if (number < this.cursor[0] || offset >= size) continue;
      const [text, length] = this.#readLines(number, offset, size);
      let droppedBytes = 0;
      for (const line of text.split("\n")) {
        const tab = line.indexOf("\t"), labels = line.slice(0, tab), value = line.slice(tab + 1);
        // A power cut can leave anything at the end of an earlier run's segment.
        const isWhole = number >= this.#firstOwn || (isJson(labels) && isJson(value));
        if (tab > 0 && isWhole) sink.add(labels, value.trimStart(), value[0] === "\t");
        else droppedBytes += Buffer.byteLength(line);
      }
      if (droppedBytes > 0) {
        logTornTail(this.#log, this.#path(number), droppedBytes);
        this.#damaged.add(number);
      }
      this.cursor = [number, offset + length];
      return true;
    }
    return false;
  }

  /** Removes the segments before the cursor, which must have been saved. */
  trim(): void {
    for (const number of this.#segments.keys()) {
      if (number >= this.cursor[0]) return;
      this.#checkPresent();
      this.#inventory.forget([nameOf(number)]);
      if (this.#damaged.delete(number)) moveToLost(fileSystem, this.#folder, this.#path(number));
      if (fs.existsSync(this.#path(number))) fileSystem.remove(this.#path(number));
      this.#segments.delete(number);
    }
  }

  close(): void {
    const file = this.#file;
    this.#file = undefined;
    try {
      if (file === undefined || this.#isSynced) return;
      file.sync();
      this.#inventory.synced(nameOf(this.#last), this.#segments.get(this.#last)!);
    } finally {
      file?.close();
    }
  }

  /** The folder's path may have become another agent's. */
  #checkPresent(): void {
    const failure = this.#inventory.vanished(true);
    if (failure !== undefined) throw new Error(failure);
  }

  #path(number: number): string {
    return join(this.#folder, nameOf(number));
  }

  #readLines(number: number, offset: number, size: number): [text: string, length: number] {
    const file = fileSystem.open(this.#path(number));
    try {
      for (let length = CHUNK_BYTES;; length *= 4) {
        const bytes = Buffer.alloc(Math.min(length, size - offset));
        file.read(bytes, offset);
        const end = offset + bytes.length === size ? bytes.length : bytes.lastIndexOf(10) + 1;
        if (end > 0) return [bytes.toString("utf8", 0, end), end];
      }
    } finally {
      file.close();
    }
  }
}
