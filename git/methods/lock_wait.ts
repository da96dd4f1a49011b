/**
 * Waits for another process's lock on a ref without blocking the event loop.
 *
 * @module
 */
import { systemClock } from "../../_internal/time.ts";
import type { ByteString } from "../_bytes.ts";
import { exists, lstat } from "../_files.ts";
import type { Context } from "../verbs/context.ts";

/** Sleeps. If the lock is old, the reads of the same instance go on meanwhile. */
export type LockSleep = (delayMs: number, isLockOld: boolean) => Promise<void>;

const POLL_MS = 10;
/** A live writer holds a ref's lock for far less than this. */
const OLD_LOCK_MS = 1000;

/** Whether a lock on one of some refs may be a crash's, by its file's age or by the wait so far. */
export function isLockOld(
  { repo: { refs } }: Context,
  names: readonly ByteString[],
  waitedMs: number,
): boolean {
  return waitedMs >= OLD_LOCK_MS || names.some((name) => {
    const written = lstat(`${refs.path(name)}.lock`)?.mtime;
    return written != null && systemClock.now() - written.getTime() >= OLD_LOCK_MS;
  });
}

/**
 * Waits until some refs are unlocked, for as long as `core.filesRefLockTimeout`
 * says. After that, a verb that needs one of them fails without waiting again.
 */
export async function waitForRefs(
  context: Context,
  names: readonly ByteString[],
  sleep: LockSleep,
): Promise<void> {
  const { refs } = context.repo;
  const isLocked = (name: ByteString) => exists(`${refs.path(name)}.lock`);
  for (let waitedMs = 0; names.some(isLocked); waitedMs += POLL_MS) {
    if (waitedMs >= (refs.options.lockTimeoutMs ?? 0)) {
      refs.options.lockTimeoutMs = 0;
      return;
    }
    await sleep(POLL_MS, isLockOld(context, names, waitedMs));
  }
}

/** The refs that a commit on the current branch locks. */
export function headRefs({ repo }: Context): ByteString[] {
  return ["HEAD", repo.headBranch() ?? []].flat();
}
