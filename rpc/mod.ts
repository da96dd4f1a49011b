/**
 * Remote procedure calls between programs in TypeScript: the types of a service's class are all that its clients need.
 *
 * Left out: calls from server to client, compression, and clients in other languages (use `rpc/grpc` for those).
 *
 * @example
 * ```ts
 * import { RpcClient, RpcServer } from "@groundwork/std/rpc";
 * import { assertEquals } from "@std/assert";
 *
 * const Text = { upper: (text: string) => text.toUpperCase() };
 * await using server = await RpcServer.start({ port: 0, services: { Text } });
 * await using client = await RpcClient.connect(server.url);
 * assertEquals(await client.service<typeof Text>("Text").upper("hi"), "HI");
 * ```
 *
 * @module
 */
export { CborSimple, CborTag, decodeCbor, encodeCbor } from "./cbor.ts";
export * from "./client.ts";
export {
  cborCodec,
  type CodecMessage,
  jsonCodec,
  messagePackCodec,
  type RpcCodec,
  type StandaloneCodec,
  strictCodec,
} from "./codec.ts";
export * from "./codec_error.ts";
export { CallVariable } from "./call_variable.ts";
export { callContext, type RpcContext } from "./context.ts";
export { HttpRpcClient, type HttpRpcClientOptions } from "./http/client.ts";
export { RpcHandler } from "./http/handler.ts";
export * from "./interceptors.ts";
export { DEFAULT_RPC_SERVER_LIMITS, type RpcServerLimits } from "./limits.ts";
export {
  decodeMessagePack,
  encodeMessagePack,
  type MessagePackDecodeOptions,
  MessagePackExtension,
} from "./message_pack.ts";
export * from "./remote.ts";
export { type CallOwner, RpcCall } from "./rpc_call.ts";
export * from "./rpc_error.ts";
export * from "./rpc_target.ts";
export * from "./server.ts";
export * from "./transports.ts";
export * from "./balance.ts";
export * from "./balanced_client.ts";
export * from "./circuit_breaker.ts";
export { type Endpoint, type Resolver } from "./endpoint.ts";
export * from "./outlier_ejection.ts";
export * from "./registry.ts";
export * from "./registry_client.ts";
export { dnsResolver, type DnsResolverOptions, fileResolver, staticResolver } from "./resolvers.ts";
export * from "./retry.ts";
export * from "./protobuf_codec.ts";
export type { EncodeOptions, PreserveOptions } from "./shared_buffer.ts";
