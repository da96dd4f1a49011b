/**
 * Saves the lines that `copytruncate` destroys: those written after its copy and before its truncation.
 *
 * While a rotation is under way, the guard reads the end of the live file after each write, however
 * far behind the reader is. A rotation shows by a fresh copy, or, sooner than any poll would see it,
 * by the renaming of the previous copy. Watching the live file all the time would cost 13 % of a core
 * at a thousand writes a second. Files that keep this thread too busy for that also have `BusyFiles`.
 *
 * Without `BusyFiles`, a quick rotation that renames nothing is missed: the first rotation, and
 * each one with `dateext`. A write within about 0.1 ms of the truncation is lost either way.
 */
import * as fs from "node:fs";
import type { Clock, Timer } from "../../../_internal/time.ts";
import { BusyFiles } from "./_busy_files.ts";
import type { FollowedFile } from "./_followed_file.ts";

/** For file systems without events. */
const INTERVAL_MS = 5;
/** Longer than the time between two listings, each of which extends it while the copy is fresh. */
const GUARD_MS = 3000;
const MAX_WATCHERS = 64;

type Watcher = fs.FSWatcher | undefined;

/** The system may refuse a watcher; the timer and the listings then do what they can. */
function watch(path: string, onChange: () => void): Watcher {
  try {
    return fs.watch(path, { persistent: false }, onChange).on("error", () => {});
  } catch {
    return undefined;
  }
}

export class TruncationGuard {
  readonly #clock: Clock;
  /** By the path of the live file, which keeps its watcher from one generation to the next. */
  readonly #guards = new Map<string, { untilMs: number; watcher: Watcher; timer: Timer }>();
  /** By the inode of the newest copy of each log. */
  readonly #copies = new Map<string, Watcher>();
  readonly #busy = new BusyFiles();
  #live = new Map<string, FollowedFile>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Guards a live file that may be truncated at any moment. */
  guard(file: FollowedFile): void {
    const { path, place } = file.position, untilMs = this.#clock.monotonic() + GUARD_MS;
    const look = () => this.#look(path);
    this.#live.set(path, file);
    file.keepEnd();
    const { watcher, timer } = this.#guards.get(path) ??
      { watcher: watch(place, look), timer: this.#clock.every(INTERVAL_MS, look) };
    this.#guards.set(path, { untilMs, watcher, timer });
  }

  /** Takes up a listing, and watches the newest copy of each log that has been truncated before. */
  update(files: Iterable<FollowedFile>): void {
    const newest = new Map<string, FollowedFile>();
    this.#live = new Map();
    for (const file of files) {
      const { path, wasReplaced } = file.position;
      if (file.found?.isRotated === false) this.#live.set(path, file);
      else if (file.found && wasReplaced) newest.set(path, file);
    }
    const wanted = [...newest.values()].slice(-MAX_WATCHERS).map(({ position }) => position);
    // Deno knows watchers by their paths, so the old one must go before its path gets a new one.
    for (const [inode, watcher] of this.#copies) {
      if (wanted.some((position) => position.inode === inode)) continue;
      watcher?.close();
      this.#copies.delete(inode);
    }
    for (const { inode, place, path } of wanted) {
      if (this.#copies.has(inode)) continue;
      const onChange = () => this.#live.has(path) && this.guard(this.#live.get(path)!);
      this.#copies.set(inode, watch(place, onChange));
    }
  }

  /** Takes up the sizes that a poll has found. */
  sample(): void {
    this.#busy.update(this.#live, this.#clock.monotonic());
  }

  close(): void {
    this.#busy.close();
    this.update([]);
    for (const path of this.#guards.keys()) this.#end(path);
  }

  #look(path: string): void {
    const untilMs = this.#guards.get(path)?.untilMs ?? 0;
    if (this.#clock.monotonic() < untilMs) this.#live.get(path)?.keepEnd();
    else this.#end(path);
  }

  #end(path: string): void {
    const guard = this.#guards.get(path);
    guard?.watcher?.close();
    guard?.timer.cancel();
    this.#guards.delete(path);
    this.#live.get(path)?.dropEnd();
  }
}
