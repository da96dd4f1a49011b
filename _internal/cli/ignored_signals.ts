/**
 * The signals that the parent has this process ignore, as `nohup` and shells do. Linux forgets them
 * once they have handlers, and Deno takes over all three with the first listener for any signal. It
 * adds a listener itself, for its inspector, half a second after the start.
 */
import { builtIn } from "../built_in.ts";

const STATUS_PATH = "/proc/self/status";
const SIGNAL_NUMBERS: Readonly<Record<string, number>> = { SIGHUP: 1, SIGINT: 2, SIGTERM: 15 };

let ignoredMask: bigint | undefined;

function readMask(): bigint {
  if (globalThis.process?.platform !== "linux") return 0n;
  try {
    // No command should open with a prompt for this file.
    if (Deno.permissions.querySync({ name: "read" }).state !== "granted") return 0n;

    const status = builtIn("node:fs")!.readFileSync(STATUS_PATH, "utf8");
    return BigInt(`0x${/^SigIgn:\s*([\da-f]+)/m.exec(status)?.[1] ?? "0"}`);
  } catch {
    return 0n;
  }
}

/** Notes the ignored signals. A program calls it before it first waits for anything. */
export function noteIgnoredSignals(): void {
  ignoredMask ??= readMask();
}

/** Returns whether a signal was ignored when the signals were first noted. */
export function isIgnored(signal: string): boolean {
  noteIgnoredSignals();
  const number = SIGNAL_NUMBERS[signal];
  return number !== undefined && (ignoredMask! >> BigInt(number - 1) & 1n) === 1n;
}
