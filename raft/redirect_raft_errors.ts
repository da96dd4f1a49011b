import { NotHereError, RpcError } from "../rpc/core/internal.ts";
import { RaftError, type RaftErrorCode } from "./errors.ts";

/** After these the operation has had no effect, and another member may serve it. */
const NOT_HERE: readonly RaftErrorCode[] = [
  "no_leader",
  "timeout",
  "proposal_dropped",
  "closed",
  "removed",
];

/** These are about the caller's request, so the caller may read their messages. */
const PUBLIC: readonly RaftErrorCode[] = [
  "invalid_argument",
  "invalid_change",
  "too_large",
  "not_held",
];

/** Returns the error that tells an RPC client what to do about a `RaftError`, and any other as it is. */
export function toRpcError(error: unknown): unknown {
  if (!(error instanceof RaftError)) return error;

  const { code, message } = error;
  const options = { cause: error };
  // The reason for a stop names files, and is the operator's business.
  if (code === "closed") return new NotHereError("The member has stopped", options);
  if (NOT_HERE.includes(code)) return new NotHereError(message, options);
  if (code === "compacted") return new RpcError("not_found", message, options);
  if (PUBLIC.includes(code)) return Object.assign(error, { expose: true });
  if (code !== "outcome_unknown") return error;
  return new RpcError("unavailable", "The write may or may not take effect", options);
}

/**
 * An interceptor for an `RpcServer` whose methods use a member. If a method fails with a `RaftError`
 * that has had no effect, a `BalancedClient` sends the call to another server. `outcome_unknown`
 * becomes `unavailable`, which the client repeats only for an idempotent method.
 *
 * The whole method runs again, so one that proposes several commands must give each an `id`.
 *
 * @example
 * ```ts
 * import { RaftError, redirectRaftErrors } from "@groundwork/std/raft";
 * import { RpcClient, RpcError, RpcServer } from "@groundwork/std/rpc";
 * import { assert, assertRejects } from "@std/assert";
 *
 * const Seats = { book: () => Promise.reject(new RaftError("no_leader", "No leader was found")) };
 * await using server = new RpcServer({ services: { Seats }, interceptors: [redirectRaftErrors] });
 * await using client = await RpcClient.connect(server);
 *
 * assert((await assertRejects(() => client.call("Seats.book"), RpcError)).notStarted);
 * ```
 *
 * @category Members and state machines
 */
export async function redirectRaftErrors(_call: unknown, next: () => unknown): Promise<unknown> {
  try {
    return await next();
  } catch (error) {
    throw toRpcError(error);
  }
}
