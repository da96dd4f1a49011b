/**
 * When a log was compacted, and how far. A tombstone's lifetime counts from the first pass that
 * reached it (KIP-534), since its own timestamp is whatever its producer chose.
 *
 * ```text
 * cleanings: a small file (_files.ts) of JSON: { version: 1, passes: [{ offset, timeMs }] }
 * ```
 *
 * Forgetting a pass, or the whole file, only keeps tombstones longer.
 */
import type { SegmentLog } from "./segment_log.ts";

interface Pass {
  readonly offset: number;
  readonly timeMs: number;
}

const VERSION = 1;
const MAX_PASSES = 64;

export class Cleanings {
  readonly #log: SegmentLog;
  /** In the order of their offsets. */
  readonly #passes: Pass[];

  constructor(log: SegmentLog) {
    const saved = log.loadCheckpoint<{ version: number; passes: Pass[] }>("cleanings");
    const passes = saved?.version === VERSION ? saved.passes : [];
    this.#log = log;
    this.#passes = passes.filter(({ offset }) => offset <= log.durableOffset);
  }

  /** Returns the offset up to which the log was compacted at a time, by default at present. */
  cleanOffset(atMs: number = Infinity): number {
    return this.#passes.findLast(({ timeMs }) => timeMs <= atMs)?.offset ?? 0;
  }

  /** Records a pass, and forgets those that no tombstone below `expiredOffset` needs any more. */
  add(pass: Pass, expiredOffset: number): void {
    const passes = this.#passes;
    if (pass.offset <= this.cleanOffset()) return;

    passes.push(pass);
    while (passes[0]!.offset < expiredOffset) passes.shift();
    if (passes.length > MAX_PASSES) {
      // The pass with the closest neighbours is missed least.
      const gapsMs = passes.slice(2).map(({ timeMs }, at) => timeMs - passes[at]!.timeMs);
      passes.splice(gapsMs.indexOf(Math.min(...gapsMs)) + 1, 1);
    }

    this.#log.saveCheckpoint({ version: VERSION, passes }, "cleanings");
  }
}
