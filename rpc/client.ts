import { streamPair } from "../_internal/net/byte_stream.ts";
import { checkOptions } from "../_internal/options.ts";
import type { RpcStream } from "./connection/channel.ts";
import type { CallOptions } from "./calls/caller.ts";
import { checkDialOptions, CLIENT_RULES, type DialOptions, openStream } from "./connection/dial.ts";
import {
  BaseRpcClient,
  type BaseRpcClientOptions,
  type RpcClientStats,
} from "./calls/base_client.ts";
import { withoutSecrets } from "./http/credentials.ts";
import type { RpcServer } from "./server.ts";

export type { BaseRpcClient, BaseRpcClientOptions, CallOptions, DialOptions, RpcClientStats };

/**
 * Options of an {@linkcode RpcClient}.
 *
 * @category Clients
 */
export interface RpcClientOptions extends BaseRpcClientOptions, DialOptions {
  /** Codecs to choose from, the preferred one first. @default {MessagePack, JSON, CBOR} */
  codecs?: NonNullable<BaseRpcClientOptions["codecs"]>;
  /** Time for connecting, the handshake included, in milliseconds. @default {10000} */
  connectTimeoutMs?: NonNullable<BaseRpcClientOptions["connectTimeoutMs"]>;
  /** The default timeout of each call, in milliseconds. @default {Infinity} */
  timeoutMs?: NonNullable<BaseRpcClientOptions["timeoutMs"]>;
  /** Metadata that is sent with every call. @default {none} */
  metadata?: NonNullable<BaseRpcClientOptions["metadata"]>;
  /** Run around every call, the first one outermost. @default {none} */
  interceptors?: NonNullable<BaseRpcClientOptions["interceptors"]>;
  /** The largest message that is accepted, in bytes. @default {16777216} */
  maxMessageBytes?: NonNullable<BaseRpcClientOptions["maxMessageBytes"]>;
  /**
   * The idle time after which the server is pinged, in milliseconds. If it stays silent for as long
   * again, the connection is closed.
   *
   * @default {60000}
   */
  keepAliveMs?: NonNullable<BaseRpcClientOptions["keepAliveMs"]>;
  /** Gives up connecting, and closes the client, when it aborts. @default {none} */
  signal?: NonNullable<BaseRpcClientOptions["signal"]>;
}

/** Opens a stream to the server; the signal aborts when nobody waits for it any more. */
type Open = (options: RpcClientOptions, signal: AbortSignal) => Promise<RpcStream>;

/**
 * Calls the services of an {@linkcode RpcServer}. All calls share one connection. If it is lost,
 * calls in progress fail with `unavailable`, and the next call reconnects. To retry failed calls,
 * use an interceptor or a `BalancedClient`.
 *
 * @see {@linkcode RpcServer} for an example.
 *
 * @category Start here
 */
export class RpcClient extends BaseRpcClient {
  private constructor(address: string, open: Open, options: RpcClientOptions) {
    super(withoutSecrets(address), (signal) => open(options, signal), options);
  }

  /**
   * Connects to a server at `tcp://host:port`, `tls://host:port`, `unix:/path`, `http://host/_rpc_` or `ws://host/_rpc_`, or to a server of
   * this process, which needs no port then.
   *
   * @throws {RpcError} With the code `unavailable`, `timeout`, `unsupported` if no codec fits, or `protocol` if something else listens
   * there.
   *
   * @example
   * ```ts
   * import { RpcClient, RpcServer } from "@groundwork/std/rpc";
   * import { assertEquals } from "@std/assert";
   *
   * const Text = { upper: (text: string) => text.toUpperCase() };
   * await using server = await RpcServer.start({ port: 0, services: { Text } });
   * await using client = await RpcClient.connect(server.url, { timeoutMs: 30_000 });
   * assertEquals(await client.call("Text.upper", ["hi"]), "HI");
   * ```
   */
  static connect(
    server: string | URL | Pick<RpcServer, "serve">,
    options: RpcClientOptions = {},
  ): Promise<RpcClient> {
    if (typeof server === "object" && "serve" in server) {
      return RpcClient.over(() => {
        const [client, other] = streamPair();
        void server.serve(other);
        return client;
      }, options);
    }
    const address = String(server);
    return RpcClient.#start(address, (own, signal) => openStream(address, own, signal), options);
  }

  /** Makes a client over streams that `open` gives: one now, and another one each time the connection is lost. */
  static over(
    open: () => RpcStream | Promise<RpcStream>,
    options: RpcClientOptions = {},
  ): Promise<RpcClient> {
    return RpcClient.#start("the stream", async () => await open(), options);
  }

  static async #start(address: string, open: Open, options: RpcClientOptions): Promise<RpcClient> {
    const checked = checkOptions("RpcClient", options, CLIENT_RULES);
    checkDialOptions(address, checked);
    return await new RpcClient(address, open, checked).start();
  }
}
