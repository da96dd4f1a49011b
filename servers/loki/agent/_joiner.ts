/**
 * Joins lines into records: first the pieces into which Docker has cut a line, then the lines of a
 * multi-line rule. Like Promtail's stages, it keeps apart the streams that share an input.
 */
import type { Details } from "./_entries.ts";

/** How lines are joined into one record. */
export interface MultilineRule {
  /** Tells whether a line belongs to the record before it. */
  continues(line: string): boolean;
  /** Whether the rule's pattern matches the lines that continue, and not those that start. */
  readonly matchesContinuation?: boolean;
  /** Whether lines before the first start stay apart, as in Promtail. */
  readonly needsStart?: boolean;
  readonly maxLines: number;
  /** How long the last record waits for another line. */
  readonly timeoutMs: number;
}

/** Why a record is not a whole line: its rest is the next record, was dropped, or has not come. */
export type Incomplete = "split" | "cut" | "no_newline";

/** `details` are those of the record's first line, if it came in a wrapper. */
export type TakeRecord = (
  text: string,
  incomplete: Incomplete | undefined,
  details?: Details,
) => void;

/** The part that has waited long enough: nothing, a group of whole lines, or also a line without its end. */
export type Flush = "nothing" | "group" | "all";

/** A line, or a piece of one. */
export interface Part {
  readonly text: string;
  readonly sizeBytes: number;
  /** Its place in the input. */
  readonly start: number;
  readonly end: number;
  readonly incomplete?: Incomplete | undefined;
  /** The line from which the text was unwrapped. */
  readonly wrapper?: string | undefined;
  readonly details?: Details;
  /** The cursor from which the input would give it again. */
  readonly cursor?: string | undefined;
}

interface Draft {
  readonly first: Part;
  text: string;
  sizeBytes: number;
  end: number;
  lines: number;
  incomplete: Incomplete | undefined;
  isOpen: boolean;
  rule?: MultilineRule | undefined;
  /** The time and the number of its last part. */
  lastMs: number;
  lastPart: number;
}

/** A record stops waiting when other streams are this far ahead, unless the rule says otherwise. */
const PATIENCE = { timeoutMs: 5000, maxLines: 500 };
/** Records that keep overlapping are ended when they span this many of the longest lines. */
const MAX_HELD_LINES = 4, MIN_HELD_BYTES = 256 * 1024;

export class Joiner {
  readonly #rule: MultilineRule | undefined;
  readonly #maxLineBytes: number;
  /** In the order of their first parts. */
  readonly #drafts: Draft[] = [];
  /** By stream: the record that takes more lines, and the line that takes more pieces. */
  readonly #groups = new Map<string, Draft>();
  readonly #pieces = new Map<string, Draft>();
  #stream = "";
  #nowMs = NaN;
  #parts = 0;

  constructor(rule: MultilineRule | undefined, maxLineBytes: number) {
    this.#rule = rule;
    this.#maxLineBytes = maxLineBytes;
  }

  /** The first part that was not handed over. */
  get rest(): Part | undefined {
    return this.#drafts[0]?.first;
  }

  add(part: Part): void {
    const { text, sizeBytes, end, details } = part;
    // A line without a wrapper, as in a stack trace, is of the stream before it.
    const stream = this.#stream = details?.stream ?? this.#stream;
    const lastMs = this.#nowMs = details?.stamp?.[0] ?? this.#nowMs, lastPart = ++this.#parts;
    const incomplete = part.incomplete ?? (details?.isPiece ? "split" : undefined);
    let line = details && this.#pieces.get(stream);
    if (line && line.sizeBytes + sizeBytes <= this.#maxLineBytes) {
      line.text += text;
      line.sizeBytes += sizeBytes;
      Object.assign(line, { end, incomplete, lastMs, lastPart });
    } else {
      if (line) this.#endStream(stream);
      line = {
        first: part,
        text,
        sizeBytes,
        end,
        lines: 1,
        incomplete,
        isOpen: true,
        lastMs,
        lastPart,
      };
      this.#drafts.push(line);
    }
    if (details?.isPiece) this.#pieces.set(stream, line);
    else {
      if (details) this.#pieces.delete(stream);
      const staged = line.first.details?.resume?.(line.text, "grouped");
      line.text = staged?.line ?? line.text;
      if (staged?.isDropped) line.isOpen = false;
      else this.#group(staged?.stream ?? stream, line, staged ? staged.multiline : this.#rule);
    }
  }

  /** Hands over the first records, up to the last place in the input that none reaches across. */
  take(flush: Flush, take: TakeRecord): void {
    for (const stream of [...this.#groups.keys(), ...this.#pieces.keys()]) {
      const pieces = this.#pieces.get(stream);
      const isOver = pieces
        ? flush === "all" || this.#isLeftBehind(pieces, PATIENCE)
        : flush !== "nothing" ||
          this.#isLeftBehind(this.#groups.get(stream), this.#groups.get(stream)?.rule ?? PATIENCE);
      if (isOver) this.#endStream(stream);
    }
    const drafts = this.#drafts, count = this.#finishedCount();
    const heldBytes = (drafts.at(-1)?.end ?? 0) - (this.rest?.start ?? 0);
    const maxHeldBytes = Math.max(MIN_HELD_BYTES, MAX_HELD_LINES * this.#maxLineBytes);
    if (count === 0 && heldBytes > maxHeldBytes) return this.take("all", take);
    for (const { text, incomplete, first } of drafts.splice(0, count)) {
      take(text, incomplete, first.details);
    }
  }

  #isLeftBehind(draft: Draft | undefined, { timeoutMs, maxLines }: typeof PATIENCE): boolean {
    if (draft === undefined) return false;
    return this.#nowMs - draft.lastMs > timeoutMs || this.#parts - draft.lastPart > maxLines;
  }

  #finishedCount(): number {
    let count = 0, reach = 0;
    for (const [index, draft] of this.#drafts.entries()) {
      if (draft.first.start >= reach) count = index;
      if (draft.isOpen) return count;
      reach = Math.max(reach, draft.end);
    }
    return this.#drafts.length;
  }

  #endStream(stream: string): void {
    for (const open of [this.#groups, this.#pieces]) {
      const draft = open.get(stream);
      if (draft) draft.isOpen = false;
      open.delete(stream);
    }
  }

  /** Adds a whole line to its stream's record, or lets it begin the next. */
  #group(stream: string, line: Draft, rule: MultilineRule | undefined): void {
    const group = this.#groups.get(stream), { sizeBytes, end, lastMs, lastPart } = line;
    if (group && group.rule === rule && this.#continues(group, line)) {
      group.text += `\n${line.text}`;
      group.sizeBytes += sizeBytes + 1;
      group.lines++;
      Object.assign(group, { end, lastMs, lastPart });
      this.#drafts.splice(this.#drafts.lastIndexOf(line), 1);
      return;
    }
    if (group) group.isOpen = false;
    line.rule = rule;
    line.isOpen = rule !== undefined && !line.incomplete &&
      !(rule.needsStart && !group && rule.continues(line.text));
    if (line.isOpen) this.#groups.set(stream, line);
    else this.#groups.delete(stream);
  }

  #continues(group: Draft, { text, sizeBytes, incomplete, first: { wrapper } }: Draft): boolean {
    const rule = group.rule!;
    if (incomplete || group.lines >= rule.maxLines) return false;
    if (group.sizeBytes + 1 + sizeBytes > this.#maxLineBytes) return false;
    if (wrapper === undefined) return rule.continues(text);
    // A pattern may have been written for the wrapper, which shows when it misses the text.
    if (rule.matchesContinuation) return rule.continues(text) || rule.continues(wrapper);
    return rule.continues(text) && (rule.continues(wrapper) || !rule.continues(group.first.text));
  }
}
