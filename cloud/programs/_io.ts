/** The streams of a program. */
import { Buffer } from "node:buffer";
import { abortable } from "../../_internal/sync/abortable.ts";
import { BrokenPipe, Failure } from "./errors.ts";
import { decode, encode } from "./_text.ts";

const LINE_FEED = 10;
/** The most that is held in memory as one value: a line, a whole input, or what `$(…)` prints. */
const MAX_HELD_BYTES = 500 * 1024 * 1024;

/** Collects bytes, up to a limit. */
export class Collector {
  readonly #chunks: Uint8Array[] = [];
  #sizeBytes = 0;

  add(chunk: Uint8Array): void {
    this.#sizeBytes += chunk.length;
    if (this.#sizeBytes > MAX_HELD_BYTES) throw new Failure("memory exhausted");
    this.#chunks.push(chunk);
  }

  bytes(): Uint8Array {
    return this.#chunks.length === 1 ? this.#chunks[0]! : Buffer.concat(this.#chunks);
  }
}

/** What is read from, with the bytes that an earlier reader has left. */
interface Source {
  readonly chunks: AsyncIterator<Uint8Array> | Iterator<Uint8Array>;
  readonly isInMemory?: boolean;
  held?: Uint8Array | undefined;
  /** A read that a stopped program has left behind. Its bytes are for the next reader. */
  pending?: Promise<IteratorResult<Uint8Array>> | undefined;
}

export class Input {
  readonly #source: Source;
  readonly #signal: AbortSignal | undefined;

  private constructor(source: Source, readonly isTerminal: boolean, signal?: AbortSignal) {
    this.#source = source;
    this.#signal = signal;
  }

  static from(chunks: AsyncIterable<Uint8Array>, isTerminal = false): Input {
    // The stream is left alone unless a program reads it.
    let iterator: AsyncIterator<Uint8Array> | undefined;
    const next = () => (iterator ??= chunks[Symbol.asyncIterator]()).next();
    return new Input({ chunks: { next } }, isTerminal);
  }

  static of(data: string | Uint8Array): Input {
    const chunks = [typeof data === "string" ? encode(data) : data].values();
    return new Input({ chunks, isInMemory: true }, false);
  }

  /** Whether all its bytes are there, so that a read never waits. */
  get isInMemory(): boolean {
    return this.#source.isInMemory ?? false;
  }

  /** Returns the same input, with reads that reject when the signal aborts. */
  until(signal: AbortSignal): Input {
    return new Input(this.#source, this.isTerminal, signal);
  }

  /** Returns some bytes, or nothing at the end. */
  async read(): Promise<Uint8Array | undefined> {
    const source = this.#source;
    while (!source.held?.length) {
      // A terminal can be read again after Ctrl-C.
      source.pending ??= Promise.resolve(source.chunks.next()).catch((error) => {
        source.pending = undefined;
        throw error;
      });
      const { done, value } = await abortable(source.pending, this.#signal);
      source.pending = undefined;
      if (done) return undefined;
      source.held = value;
    }
    const chunk = source.held;
    source.held = undefined;
    return chunk;
  }

  /** Returns a line with its end, which the last one may lack. */
  readLine(delimiter: number = LINE_FEED): Promise<string | undefined> {
    return this.#readThrough((chunk) => chunk.indexOf(delimiter));
  }

  /** Returns all the whole lines that have arrived, at least one. */
  readLines(): Promise<string | undefined> {
    return this.#readThrough((chunk) => chunk.lastIndexOf(LINE_FEED));
  }

  async readAll(): Promise<Uint8Array> {
    const all = new Collector();
    for (let chunk; (chunk = await this.read());) all.add(chunk);
    return all.bytes();
  }

  /** Yields the lines without their ends. */
  async *lines(): AsyncGenerator<string> {
    for (let text; (text = await this.readLines()) !== undefined;) {
      yield* text.replace(/\n$/, "").split("\n");
    }
  }

  async #readThrough(findEnd: (chunk: Uint8Array) => number): Promise<string | undefined> {
    const taken = new Collector();
    for (let chunk; (chunk = await this.read());) {
      const end = findEnd(chunk) + 1;
      taken.add(end === 0 ? chunk : chunk.subarray(0, end));
      if (end === 0) continue;
      this.#source.held = chunk.subarray(end);
      break;
    }
    return decode(taken.bytes()) || undefined;
  }
}

export class Output {
  readonly #write: (bytes: Uint8Array) => void | Promise<void>;

  /** The receiver may keep the bytes. */
  constructor(write: (bytes: Uint8Array) => void | Promise<void>, readonly isTerminal = false) {
    this.#write = write;
  }

  async write(data: string | Uint8Array): Promise<void> {
    if (data.length > 0) await this.#write(typeof data === "string" ? encode(data) : data);
  }
}

/** A pipe between two programs. A writer that is ahead of the reader waits. */
export class Pipe {
  static readonly #CAPACITY_BYTES = 65_536;
  /** A write counts as at least this much, so that a loop of short ones soon finds its reader gone. */
  static readonly #MIN_WRITE_BYTES = 256;
  readonly input: Input = Input.from(this.#chunks());
  readonly output: Output = new Output((bytes) => this.#write(bytes));
  readonly #queue: Uint8Array[] = [];
  #sizeBytes = 0;
  #isClosed = false;
  #change = Promise.withResolvers<void>();

  /** Either side calls this when it ends. The reader still gets what was written. */
  close(): void {
    this.#isClosed = true;
    this.#notify();
  }

  async #write(bytes: Uint8Array): Promise<void> {
    // As with a kernel's pipe, a short output fits even if the reader has just left.
    while (this.#sizeBytes >= Pipe.#CAPACITY_BYTES) {
      if (this.#isClosed) throw new BrokenPipe();
      await this.#change.promise;
    }
    this.#queue.push(bytes);
    this.#sizeBytes += Math.max(bytes.length, Pipe.#MIN_WRITE_BYTES);
    this.#notify();
  }

  async *#chunks(): AsyncGenerator<Uint8Array> {
    while (this.#queue.length > 0 || !this.#isClosed) {
      if (this.#queue.length === 0) {
        await this.#change.promise;
        continue;
      }
      const bytes = Buffer.concat(this.#queue.splice(0));
      this.#sizeBytes = 0;
      this.#notify();
      yield bytes;
    }
  }

  #notify(): void {
    this.#change.resolve();
    this.#change = Promise.withResolvers();
  }
}
