/** Reads the logs of all nodes as one. Each node responds with a {@linkcode LogGroup} a line, as JSON. */
import { deadline, sleep, systemClock } from "../../../_internal/time.ts";
import type { LogQuery, Peers, ReplicaLine } from "../contract.ts";
import { messageOf } from "./_files.ts";
import type { LogGroup } from "./_logs.ts";

const MAX_TAIL = 100_000;
/** The silence after which the history goes on without a node. */
const PATIENCE_MS = 5_000;
const RETRY_MS = 1_000;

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
  let history: ReplicaLine[] | undefined = [], live: ReplicaLine[] = [];
  let arrived = Promise.withResolvers<void>(), taken = Promise.withResolvers<void>();
  signal.addEventListener("abort", () => (arrived.resolve(), taken.resolve()));
  const byTime = (a: ReplicaLine, b: ReplicaLine): number => a.timeMs - b.timeMs;

  async function read(node: string, query: LogQuery): Promise<void> {
    known.add(node);
    let cursor: string | undefined, hasWarned = false;
    do {
      try {
        let held: ReplicaLine[] = [];
        for await (const group of groupsOf(peers, node, { query, cursor }, signal)) {
          for (const text of group.warnings) warn(`${node}: ${text}`);
          for (const line of group.lines) held.push(line);
          arrived.resolve();
          if (group.cursor === undefined) continue;
          for (const line of held) (history && awaited.has(node) ? history : live).push(line);
          [held, cursor, hasWarned] = [[], group.cursor, false];
          awaited.delete(node);
          if (live.length > 0) await taken.promise;
        }
      } catch (error) {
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
    for (const node of nodes()) read(node, query), awaited.add(node);
    while (awaited.size > 0 && !signal.aborted && await next(PATIENCE_MS));
    if (signal.aborted) return;
    for (const node of awaited) warn(`Cannot read the logs of ${node}: it does not respond`);
    if (given.tail > MAX_TAIL && history.length >= MAX_TAIL) {
      warn(`Only the last ${MAX_TAIL} lines are shown`);
    }
    const last = history.sort(byTime).slice(Math.max(0, history.length - query.tail));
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
