import { checkOptions } from "../../_internal/options.ts";
import { deadline } from "../../_internal/time.ts";
import type { RegisterOptions } from "../calls/methods.ts";
import type { Fitting, MethodSchemas } from "../_types.ts";
import { CLOSE_RULES, type RpcServerOptions } from "../core/server_options.ts";
import type { RpcServerStats } from "../calls/latencies.ts";
import { ServiceHost } from "../core/service_host.ts";
import { ownHandler } from "../../_internal/net/request_stand_in.ts";
import { RequestDeadlines } from "./_request_deadlines.ts";
import { isCallRequest } from "./message.ts";
import { type CallInfo, ServedRequests } from "./served_requests.ts";

const NOT_A_CALL =
  "This route takes only the calls of an HttpRpcClient. Other clients need an RpcServer.\n";

/**
 * Serves the calls of an {@linkcode HttpRpcClient} as a fetch handler, with only Web APIs. Streams
 * and remote objects need a connection, and so an `RpcServer`.
 *
 * It does not answer preflight requests: for pages of another origin, put `cors()` before it.
 *
 * @example
 * ```ts
 * import { HttpRpcClient, RpcHandler } from "@groundwork/std/rpc/http";
 * import { serve } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const Text = { upper: (text: string) => text.toUpperCase() };
 * const handler = new RpcHandler({ services: { Text } });
 * await using web = serve({ port: 0 }, handler.fetch);
 *
 * const client = new HttpRpcClient(web.url);
 * assertEquals(await client.service<typeof Text>("Text").upper("hi"), "HI");
 * ```
 *
 * @category Server
 */
export class RpcHandler implements AsyncDisposable {
  readonly #host: ServiceHost;
  readonly #requests: ServedRequests;

  /** Makes a handler. It holds no timer or socket between calls. */
  constructor(options: RpcServerOptions = {}) {
    this.#host = new ServiceHost("RpcHandler", options, RequestDeadlines);
    this.#requests = new ServedRequests(this.#host);
    for (const [name, service] of Object.entries(options.services ?? {})) {
      this.register(name, service);
    }
    ownHandler(this.fetch);
  }

  /**
   * Adds a service, as `RpcServer.register()` does.
   *
   * @throws {RpcError} With the code `not_found` if `methods` or `schemas` name a missing method, or the object has none.
   *
   * @example
   * ```ts
   * import { HttpRpcClient, RpcHandler } from "@groundwork/std/rpc/http";
   * import { assertEquals } from "@std/assert";
   *
   * const Text = { upper: (text: string) => text.toUpperCase() };
   * const { fetch } = new RpcHandler().register("Text", Text, { methods: ["upper"] });
   * const client = new HttpRpcClient("http://localhost/", { fetch });
   * assertEquals(await client.call("Text.upper", ["hi"]), "HI");
   * ```
   */
  register<Service extends object, Schemas extends MethodSchemas = MethodSchemas>(
    name: string,
    service: Service & NoInfer<Fitting<Service, Schemas>>,
    options: Omit<RegisterOptions, "schemas"> & {
      /**
       * The schemas of each method's arguments; see {@linkcode RegisterOptions}.
       *
       * @default {arguments are not checked}
       */
      schemas?: Schemas;
    } = {},
  ): this {
    this.#host.register(name, service, options);
    return this;
  }

  /** Answers a call at any path, and never rejects. A `remoteAddr` in the host's second argument reaches the call's context. */
  readonly fetch = (request: Request, info?: unknown): Promise<Response> => {
    if (isCallRequest(request)) return this.#requests.respond(request, info as CallInfo);
    const status = request.method === "POST" ? 400 : 405;
    return Promise.resolve(new Response(NOT_A_CALL, { status, headers: { allow: "POST" } }));
  };

  /** Counts so far. */
  stats(): Omit<RpcServerStats, "connections"> {
    return { active: this.#requests.active, ...this.#host.counts() };
  }

  /**
   * Refuses new calls, and waits for the running ones.
   *
   * @example
   * ```ts
   * import { RpcHandler } from "@groundwork/std/rpc/http";
   * import { assertEquals } from "@std/assert";
   *
   * const Text = { upper: (text: string) => text.toUpperCase() };
   * const handler = new RpcHandler({ services: { Text } });
   * await handler.close({ timeoutMs: 5_000 });
   * assertEquals(handler.stats().active, 0);
   * ```
   */
  async close(options: {
    /** The longest wait for running calls. @default {the limit `shutdownTimeoutMs`} */
    timeoutMs?: number;
  } = {}): Promise<void> {
    const { clock, deadlines, limits } = this.#host;
    const { timeoutMs = limits.shutdownTimeoutMs } = checkOptions("close()", options, CLOSE_RULES);
    await deadline(this.#requests.drain(), timeoutMs, () => {}, clock);
    this.#requests.close();
    deadlines.clear();
  }

  /** The same as {@linkcode RpcHandler.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
