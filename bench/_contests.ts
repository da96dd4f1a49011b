/**
 * Compares work by CPU time, cold and warm. The machine's speed varies more than that of the sides, so
 * they take turns in short rounds. A program that prints ratios ends with their means and the worst rows.
 */
import { assertEquals } from "@std/assert";
import process from "node:process";
import { formatTable } from "../_internal/cli/table.ts";
import { type Ratios, summarizeRatios } from "./ratios.ts";

/** The cold figure is the mean of a side's first calls, for this much CPU time. */
export const COLD_MICROSECONDS = 30_000;
/** With less, the optimizer's threads are still at work in the rounds. */
const WARM_UP_MICROSECONDS = 800_000;
const ROUND_MICROSECONDS = 40_000;
/** Linux counts the time of other programs in ticks of 10 ms, so they need longer rounds. */
const PROGRAM_ROUND_MICROSECONDS = 100_000;
const ROUNDS = 7;
const MIN_ROUNDS = 3;
const MAX_CONTEST_MS = 1_500;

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

/** Calls a side for about so much CPU time, at least once, and returns the mean of a call. */
async function runFor(side: Side, microseconds: number): Promise<number> {
  let spent = 0;
  let made = 0;
  for (let calls = 1; spent < microseconds;) {
    spent += calls * await microsecondsPerCall(side, calls);
    made += calls;
    calls = Math.min(made, Math.ceil((microseconds - spent) / (spent / made)));
  }
  return spent / made;
}

function median(values: number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1]!;
}

/** The microseconds that one call of a side takes: here at first, here once warm, and in the server. */
export interface Cost {
  readonly cold: number;
  readonly warm: number;
  readonly server: number;
}

/** Measures some sides in turns. Slow work gets fewer rounds. */
export async function measure(sides: readonly Side[], serverSeconds = () => 0): Promise<Cost[]> {
  const results = [];
  for (const side of sides) {
    const round = side.microseconds ? PROGRAM_ROUND_MICROSECONDS : ROUND_MICROSECONDS;
    const cold = await runFor(side, Math.max(COLD_MICROSECONDS, round));
    const each = side.microseconds ? cold : await runFor(side, WARM_UP_MICROSECONDS);
    results.push({ side, cold, calls: Math.ceil(round / each), warm: [] as number[], server: 0 });
  }

  const endMs = performance.now() + MAX_CONTEST_MS;
  for (let round = 0; round < ROUNDS; round++) {
    if (round >= MIN_ROUNDS && performance.now() > endMs) break;
    for (const result of results) {
      const before = serverSeconds();
      result.warm.push(await microsecondsPerCall(result.side, result.calls));
      result.server += (serverSeconds() - before) * 1e6 / result.calls;
    }
  }
  return results.map(({ cold, warm, server }) => ({
    cold,
    warm: median(warm),
    server: server / warm.length,
  }));
}

/** Our costs beside a peer's. */
export interface Outcome {
  readonly title: string;
  readonly peer: string;
  readonly ours: Cost;
  readonly theirs: Cost;
}

const printed: Ratios[] = [];
addEventListener("unload", () => {
  if (printed.length > 0) console.log(summarizeRatios(printed));
});

/** Prints a table, whose rows count in the program's summary. */
export function printOutcomes(outcomes: readonly Outcome[]): void {
  if (outcomes.length === 0) return;

  const hasServer = outcomes.some(({ ours }) => ours.server > 0);
  const head = ["", "cold, µs", "warm, µs", "peer", "cold ratio", "warm ratio"];
  const rows = [hasServer ? [...head, "server ratio"] : head];
  for (const { title, peer, ours, theirs } of outcomes) {
    const cold = theirs.cold / ours.cold;
    const warm = theirs.warm / ours.warm;
    printed.push({ title, cold, warm });

    const ratios = hasServer ? [cold, warm, theirs.server / ours.server] : [cold, warm];
    const cells = [title, ours.cold, ours.warm, peer, ...ratios];
    rows.push(cells.map((cell) => typeof cell === "number" ? cell.toFixed(2) : cell));
  }
  console.log(`${formatTable(rows)}\n`);
}

/** Whether a title has the word among the program's arguments, if there is one. */
export function isSelected(title: string): boolean {
  return title.includes(Deno.args.find((argument) => !argument.endsWith(".ts")) ?? "");
}

/** Prints a row for each selected contest. With `serverSeconds`, it also compares the server's CPU time. */
export async function printContests(
  peer: string,
  contests: Contests,
  serverSeconds?: () => number,
): Promise<void> {
  const outcomes: Outcome[] = [];
  for (const [title, works] of Object.entries(contests)) {
    if (!isSelected(title)) continue;
    assertEquals(JSON.stringify(await works[0]()), JSON.stringify(await works[1]()), title);

    const [ours, theirs] = await measure(works.map((work) => ({ work })), serverSeconds);
    outcomes.push({ title, peer, ours: ours!, theirs: theirs! });
  }
  printOutcomes(outcomes);
}
