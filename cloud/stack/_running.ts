/** The one stack that runs on a data folder: its lock, and how other commands reach it. */
import { rmSync } from "node:fs";
import { join } from "@std/path";
import { isLocked, lockFile, type StorageLock } from "../../_internal/disk/lock_file.ts";
import { makePrivateFolder } from "../../_internal/disk/private_files.ts";
import { replaceContents } from "../../_internal/disk/replace_contents.ts";
import { absolutePath } from "../../_internal/platform.ts";
import { sleep } from "../../_internal/time.ts";
import { type HttpServer, serve } from "../../web/server/mod.ts";
import { POSTGRES } from "../services/postgres/definition.ts";
import { Access } from "./access.ts";
import { warnOfOtherBuild } from "./other_build.ts";
import type { HealthReport, Service } from "./service.ts";
import { requestSnapshot } from "./snapshots.ts";
import { LOCK_FILE } from "./_stack_folder.ts";
import type { Stack } from "./stack.ts";
import { type ServiceSummary, summarize } from "./_services_table.ts";

const INFO_FILE = "stack.json";
/** Backups are long answers that nobody limits. */
const CONTROL_STOP_MS = 2_000;
/** Commands that look whether a stack runs hold the lock for a moment. */
const ATTEMPTS = 5;
const ATTEMPT_MS = 20;

/** The file that a running stack leaves in its folder for other commands; only its user may read it. */
export interface RunningInfo {
  readonly pid: number;
  readonly startedAt: string;
  /** The version and the build that runs it. Version 0.1.0 has none. */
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
  /** Where it takes Compose's commands. The stacks of version 0.1.0 take none. */
  readonly host?: { readonly port: number; readonly token: string };
}

/** The services that were reset, and sentences about files that are left. */
export interface ResetReport {
  readonly names: readonly string[];
  readonly notes: readonly string[];
}

/** The actions behind the commands of a {@linkcode ControlServer}. */
export interface ControlActions {
  backup(): Promise<ReadableStream<Uint8Array<ArrayBuffer>>>;
  /** Resets the services that the words stand for, or all. */
  reset(words: readonly string[]): Promise<ResetReport>;
  stop(): void;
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

/** Takes commands for a stack on a port of its own, from who knows the secret. */
export class ControlServer implements AsyncDisposable {
  readonly url: string;
  readonly token: string;
  readonly #server: HttpServer;

  constructor(stack: Stack, actions: ControlActions) {
    this.token = crypto.getRandomValues(new Uint8Array(24)).toHex();
    const access = new Access({ password: this.token });
    // Without an `App`, whose code a stack without a console has no other use for.
    this.#server = serve({ port: 0, shutdownTimeoutMs: CONTROL_STOP_MS }, async (request) => {
      if (access.authenticate(request.headers.get("authorization")) === undefined) {
        return new Response("Unauthorized", { status: 401 });
      }
      const { pathname, searchParams } = new URL(request.url);
      try {
        switch (`${request.method} ${pathname}`) {
          case "GET /status":
            return Response.json(statusOf(stack));
          case "POST /stop":
            actions.stop();
            return new Response("stopping\n", { status: 202 });
          case "POST /reset":
            return Response.json(await actions.reset(searchParams.getAll("service")));
          case "POST /snapshot": {
            const server = findPostgres(stack, searchParams.get("service"));
            const request = JSON.parse(searchParams.get("request")!);
            return Response.json(await requestSnapshot(server, request));
          }
          case "GET /backup":
            return new Response(await actions.backup(), {
              headers: { "content-type": "application/x-tar" },
            });
          default:
            return new Response("Not Found", { status: 404 });
        }
      } catch (error) {
        return new Response((error as Error).message, { status: 500 });
      }
    });
    this.url = `http://127.0.0.1:${this.#server.addr.port}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server.shutdown();
  }
}

/** Returns the server that `snapshot` means. */
function findPostgres({ services }: Stack, wanted: string | null): Service {
  const servers = services.filter(({ title }) => title === POSTGRES.title);
  const names = servers.map(({ name, displayName = name }) => displayName);
  if (servers.length === 0) throw new Error("Snapshots are of PostgreSQL, and none runs.");
  if (wanted === null && servers.length === 1) return servers[0]!;
  if (wanted !== null && names.includes(wanted)) return servers[names.indexOf(wanted)]!;
  // The servers of a project start side by side, so their order here varies.
  throw new Error(`Choose a PostgreSQL server with --service: ${names.sort().join(", ")}`);
}

function statusOf(stack: Stack): RunningStatus {
  const { metrics, services } = stack;
  return {
    uptimeSeconds: metrics.uptimeSeconds,
    requests: metrics.summary().totalRequests,
    memoryBytes: Deno.memoryUsage().rss,
    health: stack.health(),
    services: summarize(services),
  };
}

/** Sends a command to a running stack. */
export async function ask(
  running: RunningInfo,
  method: "GET" | "POST",
  path: string,
): Promise<Response> {
  if (path !== "/stop") warnOfOtherBuild(running);
  const headers = { authorization: `Bearer ${running.token}` };
  const response = await fetch(`${running.control}${path}`, { method, headers }).catch((cause) => {
    throw new Error("the stack has stopped, or its control port is closed", { cause });
  });
  if (!response.ok) throw new Error((await response.text()).trim() || `status ${response.status}`);
  return response;
}
