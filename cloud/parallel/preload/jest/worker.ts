/** Makes a worker of Jest behave as Jest's own process does in a serial run. */
import { createRequire } from "node:module";
import { parentPort } from "node:worker_threads";
import { toPlainData } from "../plain_data.ts";
import type { RunFolder } from "../run_folder.ts";

const { process } = globalThis;

/** The first members of the messages that give a worker its script, a test file, and its end. */
const MESSAGE_TYPES = { initialize: 0, call: 1, end: 2 } as const;
const EXIT_CODE_POLL_MS = 50;

type MessageType = keyof typeof MESSAGE_TYPES;

export function isMessage(message: unknown, type: MessageType): message is unknown[] {
  return Array.isArray(message) && message[0] === MESSAGE_TYPES[type];
}

/** Calls a function before Jest handles a message of one type. */
export function beforeMessage(type: MessageType, run: (message: unknown[]) => void): void {
  // A listener of ours would take the messages that arrive before Jest has added its own.
  const port: Pick<NodeJS.EventEmitter, "emit"> = parentPort ?? process;
  const { emit } = port;
  port.emit = function (name, ...args) {
    if (name === "message" && isMessage(args[0], type)) run(args[0]);
    return emit.call(this, name, ...args);
  };
}

/**
 * A worker loads the module that sends its results only when the first test has begun, and so fails
 * if that test mocks the file system. A serial run never needs the module.
 */
function loadMessengerEarly(): void {
  beforeMessage("initialize", ([, , script]) => {
    try {
      createRequire(String(script))("jest-worker");
    } catch {
      // A custom runner may not use it.
    }
  });
}

/** Reporters show the text of a failure, which is beside these members. They have what the test threw. */
function withPlainErrors(message: unknown): unknown {
  return JSON.parse(JSON.stringify(message, function (this: Record<string, unknown>, name, value) {
    if (name === "failureDetails") return (value as unknown[]).map(toPlainData);
    const isThrown = name === "testExecError" || typeof value === "bigint";
    return isThrown ? toPlainData(this[name]) : value;
  }));
}

/** A BigInt or a circular reference in one error would otherwise lose the results of its whole file. */
function sendAnyFailure(): void {
  const port = (parentPort ?? process) as unknown as Record<
    string,
    (...args: unknown[]) => unknown
  >;
  const name = parentPort ? "postMessage" : "send";
  const send = port[name];
  if (send === undefined) return;

  port[name] = (message, ...others) => {
    try {
      return send.call(port, message, ...others);
    } catch {
      return send.call(port, withPlainErrors(message), ...others);
    }
  };
}

/** Jest sets the exit code for work that outlasts its test, but ignores that of a worker, or kills it. */
function reportLateErrors(files: RunFolder, worker: string): void {
  const report = (): void => {
    if (!process.exitCode) return;
    clearInterval(timer);
    files.record({ type: "lateError", runner: parseInt(worker) });
  };
  const timer = setInterval(report, EXIT_CODE_POLL_MS).unref();
  process.once("exit", report);
}

export function prepareJestWorker(files: RunFolder, worker: string): void {
  loadMessengerEarly();
  sendAnyFailure();
  reportLateErrors(files, worker);
}
