/**
 * Records a running Deno program. A process records itself, as `_profile_hook.ts` describes. In a container, SIGUSR1
 * opens the inspector on a loopback address that the machine's users cannot reach, and the program is told to close it
 * again after the recording, even if the node dies meanwhile.
 */
import process from "node:process";
import { deadline, sleep, timeoutSignal } from "../../../_internal/time.ts";
import { readProfile, writeProfile } from "../../profile/mod.ts";
import { connectWebSocket } from "../../../web/websocket/mod.ts";
import { PlatformError } from "../platform_error.ts";
import { removeTree, textOf } from "./files.ts";
import { HOOK_SIGNAL } from "./_profile_hook.ts";
import { familyOf, processTable, send } from "./process_table.ts";

export const INSPECTOR_PORT = 9_229;
const PATIENCE_MS = 10_000, MAX_DURATION_MS = 300_000, POLL_MS = 10;
const CLOSE = `process.getBuiltinModule("node:inspector").close()`;
const TIMER = `globalThis[Symbol.for("groundwork.inspector")]`;

/** A port of 127.0.0.1 that leads to the inspector's, for a request whose path begins with the secret. */
type Way = { port: number; secret: string; close(): Promise<void> };

function refusal(code: PlatformError["code"], reason: string): PlatformError {
  return new PlatformError(code, `Cannot profile the replica: ${reason}`);
}

/** The signal would end a Deno that is older than 2.9.2, or in its first half second. */
async function denoIn(leader: number, signal: AbortSignal): Promise<number> {
  for (const { pid } of familyOf(await processTable(), leader)) {
    const [program = "", verb] = textOf(`/proc/${pid}/cmdline`).split("\0");
    if (!/(?:^|\/)deno$/.test(program) || verb === "task") continue;
    for (let tries = 0; tries < 100; tries++, await sleep(20, { signal })) {
      const caught = /^SigCgt:.*(\w{3})$/m.exec(textOf(`/proc/${pid}/status`))?.[1] ?? "0";
      if (Number.parseInt(caught, 16) & 0x200) return pid;
    }
  }
  throw refusal("unsupported", "it does not run Deno 2.9.2 or newer");
}

async function urlAt({ port, secret }: Way): Promise<string> {
  const base = `127.0.0.1:${port}/${secret}`;
  const headers = { connection: "close" };
  using timeout = timeoutSignal(PATIENCE_MS);
  for (const { signal } = timeout; !signal.aborted; await sleep(POLL_MS)) {
    const [target] = await fetch(`http://${base}/json/list`, { signal, headers })
      .then((response) => response.json()).catch(() => []);
    if (target) return `ws://${base}${new URL(target.webSocketDebuggerUrl).pathname}`;
  }
  throw refusal("unavailable", "its inspector does not respond");
}

function checkDuration(durationMs: number): void {
  if (durationMs > 0 && durationMs <= MAX_DURATION_MS) return;
  throw refusal("invalid_argument", "a recording may take up to 5 minutes");
}

/** The folders of the processes that are being recorded. */
const recording = new Set<string>();

/** Records a process through the module that it has preloaded from a folder. */
export async function recordProcess(
  leader: number,
  folder: string,
  durationMs: number,
  signal: AbortSignal,
): Promise<Uint8Array> {
  checkDuration(durationMs);
  if (process.platform === "win32") throw refusal("unsupported", "Windows has no signal for it");
  const pid = Number(textOf(`${folder}/pid`));
  if (!familyOf(await processTable(), leader).some((row) => row.pid === pid)) {
    throw refusal(
      "unsupported",
      'it does not run Deno 2.9 or newer as "deno run -A" or "deno serve -A". ' +
        "Deploy it with such a command, use the container driver, or mount profileHandler()",
    );
  }
  if (recording.has(folder)) throw refusal("in_use", "another recording is running");

  await using cleanup = new AsyncDisposableStack();
  const name = crypto.randomUUID();
  const path = `${folder}/${name}.json`;
  recording.add(folder);
  cleanup.defer(() => void recording.delete(folder));
  cleanup.defer(() => removeTree(path));
  Deno.writeTextFileSync(`${folder}/request`, JSON.stringify({ name, durationMs }));
  send(pid, HOOK_SIGNAL);

  await sleep(durationMs, { signal });
  using timeout = timeoutSignal(PATIENCE_MS);
  for (; !timeout.signal.aborted; await sleep(POLL_MS)) {
    signal.throwIfAborted();
    const text = textOf(path);
    if (text === "null") break;
    if (text !== "") return writeProfile(readProfile(text));
  }
  throw refusal("unavailable", "it has ended, or does not respond");
}

/** Records a container through its inspector. */
export async function recordProfile(
  leader: number,
  durationMs: number,
  signal: AbortSignal,
  openWay: () => Promise<Way>,
): Promise<Uint8Array> {
  checkDuration(durationMs);
  await using cleanup = new AsyncDisposableStack();
  const pid = await denoIn(leader, signal), way = await openWay();
  cleanup.defer(() => way.close());
  if (!way.secret) {
    throw refusal("unsupported", "the node's container engine is too old: restart it");
  }
  signal.throwIfAborted();
  send(pid, "SIGUSR1");
  const limits = { maxPayloadBytes: 256 << 20, heartbeatMs: Infinity };
  const socket = await connectWebSocket(await urlAt(way), { limits });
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
