/** The four clients, behind one interface, for tests that run the same cases on each. */
import { serve } from "../../web/mod.ts";
import { BrowserRpcClient } from "../browser.ts";
import {
  BalancedClient,
  HttpRpcClient,
  RpcClient,
  type RpcClientOptions,
  RpcServer,
  type RpcServerOptions,
} from "../mod.ts";

export interface AnyClient extends AsyncDisposable {
  call(name: string, args?: unknown[]): Promise<unknown>;
}

type Options = Pick<RpcClientOptions, "codecs" | "interceptors">;

/** A server that every client can reach. */
export interface Served extends AsyncDisposable {
  readonly server: RpcServer;
  readonly httpUrl: string;
}

export async function serveAll(options: RpcServerOptions): Promise<Served> {
  const server = await RpcServer.start({ ...options, hostname: "127.0.0.1", port: 0 });
  const web = await serve({ hostname: "127.0.0.1", port: 0 }, server.post);
  return {
    server,
    httpUrl: web.url,
    async [Symbol.asyncDispose]() {
      await server.close();
      await web.close();
    },
  };
}

export const CLIENTS: Record<string, (served: Served, options?: Options) => Promise<AnyClient>> = {
  RpcClient: ({ server }, options) => RpcClient.connect(server.url, options),
  BrowserRpcClient: ({ httpUrl }, options) =>
    BrowserRpcClient.connect(httpUrl, { ...options, transport: "fetch" }),
  BalancedClient: ({ server }, options) => BalancedClient.connect([server.url], options),
  HttpRpcClient: ({ httpUrl }, options) => Promise.resolve(new HttpRpcClient(httpUrl, options)),
};
