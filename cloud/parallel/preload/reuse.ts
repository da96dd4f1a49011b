/** The runner's side of `--reuse-workers`. The worker's side begins in `vitest_worker.ts`. */
import childProcess, { type ChildProcess, type ForkOptions } from "node:child_process";
import { syncBuiltinESMExports } from "node:module";
import { IdleWorkers } from "./idle_workers.ts";
import type { RunFolder } from "./run_folder.ts";
import type { Slots } from "./slots.ts";
import { type Launch, type Pool, StandIn } from "./stand_in.ts";
import type { TestFiles } from "./test_files.ts";
import { VITEST } from "./vitest.ts";
import { isReply, readCall } from "./vitest_messages.ts";
import { Results } from "./vitest_results.ts";

const { process } = globalThis;

type Fork = (script: string | URL, args?: string[], options?: ForkOptions) => ChildProcess;

/** Starts a worker of Vitest, or what takes its place. `fork` starts the real one. */
type StartWorker = (launch: Launch) => ChildProcess;

function aroundWorkers(start: StartWorker): void {
  const fork = childProcess.fork as Fork;
  const forkOrStart: Fork = (script, args, options) => {
    if (!VITEST.isWorker(String(script)) || options === undefined) {
      return fork(script, args, options);
    }
    return start({ options, fork: (options) => fork(script, args, options) });
  };
  Object.assign(childProcess, { fork: forkOrStart });
  syncBuiltinESMExports();
}

/** Gives the Vitest of this process a stand-in for each worker process that it starts. */
export function standInForWorkers(slots: Slots, files: RunFolder, testFiles: TestFiles): void {
  const pool: Pool = { slots, files, testFiles, idle: new IdleWorkers(files) };
  // After a listener of Vitest 3, no other one runs.
  process.prependOnceListener("exit", () => pool.idle.retireAll());
  aroundWorkers((launch) => new StandIn(pool, launch) as unknown as ChildProcess);
}

/** Records the results that the Vitest of this process hears from its workers, or from their stand-ins. */
export function recordResults(files: RunFolder, testFiles: TestFiles): void {
  aroundWorkers(({ options, fork }) => {
    let results = new Results();
    const record = (): void => {
      const list = results.list((path) => testFiles.nameOfPath(path));
      if (list.length > 0) files.record({ type: "results", results: list });
      results = new Results();
    };

    return fork(options).on("exit", record).on("message", (message) => {
      if (isReply(message)) record();
      else results.take(readCall(message));
    });
  });
}
