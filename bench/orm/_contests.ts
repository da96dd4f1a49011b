/** Compares asynchronous work by CPU time. The two sides take turns, as in `../_turns.ts`. */
import { assertEquals } from "@std/assert";
import process from "node:process";
import { formatTable } from "../../_internal/cli/table.ts";

const ROUNDS = 9;
const ROUND_MICROSECONDS = 40_000;
const WARM_UP_MICROSECONDS = 300_000;

type Work = () => PromiseLike<unknown>;

/** By their titles: the same work, done by groundwork and by a peer. */
export type Contests = Record<string, readonly [ours: Work, theirs: Work]>;

function cpuMicroseconds(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}

async function microsecondsPerCall(work: Work, calls: number): Promise<number> {
  const start = cpuMicroseconds();
  for (let call = 0; call < calls; call++) await work();
  return (cpuMicroseconds() - start) / calls;
}

/** Warms a function up, and returns how many calls of it fill a round. */
async function callsPerRound(work: Work): Promise<number> {
  for (let calls = 1;; calls *= 2) {
    const each = await microsecondsPerCall(work, calls);
    if (each * calls >= WARM_UP_MICROSECONDS / 2) return Math.ceil(ROUND_MICROSECONDS / each);
  }
}

function median(values: number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1]!;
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
  for (const [title, sides] of Object.entries(contests)) {
    if (!title.includes(Deno.args[0] ?? "")) continue;
    const [ours, theirs] = sides;
    assertEquals(JSON.stringify(await ours()), JSON.stringify(await theirs()), title);

    const calls = [await callsPerRound(ours), await callsPerRound(theirs)];
    const costs: number[][] = [[], []];
    const serverCosts = [0, 0];
    for (let round = 0; round < ROUNDS; round++) {
      for (const [side, work] of sides.entries()) {
        const before = serverSeconds?.() ?? 0;
        costs[side]!.push(await microsecondsPerCall(work, calls[side]!));
        serverCosts[side]! += ((serverSeconds?.() ?? 0) - before) / calls[side]!;
      }
    }

    const ratio = median(costs[0]!.map((cost, round) => costs[1]![round]! / cost));
    const serverRatio = serverSeconds ? (serverCosts[1]! / serverCosts[0]!).toFixed(2) : "";
    rows.push([
      title,
      ...costs.map((all) => median(all).toFixed(1)),
      ratio.toFixed(2),
      serverRatio,
    ]);
  }
  console.log(formatTable(rows));
}
