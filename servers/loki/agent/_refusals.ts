/** Reads the text of a response with status 400, in the words that Loki and the log server use. */
import { BatchBuilder, streamsOf } from "./_batch.ts";
import type { Batch } from "./_journal.ts";

const TOO_OLD = /oldest acceptable timestamp is: ([\dT:.Z+-]+\w)/;
const TOO_NEW = /has timestamp too new: ([\dT:.Z+-]+\w)/;
const TOTAL = /total ignored: (\d+) out of/g;

/** The number of refused lines, if the text gives it. */
export function countRefused(text: string): number | undefined {
  const counts = [...text.matchAll(TOTAL)].map(([, count]) => Number(count));
  return counts.length === 0 ? undefined : counts.reduce((sum, count) => sum + count);
}

/** The period in which a stream's lines were accepted. Loki names the stream in the line or after it. */
function acceptedPeriod(text: string, labels: Record<string, string>): [number, number] {
  const pairs = Object.entries(labels).map(([name, value]) => `${name}=${JSON.stringify(value)}`);
  let fromMs = -Infinity, toMs = Infinity, isNamed = false;
  for (const line of text.split("\n").reverse()) {
    if (line.includes("{")) isNamed = pairs.every((pair) => line.includes(pair));
    if (!isNamed) continue;
    fromMs = Math.max(fromMs, Date.parse(TOO_OLD.exec(line)?.[1] ?? "") || -Infinity);
    toMs = Math.min(toMs, Date.parse(TOO_NEW.exec(line)?.[1] ?? "") || Infinity);
  }
  return [fromMs, toMs];
}

/**
 * Makes a batch of the lines that were refused for a guessed time, with the present as their time.
 * The log server does that itself when it takes them; Loki does not.
 */
export function retime(batch: Batch, text: string, nowMs: number): Batch {
  const builder = new BatchBuilder(), nowNs = BigInt(Math.floor(nowMs)) * 1_000_000n;
  for (const { stream, values, guessed_times } of streamsOf(batch)) {
    if (!guessed_times) continue;
    const [fromMs, toMs] = acceptedPeriod(text, stream), labels = JSON.stringify(stream);
    for (const [timeNs, line, fields] of values) {
      const timeMs = Number(timeNs.slice(0, -6));
      if (timeMs >= fromMs && timeMs < toMs) continue;
      const metadata = { ...fields, original_time: new Date(timeMs).toISOString() };
      const value = [String(nowNs + BigInt(builder.lines)), line, metadata];
      builder.add(labels, JSON.stringify(value), false);
    }
  }
  return builder.finish();
}
