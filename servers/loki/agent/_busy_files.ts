/**
 * Guards the files that grow fastest from a second thread. At tens of thousands of lines a second,
 * the main thread works on a batch for longer than `copytruncate` takes, and so misses whole rotations.
 * The thread costs memory and processor time, so it exists only while a file is busy.
 */
import { Buffer } from "node:buffer";
import { dirname } from "@std/path";
import type { FollowedFile } from "./_followed_file.ts";
import { SharedEnd } from "./_shared_end.ts";

/** One generation whose end the thread keeps. */
export interface BusyFile {
  readonly id: number;
  readonly place: string;
  readonly folder: string;
  readonly head: Uint8Array;
  /** The memory of its `SharedEnd`. */
  readonly memory: SharedArrayBuffer;
}

/** The thread works on these files until `latest` holds another revision. */
export interface Assignment {
  readonly files: readonly BusyFile[];
  readonly revision: number;
  readonly latest: Int32Array;
}

/** A file is busy for a minute after it grew this fast in two samples in a row. */
const BUSY_BYTES_PER_MS = 256, SAMPLE_MS = 100, BUSY_MS = 60_000;
const MAX_FILES = 8;

interface Growth {
  sizeBytes: number;
  sampledMs: number;
  wasFast: boolean;
  busyUntilMs: number;
}

export class BusyFiles {
  /** By the path of the live file. */
  readonly #growths = new Map<string, Growth>();
  #assigned = new Map<FollowedFile, BusyFile>();
  #thread: { worker: Worker; latest: Int32Array } | undefined;
  /** False once the thread has failed, as in a bundle. The main thread then does what it can. */
  #isAvailable = true;

  /** Samples the sizes of the live files, and hands the busy ones to the thread. */
  update(live: ReadonlyMap<string, FollowedFile>, nowMs: number): void {
    if (!this.#isAvailable) return;
    const busy: FollowedFile[] = [];
    for (const path of this.#growths.keys()) if (!live.has(path)) this.#growths.delete(path);
    let isWanted = false;
    for (const [path, file] of live) {
      if (!this.#isBusy(path, file.status?.sizeBytes ?? 0, nowMs)) continue;
      isWanted = true;
      if (file.position.head !== "" && busy.length < MAX_FILES) busy.push(file);
    }
    if (!isWanted) return this.close();
    const isSame = busy.length === this.#assigned.size &&
      busy.every((it) => this.#assigned.has(it));
    if (isSame) return;
    try {
      this.#assign(busy);
    } catch {
      this.#giveUp();
    }
  }

  close(): void {
    if (this.#thread === undefined) return;
    this.#assign([]);
    this.#thread.worker.terminate();
    this.#thread = undefined;
  }

  #isBusy(path: string, sizeBytes: number, nowMs: number): boolean {
    const growth = this.#growths.get(path) ??
      { sizeBytes, sampledMs: nowMs, wasFast: false, busyUntilMs: -Infinity };
    this.#growths.set(path, growth);
    const elapsedMs = nowMs - growth.sampledMs;
    if (elapsedMs >= SAMPLE_MS) {
      const addedBytes = sizeBytes < growth.sizeBytes ? sizeBytes : sizeBytes - growth.sizeBytes;
      const isFast = addedBytes >= elapsedMs * BUSY_BYTES_PER_MS;
      if (isFast && growth.wasFast) growth.busyUntilMs = nowMs + BUSY_MS;
      Object.assign(growth, { sizeBytes, sampledMs: nowMs, wasFast: isFast });
    }
    return nowMs < growth.busyUntilMs;
  }

  #assign(busy: readonly FollowedFile[]): void {
    const { worker, latest } = this.#thread ??= this.#start(), previous = this.#assigned;
    this.#assigned = new Map(busy.map((file) => [file, previous.get(file) ?? share(file)]));
    for (const file of previous.keys()) if (!this.#assigned.has(file)) file.sharedEnd = undefined;
    const revision = Atomics.add(latest, 0, 1) + 1;
    worker.postMessage(
      { files: [...this.#assigned.values()], revision, latest } satisfies Assignment,
    );
    Atomics.notify(latest, 0);
  }

  #start(): { worker: Worker; latest: Int32Array } {
    const latest = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
    const worker = new Worker(new URL("./_busy_files_worker.ts", import.meta.url), {
      type: "module",
    });
    worker.onerror = (event) => {
      event.preventDefault();
      this.#giveUp();
    };
    return { worker, latest };
  }

  #giveUp(): void {
    this.#isAvailable = false;
    this.#thread?.worker.terminate();
    this.#thread = undefined;
  }
}

function share(file: FollowedFile): BusyFile {
  const { id, place, head } = file.position, { memory } = file.sharedEnd = new SharedEnd();
  const bytes = new Uint8Array(Buffer.from(head, "latin1"));
  return { id, place, folder: dirname(place), head: bytes, memory };
}
