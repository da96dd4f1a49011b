/** Writes images of the databases: at once, or in steps beside the running server. */
import { basename, dirname } from "@std/path";
import { turn } from "../../../_internal/event_loop.ts";
import { sleep, systemClock } from "../../../_internal/time.ts";
import { type Files, writeAll } from "./files.ts";
import { Snapshot, type SnapshotHost } from "./snapshot.ts";
import type { Config } from "../_config.ts";
import type { SnapshotObserver } from "../_db.ts";
import type { Suspension } from "../_suspension.ts";

/** Time a snapshot takes from the server at once, and how often. */
const STEP_MS = 1;
const STEP_PAUSE_MS = 1;
/** How often a snapshot that `rdb-key-save-delay` holds back looks at the clock. */
const DELAY_CHECK_MS = 10;
/** The end of the names of files that are being written. */
const TEMPORARY = /\.temp-[0-9]+-[0-9]+$/;

/** The receiver of a snapshot that is written in steps. */
export interface ImageTarget {
  /** Takes the next bytes; the walk goes on when the promise resolves. */
  write(bytes: Uint8Array): Promise<void>;
  /** Called in the moment that the image stands for. */
  onStart?(): void;
  /** Whether the image is no longer wanted. */
  dropped(): boolean;
}

/** The parts of the engine that writing an image needs. */
export interface ImageHost extends SnapshotHost {
  readonly config: Config;
  snapshot: SnapshotObserver | null;
  readonly suspension: Pick<Suspension, "isActive">;
}

/** Writes RDB files; a file appears under its name only when it is whole and durable. */
export class ImageWriter {
  #count = 0;

  /**
   * @param engine The server's state.
   * @param files The file system.
   */
  constructor(readonly engine: ImageHost, readonly files: Files) {}

  /** Images that were begun. */
  get count(): number {
    return this.#count;
  }

  /** Returns a new name beside a file, which {@linkcode ImageWriter.removeLeftovers} knows. */
  temporary(path: string): string {
    return `${path}.temp-${Deno.pid}-${this.#count++}`;
  }

  #finish(temporary: string, path: string): void {
    this.files.replace(temporary, path);
    this.files.syncFolder(dirname(path));
  }

  /** Writes an image at once. */
  writeNow(path: string, aofBase: boolean): void {
    const { files } = this;
    const temporary = this.temporary(path);
    try {
      const fd = files.open(temporary, "empty");
      try {
        const snapshot = new Snapshot(this.engine, (bytes) => writeAll(files, fd, bytes), aofBase);
        while (!snapshot.step(1000));
        snapshot.end();
        files.sync(fd);
      } finally {
        files.close(fd);
      }
      this.#finish(temporary, path);
    } catch (error) {
      files.remove(temporary);
      throw error;
    }
  }

  /** Writes an image in steps; false when it was dropped meanwhile. */
  async stream(aofBase: boolean, target: ImageTarget): Promise<boolean> {
    const { engine } = this;
    // No image shows half of a script.
    while (engine.suspension.isActive) await turn();
    const waiting: Uint8Array[] = [];
    const snapshot = new Snapshot(engine, (bytes) => waiting.push(bytes), aofBase);
    engine.snapshot = snapshot;
    try {
      target.onStart?.();
      const startMs = systemClock.monotonic();
      const isAhead = (): boolean =>
        systemClock.monotonic() - startMs <
          snapshot.keyCount * engine.config.number("rdb-key-save-delay") / 1000;
      for (;;) {
        if (target.dropped()) return false;
        const isComplete = snapshot.step(STEP_MS);
        while (isAhead()) {
          await sleep(DELAY_CHECK_MS);
          if (target.dropped()) return false;
        }
        if (isComplete) {
          engine.snapshot = null;
          snapshot.end();
        }
        for (const bytes of waiting.splice(0)) await target.write(bytes);
        if (isComplete) return true;
        await sleep(STEP_PAUSE_MS);
      }
    } finally {
      engine.snapshot = null;
    }
  }

  /**
   * Writes a file in steps; false when it was dropped meanwhile.
   *
   * @param onStart Called in the moment that the image stands for.
   * @param dropped Whether the image is no longer wanted.
   */
  async write(
    path: string,
    aofBase: boolean,
    onStart: () => void,
    dropped: () => boolean,
  ): Promise<boolean> {
    const { files } = this;
    const temporary = this.temporary(path);
    let isWhole = false;
    try {
      const fd = files.open(temporary, "empty");
      try {
        const write = async (bytes: Uint8Array): Promise<void> => {
          for (let at = 0; at < bytes.length;) at += await files.writeSoon(fd, bytes.subarray(at));
        };
        if (!await this.stream(aofBase, { write, onStart, dropped })) return false;
        await files.syncSoon(fd);
      } finally {
        files.close(fd);
      }
      if (dropped()) return false;
      this.#finish(temporary, path);
      return isWhole = true;
    } finally {
      if (!isWhole) files.remove(temporary);
    }
  }

  /** Removes what a process that was killed left of images of this name. */
  removeLeftovers(path: string): void {
    const folder = dirname(path);
    const name = basename(path);
    for (const entry of Deno.readDirSync(folder)) {
      if (!entry.isFile || !entry.name.startsWith(`${name}.`)) continue;
      if (TEMPORARY.test(entry.name)) this.files.remove(`${folder}/${entry.name}`);
    }
  }
}
