/** The commands that every replica applies. `_requests.ts` says what each does. */
import { applyUpdate, KvConnectError } from "../kv_connect/mod.ts";
import { EMPTY, textOf } from "./_keys.ts";
import {
  type Handler,
  headOf,
  MAX_PROBLEMS,
  problem,
  stateOf,
  validate,
} from "./_read_commands.ts";
import type {
  COLLECT,
  COMMIT,
  COMMIT_AT_ONCE,
  Mutation,
  PREWRITE,
  Problem,
  Reads,
  ROLLBACK,
  Writes,
} from "./_requests.ts";
import {
  addVersion,
  type Content,
  type Head,
  history,
  isLive,
  nameOf,
  versionRow,
  writeHead,
} from "./_rows.ts";
import type { RegionWriter, Timestamp } from "./store/contract.ts";

/** The most spans of a serializable transaction that are validated in one round. */
const SPANS_AT_ONCE = 16;
const COLLECT_ROWS = 2_048;
const COLLECT_BYTES = 8 * 2 ** 20;

/** Returns what a mutation stores, or why it cannot. */
function prepare(
  { startTs, isBlind, isNamedByStart }: Writes,
  { type, key, value, expiresAt, expected }: Mutation,
  { newest, pending }: Head,
  nowTs: Timestamp,
): Content | Problem {
  if (!isBlind && newest && newest.commitTs >= startTs) {
    return problem("written", key, { commitTs: newest.commitTs });
  }
  if (pending) return problem("locked", key, { lock: pending.lock });
  const current = isLive(newest, nowTs) ? newest : undefined;
  if (expected !== undefined && expected !== (current ? nameOf(current) : 0)) {
    return problem("check", key);
  }
  if (type !== "update") return { kind: type, expiresAt, isNamedByStart, value };
  try {
    const result = applyUpdate(current?.content.value, value);
    const kind = result.value === undefined ? "delete" : "put";
    return { kind, expiresAt: result.expiresAt, isNamedByStart, value: result.value ?? EMPTY };
  } catch (error) {
    if (!(error instanceof KvConnectError)) throw error;
    return problem("invalid", key, { message: error.message });
  }
}

export const prewrite: Handler<typeof PREWRITE, RegionWriter> = (region, { writes, lock }) => {
  const { startTs } = writes;
  if (startTs <= region.safePoint) return [problem("too_old", EMPTY)];
  const problems: Problem[] = [];
  const heads: [Uint8Array, Head][] = [];
  for (const mutation of writes.mutations) {
    const { key } = mutation;
    const head = headOf(region, key);
    // The request may be a repetition, and may arrive after its transaction has ended.
    const { state } = stateOf(region, head, { key, startTs, writer: startTs });
    if (state === "locked" || state === "committed") continue;
    const content = state === "rolled_back"
      ? problem("written", key, { commitTs: head.fenceTs })
      : prepare(writes, mutation, head, lock.sinceTs);
    if ("kind" in content) heads.push([key, { ...head, pending: { lock, content } }]);
    else if (problems.push(content) === MAX_PROBLEMS) break;
  }
  if (problems.length === 0) { for (const [key, head] of heads) writeHead(region, key, head); }
  return problems;
};

function checkReads(
  region: RegionWriter,
  { keys, spans }: Reads,
  startTs: Timestamp,
  commitTs: Timestamp,
): readonly Problem[] {
  if (spans.length > SPANS_AT_ONCE) return [problem("too_long", EMPTY)];
  for (const span of spans) {
    const { problems, resume } = validate(region, { keys: [], span, startTs, commitTs }, 0);
    if (problems.length > 0) return problems;
    if (resume !== undefined) return [problem("too_long", EMPTY)];
  }
  if (keys.length === 0) return [];
  return validate(region, { keys, span: undefined, startTs, commitTs }, 0).problems;
}

export const commitAtOnce: Handler<typeof COMMIT_AT_ONCE, RegionWriter> = (
  region,
  { writes, writer, reads },
  commitTs,
) => {
  const { startTs, mutations } = writes;
  if (startTs <= region.safePoint) return { commitTs: 0, problems: [problem("too_old", EMPTY)] };
  const problems = [...checkReads(region, reads, startTs, commitTs)];
  const changes: [Uint8Array, Head, Content][] = [];
  for (const mutation of mutations) {
    const { key } = mutation;
    const head = headOf(region, key);
    const isFenced = mutation === mutations[0] && startTs <= head.fenceTs;
    const content = isFenced
      ? problem("written", key, { commitTs: head.fenceTs })
      : prepare(writes, mutation, head, commitTs);
    if ("reason" in content) {
      if (problems.push(content) >= MAX_PROBLEMS) break;
    } else if (content.kind !== "check") changes.push([key, head, content]);
  }
  if (problems.length > 0) return { commitTs: 0, problems };
  for (const [key, head, content] of changes) {
    addVersion(region, key, head, { commitTs, writer, content });
  }
  return { commitTs, problems };
};

/** Returns a function that reads each head once, since a command does not see its own writes. */
function cachedHeads(region: RegionWriter): (key: Uint8Array) => Head {
  const heads = new Map<string, Head>();
  return (key) => {
    const text = textOf(key);
    if (!heads.has(text)) heads.set(text, headOf(region, key));
    return heads.get(text)!;
  };
}

export const commit: Handler<typeof COMMIT, RegionWriter> = (region, keys) => {
  const headOfKey = cachedHeads(region);
  return keys.map(({ key, startTs, commitTs }) => {
    const head = headOfKey(key);
    const before = stateOf(region, head, { key, startTs, writer: startTs });
    if (before.state === "locked") {
      addVersion(region, key, head, { commitTs, writer: startTs, content: head.pending!.content });
    }
    return before;
  });
};

export const rollback: Handler<typeof ROLLBACK, RegionWriter> = (region, attempts) => {
  const headOfKey = cachedHeads(region);
  return attempts.map((attempt) => {
    const head = headOfKey(attempt.key);
    const before = stateOf(region, head, attempt);
    if (before.state === "locked") head.pending = undefined;
    else if (before.state !== "missing") return before;
    head.fenceTs = Math.max(head.fenceTs, attempt.startTs);
    writeHead(region, attempt.key, head);
    return before;
  });
};

export const collect: Handler<typeof COLLECT, RegionWriter> = (region, { keys, safePoint }) => {
  region.raiseSafePoint(safePoint);
  let [rows, sizeBytes] = [0, 0];
  for (const [finished, key] of keys.entries()) {
    const head = headOf(region, key);
    const isNewer = head.newest !== undefined && head.newest.commitTs > safePoint;
    let keepsOne = isNewer;
    for (const { commitTs, content } of head.historyTs ? history(region, key, 0, safePoint) : []) {
      if (keepsOne && content.kind !== "check") keepsOne = false;
      else {
        region.delete(versionRow(key, commitTs));
        sizeBytes += content.value.length;
        if (++rows >= COLLECT_ROWS || sizeBytes >= COLLECT_BYTES) return finished;
      }
    }
    if (head.fenceTs <= safePoint) head.fenceTs = 0;
    if (head.historyTs > 0) head.historyTs = isNewer || head.fenceTs > 0 ? safePoint + 1 : 0;
    if (!isNewer && !isLive(head.newest, safePoint)) head.newest = undefined;
    writeHead(region, key, head);
    sizeBytes += head.newest?.content.value.length ?? 0;
    if (sizeBytes >= COLLECT_BYTES) return finished + 1;
  }
  return keys.length;
};
