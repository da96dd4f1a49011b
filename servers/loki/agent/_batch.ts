/** Builds the bodies of Loki's JSON push. */
import { Buffer } from "node:buffer";
import { gunzipSync, gzipSync } from "node:zlib";
import type { PushBody } from "../protocol.ts";
import type { Batch } from "./_journal.ts";

/** Receives entries as JSON: the labels of a stream, and one of its values. */
export interface EntrySink {
  /** @param isGuess Whether the time is the agent's guess, for which the line must not be refused. */
  add(labels: string, value: string, isGuess: boolean): void;
}

/** Entries of one stream in a row, whose times are all guessed or all stated. */
interface Run {
  readonly labels: string;
  readonly values: string[];
  readonly isGuess: boolean;
}

/** Below this size, a compressor's set-up costs more than the bytes that it saves. */
const MIN_GZIP_BYTES = 32 * 1024;

export function isGzip(body: Uint8Array): boolean {
  return body[0] === 0x1f;
}

export class BatchBuilder implements EntrySink {
  lines = 0;
  /** The length of the values, in UTF-16 code units. */
  length = 0;
  readonly #runs: Run[] = [];
  readonly #lastRuns = new Map<string, Run>();

  add(labels: string, value: string, isGuess: boolean): void {
    let run = this.#lastRuns.get(labels);
    if (run?.isGuess !== isGuess) {
      run = { labels, values: [], isGuess };
      this.#runs.push(run);
      this.#lastRuns.set(labels, run);
      this.length += labels.length;
    }
    run.values.push(value);
    this.lines++;
    this.length += value.length;
  }

  finish(): Batch {
    const streams = this.#runs.map(({ labels, values, isGuess }) =>
      `{"stream":${labels},"values":[${values.join(",")}]${isGuess ? ',"guessed_times":true' : ""}}`
    );
    const plain = Buffer.from(`{"streams":[${streams.join(",")}]}`);
    const body = plain.length < MIN_GZIP_BYTES ? plain : gzipSync(plain, { level: 1 });
    return { id: crypto.randomUUID(), lines: this.lines, body };
  }
}

export function streamsOf({ body }: Batch): PushBody["streams"] {
  return JSON.parse((isGzip(body) ? gunzipSync(body) : Buffer.from(body)).toString()).streams;
}

/** Divides a batch of several lines into two, with new IDs. */
export function halve(batch: Batch): Batch[] {
  const first = new BatchBuilder(), second = new BatchBuilder();
  for (const { stream, values, guessed_times = false } of streamsOf(batch)) {
    const labels = JSON.stringify(stream);
    for (const value of values) {
      const half = first.lines < batch.lines >> 1 ? first : second;
      half.add(labels, JSON.stringify(value), guessed_times);
    }
  }
  return [first.finish(), second.finish()];
}
