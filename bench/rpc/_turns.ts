/** Times cases in alternating slices of equal length, so that a machine whose load changes slows all of them alike. */
import { isWanted } from "../_only.ts";

interface Case {
  name: string;
  group: string;
  /** Whether the others of the group are compared with this one. */
  baseline?: boolean;
  fn: () => void | Promise<void>;
}

type Timed = Case & { runs: number; timesNs: number[] };

const OPENING_ROUNDS = 3;

const cases: Timed[] = [];

/** Adds a case, as `Deno.bench` does. */
export function bench(given: Case): void {
  if (isWanted(given.group)) cases.push({ ...given, runs: 1, timesNs: [] });
}

/** The median of the second half; the first one warms up. */
function warmMedian(times: number[]): number {
  const warm = times.slice(times.length >> 1).sort((a, b) => a - b);
  return warm[warm.length >> 1]!;
}

/** The mean of the opening rounds, which have a case's first calls. */
function coldMean(times: number[]): number {
  return times.slice(0, OPENING_ROUNDS).reduce((sum, time) => sum + time) / OPENING_ROUNDS;
}

/** Times one slice of a case, and adjusts its runs so that the next slice lasts about `sliceMs`. */
async function runSlice(each: Timed, sliceMs: number): Promise<void> {
  const startMs = performance.now();
  for (let run = 0; run < each.runs; run++) {
    const pending = each.fn();
    if (pending !== undefined) await pending;
  }
  each.timesNs.push((performance.now() - startMs) * 1e6 / each.runs);
  each.runs = Math.min(each.runs * 4, Math.ceil(sliceMs * 1e6 / warmMedian(each.timesNs)));
}

/** Runs one group after another, and prints the rows that `deno task bench` reads. */
export async function takeTurns(
  { rounds, sliceMs }: { rounds: number; sliceMs: number },
): Promise<void> {
  // The engine sees every kind of input before it optimizes for the first group's.
  for (let round = 0; round < OPENING_ROUNDS; round++) {
    for (const each of cases) await runSlice(each, sliceMs);
  }

  for (const [group, members] of Map.groupBy(cases, ({ group }) => group)) {
    for (let round = OPENING_ROUNDS; round < rounds; round++) {
      for (const each of members) await runSlice(each, sliceMs);
    }
    for (const own of members.filter(({ baseline }) => baseline)) {
      const ours = warmMedian(own.timesNs);
      for (const { name: peer, timesNs } of members.filter(({ baseline }) => !baseline)) {
        const peerValue = warmMedian(timesNs);
        const ratio = peerValue / ours;
        const coldRatio = coldMean(timesNs) / coldMean(own.timesNs);
        console.log(JSON.stringify({ group, unit: "ns", ours, peer, peerValue, ratio, coldRatio }));
      }
    }
  }
}
