import { Guard, type LockGuard } from "../../_internal/sync/lock_guard.ts";
import { ConcurrencyError } from "./concurrency_error.ts";

/** Checks that a condition's caller holds its mutex. */
export function heldGuard(lock: LockGuard, mutex: object): Guard {
  if (lock instanceof Guard && lock.owner === mutex && lock.isHeld) return lock;
  throw new ConcurrencyError(
    "not_held",
    "Cannot wait: pass the held lock of the condition's mutex",
  );
}
