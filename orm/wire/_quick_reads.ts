/** Remembers which reads are quick and may run twice, and so may share a connection. */
import { microtask, systemClock } from "../../_internal/time.ts";
import { effectsOf, tokenize } from "./effects.ts";
import { MAX_VERDICT_AGE_MS, RENEW_VERDICT_AFTER_MS } from "./_function_verdicts.ts";
import { wordsOf } from "./_hidden_effects.ts";
import { currentSchemaVersion } from "./schema_version.ts";

/** The longest that a quick read takes, and that the reads of one group are expected to take. */
export const QUICK_MS = 10;
/** How many more quick runs than slow ones make a read count as quick. */
export const QUICK_RUNS = 8;
const MAX_TEXTS = 1_000;
const MAX_TEXT_LENGTH = 10_000;

/** A function that waits for a lock or for time to pass. */
const WAITS = /^"?pg_(?:sleep|(?:try_)?advisory)/;
/** A name with escapes, which does not show the words that the catalog has. */
const ESCAPED_NAME = /u&"/i;

/** Whether a text is one query that changes nothing and locks no rows. */
function isPlainRead(text: string): boolean {
  const { steps, isShareable } = effectsOf(text);
  if (!isShareable || steps.length !== 1 || steps[0] !== "read") return false;
  if (ESCAPED_NAME.test(text)) return false;

  // `FOR UPDATE` counts as a write already.
  const [words] = tokenize(text);
  return !words!.some((word, at) =>
    WAITS.test(word) || (word === "share" && ["for", "key"].includes(words![at - 1]!))
  );
}

/** The catalog's answer about one text. */
interface Verdict {
  readonly mayRepeat: boolean;
  readonly schemaVersion: number;
  readonly askedMs: number;
}

/** The runs of one read since it last held up a group. */
export class ReadHistory {
  readonly text: string;
  verdict: Verdict | undefined;
  #quickRuns = 0;
  #fastestMs = QUICK_MS;

  constructor(text: string) {
    this.text = text;
  }

  /**
   * The time that a run is expected to take, or `undefined` unless it has been quick. That is the
   * fastest run, since the others include waiting for the event loop.
   */
  get expectedMs(): number | undefined {
    return this.#quickRuns >= QUICK_RUNS ? this.#fastestMs : undefined;
  }

  /** Wraps a run, so that it is recorded. */
  timed<Connection, T>(run: (on: Connection) => Promise<T>): (on: Connection) => Promise<T> {
    return (connection) => {
      const startMs = systemClock.now();
      const record = () => this.record(systemClock.now() - startMs);
      const result = run(connection);
      result.then(record, record);
      return result;
    };
  }

  /** Records a run, from the time at which it got its connection. A group's is shared out. */
  record(durationMs: number): void {
    const isQuick = durationMs >= 0 && durationMs <= QUICK_MS;
    this.#quickRuns = Math.max(0, Math.min(QUICK_RUNS, this.#quickRuns + (isQuick ? 1 : -1)));
    if (isQuick) this.#fastestMs = Math.min(this.#fastestMs, durationMs);
  }

  /** Starts over. */
  forget(): void {
    this.#quickRuns = 0;
    this.#fastestMs = QUICK_MS;
  }
}

/** Returns the words that lead to an effect; see `_hidden_effects.ts`. */
type FindEffects = (words: Iterable<string>) => Promise<ReadonlySet<string>>;

/** The histories of a pool's reads. */
export class QuickReads {
  readonly #histories = new Map<string, ReadHistory | null>();
  readonly #findEffects: FindEffects;
  /** The reads that were quick since the last lookup. The next one covers them all. */
  readonly #wanted = new Set<ReadHistory>();
  #isLookingUp = false;

  constructor(findEffects: FindEffects) {
    this.#findEffects = findEffects;
  }

  /** Returns the history of a read whose text is plain, and `null` for any other statement. */
  historyOf(text: string): ReadHistory | null {
    if (text.length > MAX_TEXT_LENGTH) return null;

    let history = this.#histories.get(text);
    if (history === undefined) {
      if (this.#histories.size >= MAX_TEXTS) {
        this.#histories.clear();
        this.#wanted.clear();
      }
      history = isPlainRead(text) ? new ReadHistory(text) : null;
      this.#histories.set(text, history);
    }
    return history;
  }

  /** Whether a read is quick, and has no effect. Asks the catalog, but never waits for it. */
  mayGroup(history: ReadHistory): boolean {
    if (history.expectedMs === undefined) return false;

    const { verdict } = history;
    const isCurrent = verdict?.schemaVersion === currentSchemaVersion();
    const ageMs = isCurrent ? Math.abs(systemClock.now() - verdict.askedMs) : Infinity;
    this.#wanted.add(history);
    if (ageMs >= RENEW_VERDICT_AFTER_MS && !this.#isLookingUp) {
      this.#isLookingUp = true;
      // The pool may be in the middle of handing out a connection.
      microtask(() => this.#lookUp());
    }
    return ageMs < MAX_VERDICT_AGE_MS && verdict!.mayRepeat;
  }

  async #lookUp(): Promise<void> {
    const asked = { schemaVersion: currentSchemaVersion(), askedMs: systemClock.now() };
    const reads = [...this.#wanted].map((history) => ({ history, words: wordsOf(history.text) }));
    this.#wanted.clear();

    // A server that cannot answer, such as one with another catalog, gets no groups.
    const doubtful = await this.#findEffects(new Set(reads.flatMap(({ words }) => words)))
      .catch(() => undefined);
    this.#isLookingUp = false;

    for (const { history, words } of reads) {
      const mayRepeat = doubtful !== undefined && !words.some((word) => doubtful.has(word));
      history.verdict = { mayRepeat, ...asked };
    }
  }
}
