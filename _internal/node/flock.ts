/**
 * `flock` for Node.js, which has no call for it. It is the lock that Deno takes, so the two
 * runtimes exclude each other, and the kernel releases it when the holder ends.
 *
 * - Linux: such a lock belongs to the open file, not to a process. The `flock` program (util-linux,
 *   BusyBox) inherits our descriptor, locks it and exits; the lock stays until we close the file.
 * - macOS and the BSDs: `open` takes the lock when given `O_EXLOCK`.
 * - Linux where the program cannot be run: see {@linkcode lockBySocket}.
 */
import * as fs from "node:fs";
import { createServer } from "node:net";
import process from "node:process";
import { requireBuiltIn } from "../built_in.ts";

/** Releases a lock. */
export type Unlock = () => void;

const O_EXLOCK = 0x20;
const HAS_O_EXLOCK = /^darwin$|bsd$/;
const CANNOT_RUN = new Set(["ENOENT", "EACCES", "EPERM", "ERR_ACCESS_DENIED"]);

let hasWarned = false;

function codeOf(error: unknown): string {
  return (error as { code?: string }).code ?? "";
}

/** Locks an open file exclusively without waiting. Returns undefined if it is locked already. */
export function tryFlock(fd: number, path: string | URL): Unlock | undefined {
  if (HAS_O_EXLOCK.test(process.platform)) return lockByOpening(path);
  try {
    if (!runFlock(fd, "-xn")) return undefined;
  } catch (error) {
    if (process.platform !== "linux" || !CANNOT_RUN.has(codeOf(error))) throw error;
    return lockBySocket(fd, path);
  }
  return () => {
    try {
      runFlock(fd, "-u");
    } catch {
      // Closing the file releases the lock too.
    }
  };
}

/** Runs `flock` on a descriptor. Returns false if somebody else holds the lock. */
function runFlock(fd: number, flags: string): boolean {
  const { spawnSync } = requireBuiltIn("node:child_process", "lock a file");
  const { error, status, signal, stderr } = spawnSync("flock", [flags, "3"], {
    stdio: ["ignore", "ignore", "pipe", fd],
    // The system's folders come first: npm puts the programs of all packages in front of `PATH`.
    env: { PATH: ["/usr/bin", "/bin", process.env["PATH"]].filter(Boolean).join(":") },
    encoding: "utf8",
  });
  if (error) throw error;
  // BusyBox exits with 1 after any failure, but is silent only about a conflict.
  if (status === 0 || status === 1 && stderr === "") return status === 0;
  throw new Error(
    `Cannot lock the file: ${stderr.trim() || `flock ended with ${signal ?? status}`}`,
  );
}

function lockByOpening(path: string | URL): Unlock | undefined {
  try {
    const fd = fs.openSync(path, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK | O_EXLOCK);
    return () => fs.closeSync(fd);
  } catch (error) {
    if (codeOf(error) === "EAGAIN") return undefined;
    throw error;
  }
}

/**
 * The fallback for images without `flock`: an abstract socket named after the file, which the
 * kernel also gives to one holder and releases. Only others that use the fallback in the same
 * network namespace see it, hence the warning. A real `flock` in this PID namespace is respected.
 */
function lockBySocket(fd: number, path: string | URL): Unlock | undefined {
  const { dev, ino } = fs.fstatSync(fd, { bigint: true });
  if (hasFlock(fd, ino)) return undefined;
  const server = createServer((socket) => socket.destroy()).on("error", () => {}).unref();
  // The address is bound before `listen()` returns; only the events come later.
  server.listen({ path: `\0groundwork-lock-${dev}-${ino}`.padEnd(108, "-"), exclusive: true });
  if (!server.listening) return undefined;
  if (!hasWarned) {
    hasWarned = true;
    process.emitWarning(
      `Cannot run "flock", so the lock on ${path} does not exclude Deno or other containers. ` +
        "Install util-linux or BusyBox.",
      { code: "GROUNDWORK_WEAK_LOCK" },
    );
  }
  return () => void server.close();
}

/** Tells whether the process that wrote its ID into a lock file has an `flock` on it. */
function hasFlock(fd: number, ino: bigint): boolean {
  const text = new Uint8Array(20);
  const pid = Number.parseInt(
    String.fromCharCode(...text.subarray(0, fs.readSync(fd, text, 0, 20, 0))),
  );
  try {
    // Not by device: on overlay and Btrfs volumes the table has another number than `stat`.
    return new RegExp(`FLOCK +\\w+ +WRITE +${pid} +\\w+:\\w+:${ino} `)
      .test(fs.readFileSync("/proc/locks", "latin1"));
  } catch {
    return false; // `/proc` is not mounted, or may not be read
  }
}
