/**
 * The connection that a call was made on, as the call needs it.
 *
 * @internal
 */
export interface CallOwner {
  /** Gives up a call. */
  cancel(call: RpcCall<unknown>, reason: unknown): void;
  /** Makes a stand-in for the object that a call will return. */
  pipeline(call: RpcCall<unknown>): unknown;
}

/**
 * A call that was sent: a promise of its result, which can also be cancelled, used as an argument before it has come, and iterated over
 * if the method returns a stream.
 *
 * @example
 * ```ts
 * import { RpcCall, RpcClient, RpcError, RpcServer } from "@groundwork/std/rpc";
 * import { assertEquals, assertRejects } from "@std/assert";
 *
 * await using server = new RpcServer({ services: { Jobs: { run: () => "done" } } });
 * await using client = await RpcClient.connect(server);
 *
 * const call: RpcCall<unknown> = client.call("Jobs.run");
 * call.cancel();
 * assertEquals((await assertRejects(() => call, RpcError)).code, "canceled");
 * ```
 *
 * @category Clients
 */
export class RpcCall<T> extends Promise<T> {
  /** The number of the call on its connection. */
  id = 0;
  /** @internal The connection. */
  owner: CallOwner | undefined;
  /** @internal Whether the result has come, or nobody waits for it any more. */
  over = false;

  /** Promises that `then()` makes are ordinary ones. */
  static override get [Symbol.species](): PromiseConstructor {
    return Promise;
  }

  /**
   * Cancels the call: the method's `signal` aborts, and the promise rejects with `reason`. Nothing
   * happens if the call is over.
   *
   * @example
   * ```ts
   * import { RpcClient, RpcError, RpcServer } from "@groundwork/std/rpc";
   * import { assertEquals, assertRejects } from "@std/assert";
   *
   * const Text = { upper: (text: string) => text.toUpperCase() };
   * await using server = new RpcServer({ services: { Text } });
   * await using client = await RpcClient.connect(server);
   * const call = client.call("Text.upper", ["hi"]);
   * call.cancel();
   * assertEquals((await assertRejects(() => call, RpcError)).code, "canceled");
   * ```
   */
  cancel(reason?: unknown): void {
    this.owner?.cancel(this, reason);
  }

  /**
   * The object that the method will return, whose methods can be called at once: both calls take one round trip.
   *
   * @example
   * ```ts
   * import { RpcClient, RpcServer, RpcTarget } from "@groundwork/std/rpc";
   * import { assertEquals } from "@std/assert";
   *
   * class Session extends RpcTarget {
   *   constructor(readonly user: string) {
   *     super();
   *   }
   *   greet() {
   *     return `Hello ${this.user}`;
   *   }
   * }
   * class Auth {
   *   login(user: string) {
   *     return new Session(user);
   *   }
   * }
   * await using server = await RpcServer.start({ port: 0, services: { Auth: new Auth() } });
   * await using client = await RpcClient.connect(server.url);
   * assertEquals(await client.service<Auth>("Auth").login("ada").result.greet(), "Hello ada");
   * ```
   */
  get result(): T extends Disposable ? T : never {
    return this.owner?.pipeline(this) as never;
  }

  /** Waits for the stream that the method returns, and iterates over it. */
  [Symbol.asyncIterator](): T extends AsyncIterable<infer Item> ? AsyncGenerator<Item, void>
    : never {
    return itemsOf(this) as never;
  }
}

async function* itemsOf(call: Promise<unknown>): AsyncGenerator<unknown, void> {
  yield* await call as AsyncIterable<unknown>;
}

// `await` takes a promise as it is where its constructor is `Promise`; otherwise it makes another one and waits three turns more.
delete (RpcCall.prototype as { constructor?: unknown }).constructor;
