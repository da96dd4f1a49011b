/**
 * Deletes a run's temporary files if its process is killed. A shell reads their paths from a pipe, and deletes
 * them at the end of the pipe, which comes however this process ends. Windows has no such shell.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import type { Socket } from "node:net";
import { resolve } from "node:path";
import { isWindows } from "../../_internal/platform.ts";

/** The run's command may outlive it, and still be writing to a folder. */
export const REMOVAL_SCRIPT = `while IFS= read -r path; do set -- "$@" "$path"; done
rm -rf -- "$@" || { sleep 1; rm -rf -- "$@"; }`;

let guard: ChildProcess | undefined;
let pathCount = 0;

/** No run fails for want of a guard. */
function startGuard(): ChildProcess | undefined {
  if (Deno.permissions.querySync({ name: "run" }).state !== "granted") return undefined;
  try {
    const shell = spawn("/bin/sh", ["-c", REMOVAL_SCRIPT], {
      cwd: "/",
      stdio: ["pipe", "ignore", "ignore"],
      detached: true,
    });
    shell.on("error", () => {}).unref();
    const pipe = shell.stdin.on("error", () => {}) as Socket;
    pipe.unref?.();
    return shell;
  } catch {
    return undefined;
  }
}

/**
 * Guards a file or a folder, which need not exist yet. Its owner deletes it, and then disposes of the result.
 *
 * @param path It must have a random name, since it may also be deleted some time after the disposal.
 */
export function removeAfterKill(path: string): Disposable {
  const line = resolve(path);
  const guarded = new DisposableStack();
  // The shell would take the parts of such a path for other paths.
  if (isWindows() || line.includes("\n")) return guarded;

  if (pathCount++ === 0) guard = startGuard();
  guard?.stdin?.write(`${line}\n`);
  guarded.defer(() => {
    if (--pathCount === 0) guard?.stdin?.end();
  });
  return guarded;
}

/** Waits for the shell's exit if it guards no path any more, so that a run leaves no process behind. */
export async function waitForGuard(): Promise<void> {
  if (pathCount > 0 || guard?.pid === undefined) return;
  if (guard.exitCode !== null || guard.signalCode !== null) return;
  guard.ref();
  await once(guard, "exit");
}
