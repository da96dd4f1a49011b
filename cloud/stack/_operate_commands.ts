/** `status`, `stop` and `logs`: commands for a stack that runs in another process. */
import { join } from "@std/path";
import { format as formatBytes } from "@std/fmt/bytes";
import { sleep } from "../../_internal/time.ts";
import { ask, findRunning, type RunningInfo, type RunningStatus } from "./_running.ts";
import { formatForTerminal } from "./_services_table.ts";

const DEFAULT_DATA = "data";
const POLL_MS = 100;
/** Longest that `stop` waits; a stack that was given longer for its requests may need it. */
const STOP_MS = 90_000;
const LOG_FILE = "stack.log";
const DEFAULT_LINES = 100;
const TAIL_BYTES = 262_144;

/** The stack on a folder; says so if there is none. */
function findOrSay(dataDir: string): RunningInfo | undefined {
  const running = findRunning(dataDir);
  if (running === undefined) console.error(`No stack runs on ${dataDir}`);
  else if (running === "starting") console.error(`The stack on ${dataDir} is starting or stopping`);
  else return running;
  return undefined;
}

/** Exit code 0 if all is well, else 1. */
export async function status(dataDir = DEFAULT_DATA, isJson = false): Promise<number> {
  const running = findOrSay(dataDir);
  if (running === undefined) return 1;
  let report: RunningStatus;
  try {
    report = await (await ask(running, "GET", "/status")).json();
  } catch (error) {
    console.error(
      `The stack (process ${running.pid}) does not answer: ${(error as Error).message}`,
    );
    return 1;
  }
  const { services, health, uptimeSeconds, requests, memoryBytes } = report;
  if (isJson) {
    console.log(JSON.stringify({ pid: running.pid, ...report }, null, 2));
    return health.ok ? 0 : 1;
  }
  console.log(formatForTerminal(services));
  for (const { name, problem } of health.services) {
    const { displayName = name } = services.find((service) => service.name === name) ?? {};
    if (problem !== undefined) console.log(`${displayName}: ${problem}`);
  }
  console.log(
    `Process ${running.pid}, up ${formatUptime(uptimeSeconds)}, ` +
      `${requests.toLocaleString("en-US")} requests, ${formatBytes(memoryBytes, { binary: true })}`,
  );
  return health.ok ? 0 : 1;
}

function formatUptime(seconds: number): string {
  const units = [[86_400, "d"], [3_600, "h"], [60, "min"], [1, "s"]] as const;
  const first = units.findIndex(([size]) => seconds >= size);
  if (first < 0) return "0 s";
  return units.slice(first, first + 2).map(([size, name], index) => {
    const whole = index === 0 ? seconds : seconds % units[first]![0];
    return `${Math.floor(whole / size)} ${name}`;
  }).join(" ");
}

export async function stop(dataDir = DEFAULT_DATA): Promise<number> {
  const running = findOrSay(dataDir);
  if (running === undefined) return 1;
  try {
    await (await ask(running, "POST", "/stop")).body?.cancel();
  } catch {
    Deno.kill(running.pid, "SIGTERM");
  }
  for (let waited = 0; waited < STOP_MS; waited += POLL_MS) {
    if (findRunning(dataDir) === undefined) {
      console.log("Stopped.");
      return 0;
    }
    await sleep(POLL_MS);
  }
  console.error(`The stack (process ${running.pid}) still stops after ${STOP_MS / 1_000} s`);
  return 1;
}

export async function logs(
  dataDir = DEFAULT_DATA,
  lines = DEFAULT_LINES,
  isFollowing = false,
): Promise<number> {
  const running = findRunning(dataDir);
  const known = typeof running === "object" ? running : undefined;
  if (known !== undefined && known.log === undefined) {
    console.error(
      "This stack logs to standard output: ask what started it, journalctl or docker logs",
    );
    return 1;
  }
  const path = known?.log ?? join(dataDir, LOG_FILE);
  let file: Deno.FsFile;
  try {
    file = await Deno.open(path);
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
    console.error(`There is no log at ${path}`);
    return 1;
  }
  try {
    const { size } = await file.stat();
    await file.seek(Math.max(0, size - TAIL_BYTES * Math.ceil(lines / 1_000)), Deno.SeekMode.Start);
    const end = await new Response(takeFrom(file)).text();
    // An entry with a trace has several lines; the last ones are shown, entry or not.
    const shown = end.split("\n").slice(-lines - 1).join("\n");
    if (lines > 0) await print(shown);
    while (isFollowing) {
      await sleep(POLL_MS);
      await print(await new Response(takeFrom(file)).text());
      const current = await Deno.stat(path).catch(() => undefined);
      if (current === undefined || current.ino === (await file.stat()).ino) continue;
      file.close();
      file = await Deno.open(path);
    }
    return 0;
  } catch (error) {
    if (error instanceof Deno.errors.BrokenPipe) return 0;
    throw error;
  } finally {
    file.close();
  }
}

/** What a file has from here to its end. */
function takeFrom(file: Deno.FsFile): ReadableStream<Uint8Array<ArrayBuffer>> {
  return ReadableStream.from((async function* () {
    for (;;) {
      const chunk = new Uint8Array(65_536);
      const count = await file.read(chunk);
      if (count === null) return;
      yield chunk.subarray(0, count);
    }
  })());
}

async function print(text: string): Promise<void> {
  const bytes = new TextEncoder().encode(text);
  for (let sent = 0; sent < bytes.length;) sent += await Deno.stdout.write(bytes.subarray(sent));
}
