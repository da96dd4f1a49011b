/**
 * `--detach`: the command runs again in a process that outlives this one. Its output is passed on until it
 * ends both streams with a NUL, which says that the stack is ready.
 */
import { once } from "node:events";
import process from "node:process";
import type { Readable, Writable } from "node:stream";
import { programName, setProgramName } from "../../_internal/cli/command_name.ts";
import { onStopSignal } from "../../_internal/platform.ts";
import { isDeno } from "../../_internal/runtime.ts";
import { stackCommand } from "./program.ts";

/** Marks the second process, and tells it the words that ran the first. */
const VARIABLE = "GROUNDWORK_DETACHED";
const READY = "\0";
/** Those with which npm's `groundwork` runs Deno. */
const FLAGS = import.meta.url.endsWith(".js")
  ? ["--no-config", "--unstable-net", "--unstable-lazy-dynamic-imports"]
  : [];

let isDetachedProcess = false;
let hasTrimListener = false;

/** Resolves to whether the stream has said that the stack is ready. */
function passOn(from: Readable, to: Writable): Promise<boolean> {
  return new Promise((resolve) => {
    from.setEncoding("utf8").on("close", () => resolve(false)).on("data", (text: string) => {
      to.write(text.split(READY)[0]!);
      if (text.includes(READY)) resolve(true);
    });
  });
}

/**
 * Runs a command of `cloud/cli.ts` in the background, and returns 0 once its stack is ready, or else its exit
 * code. In the background process itself it returns undefined, and the caller goes on.
 */
export async function detach(args: readonly string[]): Promise<number | undefined> {
  const program = process.env[VARIABLE];
  if (program !== undefined) {
    delete process.env[VARIABLE];
    setProgramName(program);
    isDetachedProcess = true;
    return undefined;
  }

  // Only now, since the process that runs the services imports this file too.
  const { spawn } = await import("node:child_process");
  const [executable, ...command] = stackCommand(FLAGS);
  const child = spawn(executable, [...command, ...args], {
    detached: true,
    windowsHide: true,
    stdio: ["ignore", "pipe", "pipe"],
    env: { ...process.env, [VARIABLE]: programName(), DENO_USR2_MEMORY_TRIM: "1" },
  });
  const exit = once(child, "exit");
  let isInterrupted = false;
  using _signals = onStopSignal(() => {
    isInterrupted = true;
    child.kill();
  });
  const [isReady] = await Promise.all([
    passOn(child.stdout, process.stdout),
    passOn(child.stderr, process.stderr),
  ]);
  if (isReady && !isInterrupted) return 0;
  const [code] = await exit;
  return isInterrupted ? 1 : code ?? 1;
}

/** Whether this is the background process. */
export function isDetached(): boolean {
  return isDetachedProcess;
}

/**
 * After the first start of an installation, 90 MB that Deno's parser has freed stay with the allocator. On
 * Linux, with `DENO_USR2_MEMORY_TRIM`, Deno returns them to the system at this signal.
 */
export function releaseFreeMemory(): void {
  if (Deno.build.os !== "linux" || !isDeno()) return;
  // The signal would end a Deno that does not know the variable.
  if (!hasTrimListener) Deno.addSignalListener("SIGUSR2", () => {});
  hasTrimListener = true;
  Deno.kill(Deno.pid, "SIGUSR2");
}

/** Lets the process that waits for this one end. Nobody reads the standard streams after it. */
export function reportReady(): void {
  for (const stream of [Deno.stdout, Deno.stderr]) {
    try {
      stream.writeSync(new TextEncoder().encode(READY));
    } catch {
      // It has been killed.
    }
  }
  releaseFreeMemory();
}
