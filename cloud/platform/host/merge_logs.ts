/** Reads the logs of all nodes as one. Each node responds with a {@linkcode LogGroup} a line, as JSON. */
import { heapLimitBytes } from "../../../_internal/memory.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { deadline, sleep, systemClock } from "../../../_internal/time.ts";
import type { LogQuery, Peers, ReplicaLine } from "../contract.ts";
import type { LogGroup } from "./_logs.ts";

const MAX_TAIL = 100_000;
/** The silence after which the history goes on without a node. */
const PATIENCE_MS = 5_000;
const RETRY_MS = 1_000;

/** The share of the heap for the history of one request, and what a line takes beside its text. */
const HEAP_SHARE = 1 / 8, LINE_BYTES = 150;

const byTime = (a: ReplicaLine, b: ReplicaLine): number => a.timeMs - b.timeMs;
const bytesOf = ({ text }: ReplicaLine): number => 2 * text.length + LINE_BYTES;

/** The newest lines of all nodes, as many as are asked for and fit. */
class History {
  lines: ReplicaLine[] = [];
  /** Whether lines that were asked for did not fit. */
  isCut = false;
  readonly #tail: number;
  readonly #maxBytes: number;
  #sizeBytes = 0;
  /** The time of the newest line that was dropped: one before it would leave a gap. */
  #droppedMs = -Infinity;

  constructor(tail: number, maxBytes: number) {
    this.#maxBytes = maxBytes;
    this.#tail = tail;
  }

  add(line: ReplicaLine): void {
    if (line.timeMs < this.#droppedMs) return;
    this.lines.push(line);
    this.#sizeBytes += bytesOf(line);
    if (this.#sizeBytes > 1.5 * this.#maxBytes) this.trim();
  }

  /** Sorts the lines, and drops the oldest. */
  trim(): void {
    const { lines } = this;
    lines.sort(byTime);
    let start = 0;
    for (; lines.length - start > this.#tail || this.#sizeBytes > this.#maxBytes; start++) {
      this.isCut = lines.length - start <= this.#tail;
      this.#sizeBytes -= bytesOf(lines[start]!);
      this.#droppedMs = lines[start]!.timeMs;
    }
    lines.splice(0, start);
  }
}

async function* groupsOf(
  peers: Peers,
  node: string,
  request: { query: LogQuery; cursor: string | undefined },
  signal: AbortSignal,
): AsyncGenerator<LogGroup> {
  const body = JSON.stringify(request);
  const response = await peers.fetch(node, "/logs/read", { method: "POST", body, signal });
  if (!response.ok) throw new Error(await response.text());
  let rest = "";
  for await (const text of response.body!.pipeThrough(new TextDecoderStream(), { signal })) {
    const lines = text.split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop()!;
    for (const line of lines) yield JSON.parse(line);
  }
}

export async function* mergeLogs(
  peers: Peers,
  given: LogQuery,
  cancel: AbortSignal,
  warn: (text: string) => void,
): AsyncGenerator<ReplicaLine> {
  const query = { ...given, tail: Math.min(given.tail, MAX_TAIL) }, startedMs = systemClock.now();
  const done = new AbortController(), signal = AbortSignal.any([cancel, done.signal]);
  const known = new Set<string>(),
    awaited = new Set<string>(),
    nodes = () => [
      peers.name,
      ...peers.others(),
    ];
  const maxBytes = heapLimitBytes() * HEAP_SHARE;
  let history: History | undefined = new History(query.tail, maxBytes), live: ReplicaLine[] = [];
  let arrived = Promise.withResolvers<void>(), taken = Promise.withResolvers<void>();
  signal.addEventListener("abort", () => {
    arrived.resolve();
    taken.resolve();
  });

  async function read(node: string, query: LogQuery): Promise<void> {
    known.add(node);
    let cursor: string | undefined, hasWarned = false;
    do {
      try {
        const held: ReplicaLine[] = [];
        for await (const group of groupsOf(peers, node, { query, cursor }, signal)) {
          for (const text of group.warnings) warn(`${node}: ${text}`);
          for (const line of group.lines) {
            if (history && awaited.has(node)) history.add(line);
            else held.push(line);
          }
          arrived.resolve();
          // Lines wait for their cursor, or a retry would repeat them. That is still better than to run out of memory.
          const isFull = held.reduce((sum, line) => sum + bytesOf(line), 0) > maxBytes / known.size;
          if (group.cursor === undefined && !isFull) continue;
          for (const line of held.splice(0)) live.push(line);
          if (group.cursor !== undefined) {
            [cursor, hasWarned] = [group.cursor, false];
            awaited.delete(node);
          }
          if (live.length > 0) await taken.promise;
        }
      } catch (error) {
        // A part of its history has been taken, so it goes on with what is new.
        if (awaited.has(node) && history?.lines.length) query = { ...query, sinceMs: startedMs };
        if (!hasWarned && !signal.aborted) {
          warn(`Cannot read the logs of ${node}: ${messageOf(error)}`);
        }
        hasWarned = true;
      }
      awaited.delete(node);
      arrived.resolve();
      if (query.follow) await sleep(RETRY_MS, { signal });
    } while (query.follow && !signal.aborted);
  }

  /** Tells whether anything has happened in time. */
  async function next(timeoutMs: number): Promise<boolean> {
    const hasNews = await deadline(arrived.promise.then(() => true), timeoutMs, () => false);
    arrived = Promise.withResolvers();
    return hasNews;
  }

  try {
    for (const node of nodes()) {
      read(node, query);
      awaited.add(node);
    }
    while (awaited.size > 0 && !signal.aborted && await next(PATIENCE_MS));
    if (signal.aborted) return;
    for (const node of awaited) warn(`Cannot read the logs of ${node}: it does not respond`);
    history.trim();
    const last = history.lines;
    if (history.isCut || given.tail > MAX_TAIL && last.length >= MAX_TAIL) {
      warn(`Only the last ${last.length} lines are shown`);
    }
    history = undefined;
    yield* last;
    while (query.follow && !signal.aborted) {
      const lines = live.sort(byTime), release = taken.resolve;
      [live, taken] = [[], Promise.withResolvers()];
      release();
      yield* lines;
      for (const node of nodes()) {
        if (!known.has(node)) read(node, { ...query, tail: MAX_TAIL, sinceMs: startedMs });
      }
      if (live.length === 0) await next(RETRY_MS);
    }
  } finally {
    done.abort();
  }
}
