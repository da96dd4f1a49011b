import { portableCommandLine } from "../../_internal/cli/command_name.ts";
import { isDiskFull } from "../../_internal/disk/disk_full.ts";
import { RaftError } from "../errors.ts";

/** Adds the way to repair to an error that tells of a damaged data directory; returns others as they are. */
export function withAdvice(error: unknown, dataDir: string | undefined): unknown {
  const isDamage = error instanceof RaftError && error.code === "corrupted";
  if (!isDamage || dataDir === undefined) return error;
  if (error.cause === NEWER_FORMAT || error.cause === BEYOND_REPAIR) return error;
  const message =
    `${error.message}. Restore from a backup, or run "${portableCommandLine("raft repair")} ` +
    `${dataDir}" to go on with what is left. If other members still have a quorum, remove this ` +
    "one from the cluster and add it again instead";
  return new RaftError("corrupted", message, { cause: error });
}

/** The `cause` of the error for sound files that this version cannot read, which a repair would ruin. */
export const NEWER_FORMAT = "newer format";

/** The `cause` of the error for damage that a repair of the log cannot mend. */
export const BEYOND_REPAIR = "beyond repair";

/** Returns the error for a state machine's storage that does not go with its log. */
export function lostStateError(reason: string): RaftError {
  const message = `${reason}. If other members still have a quorum, remove this one from the ` +
    "cluster and add it again with an empty folder. Otherwise restore from a backup";
  return new RaftError("corrupted", message, { cause: BEYOND_REPAIR });
}

/** Names the folder in the system's error for a full disk; returns other errors as they are. */
export function withDiskPath(error: unknown, action: string, dataDir: string): unknown {
  if (error instanceof RaftError || !isDiskFull(error)) return error;
  const reason = `Cannot ${action} ${dataDir}: ${(error as Error).message}`;
  return new RaftError("disk", reason, { cause: error });
}

/** Returns what `read` returns, or undefined if it meets damage. */
export function unlessDamaged<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch (error) {
    const isDamage = error instanceof RaftError && error.code === "corrupted";
    if (isDamage && error.cause !== NEWER_FORMAT) return undefined;
    throw error;
  }
}
