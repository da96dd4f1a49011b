/** Leaves out the lines that a stream has already, as Loki does when a shipper repeats a request. */
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import { labelsKey } from "../../series/internal.ts";
import { LogsError } from "../errors.ts";
import { ORIGINAL_TIME } from "./admission.ts";
import type { Contents } from "./contents.ts";
import { type Batch, comparePositions, type Entry, type Run, type Stream } from "./entry.ts";

function identityOf({ timeMs, nanos, metadata, line }: Entry): string {
  return `${timeMs} ${nanos} ${metadata}\n${line}`;
}

/** Yields the stored lines of a stream that may have one of some times, in groups. */
function* storedAt(
  contents: Contents,
  stream: Stream,
  timesMs: readonly number[],
): Generator<readonly Entry[]> {
  for (const head of contents.heads) yield head.streams.get(stream)?.entries ?? [];

  const firstMs = timesMs.reduce((a, b) => Math.min(a, b));
  for (const segment of contents.segments) {
    for (const chunk of segment.maxMs < firstMs ? [] : segment.chunks) {
      if (chunk.stream !== stream) continue;
      if (!timesMs.some((timeMs) => timeMs >= chunk.minMs && timeMs <= chunk.maxMs)) continue;
      try {
        yield segment.readEntries(chunk, true);
      } catch (error) {
        // The lines of a damaged chunk are gone, so they may come again.
        if (!(error instanceof LogsError && error.code === "corrupt")) throw error;
      }
    }
  }
}

/** Returns the new lines of one stream that repeat a stored line or an earlier new one. */
function findRepeats(
  contents: Contents,
  stream: Stream | undefined,
  entries: readonly Entry[],
): Set<Entry> {
  const repeats = new Set<Entry>();
  const late = entries.filter(({ timeMs, nanos }) => stream?.hasReached(timeMs, nanos));
  const isRising = entries.every((entry, i) =>
    i === 0 || comparePositions(entries[i - 1]!, entry) < 0
  );
  if (late.length === 0 && isRising) return repeats;

  const seen = new Set<string>();
  const timesMs = new Set(late.map(({ timeMs }) => timeMs));
  for (const stored of late.length === 0 ? [] : storedAt(contents, stream!, [...timesMs])) {
    for (const entry of stored) if (timesMs.has(entry.timeMs)) seen.add(identityOf(entry));
  }

  for (const entry of entries) {
    const identity = identityOf(entry);
    // Lines that were given their time of arrival only look alike.
    if (seen.has(identity) && !entry.metadata.includes(ORIGINAL_TIME)) repeats.add(entry);
    seen.add(identity);
  }
  return repeats;
}

/**
 * Removes the repeats from the runs of the batches that ask for it, in place, and returns the batches
 * without their empty runs. Lines that are later than all others of their stream cost no look-up.
 */
export function withoutRepeats(contents: Contents, batches: readonly Batch[]): readonly Batch[] {
  const byStream = new Map<string, Run[]>();
  for (const { runs, dropsRepeats } of batches) {
    for (const run of dropsRepeats ? runs : []) {
      getOrInsert(byStream, labelsKey(run.labels), () => []).push(run);
    }
  }

  for (const [key, runs] of byStream) {
    const all = runs.length === 1 ? runs[0]!.entries : runs.flatMap(({ entries }) => entries);
    const repeats = findRepeats(contents, contents.streams.get(key), all);
    for (const { entries } of repeats.size === 0 ? [] : runs) {
      for (const entry of entries.splice(0)) if (!repeats.has(entry)) entries.push(entry);
    }
  }

  return batches
    .map((batch) => ({ ...batch, runs: batch.runs.filter(({ entries }) => entries.length > 0) }))
    .filter(({ runs }) => runs.length > 0);
}
