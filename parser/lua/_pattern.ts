/** Matches Lua's patterns by backtracking, on a stack of its own and in counted steps. */
import { raise } from "./_errors.ts";
import type { Machine } from "./_machine.ts";
import {
  type ByteSet,
  compilePattern,
  type Item,
  type Pattern,
  type Repetition,
} from "./_pattern_items.ts";

const NO_MATCH = -1;
/** The machine is told of the work done at least this often, so that it can end a slow match. */
const REPORT_STEPS = 4096;

function isRepetition(item: Item): item is Repetition {
  return item.kind === "greedy" || item.kind === "lazy";
}

/** Whether the text has a byte of a set at a position. */
function hasAt(set: ByteSet, text: string, at: number): boolean {
  return at < text.length && set[text.charCodeAt(at)] === 1;
}

/** The end of the run of a set's bytes that begins at `from` and stops at `limit` at the latest. */
function endOfRun(text: string, set: ByteSet, from: number, limit: number): number {
  let end = from;
  while (end < limit && set[text.charCodeAt(end)] === 1) end++;
  return end;
}

/** One pattern on one text. */
export class Matcher {
  /** The start and end of the last match. */
  start = 0;
  end = 0;
  readonly #pattern: Pattern;
  /** The position at which the match passed each mark. Passing it again overwrites that. */
  readonly #marks: number[] = [0, 0, 0, 0];
  /** The repetitions passed so far, three numbers each: the item's index, its start and its end. */
  readonly #trail: number[] = [0, 0, 0, 0, 0, 0];
  #steps = 0;

  /**
   * @param machine Is told how much work it was.
   * @param text The text.
   * @param pattern The pattern.
   * @param isAnchored Whether the pattern begins with a `^` that is an anchor.
   */
  constructor(
    readonly machine: Machine,
    readonly text: string,
    pattern: string,
    readonly isAnchored: boolean = pattern[0] === "^",
  ) {
    this.#pattern = compilePattern(pattern, isAnchored, machine);
  }

  /** Finds the first match from a position on; false when there is none. */
  search(from: number): boolean {
    const { text } = this;
    const { firstBytes } = this.#pattern;
    const last = this.isAnchored ? Math.min(from, text.length) : text.length;

    let start = from;
    let end = NO_MATCH;
    for (; start <= last; start++) {
      if (firstBytes !== undefined && !hasAt(firstBytes, text, start)) continue;
      end = this.#matchAt(start);
      if (end !== NO_MATCH) break;
    }

    this.#steps += start - from + 8;
    this.#account();
    this.start = start;
    this.end = end;
    return end !== NO_MATCH;
  }

  /** The start of the search for the next match. */
  get next(): number {
    return this.end > this.start ? this.end : this.end + 1;
  }

  #account(): void {
    this.machine.spend(this.#steps >> 3);
    this.#steps = 0;
  }

  /** Returns the end of the match that begins at a position. */
  #matchAt(start: number): number {
    const { items } = this.#pattern;
    const trail = this.#trail;
    let top = 0;
    let at = start;

    for (let index = 0; index < items.length; index++) {
      if (++this.#steps > REPORT_STEPS) this.#account();

      const item = items[index]!;
      if (isRepetition(item)) {
        trail[top++] = index;
        trail[top++] = at;
        at = this.#firstEnd(item, at);
        trail[top++] = at;
        if (at === NO_MATCH) top -= 3;
      } else {
        at = this.#pass(item, at);
      }

      // After a failure, go on behind the latest repetition that can end elsewhere.
      while (at === NO_MATCH) {
        if (top === 0) return NO_MATCH;
        index = trail[top - 3]!;
        at = this.#nextEnd(items[index] as Repetition, trail[top - 2]!, trail[top - 1]!);
        trail[top - 1] = at;
        if (at === NO_MATCH) top -= 3;
      }
    }
    return at;
  }

  /** The end that a repetition prefers. */
  #firstEnd({ kind, set, min, max }: Repetition, start: number): number {
    if (kind === "lazy") return start;

    const end = endOfRun(this.text, set, start, Math.min(this.text.length, start + max));
    this.#steps += end - start;
    return end - start >= min ? end : NO_MATCH;
  }

  /** The next end to try after `failed`. It passes over those where the rest cannot begin. */
  #nextEnd({ kind, set, min, follow }: Repetition, start: number, failed: number): number {
    const { text } = this;
    if (kind === "greedy") {
      for (let end = failed - 1; end >= start + min; end--) {
        if (follow === undefined || hasAt(follow, text, end)) return end;
      }
      return NO_MATCH;
    }

    for (let end = failed + 1; hasAt(set, text, end - 1); end++) {
      this.#steps++;
      if (follow === undefined || hasAt(follow, text, end)) return end;
    }
    return NO_MATCH;
  }

  /** Returns the position behind an item that can match in only one way. */
  #pass(item: Exclude<Item, Repetition>, at: number): number {
    const { text } = this;
    switch (item.kind) {
      case "byte":
        return hasAt(item.set, text, at) ? at + 1 : NO_MATCH;
      case "mark":
        this.#marks[item.mark] = at;
        return at;
      case "end":
        return at === text.length ? at : NO_MATCH;
      case "frontier": {
        // Outside the text, the byte counts as zero.
        const isBeforeInSet = item.set[text.charCodeAt(at - 1) || 0] === 1;
        return !isBeforeInSet && item.set[text.charCodeAt(at) || 0] === 1 ? at : NO_MATCH;
      }
      case "balanced":
        return this.#passBalanced(item.opener, item.closer, at);
      case "backreference": {
        const captured = this.capture(item.capture);
        if (typeof captured === "number") return NO_MATCH;
        this.#steps += captured.length;
        return text.startsWith(captured, at) ? at + captured.length : NO_MATCH;
      }
      case "error":
        return raise(item.message);
    }
  }

  #passBalanced(opener: number, closer: number, from: number): number {
    const { text } = this;
    if (text.charCodeAt(from) !== opener) return NO_MATCH;

    let at = from + 1;
    let depth = 1;
    for (; depth > 0 && at < text.length; at++) {
      const byte = text.charCodeAt(at);
      depth += byte === closer ? -1 : Number(byte === opener);
    }
    this.#steps += at - from;
    return depth === 0 ? at : NO_MATCH;
  }

  /** The text of the last match. */
  get whole(): string {
    return this.text.slice(this.start, this.end);
  }

  /** The value of a capture; the whole match where the pattern has none. */
  capture(index: number): string | number {
    switch (this.#pattern.captures[index]) {
      case "text":
        return this.text.slice(this.#marks[2 * index], this.#marks[2 * index + 1]);
      case "position":
        return this.#marks[2 * index]! + 1;
      case "unfinished":
        return raise("unfinished capture");
      default:
        return index === 0 ? this.whole : raise("invalid capture index");
    }
  }

  /** Adds the captures to a list. */
  appendCaptures(values: unknown[]): unknown[] {
    for (let i = 0; i < this.#pattern.captures.length; i++) values.push(this.capture(i));
    return values;
  }

  /** The captures as a function returns them; the whole match where the pattern has none. */
  results(): unknown {
    return this.#pattern.captures.length > 1 ? this.appendCaptures([]) : this.capture(0);
  }
}

/** Whether a pattern is plain text. */
export function isPlain(pattern: string): boolean {
  return !/[\^$*+?.([%-]/.test(pattern);
}
