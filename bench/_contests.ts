/** Compares asynchronous work by CPU time. The two sides take turns, as in `_turns.ts`. */
import { assertEquals } from "@std/assert";
import process from "node:process";
import { formatTable } from "../_internal/cli/table.ts";

const ROUNDS = 9;
const MIN_ROUNDS = 3;
const MAX_CONTEST_MS = 1_500;
const ROUND_MICROSECONDS = 40_000;
const WARM_UP_MICROSECONDS = 300_000;

export type Work = () => unknown;

/** By their titles: the same work, done by groundwork and by a peer. */
export type Contests = Record<string, readonly [ours: Work, theirs: Work]>;

function cpuMicroseconds(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}

/** One side of a contest. */
export interface Side {
  readonly work: Work;
  /** The CPU time that counts for it, if not that of this process. */
  readonly microseconds?: () => number;
}

async function microsecondsPerCall(side: Side, calls: number): Promise<number> {
  const { work, microseconds = cpuMicroseconds } = side;
  const start = microseconds();
  for (let call = 0; call < calls; call++) {
    const result = work() as PromiseLike<unknown> | undefined;
    // Waiting for a plain value would take longer than the quickest calls.
    if (typeof result?.then === "function") await result;
  }
  return (microseconds() - start) / calls;
}

/** Warms a function up, and returns how many calls of it fill a round. */
async function callsPerRound(side: Side): Promise<number> {
  for (let calls = 1;; calls *= 2) {
    const each = await microsecondsPerCall(side, calls);
    if (each * calls >= WARM_UP_MICROSECONDS / 2) return Math.ceil(ROUND_MICROSECONDS / each);
  }
}

function median(values: number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1]!;
}

/** The microseconds that one call of a side takes, here and in the server. */
export interface Cost {
  readonly own: number;
  readonly server: number;
}

/** Measures some sides in turns. Slow work gets fewer rounds. */
export async function measure(sides: readonly Side[], serverSeconds = () => 0): Promise<Cost[]> {
  const results = [];
  for (const side of sides) {
    results.push({ side, calls: await callsPerRound(side), own: [] as number[], server: 0 });
  }

  const endMs = performance.now() + MAX_CONTEST_MS;
  for (let round = 0; round < ROUNDS; round++) {
    if (round >= MIN_ROUNDS && performance.now() > endMs) break;
    for (const result of results) {
      const before = serverSeconds();
      result.own.push(await microsecondsPerCall(result.side, result.calls));
      result.server += (serverSeconds() - before) * 1e6 / result.calls;
    }
  }
  return results.map(({ own, server }) => ({ own: median(own), server: server / own.length }));
}

/** Describes the geometric mean of some ratios. */
export function describeMean(ratios: readonly number[]): string {
  const mean = Math.exp(ratios.reduce((sum, ratio) => sum + Math.log(ratio), 0) / ratios.length);
  return `The geometric mean of ${ratios.length} ratios is ${mean.toFixed(2)}.`;
}

/**
 * Prints a row for each contest whose title has the program's argument. A ratio above 1 means that
 * groundwork is faster. With `serverSeconds`, it also prints the ratio of the server's CPU time.
 */
export async function printContests(
  peer: string,
  contests: Contests,
  serverSeconds?: () => number,
): Promise<void> {
  const rows = [["", "groundwork, µs", `${peer}, µs`, "ratio", serverSeconds ? "server" : ""]];
  const ratios: number[] = [];
  for (const [title, works] of Object.entries(contests)) {
    if (!title.includes(Deno.args[0] ?? "")) continue;
    assertEquals(JSON.stringify(await works[0]()), JSON.stringify(await works[1]()), title);

    const costs = await measure(works.map((work) => ({ work })), serverSeconds);
    const [ours, theirs] = costs as [Cost, Cost];
    ratios.push(theirs.own / ours.own);
    rows.push([
      title,
      ...costs.map(({ own }) => own.toFixed(1)),
      ratios.at(-1)!.toFixed(2),
      serverSeconds ? (theirs.server / ours.server).toFixed(2) : "",
    ]);
  }
  console.log(`${formatTable(rows)}\n${describeMean(ratios)}`);
}
