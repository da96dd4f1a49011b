import type { ChunkReader } from "./chunk_reader.ts";

/** A body that is parsed as it comes, and can still be read again. */
export class RecordedBody {
  readonly #source: ReadableStream<Uint8Array>;
  readonly #reads: Promise<ReadableStreamReadResult<Uint8Array>>[] = [];
  #reader: ReadableStreamDefaultReader<Uint8Array> | undefined;

  constructor(source: ReadableStream<Uint8Array>) {
    this.#source = source;
  }

  /** Reads the body from its start. Cancelling gives up the part that has not come. */
  reader(): ChunkReader {
    let index = 0;
    return {
      read: () => this.#reads[index++] ??= (this.#reader ??= this.#source.getReader()).read(),
      cancel: (reason) => this.#giveUp(reason),
    };
  }

  /** Returns a new {@linkcode RecordedBody.reader} as a stream, whose chunks are copies. */
  stream(): ReadableStream<Uint8Array> {
    const reader = this.reader();
    return new ReadableStream({
      async pull(controller) {
        const { value } = await reader.read();
        if (value === undefined) controller.close();
        else controller.enqueue(new Uint8Array(value));
      },
      cancel: reader.cancel,
    }, { highWaterMark: 0 });
  }

  /** A cancelled source reads as ended, so the cut must fail whoever gets that far. */
  #giveUp(reason: unknown): Promise<void> {
    const cut = Promise.reject(new TypeError("Cannot read a body again that was cancelled"));
    cut.catch(() => {});
    this.#reads.push(cut);
    return (this.#reader ?? this.#source).cancel(reason);
  }
}
