/** Creates SQLite files with mode 600, and detects their removal. */
import type { Stats } from "node:fs";
import { requireBuiltIn } from "../../_internal/built_in.ts";
import { systemClock } from "../../_internal/time.ts";
import { DatabaseError } from "../errors.ts";

const PRIVATE_MODE = 0o600;
/** How long the result of a look at the file holds. A look costs more than a small write. */
const CHECK_INTERVAL_MS = 500;

/** Uses `node:fs`, since `Deno.*` would bring its stand-in for Node.js into every bundle of `Database`. */
function statOf(path: string): Stats | undefined {
  try {
    return requireBuiltIn("node:fs", "look at a database's file").statSync(path);
  } catch (error) {
    const { code } = error as { code?: string };
    if (code !== "ENOENT" && code !== "ENOTDIR") throw error;
  }
}

/** Creates a missing file for its owner alone. SQLite gives the same mode to `-wal` and `-shm`. */
export function createPrivately(path: string): void {
  if (path === "" || path === ":memory:" || path.startsWith("file:")) return;
  try {
    Deno.writeFileSync(path, new Uint8Array(), { createNew: true, mode: PRIVATE_MODE });
  } catch {
    // The file exists, or SQLite will say why it cannot be made.
  }
}

/** Refuses the target of a backup if it holds anything. */
export function refuseToReplace(path: string): void {
  const info = statOf(path);
  if (!info?.isFile() || info.size === 0) return;
  throw new DatabaseError(
    "bad_query",
    `Cannot back up to ${path}: the file exists. Choose another name, or pass { replace: true }`,
  );
}

/**
 * Returns a function that tells whether an open file has been deleted, moved or replaced, or
 * `undefined` if there is no file that may be looked at.
 */
export function watchFile(path: string): (() => boolean) | undefined {
  // The path has its links resolved, so the permission may not cover it.
  if (path === "" || Deno.permissions.querySync({ name: "read", path }).state !== "granted") return;

  const inode = statOf(path)?.ino;
  let checkedMs = systemClock.monotonic();
  return () => {
    const nowMs = systemClock.monotonic();
    if (nowMs - checkedMs < CHECK_INTERVAL_MS) return false;
    if (statOf(path)?.ino !== inode) return true;
    checkedMs = nowMs;
    return false;
  };
}
