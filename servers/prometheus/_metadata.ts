import { detach } from "../../_internal/detach.ts";
import { heapGuard } from "../../_internal/memory.ts";

export interface Metadata {
  readonly type: string;
  readonly help: string;
  readonly unit: string;
}

const MAX_METRICS = 20_000, MAX_TEXT_LENGTH = 1024;

/** The descriptions of metrics, which senders and targets repeat. The oldest go when it is full. */
export class MetadataTable {
  readonly #entries = new Map<string, Metadata>();

  set(metric: string, metadata: Metadata): void {
    const short = (text: string) => detach(text.slice(0, MAX_TEXT_LENGTH)),
      old = this.#entries.get(metric);
    if (
      old && old.type === metadata.type && old.help === metadata.help && old.unit === metadata.unit
    ) return;
    // A description can be done without, and its sender repeats it.
    if (!old && heapGuard.excessBytes(metadata.help.length) > 0) return;
    if (!old && this.#entries.size >= MAX_METRICS) {
      // Many at a time, since finding the first key of a Map passes over all that were deleted.
      for (const name of this.#entries.keys()) {
        if (this.#entries.size <= 0.9 * MAX_METRICS) break;
        this.#entries.delete(name);
      }
    }
    this.#entries.set(short(metric), {
      type: short(metadata.type),
      help: short(metadata.help),
      unit: short(metadata.unit),
    });
  }

  entries(): Iterable<[string, Metadata]> {
    return this.#entries.entries();
  }
}
