/**
 * Compares two functions by the CPU time that they take. The machine's speed varies more than theirs,
 * so they take turns in short rounds, and the ratio is the median of the rounds' ratios.
 */
import process from "node:process";
import { formatTable } from "../_internal/cli/table.ts";

const ROUNDS = 15;
const ROUND_MICROSECONDS = 20_000;
const WARM_UP_MICROSECONDS = 150_000;

/** The same work, done by groundwork and by a peer. */
export interface Contest {
  readonly title: string;
  readonly ours: () => unknown;
  readonly theirs: () => unknown;
}

function cpuMicroseconds(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}

function microsecondsPerCall(work: () => unknown, calls: number): number {
  const start = cpuMicroseconds();
  for (let call = 0; call < calls; call++) {
    if (work() === undefined) throw new Error("A contestant has returned nothing");
  }
  return (cpuMicroseconds() - start) / calls;
}

/** Warms a function up, and returns how many calls of it fill a round. */
function callsPerRound(work: () => unknown): number {
  for (let calls = 1;; calls *= 2) {
    const each = microsecondsPerCall(work, calls);
    if (each * calls >= WARM_UP_MICROSECONDS / 2) return Math.ceil(ROUND_MICROSECONDS / each);
  }
}

function median(values: number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1]!;
}

/** Prints a row for each contest. A ratio above 1 means that groundwork is faster. */
export function printRatios(peer: string, contests: readonly Contest[]): void {
  const rows = contests.map(({ title, ours, theirs }) => {
    const ourCalls = callsPerRound(ours);
    const theirCalls = callsPerRound(theirs);
    const rounds = Array.from({ length: ROUNDS }, () => ({
      our: microsecondsPerCall(ours, ourCalls),
      their: microsecondsPerCall(theirs, theirCalls),
    }));

    return [
      title,
      median(rounds.map(({ our }) => our)).toFixed(2),
      median(rounds.map(({ their }) => their)).toFixed(2),
      median(rounds.map(({ our, their }) => their / our)).toFixed(2),
    ];
  });
  console.log(formatTable([["", "groundwork, µs", `${peer}, µs`, "ratio"], ...rows]));
}

/** Makes V8 join the pieces of a concatenated string, which it otherwise leaves to the first reader. */
export function flatten(text: string): number {
  return text.charCodeAt(text.length >> 1);
}
