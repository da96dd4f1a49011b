import type { RpcStream } from "./connection/channel.ts";

/**
 * The connection that an HTTP request came over. The second argument that `serve()` or `Deno.serve`
 * gives a fetch handler fits, and so does `c.info` in an `App`.
 *
 * @category Server
 */
export interface RequestConnection {
  /** The client's address. */
  readonly remoteAddr: Deno.Addr;
  /** The server's address, on this connection. */
  readonly localAddr?: Deno.Addr;
  /** Whether the connection is encrypted. */
  readonly secure?: boolean;
  /** Aborted when the HTTP server begins to shut down. */
  readonly closing?: AbortSignal | undefined;
  /** Returns the response that switches to another protocol, and then passes the connection to `take`. */
  upgrade?(headers: HeadersInit, take: (stream: RpcStream) => void | Promise<void>): Response;
}
