/**
 * gRPC in both directions on the project's own HTTP/2: servers, clients and the four patterns of
 * calls, with the names of grpc-js.
 *
 * Left out: xDS, grpclb, the channelz protocol, hedging of streams, and Connect's GET requests.
 *
 * @example
 * ```ts
 * import { grpcClient, GrpcServer } from "@groundwork/std/rpc/grpc";
 * import { parseProto } from "@groundwork/std/rpc/protobuf";
 * import { assertEquals } from "@std/assert";
 *
 * const { Echo } = await parseProto(`syntax = "proto3";
 *   message Note { string text = 1; }
 *   service Echo { rpc Say(Note) returns (Note); }`);
 * await using server = await new GrpcServer().add(Echo, { say: (call) => call.request }).start({ port: 0 });
 * await using echo = grpcClient(Echo, `127.0.0.1:${server.port}`);
 * assertEquals(await echo.say({ text: "hi" }), { text: "hi" });
 * ```
 *
 * @module
 */
export * from "./balanced_channel.ts";
export * from "./channel.ts";
export * from "./client.ts";
export * from "./client_call.ts";
export * from "./health.ts";
export { DEFAULT_GRPC_LIMITS, GRPC_HTTP2_LIMITS, type GrpcLimits } from "./limits.ts";
export * from "./metadata.ts";
export * from "./reflection.ts";
export * from "./reflection_client.ts";
export * from "./rich_status.ts";
export * from "./server.ts";
export * from "./server_call.ts";
export type { IsUntyped, MethodDefinition, Service, ServiceDefinition } from "./service.ts";
export type {
  HedgingPolicy,
  MethodConfig,
  RetryPolicy,
  ServiceConfig,
  StatusName,
} from "./service_config.ts";
export { GrpcError, status, type StatusCode, statusName, type StatusObject } from "./status.ts";
