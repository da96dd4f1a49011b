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
    else meta[at] = lfuIncrement(meta[at]!, engine.now, engine.config);
  }

  /** Sets the word of a new key. */
  add(dict: Dict<Value>, at: number): void {
    const { now } = this.engine;
    dict.meta![at] = this.lfu ? (lfuMinutes(now) << 8 | NEW_FREQUENCY) >>> 0 : (now / 1000) >>> 0;
  }
}

/** Minutes of the clock that LFU words keep, 16 bits. */
export function lfuMinutes(now: number): number {
  return Math.floor(now / 60_000) & 0xffff;
}

/** Frequency in an LFU word after decay. */
export function lfuDecay(word: number, now: number, config: Config): number {
  const decay = config.number("lfu-decay-time");
  const counter = word & 0xff;
  if (decay === 0) return counter;
  const minutes = lfuMinutes(now);
  const then = word >>> 8 & 0xffff;
  const elapsed = minutes >= then ? minutes - then : 65_535 - then + minutes;
  return Math.max(0, counter - Math.floor(elapsed / decay));
}

function lfuIncrement(word: number, now: number, config: Config): number {
  let counter = lfuDecay(word, now, config);
  if (counter < 255) {
    const base = Math.max(0, counter - NEW_FREQUENCY);
    if (Math.random() < 1 / (base * config.number("lfu-log-factor") + 1)) counter++;
  }
  return (lfuMinutes(now) << 8 | counter) >>> 0;
}
