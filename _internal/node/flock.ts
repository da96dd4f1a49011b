/**
 * `flock` for Node.js, which has no call for it. It is the lock that Deno takes, so the two
 * runtimes exclude each other, and the kernel releases it when the holder ends.
 *
 * - Linux: such a lock belongs to the open file, not to a process. The `flock` program (util-linux,
 *   BusyBox) inherits our descriptor, locks it and exits; the lock stays until we close the file.
 * - macOS and the BSDs: `open` takes the lock when given `O_EXLOCK`.
 *
 * Where the program cannot be run, locking fails: no other lock would keep out those who use it.
 */
import * as fs from "node:fs";
import process from "node:process";
import { requireBuiltIn } from "../built_in.ts";
import { KindError } from "../coded_error.ts";

/** Releases a lock. */
export type Unlock = () => void;

const O_EXLOCK = 0x20;
const HAS_O_EXLOCK = /^darwin$|bsd$/;
const CANNOT_RUN = new Set(["ENOENT", "EACCES", "EPERM", "ERR_ACCESS_DENIED"]);

function codeOf(error: unknown): string {
  return (error as { code?: string }).code ?? "";
}

/** Locks an open file exclusively without waiting. Returns undefined if it is locked already. */
export function tryFlock(fd: number, path: string | URL): Unlock | undefined {
  if (HAS_O_EXLOCK.test(process.platform)) return lockByOpening(path);
  try {
    if (!runFlock(fd, "-xn")) return undefined;
  } catch (error) {
    if (!CANNOT_RUN.has(codeOf(error))) throw error;
    const remedy = codeOf(error) === "ERR_ACCESS_DENIED"
      ? "start Node.js with --allow-child-process"
      : "install util-linux or BusyBox";
    const message = `Cannot lock ${path}: Node.js needs to run the program "flock", so ${remedy}`;
    throw new KindError("unsupported", message, { cause: error });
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
