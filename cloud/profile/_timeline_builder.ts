import type { Report } from "./_agent.ts";
import { framesOf, type ProfileBuilder } from "./_builder.ts";
import { labelOf } from "./_call_tree.ts";
import { GARBAGE_COLLECTOR, IDLE } from "./_v8.ts";
import type { TimelineEvent } from "./timeline.ts";

/** A sample, on the clock of V8's profiler. */
export interface Tick {
  stack: number;
  timeUs: number;
  durationUs: number;
}

const PROGRAM = "(program)";
const MAX_EVENTS = 200_000;
/** A loop that never turns keeps its ticks: about a quarter of an hour of them. */
const MAX_TICKS = 1_000_000;

/** Makes the events of one thread from its samples and from what its agent saw. */
export class TimelineBuilder {
  readonly events: TimelineEvent[] = [];
  dropped = 0;
  readonly #thread: string;
  readonly #builder: ProfileBuilder;
  /** The ticks since the event loop last turned, which a stall that has not ended will need. */
  #ticks: Tick[] = [];
  /** Epoch time minus the profiler's. */
  #offsetMs = -Infinity;
  #beatMs = 0;
  /** The stalls whose ticks have yet to be fetched. */
  #stalls: [startMs: number, endMs: number][] = [];

  constructor(thread: string, builder: ProfileBuilder) {
    this.#thread = thread;
    this.#builder = builder;
  }

  /** Takes two readings of the clocks, of which the epoch time is the earlier. */
  calibrate(epochMs: number, profilerUs: number): void {
    this.#offsetMs = Math.max(this.#offsetMs, epochMs - profilerUs / 1_000);
  }

  report(report: Report): void {
    if (report[0] === "span") {
      const [kind, startMs, durationMs, name, details] = report;
      return this.#keep({ kind, name, startMs, durationMs, details });
    }
    const [kind, previousMs, nowMs] = report;
    this.#beatMs = nowMs;
    if (kind === "stall") this.#stalls.push([previousMs, nowMs]);
  }

  /** Takes the ticks of a stretch of the recording. */
  add(ticks: readonly Tick[], endUs: number): void {
    this.#ticks = this.#ticks.concat(ticks).slice(-MAX_TICKS);
    this.#addCollections(ticks);
    const endMs = endUs / 1_000 + this.#offsetMs;
    while (this.#stalls.length > 0 && this.#stalls[0]![1] <= endMs) {
      this.#addStall(...this.#stalls.shift()!);
    }
    const neededMs = this.#stalls[0]?.[0] ?? this.#beatMs;
    this.#ticks = this.#ticks.filter((tick) => this.#timeOf(tick) >= neededMs);
  }

  /** Adds the stalls that no turn of the event loop has reported, if the program ended in one. */
  finish(stallMs: number): void {
    for (const stall of this.#stalls) this.#addStall(...stall);
    // The runtime may idle after the program's last task, and then run code of its own.
    const runs: [startMs: number, endMs: number][] = [];
    let startMs: number | undefined;
    for (const tick of this.#ticks) {
      const [timeMs, name] = [this.#timeOf(tick), this.#nameOf(tick)];
      if (timeMs < this.#beatMs) continue;
      if (name === IDLE) startMs = undefined;
      else if (startMs === undefined) runs.push([startMs = timeMs, timeMs]);
      else if (name !== PROGRAM) runs.at(-1)![1] = timeMs;
    }
    for (const run of runs) if (run[1] - run[0] >= stallMs) this.#addStall(...run);
  }

  #timeOf({ timeUs }: Tick): number {
    return timeUs / 1_000 + this.#offsetMs;
  }

  #nameOf({ stack }: Pick<Tick, "stack">): string | undefined {
    return this.#builder.frames[this.#builder.stacks[stack]?.frame ?? -1]?.name;
  }

  #keep(event: Omit<TimelineEvent, "thread">): void {
    if (this.events.length < MAX_EVENTS) this.events.push({ ...event, thread: this.#thread });
    else this.dropped++;
  }

  #addCollections(ticks: readonly Tick[]): void {
    for (let at = 0; at < ticks.length; at++) {
      const startMs = this.#timeOf(ticks[at]!);
      let durationMs = 0;
      while (at < ticks.length && this.#nameOf(ticks[at]!) === GARBAGE_COLLECTOR) {
        durationMs += ticks[at++]!.durationUs / 1_000;
      }
      if (durationMs === 0) continue;
      this.#keep({ kind: "gc", name: "Garbage collection", startMs, durationMs, details: [] });
    }
  }

  #addStall(startMs: number, endMs: number): void {
    const times = new Map<number, number>();
    for (const tick of this.#ticks) {
      const timeMs = this.#timeOf(tick);
      if (timeMs < startMs || timeMs > endMs || this.#nameOf(tick) === IDLE) continue;
      times.set(tick.stack, (times.get(tick.stack) ?? 0) + tick.durationUs);
    }
    const stacks = [...times].sort((a, b) => b[1] - a[1]).map(([stack]) => stack);
    // V8 gives a collection no callers, so the costliest code is shown as its cause.
    const shown = stacks.slice(
      0,
      this.#nameOf({ stack: stacks[0] ?? -1 }) === GARBAGE_COLLECTOR ? 2 : 1,
    );
    const details = shown.flatMap((stack) => framesOf(this.#builder, stack))
      .map((id) => labelOf(this.#builder.frames[id]!))
      // A recursion is one line.
      .filter((label, at, all) => label !== all[at - 1]);
    const name = details[0] ?? "(waiting for the processor)";
    this.#keep({ kind: "stall", name, startMs, durationMs: endMs - startMs, details });
  }
}
