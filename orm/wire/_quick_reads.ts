/** Remembers which reads have been quick, and so may share a connection while others are idle. */
import { effectsOf, tokenize } from "./effects.ts";

/** The longest that a quick read takes, and that the reads of one group are expected to take. */
export const QUICK_MS = 10;
/** How many quick runs in a row make a read count as quick. */
const QUICK_RUNS = 8;
const MAX_TEXTS = 1_000;
const MAX_TEXT_LENGTH = 10_000;

/** A function that waits for a lock or for time to pass. */
const WAITS = /^"?pg_(?:sleep|(?:try_)?advisory)/;

/** Whether a text is one query that changes nothing and locks no rows. */
function isPlainRead(text: string): boolean {
  const { steps, isShareable } = effectsOf(text);
  if (!isShareable || steps.length !== 1 || steps[0] !== "read") return false;

  // `FOR UPDATE` counts as a write already.
  const [words] = tokenize(text);
  return !words!.some((word, at) =>
    WAITS.test(word) || (word === "share" && ["for", "key"].includes(words![at - 1]!))
  );
}

/** The runs of one read since its last slow one. */
export class ReadHistory {
  #quickRuns = 0;
  #fastestMs = QUICK_MS;

  /**
   * The time that a run is expected to take, or `undefined` unless it has been quick. That is the
   * fastest run, since the others include waiting for the event loop and for their group.
   */
  get expectedMs(): number | undefined {
    return this.#quickRuns >= QUICK_RUNS ? this.#fastestMs : undefined;
  }

  /** Records a run, from the time at which it got its connection. */
  record(durationMs: number): void {
    const isQuick = durationMs >= 0 && durationMs <= QUICK_MS;
    this.#quickRuns = isQuick ? this.#quickRuns + 1 : 0;
    this.#fastestMs = isQuick ? Math.min(this.#fastestMs, durationMs) : QUICK_MS;
  }
}

/** The histories of a pool's reads. */
export class QuickReads {
  readonly #histories = new Map<string, ReadHistory | null>();

  /** Returns the history of a plain read, and `null` for any other statement. */
  historyOf(text: string): ReadHistory | null {
    if (text.length > MAX_TEXT_LENGTH) return null;

    let history = this.#histories.get(text);
    if (history === undefined) {
      if (this.#histories.size >= MAX_TEXTS) this.#histories.clear();
      history = isPlainRead(text) ? new ReadHistory() : null;
      this.#histories.set(text, history);
    }
    return history;
  }
}
