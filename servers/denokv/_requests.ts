/**
 * The requests that regions answer: a command's number, then its fields in the encoding of
 * `_codec.ts`. Those that write stay in Raft's log, so a change of their fields needs a new number.
 */
import { bytes, choice, type Codec, flag, list, optional, record, text, uint } from "./_codec.ts";
import { LOCK, type Lock } from "./_rows.ts";
import type { Span, Timestamp } from "./store/contract.ts";

export interface Command<Request, Response> {
  readonly id: number;
  readonly request: Codec<Request>;
  readonly response: Codec<Response>;
}

export interface Entry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly version: number;
  /** In epoch milliseconds; 0 for never. */
  readonly expiresAt: number;
}

export interface LockedKey {
  readonly key: Uint8Array;
  readonly lock: Lock;
}

/** The result of a read for one key: its entry, a lock that hides it, or neither. */
export interface Found {
  readonly entry: Entry | undefined;
  readonly locked: LockedKey | undefined;
}

export interface Mutation {
  /** An `update` is one of KV Connect's; its value holds the instructions. */
  readonly type: "put" | "delete" | "check" | "update";
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly expiresAt: number;
  /** The version that the key must have, or 0 if it must be missing. */
  readonly expected: number | undefined;
}

/** Why a key cannot be written, or no longer is as it was read. */
export interface Problem {
  readonly reason: "locked" | "written" | "read" | "check" | "invalid" | "too_old" | "too_long";
  readonly key: Uint8Array;
  /** The commit that a conflict is with. */
  readonly commitTs: Timestamp;
  readonly lock: Lock | undefined;
  readonly message: string;
}

/** The state of a transaction on one key. `forgotten` is `missing` behind the safe point. */
export interface KeyState {
  readonly state: "locked" | "committed" | "rolled_back" | "missing" | "forgotten";
  readonly commitTs: Timestamp;
  /** The lock on the key, whoever holds it. */
  readonly lock: Lock | undefined;
}

/** One key of a transaction. */
export interface Attempt {
  readonly key: Uint8Array;
  readonly startTs: Timestamp;
  readonly writer: number;
}

export interface Writes {
  readonly startTs: Timestamp;
  /** Whether the writer has read no snapshot, so that later commits are not conflicts. */
  readonly isBlind: boolean;
  readonly isNamedByStart: boolean;
  readonly mutations: readonly Mutation[];
}

export interface Reads {
  readonly keys: readonly Uint8Array[];
  readonly spans: readonly Span[];
}

const KEYS = list(bytes);
const SPAN = record<Span>({ start: bytes, end: bytes });
const LOCKED_KEY = record<LockedKey>({ key: bytes, lock: LOCK });
const FOUND = list(record<Found>({
  entry: optional(record<Entry>({ key: bytes, value: bytes, version: uint, expiresAt: uint })),
  locked: optional(LOCKED_KEY),
}));
const PROBLEMS = list(record<Problem>({
  reason: choice("locked", "written", "read", "check", "invalid", "too_old", "too_long"),
  key: bytes,
  commitTs: uint,
  lock: optional(LOCK),
  message: text,
}));
const STATES = list(record<KeyState>({
  state: choice("locked", "committed", "rolled_back", "missing", "forgotten"),
  commitTs: uint,
  lock: optional(LOCK),
}));
const ATTEMPTS = list(record<Attempt>({ key: bytes, startTs: uint, writer: uint }));
const WRITES = record<Writes>({
  startTs: uint,
  isBlind: flag,
  isNamedByStart: flag,
  mutations: list(record<Mutation>({
    type: choice("put", "delete", "check", "update"),
    key: bytes,
    value: bytes,
    expiresAt: uint,
    expected: optional(uint),
  })),
});

/** Reads the first of the keys, up to a size. The response is absent behind the safe point. */
export const GET: Command<
  { keys: readonly Uint8Array[]; readTs: Timestamp; nowTs: Timestamp },
  readonly Found[] | undefined
> = {
  id: 1,
  request: record({ keys: KEYS, readTs: uint, nowTs: uint }),
  response: optional(FOUND),
};

/** Reads a page of a span. The response is absent behind the safe point. */
export const SCAN: Command<
  { span: Span; reverse: boolean; limit: number; readTs: Timestamp },
  { found: readonly Found[]; resume: Uint8Array | undefined } | undefined
> = {
  id: 2,
  request: record({ span: SPAN, reverse: flag, limit: uint, readTs: uint }),
  response: optional(record({ found: FOUND, resume: optional(bytes) })),
};

/** Checks that keys, and a page of a span, have not changed since `startTs`. */
export const VALIDATE: Command<
  { keys: readonly Uint8Array[]; span: Span | undefined; startTs: Timestamp; commitTs: Timestamp },
  { problems: readonly Problem[]; resume: Uint8Array | undefined }
> = {
  id: 3,
  request: record({ keys: KEYS, span: optional(SPAN), startTs: uint, commitTs: uint }),
  response: record({ problems: PROBLEMS, resume: optional(bytes) }),
};

export const STATUS: Command<readonly Attempt[], readonly KeyState[]> = {
  id: 4,
  request: ATTEMPTS,
  response: STATES,
};

/** Lists the locks and the garbage up to `untilTs` in a page of a span, and when there will be more. */
export const SURVEY: Command<{ span: Span; untilTs: Timestamp }, {
  locks: readonly LockedKey[];
  garbage: readonly Uint8Array[];
  dueTs: Timestamp;
  resume: Uint8Array | undefined;
}> = {
  id: 5,
  request: record({ span: SPAN, untilTs: uint }),
  response: record({
    locks: list(LOCKED_KEY),
    garbage: KEYS,
    dueTs: uint,
    resume: optional(bytes),
  }),
};

/** Locks all keys, or none. */
export const PREWRITE: Command<{ writes: Writes; lock: Lock }, readonly Problem[]> = {
  id: 6,
  request: record({ writes: WRITES, lock: LOCK }),
  response: PROBLEMS,
};

/** Checks and commits in one round, at the leader's stamp. The first mutation is the primary. */
export const COMMIT_AT_ONCE: Command<
  { writes: Writes; writer: number; reads: Reads },
  { commitTs: Timestamp; problems: readonly Problem[] }
> = {
  id: 7,
  request: record({
    writes: WRITES,
    writer: uint,
    reads: record<Reads>({ keys: KEYS, spans: list(SPAN) }),
  }),
  response: record({ commitTs: uint, problems: PROBLEMS }),
};

/** Turns locks into versions, and returns each key's state from before. */
export const COMMIT: Command<
  readonly { key: Uint8Array; startTs: Timestamp; commitTs: Timestamp }[],
  readonly KeyState[]
> = {
  id: 8,
  request: list(record({ key: bytes, startTs: uint, commitTs: uint })),
  response: STATES,
};

/** Makes sure that what has not committed never will, and returns each key's state from before. */
export const ROLLBACK: Command<readonly Attempt[], readonly KeyState[]> = {
  id: 9,
  request: ATTEMPTS,
  response: STATES,
};

/** Removes the garbage of the first of the keys, and returns how many it has finished. */
export const COLLECT: Command<{ keys: readonly Uint8Array[]; safePoint: Timestamp }, number> = {
  id: 10,
  request: record({ keys: KEYS, safePoint: uint }),
  response: uint,
};
