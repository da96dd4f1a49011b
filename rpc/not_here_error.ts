import { RpcError } from "./rpc_error.ts";

/**
 * A method's way to say "not here, try another server". Throw it only if the call has had no
 * effect. The client receives an {@linkcode RpcError} with the code `unavailable` and `notStarted`,
 * and a `BalancedClient` sends the call elsewhere, whether or not the method is idempotent.
 *
 * No other error of a method has this effect. A client never throws this class, so a method that
 * passes on the failure of a call of its own is not run again.
 *
 * @example
 * ```ts
 * import { BalancedClient, NotHereError, RpcServer } from "@groundwork/std/rpc";
 * import { assertEquals } from "@std/assert";
 *
 * const standby = {
 *   save(): string {
 *     throw new NotHereError("This server is a standby");
 *   },
 * };
 * await using a = await RpcServer.start({ port: 0, services: { Notes: standby } });
 * await using b = await RpcServer.start({ port: 0, services: { Notes: { save: () => "saved" } } });
 * await using client = await BalancedClient.connect([a.url, b.url]);
 * assertEquals(await client.call("Notes.save"), "saved");
 * ```
 *
 * @category Errors
 */
export class NotHereError extends RpcError {
  /** Makes an error. `message` says why this server cannot take the call. */
  constructor(message: string, options: ErrorOptions = {}) {
    super("unavailable", message, { ...options, notStarted: true });
  }
}
