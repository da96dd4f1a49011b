/**
 * Reads lines in order. Chunks are opened as the scan reaches their time. Where more overlap than its
 * memory holds, it keeps a window of each, and reads the chunk again for the next window.
 *
 * A scan pins no file: if a flush, a deletion or an eviction replaces what it was about to read, it
 * plans again from the last line that it returned.
 */
import { detach } from "../../../_internal/detach.ts";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { getLabel } from "../../series/internal.ts";
import { LogsError } from "../errors.ts";
import type { ChooseRows } from "./chunk.ts";
import { CHUNK_WORK, type Contents } from "./contents.ts";
import {
  comparePositions,
  type Entry,
  ENTRY_BYTES,
  type Position,
  shifted,
  sizeOf,
  type Stream,
} from "./entry.ts";
import type { HeadStream } from "./_head.ts";
import { Merge, type Window } from "./_merge.ts";
import type { Needle } from "./needle.ts";
import type { Chunk, Segment } from "./segment.ts";

export interface Scan {
  /** Only lines strictly between these two count. */
  readonly low: Position;
  readonly high: Position;
  /** Only lines that arrived after this one count. Default: all. */
  readonly afterSequence?: number;
  /** The last line that counts. Default: the last one when the scan starts. */
  readonly untilSequence?: number;
  readonly isBackward?: boolean;
  /** Lets the scan leave out lines that lack one of them. It does not have to. */
  readonly needles?: readonly Needle[];
  /** Lets the scan return lines without their text and metadata. */
  readonly skipsText?: boolean;
  readonly signal?: AbortSignal | undefined;
  includes(stream: Stream): boolean;
  /** Hears that lines are missing. */
  warn(message: string): void;
}

/** A chunk, or the lines of one stream in a head. */
export type Part =
  | { readonly owner: Segment; readonly of: Chunk }
  | { readonly owner: { readonly isGone: boolean }; readonly of: HeadStream };

/** The memory of the lines that are handed over at once. */
export const GROUP_BYTES = 256 * 1024;
/** The share of a scan's memory for whole chunks. The rest is divided among all that overlap. */
const WHOLE_SHARE = 0.25;
/** A window of recent lines costs a sort of all that their stream has, so there are few. */
const MAX_HEAD_WINDOWS = 16;

/** The parts that may have lines for a scan. */
export function partsOf(contents: Contents, scan: Scan): Part[] {
  const { low, high, afterSequence = 0, untilSequence = Infinity } = scan;
  const startsMs = new Map<Stream, number>(), parts: Part[] = [];
  const overlaps = ({ stream, minMs, maxMs }: Chunk | HeadStream) => {
    let startMs = startsMs.get(stream);
    if (startMs === undefined) {
      startMs = scan.includes(stream) ? Math.max(low.timeMs, contents.expiryOf(stream)) : Infinity;
      startsMs.set(stream, startMs);
    }
    return maxMs >= startMs && minMs <= high.timeMs;
  };
  for (const owner of contents.segments) {
    if (owner.maxMs < low.timeMs || owner.minMs > high.timeMs) continue;
    for (const of of owner.chunks) {
      const hasArrivals = of.maxSequence > afterSequence && of.minSequence <= untilSequence;
      if (hasArrivals && overlaps(of)) parts.push({ owner, of });
    }
  }
  for (const owner of contents.heads) {
    for (const of of owner.streams.values()) {
      if (of.entries.at(-1)!.sequence > afterSequence && overlaps(of)) parts.push({ owner, of });
    }
  }
  return parts;
}

/** Reads a chunk, unless its filter rules it out or it is damaged. */
export function readChunk(
  contents: Contents,
  segment: Segment,
  chunk: Chunk,
  { needles = [], skipsText, warn }: Pick<Scan, "needles" | "skipsText" | "warn">,
  choose?: ChooseRows,
): Entry[] {
  const telling = needles.filter((it) =>
    it.hasTokens && !getLabel(chunk.stream.labels, it.label ?? "")
  );
  if (telling.length > 0 && !segment.mayContain(chunk, telling)) return [];
  contents.counts.chunksRead++;
  try {
    return segment.readEntries(
      chunk,
      !skipsText,
      needles.filter((it) => it.label === undefined),
      choose,
    );
  } catch (error) {
    if (!(error instanceof LogsError)) throw error;
    contents.reportDamage(chunk, error.message);
    warn(error.message);
    return [];
  }
}

/** Whether a line is within the scan's times and arrivals. */
export function isSelected(
  entry: Entry,
  { low, high, afterSequence = 0, untilSequence = Infinity }: Scan,
): boolean {
  return entry.sequence > afterSequence && entry.sequence <= untilSequence &&
    comparePositions(entry, low) > 0 && comparePositions(entry, high) < 0;
}

/** The memory of a chunk's lines, and none for those that are in memory anyway. */
function decodedBytes({ of }: Part, { skipsText }: Scan): number {
  return "entries" in of ? 0 : of.lines * ENTRY_BYTES + (skipsText ? 0 : of.textBytes);
}

function positionOf(entry: Entry | undefined): Position | undefined {
  return entry && shifted(entry, 0);
}

function totalSize(entries: readonly Entry[]): number {
  return entries.reduce((sum, entry) => sum + sizeOf(entry), 0);
}

/** The first of some lines that fit, and one at least. */
function firstOf(all: readonly Entry[], maxBytes: number): Window {
  let count = 0, sizeBytes = 0;
  while (count < all.length && (count === 0 || sizeBytes < maxBytes)) {
    sizeBytes += sizeOf(all[count++]!);
  }
  return { entries: all.slice(0, count), sizeBytes, next: positionOf(all[count]) };
}

/**
 * Reads the first lines of a part that the scan selects, up to about `maxBytes`. If the part may not be
 * due yet, the window can be empty and only tell where they start.
 */
function read(
  contents: Contents,
  part: Part,
  scan: Scan,
  maxBytes: number,
  isDue: boolean,
): Window {
  const { of } = part, owner = part.owner as Segment, expiryMs = contents.expiryOf(of.stream);
  const counts = (entry: Entry) => entry.timeMs >= expiryMs && isSelected(entry, scan);
  const inOrder = <Item>(items: Item[]) => scan.isBackward ? items.reverse() : items;
  if ("entries" in of) {
    const needle = scan.needles?.find((it) => it.label === undefined);
    const all = of.entries
      .filter((entry) => counts(entry) && (!needle || needle.find(entry.line, 0) >= 0));
    const leastBytes = totalSize(all) / MAX_HEAD_WINDOWS;
    return firstOf(inOrder(all.sort(comparePositions)), Math.max(maxBytes, leastBytes));
  }
  const wholeBytes = decodedBytes(part, scan);
  if (wholeBytes <= maxBytes || scan.skipsText || scan.needles?.length) {
    const all = inOrder(readChunk(contents, owner, of, scan).filter(counts));
    if (wholeBytes <= maxBytes) return { entries: all, sizeBytes: wholeBytes, next: undefined };
    const window = firstOf(all, maxBytes);
    // A slice would keep the text of its whole chunk alive.
    for (const entry of window.entries) {
      entry.line = detach(entry.line);
      entry.metadata = detach(entry.metadata);
    }
    return window;
  }
  // The positions tell which lines to put together, which is most of the work.
  const count = isDue ? Math.ceil(of.lines * maxBytes / wholeBytes) : 0;
  const wanted = { warn: scan.warn, skipsText: !isDue };
  const entries = inOrder(readChunk(contents, owner, of, wanted, (positions) => {
    const rows: number[] = [];
    for (let i = 0; i < positions.count && rows.length <= count; i++) {
      const row = scan.isBackward ? positions.count - 1 - i : i;
      const timeMs = positions.timeAt(row);
      if (timeMs < scan.low.timeMs || timeMs > scan.high.timeMs) continue;
      if (counts(positions.entryAt(row))) rows.push(row);
    }
    return inOrder(rows);
  }));
  const next = entries.length > count ? positionOf(entries.pop()) : undefined;
  return { entries, sizeBytes: totalSize(entries), next };
}

/** One scan's way through the parts. */
class Reader {
  readonly #contents: Contents;
  readonly #sign: number;
  readonly #open: Merge<Part>;
  #scan: Scan;
  /** The parts that were not begun, the next one last. */
  #waiting: Part[] = [];
  #last: Position | undefined;
  #lastRead: Part | undefined;
  #deliveredBytes = 0;

  constructor(contents: Contents, scan: Scan) {
    this.#contents = contents;
    this.#scan = { ...scan, untilSequence: scan.untilSequence ?? contents.sequence };
    this.#sign = scan.isBackward ? -1 : 1;
    this.#open = new Merge(this.#sign);
    this.#plan();
  }

  get isDone(): boolean {
    return this.#waiting.length + this.#open.size === 0;
  }

  /** Returns the next lines, after one read at most. */
  next(): Entry[] {
    const open = this.#open, { scanMemory } = this.#contents;
    // The caller may keep a copy of each line.
    if (open.sizeBytes > 0) scanMemory.reserve(open, GROUP_BYTES, this.#deliveredBytes);
    const ready = open.take(this.#horizon, GROUP_BYTES);
    if (ready.length > 0) return this.#deliver(ready);
    const due = open.due(this.#horizon), part = due?.part ?? this.#waiting.pop()!;
    if (part.owner.isGone) {
      this.#plan();
      return [];
    }
    scanMemory.reserve(open, decodedBytes(part, this.#scan), this.#deliveredBytes);
    const scan = due ? this.#after(shifted(due.position, -this.#sign)) : this.#scan;
    // The index does not tell the first line of a chunk in which the scan starts.
    const isDue = due !== undefined || this.#startOf(part) >= this.#start;
    const window = read(this.#contents, part, scan, this.#windowBytes(part), isDue);
    if (due) open.resume(window);
    else open.add(part, window);
    this.#lastRead = part;
    // Another scan may take the window away before the next call.
    return this.#deliver(open.take(this.#horizon, GROUP_BYTES));
  }

  [Symbol.dispose](): void {
    this.#contents.scanMemory.leave(this.#open);
  }

  #deliver(group: Entry[]): Entry[] {
    this.#last = positionOf(group.at(-1)) ?? this.#last;
    this.#deliveredBytes += totalSize(group);
    return group;
  }

  #startOf({ of }: Part): number {
    return this.#sign > 0 ? of.minMs : -of.maxMs;
  }

  get #start(): number {
    return this.#sign > 0 ? this.#scan.low.timeMs : -this.#scan.high.timeMs;
  }

  get #horizon(): number {
    const next = this.#waiting.at(-1);
    return next ? this.#startOf(next) : Infinity;
  }

  #after(position: Position): Scan {
    return this.#sign > 0 ? { ...this.#scan, low: position } : { ...this.#scan, high: position };
  }

  #plan(): void {
    if (this.#last) this.#scan = this.#after(this.#last);
    this.#open.clear();
    this.#waiting = partsOf(this.#contents, this.#scan)
      .sort((a, b) => this.#startOf(b) - this.#startOf(a));
  }

  #windowBytes(part: Part): number {
    const budgetBytes = this.#contents.scanMemory.budgetBytes(this.#deliveredBytes);
    const wholeBytes = WHOLE_SHARE * budgetBytes, waiting = this.#waiting;
    // A part that is read twice in a row has had no lines of others in between.
    if (part === this.#lastRead) return wholeBytes;
    const end = this.#sign > 0 ? part.of.maxMs : -part.of.minMs;
    let later = 0;
    for (let step = 2 ** 30; step >= 1; step /= 2) {
      const other = waiting[later + step - 1];
      if (other && this.#startOf(other) > end) later += step;
    }
    const overlapping = this.#open.size + waiting.length - later + 1;
    return Math.max(wholeBytes - this.#open.sizeBytes, (budgetBytes - wholeBytes) / overlapping);
  }
}

/** Yields the lines in groups. A group is empty after work that found nothing. */
export async function* scanEntries(contents: Contents, scan: Scan): AsyncGenerator<Entry[], void> {
  using reader = new Reader(contents, scan);
  for (const reason of contents.unreadable) scan.warn(reason);
  if (reader.isDone) yield [];
  while (!reader.isDone) {
    await turnIfDue(CHUNK_WORK);
    scan.signal?.throwIfAborted();
    contents.checkOpen();
    yield reader.next();
  }
}
