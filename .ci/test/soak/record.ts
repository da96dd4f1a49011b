/** The results of a soak on disk, from which it can be resumed. */
import { dirname, join } from "@std/path";
import { existsSync, rmSync, statSync } from "node:fs";
import { isInstalled } from "../../../_internal/testing/programs.ts";
import type { Progress } from "../../../_internal/testing/seeds.ts";
import { ROOT } from "../../_project.ts";
import type { Case } from "../_report.ts";
import { readProgress } from "../_run_batches.ts";

export interface Result extends Case {
  commit: string;
  seconds: number;
  cpuSeconds?: number | undefined;
  /** The time that a generator was given. */
  shareSeconds?: number | undefined;
  progress?: Progress | undefined;
}

/** Names the checkout's commit, with `-dirty` if a file has changed. */
export function currentCommit(): string {
  if (!isInstalled("git")) return "unknown";

  const args = ["describe", "--always", "--dirty", "--exclude=*"];
  const { stdout } = new Deno.Command("git", { args, cwd: ROOT }).outputSync();
  return new TextDecoder().decode(stdout).trim() || "unknown";
}

/** Has one file for each part and test file, so that runs over different modules can share it. */
export class SoakRecord {
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = join(folder, "v1");
  }

  #pathOf(part: string, name: string): string {
    const path = join(this.#folder, part, name.replaceAll(/[^\w./-]/g, "_"));
    Deno.mkdirSync(dirname(path), { recursive: true });
    return path;
  }

  read(part: string, file: string): Result[] | undefined {
    const path = this.#pathOf(part, `${file}.json`);
    return existsSync(path) ? JSON.parse(Deno.readTextFileSync(path)) : undefined;
  }

  /** Returns when a file's results were written, in epoch milliseconds. */
  writtenAtMs(part: string, file: string): number {
    return statSync(this.#pathOf(part, `${file}.json`)).mtimeMs;
  }

  write(part: string, file: string, results: readonly Result[]): void {
    const path = this.#pathOf(part, `${file}.json`);
    Deno.writeTextFileSync(`${path}.new`, JSON.stringify(results, null, 2));
    Deno.renameSync(`${path}.new`, path);
    rmSync(this.progressPathOf(part, file), { force: true });
  }

  /** The file in which generators note their progress, until their results are written. */
  progressPathOf(part: string, file: string): string {
    return this.#pathOf(part, `${file}.progress`);
  }

  /** Returns how far each generator had come when the run of its file was interrupted. */
  readInterrupted(part: string, file: string): Map<string, Progress> {
    const path = this.progressPathOf(part, file);
    return existsSync(path) ? readProgress(path) : new Map();
  }

  forget(part: string, file: string): void {
    rmSync(this.#pathOf(part, `${file}.json`), { force: true });
    rmSync(this.progressPathOf(part, file), { force: true });
  }

  appendLog(part: string, file: string, output: string): void {
    Deno.writeTextFileSync(this.#pathOf(part, `${file}.log`), output, { append: true });
  }
}
