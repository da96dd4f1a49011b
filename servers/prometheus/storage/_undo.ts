/** Takes samples out of the head again, which the log could not store. */
import { Samples } from "../../series/internal.ts";
import { FieldReader } from "./_binary.ts";
import type { Head } from "./_head.ts";
import { type RecordBatch, replayRecord } from "./log_records.ts";

/** A request whose client is told if its samples cannot be stored, and so must leave no trace then. */
export interface Sender {
  /** Set when the log has failed. All its further samples are refused. */
  failure?: unknown;
  /** The samples that were taken at first, and then removed. */
  undoneFloats: number;
  undoneHistograms: number;
}

/** Removes the samples of a batch, and the series that have no others. */
export function undoBatch(head: Head, batch: RecordBatch, sender: Sender): void {
  const timesById = new Map<number, number[]>(), stored = new Samples();
  for (const record of batch.records) {
    replayRecord(new FieldReader(record, 0, record.length, ""), {
      series() {},
      tombstone() {},
      sample(id, { times, histograms }) {
        if (!timesById.has(id)) timesById.set(id, []);
        timesById.get(id)!.push(times[0]!);
        if (histograms?.[0]) sender.undoneHistograms++;
        else sender.undoneFloats++;
      },
    });
  }
  for (const [id, times] of timesById) {
    const series = head.series.get(id)!;
    times.sort((a, b) => a - b);
    const all = [times[0]!, times.at(-1)!] as const;
    stored.clear();
    series.read(all, stored);
    if (stored.length === times.length) series.remove(all);
    else for (const timeMs of times) series.remove([timeMs, timeMs]);
  }
  head.sweep();
}
