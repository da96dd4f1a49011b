/**
 * A container's output, in numbered files `log.0`, `log.1`, … of which the oldest are removed. Each
 * record is a format byte (1), the stream, two zeros, the length (32 bits), the time in milliseconds
 * (a double), all little-endian, and then the bytes as they came.
 */
import { statSync } from "node:fs";
import { Waiters } from "../../../_internal/sync/waiters.ts";
import { preciseNow } from "../../../_internal/time.ts";
import { parseSize } from "../_flags.ts";
import { ContainerError } from "../container_error.ts";
import { AT, exists, type Fd, O, open, raw, stat, writeAll } from "../linux/sys.ts";
import { invalid } from "./config.ts";
import { type LogRecord, type Piece, piecesOf } from "./log_records.ts";

const STDERR = 2;
const FORMAT = 1, HEAD_BYTES = 16, MAX_RECORD_BYTES = 65_536, BUFFER_BYTES = 4 * MAX_RECORD_BYTES;

export interface ReadOptions {
  /** Waits for more while this is true. */
  follows(): boolean;
  signal: AbortSignal;
  /** Whether it is an error that the start has been rotated away. */
  isWhole?: boolean;
  /** The number of the file to begin with. */
  from?: number;
  /** Called with each file's number before its records. */
  onFile?(number: number): void;
}

/** The records at the start of some bytes, and how many bytes they take. */
export function decode(bytes: Uint8Array): [LogRecord[], number] {
  const view = new DataView(bytes.buffer), records: LogRecord[] = [];
  let at = 0;
  while (at + HEAD_BYTES <= bytes.length && bytes[at] === FORMAT) {
    const end = at + HEAD_BYTES + view.getUint32(at + 4, true);
    if (end > bytes.length) break;
    records.push({
      stream: bytes[at + 1]!,
      timeMs: view.getFloat64(at + 8, true),
      bytes: bytes.subarray(at + HEAD_BYTES, end),
    });
    at = end;
  }
  return [records, at];
}

const buffer = new Uint8Array(BUFFER_BYTES);

function decodeAt(file: Fd, offset: number): [LogRecord[], number] {
  return decode(
    buffer.slice(0, Math.max(0, raw("pread64", file.fd, buffer, buffer.length, offset))),
  );
}

export class LogFiles {
  readonly #folder: string;
  readonly #maxBytes: number;
  readonly #maxFiles: number;
  readonly #waiting = new Waiters();
  #first = 0;
  #last = 0;
  #file: Fd | undefined;
  #sizeBytes = 0;

  constructor(folder: string, options: Record<string, string> = {}) {
    this.#folder = folder;
    this.#maxBytes = parseSize(options["max-size"] ?? "10m") ?? NaN;
    this.#maxFiles = Number(options["max-file"] ?? 3);
    if (!(this.#maxBytes > 0 && this.#maxFiles >= 1)) {
      throw invalid("The log options max-size and max-file must be positive");
    }
    const numbers = (exists(folder) ? [...Deno.readDirSync(folder)] : []).flatMap(({ name }) =>
      /^log\.(\d+)$/.exec(name)?.[1] ?? []
    ).map(Number);
    if (numbers.length > 0) {
      [this.#first, this.#last] = [Math.min(...numbers), Math.max(...numbers)];
    }
  }

  get path(): string {
    return `${this.#folder}/log.${this.#last}`;
  }

  /** Continues the last file behind its last whole record. */
  #open(): Fd {
    const file = open(this.path, O.RDWR | O.CREAT | O.APPEND);
    const { sizeBytes } = stat(file.fd)!;
    for (this.#sizeBytes = 0; this.#sizeBytes < sizeBytes;) {
      const [, length] = decodeAt(file, this.#sizeBytes);
      if (length === 0) break;
      this.#sizeBytes += length;
    }
    if (this.#sizeBytes < sizeBytes) {
      console.error(
        `Cut off the last ${
          sizeBytes - this.#sizeBytes
        } bytes of ${this.path}, which are incomplete`,
      );
      raw("ftruncate", file.fd, this.#sizeBytes);
    }
    return file;
  }

  /** Returns the size of each file, by its number. */
  sizes(): Record<string, number> {
    const sizes: Record<string, number> = {};
    for (let number = this.#first; number <= this.#last; number++) {
      const info = statSync(`${this.#folder}/log.${number}`, { throwIfNoEntry: false });
      if (info) sizes[number] = info.size;
    }
    return sizes;
  }

  /** Adds a line for each file that has less than it had, and tells whether there was any. */
  noteLosses(before: Readonly<Record<string, number>>): boolean {
    const now = this.sizes();
    const short = Object.entries(before).filter(([number, size]) => (now[number] ?? 0) < size);
    for (const [number, size] of short) {
      const line = `groundwork: some output is lost: ${this.#folder}/log.${number} has ${
        now[number] ?? 0
      } of its ${size} bytes\n`;
      this.append(STDERR, new TextEncoder().encode(line));
    }
    this.close();
    return short.length > 0;
  }

  /** Throws if the disk is full; the record is then lost. */
  append(stream: number, bytes: Uint8Array): void {
    const record = new Uint8Array(HEAD_BYTES + bytes.length), view = new DataView(record.buffer);
    record.set([FORMAT, stream]);
    view.setUint32(4, bytes.length, true);
    view.setFloat64(8, preciseNow(), true);
    record.set(bytes, HEAD_BYTES);
    this.#file ??= this.#open();
    if (this.#sizeBytes > 0 && this.#sizeBytes + record.length > this.#maxBytes) {
      this.close();
      for (this.#last++; this.#last - this.#first >= this.#maxFiles;) {
        raw("unlinkat", AT.CWD, `${this.#folder}/log.${this.#first++}`, 0);
      }
      this.#file = this.#open();
    }
    try {
      writeAll(this.#file.fd, record, "the log");
    } catch (error) {
      raw("ftruncate", this.#file.fd, this.#sizeBytes);
      throw error;
    }
    this.#sizeBytes += record.length;
    this.#waiting.wake();
  }

  /** Lets go of the file, and has readers check whether more will come. */
  close(): void {
    this.#file?.close();
    this.#file = undefined;
    this.#waiting.wake();
  }

  async *read(
    { follows, signal, isWhole, from = 0, onFile }: ReadOptions,
  ): AsyncGenerator<LogRecord> {
    let number = isWhole ? from : Math.max(from, this.#first), offset = 0, file: Fd | undefined;
    try {
      while (!signal.aborted) {
        if (file === undefined && number < this.#first) {
          throw new ContainerError(
            "failed",
            "Cannot read the log: a part of it has been rotated away",
          );
        }
        if (file === undefined && exists(`${this.#folder}/log.${number}`)) {
          file = open(`${this.#folder}/log.${number}`);
          onFile?.(number);
        }
        const [records, length] = file ? decodeAt(file, offset) : [[], 0];
        offset += length;
        if (length > 0) yield* records;
        else if (number < this.#last) {
          file?.close();
          [file, offset, number] = [undefined, 0, number + 1];
        } else if (!follows()) return;
        else await this.#waiting.wait(signal);
      }
    } finally {
      file?.close();
    }
  }

  /** Finds where the last lines begin. It counts rather than keeps them, since they may be of any size. */
  async #startOfTail(
    options: ReadOptions,
    tail: number,
  ): Promise<{ from: number; skips: number; isMidLine: boolean[] }> {
    const isMidLine: boolean[] = [], files = [{ from: 0, before: 0, isMidLine: [...isMidLine] }];
    let count = 0;
    const onFile = (from: number) => files.push({ from, before: count, isMidLine: [...isMidLine] });
    for await (const record of this.read({ ...options, follows: () => false, onFile })) {
      for (const { isStart } of piecesOf(record, isMidLine)) count += Number(isStart);
    }
    const skips = Math.max(0, count - tail),
      file = files.findLast(({ before }) => before <= skips)!;
    return { ...file, skips: skips - file.before };
  }

  /** Reads line by line; of what is stored, only the last `tail` lines. */
  async *lines(options: ReadOptions, tail: number): AsyncGenerator<Piece> {
    const start = tail === Infinity ? undefined : await this.#startOfTail(options, tail);
    const { from = 0, isMidLine = [] } = start ?? {};
    // At -1 the first line that is wanted has begun. Its file may have been rotated away since the count.
    let skips = start && from >= this.#first ? start.skips : -1;
    for await (const record of this.read({ ...options, from })) {
      for (const piece of piecesOf(record, isMidLine)) {
        if (piece.isStart) skips--;
        if (skips < 0) yield piece;
      }
    }
  }
}
