import { commandLine } from "../../_internal/cli/command_name.ts";
import { RaftError } from "../errors.ts";

/** Adds the way to repair to an error that tells of a damaged data directory; returns others as they are. */
export function withAdvice(error: unknown, dataDir: string | undefined): unknown {
  const isDamage = error instanceof RaftError && error.code === "corrupted";
  if (!isDamage || dataDir === undefined || error.cause === NEWER_FORMAT) return error;
  const message =
    `${error.message}. Restore from a backup, or run "${commandLine("raft repair")} ` +
    `${dataDir}" to go on with what is left. If other members still have a quorum, remove this ` +
    "one from the cluster and add it again instead";
  return new RaftError("corrupted", message, { cause: error });
}

/** The `cause` of the error for sound files that this version cannot read, which a repair would ruin. */
export const NEWER_FORMAT = "newer format";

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
