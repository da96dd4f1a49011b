/**
 * The typed client for browsers. It imports no `node:` module.
 *
 * @example
 * ```ts
 * import { RpcServer } from "@groundwork/std/rpc";
 * import { BrowserRpcClient } from "@groundwork/std/rpc/browser";
 * import { serve } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const Text = { upper: (text: string) => text.toUpperCase() };
 * await using server = new RpcServer({ services: { Text } });
 * await using web = serve({ port: 0 }, server.fetch);
 *
 * // In a page, "/_rpc_" is enough.
 * await using client = await BrowserRpcClient.connect(`${web.url}/_rpc_`);
 * assertEquals(await client.service<typeof Text>("Text").upper("hi"), "HI");
 * ```
 *
 * @module
 */
export type { CallOptions } from "./calls/caller.ts";
export type { BaseRpcClient, BaseRpcClientOptions, RpcClientStats } from "./calls/base_client.ts";
export { BrowserRpcClient, type BrowserRpcClientOptions } from "./browser_client.ts";
export {
  cborCodec,
  type CodecMessage,
  jsonCodec,
  messagePackCodec,
  type RpcCodec,
  type StandaloneCodec,
  strictCodec,
} from "./codec.ts";
export { CodecError } from "./codec_error.ts";
export { HttpRpcClient, type HttpRpcClientOptions } from "./http/client.ts";
export type { RpcClientInterceptor, RpcClientRequest } from "./interceptors.ts";
export type { Remote, RemoteArgument, RemoteObject, RemoteResult } from "./remote.ts";
export type { CallOwner, RpcCall } from "./rpc_call.ts";
export { RemoteError, RpcError, type RpcErrorCode, type RpcIssue } from "./rpc_error.ts";
export type { RpcTarget } from "./rpc_target.ts";
export { subscribe, type SubscribeOptions } from "./subscribe.ts";
