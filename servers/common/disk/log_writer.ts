import type { StorageFile } from "../../../_internal/disk/file_system.ts";

/** A point in a log's life: the number of changes so far, and the size of the file then. */
interface Point {
  readonly changes: number;
  readonly sizeBytes: number;
}

/**
 * The end of a write-ahead log of any format.
 *
 * - A failed append, as on a full disk, leaves nothing, and the log goes on.
 * - Callers that wait at the same time share one fsync.
 * - After a failed fsync every append and sync throws its error, since a later fsync would not report
 *   the lost pages again. Only {@linkcode LogWriter.rollBack} ends that, by giving them up.
 */
export class LogWriter implements StorageFile {
  readonly #onSync: (() => () => void) | undefined;
  #file: StorageFile | undefined;
  #sizeBytes = 0;
  #changes = 0;
  /** Set while the file may have bytes after `#sizeBytes`. */
  #isTorn = false;
  #durable: Point = { changes: 0, sizeBytes: 0 };
  /** What is durable if the running fsync succeeds. */
  #covered: Point = this.#durable;
  #syncing: Promise<void> | undefined;
  #failure: unknown;

  /**
   * @param onSync Is called when `syncLater()` starts an fsync, and its result if that
   * succeeds while the file is still open.
   */
  constructor(onSync?: () => () => void) {
    this.#onSync = onSync;
  }

  /** Whether it has a file. */
  get isOpen(): boolean {
    return this.#file !== undefined;
  }

  /** The error of a failed fsync. */
  get failure(): unknown {
    return this.#failure;
  }

  /** Goes on in a file of some size, which a roll-back keeps. The previous file must have been synced. */
  open(file: StorageFile, sizeBytes: number): this {
    this.close();
    this.#file = file;
    this.#sizeBytes = sizeBytes;
    this.#changes++;
    this.#durable = { ...this.#durable, sizeBytes: this.#sizeBytes };
    this.#covered = { ...this.#covered, sizeBytes: this.#sizeBytes };
    return this;
  }

  #usableFile(): StorageFile {
    if (this.#failure) throw this.#failure;
    if (!this.#file) throw new Error("Cannot use the write-ahead log: it is closed");
    return this.#file;
  }

  read(target: Uint8Array, position: number): number {
    return this.#usableFile().read(target, position);
  }

  size(): number {
    return this.#sizeBytes;
  }

  append(bytes: Uint8Array): void {
    const file = this.#usableFile();
    this.#trim();
    try {
      file.append(bytes);
    } catch (error) {
      this.truncate(this.#sizeBytes);
      throw error;
    }
    this.#sizeBytes += bytes.length;
    this.#changes++;
  }

  /** Drops unsynced bytes after a size: now if the disk allows it, and else before the next append. */
  truncate(sizeBytes: number): void {
    this.#sizeBytes = sizeBytes;
    this.#changes++;
    this.#isTorn = true;
    try {
      this.#trim();
    } catch {
      // The next append tries again.
    }
  }

  #trim(): void {
    if (this.#isTorn) this.#file!.truncate!(this.#sizeBytes);
    this.#isTorn = false;
  }

  sync(): void {
    const file = this.#usableFile();
    this.#trim();
    try {
      file.sync();
    } catch (error) {
      this.#failure = error;
      throw error;
    }
    this.#covered = { changes: this.#changes, sizeBytes: this.#sizeBytes };
    // Of two fsyncs at once, only one may hear of an error.
    if (!this.#syncing) this.#durable = this.#covered;
  }

  async syncLater(): Promise<void> {
    const wanted = this.#changes;
    while (this.#durable.changes < wanted) {
      await (this.#syncing ??= this.#syncOnce(this.#usableFile()));
    }
    if (this.#failure) throw this.#failure;
  }

  #syncOnce(file: StorageFile): Promise<void> {
    this.#covered = { changes: this.#changes, sizeBytes: this.#sizeBytes };
    const onSynced = this.#onSync?.();
    const start = async () => await file.syncLater();
    return start().then(() => {
      this.#syncing = undefined;
      this.#durable = this.#covered;
      if (file === this.#file) onSynced?.();
    }, (error) => {
      this.#syncing = undefined;
      this.#failure ??= error;
      throw error;
    });
  }

  /**
   * Drops the bytes after a size, durably; by default all that no fsync has covered. If none of those is
   * left, a failed fsync no longer matters, and the log can be used again. It must not overlap `syncLater()`
   * in a log that goes on.
   */
  rollBack(sizeBytes: number = this.#durable.sizeBytes): void {
    try {
      this.truncate(sizeBytes);
      this.#trim();
      this.#file!.sync();
    } catch (error) {
      this.#failure ??= error;
      throw error;
    }
    if (sizeBytes > this.#durable.sizeBytes) return;
    this.#durable = { ...this.#durable, sizeBytes };
    this.#failure = undefined;
  }

  close(): void {
    this.#file?.close();
    this.#file = undefined;
    this.#isTorn = false;
  }
}
