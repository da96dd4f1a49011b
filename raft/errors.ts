import { CodedError } from "../_internal/coded_error.ts";

/**
 * The reason for a {@linkcode RaftError}:
 *
 * - `proposal_dropped`: the proposal is certainly not in the log, so it may be tried again.
 * - `outcome_unknown`: it may be in the log, and what became of it is not known here.
 * - `no_leader`: no leader was found in time.
 * - `timeout`: the operation did not finish within its timeout.
 * - `closed`: the node is closed, or was closed meanwhile. If it had to stop, `cause` says why.
 *   A proposal with this code is certainly not in the log.
 * - `invalid_argument`: an option or argument is invalid.
 * - `invalid_change`: a change of membership that the configuration does not allow.
 * - `unknown_peer`: a response came from a node that is not a member.
 * - `local_message`: a message from the network that only the member itself may send.
 * - `invariant`: the protocol's own rules are broken: a damaged log, or a bug. The node must stop.
 * - `corrupted`: a file is damaged.
 * - `wrong_member`, `wrong_cluster`: the files or a peer belong to another member or cluster.
 * - `locked`: another process has the data directory.
 * - `disk`: a write to the disk failed.
 * - `protocol`: a peer does not follow the protocol.
 * - `too_large`: a message or proposal over the limit.
 * - `compacted`: the changes that a watch has not seen are gone.
 * - `not_held`: a lock or leadership was lost.
 * - `removed`: this member was removed from its group; the operation had no effect.
 *
 * @category Members and state machines
 */
export type RaftErrorCode =
  | "proposal_dropped"
  | "outcome_unknown"
  | "no_leader"
  | "timeout"
  | "closed"
  | "invalid_argument"
  | "invalid_change"
  | "unknown_peer"
  | "local_message"
  | "invariant"
  | "corrupted"
  | "wrong_member"
  | "wrong_cluster"
  | "locked"
  | "disk"
  | "protocol"
  | "too_large"
  | "compacted"
  | "not_held"
  | "removed";

/**
 * Every error of this module. `code` is stable; the message is for people.
 *
 * @example
 * ```ts
 * import { RaftError } from "@groundwork/std/raft";
 * import { decodeConfChange } from "@groundwork/std/raft/core";
 * import { assertEquals, assertThrows } from "@std/assert";
 *
 * const decode = () => decodeConfChange({ type: "EntryConfChangeV2", data: Uint8Array.of(0xff) });
 * assertEquals(assertThrows(decode, RaftError).code, "corrupted");
 * ```
 *
 * @category Start here
 */
export class RaftError extends CodedError {
  /** The name of this class. */
  override readonly name = "RaftError";
  /** The kind of failure; programs switch on it. */
  readonly code: RaftErrorCode;

  /** Makes an error of the kind `code`. */
  constructor(code: RaftErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** Returns the error for a write that had already left when its member or client stopped. */
export function inDoubt(reason: RaftError): RaftError {
  if (reason.code === "outcome_unknown") return reason;
  const message = `${reason.message}; the write may or may not take effect`;
  return new RaftError("outcome_unknown", message, { cause: reason.cause ?? reason });
}

/** The error for a proposal that the leader has no room for. It is safe to repeat. */
export function diskFullError(): RaftError {
  return new RaftError("proposal_dropped", "The leader's disk is full");
}

/** The error for an operation of a member that has left its group. */
export function removedError(id: bigint): RaftError {
  return new RaftError("removed", `Member ${id.toString(16)} was removed from its group`);
}
