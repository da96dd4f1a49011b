/** Compares pairs of functions whose results need not be equal. */
import { measure, type Outcome, printOutcomes } from "./_contests.ts";

/** The same work, done by groundwork and by a peer. */
export interface Contest {
  readonly title: string;
  readonly ours: () => unknown;
  readonly theirs: () => unknown;
}

/** Prints a row for each contest. A ratio above 1 means that groundwork is faster. */
export async function printRatios(peer: string, contests: readonly Contest[]): Promise<void> {
  const outcomes: Outcome[] = [];
  for (const { title, ours, theirs } of contests) {
    const costs = await measure([{ work: ours }, { work: theirs }]);
    outcomes.push({ title, peer, ours: costs[0]!, theirs: costs[1]! });
  }
  printOutcomes(outcomes);
}

/** Makes V8 join the pieces of a concatenated string, which it otherwise leaves to the first reader. */
export function flatten(text: string): number {
  return text.charCodeAt(text.length >> 1);
}
