/**
 * Follows new lines. Sequence numbers join the history to the live part: each round of history
 * covers a range of them, and the live part starts after the last range.
 *
 * A cursor is `AFTER`: all lines up to that sequence number were seen; or, inside a round,
 * `AFTER:UNTIL:ID`: so were those up to `UNTIL` that sort before or at the line `ID`.
 */
import { Deque } from "@std/data-structures";
import { turnIfDue } from "../../_internal/event_loop.ts";
import { isHeapSpent } from "../series/internal.ts";
import { positionOfId, scanLines, scanSome, type Selection, toLogLine } from "./_selection.ts";
import { LogsError } from "./errors.ts";
import { type Line, runStages } from "./logql/line.ts";
import type { TailEvent } from "./protocol.ts";
import { CHUNK_WORK } from "./storage/contents.ts";
import {
  type Entry,
  FIRST,
  formatId,
  type Position,
  type Run,
  shifted,
  sizeOf,
  type Stream,
} from "./storage/entry.ts";
import type { Store } from "./storage/store.ts";

export interface TailGroup {
  readonly lines: readonly Line[];
  /** The matches that were left out after those lines. */
  readonly missed: number;
  readonly warnings: readonly string[];
  /** The place from which another tail goes on. */
  readonly cursor: string;
  readonly isLive: boolean;
}

export interface TailStart {
  readonly last?: number | undefined;
  readonly cursor?: string | undefined;
}

interface Round {
  readonly after: number;
  readonly until: number;
  readonly low: Position;
}

/** The lines that are examined at once. */
const SLICE_BYTES = 128 * 1024;
/** A tail whose query cannot keep up drops lines unexamined at this multiple of its buffer. */
const BACKLOG_FACTOR = 8;

/** The new lines of one tail. Writers only add to a list; the query runs for the reader, or later. */
class Feed {
  readonly #included = new WeakMap<Stream, boolean>();
  readonly #backlog = new Deque<{ entries: readonly Entry[]; sizeBytes: number }>();
  #backlogBytes = 0;
  /** The last write does not count as a backlog, however large it was. */
  #newestBytes = 0;
  #ready: Line[] = [];
  #readyBytes = 0;
  #missed = 0;
  #isDraining = false;
  wake = () => {};

  constructor(readonly selection: Selection, readonly maxBytes: number, public sequence: number) {}

  add(runs: readonly Run[]): void {
    const before = this.#backlogBytes;
    for (const { entries } of runs) {
      const { stream } = entries[0]!;
      if (!this.#included.has(stream)) this.#included.set(stream, this.selection.includes(stream));
      if (!this.#included.get(stream)) continue;
      for (let start = 0, end = 0; start < entries.length; start = end) {
        let sizeBytes = 0;
        while (end < entries.length && sizeBytes < SLICE_BYTES) {
          sizeBytes += sizeOf(entries[end++]!);
        }
        this.#backlog.pushBack({ entries: entries.slice(start, end), sizeBytes });
        this.#backlogBytes += sizeBytes;
      }
    }
    this.#newestBytes = this.#backlogBytes - before;
    while (this.#excessBytes > BACKLOG_FACTOR * Math.max(this.maxBytes, 2 ** 22)) {
      this.#missed += this.#pop().length;
    }
    if (!this.#isDraining && this.#excessBytes > this.maxBytes) this.#drain();
    if (this.#newestBytes > 0) this.wake();
  }

  get #excessBytes(): number {
    return this.#backlogBytes - this.#newestBytes;
  }

  #pop(): readonly Entry[] {
    const { entries, sizeBytes } = this.#backlog.popFront()!;
    this.#backlogBytes -= sizeBytes;
    this.sequence = entries.at(-1)!.sequence;
    return entries;
  }

  #examine(mayMiss: boolean): void {
    const isCrowded = mayMiss && isHeapSpent(SLICE_BYTES);
    for (const entry of this.#pop()) {
      const line = runStages(this.selection.stages, entry);
      if (!line) continue;
      if (isCrowded || (mayMiss && (this.#missed > 0 || this.#readyBytes > this.maxBytes))) {
        this.#missed++;
      } else {
        this.#ready.push(line);
        this.#readyBytes += sizeOf(entry);
      }
    }
  }

  async #drain(): Promise<void> {
    this.#isDraining = true;
    await turnIfDue(CHUNK_WORK);
    while (this.#excessBytes > this.maxBytes) {
      this.#examine(true);
      await turnIfDue(CHUNK_WORK);
    }
    this.#isDraining = false;
  }

  /** The next group, which may be empty; `undefined` if there is nothing to do. */
  take(): TailGroup | undefined {
    if (this.#ready.length === 0 && this.#missed === 0) {
      if (this.#backlog.length === 0) return undefined;
      const enough = this.#backlogBytes - SLICE_BYTES;
      while (this.#backlog.length > 0 && this.#backlogBytes > enough) this.#examine(false);
    }
    const group = {
      lines: this.#ready,
      missed: this.#missed,
      warnings: [],
      cursor: `${this.sequence}`,
      isLive: true,
    };
    this.#ready = [];
    this.#readyBytes = this.#missed = 0;
    return group;
  }

  clear(): void {
    this.#backlog.clear();
    this.#backlogBytes = this.#newestBytes = 0;
  }
}

function parseCursor(cursor: string): Round {
  const [, after, until = after, id] = /^(\d{1,15})(?::(\d{1,15}):(.+))?$/.exec(cursor) ?? [];
  if (after === undefined) throw new LogsError("bad_data", "the cursor is not that of a tail");
  return { after: Number(after), until: Number(until), low: id ? positionOfId(id) : FIRST };
}

/** Checks its arguments at once. No line is missed that arrives after the call. */
export function tail(
  store: Store,
  given: Selection,
  { last, cursor }: TailStart,
): AsyncGenerator<TailGroup, void> {
  const { contents } = store, { maxTails, maxTailBufferBytes } = contents.settings.limits;
  const warnings: string[] = [], until = contents.sequence, { signal } = given;
  const selection = { ...given, warn: (message: string) => void warnings.push(message) };
  const hasHistory = last === undefined ? given.low !== FIRST : last > 0;
  let first = cursor === undefined
    ? { after: hasHistory ? 0 : until, until, low: given.low }
    : parseCursor(cursor);
  if (first.until > until) {
    warnings.push(
      "the server has lost or replaced its lines; starting again with those that it has",
    );
    first = { after: 0, until, low: given.low };
  }
  const checkRoom = () => {
    if (store.listeners.size < maxTails) return;
    throw new LogsError(
      "rate_limited",
      `max concurrent tail requests limit exceeded (maxTails is ${maxTails})`,
    );
  };
  checkRoom();

  async function* history({ after, until, low }: Round): AsyncGenerator<TailGroup, void> {
    if (after >= until) return;
    for await (
      const lines of scanLines(contents, {
        ...selection,
        low,
        afterSequence: after,
        untilSequence: until,
      })
    ) {
      if (lines.length === 0) continue;
      const cursor = `${after}:${until}:${formatId(lines.at(-1)!.entry)}`;
      yield { lines, missed: 0, warnings: warnings.splice(0), cursor, isLive: false };
    }
  }

  return (async function* () {
    let feed: Feed | undefined;
    const wake = () => feed?.wake(),
      listener = (runs?: readonly Run[]) => runs ? feed?.add(runs) : wake();
    checkRoom();
    store.listeners.add(listener);
    signal?.addEventListener("abort", wake);
    try {
      if (cursor === undefined && last) {
        for await (
          const lines of scanSome(contents, {
            ...selection,
            untilSequence: until,
            isBackward: true,
          }, last)
        ) {
          if (lines.length > 0) first = { ...first, low: shifted(lines.at(-1)!.entry, -1) };
        }
      }
      yield* history(first);
      // A long history must not fill the buffer, so what arrived meanwhile is read from the store too.
      const second = { after: first.until, until: contents.sequence, low: FIRST };
      yield* history(second);
      const third = { after: second.until, until: contents.sequence, low: FIRST };
      feed = new Feed(selection, maxTailBufferBytes, third.until);
      yield* history(third);
      yield {
        lines: [],
        missed: 0,
        warnings: warnings.splice(0),
        cursor: `${third.until}`,
        isLive: true,
      };
      while (true) {
        await turnIfDue(CHUNK_WORK);
        signal?.throwIfAborted();
        const group = feed.take();
        if (group && group.lines.length + group.missed > 0) yield group;
        if (group) continue;
        contents.checkOpen();
        await new Promise<void>((resolve) => feed!.wake = resolve);
      }
    } finally {
      feed?.clear();
      store.listeners.delete(listener);
      signal?.removeEventListener("abort", wake);
    }
  })();
}

export function toTailEvents({ lines, missed, warnings, cursor, isLive }: TailGroup): TailEvent[] {
  const events: TailEvent[] = warnings.map((message) => ({ type: "warning", message }));
  for (const line of lines) events.push(toLogLine(line));
  if (missed > 0) events.push({ type: "missed", lines: missed });
  if (isLive) events.push({ type: "live", cursor });
  return events;
}
