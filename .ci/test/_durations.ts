/**
 * The recorded times of the test files. They decide only how files are grouped and which start
 * first, so an outdated one costs time and never a test.
 */
import { existsSync } from "node:fs";
import { join } from "@std/path";
import { ROOT } from "../_project.ts";
import type { Kind } from "./kinds.ts";

/** The cost of one test, or of all in a file. */
export interface Timing {
  file: string;
  name: string;
  seconds: number;
  /** With that of the child processes that have ended. */
  cpuSeconds: number;
}

const PATH = new URL("./durations.json", import.meta.url);
/** Quicker files are not listed, and quicker examples are not recorded. */
const MIN_SECONDS = 4;
const UNRECORDED_SECONDS = 0.3;
const MIN_LISTED_TEST_CPU_SECONDS = 1;

const durations: Partial<Record<Kind, Record<string, number>>> = JSON.parse(
  Deno.readTextFileSync(PATH),
);

export function expectedSeconds(kind: Kind, files: readonly string[]): number {
  return files.reduce((sum, file) => sum + (durations[kind]?.[file] ?? UNRECORDED_SECONDS), 0);
}

export function hasDuration(kind: Kind, file: string): boolean {
  return durations[kind]?.[file] !== undefined;
}

function totalsOf(timings: readonly Timing[]): Timing[] {
  return Array.from(Map.groupBy(timings, ({ file }) => file), ([file, tests]) => ({
    file,
    name: file,
    seconds: tests.reduce((sum, test) => sum + test.seconds, 0),
    cpuSeconds: tests.reduce((sum, test) => sum + test.cpuSeconds, 0),
  }));
}

/** Prints the slower files by their CPU time, each with its slower tests. */
export function printTimings(timings: readonly Timing[]): void {
  const print = ({ cpuSeconds, seconds, name }: Timing, indent: string): void => {
    const figures = [cpuSeconds, seconds].map((figure) => figure.toFixed(1).padStart(8));
    console.log(`${figures.join("")}  ${indent}${name}`);
  };

  const totals = totalsOf(timings).filter(({ seconds }) => seconds >= MIN_SECONDS);
  console.log(totals.length > 0 ? "   CPU s  wall s" : `No file took ${MIN_SECONDS} seconds.`);
  for (const total of totals.sort((a, b) => b.cpuSeconds - a.cpuSeconds)) {
    print(total, "");
    for (const test of timings) {
      if (test.file === total.file && test.cpuSeconds >= MIN_LISTED_TEST_CPU_SECONDS) {
        print(test, "  ");
      }
    }
  }
}

/** Records the times of the files that have run, and keeps those of the others. */
export function saveTimings(kind: Kind, timings: readonly Timing[]): void {
  const byFile = { ...durations[kind] };
  for (const { file, seconds } of totalsOf(timings)) byFile[file] = Math.ceil(seconds * 10) / 10;

  const kept = Object.entries(byFile)
    .filter(([file, seconds]) => file.endsWith("_test.ts") || seconds >= MIN_SECONDS)
    .filter(([file]) => existsSync(join(ROOT, file)));
  durations[kind] = Object.fromEntries(kept.sort());
  Deno.writeTextFileSync(PATH, `${JSON.stringify(durations, null, 2)}\n`);
}
