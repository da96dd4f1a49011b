/** A node as a process: running it in this one, starting it in the background, and stopping it. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import process from "node:process";
import { isLocked } from "../../../_internal/disk/lock_file.ts";
import { openPrivateFile } from "../../../_internal/disk/private_files.ts";
import { readLog } from "../../../_internal/cli/server_options.ts";
import { type Log, logEntry } from "../../../_internal/log.ts";
import { onStopSignal } from "../../../_internal/platform.ts";
import { sleep, systemClock } from "../../../_internal/time.ts";
import { denoArguments } from "../../stack/internal.ts";
import type { Driver } from "../contract.ts";
import { PlatformError } from "../platform_error.ts";
import type { NodeOptions } from "./_flags.ts";
import { diskProblem, ownFolder, prepareFolder, readNodeFile } from "./folder.ts";
import { callCluster, type Connection, localConnection } from "./connection.ts";
import type { ClusterMember } from "./member.ts";

/** The fate of a node's replicas when it ends. */
export type Ending = "leave" | "stop";

/** Starts the rest of a node on its member, which the caller closes. */
export type StartNode = (member: ClusterMember, log: Log) => Promise<{
  readonly httpUrl: string;
  /** `failed` asks for the process to end at once. */
  readonly finished: Promise<"stopped" | "failed">;
  close(replicas: Ending): Promise<void>;
}>;

/** A node that has started. */
export interface Ready {
  name: string;
  address: string;
  etcdUrls: readonly string[];
  httpUrl: string;
}

const MAX_LOG_BYTES = 4 * 2 ** 20;
const TAIL_LINES = 10;
const EXIT_WAIT_MS = 30_000;
const POLL_MS = 100;

export const isRunning = (folder: string): boolean => isLocked(`${folder}/node.lock`);

/** Logs to stderr. Where that is `node.log`, the file is copied and cut, since the runtime's messages go there too. */
function logOf(folder: string, format: string | undefined): Log {
  const path = `${folder}/node.log`;
  return readLog(format, (line) => {
    try {
      if ((fs.statSync(path, { throwIfNoEntry: false })?.size ?? 0) > MAX_LOG_BYTES) {
        fs.copyFileSync(path, `${path}.1`);
        fs.truncateSync(path);
      }
      fs.writeSync(2, `${line}\n`);
    } catch {
      // A full disk must not stop the node.
    }
  });
}

/** Runs a node until it is told to end. Ctrl-C stops its replicas; SIGTERM leaves them to the next start. */
export async function runNode(
  options: NodeOptions,
  start: StartNode,
  onReady: (ready: Ready) => void | Promise<void>,
  logFormat?: string,
): Promise<Ending> {
  const asked = Promise.withResolvers<Ending>();
  const ended = Promise.withResolvers<void>();
  let isOpen = false;
  // A join may wait for long, and can be cut short at any step.
  using _signals = onStopSignal((signal) =>
    isOpen ? asked.resolve(signal === "SIGTERM" ? "leave" : "stop") : process.exit(1)
  );
  const log = logOf(options.folder, logFormat);
  const { openMember } = await import("./member.ts");
  await using member = await openMember({ ...options, log });
  isOpen = true;
  const { id } = readNodeFile(member.folder)!;
  member.handleAdmin("POST /cluster/stop", async ({ url }) => {
    asked.resolve(new URL(url).searchParams.get("replicas") === "leave" ? "leave" : "stop");
    await ended.promise;
    return new Response(member.name);
  });
  try {
    const node = await Promise.race([start(member, log), asked.promise, member.failure]);
    if (node instanceof Error) throw node;
    if (typeof node === "string") return node;
    const finished = node.finished.then((how) =>
      how === "failed" ? process.exit(1) : "stop" as const
    );
    let end: Ending | Error;
    try {
      const { name, address, etcdUrls } = member;
      await onReady({ name, address, etcdUrls, httpUrl: node.httpUrl });
      end = await Promise.race([asked.promise, member.failure, finished]);
    } catch (error) {
      end = error as Error;
    }
    const isRemoved = end instanceof PlatformError && end.code === "unauthorized";
    // Without their records, no later start could find the replicas.
    const isErased = member.vanished() && readNodeFile(member.folder)?.id !== id;
    await node.close(isErased || isRemoved ? "stop" : typeof end === "string" ? end : "leave");
    if (typeof end !== "string") throw end;
    log(logEntry("info", "the node has stopped", { replicas: end }));
    return end;
  } finally {
    ended.resolve();
  }
}

/** Returns the command that runs a folder's node in the foreground. */
export function nodeCommand(folder: string): string[] {
  return [Deno.execPath(), ...denoArguments("cloud/platform"), "init", "--data", folder];
}

/** Starts a node that outlives this process. Its options go through a pipe, where other users can't see a token. */
export async function detachNode(options: NodeOptions, signal: AbortSignal): Promise<Ready> {
  const { folder } = options;
  prepareFolder(folder);
  const path = `${folder}/node.log`;
  const output = openPrivateFile(path, "a");
  const { size } = fs.fstatSync(output);
  const [program, ...args] = nodeCommand(folder);
  const { GROUNDWORK_PLATFORM_TOKEN: _, ...env } = process.env;
  const child = spawn(program!, [...args, "--detached"], {
    cwd: folder,
    env: { ...env, NO_COLOR: "1" },
    detached: true,
    windowsHide: true,
    stdio: ["pipe", "pipe", output],
  });
  fs.closeSync(output);
  const abort = () => child.kill();
  signal.addEventListener("abort", abort);
  try {
    await once(child, "spawn");
    child.stdin!.on("error", () => {}).end(JSON.stringify(options));
    let text = "";
    // The iterator's own way to close it is an uncaught error in Deno, once the child has exited.
    for await (const chunk of child.stdout!.iterator({ destroyOnReturn: false })) {
      const line = /^(\{"name".*)\n/m.exec(text += chunk)?.[1];
      if (line !== undefined) return JSON.parse(line);
    }
  } finally {
    signal.removeEventListener("abort", abort);
    child.stdout!.destroy();
    // In Deno this throws for a child that never started, which would hide the reason.
    if (child.pid !== undefined) child.unref();
  }
  signal.throwIfAborted();
  const lines = fs.readFileSync(path).subarray(size).toString().trim().split("\n")
    .filter((line) => !/^\s+at /.test(line));
  // A full disk cuts off the log.
  const reason = diskProblem(folder) ??
    (lines.pop() || `The node of ${folder} ended while it started`);
  throw new PlatformError("failed", [reason, ...lines.slice(-TAIL_LINES)].join("\n  "));
}

/** Asks a node to end, and returns its name once its replicas are dealt with. */
export async function askToStop(
  to: Connection,
  ending: Ending,
  signal: AbortSignal,
): Promise<string> {
  await using response = await callCluster(to, `stop?replicas=${ending}`, signal, "");
  return await response.text();
}

/** Stops the replicas that a node has left running, and returns whether there were any. */
async function stopLeftReplicas(folder: string): Promise<boolean> {
  const records = `${folder}/replicas`;
  if (!fs.existsSync(records) || fs.readdirSync(records).length === 0) return false;
  const { openHost } = await import("../host/host.ts");
  const lock = ownFolder(folder);
  try {
    const { name, host: address, settings } = readNodeFile(folder)!;
    const fetch = () => Promise.reject(new PlatformError("unavailable", "The node is stopped"));
    const host = await openHost({
      folder,
      driver: settings["driver"] as Driver ?? "process",
      host: address,
      peers: { name, others: () => [], fetch, handle() {} },
      variables: () => Promise.resolve({}),
      onChange() {},
      log() {},
    });
    const isAny = [...host.statuses.values()].some(({ state }) => state !== "exited");
    await host.close("stop");
    return isAny;
  } finally {
    lock.release();
  }
}

/** Stops a folder's node through its API, so that no process ID is ever signalled, and says what it did. */
export async function stopNode(
  folder: string,
  ending: Ending,
  signal: AbortSignal,
): Promise<string> {
  const file = readNodeFile(folder)!;
  const wasRunning = isRunning(folder);
  // A node that is starting or ending does not respond.
  for (
    const end = systemClock.monotonic() + EXIT_WAIT_MS;
    isRunning(folder);
    await sleep(POLL_MS)
  ) {
    const failure = await askToStop(localConnection(file), ending, signal).catch((error) => error);
    signal.throwIfAborted();
    if (failure instanceof Error && systemClock.monotonic() > end && isRunning(folder)) {
      const reason = `Cannot stop ${file.name}, whose process ID is in ${folder}/node.lock`;
      throw new PlatformError("failed", `${reason}: ${failure.message}`);
    }
  }
  const hadReplicas = ending === "stop" && await stopLeftReplicas(folder);
  if (wasRunning) {
    return `Stopped ${file.name}${ending === "leave" ? "; its replicas keep running" : ""}.`;
  }
  return `${file.name} was not running${hadReplicas ? "; stopped its replicas" : ""}.`;
}
