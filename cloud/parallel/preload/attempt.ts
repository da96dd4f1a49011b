import { basename, parse } from "node:path";
import type { Progress } from "./progress.ts";
import { type Call, type Message, readCall, resultOf } from "./vitest_messages.ts";
import { messageOf, Results } from "./vitest_results.ts";
import type { WorkerProcess } from "./worker_process.ts";

/** The functions through which a worker reports. The others only give it what it needs. */
const REPORTING = /^(?:on[A-Z]|snapshotSaved$|writeBenchmarkResult$)/;
/** These return their second argument, with the paths of attachments changed. */
const ANNOTATING = /^onTask(?:Annotate|ArtifactRecord)$/;
/** Not every version gives these errors a code. */
const MISSING_IMPORT = /Cannot find (?:module|package)|Failed to (?:load url|resolve import)/;

/** A message with a report, as the worker has sent it. */
export interface Report {
  readonly message: unknown;
  /** That of the call, if it needs a result. */
  readonly id: string | undefined;
}

/** How a try has ended. A crash is the end of its process. */
export type Ending = "passed" | "failed" | "crashed";

/** The facts after a file's try in a reused worker. */
export interface FirstTry {
  readonly ending: Ending;
  /** Whether the runner has cancelled the run, as it does after Ctrl-C or for `--bail`. */
  readonly isCancelled: boolean;
  /** Whether the data that the file began with can be had. */
  readonly hasData: boolean;
}

/** The step after that try. Except after `tryAgain`, the try counts. */
export type Decision =
  | "accept"
  | "tryAgain"
  /** The last lines say that a second try would not have been exact. */
  | "stands"
  /** The last lines say that the file has ended its process. */
  | "crash";

/**
 * Decides whether a file gets a second try, in a new process and on the data that it began with. That is
 * what plain `--parallel` would have done, so its result counts whatever it is.
 */
export function decide({ ending, isCancelled, hasData }: FirstTry): Decision {
  if (ending === "passed" || isCancelled) return "accept";
  if (ending === "crashed") return "crash";
  return hasData ? "tryAgain" : "stands";
}

/** One try of a test file. */
export class Attempt {
  readonly process: WorkerProcess;
  /** The reports that it has held back. */
  readonly reports: Report[] = [];
  /** The worker's reply, which is missing after a crash. */
  reply: Message | undefined;
  readonly #results = new Results();
  readonly #progress: Progress | undefined;

  /** @param progress Is given for a try that may not count. Its reports are then held, and its output goes there. */
  constructor(process: WorkerProcess, progress?: Progress) {
    this.process = process;
    this.#progress = progress;
  }

  get ending(): Ending {
    if (this.reply === undefined) return "crashed";
    return this.reply.error || this.#results.hasFailed ? "failed" : "passed";
  }

  get firstError(): string | undefined {
    return this.reply?.error ? messageOf(this.reply.error) : this.#results.errorMessages[0];
  }

  /** Why a second try would not find what this one found. */
  get lastingEffect(): string | undefined {
    const { lastingEffect, newModules = [] } = this.reply ?? {};
    if (lastingEffect !== undefined) return lastingEffect;

    // Vite looks for an import in the runner's process, so only the error shows that one was missing.
    const errors = this.#results.errorMessages.filter((message) => MISSING_IMPORT.test(message));
    const missed = newModules.find((path) => {
      const { dir, name } = parse(path);
      return errors.some((message) => message.includes(name === "index" ? basename(dir) : name));
    });
    return missed && `${missed} was written after the file failed to import it`;
  }

  /** @param passOn Gets the messages that are not held. */
  async run(greeting: Message, task: Message, passOn: (message: unknown) => void): Promise<this> {
    this.#progress?.advance();
    this.reply = await this.process.run(greeting, task, (message) => {
      const call = readCall(message);
      const isReport = call?.t === "q" && REPORTING.test(call.m!);
      const failures = isReport ? this.#results.take(call) : [];
      if (!isReport || this.#progress === undefined) return passOn(message);

      this.#hold(message, call);
      this.#noteProgress(this.#progress, call, failures);
    });

    this.#progress?.pause();
    this.process.doubt ??= this.reply?.doubt;
    return this;
  }

  #hold(message: unknown, call: Call): void {
    const { i: id, m: name = "", a: [, second] = [] } = call;
    this.reports.push({ message, id });
    if (id !== undefined) {
      this.process.send(resultOf(message, call, ANNOTATING.test(name) ? second : undefined));
    }
  }

  /** A file that waits for ever may still log, so only other reports show that it gets further. */
  #noteProgress(progress: Progress, { m: name, a: [first] = [] }: Call, failures: string[]): void {
    if (name === "onUserConsoleLog") progress.addOutput((first as { content: string }).content);
    else progress.advance();
    for (const line of failures) progress.addOutput(line);
  }
}
