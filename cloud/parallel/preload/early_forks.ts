/** Has a worker wait for its forks at a moment when no test's time limit runs. */
import { isMainThread, parentPort } from "node:worker_threads";
import { waitForHosts } from "./ask.ts";
import { JEST } from "./jest/jest.ts";
import { beforeMessage } from "./jest/worker.ts";
import { COPY_VARIABLE } from "./mocha/types.ts";
import type { RunFolder } from "./run_folder.ts";
import { VITEST } from "./vitest.ts";
import { kindOf } from "./vitest_messages.ts";

const { process } = globalThis;

/** Calls a function before a worker of Vitest begins a task. */
function beforeVitestTask(run: () => void): void {
  const port: Pick<NodeJS.EventEmitter, "emit"> = process;
  const { emit } = port;
  port.emit = function (name, ...args) {
    if (name === "message" && kindOf(args[0]) === "task") run();
    return emit.call(this, name, ...args);
  };
}

/** The same in a thread, whose port calls its listeners without `emit()`. */
function beforeThreadTask(port: NodeJS.EventEmitter, run: () => void): void {
  // Our listener must not start the port before the runner has added its own.
  const { on } = port;
  port.on = function (name, listener) {
    if (name === "message") {
      port.on = on;
      port.on(name, (message) => kindOf(message) === "task" && run());
    }
    return on.call(this, name, listener);
  };
}

export function prepareForksEarly(files: RunFolder, worker: string): void {
  const isStartedByRunner = parseInt(worker) === (isMainThread ? process.ppid : process.pid);
  // A copy of Mocha waits until it has something to run.
  if (!isStartedByRunner || COPY_VARIABLE in process.env) return;

  const prepare = (): void => waitForHosts(files, { worker, step: "prepare" });
  const script = process.argv[1] ?? "";
  if (isMainThread && JEST.isWorker(script)) return beforeMessage("call", prepare);
  // Vitest limits the time that a worker may take to start.
  if (isMainThread && VITEST.isWorker(script)) return beforeVitestTask(prepare);
  // Only Vitest's own pools get this variable. Tinypool has no such limit.
  if (parentPort && "VITEST_MAX_WORKERS" in process.env) {
    return beforeThreadTask(parentPort, prepare);
  }
  prepare();
}
