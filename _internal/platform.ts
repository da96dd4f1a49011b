/**
 * What differs between Linux, macOS and Windows, one function each. For the modules of this
 * package; it works wherever `node:` modules are.
 *
 * @module
 */
import { requireBuiltIn } from "./built_in.ts";
import { isIgnored } from "./cli/ignored_signals.ts";
import { absolutePath, renamePatiently } from "./disk/file_names.ts";
import { skipsSyncs } from "./disk/throwaway.ts";
import { isWindows, syncFolderWith } from "./platform_rules.ts";
import { systemClock } from "./time.ts";

export { absolutePath, isWindows };

/**
 * Makes creations, renames and removals in a folder durable. Windows has no such call, as NTFS
 * keeps a journal of them, and some network volumes refuse it; both count as done.
 */
export function syncFolder(path: string): void {
  if (skipsSyncs()) return;
  const fs = requireBuiltIn("node:fs", "sync a folder");
  syncFolderWith(() => {
    const folder = fs.openSync(path, "r");
    try {
      fs.fsyncSync(folder);
    } finally {
      fs.closeSync(folder);
    }
  });
}

/** Renames a file over one that may exist; see {@linkcode renamePatiently}. */
export function replaceFile(from: string, to: string): void {
  const fs = requireBuiltIn("node:fs", "replace a file");
  renamePatiently(() => fs.renameSync(from, to));
}

/** The user's home folder: `HOME`, or `USERPROFILE`, which Windows' own shells set alone. */
export function homeFolder(): string | undefined {
  const { env } = globalThis.process;
  return env["HOME"] || env["USERPROFILE"] || undefined;
}

/** What comes within this time is the same signal by another way: the terminal's, and a parent's. */
const SAME_SIGNAL_MS = 1_000;

/** The actions for signals other than the first request to stop; see {@linkcode onStopSignal}. */
export interface SignalActions {
  /** Somebody presses Ctrl-C again while everything stops. */
  stopNow?: () => void;
  /** `SIGHUP` that no terminal sent: read the settings again, open the logs anew. */
  reload?: () => void;
}

/**
 * Calls `stop` once when the process is asked to end: by Ctrl-C or Ctrl-Break, by `SIGTERM` as
 * supervisors and containers send it, or by a terminal that has gone. A signal that comes twice, to
 * the process and to its group, is one; one that the parent has this process ignore stays ignored.
 *
 * @returns What takes the listeners away; a signal ends the process then.
 */
export function onStopSignal(
  stop: (signal: string) => void,
  { stopNow, reload }: SignalActions = {},
): Disposable {
  const { process } = globalThis;
  let stoppedAtMs: number | undefined;
  const ask = (signal: string): void => {
    if (stoppedAtMs === undefined) {
      stoppedAtMs = systemClock.monotonic();
      stop(signal);
    } else if (signal === "SIGINT" && systemClock.monotonic() - stoppedAtMs > SAME_SIGNAL_MS) {
      stopNow?.();
    }
  };
  const signals: NodeJS.Signals[] = isWindows()
    ? ["SIGINT", "SIGBREAK"]
    : reload
    ? ["SIGINT", "SIGTERM", "SIGHUP"]
    : ["SIGINT", "SIGTERM"];
  const hasTerminal = process.stdin.isTTY === true;
  const listeners = signals.map((signal): [NodeJS.Signals, () => void] => {
    // Deno takes over all of them with the first listener, so an ignored one needs one too.
    if (isIgnored(signal)) return [signal, () => {}];
    if (signal === "SIGHUP" && !hasTerminal) return [signal, () => reload?.()];
    return [signal, () => ask(signal)];
  });
  const installed = listeners.filter(([signal, listener]) => {
    try {
      process.on(signal, listener);
      return true;
    } catch (error) {
      // Ctrl-Break is an extra, and no reason not to start where the runtime lacks it.
      if (signal === "SIGBREAK") return false;
      throw error;
    }
  });
  return {
    [Symbol.dispose]() {
      for (const [signal, listener] of installed) process.off(signal, listener);
    },
  };
}

/** Runs a command with a signal that aborts when the process is asked to end. A second Ctrl-C ends it at once. */
export async function withStopSignal<T>(
  run: (signal: AbortSignal) => Promise<T>,
  reason?: Error,
): Promise<T> {
  const stopping = new AbortController();
  using _listeners = onStopSignal(() => stopping.abort(reason), { stopNow: () => Deno.exit(130) });
  return await run(stopping.signal);
}
