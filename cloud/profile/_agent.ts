/** The scripts that the recorder evaluates in a recorded thread. */
import { SPAN_OBSERVER } from "../../_internal/trace/span.ts";

/** The file name of these scripts, by which their own samples are left out. */
export const AGENT_URL = "groundwork:profiler";
/** The name of the file with {@linkcode nodeHook}. */
export const HOOK_FILE = "groundwork-profiler.cjs";
/** The inspector's binding by which a thread says that it, or one of its workers, is about to end. */
export const BINDING = "__groundworkProfiler";
/** The binding by which it sends each {@linkcode Report}. */
export const REPORT_BINDING = "__groundworkTimeline";
/** Mapping lines needs `node:vm` in an interrupt, during which loading it can crash Deno. */
export const LOAD_VM = `void process.getBuiltinModule("node:vm");`;

const STATE = `globalThis[Symbol.for("groundwork.profiler")]`;
const HEARTBEAT_MS = 2;
/** A recorder that has not answered in this time has left. */
const MAX_SILENCE_MS = 1_000;
const MAX_HOLD_MS = 10_000;
const BEAT_REPORT_MS = 20;

function script(body: string): string {
  return `(() => {${body}})()\n//# sourceURL=${AGENT_URL}`;
}

/**
 * A runtime tears a thread down without waiting for its inspector. These hooks hold the thread until the
 * recorder has fetched the samples, which it does by interrupting the wait. The reason for a hold is a
 * word, or the id of the process that is about to get a signal.
 */
export function holdAtEnd(): string {
  return script(`
  const signal = globalThis.${BINDING};
  delete globalThis.${BINDING};
  const state = ${STATE} ??= {};
  const gate = state.gate = new Int32Array(new SharedArrayBuffer(4));
  const hold = (reason) => {
    Atomics.store(gate, 0, 0);
    signal(reason);
    const limits = [${MAX_SILENCE_MS}, ${MAX_HOLD_MS}, 0];
    for (let ms = 0; ms < limits[Atomics.load(gate, 0)] && !state.hasLeft?.(); ms++) Atomics.wait(gate, 0, Atomics.load(gate, 0), 1);
    if (reason === "unload") state.waitUntil?.(state.hasLeft);
  };
  const holdBefore = (owner, name, reasonOf = () => name) => {
    const original = owner?.[name];
    if (original) owner[name] = function (...args) {
      const reason = reasonOf(this, ...args);
      if (reason) hold(reason);
      return original.apply(this, args);
    };
  };
  if (!globalThis.Deno) {
    process.on("worker", (worker) => holdBefore(worker, "terminate"));
    const children = process.getBuiltinModule?.("node:child_process").ChildProcess.prototype;
    holdBefore(children, "kill", (child, name) => name !== 0 && String(child.pid));
    holdBefore(process, "kill", (_, pid, name = "SIGTERM") => {
      const isOwnEnd = state.hasLeft && [0, process.pid].includes(Math.abs(pid)) && process.listenerCount(name) === 0;
      return name !== 0 && (isOwnEnd ? "unload" : String(Math.abs(pid)));
    });
    if (state.hasLeft) process.on("exit", () => hold("unload"));
    holdBefore(process, "reallyExit", () => state.hasLeft && "unload");
    return;
  }
  for (const type of ["error", "unhandledrejection"]) addEventListener(type, () => hold(type));
  // Inside Deno.exit() an evaluation can make Deno panic. At a natural end the recorder has left already.
  let isNaturalEnd = false;
  addEventListener("beforeunload", () => isNaturalEnd = true);
  addEventListener("unload", () => isNaturalEnd || hold("unload"));
  holdBefore(globalThis.Worker?.prototype, "terminate");
  if (globalThis.WorkerGlobalScope) holdBefore(globalThis, "close");
`);
}

/**
 * The file that each Node.js process loads first. A thread of its own passes the inspector's messages
 * to the recorder's socket, since the inspector's server would write remarks on standard error.
 */
export function nodeHook(socketPath: string): string {
  const relay = String.raw`
    const { parentPort, threadId, workerData: { left, greeting } } = require("node:worker_threads");
    const session = new (require("node:inspector").Session)();
    const socket = require("node:net").connect(${JSON.stringify(socketPath)});
    const send = (message) => socket.write(JSON.stringify(message) + "\n");
    const workers = [];
    session.connectToMainThread();
    session.on("inspectorNotification", (message) => {
      const { workerInfo, sessionId } = message.params ?? {};
      if (workerInfo?.workerId === String(threadId)) session.post("NodeWorker.detach", { sessionId });
      else send(message);
      if (workerInfo) workers.push(sessionId);
    });
    socket.on("close", () => {
      // A worker cannot end while it has a session, and the end of ours does not end those.
      for (const sessionId of workers) session.post("NodeWorker.detach", { sessionId });
      session.disconnect();
      Atomics.store(left, 0, 1);
    });
    // Node.js aborts if this thread ends while the main one answers it, so a listener keeps it alive.
    parentPort.on("message", () => {});
    require("node:readline").createInterface({ input: socket }).on("error", () => {}).on("line", (line) => {
      const { id, method, params } = JSON.parse(line);
      session.post(method, params, (error, result) => send({ id, result, error: error && { message: error.message } }));
    });
    send(greeting);`;
  return script(`
    if (typeof Deno === "object" || typeof Bun === "object" || process.permission) return;
    const { isMainThread, Worker } = require("node:worker_threads");
    if (!isMainThread || ${STATE}) return;
    const left = new Int32Array(new SharedArrayBuffer(8));
    const state = ${STATE} = { hasLeft: () => Atomics.load(left, 0) === 1 };
    // The last pause lets the inspector take in what came with the awaited change.
    state.waitUntil = (isDone) => {
      for (let ms = 0; ms < ${MAX_HOLD_MS} && !isDone(); ms++) Atomics.wait(left, 1, 0, 1);
      Atomics.wait(left, 1, 0, 1);
    };
    const workerData = { left, greeting: { pid: process.pid, script: process.argv[1] } };
    const options = { eval: true, execArgv: [], env: {}, stdout: true, stderr: true, workerData };
    new Worker(${JSON.stringify(relay)}, options).on("error", () => {}).unref();
    state.waitUntil(() => state.hasBegun || state.hasLeft());
  `);
}

/**
 * The end of a module that Deno loads before the program. Deno goes on as soon as a session has
 * connected, so this holds the program back until {@linkcode BEGIN}.
 */
export const AWAIT_BEGIN: string = `
  const state = ${STATE} ??= {};
  for (let ms = 0; ms < ${MAX_HOLD_MS} && !state.hasBegun && !globalThis.WorkerGlobalScope; ms++) {
    // floor-ignore: this runs in the recorded program
    await new Promise((resolve) => setTimeout(resolve, 1));
    state.isWaiting = true;
  }`;
/** Touches none of the globals that Deno loads lazily, which would break a load that it interrupts. */
export const IS_WAITING: string = script(`return ${STATE}?.isWaiting === true`);
export const BEGIN: string = script(`${STATE}.hasBegun = true`);

export const ACKNOWLEDGE: string = script(`Atomics.store(${STATE}.gate, 0, 1)`);
export const RELEASE: string = script(`Atomics.store(${STATE}.gate, 0, 2)`);

/** A turn of the event loop, or a span. Times are epoch milliseconds. */
export type Report =
  | [kind: "beat" | "stall", previousMs: number, nowMs: number]
  | [kind: "span", startMs: number, durationMs: number, name: string, details: string[]];

/**
 * Starts to report the turns of the event loop and spans, and returns the time. Each is sent at once,
 * since nothing can be fetched from a Deno program that has run to its end.
 */
export function watch(stallMs: number): string {
  return script(`
    const state = ${STATE} ??= {};
    const send = globalThis.${REPORT_BINDING}, report = (...parts) => send(JSON.stringify(parts));
    delete globalThis.${REPORT_BINDING};
    // floor-ignore: this runs in the recorded program
    const clock = performance.now.bind(performance), originMs = performance.timeOrigin;
    const now = state.now = () => originMs + clock();
    let beatMs = now(), reportedMs = 0;
    const beat = () => {
      const nowMs = now(), isStall = nowMs - beatMs >= ${stallMs + HEARTBEAT_MS};
      if (isStall || nowMs - reportedMs >= ${BEAT_REPORT_MS}) report(isStall ? "stall" : "beat", beatMs, reportedMs = nowMs);
      beatMs = nowMs;
    };
    // floor-ignore: this runs in the recorded program
    const timer = setInterval(beat, ${HEARTBEAT_MS});
    timer.unref?.();
    const observer = Symbol.for(${JSON.stringify(SPAN_OBSERVER.description)});
    globalThis[observer] = ({ name, startMs, durationMs, attributes, error, traceId }) => report(
      "span", startMs, durationMs, name,
      Object.entries({ ...attributes, error, traceId }).filter(([, value]) => value !== undefined)
        .map((entry) => entry.join(": ").slice(0, 200)),
    );
    state.unwatch = () => {
      beat();
      clearInterval(timer);
      delete globalThis[observer];
    };
    return now();
  `);
}

/** Returns the time, after ending what {@linkcode watch} began if `isLast`. */
export function checkIn(isLast: boolean): string {
  return script(`if (${isLast}) ${STATE}.unwatch(); return ${STATE}.now();`);
}

/**
 * Returns the id and the source map's URL of each of some scripts of Node.js. Only the debugger has
 * them, and a thread on which it has run awaits more slowly ever after.
 */
export function sourceMapUrls(scriptIds: readonly string[]): string {
  return script(`
    const wanted = new Set(${JSON.stringify(scriptIds)}), found = [];
    const session = new (process.getBuiltinModule("node:inspector").Session)();
    session.connect();
    session.on("Debugger.scriptParsed", ({ params: { scriptId, sourceMapURL } }) => {
      if (wanted.has(scriptId)) found.push([scriptId, sourceMapURL]);
    });
    session.post("Debugger.enable");
    session.disconnect();
    return found;
  `);
}

export type Position = [url: string, line: number, column: number];

/**
 * Maps positions in compiled code, counted from 0, to `[url, line]` in the source, counted from 1.
 * Both runtimes apply source maps to the stack of an error, so this makes an error at each position.
 */
export function mapPositions(positions: readonly Position[]): string {
  return script(String.raw`
    const vm = process.getBuiltinModule("node:vm");
    return ${JSON.stringify(positions)}.map(([filename, lineOffset, columnOffset]) => {
      const stack = vm.runInThisContext("new Error().stack", { filename, lineOffset, columnOffset });
      const place = /^\s*at (?:.*? \()?(.+):(\d+):\d+\)?$/m.exec(stack);
      return place && [place[1], Number(place[2])];
    });
  `);
}
