/** Moves entries between a cluster and files. */
import type { Saved } from "./_backup.ts";
import type { Coordinator } from "./_coordinator.ts";
import { isRecordKey } from "./_encodings.ts";
import { EMPTY } from "./_keys.ts";
import type { Entry, Mutation } from "./_requests.ts";
import { tooOld } from "./_snapshot.ts";
import type { Span } from "./store/contract.ts";
import { inDoubt, ShardedError } from "./store/sharded_error.ts";

/** How much has been copied. */
export interface TransferProgress {
  /** The number of entries. */
  entries: number;
  /** The size of their keys and values. */
  sizeBytes: number;
}

/** Options of backups, restores, imports and exports. */
export interface TransferOptions {
  /** Ends the work early. */
  signal?: AbortSignal | undefined;
  /** Is called after each page of entries. */
  onProgress?: ((progress: TransferProgress) => void) | undefined;
}

const HOLD_MS = 300_000;

export class Transfer {
  readonly progress: TransferProgress = { entries: 0, sizeBytes: 0 };
  readonly #coordinator: Coordinator;
  readonly #options: TransferOptions;

  constructor(coordinator: Coordinator, options: TransferOptions) {
    this.#coordinator = coordinator;
    this.#options = options;
  }

  #count(page: readonly Saved[]): void {
    const entries = page.filter(({ key }) => !isRecordKey(key));
    this.progress.entries += entries.length;
    for (const { key, value } of entries) this.progress.sizeBytes += key.length + value.length;
    // Nobody waits for an async callback, so its rejection would end the process.
    const returned: unknown = this.#options.onProgress?.({ ...this.progress });
    if (returned instanceof Promise) returned.catch(() => {});
    this.#options.signal?.throwIfAborted();
  }

  /** Yields a span as of one timestamp, which the garbage collector does not pass meanwhile. */
  async *read(span: Span): AsyncGenerator<readonly Entry[]> {
    const { regions } = this.#coordinator;
    const snapshot = await this.#coordinator.snapshot({ signal: this.#options.signal });
    const hold = (ttlMs: number) =>
      regions.holdSafePoint(`copy ${snapshot.readTs}`, snapshot.readTs, ttlMs);
    if (!await hold(HOLD_MS)) tooOld();
    // If a renewal fails and the hold ends, the next read reports it.
    const renewal = regions.clock.every(HOLD_MS / 5, () => void hold(HOLD_MS).catch(() => {}));
    try {
      for await (const entries of snapshot.pages(span)) {
        yield entries;
        this.#count(entries);
      }
    } finally {
      renewal.cancel();
      await hold(0).catch(() => {});
    }
  }

  /** Refuses a span that has keys. Records of encodings do not count, and must not outlast the transfer. */
  async #requireEmpty(span: Span): Promise<void> {
    const batches: Mutation[][] = [];
    for await (const entries of (await this.#coordinator.snapshot()).pages(span)) {
      if (!entries.every(({ key }) => isRecordKey(key))) {
        throw new ShardedError(
          "invalid_argument",
          `The target holds keys already; "overwrite" writes over them`,
        );
      }
      batches.push(
        entries.map(({ key }) => ({
          type: "delete",
          key,
          value: EMPTY,
          expiresAt: 0,
          expected: undefined,
        })),
      );
    }
    for (const deletions of batches) await this.#coordinator.write(deletions);
  }

  /** Writes pages into a span. It reads them twice, so that a damaged file changes nothing. */
  async write(
    span: Span,
    overwrite: boolean,
    open: () => AsyncIterable<readonly Saved[]>,
  ): Promise<void> {
    for await (const _ of open()) this.#options.signal?.throwIfAborted();
    if (!overwrite) await this.#requireEmpty(span);
    for await (const entries of open()) {
      await this.#coordinator.write(
        entries.map((entry) => ({ ...entry, type: "put", expected: undefined })),
      ).catch((error) => {
        const count = this.progress.entries;
        throw count === 0 ? error : inDoubt(`At least ${count} entries have been written`, error);
      });
      this.#count(entries);
    }
  }
}
