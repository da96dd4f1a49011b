/** Effects in the protocol's format, for the append-only file and for followers. */
import type { Effect } from "./_effects.ts";
import { writeLatin1 } from "./_values.ts";

const FIRST_BYTES = 16 * 1024;
/** Largest buffer that is kept once it is empty. */
const KEPT_BYTES = 4 * 1024 * 1024;
/** Room for a header such as `$536870912\r\n`, and for the line end behind its string. */
const FRAME_BYTES = 16;
/** Strings up to this length are copied faster by a loop than by the encoder. */
const SHORT_BYTES = 96;

/** Commands and transactions as bytes, with a SELECT where the database changes. */
export class EffectBuffer {
  /** Bytes in use. */
  length = 0;
  #bytes = new Uint8Array(FIRST_BYTES);
  #selected = -1;

  /** The contents; valid until the next change. */
  get contents(): Uint8Array {
    return this.#bytes.subarray(0, this.length);
  }

  /** Drops the contents. */
  clear(): void {
    this.length = 0;
    if (this.#bytes.length > KEPT_BYTES) this.#bytes = new Uint8Array(FIRST_BYTES);
  }

  /** Forgets which database was selected. */
  deselect(): void {
    this.#selected = -1;
  }

  /** Adds the effects of one unit. */
  add(effects: readonly Effect[]): void {
    if (effects.length > 1) this.#command(["MULTI"]);
    for (let i = 0; i < effects.length; i++) {
      const { db, args } = effects[i]!;
      if (db !== this.#selected) this.#command(["SELECT", String(db)]);
      this.#selected = db;
      this.#command(args);
    }
    if (effects.length > 1) this.#command(["EXEC"]);
  }

  #command(args: readonly string[]): void {
    let size = this.length + FRAME_BYTES;
    for (let i = 0; i < args.length; i++) size += args[i]!.length + FRAME_BYTES;
    if (size > this.#bytes.length) this.#grow(size);
    const bytes = this.#bytes;
    let at = writeHeader(bytes, this.length, 42, args.length); // *
    for (let i = 0; i < args.length; i++) {
      const arg = args[i]!;
      const { length } = arg;
      at = writeHeader(bytes, at, 36, length); // $
      if (length > SHORT_BYTES) writeLatin1(bytes, arg, at);
      else for (let k = 0; k < length; k++) bytes[at + k] = arg.charCodeAt(k);
      at = writeLineEnd(bytes, at + length);
    }
    this.length = at;
  }

  #grow(size: number): void {
    const grown = new Uint8Array(Math.max(size, this.#bytes.length * 2));
    grown.set(this.contents);
    this.#bytes = grown;
  }
}

function writeHeader(bytes: Uint8Array, at: number, mark: number, count: number): number {
  bytes[at] = mark;
  let last = at + 1;
  for (let limit = 10; limit <= count; limit *= 10) last++;
  for (let i = last; i > at; i--, count = count / 10 | 0) bytes[i] = 48 + count % 10;
  return writeLineEnd(bytes, last + 1);
}

function writeLineEnd(bytes: Uint8Array, at: number): number {
  bytes[at] = 13;
  bytes[at + 1] = 10;
  return at + 2;
}
