/** Cuts chunks of bytes into lines. */
import { ByteWriter } from "./byte_writer.ts";

const LINE_FEED = 10;

/** Splits at line feeds, which it drops. Its owner limits {@linkcode LineSplitter.restBytes}. */
export class LineSplitter {
  /** A copy, since the owner of a chunk may use its buffer again. */
  #rest = new ByteWriter(0);

  /** The length of the line whose end has not come. */
  get restBytes(): number {
    return this.#rest.length;
  }

  /** Returns the lines that a chunk completes. Those that lie within it are views of it. */
  push(chunk: Uint8Array): Uint8Array[] {
    const lines: Uint8Array[] = [];
    let start = 0;
    for (let end; (end = chunk.indexOf(LINE_FEED, start)) >= 0; start = end + 1) {
      const line = chunk.subarray(start, end);
      if (this.#rest.length > 0) this.#rest.append(line);
      lines.push(this.#rest.length > 0 ? this.takeRest() : line);
    }
    this.#rest.range(chunk, start, chunk.length - start);
    return lines;
  }

  /** Returns the line whose end has not come, and forgets it. */
  takeRest(): Uint8Array {
    const rest = this.#rest.view();
    this.#rest = new ByteWriter(0);
    return rest;
  }
}
