import { Socket } from "node:net";
import type { Answer, RunSettings } from "./run_folder.ts";

/** Jest hides the real `globalThis` from tests, but not the built-in modules. */
const KEY: unique symbol = Symbol.for("groundwork.parallel") as never;
const holder = Socket as { [KEY]?: CurrentRun };

/** The parts of the preload that our package uses in the same thread. */
export interface CurrentRun {
  /** Absent under Deno, whose test files may lack access to the run's folder. */
  readonly settings?: RunSettings;
  /** In a worker, returns where a published port leads. */
  findFork(port: number): Answer | undefined;
  /** Tells whether this worker listens on a port. */
  hasListener?(port: number): boolean;
  /** In a runner that has not started its workers yet, turns on `reuseWorkers`, except for some files. */
  reuseWorkers?(fresh?: readonly string[]): void;
}

/** Returns the parallel run that has preloaded this thread, if any. */
export function currentRun(): CurrentRun | undefined {
  return holder[KEY];
}

export function announceRun(run: CurrentRun): void {
  holder[KEY] = run;
}
