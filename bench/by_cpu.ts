/**
 * Runs the rows of benchmarks by CPU time, and prints each one's ratio to its fastest peer, cold and
 * warm. It ends with both geometric means and the five worst rows. It takes files for `deno bench`, and
 * programs that call `printContests()`. A row named "git" runs a program, whose time only Linux tells.
 *
 *     deno task script bench/by_cpu.ts bench/cache/everyday_bench.ts [FILE…] [WORD]
 */
import { resolve, toFileUrl } from "@std/path";
import { getOrInsert } from "../_internal/get_or_insert.ts";
import { childrenMicroseconds } from "./_children_time.ts";
import {
  isSelected,
  measure,
  type Outcome,
  printOutcomes,
  type Side,
  type Work,
} from "./_contests.ts";

const groups = new Map<string, (Side & { name: string })[]>();
Object.assign(Deno, {
  bench(...parts: unknown[]): void {
    const row = Object.assign({ fn: parts.at(-1) }, ...parts);
    const { name, group, fn } = row as { name: string; group: string; fn: Work };
    const time = name === "git" && { microseconds: childrenMicroseconds };
    getOrInsert(groups, group, () => []).push({ name, work: fn, ...time });
  },
});

async function compare(group: string, sides: (Side & { name: string })[]): Promise<Outcome[]> {
  const isOurs = ({ name }: { name: string }) => name.startsWith("groundwork");
  if (sides.every(isOurs)) return [];

  const costs = (await measure(sides)).map((cost, at) => ({ ...cost, name: sides[at]!.name }));
  const peers = costs.filter((cost) => !isOurs(cost)).sort((a, b) => a.warm - b.warm);
  // Another peer may be the fastest at first.
  const theirs = { ...peers[0]!, cold: Math.min(...peers.map(({ cold }) => cold)) };
  return costs.filter(isOurs).map((ours) => {
    return { title: group + ours.name.slice("groundwork".length), peer: theirs.name, ours, theirs };
  });
}

for (const file of Deno.args.filter((argument) => argument.endsWith(".ts"))) {
  await import(toFileUrl(resolve(file)).href);

  const outcomes: Outcome[] = [];
  for (const [group, sides] of groups) {
    if (isSelected(group ?? "")) outcomes.push(...await compare(group, sides));
  }
  groups.clear();
  printOutcomes(outcomes);
}
// The files leave their servers running.
Deno.exit(0);
