/** Runs the calls of a server, whichever way they came: interceptors, schemas, deadlines and errors. */
import {
  type AsyncContext,
  bindContext,
  boundAbortController,
  captureContext,
} from "../../_internal/async_context.ts";
import { callSafely } from "../../_internal/call_safely.ts";
import type { Clock } from "../../_internal/time.ts";
import { readTraceContext } from "../../_internal/trace/trace_context.ts";
import { inServerSpan, type Tracer } from "../../_internal/trace/tracer.ts";
import { forOthers } from "../../_internal/net/request_stand_in.ts";
import type { Deadline, DeadlineKeeper } from "./deadlines.ts";
import { describeError, describeThrown, type ErrorData } from "./errors.ts";
import { isPublicError } from "./is_public_error.ts";
import type { Latencies } from "./latencies.ts";
import {
  type ArgumentsSchema,
  hasIssues,
  issuesOf,
  type Method,
  SchemaFailure,
} from "./methods.ts";
import type { StreamEnd, StreamReceiver, StreamSender } from "../connection/streams.ts";
import { callAttributes } from "./trace.ts";
import type { CodecMessage, RpcCodec } from "../codec.ts";
import { inCall, type RpcContext } from "../context.ts";
import type { RpcServerLimits } from "../limits.ts";
import { NotHereError } from "../not_here_error.ts";
import { RpcError } from "../rpc_error.ts";
import { RpcTarget } from "../rpc_target.ts";

/** A method that clients may call. */
export interface BoundMethod {
  readonly target: object;
  readonly run: Method;
  readonly schema: ArgumentsSchema | undefined;
  readonly latencies: Latencies;
}

/** The parts of a server that its calls need. */
export interface ServerHost {
  readonly codecs: readonly RpcCodec[];
  readonly limits: RpcServerLimits;
  readonly clock: Clock;
  readonly tracer: Tracer | undefined;
  readonly deadlines: DeadlineKeeper;
  /** Runs the interceptors around a method; undefined without any. */
  readonly intercept: ((context: RpcContext, run: () => unknown) => unknown) | undefined;
  readonly mapError: ((error: unknown, context: RpcContext) => unknown) | undefined;
  readonly errorFields: readonly string[] | true;
  readonly endStreamsOnClose: boolean;
  logError(message: string, details: object): void;
  /** Prints an error whose text the client does not get, unless the server has a log. */
  reportHidden(message: string, error: unknown): void;
  find(service: string, method: string): BoundMethod | undefined;
  /** The figures of a method of an object. */
  latencies(service: string, method: string): Latencies;
}

/** A method that a client has named, which may not exist. */
export interface KnownMethod {
  readonly service: string;
  readonly method: string;
  bound: BoundMethod | undefined;
  readonly request: CodecMessage;
  readonly response: CodecMessage;
}

const NO_METADATA: Readonly<Record<string, string>> = Object.freeze({});
const UNDESCRIBED: ErrorData = { name: "Error", message: "The call failed" };

/** A call on a server, which its method sees as its context. */
export class ServerCall implements RpcContext, Deadline {
  args: unknown[] = [];
  /** The output of the method's schema, once that has run. */
  checkedArgs: unknown[] | undefined;
  metadata: Readonly<Record<string, string>> = NO_METADATA;
  /** Whether the method itself was entered. */
  started = false;
  ended = false;
  deadlineMs = Infinity;
  startMs = 0;
  slot?: Set<Deadline> | undefined;
  sender: StreamSender | undefined;
  receivers: Map<number, StreamReceiver> | undefined;
  kept: PromiseWithResolvers<unknown> | undefined;
  latencies: Latencies | undefined;
  /** Settles when the call ends, which ends its span. */
  traced: PromiseWithResolvers<void> | undefined;
  /** The class of the object whose method is called, if that is not a service. */
  className: string | undefined;
  /** The async context that the interceptors gave the method, for the code of its result. */
  asyncContext: AsyncContext | undefined;
  /** The controller of `shutdownSignal()`, once the method has asked for that. */
  shutdown: AbortController | undefined;
  readonly #request: Request | undefined;
  #controller: AbortController | undefined;
  #endings: StreamEnd[] | undefined;

  constructor(
    readonly runner: CallRunner,
    readonly id: number,
    readonly known: KnownMethod,
    request: Request | undefined,
  ) {
    this.#request = request;
  }

  get request(): Request | undefined {
    return this.#request && forOthers(this.#request);
  }

  get service(): string {
    return this.className ?? this.known.service;
  }

  get method(): string {
    return this.known.method;
  }

  get remoteAddr(): Deno.Addr | undefined {
    return this.runner.remoteAddr;
  }

  get remainingMs(): number {
    return Math.max(0, this.deadlineMs - this.runner.clock.monotonic());
  }

  get signal(): AbortSignal {
    this.#controller ??= boundAbortController();
    if (this.ended) this.#controller.abort();
    return this.#controller.signal;
  }

  /** Tells the method that nobody waits any more. */
  abort(reason: RpcError): void {
    this.ended = true;
    this.kept?.reject(reason);
    this.traced?.reject(reason);
    this.#controller?.abort(reason);
    this.sender?.stop();
    this.tellEnd(true, reason);
    for (const receiver of this.receivers?.values() ?? []) receiver.end(true, reason);
  }

  /** Runs the method with this call as its context. */
  invoke({ run, target }: BoundMethod): unknown {
    // An interceptor may have waited beyond the end of the call.
    if (this.ended) this.signal.throwIfAborted();
    this.started = true;
    return inCall(this, () => {
      const result = run.apply(target, this.args);
      if (typeof result === "object") this.asyncContext = captureContext();
      return result;
    });
  }

  /** Calls back when the stream that the method returned has ended. */
  whenEnded(callback: StreamEnd): void {
    if (this.ended) callback(true, this.signal.reason);
    else (this.#endings ??= []).push(bindContext(callback));
  }

  /** Runs the callbacks of `whenEnded()`, once. */
  tellEnd(failed: boolean, error: unknown): void {
    if (this.#endings === undefined) return;
    for (const callback of this.#endings.splice(0)) callback(failed, error);
  }

  describeFailure(error: unknown): ErrorData {
    return this.runner.describeFailure(this, error);
  }

  expire(): void {
    this.runner.expire(this);
  }
}

/** Runs the calls of one connection or request. A subclass reads them, and sends their outcomes. */
export abstract class CallRunner {
  readonly clock: Clock;
  readonly remoteAddr: Deno.Addr | undefined;
  /** Set when the server begins a graceful shutdown. */
  shutdownReason: RpcError | undefined;
  protected readonly host: ServerHost;
  /** Calls that wait for their method or stream. */
  protected readonly calls: Map<number, ServerCall> = new Map();
  /** Methods that have not returned, including those of cancelled calls. */
  protected unsettled = 0;
  /** Resolves when the last waiting call has ended. */
  protected idle: PromiseWithResolvers<void> | undefined;
  /** When the last method returned, which is when the next of a batch begins: reading the clock costs 5 % of a call. */
  #endedMs = 0;
  /** Each call starts here: in the server's async context, or in that of its HTTP request. */
  readonly #context = captureContext();

  constructor(host: ServerHost, remoteAddr: Deno.Addr | undefined) {
    this.host = host;
    this.clock = host.clock;
    this.remoteAddr = remoteAddr;
  }

  /** Whether the client can no longer be reached. */
  protected abstract get isClosed(): boolean;
  /** When the latest call arrived, by the server's clock. */
  protected abstract get lastReadMs(): number;
  /** Sends what a method returned, and ends its call. */
  protected abstract finish(call: ServerCall, value: unknown): void;
  /** Sends the error of a call that has ended. */
  protected abstract sendFailure(call: ServerCall, error: ErrorData): void;

  /** Calls that run. */
  get active(): number {
    return this.calls.size;
  }

  /** Tells the running calls that the server has begun to shut down. */
  announceShutdown(): void {
    this.shutdownReason = new RpcError("unavailable", "The server is closing");
    for (const call of this.calls.values()) call.shutdown?.abort(this.shutdownReason);
  }

  /** Gives a call the time that its client allows, within the server's limit. */
  protected setDeadline(call: ServerCall, timeoutMs: number): void {
    const allowedMs = Math.min(timeoutMs, this.host.limits.handleTimeoutMs);
    if (allowedMs !== Infinity) call.deadlineMs = this.clock.monotonic() + allowedMs;
  }

  /** Runs a call whose arguments are complete. */
  protected start(call: ServerCall, bound: BoundMethod): void {
    const isTraced = this.host.tracer !== undefined || call.metadata.traceparent !== undefined;
    this.#context.run(() => isTraced ? this.#invokeInSpan(call, bound) : this.#invoke(call, bound));
  }

  #invokeInSpan(call: ServerCall, bound: BoundMethod): void {
    const caller = readTraceContext({ get: (name) => call.metadata[name] });
    const name = `${call.service}/${call.method}`;
    const { promise } = call.traced = Promise.withResolvers();
    inServerSpan(this.host.tracer, caller, name, callAttributes("groundwork", name), () => {
      this.#invoke(call, bound);
      return promise;
    }).catch(() => {});
  }

  #invoke(call: ServerCall, bound: BoundMethod): void {
    let result: unknown;
    call.startMs = Math.max(this.#endedMs, this.lastReadMs);
    call.latencies = bound.latencies;
    bound.latencies.active++;
    try {
      const { intercept } = this.host;
      const run = () => this.#checkAndRun(call, bound);
      result = intercept === undefined ? run() : inCall(call, () => intercept(call, run));
    } catch (error) {
      this.fail(call, error);
      return;
    }
    if (typeof (result as PromiseLike<unknown> | undefined)?.then !== "function") {
      this.finish(call, result);
      return;
    }
    this.register(call);
    this.#endedMs = this.clock.monotonic();
    this.unsettled++;
    (result as PromiseLike<unknown>).then((value) => {
      this.unsettled--;
      this.finish(call, value);
    }, (error) => {
      this.unsettled--;
      this.fail(call, error);
    });
  }

  /** Checks the arguments and runs the method. Only a call that the interceptors let in gets here. */
  #checkAndRun(call: ServerCall, bound: BoundMethod): unknown {
    const { schema } = bound;
    // An interceptor that tries again must not have the arguments transformed twice.
    if (schema === undefined || call.args === call.checkedArgs) return call.invoke(bound);

    const runWith = (args: unknown[]) => {
      call.args = call.checkedArgs = args;
      return call.invoke(bound);
    };
    const checked = inCall(call, () => checkArguments(this.host, schema, call));
    return Array.isArray(checked) ? runWith(checked) : checked.then(runWith);
  }

  /** Notes a call that has to wait, and starts the clock of its deadline. */
  protected register(call: ServerCall): void {
    if (this.isClosed) return;
    this.calls.set(call.id, call);
    if (call.deadlineMs !== Infinity) this.host.deadlines.add(call, call.remainingMs);
  }

  /** The time of a call is over. */
  expire(call: ServerCall): void {
    if (call.ended) return;
    const error = new RpcError("timeout", `${call.service}.${call.method} took too long`);
    this.interrupt(call, error);
  }

  /** Fails a call whose method still runs. Its argument streams throw: they must not look complete. */
  protected interrupt(call: ServerCall, error: RpcError): void {
    call.abort(error);
    this.forget(call, true);
    this.sendFailure(call, describeError(error));
  }

  /** Ends a call with an error. */
  protected fail(call: ServerCall, error: unknown): void {
    error = startedError(call, error);
    call.tellEnd(true, error);
    call.kept?.reject(error);
    call.traced?.reject(error);
    if (call.ended) return;
    this.forget(call, true);
    if (this.isClosed) return;
    this.sendFailure(call, this.describeFailure(call, error));
  }

  /** Logs what a method threw, and describes what a call threw as its client may see it; never throws. */
  describeFailure(call: ServerCall, thrown: unknown): ErrorData {
    const place = `${call.service}.${call.method}`;
    const details = { remoteAddr: call.remoteAddr, error: thrown };
    if (call.started) this.host.logError(`${place} failed`, details);

    const { mapError, errorFields } = this.host;
    try {
      if (!call.started && !isPublicError(thrown)) {
        this.host.logError("A schema or an interceptor failed", details);
      }
      const mapped = mapError === undefined ? thrown : mapError(thrown, call);
      const error = startedError(call, mapped);
      // A rejection that nobody handles would end the process.
      if (error instanceof Promise) error.catch(() => {});
      if (error === undefined || error instanceof Promise) return UNDESCRIBED;

      const isPrivate = mapped === thrown && !isPublicError(error);
      // Like its message, a private error's properties may hold a key or a path.
      const data = describeThrown(error, isPrivate && errorFields === true ? [] : errorFields);
      if (call.started && error instanceof RpcError && !error.notStarted) data.fromMethod = true;
      if (isPrivate) {
        data.message = UNDESCRIBED.message;
        this.host.reportHidden(`${place} failed`, thrown);
      }
      return data;
    } catch {
      return UNDESCRIBED;
    }
  }

  /** Counts a call that has ended. */
  protected forget(call: ServerCall, failed: boolean): void {
    call.ended = true;
    call.traced?.resolve();
    this.host.deadlines.remove(call);
    if (call.latencies !== undefined) {
      call.latencies.active--;
      this.#endedMs = this.clock.monotonic();
      call.latencies.add(this.#endedMs - call.startMs, failed);
    }
    if (call.receivers !== undefined) {
      // The client need not go on sending what nobody reads.
      for (const receiver of call.receivers.values()) void receiver.return();
    }
    if (this.calls.delete(call.id) && this.calls.size === 0) this.idle?.resolve();
  }
}

/**
 * Clears `notStarted`, which was true of a call that the method made: this call must not be
 * repeated. Only a `NotHereError` speaks of this call, and only until its stream has begun.
 */
function startedError(call: ServerCall, error: unknown): unknown {
  if (!(call.started && error instanceof RpcError && error.notStarted)) return error;
  if (error instanceof NotHereError && call.sender === undefined) return error;
  return new RpcError(error.code, error.message, { cause: error.cause });
}

/** Describes a method by its full name, `Service.method`. */
export function methodNamed(host: ServerHost, name: string): KnownMethod {
  const dot = name.lastIndexOf(".");
  const service = name.slice(0, Math.max(0, dot));
  const method = name.slice(dot + 1);
  return knownMethod(service, method, host.find(service, method));
}

/** Describes a method, with what codecs are told of it. */
export function knownMethod(
  service: string,
  method: string,
  bound: BoundMethod | undefined,
): KnownMethod {
  return {
    service,
    method,
    bound,
    request: { service, method, kind: "arguments" },
    response: { service, method, kind: "response" },
  };
}

/** Checks the metadata that a client sent. */
export function checkMetadata(metadata: unknown): Readonly<Record<string, string>> {
  const valid = typeof metadata === "object" && metadata !== null &&
    Object.values(metadata).every((value) => typeof value === "string");
  if (!valid) throw new RpcError("invalid_argument", "The metadata is not a map of texts");
  return metadata as Record<string, string>;
}

function checkArguments(
  host: ServerHost,
  schema: ArgumentsSchema,
  call: ServerCall,
): unknown[] | Promise<unknown[]> {
  let args: unknown;
  try {
    args = schema(call.args);
  } catch (cause) {
    throw schemaError(host, call, cause);
  }
  if (typeof (args as PromiseLike<unknown> | undefined)?.then !== "function") {
    return returnedArguments(call, args);
  }
  return Promise.resolve(args).then(
    (awaited) => returnedArguments(call, awaited),
    (cause) => Promise.reject(schemaError(host, call, cause)),
  );
}

/** Makes the error for what a schema threw. Any error of a function refuses the arguments. */
function schemaError(host: ServerHost, call: ServerCall, cause: unknown): unknown {
  if (cause instanceof SchemaFailure) return cause.cause;
  if (cause instanceof RpcError && cause.code !== "invalid_argument") return cause;

  const refusal = `${call.service}.${call.method} refuses its arguments`;
  if (isPublicError(cause) || hasIssues(cause)) {
    const options = { cause, notStarted: true, issues: issuesOf(cause) };
    return new RpcError("invalid_argument", `${refusal}: ${(cause as Error).message}`, options);
  }

  host.logError(refusal, { remoteAddr: call.remoteAddr, error: cause });
  host.reportHidden(refusal, cause);
  const options = { cause, notStarted: true, issues: issuesOf(undefined) };
  return new RpcError("invalid_argument", refusal, options);
}

function returnedArguments(call: ServerCall, args: unknown): unknown[] {
  // A schema that forgets to return has checked nothing.
  if (Array.isArray(args)) return args;
  throw new RpcError(
    "invalid_argument",
    `The schema of ${call.service}.${call.method} does not return the arguments`,
    { notStarted: true },
  );
}

/** Frees a result that nobody waits for. */
export function discard(value: unknown): void {
  if (value instanceof RpcTarget) dispose(value);
  else if (value instanceof ReadableStream) value.cancel().catch(() => {});
}

/** Disposes of an object that no client holds any more. */
export function dispose(target: RpcTarget): void {
  const own = target as Partial<Disposable & AsyncDisposable>;
  // There is no caller to report a failure to.
  callSafely(() => (own[Symbol.dispose] ?? own[Symbol.asyncDispose])?.call(own));
}

/** The error for a call of a method that does not exist. */
export function noSuchMethod({ service, method }: KnownMethod): RpcError {
  return new RpcError("not_found", `There is no method ${service}.${method}`, { notStarted: true });
}

/** The error for a call that could not be read. */
export function unreadable(error: unknown): RpcError {
  if (error instanceof RpcError) return error;
  const message = `Cannot read the call: ${(error as Error).message}`;
  return new RpcError("invalid_argument", message, { cause: error, notStarted: true });
}
