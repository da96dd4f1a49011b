/**
 * Removal of lock files when a signal ends a process whose main thread waits for an editor.
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import { nativePath } from "../../_files.ts";

/** The phases of the thread that listens. */
export const PHASES = { starting: 0, watching: 1, signalled: 2, released: 3 } as const;

/** The first message to that thread. The second releases it. */
export interface GuardRequest {
  /** Shared memory for its phase. */
  readonly state: Int32Array;
  readonly paths: readonly string[];
}

/** The longest wait for that thread. */
const PATIENCE_MS = 5_000;

/**
 * Calls `wait`, which blocks, while another thread listens for signals. Returns `undefined` if the
 * locks were removed and the process has survived. Only Deno on Unix gives signals to a thread.
 */
export function guardingLocks<T>(
  paths: readonly ByteString[],
  wait: (unguarded: readonly ByteString[]) => T,
): T | undefined {
  const hasSignals = globalThis.navigator?.userAgent.startsWith("Deno") &&
    Deno.build.os !== "windows";
  if (paths.length === 0 || !hasSignals) return wait(paths);

  const state = new Int32Array(new SharedArrayBuffer(4));
  const worker = new Worker(new URL("./_lock_worker.ts", import.meta.url), {
    type: "module",
  });
  try {
    worker.postMessage({ state, paths: paths.map((path) => nativePath(path)) });
    Atomics.wait(state, 0, PHASES.starting, PATIENCE_MS);
    const result = wait([]);

    worker.postMessage("release");
    Atomics.wait(state, 0, PHASES.watching, PATIENCE_MS);
    return Atomics.load(state, 0) === PHASES.signalled ? undefined : result;
  } finally {
    worker.terminate();
  }
}
