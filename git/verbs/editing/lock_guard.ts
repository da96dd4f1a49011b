/**
 * Removal of lock files when a signal ends a process whose main thread waits for an editor.
 *
 * @module
 */

const [STARTING, WATCHING, SIGNALLED, RELEASED] = [0, 1, 2, 3];
/** The longest wait for the other thread. */
const PATIENCE_MS = 5_000;
/** The time that a signal gets to arrive if it was sent just before the editor ended. */
const GRACE_MS = 20;

/** The other thread. After cleaning up, it raises the signal again to let it take its course. */
const WATCHER = `onmessage = ({ data: { state, paths } }) => {
  const tell = (value) => {
    Atomics.store(state, 0, value);
    Atomics.notify(state, 0);
  };
  const listeners = ["SIGHUP", "SIGTERM"].map((signal) => [signal, () => {
    onmessage = null;
    for (const path of paths) {
      try { Deno.removeSync(path); } catch { /* It is gone already. */ }
    }
    stop();
    Deno.kill(Deno.pid, signal);
    setTimeout(() => tell(${SIGNALLED}), ${PATIENCE_MS / 5});
  }]);
  let release;
  const stop = () => {
    clearTimeout(release);
    for (const pair of listeners) Deno.removeSignalListener(...pair);
  };
  onmessage = () => release = setTimeout(() => {
    stop();
    tell(${RELEASED});
  }, ${GRACE_MS});

  for (const pair of listeners) Deno.addSignalListener(...pair);
  tell(${WATCHING});
};`;

/**
 * Calls `wait`, which blocks, while another thread listens for signals. Returns `undefined` if the
 * locks were removed and the process has survived. Only Deno on Unix gives signals to a thread.
 */
export function guardingLocks<T>(paths: readonly string[], wait: () => T): T | undefined {
  const hasSignals = globalThis.navigator?.userAgent.startsWith("Deno") &&
    Deno.build.os !== "windows";
  if (paths.length === 0 || !hasSignals) return wait();

  const state = new Int32Array(new SharedArrayBuffer(4));
  const worker = new Worker(`data:text/javascript,${encodeURIComponent(WATCHER)}`, {
    type: "module",
  });
  try {
    worker.postMessage({ state, paths });
    Atomics.wait(state, 0, STARTING, PATIENCE_MS);
    const result = wait();

    worker.postMessage("release");
    Atomics.wait(state, 0, WATCHING, PATIENCE_MS);
    return Atomics.load(state, 0) === SIGNALLED ? undefined : result;
  } finally {
    worker.terminate();
  }
}
