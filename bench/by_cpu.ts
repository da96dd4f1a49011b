/**
 * Runs the rows of files for `deno bench` by CPU time, and prints each one's ratio to its fastest peer.
 * A row named "git" runs a program, whose time only Linux tells.
 *
 *     deno task script bench/by_cpu.ts bench/cache/everyday_bench.ts [FILE…]
 */
import { resolve, toFileUrl } from "@std/path";
import { formatTable } from "../_internal/cli/table.ts";
import { getOrInsert } from "../_internal/get_or_insert.ts";
import { childrenMicroseconds } from "./_children_time.ts";
import { describeMean, measure, type Side, type Work } from "./_contests.ts";

const groups = new Map<string, (Side & { name: string })[]>();
Object.assign(Deno, {
  bench(...parts: unknown[]): void {
    const row = Object.assign({ fn: parts.at(-1) }, ...parts);
    const { name, group, fn } = row as { name: string; group: string; fn: Work };
    const time = name === "git" && { microseconds: childrenMicroseconds };
    getOrInsert(groups, group, () => []).push({ name, work: fn, ...time });
  },
});
for (const file of Deno.args) await import(toFileUrl(resolve(file)).href);

const rows = [["", "groundwork, µs", "fastest peer", "ratio"]];
const ratios: number[] = [];
for (const [group, sides] of groups) {
  const costs = (await measure(sides)).map(({ own }, at) => ({ name: sides[at]!.name, own }));
  const isOurs = ({ name }: { name: string }) => name.startsWith("groundwork");
  const [peer] = costs.filter((cost) => !isOurs(cost)).sort((a, b) => a.own - b.own);
  if (peer === undefined) continue;

  for (const { name, own } of costs.filter(isOurs)) {
    ratios.push(peer.own / own);
    const title = group + name.slice("groundwork".length);
    rows.push([title, own.toFixed(2), peer.name, ratios.at(-1)!.toFixed(2)]);
  }
}
console.log(`${formatTable(rows)}\n${describeMean(ratios)}`);
// The files leave their servers running.
Deno.exit(0);
