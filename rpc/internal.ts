/** The parts of `rpc` that other units of the package use. Users cannot import this file. */
export {
  BREAKER_POLICY,
  BREAKER_RULES,
  OUTLIER_RULES,
  partOptions,
} from "./balancing/balance_options.ts";
export { debugPage } from "./calls/debug_page.ts";
export { describeError, type ErrorData, restoreError } from "./calls/errors.ts";
export { isOpaque } from "./codecs/instances.ts";
export { Latencies } from "./calls/latencies.ts";
export { offerOf } from "./calls/methods.ts";
export { FUNCTIONS, limitsOf, TRACER } from "./_options.ts";
export { Resolution } from "./balancing/resolution.ts";
export { createStub } from "./connection/stub.ts";
export { callAttributes, startCallSpan, traceFields } from "./calls/trace.ts";
export { eitherSignal } from "./balancing/outer_call.ts";
export { type BalancePolicy, type Candidate, roundRobin } from "./balance.ts";
export { CircuitBreaker, type CircuitBreakerOptions } from "./circuit_breaker.ts";
export { isPublicError } from "./calls/is_public_error.ts";
export { inCall, type RpcContext } from "./context.ts";
export type { Endpoint, Resolver } from "./endpoint.ts";
export { OutlierEjection, type OutlierEjectionOptions } from "./outlier_ejection.ts";
export { RpcError } from "./rpc_error.ts";
export type { RpcServerStats } from "./calls/latencies.ts";
export { checkCodecOptions, copyResult, type EncodeOptions } from "./codecs/shared_buffer.ts";
export type { Received, Sent } from "./_types.ts";
export type { MethodStats } from "./calls/latencies.ts";
export type { PickContext } from "./balance.ts";
