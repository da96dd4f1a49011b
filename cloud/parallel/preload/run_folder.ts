/**
 * The private folder through which the processes of a parallel run talk. They use files, since
 * `connect()` and `listen()` must answer before they return, and files can be read in that time on
 * every system.
 *
 * - `events`: a line of JSON for each {@linkcode RunEvent}.
 * - `services/PORT`: a {@linkcode ServicePort}, while a container publishes that port.
 * - `workers/WORKER`: a {@linkcode WorkerState}, while that worker runs.
 * - `listeners/WORKER.PORT`: exists while that worker listens there.
 * - `listeners/fork.PORT`: exists while a fork listens there.
 * - `ports/PORT_WORKER_THREAD`: exists while that thread has the turn at a fixed port, or with 0, waits for one.
 * - `clients/PORT`: the name of the program that uses an original from that local port.
 * - `calling/PID.THREAD`: exists while a worker is connected to a server outside of it.
 * - `desks/DESK`: the ID of a host's process, while that host answers questions.
 * - `questions/DESK.ID`, `answers/ID`: a {@linkcode Question} or a {@linkcode DataRequest} for a host, and
 *   its answer.
 * - `unfinished/PID.NUMBER`: while a file runs under `reuseWorkers`, a line with its name, and then the
 *   output that is held back.
 * - `mocha/`: the claims and the reports of Mocha's copies.
 */
import { join } from "node:path";
import {
  appendFileSync,
  readdirSync,
  readFileSync,
  renameSync,
  unlinkSync,
  writeFileSync,
} from "./real_files.ts";

export const PARTS = [
  "services",
  "workers",
  "listeners",
  "ports",
  "clients",
  "calling",
  "desks",
  "questions",
  "answers",
  "unfinished",
  "mocha",
] as const;

export type Part = typeof PARTS[number];

/** The settings of a run, which the preload has in its text. */
export interface RunSettings {
  readonly folder: string;
  readonly workers: number;
  /** Whether each worker has forks of its own, or each test file. */
  readonly isolate: "worker" | "file";
  /** Whether a worker of Vitest keeps its process and its packages from one test file to the next. */
  readonly reuseWorkers?: boolean;
  /** The patterns of the test files that always get a new process. */
  readonly fresh?: readonly string[];
  /** In `--reuse-workers=check`, which run this is. It records each result, and `plain` reuses no worker. */
  readonly check?: "plain" | "reused" | undefined;
  /** In its second run, the names of the files that have failed in the first. They run last. */
  readonly lastFiles?: readonly string[] | undefined;
  /** The folder to which the names of test files are relative. */
  readonly root: string;
}

/** A published port of a container. */
export interface ServicePort {
  /** The host that has the container. */
  readonly desk: string;
  /** Changes with each start of the container. */
  readonly startedMs: number;
  /** The port by which processes other than workers reach the original. */
  readonly setUpPort: number;
}

/** A worker. Its name is the ID of its runner's process, a dot, and its number in that runner. */
export interface WorkerState {
  /** When its runner started the first worker. Later containers belong to tests. */
  readonly sinceMs: number;
  /** Changes whenever the worker is to get new forks. */
  readonly generation: string;
}

/** The effect of a request on a server's data. */
export type Use =
  /** It opens, keeps up or ends a connection or a transaction. */
  | "none"
  /** It asks for TLS, which may hide the further requests. */
  | "encrypt"
  /** It asks for the names of tables or keys, as both a check and a clean-up may. */
  | "list"
  | "read"
  /** It asks for messages that come later. */
  | "wait"
  /** It changes data without reading any. */
  | "clean"
  /** It may do anything, in a protocol that we do not read. */
  | "hidden"
  /** It may both read and change data. */
  | "write";

/** The name of a runner as a client, once an earlier one has written to its own forks. */
export const LATER_RUNNER = "A later test runner";

/** Asks where a worker's connections to a published port go. */
export interface Question {
  readonly worker: string;
  readonly port: number;
  /** Whether the worker may be about to write there. */
  readonly mayWrite: boolean;
  /** Whether the worker reads the requests that it sends there, and so can heed `staleService`. */
  readonly isFollowed?: boolean;
}

/** The way to a worker's server. */
export interface Route {
  readonly port: number;
  /** That of a fork which can be controlled. */
  readonly descriptor?: unknown;
  /** Whether the host must be asked again before a write. */
  readonly awaitsWrite?: boolean;
  /** The service's name, if the fork lacks what an earlier runner has written. */
  readonly staleService?: string | undefined;
}

/** A route, or the reason for a refusal. */
export type Answer = Route | { readonly refusal: string };

/** Asks for a step with all the data of a worker. */
export interface DataRequest {
  readonly worker: string;
  /**
   * `prepare` makes the forks that the worker is likely to need. `checkRollBack` is refused if `rollBack` would
   * not bring back all that the worker had at its checkpoint.
   */
  readonly step: "prepare" | "checkpoint" | "checkRollBack" | "rollBack";
}

/** The answer to a {@linkcode DataRequest}. */
export interface DataAnswer {
  readonly refusal?: string | undefined;
}

/** A fact for the last lines of the run. */
export type RunEvent =
  | {
    readonly type: "runner";
    readonly name: string;
    readonly advice?: string | undefined;
    readonly canReuse?: boolean;
  }
  | { readonly type: "serial"; readonly reason: string }
  | { readonly type: "worker"; readonly running: number; readonly runner?: number }
  | { readonly type: "stranger" }
  /** A worker has begun to use a fork. */
  | { readonly type: "fork" }
  /** A worker has waited for a fork as it connected to a service, or without `service` before a file. */
  | {
    readonly type: "forkWait";
    readonly worker: string;
    readonly service?: string;
    readonly durationMs: number;
  }
  | { readonly type: "forkFailure" }
  /** A runner gets no forks. It may still run its files at once. */
  | { readonly type: "unforked"; readonly name: string }
  /** The runner with this process ID has had tests running until now. */
  | { readonly type: "testsEnd"; readonly runner: number }
  /** A client has changed an original, or may have, after workers of this runner began to use forks of it. */
  | {
    readonly type: "change";
    readonly service: string;
    readonly client: string;
    readonly runner: number;
    readonly isCertain: boolean;
  }
  | { readonly type: "mockedFiles" }
  | { readonly type: "refusal"; readonly reason: string }
  | {
    readonly type: "original";
    readonly service: string;
    readonly client: string;
    readonly use: Use;
  }
  /** The runner with this process ID must not have two workers at once. */
  | { readonly type: "order"; readonly setting: string; readonly runner: number }
  | { readonly type: "bail" }
  | { readonly type: "crash"; readonly exitCode: number }
  | { readonly type: "lateError"; readonly runner: number }
  | { readonly type: "outside"; readonly port: number; readonly worker: string }
  /** A worker has waited for its turn at a fixed port. */
  | { readonly type: "portWait"; readonly port: number; readonly durationMs: number }
  /** A test file of Deno has run alone, because of this state of its process. */
  | { readonly type: "alone"; readonly reason: string }
  | { readonly type: "globals"; readonly names: readonly string[] }
  /** A worker that could have been reused has spent this time on loading Vitest and packages. */
  | { readonly type: "loading"; readonly durationMs: number }
  /** A worker that runs many files has taken this time to reach its first test. */
  | { readonly type: "startUp"; readonly durationMs: number }
  /** Under `reuseWorkers`, a file has begun. */
  | { readonly type: "file"; readonly isReused: boolean }
  /** A runner has been given a pattern of `fresh`. */
  | { readonly type: "freshPattern"; readonly pattern: string }
  | { readonly type: "freshMatch"; readonly pattern: string }
  | { readonly type: "notReused"; readonly reason: string }
  | { readonly type: "doubt"; readonly reason: string }
  | { readonly type: "reuseFailure" } & ReuseFailure
  /** The configuration had all files in one process, which loaded each package once. */
  | { readonly type: "singleFork" }
  /** Under `check`, Vitest has heard these results from a worker. */
  | { readonly type: "results"; readonly results: readonly TestResult[] }
  /** A file was still running at the end of the run. No process records this: see `unfinished/`. */
  | { readonly type: "unfinished"; readonly file: string; readonly output: string };

/** A file that has failed in a reused worker. */
export interface ReuseFailure {
  readonly file: string;
  readonly outcome: Outcome;
  /** For `passed`, the error that does not count. For `stands`, why the data was not to be had. */
  readonly detail?: string | undefined;
}

/** The fate of such a file. */
export type Outcome =
  /** It has passed its second try. */
  | "passed"
  /** It has failed its second try too. */
  | "failed"
  /** It got no second try, for want of the data that it began with. */
  | "stands"
  /** It has ended its process, and got no second try. */
  | "crash";

/** The result of a test, or an error outside of the tests. */
export interface TestResult {
  /** Stands for its file and its place there. */
  readonly id: string;
  /** Its file, its suites and its title. */
  readonly name: string;
  /** The name of its file alone. */
  readonly file?: string;
  /** Whether it stands for an error outside the tests, as in an import or a hook. */
  readonly isError?: boolean;
  /** Vitest's word, such as `pass`, `fail` or `skip`. */
  readonly state: string;
}

export class RunFolder {
  readonly path: string;

  constructor(path: string) {
    this.path = path;
  }

  pathOf(part: Part, name: string | number = ""): string {
    return join(this.path, part, String(name));
  }

  /** Returns the names of a part's files. */
  list(part: Part): string[] {
    let names: string[] = [];
    unlessEnded(() => names = readdirSync(this.pathOf(part)));
    return names;
  }

  /** Returns the value of a file, or `undefined` if there is none. */
  read<Value>(part: Part, name: string | number): Value | undefined {
    try {
      return JSON.parse(readFileSync(this.pathOf(part, name), "utf8"));
    } catch {
      // Windows also refuses a file that is being replaced.
      return undefined;
    }
  }

  /** Writes a file so that no reader sees a part of it. Each file has one writer. */
  write(part: Part, name: string | number, value: unknown): void {
    const draft = join(this.path, `${part}.${name}`);
    unlessEnded(() => {
      writeFileSync(draft, JSON.stringify(value));
      renameSync(draft, this.pathOf(part, name));
    });
  }

  /** Adds text to a file that is not JSON. */
  append(part: Part, name: string, text: string): void {
    unlessEnded(() => appendFileSync(this.pathOf(part, name), text));
  }

  remove(part: Part, name: string | number): void {
    unlessEnded(() => unlinkSync(this.pathOf(part, name)));
  }

  record(event: RunEvent): void {
    unlessEnded(() => appendFileSync(join(this.path, "events"), `${JSON.stringify(event)}\n`));
  }

  events(): RunEvent[] {
    let text = "";
    unlessEnded(() => text = readFileSync(join(this.path, "events"), "utf8"));
    return text.split("\n").slice(0, -1).map((line) => JSON.parse(line));
  }

  /** Makes an empty file. Of all who try that with one name, exactly one gets `true`. */
  claim(part: Part, name: string): boolean {
    try {
      unlessEnded(() => writeFileSync(this.pathOf(part, name), "", { flag: "wx" }));
      return true;
    } catch (error) {
      // Windows refuses a file that is being removed.
      if (/^(?:EEXIST|EPERM)$/.test((error as { code?: string }).code ?? "")) return false;
      throw error;
    }
  }
}

/** A process may outlive the run, and with it the folder. */
function unlessEnded(change: () => void): void {
  try {
    change();
  } catch (error) {
    if ((error as { code?: string }).code !== "ENOENT") throw error;
  }
}
