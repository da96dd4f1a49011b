/**
 * The storage of shared channels: a bounded log for each.
 *
 * An entry's id is `SEQUENCE-TOKEN`. The sequence counts up in each log, and the token is random.
 * A store that loses a log, or only its end, hands out the same sequences again, but not the same
 * ids. So if an id is in the log, all that follows it there follows it without a break.
 *
 * An entry's text begins with its kind; see {@linkcode Kind}. A later format takes new kinds.
 */
import type { ChannelEntry } from "./types.ts";

/** The first character of an entry's text. */
export const Kind = {
  /** A published payload follows. */
  Message: "m",
  /** A message was lost before this place. */
  Gap: "g",
  /** Gives an empty log an id that subscribers can hold. */
  Start: "s",
} as const;

/** The size at which a read or an append takes no further entry. */
export const PAGE_BYTES = 1_048_576;

/** How long a read keeps a log alive. Subscribers cause reads far more often. */
export const HOLD_MS = 600_000;

/** The sequence to read from for the newest entry alone. */
export const NEWEST: number = Number.MAX_SAFE_INTEGER;

/**
 * Entries for the end of a log.
 *
 * @internal
 */
export interface Append {
  /** At least one. */
  readonly texts: readonly string[];
  /** The second part of their ids. */
  readonly token: number;
  /** How many entries to keep. It exceeds the number of texts, unless the log is empty. */
  readonly keep: number;
  /** How many bytes to keep after the oldest entry. The new entries and the one before them stay. */
  readonly keepBytes: number;
  /** How long the log lives at least, in milliseconds. */
  readonly ttlMs: number;
  /** An id to look for, before anything is dropped. */
  readonly earlierId: string;
}

/**
 * The outcome of an {@linkcode Append}.
 *
 * @internal
 */
export interface Appended {
  /** The sequence of the last new entry. */
  readonly sequence: number;
  /**
   * Whether the log lacked `earlierId`, although it had entries up to that sequence. If it is gone or
   * has dropped that place, every older id gives a gap anyway.
   */
  readonly hasLostEarlier: boolean;
}

/**
 * Consecutive entries of a log.
 *
 * @internal
 */
export interface Page {
  /** The first one's payload may be left out. */
  readonly entries: readonly ChannelEntry[];
  /** Whether the log goes on after them. */
  readonly hasMore: boolean;
}

/**
 * The logs in one kind of store.
 *
 * @internal
 */
export interface ChannelLog {
  /** Appends atomically, and announces the channel to all who listen. */
  append(channel: string, entries: Append): Promise<Appended>;
  /**
   * Returns the entries from a sequence on, or the newest entry if there are none. It stops once those
   * after the first have {@linkcode PAGE_BYTES}, and keeps the log for at least half of
   * {@linkcode HOLD_MS}.
   */
  read(channel: string, fromSequence: number): Promise<Page>;
  /** Stops listening. */
  close(): Promise<void>;
}

/** An id that is in no log. */
export const NO_ID = "0-0";

const ID = /^[1-9]\d{0,14}-[1-9]\d{0,14}$/;

/** Whether a client's text can be an id. */
export function isId(text: string): boolean {
  return ID.test(text);
}

export function sequenceOf(id: string): number {
  return parseInt(id);
}

/** Returns 48 random bits, and never 0. */
export function randomToken(): number {
  const [high, low] = crypto.getRandomValues(new Uint32Array(2));
  return (high! >>> 16) * 2 ** 32 + low! + 1;
}
