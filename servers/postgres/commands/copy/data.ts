import { Buffer } from "node:buffer";
import { ByteWriter } from "../../../../_internal/bytes/byte_writer.ts";
import type { StateContext } from "../../state/context.ts";
import type { Task } from "../../state/wait.ts";
import type { Page, PageFile } from "../../storage/page_file.ts";

/** The text of a chunk is small enough for V8 to free it young. */
export const CHUNK_BYTES = 64 * 1024;

/** The parts of an input. `undefined` tells the reader to wait for the client before it goes on. */
export type Chunks = Iterable<Buffer | undefined>;

/**
 * All that a client has sent for COPY FROM STDIN. It is kept whole, since a statement that has waited for a lock
 * may start again. With a folder, what is too much for the memory goes to a scratch file.
 */
export class CopyData implements Chunks, Disposable {
  readonly #backend: StateContext;
  readonly #chunks: (Buffer | Page)[] = [];
  readonly #last = new ByteWriter();
  readonly #receive: () => Task<boolean>;
  #isComplete = false;
  #memoryBytes = 0;
  #scratch: PageFile | undefined;

  /** `receive` appends the client's next data, and returns whether that was the last. */
  constructor(backend: StateContext, receive: () => Task<boolean>) {
    this.#backend = backend;
    this.#receive = receive;
  }

  /** Waits for more data. */
  *receive(): Task {
    this.#isComplete = yield* this.#receive();
    if (this.#last.length > 0) this.#endChunk();
  }

  /** Waits until the client has ended its data, which may go on after an end marker. */
  *receiveRest(): Task {
    while (!this.#isComplete) yield* this.receive();
  }

  append(bytes: Uint8Array, start: number, length: number): void {
    for (const end = start + length; start < end;) {
      const count = Math.min(end - start, CHUNK_BYTES - this.#last.length);
      this.#last.range(bytes, start, count);
      start += count;
      if (this.#last.length === CHUNK_BYTES) this.#endChunk();
    }
  }

  *[Symbol.iterator](): Iterator<Buffer | undefined> {
    for (let at = 0; at < this.#chunks.length || !this.#isComplete;) {
      const chunk = this.#chunks[at];
      if (chunk) at++;
      yield chunk && "file" in chunk ? chunk.file.read(chunk, true) : chunk;
    }
  }

  [Symbol.dispose](): void {
    this.#scratch?.close();
  }

  #endChunk(): void {
    const { pager } = this.#backend.database;
    if (pager && this.#memoryBytes > pager.spillBytes) {
      this.#chunks.push((this.#scratch ??= pager.scratch()).append(this.#last.view()));
    } else {
      this.#backend.checkMemory(this.#memoryBytes += this.#last.length);
      this.#chunks.push(Buffer.from(this.#last.view()));
    }
    this.#last.clear();
  }
}
