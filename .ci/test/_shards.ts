/** Divides a run of tests among machines. */
import { expectedSeconds } from "./_durations.ts";
import type { Kind } from "./kinds.ts";
import { planTests } from "./_plan.ts";

export interface Shard {
  /** From 1 to `count`. */
  number: number;
  count: number;
}

/** Reads text such as `2/3`. */
export function parseShard(text: string): Shard | undefined {
  if (!/^\d+\/\d{1,3}$/.test(text)) return undefined;
  const [number, count] = text.split("/").map(Number) as [number, number];
  return number >= 1 && number <= count ? { number, count } : undefined;
}

/** Returns a shard's files. They depend only on the checkout, so all machines agree. */
export function filesOfShard(kind: Kind, files: readonly string[], shard: Shard): string[] {
  const secondsOf = (file: string): number => expectedSeconds(kind, [file]);
  const planned = planTests(kind, files).flatMap((batch) => batch.files).sort();
  const loads = new Array<number>(shard.count).fill(0);
  const chosen: string[] = [];

  for (const file of planned.sort((a, b) => secondsOf(b) - secondsOf(a))) {
    const lightest = loads.indexOf(Math.min(...loads));
    loads[lightest]! += secondsOf(file);
    if (lightest === shard.number - 1) chosen.push(file);
  }
  return chosen.sort();
}
