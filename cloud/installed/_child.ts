/** A running program of a workspace. */
import { spawn } from "node:child_process";
import { basename } from "node:path";
import { listenSockets } from "../../_internal/net/listen.ts";
import { isWindows } from "../../_internal/platform.ts";
import { sleep, systemClock } from "../../_internal/time.ts";
import { HOSTNAME } from "../drivers/control.ts";
import { baseVariables, type Variables } from "./_environment.ts";
import type { AbortSignalName, Workspace } from "./_workspace.ts";

const { process } = globalThis;

/** The end of a program's output that is kept for errors. */
const MAX_OUTPUT_LENGTH = 8_192;
const MAX_LINE_LENGTH = 1_048_576;
const REPORTED_LINES = 8;
const POLL_MS = 2;
/** A server loads all its data first. */
const START_TIMEOUT_MS = 600_000;
const MAX_PORTS_TRIED = 5;
const PORT_IS_TAKEN = /Address already in use|could not bind|Could not create server TCP/i;

/** Options of a {@linkcode Child}. */
export interface ChildOptions {
  readonly env?: Variables;
  /** The signal that ends it if this process is killed. */
  readonly abortSignal: AbortSignalName;
}

export class Child {
  /** Resolves to its exit code once it and its children have ended. */
  readonly ended: Promise<number | null>;
  /** The root of its workspace. */
  readonly cwd: string;
  /** Hears its further output, in whole lines. */
  onOutput: ((text: string) => void) | undefined;
  /** If it has ended without being told to: words such as `was killed by SIGKILL`. */
  unexpectedExit: string | undefined;
  /** Whether it has been told to end. */
  isStopping = false;
  readonly #name: string;
  readonly #pid: number | undefined;
  #output = "";
  #unfinishedLine = "";
  #sentSignal: NodeJS.Signals | undefined;
  #isRunning = true;

  constructor(workspace: Workspace, argv: readonly string[], { env, abortSignal }: ChildOptions) {
    const child = spawn(argv[0]!, argv.slice(1), {
      ...workspace.account,
      cwd: workspace.root,
      env: { ...baseVariables(workspace.root), ...env },
      stdio: ["ignore", "pipe", "pipe"],
      // Ctrl-C is for the tests, whose teardown still needs the server.
      detached: !isWindows(),
      windowsHide: true,
    });
    this.cwd = workspace.root;
    this.#name = basename(argv[0]!);
    this.#pid = child.pid;
    const guard = child.pid === undefined ? undefined : workspace.guard(child.pid, abortSignal);

    for (const stream of [child.stdout, child.stderr]) {
      stream?.setEncoding("utf8").on("data", (text: string) => this.#hear(text));
    }
    // On Windows, pg_ctl exits at once and leaves its output to the server.
    child.once(isWindows() ? "close" : "exit", (code: number | null, signal: string | null) => {
      if (workspace.isClosing) return;
      if (this.isStopping && (signal ?? this.#sentSignal) === this.#sentSignal) return;
      this.unexpectedExit = signal ? `was killed by ${signal}` : `exited with code ${code}`;
    });
    this.ended = new Promise<number | null>((resolve) => {
      child.once("close", resolve).once("error", (error) => {
        this.#hear(error.message);
        resolve(null);
      });
    }).finally(() => {
      this.#isRunning = false;
      guard?.[Symbol.dispose]();
    });
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  #hear(text: string): void {
    this.#output = (this.#output + text).slice(-MAX_OUTPUT_LENGTH);

    const pending = this.#unfinishedLine + text;
    const end = pending.length > MAX_LINE_LENGTH ? pending.length : pending.lastIndexOf("\n") + 1;
    this.#unfinishedLine = pending.slice(end);
    if (end > 0) this.onOutput?.(pending.slice(0, end));
  }

  /** Returns the end of its output, or the lines up to a recent one. */
  lastLines(upTo?: string): string[] {
    const lines = this.#output.split(/\r?\n/).filter((line) => line.trim() !== "");
    const last = lines.lastIndexOf(upTo?.trimEnd() ?? "");
    return (last < 0 ? lines : lines.slice(0, last + 1)).slice(-REPORTED_LINES);
  }

  /** Returns an error with the last lines of its output. */
  failure(): Error {
    return new Error([`${this.#name} has failed:`, ...this.lastLines()].join("\n  "));
  }

  /** @throws {Error} If it fails. */
  async succeed(): Promise<void> {
    if (await this.ended !== 0) throw this.failure();
  }

  /** @throws {Error} If it ends before it is ready. */
  async until(isReady: () => boolean | Promise<boolean>): Promise<void> {
    const endMs = systemClock.monotonic() + START_TIMEOUT_MS;
    while (this.#isRunning && systemClock.monotonic() < endMs) {
      if (await isReady()) return;
      await sleep(POLL_MS);
    }
    await this.end("SIGKILL");
    throw this.failure();
  }

  /** Sends it a signal, and waits for its end. */
  async end(signal: NodeJS.Signals): Promise<void> {
    this.isStopping = true;
    this.#sentSignal = signal;
    try {
      // The ID of a process that has exited may be another's by now.
      const isAlive = this.#isRunning && this.unexpectedExit === undefined;
      // A killed program cannot end its children, such as the one that saves Redis' snapshot.
      const isForGroup = signal === "SIGKILL" && !isWindows();
      if (isAlive && this.#pid !== undefined) {
        process.kill(isForGroup ? -this.#pid : this.#pid, signal);
      }
    } catch {
      // It has ended, and its children are about to.
    }
    await this.ended;
  }
}

/** Starts a server on a free port. Neither program can choose one itself, so another process may come first. */
export async function onFreePort<Server>(
  start: (port: number) => Promise<Server>,
): Promise<Server> {
  for (let attempt = 1;; attempt++) {
    const probe = await listenSockets({ hostname: HOSTNAME }, (socket) => socket.destroy());
    await probe.close();
    try {
      return await start(probe.port);
    } catch (error) {
      if (attempt === MAX_PORTS_TRIED || !PORT_IS_TAKEN.test((error as Error).message)) throw error;
    }
  }
}
