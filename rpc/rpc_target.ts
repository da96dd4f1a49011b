import { checkRegisterOptions, type RegisterOptions, targetOptions } from "./calls/methods.ts";

/**
 * An object that is passed by reference: a method that returns one gives the client a stub with its
 * methods. The client releases it by `using` or `[Symbol.dispose]()`; what is left is released with
 * the connection. If the object has a `[Symbol.dispose]()` of its own, it is called then. It must
 * be the whole result: inside another value or as an item of a stream, it fails the call.
 *
 * @example
 * ```ts
 * import { RpcClient, RpcServer, RpcTarget } from "@groundwork/std/rpc";
 * import { assertEquals } from "@std/assert";
 *
 * class Counter extends RpcTarget {
 *   #value = 0;
 *   add(step: number) {
 *     return this.#value += step;
 *   }
 * }
 * class Counters {
 *   open() {
 *     return new Counter();
 *   }
 * }
 * await using server = await RpcServer.start({ port: 0, services: { Counters: new Counters() } });
 * await using client = await RpcClient.connect(server.url);
 * using counter = await client.service<Counters>("Counters").open();
 * await counter.add(2);
 * assertEquals(await counter.add(3), 5);
 * ```
 *
 * @category Server
 */
export class RpcTarget {
  /** Tells the type from others with the same methods; there is no such property. */
  declare protected readonly staysOnServer: true;

  /** Takes the list of methods and their schemas, as {@linkcode RpcServer.register} does for a service. */
  constructor(options?: RegisterOptions) {
    if (options !== undefined) targetOptions.set(this, checkRegisterOptions("RpcTarget", options));
  }
}
