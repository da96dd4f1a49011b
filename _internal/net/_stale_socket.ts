/** The file of a Unix socket outlives a server that was killed, and keeps the next from starting. */
import { requireBuiltIn } from "../built_in.ts";

const PROBE_TIMEOUT_MS = 10_000;
const REFUSED = 2;

const PROBE = `
const { path, result } = require("node:worker_threads").workerData;
const socket = require("node:net").connect(path);
const report = (error) => {
  socket.destroy();
  Atomics.store(result, 0, error?.code === "ECONNREFUSED" ? ${REFUSED} : 1);
  Atomics.notify(result, 0);
};
socket.once("connect", report).once("error", report);`;

function removeFile(path: string): void {
  requireBuiltIn("node:fs", "remove a socket").rmSync(path, { force: true });
}

function isSocket(path: string): boolean {
  const { lstatSync } = requireBuiltIn("node:fs", "probe a socket");
  try {
    return lstatSync(path).isSocket();
  } catch {
    // Binding reports what is wrong with the path.
    return false;
  }
}

/** Removes a socket's file if nobody listens on it. Any other kind of file stays. */
export async function removeStaleSocket(path: string): Promise<void> {
  if (!isSocket(path)) return;
  const socket = requireBuiltIn("node:net", "probe a socket").connect(path);
  const error = await new Promise<{ code?: string } | void>((resolve) =>
    socket.once("connect", resolve).once("error", resolve)
  );
  socket.destroy();
  if (error?.code === "ECONNREFUSED") removeFile(path);
}

/** Does the same without returning to the event loop. No runtime connects so: a thread does it. */
export function removeStaleSocketSync(path: string): void {
  if (!isSocket(path)) return;
  const result = new Int32Array(new SharedArrayBuffer(4));
  const { Worker } = requireBuiltIn("node:worker_threads", "probe a socket");
  const worker = new Worker(PROBE, { eval: true, execArgv: [], workerData: { path, result } });
  // Without an answer the socket counts as in use.
  worker.on("error", () => {});
  Atomics.wait(result, 0, 0, PROBE_TIMEOUT_MS);
  void worker.terminate();
  if (result[0] === REFUSED) removeFile(path);
}
