/**
 * gRPC in both directions on the project's own HTTP/2: servers, clients and the four patterns of
 * calls, with the names of grpc-js.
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
