import { readdirSync } from "node:fs";
import { isAlive } from "./preload/is_alive.ts";
import type { RunFolder, WorkerState } from "./preload/run_folder.ts";

/** Returns the ID of the process of a worker's runner. */
export function runnerOf(worker: string): string {
  return worker.split(".")[0]!;
}

/** The workers of a run, as its folder shows them at each moment. */
export class Workers {
  readonly #folder: RunFolder;

  constructor(folder: RunFolder) {
    this.#folder = folder;
  }

  /** Returns the names of those that run. */
  running(): string[] {
    return readdirSync(this.#folder.pathOf("workers")).filter(isAlive);
  }

  stateOf(worker: string): WorkerState | undefined {
    return this.#folder.read<WorkerState>("workers", worker);
  }

  /** Returns the port of a server outside of the workers to which one of them is connected. */
  findCalledPort(): number | undefined {
    return readdirSync(this.#folder.pathOf("calling")).filter(isAlive)
      .map((name) => this.#folder.read<{ worker: string; port: number }>("calling", name))
      .find((call) => call !== undefined && this.stateOf(call.worker) !== undefined)?.port;
  }
}
