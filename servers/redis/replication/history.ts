/**
 * The replication stream as a server knows it: its ID, its offset, and its latest bytes.
 *
 * Offsets count bytes from 1, as `PSYNC` does. A promoted replica keeps the ID that it followed as its second ID,
 * so that the other replicas of the same primary can continue with it.
 */
import { randomBytes } from "node:crypto";

const NO_ID = "0".repeat(40);
/** The smallest backlog, as in Redis. */
const MIN_BYTES = 16 * 1024;

/** Returns 40 random hexadecimal digits. */
export function randomId(): string {
  return randomBytes(20).toString("hex");
}

/** The position in the stream, and the backlog. */
export class History {
  /** The replication ID. */
  id: string = randomId();
  /** The ID before the last promotion. */
  previousId: string = NO_ID;
  /** The last offset that may be asked for under the previous ID, or -1. */
  previousOffset = -1;
  /** The offset of the last byte. */
  offset = 0;
  /** Bytes in the backlog. */
  length = 0;
  /** The backlog: a ring that grows up to its limit, or null while none is kept. */
  #ring: Uint8Array | null = null;
  /** Where the next byte goes. */
  #at = 0;

  /** @param limitBytes Returns the value of `repl-backlog-size`. */
  constructor(readonly limitBytes: () => number) {}

  /** Whether a backlog is kept. */
  get isActive(): boolean {
    return this.#ring !== null;
  }

  /** The memory of the backlog, in bytes. */
  get memoryBytes(): number {
    return this.#ring?.length ?? 0;
  }

  /** Starts an empty backlog at a position of a stream. */
  begin(id: string, offset: number): void {
    this.end();
    this.id = id;
    this.offset = offset;
    this.#ring = new Uint8Array(MIN_BYTES);
  }

  /** Drops the backlog and both IDs, since changes are no longer counted. */
  end(): void {
    this.id = randomId();
    this.previousId = NO_ID;
    this.previousOffset = -1;
    this.#ring = null;
    this.length = this.#at = 0;
  }

  /** Goes on under another ID. */
  shift(id: string): void {
    this.previousId = this.id;
    this.previousOffset = this.offset + 1;
    this.id = id;
  }

  /** Adds bytes of the stream. */
  append(bytes: Uint8Array): void {
    this.fit(bytes.length);
    const ring = this.#ring!;
    const kept = bytes.length > ring.length ? bytes.subarray(-ring.length) : bytes;
    const room = ring.length - this.#at;
    if (kept.length <= room) ring.set(kept, this.#at);
    else {
      ring.set(kept.subarray(0, room), this.#at);
      ring.set(kept.subarray(room));
    }
    this.#at = (this.#at + kept.length) % ring.length;
    this.length = Math.min(ring.length, this.length + kept.length);
    this.offset += bytes.length;
  }

  /** Resizes the backlog to take more bytes, or to obey a limit that has shrunk. */
  fit(addedBytes = 0): void {
    if (this.#ring === null) return;
    const { length: current } = this.#ring;
    const needed = this.length + addedBytes;
    const limit = Math.max(MIN_BYTES, this.limitBytes());
    const size = Math.min(limit, needed > current ? needed * 2 : current);
    if (size === current) return;
    const kept = this.#last(Math.min(size, this.length));
    this.#ring = new Uint8Array(size);
    this.#ring.set(kept);
    this.length = kept.length;
    this.#at = kept.length % size;
  }

  /** Returns a copy of the stream from an offset on, or undefined if the backlog does not have it. */
  since(id: string, offset: number): Uint8Array | undefined {
    const isKnown = id === this.id || (id === this.previousId && offset <= this.previousOffset);
    const count = this.offset + 1 - offset;
    if (!this.isActive || !isKnown || count < 0 || count > this.length) return undefined;
    return this.#last(count);
  }

  #last(count: number): Uint8Array {
    const ring = this.#ring!;
    const wrapped = count - this.#at;
    if (wrapped <= 0) return ring.slice(-wrapped, this.#at);
    const bytes = new Uint8Array(count);
    bytes.set(ring.subarray(-wrapped));
    bytes.set(ring.subarray(0, this.#at), wrapped);
    return bytes;
  }
}
