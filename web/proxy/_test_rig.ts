/** A proxy between servers and a client, all on free ports of 127.0.0.1. */
import type { Handler } from "../internal.ts";
import { serve } from "../server/mod.ts";
import { http2 } from "../http2/mod.ts";
import { HttpClient, type HttpClientRequestInit } from "../http_client/mod.ts";
import { ReverseProxy, type ReverseProxyOptions } from "./proxy.ts";

/** Serves both versions of HTTP. */
export function startServer(handler: Handler | { fetch: Handler }) {
  return serve({ port: 0, http2: http2(), log() {} }, handler);
}

export async function startRig(options: ReverseProxyOptions, http2 = false) {
  const proxy = await ReverseProxy.start(options);
  const server = startServer(proxy);
  const client = new HttpClient({ http2 });
  const request = (path = "/", init?: HttpClientRequestInit) =>
    client.request(server.url + path, init);
  return {
    proxy,
    server,
    request,
    text: async (path?: string, init?: HttpClientRequestInit) =>
      await (await request(path, init)).text(),
    upstreams: () => proxy.stats().routes[0]!.upstreams,
    async [Symbol.asyncDispose]() {
      for (const each of [client, server, proxy]) await each[Symbol.asyncDispose]();
    },
  };
}
