/** How far each generator has come, in a file that outlasts a crash of the process. */
import { Buffer } from "node:buffer";
import { openSync, writeSync } from "node:fs";
import type { Progress } from "../../_internal/testing/seeds.ts";

/** Room for the longest progress in JSON. */
const PROGRESS_LENGTH = 100;

/** Has a line of JSON for each generator, which each case overwrites: there may be millions. */
export class ProgressLog {
  /** It stays open, since a test may give up the permission to open it. */
  readonly #file: number;
  readonly #offsets = new Map<string, number>();
  #sizeBytes = 0;

  constructor(path: string) {
    this.#file = openSync(path, "w");
  }

  write(name: string, progress: Progress): void {
    const padded = JSON.stringify(progress).padEnd(PROGRESS_LENGTH);
    const line = Buffer.from(`[${JSON.stringify(name)},${padded}]\n`);
    if (!this.#offsets.has(name)) {
      this.#offsets.set(name, this.#sizeBytes);
      this.#sizeBytes += line.length;
    }

    writeSync(this.#file, line, 0, line.length, this.#offsets.get(name));
  }
}
