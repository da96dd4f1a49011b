import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync, readFileSync } from "node:fs";
import { StringDecoder } from "node:string_decoder";
import { exitCodeOf } from "../children.ts";
import { COPY_VARIABLE, type Report } from "./types.ts";

const { process } = globalThis;

const POLL_MS = 25;

/** How far a copy has come: it has tests left, only the root's `after()` hooks, or nothing. */
export type Progress = "testing" | "closing" | "complete";

/** The receiver of what copies do. */
export interface CopyFollower {
  report(report: Report): void;
  exit(code: number, progress: Progress): void;
}

/** The processes that run this process's command again. */
export class Copies {
  readonly #prefix: string;
  readonly #follower: CopyFollower;
  readonly #running = new Set<ChildProcess>();
  /** The number of copies that have been started. */
  count = 0;

  /** @param prefix The start of the paths that the copies share. */
  constructor(prefix: string, follower: CopyFollower) {
    this.#prefix = prefix;
    this.#follower = follower;
    process.once("exit", () => this.#running.forEach((child) => child.kill()));
  }

  get runningCount(): number {
    return this.#running.size;
  }

  start(): void {
    const number = this.count++;
    const file = openSync(`${this.#prefix}.report.${number}`, "w+");
    const child = spawn(process.execPath, [...process.execArgv, ...process.argv.slice(1)], {
      env: { ...process.env, [COPY_VARIABLE]: String(number) },
      stdio: ["ignore", "inherit", "inherit"],
    });
    this.#running.add(child);

    const decoder = new StringDecoder();
    let unfinishedLine = "";
    let progress: Progress = "testing";
    const readOn = (): void => {
      const lines = (unfinishedLine + decoder.write(readFileSync(file))).split("\n");
      unfinishedLine = lines.pop()!;
      for (const report of lines.map((line): Report => JSON.parse(line))) {
        if ("claimed" in report) progress = "closing";
        if ("isLast" in report && report.isLast) progress = "complete";
        this.#follower.report(report);
      }
    };

    const timer = setInterval(readOn, POLL_MS);
    child.once("exit", (code, signal) => {
      clearInterval(timer);
      readOn();
      closeSync(file);
      this.#running.delete(child);
      this.#follower.exit(exitCodeOf(code, signal), progress);
    });
  }
}
