import process from "node:process";
import type { MessagePort } from "node:worker_threads";
import { callContext } from "../../mod.ts";
import { serveWorker, SharedChannel, SharedMutex, transfer, workerData } from "../mod.ts";

export const service = {
  add: (a: number, b: number) => a + b,
  data: () => workerData(),
  fail() {
    throw Object.assign(new RangeError("planned"), { code: "E_PLAN" });
  },
  unclonable: () => () => {},
  reverse: (bytes: Uint8Array<ArrayBuffer>) => transfer(bytes.reverse(), [bytes.buffer]),
  answerOn: (port: MessagePort) => port.once("message", (n) => port.postMessage(n + 1)) && 0,
  untilCancelled() {
    const { signal } = callContext();
    return new Promise((resolve) => signal.addEventListener("abort", resolve)).then(() => {});
  },
  spin() {
    for (;;);
  },
  die: () => process.exit(7),
  /** Counts without atomics, and reports each step through the channel. */
  async count(locks: SharedArrayBuffer, log: SharedArrayBuffer, cell: Int32Array, rounds: number) {
    const [mutex, channel] = [new SharedMutex(locks), new SharedChannel(log)];
    for (let round = 0; round < rounds; round++) {
      using _lock = await mutex.lock();
      const seen = cell[0]!;
      await channel.send(new TextEncoder().encode(String(seen)));
      cell[0] = seen + 1;
    }
  },
};
serveWorker(service);
