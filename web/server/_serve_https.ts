import { listen } from "../../_internal/net/listen.ts";
import { checkServerTls, type ServerTls } from "../../_internal/net/server_tls.ts";
import type { Handler } from "../handler.ts";
import { HttpHost } from "./http_host.ts";
import { HttpServer, type ServeConnectionOptions } from "./http1.ts";

/** Options of {@linkcode serveHttps}. */
export interface HttpsOptions extends ServeConnectionOptions {
  hostname: string;
  port: number;
  tls: ServerTls;
  /** Whether the port also serves plain HTTP, to clients that do not begin with a handshake. */
  allowsPlain: boolean;
}

/** Like `serve()`, with every kind of `tls` option, and with HTTP on the same port if that is asked for. */
export async function serveHttps(options: HttpsOptions, handler: Handler): Promise<HttpServer> {
  const { hostname, port, allowsPlain, tls: given, ...connectionOptions } = options;
  const tls = checkServerTls("the setting tls", given);
  const host = new HttpHost(connectionOptions, handler, tls);

  const listener = await listen(
    { ...host.listenOptions, hostname, port, tls, allowsPlain },
    (connection) => void host.serve(connection),
  );
  return new HttpServer(listener, host, options as ServeConnectionOptions);
}
