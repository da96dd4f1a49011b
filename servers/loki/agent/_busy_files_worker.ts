/** The thread of `BusyFiles`: notices a rotation by the folder's time, and then keeps each file's end. */
import { systemClock } from "../../../_internal/time.ts";
import type { Assignment, BusyFile } from "./_busy_files.ts";
import { END_BYTES, SharedEnd } from "./_shared_end.ts";

/** The pause between looks at the folders, and that between reads during a rotation. */
const CALM_PAUSE_MS = 2, ALERT_PAUSE_MS = 0.005;
/** Long enough for a listing of the main thread to find a copy that takes longer. */
const ALERT_MS = 300;
/** A folder may change all the time. Beyond a reserve, its alerts get only a share of the time. */
const RESERVE_MS = 60_000, ALERT_SHARE = 0.05;

const scratch = new Uint8Array(END_BYTES);
let reserveMs = RESERVE_MS, refilledMs = systemClock.monotonic();

function mayAlert(nowMs: number): boolean {
  reserveMs = Math.min(RESERVE_MS, reserveMs + (nowMs - refilledMs) * ALERT_SHARE);
  refilledMs = nowMs;
  if (reserveMs < ALERT_MS) return false;
  reserveMs -= ALERT_MS;
  return true;
}

class Keeper {
  readonly #settings: BusyFile;
  readonly #end: SharedEnd;
  readonly #head: Uint8Array;
  #file: Deno.FsFile | undefined;
  #folderMs: number | undefined;
  #alertUntilMs = -Infinity;
  #isOver = false;

  constructor(settings: BusyFile) {
    this.#settings = settings;
    this.#end = new SharedEnd(settings.memory);
    this.#head = new Uint8Array(settings.head.length);
  }

  /** Returns whether a rotation may be under way. */
  look(nowMs: number): boolean {
    if (this.#isOver) return false;
    try {
      this.#file ??= Deno.openSync(this.#settings.place);
      if (!this.#end.isRotating && !this.#isAlert(nowMs)) return false;
      if (this.#keep(this.#file)) return true;
    } catch {
      // The main thread reports it.
    }
    this.close();
    return false;
  }

  close(): void {
    if (!this.#isOver) this.#file?.close();
    this.#isOver = true;
  }

  #isAlert(nowMs: number): boolean {
    if (nowMs < this.#alertUntilMs) return true;
    const last = this.#folderMs;
    this.#folderMs = Deno.statSync(this.#settings.folder).mtime?.getTime();
    if (last === undefined || last === this.#folderMs || !mayAlert(nowMs)) return false;
    this.#alertUntilMs = nowMs + ALERT_MS;
    return true;
  }

  /** Returns false once the file has been truncated. */
  #keep(file: Deno.FsFile): boolean {
    const { end } = this.#end, sizeBytes = file.seekSync(0, Deno.SeekMode.End);
    if (sizeBytes <= end) return sizeBytes === end;
    const start = file.seekSync(Math.max(end, sizeBytes - END_BYTES), Deno.SeekMode.Start);
    const count = file.readSync(scratch) ?? 0, head = this.#head;
    file.seekSync(0, Deno.SeekMode.Start);
    // A truncation during the read above shows here.
    const isSame = file.readSync(head) === head.length &&
      head.every((byte, i) => byte === this.#settings.head[i]);
    if (isSame) this.#end.write(start, scratch.subarray(0, count));
    return isSame;
  }
}

const thread = self as unknown as Pick<Worker, "onmessage">;
let keepers = new Map<number, Keeper>();

thread.onmessage = ({ data: { files, revision, latest } }: MessageEvent<Assignment>) => {
  const previous = keepers;
  keepers = new Map(files.map((file) => [file.id, previous.get(file.id) ?? new Keeper(file)]));
  for (const [id, keeper] of previous) if (!keepers.has(id)) keeper.close();
  for (let pauseMs = 0; Atomics.wait(latest, 0, revision, pauseMs) === "timed-out";) {
    const nowMs = systemClock.monotonic();
    pauseMs = CALM_PAUSE_MS;
    for (const keeper of keepers.values()) if (keeper.look(nowMs)) pauseMs = ALERT_PAUSE_MS;
  }
};
