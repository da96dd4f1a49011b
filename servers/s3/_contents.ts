/** The life of the bytes of parts: written as drafts, adopted by a record, read, and removed. */
import { concat } from "@std/bytes";
import { Buffer } from "node:buffer";
import { createHash, type Hash } from "node:crypto";
import { invariant } from "../../_internal/invariant.ts";
import { type Log, logEntry } from "../../_internal/log.ts";
import { microtask } from "../../_internal/time.ts";
import type { Database } from "../../kv/database.ts";
import type { Operation } from "../../kv/internal.ts";
import { CorruptionError } from "../../kv/mod.ts";
import { type BlobReader, type Blobs, type BlobWriter, readerOf } from "./_blobs.ts";
import { KEYS, type Part, put, randomId, read, remove, UNUSED } from "./_records.ts";

/** A chunk of an upload is copied if the buffer that it is in is so many times larger. */
const MAX_PINNED_FACTOR = 16;
/** The most bytes of one read. */
export const READ_BYTES = 256 * 1024;
/** So many bytes count as one unit of work between turns of the event loop. */
export const WORK_BYTES = 256;

/** The bytes of a part on their way in. Its disposal drops them unless a record has adopted them. */
export class Draft implements Disposable {
  readonly id: string = randomId();
  sizeBytes = 0;
  isAdopted = false;
  readonly #contents: Contents;
  /** The bytes so far, until there are enough for a blob. */
  #chunks: Uint8Array[] | undefined = [];
  #blob: BlobWriter | undefined;

  constructor(contents: Contents) {
    this.#contents = contents;
  }

  get isInline(): boolean {
    return this.#chunks !== undefined;
  }

  /** Adds bytes, which belong to the draft from then on. */
  async write(bytes: Uint8Array): Promise<void> {
    this.sizeBytes += bytes.length;
    if (this.#chunks === undefined) return this.#blob!.append(bytes);

    // A few bytes must not keep the whole piece that they came in.
    const isSliver = bytes.length * MAX_PINNED_FACTOR < bytes.buffer.byteLength;
    this.#chunks.push(isSliver ? new Uint8Array(bytes) : bytes);
    if (this.sizeBytes >= this.#contents.blobs.minBytes) await this.#moveToBlob();
  }

  async #moveToBlob(): Promise<void> {
    const chunks = this.#chunks!;
    this.#chunks = undefined;
    this.#blob = await this.#contents.createBlob(this.id);
    for (const chunk of chunks) this.#blob.append(chunk);
  }

  /** Makes the bytes durable, unless they will be so together with their record. */
  async finish(): Promise<void> {
    if (this.isInline && this.sizeBytes >= this.#contents.blobs.minBytes) await this.#moveToBlob();
    await this.#blob?.syncLater();
  }

  /** Returns the write that goes with the record which adopts the draft. */
  adoption(): Operation {
    const chunks = this.#chunks;
    if (chunks === undefined) return put(KEYS.file(this.id), this.sizeBytes);

    const value = chunks.length === 1 ? chunks[0]! : concat(chunks);
    return { type: "put", key: Buffer.from(KEYS.inline(this.id)), value };
  }

  [Symbol.dispose](): void {
    this.#blob?.close();
    if (!this.isAdopted && !this.isInline) this.#contents.discard(this.id);
  }
}

/** A range of an object. Its bytes stay until it is read to the end or cancelled. */
export interface RangeReader {
  /** Returns the next bytes, or `null` at the end. With `mayLend`, the next call overwrites them. */
  read(mayLend?: boolean): Uint8Array | null;
  cancel(): void;
}

/** The share of one part in a range. */
interface Stretch {
  readonly id: string;
  readonly inline: Uint8Array | undefined;
  position: number;
  readonly end: number;
  /** The stored digest, if the stretch is a whole file. The database has checksums of its own. */
  readonly md5: string | undefined;
}

export class Contents {
  readonly blobs: Blobs;
  readonly #db: Database;
  readonly #log: Log | undefined;
  /** The number of readers of each blob that has any. */
  readonly #readers = new Map<string, number>();
  /** Blobs that have lost their record, and wait for readers or a backup. */
  readonly #doomed = new Set<string>();
  /** Blobs that are gone, and still have their entries. */
  readonly #removed: string[] = [];
  #backups = 0;
  #isClosed = false;

  constructor(db: Database, blobs: Blobs, log: Log | undefined) {
    this.#db = db;
    this.blobs = blobs;
    this.#log = log;
  }

  /** Enters the blob first, so that the next start removes it after a crash or a power cut. */
  async createBlob(id: string): Promise<BlobWriter> {
    const { failure } = this.#db;
    if (failure !== undefined) throw failure;

    await this.#db.write([put(KEYS.file(id), UNUSED)], { sync: true });
    return this.blobs.create(id);
  }

  /**
   * Durably writes records, together with the draft that they adopt and without the parts that they
   * give up. The change is visible when the call returns.
   */
  async commit(records: Operation[], dropped: readonly Part[] = [], draft?: Draft): Promise<void> {
    const releases = dropped.map(({ id, isInline }) =>
      isInline ? remove(KEYS.inline(id)) : put(KEYS.file(id), UNUSED)
    );
    const adoptions = draft === undefined ? [] : [draft.adoption()];
    await this.#db.write([...records, ...adoptions, ...releases], { sync: true });

    if (draft !== undefined) draft.isAdopted = true;
    for (const { id, isInline } of dropped) if (!isInline) this.discard(id);
  }

  /** Removes a blob that no record needs, as soon as nobody reads it. A failure leaves it to the next start. */
  discard(id: string): void {
    if (this.#isClosed) return;
    if (this.#backups > 0 || this.#readers.has(id)) return void this.#doomed.add(id);
    this.#doomed.delete(id);

    try {
      // After a failed sync, only the next start can tell whether a record has adopted it.
      if (this.#db.failure !== undefined || read(this.#db, KEYS.file(id)) !== UNUSED) return;
      this.blobs.remove(id);
      if (this.#removed.push(id) === 1) microtask(() => this.#forgetRemoved().catch(this.#report));
    } catch (error) {
      this.#report(error);
    }
  }

  /** The entries go only after the sync, or a power cut could bring a file back for good. */
  async #forgetRemoved(): Promise<void> {
    const ids = this.#removed.splice(0);
    if (this.#isClosed) return;
    this.blobs.sync();
    await this.#db.write(ids.map((id) => remove(KEYS.file(id))));
  }

  readonly #report = (error: unknown): void => {
    this.#log?.(logEntry("warn", "cannot remove the file of a deleted object", { error }));
  };

  /** Keeps all blobs until it is disposed of. */
  keepAll(): Disposable {
    this.#backups++;
    return {
      [Symbol.dispose]: () => {
        this.#backups--;
        for (const id of [...this.#doomed]) this.discard(id);
      },
    };
  }

  #stretchesOf(parts: readonly Part[], start: number, end: number): Stretch[] {
    const stretches: Stretch[] = [];
    let offset = 0;
    for (const { id, sizeBytes, isInline, md5 } of parts) {
      const position = Math.max(start - offset, 0);
      const partEnd = Math.min(end - offset, sizeBytes);
      offset += sizeBytes;
      if (position >= partEnd) continue;

      const inline = isInline ? this.#db.getSync(Buffer.from(KEYS.inline(id))) : undefined;
      invariant(!isInline || inline !== undefined, "a small part is stored with its record");
      const isChecked = this.blobs.isExposed && !isInline && partEnd - position === sizeBytes;
      stretches.push({ id, inline, position, end: partEnd, md5: isChecked ? md5 : undefined });
    }
    return stretches;
  }

  #countReader(id: string, change: 1 | -1): void {
    const count = (this.#readers.get(id) ?? 0) + change;
    if (count > 0) return void this.#readers.set(id, count);

    this.#readers.delete(id);
    if (this.#doomed.has(id)) this.discard(id);
  }

  /** Opens the bytes from `start` up to `end`. Call it in the same tick in which the record was read. */
  open(parts: readonly Part[], start: number, end: number): RangeReader {
    const stretches = this.#stretchesOf(parts, start, end).reverse();
    for (const { id } of stretches) this.#countReader(id, 1);
    let file: BlobReader | undefined;
    let lent: Uint8Array | undefined;
    let hash: Hash | undefined;

    const endStretch = (): void => {
      file?.close();
      file = undefined;
      hash = undefined;
      this.#countReader(stretches.pop()!.id, -1);
    };
    const read = (mayLend = false): Uint8Array | null => {
      const stretch = stretches.at(-1);
      if (stretch === undefined) return null;

      const length = Math.min(stretch.end - stretch.position, READ_BYTES);
      const bytes = mayLend
        ? (lent ??= Buffer.allocUnsafeSlow(READ_BYTES)).subarray(0, length)
        : Buffer.allocUnsafe(length);
      file ??= stretch.inline ? readerOf(stretch.inline) : this.blobs.open(stretch.id);
      if (file.read(bytes, stretch.position) < length) {
        throw new CorruptionError(stretch.id, stretch.position, "the file is cut short");
      }

      stretch.position += length;
      if (stretch.md5 !== undefined) (hash ??= createHash("md5")).update(bytes);
      if (stretch.position < stretch.end) return bytes;

      // The last bytes are held back, so that no client takes a damaged object for a complete one.
      if (hash?.digest("hex") !== stretch.md5) {
        throw new CorruptionError(stretch.id, 0, "the file has changed");
      }
      endStretch();
      return bytes;
    };
    const cancel = (): void => {
      while (stretches.length > 0) endStretch();
    };
    return { read, cancel };
  }

  /** Leaves the blobs that are still being read to the next start. */
  close(): void {
    this.#isClosed = true;
  }
}
