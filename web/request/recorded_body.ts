/** A body that is parsed as it comes, and can still be read again. */
export class RecordedBody {
  readonly #source: ReadableStream<Uint8Array>;
  readonly #reads: Promise<ReadableStreamReadResult<Uint8Array>>[] = [];
  #reader: ReadableStreamDefaultReader<Uint8Array> | undefined;

  constructor(source: ReadableStream<Uint8Array>) {
    this.#source = source;
  }

  /** Returns the body from its start. Cancelling that stream gives up the part that has not come. */
  stream(): ReadableStream<Uint8Array> {
    let index = 0;
    return new ReadableStream({
      pull: async (controller) => {
        this.#reader ??= this.#source.getReader();
        const { value } = await (this.#reads[index++] ??= this.#reader.read());
        if (value === undefined) controller.close();
        else controller.enqueue(value);
      },
      cancel: (reason) => this.#giveUp(reason),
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
