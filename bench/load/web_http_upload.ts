/**
 * A form with a file of 1 GB, read part by part, while others ask for a small page: what the upload adds
 * to the process, and how long the others wait, against the same server without the upload.
 */
import { printRow, startSubject } from "./_load.ts";

/** Megabytes that a process holds, by Linux' account. */
function memoryOf(pid: number): number {
  const pages = Number(Deno.readTextFileSync(`/proc/${pid}/statm`).split(" ")[1]);
  return pages * 4_096 / 1_048_576;
}

/** Asks again and again until `done`; returns the time that 99 of 100 stay below, in milliseconds. */
async function latency(port: number, done: Promise<unknown>): Promise<number> {
  const times: number[] = [];
  let isDone = false;
  done.finally(() => isDone = true);
  while (!isDone || times.length < 100) {
    const startMs = performance.now();
    await (await fetch(`http://127.0.0.1:${port}/`)).text();
    times.push(performance.now() - startMs);
  }
  return times.sort((a, b) => a - b)[Math.floor(times.length * 0.99)]!;
}

const server = await startSubject("_http_upload_server.ts");
try {
  const { port, pid } = server;
  const pause = new Promise((resolve) => setTimeout(resolve, 2_000));
  const idleMs = await latency(port, pause);
  const before = memoryOf(pid);
  let most = before;
  const watch = setInterval(() => most = Math.max(most, memoryOf(pid)), 20);
  const uploader = await startSubject("_http_uploader.ts", String(port));
  const busyMs = await latency(port, uploader.ended);
  clearInterval(watch);
  printRow("1 GB upload: memory added", 64, "limit", Math.round(most - before), "MB, limit first");
  printRow("1 GB upload: p99 of others", idleMs, "during the upload", busyMs, "ms");
} finally {
  await server.stop();
}
