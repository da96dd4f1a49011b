import { checkOptions, either, pickOptions } from "../../_internal/options.ts";
import { FUNCTIONS, limitsOf } from "../internal.ts";
import { CALL_RULES, CHANNEL_RULES, TYPE_ERRORS } from "./_options.ts";
import { type CallSetup, ClientCallCore } from "./_client_call.ts";
import type { BalancedChannel } from "./balanced_channel.ts";
import { GrpcChannel, type GrpcChannelOptions, type ServerNameOptions } from "./channel.ts";
import type {
  CallOptions,
  ClientDuplexStream,
  ClientInterceptor,
  ClientReadableStream,
} from "./client_call.ts";
import { hedge, Throttle } from "./_attempts.ts";
import { DEFAULT_GRPC_LIMITS, type GrpcLimits } from "./limits.ts";
import { Metadata } from "./metadata.ts";
import {
  definitionOf,
  type IsUntyped,
  localNameOf,
  type MethodDefinition,
  type Service,
  type ServiceDefinition,
} from "./service.ts";

import { checkServiceConfig, policyOf, type ServiceConfig } from "./service_config.ts";

import type { MessageInit, MethodShape, ServiceType } from "../protobuf/mod.ts";

/** Options of a client; those of a call hold for all of its calls, unless one has its own. */
export interface GrpcClientOptions extends GrpcChannelOptions, ServerNameOptions {
  /** Bounds on messages; those not given are {@linkcode DEFAULT_GRPC_LIMITS}. */
  limits?: Partial<GrpcLimits>;
  /** For each call. */
  call?: CallOptions;
  /** Timeouts, retries and hedging by method, as an object or as JSON text. */
  serviceConfig?: ServiceConfig | string;
  /** Run around each call, the first one outermost; around each attempt of a hedged call. */
  interceptors?: readonly ClientInterceptor[];
}

/** Requests that are sent one after another. */
export type Requests<Request> = AsyncIterable<Request> | Iterable<Request>;

/** A method as a function: which, follows from what is a stream. */
// deno-lint-ignore no-explicit-any -- any method fits
export type ClientMethod<M extends MethodDefinition<any, any>> = M extends
  MethodDefinition<infer Request, infer Response>
  ? M["requestStream"] extends true ? M["responseStream"] extends true ? (
        requests?: Requests<Request>,
        options?: CallOptions,
      ) => ClientDuplexStream<Request, Response>
    : (requests: Requests<Request>, options?: CallOptions) => Promise<Response>
  : M["responseStream"] extends true
    ? (request: Request, options?: CallOptions) => ClientReadableStream<Response>
  : (request: Request, options?: CallOptions) => Promise<Response>
  : never;

/** A method as a function, by the types that a generated file has for it. */
export type ShapedMethod<Shape extends MethodShape> = ClientMethod<
  & MethodDefinition<MessageInit<Shape["request"]>, Shape["response"]>
  & { requestStream: Shape["clientStreaming"]; responseStream: Shape["serverStreaming"] }
>;

/** A service's methods as functions, by their names, also with a small first letter. */
export type GrpcClient<S extends Service> =
  // deno-lint-ignore no-explicit-any -- nobody knows better
  & (IsUntyped<S> extends true ? Readonly<Record<string, any>>
    : S extends ServiceType<infer Methods>
      ? { readonly [Name in keyof Methods]: ShapedMethod<Methods[Name]> }
    : S extends ServiceDefinition
      ? { readonly [Name in keyof S as Name | Uncapitalize<Name & string>]: ClientMethod<S[Name]> }
    : never)
  & AsyncDisposable
  & {
    /** Closes the channel, unless it is shared. A method `Close` of the service takes this name. */
    close(): Promise<void>;
  };

/**
 * Makes a client of a service. It connects with its first call.
 *
 * A method takes a request, or an iterable of them, and gives a promise of the response, or an async
 * iterable. Calls that end with another status than `OK` throw a `GrpcError`.
 *
 * @param target `host:port`, a URL, or a channel that several clients share.
 * @throws {TypeError} If the service, the target or an option is not valid, or if options of a channel are given beside a channel.
 *
 * @example
 * ```ts ignore
 * import { loadProto } from "@groundwork/std/rpc/protobuf";
 * import { grpcClient } from "@groundwork/std/rpc/grpc";
 *
 * const { ChatService } = await loadProto("chat.proto");
 * await using chat = grpcClient(ChatService, "localhost:50051");
 * for await (const message of chat.getHistory({ room: "general" })) console.log(message.text);
 * ```
 */
export function grpcClient<S extends Service>(
  service: S,
  target: string | URL | GrpcChannel | BalancedChannel,
  options: GrpcClientOptions = {},
): GrpcClient<S> {
  options = checkOptions("grpcClient()", options, RULES);
  const { interceptors = [] } = options;
  const isOwn = typeof target === "string" || target instanceof URL;
  const channelOptions = pickOptions(options, CHANNEL_RULES);
  if (!isOwn) refuseChannelOptions(channelOptions);
  const channel = isOwn ? new GrpcChannel(target, channelOptions) : target;
  const limits = limitsOf("grpcClient()", DEFAULT_GRPC_LIMITS, options.limits);
  const config = checkServiceConfig(options.serviceConfig ?? {}, "track" in channel);
  const close = async () => {
    if (isOwn) await channel.close();
  };
  const client: Record<string | symbol, unknown> = { close, [Symbol.asyncDispose]: close };
  const throttle = new Throttle(config.retryThrottling);
  for (const [name, method] of Object.entries(definitionOf(service))) {
    const policy = policyOf(config, method.path, limits);
    const defaults = mergeOptions(policy.defaults, options.call);
    const call = callerOf({
      channel,
      method,
      limits: policy.limits,
      policy,
      throttle,
      interceptors,
    }, defaults);
    client[name] = client[localNameOf(name, method)] = call;
  }
  return client as GrpcClient<S>;
}

const RULES = {
  ...CHANNEL_RULES,
  limits: "object",
  call: "object",
  serviceConfig: either("object", "string"),
  interceptors: FUNCTIONS,
} as const;

/** A shared channel has its own settings: `tls` beside it would leave the calls in plain text. */
function refuseChannelOptions(options: GrpcChannelOptions): void {
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || value === false) continue;
    throw new TypeError(`Cannot use "${name}" beside a channel: give it to the channel`);
  }
}

/** A call's own options replace the defaults, its metadata key by key; `undefined` replaces nothing. */
function mergeOptions(defaults: CallOptions, own: CallOptions | undefined): CallOptions {
  if (own === undefined) return defaults;
  if (own instanceof Metadata || typeof own === "function") {
    throw new TypeError(
      "A call takes options and no callback: await client.method(request, { metadata })",
    );
  }
  own = checkOptions("a call", own, CALL_RULES, TYPE_ERRORS);
  const merged = { ...defaults, ...own };
  for (const name in defaults) {
    (merged as Record<string, unknown>)[name] ??= defaults[name as keyof CallOptions];
  }
  if (own.deadline !== undefined && own.timeoutMs === undefined) delete merged.timeoutMs;
  if (defaults.metadata !== undefined && own.metadata !== undefined) {
    merged.metadata = {
      ...new Metadata(defaults.metadata).toJSON(),
      ...new Metadata(own.metadata).toJSON(),
    };
  }
  return merged;
}

function callerOf(
  setup: CallSetup,
  defaults: CallOptions,
): (request: unknown, options?: CallOptions) => unknown {
  const { method: { requestStream, responseStream }, policy: { hedging }, throttle } = setup;
  const start = (request: unknown, options: CallOptions, callSetup = setup) => {
    const call = new ClientCallCore(callSetup, options);
    if (!requestStream) call.sendOnly(request);
    else if (request !== undefined || !responseStream) {
      void call.sendAll(request as Requests<unknown>);
    }
    return call;
  };
  if (responseStream) return (request, own) => start(request, mergeOptions(defaults, own));
  if (requestStream || hedging === undefined) {
    return (request, own) => start(request, mergeOptions(defaults, own)).single();
  }
  return (request, own) => {
    const options = { ...mergeOptions(defaults, own) };
    if (options.metadata !== undefined) options.metadata = new Metadata(options.metadata);

    // Later attempts send the bytes of the first, which begins at once.
    let bytes: Uint8Array | undefined;
    const requestSerialize = () => bytes ??= new Uint8Array(setup.method.requestSerialize(request));
    const fixed = { ...setup, method: { ...setup.method, requestSerialize } };
    return hedge((attempt) => start(request, attempt, fixed).single(), hedging, throttle, options);
  };
}
