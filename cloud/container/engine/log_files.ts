/**
 * A container's output, in numbered files `log.0`, `log.1`, … of which the oldest are removed. Each
 * record is a format byte (1), the stream, two zeros, the length (32 bits), the time in milliseconds
 * (a double), all little-endian, and then the bytes as they came.
 */
import { systemClock } from "../../../_internal/time.ts";
import { parseSize } from "../_flags.ts";
import { ContainerError } from "../container_error.ts";
import { AT, exists, type Fd, O, open, raw, stat, writeAll } from "../linux/sys.ts";
import { invalid } from "./config.ts";

const FORMAT = 1, HEAD_BYTES = 16, MAX_RECORD_BYTES = 65_536, BUFFER_BYTES = 4 * MAX_RECORD_BYTES;

export interface LogRecord {
  stream: number;
  timeMs: number;
  bytes: Uint8Array;
}

export interface ReadOptions {
  /** Waits for more while this is true. */
  follows(): boolean;
  signal: AbortSignal;
  /** Whether it is an error that the start has been rotated away. */
  isWhole?: boolean;
  /** Called once all that was stored at first has been read. */
  onCaughtUp?(): Iterable<LogRecord>;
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

export class LogFiles {
  readonly #folder: string;
  readonly #maxBytes: number;
  readonly #maxFiles: number;
  readonly #waiting = new Set<() => void>();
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
    this.#sizeBytes = stat(file.fd)!.sizeBytes && decode(Deno.readFileSync(this.path))[1];
    raw("ftruncate", file.fd, this.#sizeBytes);
    return file;
  }

  /** Throws if the disk is full; the record is then lost. */
  append(stream: number, bytes: Uint8Array): void {
    const record = new Uint8Array(HEAD_BYTES + bytes.length), view = new DataView(record.buffer);
    record.set([FORMAT, stream]);
    view.setUint32(4, bytes.length, true);
    view.setFloat64(8, systemClock.now(), true);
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
    this.#wake();
  }

  #wake(): void {
    for (const wake of this.#waiting) wake();
  }

  /** Lets go of the file, and has readers check whether more will come. */
  close(): void {
    this.#file?.close();
    this.#file = undefined;
    this.#wake();
  }

  async *read({ follows, signal, isWhole, onCaughtUp }: ReadOptions): AsyncGenerator<LogRecord> {
    let number = isWhole ? 0 : this.#first, offset = 0, file: Fd | undefined, isCaughtUp = false;
    const buffer = new Uint8Array(BUFFER_BYTES);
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
        }
        const [records, length] = decode(
          buffer.slice(
            0,
            file ? Math.max(0, raw("pread64", file.fd, buffer, buffer.length, offset)) : 0,
          ),
        );
        offset += length;
        if (length > 0) yield* records;
        else if (number < this.#last) {
          file?.close();
          [file, offset, number] = [undefined, 0, number + 1];
        } else if (!isCaughtUp) {
          isCaughtUp = true;
          yield* onCaughtUp?.() ?? [];
        } else if (!follows()) return;
        else {
          const { promise, resolve } = Promise.withResolvers<void>(), wake = (): void => resolve();
          this.#waiting.add(wake);
          signal.addEventListener("abort", wake);
          await promise;
          this.#waiting.delete(wake);
          signal.removeEventListener("abort", wake);
        }
      }
    } finally {
      file?.close();
    }
  }

  /** Reads line by line; of what is stored, only the last `tail` lines. */
  async *lines(
    options: ReadOptions,
    tail: number,
  ): AsyncGenerator<LogRecord & { isStart: boolean }> {
    type Piece = LogRecord & { isStart: boolean };
    const isMidLine = [false, false, false],
      MARK: LogRecord = { stream: 0, timeMs: 0, bytes: new Uint8Array() };
    let kept: Piece[][] | undefined = tail === Infinity ? undefined : [];
    for await (const record of this.read({ ...options, onCaughtUp: () => [MARK] })) {
      if (record === MARK && kept) {
        yield* kept.slice(Math.max(0, kept.length - tail)).flat();
        kept = undefined;
      }
      for (let at = 0; at < record.bytes.length;) {
        const end = record.bytes.indexOf(10, at) + 1 || record.bytes.length;
        const piece = {
          ...record,
          bytes: record.bytes.subarray(at, end),
          isStart: !isMidLine[record.stream],
        };
        [at, isMidLine[record.stream]] = [end, record.bytes[end - 1] !== 10];
        if (kept === undefined) yield piece;
        else if (!piece.isStart && kept.length > 0) kept.at(-1)!.push(piece);
        else if (kept.push([piece]) > 2 * tail + 1_000) kept.splice(0, kept.length - tail);
      }
    }
  }
}
