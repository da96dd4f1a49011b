/** Streams of what was committed. */
import { type Bounds, boundsOf } from "./reads/range.ts";
import type { Watcher } from "./engine/watchers.ts";
import { ChangesGoneError, LimitError } from "./errors.ts";
import type { KeyRange } from "./iterator.ts";
import type { CommittedBatch, CommittedOperation } from "./operation.ts";

/**
 * Options of `Database.changes()`.
 *
 * @category Scans and changes
 */
export interface ChangesOptions {
  /**
   * Yields the batches after this sequence number.
   *
   * @default {the current one, so only new batches}
   */
  readonly since?: number;
  /** Ends the stream with the signal's reason. @default {none} */
  readonly signal?: AbortSignal;
}

/**
 * Options of `Database.watch()`.
 *
 * @category Scans and changes
 */
export interface WatchOptions extends KeyRange {
  /** Ends the stream with the signal's reason. @default {none} */
  readonly signal?: AbortSignal;
}

/**
 * One operation on a watched key.
 *
 * @category Scans and changes
 */
export type WatchEvent = CommittedOperation & {
  /** The sequence number of this operation. */
  readonly sequence: number;
};

/** The part of a database that a stream of changes needs. */
export interface ChangeSource {
  /** The sequence number of the last visible write. */
  readonly sequence: number;
  /** Calls the listener with each batch as it becomes visible. */
  onCommit(listener: (batch: CommittedBatch) => void): Disposable;
  /** Calls the watcher with each operation on a key of the range as it becomes visible. */
  onOperation(range: Bounds, watcher: Watcher): Disposable;
  /** Calls the listener once the database is closed. */
  onClose(listener: () => void): Disposable;
  /** Calls the listener with the last batch's sequence number that is left by a failed write. */
  onUndo(listener: (sequence: number) => void): Disposable;
  /** The batches of the log files behind `since`, in order. Throws `ChangesGoneError`. */
  readLogs(since: number): Iterable<CommittedBatch>;
}

const QUEUE_BYTES = 4 * 2 ** 20;
const WATCH_BYTES = 16 * 2 ** 20;
const OPERATION_OVERHEAD = 64;

function sizeOf(batch: CommittedBatch): number {
  let size = OPERATION_OVERHEAD;
  for (const operation of batch.operations) {
    size += OPERATION_OVERHEAD + operation.key.length;
    if (operation.type === "put") size += operation.value.length;
  }
  return size;
}

/** A promise that can be woken again and again. */
class Signal {
  #wake: (() => void) | undefined;
  notify(): void {
    this.#wake?.();
  }
  async wait(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#wake = resolve;
    await promise;
    this.#wake = undefined;
  }
}

/** Calls `end` when the source closes or the signal aborts. Returns what ends all the listening. */
function endWith(
  source: ChangeSource,
  signal: AbortSignal | undefined,
  listeners: Disposable[],
  end: () => void,
): () => void {
  const closes = source.onClose(end);
  signal?.addEventListener("abort", end);
  return () => {
    for (const listener of [...listeners, closes]) listener[Symbol.dispose]();
    signal?.removeEventListener("abort", end);
    end();
  };
}

/** Runs a generator whose clean-up also happens when it is ended before its first step. */
function stream<T>(
  steps: AsyncGenerator<T, undefined>,
  cleanUp: () => void,
): AsyncIterableIterator<T> & AsyncDisposable {
  const result: AsyncIterableIterator<T> & AsyncDisposable = {
    next: () => steps.next(),
    return: () => {
      cleanUp();
      return steps.return(undefined);
    },
    [Symbol.asyncIterator]: () => result,
    [Symbol.asyncDispose]: async () => {
      await result.return!();
    },
  };
  return result;
}

/**
 * Committed batches in order: first from the logs, then as they come. A reader that falls behind
 * by more than 4 MiB goes back to the logs, so it costs bounded memory.
 */
export function changesOf(
  source: ChangeSource,
  options: ChangesOptions,
): AsyncIterableIterator<CommittedBatch> & AsyncDisposable {
  const { signal } = options;
  const wake = new Signal();
  let position = options.since ?? source.sequence;
  let live = position >= source.sequence;
  let queue: CommittedBatch[] = [];
  let queued = 0;
  let ended = false;
  const commits = source.onCommit((batch) => {
    if (!live) return;
    queued += sizeOf(batch);
    if (queued > QUEUE_BYTES) {
      live = false;
      queue = [];
      queued = 0;
    } else queue.push(batch);
    wake.notify();
  });
  const lastOf = (batch: CommittedBatch) =>
    batch.sequence + Math.max(1, batch.operations.length) - 1;
  let undone = false;
  const undos = source.onUndo((left) => {
    undone ||= position > left;
    queue = queue.filter((batch) => batch.sequence <= left);
    wake.notify();
  });
  const cleanUp = endWith(source, signal, [commits, undos], () => {
    ended = true;
    wake.notify();
  });
  async function* steps(): AsyncGenerator<CommittedBatch, undefined> {
    try {
      for (;;) {
        signal?.throwIfAborted();
        if (undone) throw new ChangesGoneError(position, source.sequence);
        if (ended) return;
        if (!live) {
          for (const batch of source.readLogs(position)) {
            position = lastOf(batch);
            yield batch;
            signal?.throwIfAborted();
            if (ended) return;
          }
          // The logs have ended at the last visible write.
          live = true;
          continue;
        }
        const batches = queue;
        queue = [];
        queued = 0;
        for (const batch of batches) {
          position = lastOf(batch);
          yield batch;
          signal?.throwIfAborted();
        }
        if (batches.length === 0) await wake.wait();
      }
    } finally {
      cleanUp();
    }
  }
  return stream(steps(), cleanUp);
}

/**
 * Operations on the keys of a range, from the call on. A reader that falls behind by more than
 * one batch and 16 MiB gets a `LimitError`: read the range again.
 */
export function watchOf(
  source: ChangeSource,
  options: WatchOptions,
): AsyncIterableIterator<WatchEvent> & AsyncDisposable {
  const { signal } = options;
  const range = boundsOf(options);
  const copy = (bound?: Uint8Array) => bound && new Uint8Array(bound);
  const bounds = { from: copy(range.from), to: copy(range.to) };
  const wake = new Signal();
  let queue: WatchEvent[] = [];
  let queued = 0;
  let ended = false;
  let firstBatch = 0;
  const commits = source.onOperation(bounds, (operation, sequence, batch) => {
    if (queued > WATCH_BYTES) return;

    // No reader can keep up within a batch, so the first does not count.
    if (queue.length === 0) firstBatch = batch;
    if (batch !== firstBatch) {
      queued += OPERATION_OVERHEAD + operation.key.length;
      if (operation.type === "put") queued += operation.value.length;
    }
    queue.push({ ...operation, sequence });
    wake.notify();
  });
  let last = 0;
  let undone = false;
  const undos = source.onUndo((left) => {
    undone ||= last > left;
    queue = queue.filter((event) => event.sequence <= left);
    wake.notify();
  });
  const cleanUp = endWith(source, signal, [commits, undos], () => {
    ended = true;
    wake.notify();
  });
  async function* steps(): AsyncGenerator<WatchEvent, undefined> {
    try {
      for (;;) {
        signal?.throwIfAborted();
        if (undone) throw new ChangesGoneError(last, source.sequence);
        const overrun = queued;
        const events = queue;
        queue = [];
        queued = 0;
        for (const event of events) {
          last = event.sequence;
          yield event;
          signal?.throwIfAborted();
        }
        if (overrun > WATCH_BYTES) throw new LimitError("queue of a watch", WATCH_BYTES, overrun);
        if (ended) return;
        if (events.length === 0) await wake.wait();
      }
    } finally {
      cleanUp();
    }
  }
  return stream(steps(), cleanUp);
}
