/** Cuts samples into Prometheus' chunks, and reads those. */
import { type NativeHistogram, type Samples, TimeSeriesError } from "../../series/internal.ts";
import { BitWriter } from "./_bits.ts";
import {
  continuesChunk,
  FLOAT_HISTOGRAM_ENCODING,
  HISTOGRAM_ENCODING,
  readHistogramChunk,
  writeHistogramChunk,
} from "./_histogram_chunk.ts";
import { CHUNK_SAMPLES, readXorChunk, XOR_ENCODING, XorAppender } from "./_xor_chunk.ts";

export interface Chunk {
  readonly minMs: number;
  readonly maxMs: number;
  readonly encoding: number;
  /** Valid until the next chunk is made. */
  readonly bytes: Uint8Array;
}

const out = new BitWriter();
const appender = new XorAppender();

export function* toChunks(
  samples: Samples,
  from = 0,
  to: number = samples.length,
  most: number = CHUNK_SAMPLES,
): Generator<Chunk> {
  const { times, words, histograms } = samples;
  while (from < to) {
    let end = from + 1, encoding = XOR_ENCODING;
    const limit = Math.min(to, from + most);
    out.moveTo(0);
    if (histograms?.[from]) {
      while (
        end < limit && histograms[end] && continuesChunk(histograms[end - 1]!, histograms[end]!)
      ) end++;
      encoding = writeHistogramChunk(
        out,
        times.subarray(from),
        histograms.slice(from, end) as NativeHistogram[],
      );
    } else {
      while (end < limit && !histograms?.[end]) end++;
      for (let i = from; i < end; i++) {
        appender.append(out, times[i]!, words[2 * i + 1]!, words[2 * i]!);
      }
      appender.finish(out);
    }
    yield {
      minMs: times[from]!,
      maxMs: times[end - 1]!,
      encoding,
      bytes: out.bytes.subarray(0, out.length),
    };
    from = end;
  }
}

/** Adds the samples of the chunk that begins at `start`. */
export function readChunk(encoding: number, bytes: Uint8Array, start: number, into: Samples): void {
  if (encoding === XOR_ENCODING) readXorChunk(bytes, start, into);
  else if (encoding === HISTOGRAM_ENCODING || encoding === FLOAT_HISTOGRAM_ENCODING) {
    readHistogramChunk(bytes, start, encoding, into);
  } else {
    const reason = "Prometheus' experimental encodings with start times are not supported";
    throw new TimeSeriesError(
      "unsupported",
      `Cannot read a chunk of encoding ${encoding}: ${reason}`,
    );
  }
}
