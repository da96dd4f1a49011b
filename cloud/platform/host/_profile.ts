/**
 * Records a running Deno program. SIGUSR1 makes it open its inspector on the loopback address, and the program is
 * told to close it again after the recording, even if the node dies meanwhile.
 */
import process from "node:process";
import { deadline, sleep, timeoutSignal } from "../../../_internal/time.ts";
import { readProfile, writeProfile } from "../../profile/mod.ts";
import { connectWebSocket } from "../../../web/websocket/mod.ts";
import { PlatformError } from "../platform_error.ts";
import { textOf } from "./files.ts";
import { claimPort, tryListen } from "./_ports.ts";
import { familyOf, outputOf, processTable, send } from "./process_table.ts";

export const INSPECTOR_PORT = 9_229;
const PATIENCE_MS = 10_000, MAX_DURATION_MS = 300_000, POLL_MS = 10;
const CLOSE = `process.getBuiltinModule("node:inspector").close()`;
const TIMER = `globalThis[Symbol.for("groundwork.inspector")]`;

/** A port of 127.0.0.1 that leads to the inspector's. */
type Way = { port: number; close(): Promise<void> };

function refusal(code: PlatformError["code"], reason: string): PlatformError {
  return new PlatformError(code, `Cannot profile the replica: ${reason}`);
}

/** The signal would end a Deno that is older than 2.9.2, or in its first half second. */
async function denoIn(leader: number, signal: AbortSignal): Promise<number> {
  if (process.platform === "win32") throw refusal("unsupported", "Windows has no signal for it");
  const isLinux = process.platform === "linux";
  for (const { pid } of familyOf(await processTable(), leader)) {
    const [program = "", verb] = isLinux
      ? textOf(`/proc/${pid}/cmdline`).split("\0")
      : (await outputOf("/bin/ps", "-o", "command=", "-p", `${pid}`).catch(() => "")).split(" ");
    if (!/(?:^|\/)deno$/.test(program) || verb === "task") continue;
    for (let tries = 0; isLinux && tries < 100; tries++, await sleep(20, { signal })) {
      const caught = /^SigCgt:.*(\w{3})$/m.exec(textOf(`/proc/${pid}/status`))?.[1] ?? "0";
      if (Number.parseInt(caught, 16) & 0x200) return pid;
    }
    if (!isLinux && !/^deno (?:1\.|2\.[0-8]\.|2\.9\.[01]\b)/.test(await outputOf(program, "-V"))) {
      return await sleep(1_000, { signal }).then(() => pid);
    }
  }
  throw refusal("unsupported", "it does not run Deno 2.9.2 or newer");
}

/** Processes share the machine's port, and so must be sure that it is the replica that will answer. */
async function directWay(): Promise<Way> {
  const claim = claimPort(INSPECTOR_PORT), probe = claim && tryListen("127.0.0.1", INSPECTOR_PORT);
  await (probe ?? claim)?.close();
  if (probe) return { port: INSPECTOR_PORT, close: () => claim.close() };
  throw refusal("in_use", `another recording or a debugger has the port ${INSPECTOR_PORT}`);
}

async function urlAt(port: number): Promise<string> {
  using timeout = timeoutSignal(PATIENCE_MS);
  for (const { signal } = timeout; !signal.aborted; await sleep(POLL_MS)) {
    const [target] = await fetch(`http://127.0.0.1:${port}/json/list`, { signal })
      .then((response) => response.json()).catch(() => []);
    if (target) return `ws://127.0.0.1:${port}${new URL(target.webSocketDebuggerUrl).pathname}`;
  }
  throw refusal("unavailable", "its inspector does not respond");
}

export async function recordProfile(
  leader: number,
  durationMs: number,
  signal: AbortSignal,
  openWay: () => Promise<Way> = directWay,
): Promise<Uint8Array> {
  if (!(durationMs > 0 && durationMs <= MAX_DURATION_MS)) {
    throw refusal("invalid_argument", "a recording may take up to 5 minutes");
  }
  await using cleanup = new AsyncDisposableStack();
  const pid = await denoIn(leader, signal), way = await openWay();
  cleanup.defer(() => way.close());
  signal.throwIfAborted();
  send(pid, "SIGUSR1");
  const limits = { maxPayloadBytes: 256 << 20, heartbeatMs: Infinity };
  const socket = await connectWebSocket(await urlAt(way.port), { limits });
  cleanup.defer(() => void socket.close());
  let lastId = 0;
  const post = async (method: string, params = {}): Promise<{ profile?: object } | undefined> => {
    const id = ++lastId;
    socket.send(JSON.stringify({ id, method, params }));
    for (let text; (text = await deadline(socket.receive(), PATIENCE_MS, () => null));) {
      const message = JSON.parse(text as string);
      if (message.id === id) return message.result;
    }
  };
  const evaluate = (expression: string) => post("Runtime.evaluate", { expression });
  cleanup.defer(() => evaluate(`clearTimeout(${TIMER}); ${CLOSE}`).then(() => {}, () => {}));
  // floor-ignore: it runs in the replica
  await evaluate(`void (${TIMER} = setTimeout(() => ${CLOSE}, ${durationMs + PATIENCE_MS}))`);
  await post("Profiler.enable");
  await post("Profiler.start");
  await sleep(durationMs, { signal });
  signal.throwIfAborted();
  const profile = (await post("Profiler.stop"))?.profile;
  if (profile === undefined) throw refusal("unavailable", "it has ended, or does not respond");
  return writeProfile(readProfile(JSON.stringify(profile)));
}
