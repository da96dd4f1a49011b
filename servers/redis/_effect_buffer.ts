/** Effects in the protocol's format, for the append-only file and for followers. */
import type { Effect } from "./_effects.ts";
import { writeLatin1 } from "./data/values.ts";

const FIRST_BYTES = 16 * 1024;
/** Largest buffer that is kept once it is empty. */
const KEPT_BYTES = 4 * 1024 * 1024;
/** Text that is encoded at once: joining strings and encoding them takes half the time of copying each. */
const PIECE_BYTES = 16 * 1024;
/** The line end before a short string, and its header, by its length. */
const HEADERS = Array.from({ length: 256 }, (_, length) => `\r\n$${length}\r\n`);

/** Commands and transactions as bytes, with a SELECT where the database changes. */
export class EffectBuffer {
  #bytes = new Uint8Array(FIRST_BYTES);
  #encoded = 0;
  /** The contents after the encoded bytes. */
  #text = "";
  #selected = -1;

  /** The database of the last effect, or -1. */
  get selected(): number {
    return this.#selected;
  }

  /** Bytes in use. */
  get length(): number {
    return this.#encoded + this.#text.length;
  }

  /** The contents; valid until the next change. */
  get contents(): Uint8Array {
    this.#encode(this.#text);
    this.#text = "";
    return this.#bytes.subarray(0, this.length);
  }

  /** Drops the contents. */
  clear(): void {
    this.#encoded = 0;
    this.#text = "";
    if (this.#bytes.length > KEPT_BYTES) this.#bytes = new Uint8Array(FIRST_BYTES);
  }

  /** Forgets which database was selected. */
  deselect(): void {
    this.#selected = -1;
  }

  /** Adds the effects of one unit. */
  add(effects: readonly Effect[]): void {
    if (effects.length > 1) this.command(["MULTI"]);
    for (let i = 0; i < effects.length; i++) {
      const { db, args } = effects[i]!;
      if (db !== this.#selected) this.command(["SELECT", String(db)]);
      this.#selected = db;
      this.command(args);
    }
    if (effects.length > 1) this.command(["EXEC"]);
  }

  /** Adds a command that belongs to no database. */
  command(args: readonly string[]): void {
    let text = this.#text + "*" + args.length;
    for (let i = 0; i < args.length; i++) {
      const arg = args[i]!;
      text += arg.length < HEADERS.length ? HEADERS[arg.length] : `\r\n$${arg.length}\r\n`;
      if (text.length + arg.length <= PIECE_BYTES) text += arg;
      else {
        this.#encode(text);
        this.#encode(arg);
        text = "";
      }
    }
    this.#text = text + "\r\n";
  }

  #encode(text: string): void {
    const size = this.#encoded + text.length;
    if (size > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(size + PIECE_BYTES, this.#bytes.length * 2));
      grown.set(this.#bytes.subarray(0, this.#encoded));
      this.#bytes = grown;
    }
    writeLatin1(this.#bytes, text, this.#encoded);
    this.#encoded = size;
  }
}
