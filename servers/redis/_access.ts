/**
 * When keys were used last, or how often: the words that eviction compares.
 *
 * By LRU a word is the time in seconds. By LFU it is 16 bits of minutes and a counter of 8 bits, which grows
 * ever more slowly and falls by one for each lfu-decay-time that the key was not used.
 */
import type { Config } from "./_config.ts";
import type { Dict } from "./data/dict.ts";
import type { Value } from "./data/values.ts";
import type { Running } from "./_running.ts";

/** Counter of a new key, so that it is not the first to go. */
const NEW_FREQUENCY = 5;
const MAX_FREQUENCY = 0xff;
/** The clock of LFU words starts again after this many minutes. */
const CLOCK_MINUTES = 2 ** 16;

/** The parts of the engine that access times need. */
export interface AccessHost {
  readonly now: number;
  readonly config: Config;
  readonly running: Running;
}

/** Access words of a server's keys. */
export class Access {
  /** Whether words hold frequencies. */
  lfu = false;
  /** Whether only changes count as a use. */
  #countsOnlyWrites = false;

  /** @param engine The server's state. */
  constructor(readonly engine: AccessHost) {}

  /** Takes the policy over. */
  applyConfig(): void {
    this.lfu = this.engine.config.text("maxmemory-policy").endsWith("lfu");
    this.#countsOnlyWrites = this.engine.config.text("maxmemory-policy").endsWith("lrm");
  }

  /** Notes an access. */
  touch(dict: Dict<Value>, at: number): void {
    const { engine } = this;
    const meta = dict.meta!;
    if (
      engine.running.client !== null && engine.running.client.noTouch &&
      engine.running.name !== "touch"
    ) return;
    if (this.#countsOnlyWrites && !engine.running.writes) return;
    if (!this.lfu) meta[at] = (engine.now / 1000) >>> 0;
    else meta[at] = lfuMinutes(engine.now) << 8 | this.#frequencyAfterUse(meta[at]!);
  }

  /**
   * One step up takes `lfu-log-factor` more uses, on average, than the step before. This gives the
   * table of counters by hits in Redis' page "Key eviction", which OBJECT FREQ shows.
   */
  #frequencyAfterUse(word: number): number {
    const { now, config } = this.engine;
    const frequency = lfuDecay(word, now, config);
    const usesPerStep = 1 + (frequency - NEW_FREQUENCY) * config.number("lfu-log-factor");
    return Math.min(MAX_FREQUENCY, frequency + Number(Math.random() * usesPerStep < 1));
  }

  /** Sets the word of a new key. */
  add(dict: Dict<Value>, at: number): void {
    const { now } = this.engine;
    dict.meta![at] = this.lfu ? (lfuMinutes(now) << 8 | NEW_FREQUENCY) >>> 0 : (now / 1000) >>> 0;
  }
}

/** Minutes of the clock that LFU words keep, 16 bits. */
export function lfuMinutes(now: number): number {
  return Math.floor(now / 60_000) % CLOCK_MINUTES;
}

/** Frequency in an LFU word after decay. */
export function lfuDecay(word: number, now: number, config: Config): number {
  const idleMinutes = (lfuMinutes(now) + CLOCK_MINUTES - (word >>> 8)) % CLOCK_MINUTES;
  const minutesPerStep = config.number("lfu-decay-time") || Infinity;
  return Math.max(0, Math.ceil((word & MAX_FREQUENCY) - idleMinutes / minutesPerStep));
}
