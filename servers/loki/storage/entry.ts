/** A line inside the store, and the order of all lines. */
import { type Clock, nanosOf, preciseNow } from "../../../_internal/time.ts";
import { getLabel, type LabelList, labelsKey, toLabelObject } from "../../series/internal.ts";
import { SOURCE_LABELS } from "../protocol.ts";

/** A place in the order of lines: by time, and then by arrival. */
export interface Position {
  readonly timeMs: number;
  /** The nanoseconds after `timeMs`, below a million. */
  readonly nanos: number;
  /** The number in the order of arrival, from 1 on. 0 lies before all lines of that time. */
  readonly sequence: number;
}

/** The lines with one set of labels. */
export class Stream {
  readonly key: string;
  readonly source: string;
  readonly labelObject: Readonly<Record<string, string>>;
  /** No line of the stream is later than this. */
  #latestMs = -Infinity;
  #latestNanos = 0;

  constructor(readonly labels: LabelList) {
    this.key = labelsKey(labels);
    this.source = sourceOf(labels);
    this.labelObject = Object.freeze(toLabelObject(labels));
  }

  /** Whether the stream may have a line at this time or later. */
  hasReached(timeMs: number, nanos: number): boolean {
    return timeMs < this.#latestMs || (timeMs === this.#latestMs && nanos <= this.#latestNanos);
  }

  /** Notes the time of a line. */
  reach(timeMs: number, nanos: number): void {
    if (this.hasReached(timeMs, nanos)) return;
    this.#latestMs = timeMs;
    this.#latestNanos = nanos;
  }
}

export function sourceOf(labels: LabelList): string {
  return SOURCE_LABELS.map((name) => getLabel(labels, name)).find(Boolean) ?? "unknown";
}

/** A line on its way in. Its `sequence` and `stream` are set when it is stored. */
export class Entry implements Position {
  sequence = 0;
  stream: Stream = undefined!;

  /** `metadata` is a JSON array of names and values in turn, or empty. */
  constructor(
    public timeMs: number,
    public nanos: number,
    public line: string,
    public metadata: string,
  ) {}
}

/** Lines of one stream, in their order of arrival. */
export interface Run {
  readonly labels: LabelList;
  readonly entries: Entry[];
}

/** Lines that are stored together or not at all. */
export interface Batch {
  readonly runs: readonly Run[];
  /** The sender and its name for the batch, by which a repetition is recognized. Both may be empty. */
  readonly agent: string;
  readonly id: string;
  /** Whether a line beyond `maxFutureMs` is refused. Otherwise it gets its time of arrival. */
  readonly refusesFuture?: boolean;
  /** Whether a line is left out if its stream has it already, with the same time and metadata. */
  readonly dropsRepeats?: boolean;
}

export const FIRST: Position = { timeMs: -Infinity, nanos: 0, sequence: 0 };
export const LAST: Position = { timeMs: Infinity, nanos: 0, sequence: 0 };
/** The memory that a line takes beside its text. */
export const ENTRY_BYTES = 96;

export function comparePositions(a: Position, b: Position): number {
  if (a.timeMs !== b.timeMs) return a.timeMs < b.timeMs ? -1 : 1;
  return a.nanos - b.nanos || a.sequence - b.sequence;
}

/** The position before all lines of a time. */
export function positionAt(timeMs: number, nanos = 0): Position {
  return { timeMs, nanos, sequence: 0 };
}

/** The position of a line that gets the time of its arrival. */
export function positionNow(clock: Clock): Position {
  const timeMs = preciseNow(clock);
  return positionAt(Math.floor(timeMs), nanosOf(timeMs));
}

/** The position that is some arrivals away from a line, at the same time. */
export function shifted({ timeMs, nanos, sequence }: Position, by: number): Position {
  return { timeMs, nanos, sequence: sequence + by };
}

export function sizeOf(entry: Entry): number {
  return entry.line.length + entry.metadata.length + ENTRY_BYTES;
}

export function formatNanoseconds({ timeMs, nanos }: Position): string {
  return nanos === 0 ? `${timeMs}000000` : timeMs + String(nanos).padStart(6, "0");
}

/** Reads epoch nanoseconds in decimal. */
export function parseNanoseconds(text: string): Position | undefined {
  if (text.length === 0 || text.length > 19) return undefined;
  let timeMs = 0, nanos = 0;
  for (let i = 0; i < text.length; i++) {
    const digit = text.charCodeAt(i) - 48;
    if (digit < 0 || digit > 9) return undefined;
    if (i < text.length - 6) timeMs = 10 * timeMs + digit;
    else nanos = 10 * nanos + digit;
  }
  return positionAt(timeMs, nanos);
}

export function formatId(position: Position): string {
  return `${formatNanoseconds(position)}-${position.sequence}`;
}

export function parseId(id: string): Position | undefined {
  const [, time = "", sequence] = /^(\d+)-(\d{1,15})$/.exec(id) ?? [];
  const position = parseNanoseconds(time);
  return position && shifted(position, Number(sequence));
}

export function encodeMetadata(pairs: readonly string[]): string {
  return pairs.length === 0 ? "" : JSON.stringify(pairs);
}

export function decodeMetadata(metadata: string): string[] {
  return metadata === "" ? [] : JSON.parse(metadata);
}
