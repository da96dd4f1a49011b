/** The start of a thread of `worker.ts`: gives it the globals of a Web worker, and loads its module. */
import process from "node:process";
import { parentPort, workerData } from "node:worker_threads";
import { hideWarnings } from "./hide_warnings.ts";

hideWarnings();

const port = parentPort!;
const events = new EventTarget();
const scope = Object.assign(globalThis, {
  self: globalThis,
  onmessage: null as ((event: Event) => void) | null,
  postMessage: port.postMessage.bind(port),
  addEventListener: events.addEventListener.bind(events),
  removeEventListener: events.removeEventListener.bind(events),
  // In a thread, this ends only the thread.
  close: () => setImmediate(() => process.exit()),
});
events.addEventListener("message", (event) => scope.onmessage?.(event as Event));

await import(workerData);
port.on("message", (data) => events.dispatchEvent(new MessageEvent("message", { data })));
