/** The numbers under which the log still knows series that have left the head. */
import { createHash } from "node:crypto";
import { type LabelList, labelsKey } from "../../series/internal.ts";

/** A digest, so that the labels of a series that has left need no memory. */
function keyOf(labels: LabelList): string {
  return createHash("sha256").update(labelsKey(labels)).digest().toString("latin1", 0, 16);
}

/**
 * Gives a series that comes back its old number. Prometheus files the samples of a second number under
 * the first, but drops its tombstones, so it would show what was deleted.
 */
export class FormerIds {
  readonly #entries = new Map<string, { id: number; segment: number }>();

  /** Remembers a series that the log names in no segment after `segment`. */
  add(labels: LabelList, id: number, segment: number): void {
    this.#entries.set(keyOf(labels), { id, segment });
  }

  /** Returns the number that these labels had, if any, and forgets it. */
  take(labels: LabelList): number | undefined {
    if (this.#entries.size === 0) return undefined;
    const key = keyOf(labels);
    const entry = this.#entries.get(key);
    this.#entries.delete(key);
    return entry?.id;
  }

  /** Forgets the series that only the segments up to `last` name. */
  dropThrough(last: number): void {
    for (const [key, { segment }] of this.#entries) {
      if (segment <= last) this.#entries.delete(key);
    }
  }
}
