/**
 * The reports of a reused worker are held until its file ends, which a file that hangs never does. So each
 * running file has a note in the run's folder with its output, where it outlives even a killed runner.
 */
import { readdirSync } from "node:fs";
import { existsSync, readFileSync } from "./real_files.ts";
import type { RunEvent, RunFolder } from "./run_folder.ts";
import type { ProjectConfig } from "./vitest_messages.ts";

const { process } = globalThis;

/** A file is slow once it has been quiet for this much longer than a test or a hook may take. */
const PATIENCE_MS = 5_000;
const MAX_QUIET_MS = 60_000;
const MAX_OUTPUT_LINES = 200;

let noteCount = 0;

function readNote(folder: RunFolder, name: string): { file: string; output: string } {
  const path = folder.pathOf("unfinished", name);
  let text = "";
  try {
    text = readFileSync(path, "utf8");
  } catch (error) {
    // A runner that outlives the command may finish the file, and the run's folder may be gone.
    if (existsSync(path)) throw error;
  }
  const [file = "", ...lines] = text.split("\n");
  return { file, output: lines.join("\n") };
}

/** Returns an event for each file that has begun and not finished. */
export function readUnfinished(folder: RunFolder): RunEvent[] {
  const names = existsSync(folder.path) ? readdirSync(folder.pathOf("unfinished")) : [];
  return names.map((name) => readNote(folder, name)).filter(({ file }) => file !== "")
    .map((note) => ({ type: "unfinished", ...note }));
}

/** Returns the text that follows a sentence about a file, to show its held output. */
export function describeOutput(output: string): string {
  if (output.trim() === "") return "";
  const lines = output.trimEnd().split("\n");
  const heading = lines.length > MAX_OUTPUT_LINES
    ? ` The last ${MAX_OUTPUT_LINES} lines of its output:`
    : " Its output so far:";
  return [heading, ...lines.slice(-MAX_OUTPUT_LINES).map((line) => `  ${line}`)].join("\n");
}

/** The note about one running file. */
export class Progress {
  readonly file: string;
  readonly #folder: RunFolder;
  readonly #name = `${process.pid}.${noteCount++}`;
  readonly #quietMs: number;
  #timer: NodeJS.Timeout | undefined;
  #hasWarned = false;

  constructor(folder: RunFolder, file: string, config: ProjectConfig | undefined) {
    const { testTimeout = 0, hookTimeout = 0 } = config ?? {};
    this.file = file;
    this.#folder = folder;
    this.#quietMs = Math.min(Math.max(testTimeout, hookTimeout) + PATIENCE_MS, MAX_QUIET_MS);
    this.#append(file);
  }

  /** Notes that a try whose reports are held has begun, or got further. If it stalls, the user is told once. */
  advance(): void {
    this.pause();
    if (this.#hasWarned) return;
    this.#timer = setTimeout(() => this.#warn(), this.#quietMs) as unknown as NodeJS.Timeout;
    this.#timer.unref();
  }

  /** Notes that such a try has ended. */
  pause(): void {
    clearTimeout(this.#timer);
  }

  addOutput(text: string): void {
    this.#append(text.replace(/\n$/, ""));
  }

  /** Forgets the output of a try that does not count. */
  dropOutput(): void {
    this.finish();
    this.#append(this.file);
  }

  finish(): void {
    this.#folder.remove("unfinished", this.#name);
  }

  #append(line: string): void {
    this.#folder.append("unfinished", this.#name, `${line}\n`);
  }

  #warn(): void {
    this.#hasWarned = true;
    const { output } = readNote(this.#folder, this.#name);
    console.error(
      `groundwork: ${this.file} has made no progress for ${Math.round(this.#quietMs / 1_000)} s ` +
        `in a reused worker. If it hangs, name it with --fresh.${describeOutput(output)}`,
    );
  }
}
