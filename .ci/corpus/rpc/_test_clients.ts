// @ts-nocheck: tests need no type annotations
/** Connects a client of each library to its server, through a fetch handler. */
import { createTRPCClient, httpBatchLink, httpBatchStreamLink } from "npm:@trpc/client@11.25.2";
import { initTRPC } from "npm:@trpc/server@11.25.2";
import { fetchRequestHandler } from "npm:@trpc/server@11.25.2/adapters/fetch";
import { HttpRpcClient, RpcHandler } from "../../../rpc/http/mod.ts";

/** It is only a name: each request goes straight to a handler. */
export const ENDPOINT = "http://rpc.test/rpc";

export const t = initTRPC.create();

/** Returns a `fetch()` that tRPC's handler answers. */
export function createTrpcFetch(procedures, options = {}) {
  const router = t.router(procedures);
  return (url, init) =>
    fetchRequestHandler({ endpoint: "/rpc", req: new Request(url, init), router, ...options });
}

/** Returns a client of tRPC, with the link of its quick start unless `link` names another. */
export function connectTrpc(procedures, { server, client, link = httpBatchLink, links = [] } = {}) {
  const fetch = createTrpcFetch(procedures, server);
  return createTRPCClient({ links: [...links, link({ url: ENDPOINT, fetch, ...client })] });
}

/** Returns a client of tRPC that can receive streams. */
export function connectTrpcStream(procedures) {
  return connectTrpc(procedures, { link: httpBatchStreamLink });
}

/** Returns our client's proxy for a service. The log only keeps the tests' output clean. */
export function connect(service, { server, client, schemas } = {}) {
  const handler = new RpcHandler({ log() {}, ...server });
  handler.register("Api", service, { schemas });
  return new HttpRpcClient(ENDPOINT, { fetch: handler.fetch, ...client }).service("Api");
}

/** Returns the error of a call that must fail. */
export function catchError(call) {
  return call.then((result) => {
    throw new Error(`The call succeeded with ${JSON.stringify(result)}`);
  }, (error) => error);
}
