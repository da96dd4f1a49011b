/** Runs merges between other work, and puts their results in place. */
import { turnIfDue } from "../../../_internal/event_loop.ts";
import type { StorageFile } from "../../../_internal/disk/file_system.ts";
import { END, nextBit } from "./bits.ts";
import { LiveSegment } from "./live_segment.ts";
import { type MergeInput, mergeSegments, pickMerge } from "./merge.ts";
import { MemoryFile, PagedReader, PagedWriter } from "./paged_file.ts";
import { Segment } from "./segment.ts";
import type { Folder } from "./folder.ts";
import type { Cache } from "./cache.ts";

/** One large merge must not hold up the small ones. */
const MAX_RUNNING = 3;
/** Writers wait for merges beyond this number of segments. */
const MAX_SEGMENTS = 48;
/** Smaller results stay in memory until the next manifest. */
const MIN_FILE_BYTES = 2 ** 20;
/** Smaller merges do not pause. During one pause a busy writer can add dozens of small segments. */
const AT_ONCE_BYTES = 2 ** 19;
/** The work that makes {@linkcode turnIfDue} look at the clock. */
const STEP_UNITS = 64;

/** The part of the store that merges need. */
export interface MergeHost {
  readonly options: { readonly folder: Folder | undefined; report(error: unknown): void };
  readonly cache: Cache;
  segments: LiveSegment[];
  changes: number;
  newName(extension: "seg"): string;
  checkpoint(): void;
}

export class Merger {
  /** The files that are being written. */
  readonly outputs: Set<string> = new Set();
  completed = 0;
  readonly #host: MergeHost;
  readonly #busy = new Set<Segment>();
  readonly #running = new Set<Promise<void>>();
  /** After a failure, the next try waits for this many calls, so that a full disk is not filled again and again. */
  #pauses = 0;
  #isStopped = false;

  constructor(host: MergeHost) {
    this.#host = host;
  }

  /** Starts the merges that are due. Small ones end before it returns. */
  start(): void {
    if (this.#pauses > 0) return void this.#pauses--;
    while (!this.#isStopped && this.#running.size < MAX_RUNNING) {
      const run = pickMerge(this.#host.segments, this.#busy);
      if (run === undefined) return;
      this.#track(run).then(() => this.start(), (error) => {
        this.#pauses = 8;
        this.#host.options.report(error);
      });
    }
  }

  /** A promise to wait for if merges have fallen behind. */
  backlog(): Promise<unknown> | undefined {
    if (this.#host.segments.length <= MAX_SEGMENTS || this.#running.size === 0) return undefined;
    return Promise.race(this.#running).catch(() => {});
  }

  /** Merges until at most `count` segments are left, none of them with deletes. */
  async force(count: number): Promise<void> {
    for (let rounds = count + 1; rounds > 0 && !this.#isStopped; rounds--) {
      while (this.#running.size > 0) await Promise.allSettled(this.#running);
      const { segments } = this.#host;
      const holed = segments.find(({ deleted }) => deleted !== undefined);
      const run = segments.length > count ? segments.slice(count - 1) : holed && [holed];
      if (run === undefined) return;
      await this.#track(run);
    }
  }

  /** Abandons the running merges. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.allSettled(this.#running);
  }

  #track(run: readonly LiveSegment[]): Promise<void> {
    const running = this.#merge(run).finally(() => this.#running.delete(running));
    this.#running.add(running);
    return running;
  }

  async #merge(run: readonly LiveSegment[]): Promise<void> {
    const { options: { folder }, cache } = this.#host;
    const name = this.#host.newName("seg");
    const sizeBytes = run.reduce((sum, { segment }) => sum + segment.file.sizeBytes, 0);
    const memory = folder && sizeBytes >= MIN_FILE_BYTES ? undefined : new MemoryFile();
    let file: StorageFile | undefined;
    for (const live of run) {
      live.isFrozen = true;
      live.segment.retain();
      this.#busy.add(live.segment);
    }
    this.outputs.add(name);
    try {
      const steps = mergeSegments(run, new PagedWriter(memory ?? (file = folder!.create(name))));
      let step = steps.next();
      for (; !step.done; step = steps.next()) {
        const turn = sizeBytes > AT_ONCE_BYTES && turnIfDue(STEP_UNITS);
        if (turn) await turn;
        if (this.#isStopped) return;
      }
      if (file) await file.syncLater();
      const source = memory ?? folder!.open(name);
      const merged = new Segment(new PagedReader(name, source, cache, folder?.path));
      this.#replace(run, step.value, merged);
      this.outputs.delete(name);
      if (file) this.#host.checkpoint();
    } finally {
      file?.close();
      if (this.outputs.delete(name) && file) folder!.remove(name);
      for (const { segment } of run) {
        this.#busy.delete(segment);
        segment.release();
      }
    }
  }

  /** Carries over the deletes that came during the merge. An input that lost all its documents may be gone. */
  #replace(run: readonly LiveSegment[], inputs: readonly MergeInput[], segment: Segment): void {
    const { segments } = this.#host;
    const merged = new LiveSegment(segment);
    for (const [index, { segment: old, numbers }] of inputs.entries()) {
      const now = segments.find((live) => live.segment === old);
      if (now === run[index]) continue;
      const roots = old.level("");
      for (let doc = nextBit(roots, 0); doc !== END; doc = nextBit(roots, doc + 1)) {
        if (numbers[doc]! >= 0 && !now?.isLive(doc)) merged.delete(numbers[doc]!);
      }
    }
    const isInput = (live: LiveSegment): boolean => run.some((one) => one.segment === live.segment);
    const first = segments.findIndex(isInput);
    const replaced = segments.filter(isInput);
    if (first < 0) segment.release();
    else segments.splice(first, replaced.length, merged);
    for (const old of replaced) old.segment.release();
    this.#host.changes++;
    this.completed++;
  }
}
