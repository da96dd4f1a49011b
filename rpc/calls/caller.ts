/** What every client does before a call is sent: stubs, default options and interceptors. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { checkOptions } from "../../_internal/options.ts";
import { copyArguments, withInstances } from "../codecs/copy_arguments.ts";
import { CALL_RULES } from "../_options.ts";
import { outerCall } from "../balancing/outer_call.ts";
import { createStub } from "../connection/stub.ts";
import type { CodecMessage, RpcCodec } from "../codec.ts";
import { intercept } from "./intercept.ts";
import type { RpcClientInterceptor, RpcClientRequest } from "../interceptors.ts";
import type { Remote } from "../remote.ts";
import type { RpcCall } from "../rpc_call.ts";
import { RpcError } from "../rpc_error.ts";

/**
 * Options of a single call.
 *
 * @category Clients
 */
export interface CallOptions {
  /** Cancels the call when it aborts, on the server too. @default {none} */
  signal?: AbortSignal;
  /**
   * How long the call may take, streams included, in milliseconds.
   *
   * @default {the client's `timeoutMs`}
   */
  timeoutMs?: number;
  /**
   * Strings for the server's interceptors and `callContext()`.
   *
   * @default {only the client's `metadata`}
   */
  metadata?: Readonly<Record<string, string>>;
}

/** A method by name, with what codecs are told of it. */
export interface MethodName {
  readonly service: string;
  readonly method: string;
  readonly request: CodecMessage;
  readonly item: CodecMessage;
  readonly response: CodecMessage;
}

/** Describes a method. */
export function methodName(service: string, method: string): MethodName {
  return {
    service,
    method,
    request: { service, method, kind: "arguments" },
    item: { service, method, kind: "request" },
    response: { service, method, kind: "response" },
  };
}

/** The options of a client that apply to each of its calls. */
interface CallerOptions extends Omit<CallOptions, "signal"> {
  interceptors?: readonly RpcClientInterceptor[];
  codecs?: readonly RpcCodec[];
}

/** Sends a call that has passed the interceptors. */
type Send = (
  name: MethodName,
  args: unknown[],
  options: CallOptions,
  /** The signal that the program gave. With interceptors, `options` always have one. */
  ownSignal: AbortSignal | undefined,
) => RpcCall<unknown>;

function isNotStarted(error: unknown): error is RpcError {
  return error instanceof RpcError && error.notStarted;
}

/** Turns the use of stubs and names into calls. */
export class Caller {
  readonly #options: CallerOptions;
  readonly #send: Send;
  readonly #names = new Map<string, MethodName>();

  constructor(options: CallerOptions, send: Send) {
    this.#options = options;
    this.#send = send;
  }

  /** Returns the stub of a service. */
  service<T extends object>(name: string, options: CallOptions): Remote<T> {
    const merged = this.#merge(options);
    return createStub((method) => {
      const about = this.#nameOf(name, method);
      return (...args) => this.#call(about, args, merged);
    }) as Remote<T>;
  }

  /** Calls `Service.method`. */
  call(name: string, args: unknown[], options: CallOptions): RpcCall<unknown> {
    const dot = name.lastIndexOf(".");
    const about = this.#nameOf(name.slice(0, Math.max(0, dot)), name.slice(dot + 1));
    return this.#call(about, args, this.#merge(options));
  }

  #nameOf(service: string, method: string): MethodName {
    const full = `${service}.${method}`;
    return getOrInsert(this.#names, full, () => methodName(service, method));
  }

  #merge(options: CallOptions): CallOptions {
    options = checkOptions("a call", options, CALL_RULES);
    const { timeoutMs, metadata } = this.#options;
    const merged: CallOptions = { ...options };
    if (merged.timeoutMs === undefined && timeoutMs !== undefined) merged.timeoutMs = timeoutMs;
    if (metadata !== undefined) merged.metadata = { ...metadata, ...options.metadata };
    return merged;
  }

  #call(name: MethodName, args: unknown[], options: CallOptions): RpcCall<unknown> {
    // The call may wait for a connection, or for its turn.
    if (options.metadata !== undefined) options = { ...options, metadata: { ...options.metadata } };

    const interceptors = this.#options.interceptors;
    if (interceptors === undefined || interceptors.length === 0) {
      return this.#send(name, args, options, options.signal);
    }

    // An interceptor may wait before it calls `next()`, or call it again.
    const copied = copyArguments(args, this.#options.codecs);
    let seen: unknown[] | undefined;
    const request: RpcClientRequest = {
      service: name.service,
      method: name.method,
      get args() {
        return seen ??= withInstances(copied);
      },
      set args(replaced) {
        seen = replaced;
      },
      metadata: { ...options.metadata },
      timeoutMs: options.timeoutMs,
    };
    return outerCall(options.signal, async (signal) => {
      let mayHaveRun = 0;
      const last = (): Promise<unknown> => {
        const { metadata, timeoutMs = Infinity } = request;
        const inner = { signal, metadata, timeoutMs };
        const call = this.#send(name, seen ?? copied, inner, options.signal);
        mayHaveRun++;
        call.catch((error) => isNotStarted(error) && mayHaveRun--);
        return call;
      };
      try {
        return await interceptors.reduceRight<() => Promise<unknown>>(
          (next, interceptor) => async () => await intercept(interceptor, request, next),
          last,
        )();
      } catch (error) {
        if (mayHaveRun === 0 || !isNotStarted(error)) throw error;
        // That was true of another call that an interceptor made; this call must not be repeated.
        throw new RpcError(error.code, error.message, { cause: error.cause });
      }
    }, this.#options.codecs);
  }
}
