/**
 * Calls that each travel as one request: a fetch handler and its typed client. Both use only Web
 * APIs, so they also run in browsers and on Cloudflare Workers.
 *
 * @example
 * ```ts
 * import { RpcHandler } from "@groundwork/std/rpc/http";
 *
 * const Text = { upper: (text: string) => text.toUpperCase() };
 * export default new RpcHandler({ services: { Text } });
 * ```
 *
 * @module
 */
export { CallVariable } from "../call_variable.ts";
export { cborCodec, jsonCodec, messagePackCodec, strictCodec } from "../codec.ts";
export { CodecError } from "../codec_error.ts";
export { callContext, type RpcContext } from "../context.ts";
export type { RpcServerOptions } from "../core/server_options.ts";
export type { RpcClientInterceptor, RpcServerInterceptor } from "../interceptors.ts";
export type { Remote } from "../remote.ts";
export { RemoteError, RpcError, type RpcErrorCode } from "../rpc_error.ts";
export { HttpRpcClient, type HttpRpcClientOptions } from "./client.ts";
export { RpcHandler } from "./handler.ts";
