/** The one stack that runs on a data folder: its lock, and how other commands reach it. */
import { existsSync, rmSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { join } from "@std/path";
import { isLocked, lockFile, type StorageLock } from "../../_internal/disk/lock_file.ts";
import { makePrivateFolder } from "../../_internal/disk/private_files.ts";
import { replaceContents } from "../../_internal/disk/replace_contents.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { absolutePath } from "../../_internal/platform.ts";
import { sleep } from "../../_internal/time.ts";
import type { HealthReport } from "./service.ts";
import { LOCK_FILE } from "./stack_folder.ts";
import type { ServiceSummary } from "./services_table.ts";

const INFO_FILE = "stack.json";
/** Commands that look whether a stack runs hold the lock for a moment. */
const ATTEMPTS = 5;
const ATTEMPT_MS = 20;
const NO_CONTENT = 204;
const STOP_POLL_MS = 20;
/** Longest that `stop` waits; a stack that was given longer for its requests may need it. */
const STOP_MS = 90_000;

/** The file that a running stack leaves in its folder for other commands; only its user may read it. */
export interface RunningInfo {
  readonly pid: number;
  readonly startedAt: string;
  /** The version and the build that runs it, if it has recorded them. */
  readonly build?: string;
  /** Address of the console, if it has one. */
  readonly console?: string;
  /** Path of the log, unless it goes to standard output. */
  readonly log?: string;
  /** Where the stack takes commands, and the secret that they show. */
  readonly control: string;
  readonly token: string;
  /** Present if `up` has started it. */
  readonly compose?: ComposeInfo;
}

/** The part of {@linkcode RunningInfo} that comes from a Compose file. */
export interface ComposeInfo {
  readonly paths: readonly string[];
  readonly services: readonly string[];
  /** The ports that its containers hold on this machine. */
  readonly ports?: readonly number[];
  /** The variables for clients. */
  readonly env: Readonly<Record<string, string>>;
  /** Where it takes Compose's commands. */
  readonly host: { readonly port: number; readonly token: string };
}

/** The services that were reset, and sentences about files that are left. */
export interface ResetReport {
  readonly names: readonly string[];
  readonly notes: readonly string[];
}

/** The data that `status` shows. */
export interface RunningStatus {
  readonly uptimeSeconds: number;
  readonly requests: number;
  readonly memoryBytes: number;
  readonly health: HealthReport;
  readonly services: readonly ServiceSummary[];
}

/** Holds a data folder until it is disposed of or the process ends, however that happens. */
export class FolderLock implements Disposable {
  readonly #lock: StorageLock;
  readonly #infoPath: string;

  private constructor(lock: StorageLock, infoPath: string) {
    this.#lock = lock;
    this.#infoPath = infoPath;
  }

  /** Takes the folder, which is made if missing; undefined if another process has it. */
  static async take(dataDir: string): Promise<FolderLock | undefined> {
    makePrivateFolder(dataDir);
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      const lock = lockFile(absolutePath(join(dataDir, LOCK_FILE)));
      if (typeof lock === "object") {
        // A stack that was killed has left its port and its process id, which may be another's by now.
        rmSync(join(dataDir, INFO_FILE), { force: true });
        return new FolderLock(lock, join(dataDir, INFO_FILE));
      }
      await sleep(ATTEMPT_MS);
    }
    return undefined;
  }

  /** Whether the folder or its lock file has been deleted or replaced. */
  get isLost(): boolean {
    return this.#lock.isLost?.() ?? false;
  }

  /** Tells other commands how to reach the stack. */
  publish(info: RunningInfo): void {
    if (!this.isLost) replaceContents(this.#infoPath, JSON.stringify(info));
  }

  [Symbol.dispose](): void {
    try {
      if (!this.isLost) Deno.removeSync(this.#infoPath);
    } catch {
      // It was never published.
    }
    this.#lock.release();
  }
}

/** Whether a stack runs on a folder, and what it has published; `"starting"` before that. */
export function findRunning(dataDir: string): RunningInfo | "starting" | undefined {
  if (!isLocked(absolutePath(join(dataDir, LOCK_FILE)))) return undefined;
  try {
    return JSON.parse(Deno.readTextFileSync(join(dataDir, INFO_FILE)));
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return "starting";
    throw error;
  }
}

/** Whether the stack of a process may still hold a folder. */
export function mayHoldFolder(pid: number, dataDir: string): boolean {
  const running = findRunning(dataDir);
  // A stack that stops deletes its file before it releases the lock, and so looks as if it starts.
  return running === "starting" || running?.pid === pid;
}

/** Whether the last stack on a folder has ended without cleaning up, and none has run since. */
export function wasKilled(dataDir: string): boolean {
  const hasInfo = () => existsSync(join(dataDir, INFO_FILE));
  // A stack that stops in order deletes the file before it lets go of the lock.
  return hasInfo() && findRunning(dataDir) === undefined && hasInfo();
}

/** Unlike `fetch()`, it sets no TCP keep-alive, with which no socket connects under Wine. */
async function send(
  url: string,
  method: string,
  headers: Record<string, string>,
): Promise<Response> {
  const { request } = await import("node:http");
  const answer = await new Promise<IncomingMessage>((resolve, reject) => {
    request(url, { method, headers, agent: false }, resolve).on("error", reject).end();
  });

  const status = answer.statusCode!;
  if (status === NO_CONTENT) answer.resume();
  return new Response(status === NO_CONTENT ? null : ReadableStream.from(answer), { status });
}

/** Sends a command to a running stack. */
export async function ask(
  running: RunningInfo,
  method: "GET" | "POST" | "DELETE",
  path: string,
): Promise<Response> {
  const headers = { authorization: `Bearer ${running.token}` };
  const response = await send(`${running.control}${path}`, method, headers).catch((cause) => {
    const reason = `the stack has stopped, or its control port is closed (${messageOf(cause)})`;
    throw new Error(reason, { cause });
  });
  if (!response.ok) throw new Error((await response.text()).trim() || `status ${response.status}`);
  return response;
}

/** Stops a stack of any build, and waits until its folder is free. */
export async function stopRunning(dataDir: string, running: RunningInfo): Promise<void> {
  try {
    await (await ask(running, "POST", "/stop")).body?.cancel();
  } catch {
    Deno.kill(running.pid, "SIGTERM");
  }
  for (let waited = 0; waited < STOP_MS; waited += STOP_POLL_MS) {
    if (findRunning(dataDir) === undefined) return;
    await sleep(STOP_POLL_MS);
  }
  throw new Error(`The stack (process ${running.pid}) still stops after ${STOP_MS / 1_000} s`);
}
