/** The commands that only read a region. `_requests.ts` says what each does. */
import type { Decoded } from "./_codec.ts";
import { EMPTY, holds } from "./_keys.ts";
import type {
  Attempt,
  Found,
  GET,
  KeyState,
  LockedKey,
  Problem,
  SCAN,
  SURVEY,
  VALIDATE,
} from "./_requests.ts";
import {
  type Head,
  history,
  isLive,
  LATEST,
  nameOf,
  readHead,
  versionAt,
  walkHeads,
} from "./_rows.ts";
import type { RegionReader, Timestamp } from "./store/contract.ts";

export type Handler<C extends { request: unknown; response: unknown }, Region = RegionReader> = (
  region: Region,
  request: Decoded<C["request"]>,
  stamp: Timestamp,
) => Decoded<C["response"]>;

const PAGE_BYTES = 2 ** 20;
/** More would make responses large without helping the client. */
export const MAX_PROBLEMS = 256;

export function headOf(region: RegionReader, key: Uint8Array): Head {
  if (!holds(region.span, key)) throw new RangeError("A key is outside of its region");
  return readHead(region, key);
}

export function problem(
  reason: Problem["reason"],
  key: Uint8Array,
  more?: Partial<Problem>,
): Problem {
  return { reason, key, commitTs: 0, lock: undefined, message: "", ...more };
}

function find(
  region: RegionReader,
  key: Uint8Array,
  head: Head,
  readTs: Timestamp,
  nowTs: Timestamp,
): Found {
  const { pending } = head;
  if (pending && pending.lock.startTs <= readTs && pending.content.kind !== "check") {
    return { entry: undefined, locked: { key, lock: pending.lock } };
  }
  const version = versionAt(region, key, head, readTs);
  if (!isLive(version, nowTs)) return { entry: undefined, locked: undefined };
  const { value, expiresAt } = version.content;
  return { entry: { key, value, version: nameOf(version), expiresAt }, locked: undefined };
}

function sizeOf({ entry, locked }: Found): number {
  if (locked) return locked.key.length + locked.lock.primary.length;
  return entry ? entry.key.length + entry.value.length : 0;
}

export const get: Handler<typeof GET> = (region, { keys, readTs, nowTs }) => {
  if (readTs < region.safePoint) return undefined;
  const all: Found[] = [];
  let sizeBytes = 0;
  for (const key of keys) {
    const found = find(region, key, headOf(region, key), readTs, nowTs);
    all.push(found);
    if ((sizeBytes += sizeOf(found)) >= PAGE_BYTES) break;
  }
  return all;
};

export const scan: Handler<typeof SCAN> = (region, { span, reverse, limit, readTs }) => {
  if (readTs < region.safePoint) return undefined;
  const found: Found[] = [];
  let sizeBytes = 0;
  const resume = walkHeads(region, span, reverse, (key, head) => {
    const one = find(region, key, head, readTs, readTs);
    if (one.entry || one.locked) found.push(one);
    return found.length < limit && (sizeBytes += sizeOf(one)) < PAGE_BYTES;
  });
  return { found, resume };
};

export const validate: Handler<typeof VALIDATE> = (region, { keys, span, startTs, commitTs }) => {
  if (startTs < region.safePoint) {
    return { problems: [problem("too_old", EMPTY)], resume: undefined };
  }
  const problems: Problem[] = [];
  const check = (key: Uint8Array, { newest, pending }: Head) => {
    if (newest && newest.commitTs > startTs) {
      problems.push(problem("read", key, { commitTs: newest.commitTs }));
    } else if (pending && pending.content.kind !== "check") {
      const { lock } = pending;
      const mayCommitFirst = lock.startTs !== startTs && lock.startTs < commitTs;
      if (mayCommitFirst) problems.push(problem("locked", key, { lock }));
    }
    return problems.length < MAX_PROBLEMS;
  };
  keys.every((key) => check(key, headOf(region, key)));
  return { problems, resume: span && walkHeads(region, span, false, check) };
};

function commitOf(region: RegionReader, head: Head, { key, startTs, writer }: Attempt): Timestamp {
  if (head.newest?.writer === writer) return head.newest.commitTs;
  if (head.historyTs === 0 || Math.max(head.newest?.commitTs ?? 0, head.fenceTs) <= startTs) {
    return 0;
  }
  for (const version of history(region, key, startTs, LATEST)) {
    if (version.writer === writer) return version.commitTs;
  }
  return 0;
}

export function stateOf(region: RegionReader, head: Head, attempt: Attempt): KeyState {
  const lock = head.pending?.lock;
  if (lock?.startTs === attempt.writer) return { state: "locked", commitTs: 0, lock };
  const commitTs = commitOf(region, head, attempt);
  if (commitTs > 0) return { state: "committed", commitTs, lock };
  if (attempt.startTs <= region.safePoint) return { state: "forgotten", commitTs, lock };
  return { state: attempt.startTs <= head.fenceTs ? "rolled_back" : "missing", commitTs, lock };
}

export function status(region: RegionReader, attempts: readonly Attempt[]): KeyState[] {
  return attempts.map((attempt) => stateOf(region, headOf(region, attempt.key), attempt));
}

/** The safe point from which a key has garbage. */
function garbageTs({ fenceTs, historyTs, newest }: Head): Timestamp {
  const endTs = newest?.content.kind === "delete"
    ? newest.commitTs
    : newest?.content.expiresAt
    ? Math.max(newest.commitTs, newest.content.expiresAt * 1_000)
    : LATEST;
  return Math.min(fenceTs || LATEST, historyTs || LATEST, endTs);
}

export const survey: Handler<typeof SURVEY> = (region, { span, untilTs }) => {
  const locks: LockedKey[] = [];
  const garbage: Uint8Array[] = [];
  let dueTs = LATEST;
  const resume = walkHeads(region, span, false, (key, head) => {
    const lock = head.pending?.lock;
    if (lock && lock.startTs <= untilTs) locks.push({ key, lock });
    if (garbageTs(head) <= untilTs) garbage.push(key);
    dueTs = Math.min(dueTs, garbageTs(head), lock?.startTs ?? LATEST);
    return locks.length < MAX_PROBLEMS && garbage.length < MAX_PROBLEMS;
  });
  return { locks, garbage, dueTs, resume };
};
