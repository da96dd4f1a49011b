import { followCopies, lineageOf } from "../_internal/net/request_copies.ts";
import { lazyBehind } from "../_internal/net/request_stand_in.ts";
import { followCalls, type RpcContext, runningCall } from "./context.ts";
import { RpcError } from "./rpc_error.ts";

/**
 * A typed value that methods get from outside their arguments, such as the user who is logged in.
 *
 * It follows a call across `await`, through an `AsyncLocalStorage`. This adds no overhead until the
 * program creates a `CallVariable`. On a runtime without `AsyncLocalStorage`, read the value before
 * the first `await`, or pass the context to `get()`.
 *
 * Over a WebSocket or an `http://` connection, the value comes from the request that opened the
 * connection, even after a logout.
 *
 * @example
 * ```ts
 * import { CallVariable, RpcClient, RpcServer } from "@groundwork/std/rpc";
 * import { assertEquals } from "@std/assert";
 *
 * const user = new CallVariable<{ name: string }>();
 * await using server = new RpcServer({
 *   services: { Who: { am: () => user.get()?.name } },
 *   interceptors: [(context, next) => {
 *     user.set(context, { name: "Ada" });
 *     return next();
 *   }],
 * });
 * await using client = await RpcClient.connect(server);
 * assertEquals(await client.call("Who.am"), "Ada");
 * ```
 *
 * @category Start here
 */
export class CallVariable<Value> {
  readonly #values = new WeakMap<object, Value>();

  /** Makes a variable without a value. */
  constructor() {
    followCalls();
    followCopies();
  }

  /**
   * Sets the value for one call, or for all calls of a request. For a request, set it before you
   * pass the request to the server. The value stays with the request through middleware and
   * `mount()`.
   *
   * @example
   * ```ts
   * import { CallVariable, RpcClient, RpcServer } from "@groundwork/std/rpc";
   * import { assertEquals } from "@std/assert";
   *
   * const user = new CallVariable<string>();
   * await using server = new RpcServer({
   *   services: { Profile: { name: () => user.get() } },
   *   interceptors: [(context, next) => {
   *     user.set(context, "Ada");
   *     return next();
   *   }],
   * });
   * await using client = await RpcClient.connect(server);
   * assertEquals(await client.call("Profile.name"), "Ada");
   * ```
   */
  set(owner: RpcContext | Request, value: Value): void {
    this.#values.set(owner, value);
    // Middleware copies the stand-in that is behind the request which a handler sees.
    this.#values.set(lazyBehind(owner as Request), value);
  }

  /**
   * The value for a call, or else for its request.
   *
   * @throws {RpcError} With the code `unsupported` outside of a call, unless it is given a context.
   *
   * @example
   * ```ts
   * import { CallVariable, RpcClient, RpcServer } from "@groundwork/std/rpc";
   * import { assertEquals } from "@std/assert";
   *
   * const user = new CallVariable<string>();
   * await using server = new RpcServer({
   *   services: { Profile: { name: () => user.get() } },
   *   interceptors: [(context, next) => {
   *     user.set(context, "Ada");
   *     return next();
   *   }],
   * });
   * await using client = await RpcClient.connect(server);
   * assertEquals(await client.call("Profile.name"), "Ada");
   * ```
   */
  get(context: RpcContext = runningCall() ?? refuse()): Value | undefined {
    const values = this.#values;
    if (values.has(context) || context.request === undefined) return values.get(context);

    for (const request of lineageOf(context.request)) {
      if (values.has(request)) return values.get(request);
    }
    return undefined;
  }
}

function refuse(): never {
  throw new RpcError(
    "unsupported",
    "Cannot read a CallVariable outside of a call: call get() in a method or an interceptor, " +
      "or keep `const context = callContext()` there and write get(context)",
  );
}
