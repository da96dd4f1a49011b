/** A state of the database that reads can go back to. */

/**
 * A state of the database that reads can go back to until it is disposed.
 *
 * @example
 * ```ts
 * import { Database, MemoryFileSystem, Snapshot } from "@groundwork/std/kv";
 * import { assertEquals } from "@std/assert";
 *
 * await using db = await Database.open("/db", { fileSystem: new MemoryFileSystem() });
 * const key = Uint8Array.of(1);
 * await db.put(key, Uint8Array.of(10));
 *
 * using snapshot: Snapshot = db.snapshot();
 * await db.put(key, Uint8Array.of(20));
 * assertEquals(await db.get(key, { snapshot }), Uint8Array.of(10));
 * ```
 *
 * @category Scans and changes
 */
export class Snapshot implements Disposable {
  /** The sequence number of the last write that it sees. */
  readonly sequence: number;
  /** When it was taken, in milliseconds since the epoch: what had expired by then is not seen. */
  readonly time: number;
  #release: ((snapshot: Snapshot) => void) | undefined;

  /** Made by `Database.snapshot()`. */
  constructor(sequence: number, time: number, release: (snapshot: Snapshot) => void) {
    this.sequence = sequence;
    this.time = time;
    this.#release = release;
  }

  /** Whether it was disposed; reads with it then throw `DatabaseClosedError`. */
  get disposed(): boolean {
    return this.#release === undefined;
  }

  /** Lets compaction drop what only this snapshot sees. A second call does nothing. */
  [Symbol.dispose](): void {
    const release = this.#release;
    this.#release = undefined;
    release?.(this);
  }
}
