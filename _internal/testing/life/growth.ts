/** Checks that a store's bytes, files and descriptors stay level while its live data does. */
import { assert, assertEquals } from "@std/assert";
import * as fs from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Life } from "./life.ts";
import type { LifeSubject } from "./subject.ts";

type Usage = Record<"bytes" | "files" | "descriptors", number>;

/** Steady growth would triple a figure between the first third of the rounds and the last. */
const MAX_GROWTH = 1.6;
const SLACK: Usage = { bytes: 4_096, files: 4, descriptors: 4 };
/**
 * These lists of files grow until they are written anew: the manifest at 1 MiB, and the inventory
 * at 8,192 short lines. No run here is that long, so their own tests check it.
 */
const FILE_LIST = /\b(MANIFEST-\d+|INVENTORY)$/;
const MAX_FILE_LIST_BYTES = 2 ** 20;
const PAUSE_MS = 25;
/** Some stores write a little all the time. */
const MAX_PAUSES = 20;
const DESCRIPTORS = "/proc/self/fd";

/** Lists the open files below a folder, removed ones included. Only Linux tells. */
function openFiles(folder: string): string[] {
  if (!fs.existsSync(DESCRIPTORS)) return [];

  return fs.readdirSync(DESCRIPTORS).flatMap((fd) => {
    try {
      return [fs.readlinkSync(join(DESCRIPTORS, fd))];
    } catch {
      return []; // The listing's own descriptor is closed by now.
    }
  }).filter((path) => path.startsWith(folder));
}

function usageOf(folder: string): Usage {
  const names = fs.readdirSync(folder, { recursive: true }) as string[];
  let bytes = 0;
  for (const name of names) {
    const stats = fs.lstatSync(join(folder, name), { throwIfNoEntry: false });
    if (!stats?.isFile()) continue;
    if (!FILE_LIST.test(name) || stats.size > MAX_FILE_LIST_BYTES) bytes += stats.size;
  }
  return { bytes, files: names.length, descriptors: openFiles(folder).length };
}

/** Lets checkpoints and compactions catch up, since a backlog of them looks like growth. */
export async function untilQuiet(folder: string): Promise<void> {
  for (let pause = 0; pause < MAX_PAUSES; pause++) {
    const { bytes } = usageOf(folder);
    await sleep(PAUSE_MS);
    if (usageOf(folder).bytes === bytes) return;
  }
}

/** Runs `life.workload` for some runs of some rounds each. */
export async function assertLevel<Store, Model>(
  subject: LifeSubject<Store, Model>,
  life: Life<Store, Model>,
  { runs, roundsPerRun }: { runs: number; roundsPerRun: number },
): Promise<void> {
  const usages: Usage[] = [];
  for (let run = 0; run < runs; run++) {
    await using store = await subject.open(life);
    for (let round = 0; round < roundsPerRun; round++) {
      await subject.steady[life.workload!]!(store, life, usages.length);
      await subject.settle?.(store, life);
      usages.push(usageOf(life.folder));
    }
  }
  assertEquals(openFiles(life.folder), [], "The closed store holds files open");

  const third = Math.floor(usages.length / 3);
  for (const measure of ["bytes", "files", "descriptors"] as const) {
    const figures = usages.map((usage) => usage[measure]);
    const earlyPeak = Math.max(...figures.slice(0, third));
    const lateMean = figures.slice(-third).reduce((sum, figure) => sum + figure) / third;
    assert(
      lateMean <= earlyPeak * MAX_GROWTH + SLACK[measure],
      `The ${measure} grow over ${runs} runs with seed ${life.seed}: ${figures.join(" ")}`,
    );
  }
}
