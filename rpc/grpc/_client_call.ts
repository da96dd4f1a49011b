/**
 * One call as the client has it. Until the response begins, the call may take several attempts
 * (gRFC A6); what was sent is kept so long, and replayed for each.
 */
import { stopIterator } from "../../_internal/sync/stop_iterator.ts";
import { bindContext } from "../../_internal/async_context.ts";
import { backoffMs } from "../../_internal/backoff.ts";
import { microtask, sleep, systemClock, type Timer } from "../../_internal/time.ts";
import type { Span } from "../../_internal/trace/span.ts";
import { activeSpan } from "../../_internal/trace/tracer.ts";
import {
  type HeaderField,
  type Http2Client,
  type Http2ClientStream,
  Http2Error,
} from "../../web/http2/mod.ts";
import { startCallSpan, traceFields } from "../internal.ts";
import { PREVIOUS, retryDelayMs, type Throttle } from "./_attempts.ts";
import { ACCEPTED } from "./_compression.ts";
import { deadlineOf, formatTimeout } from "./_deadline.ts";
import { fieldOf, frameMessage, MessageReader } from "./_framing.ts";
import { headError, localError, trailersError } from "./_response_status.ts";
import type { Connector } from "./channel.ts";
import type { CallOptions, ClientDuplexStream, ClientInterceptor } from "./client_call.ts";
import type { GrpcLimits } from "./limits.ts";
import { Metadata } from "./metadata.ts";
import type { MethodDefinition } from "./service.ts";
import type { MethodPolicy } from "./service_config.ts";
import { GrpcError, status, type StatusCode, type StatusObject } from "./status.ts";

const CONTENT_TYPE: HeaderField = ["content-type", "application/grpc"];
const TRAILERS: HeaderField = ["te", "trailers"];
const ACCEPT_ENCODING: HeaderField = ["grpc-accept-encoding", ACCEPTED];
const USER_AGENT: HeaderField = ["user-agent", "grpc-groundwork/1"];
/** How often a call is sent again that no server has seen. */
const MAX_RESENDS = 3;
/** The pauses of a call that has waited on many connections, each of which closed before its turn. */
const REQUEUE_BACKOFF = { baseMs: 1, maxMs: 1_000 };
/** How much of a stream of requests is kept for another attempt. */
const MAX_REPLAY_BYTES = 262_144;
const NO_BYTES = new Uint8Array(0);

/** The settings that all calls of one method share. */
export interface CallSetup {
  readonly channel: Connector;
  readonly method: MethodDefinition<unknown, unknown>;
  readonly limits: GrpcLimits;
  readonly policy: MethodPolicy;
  readonly throttle: Throttle;
  readonly interceptors: readonly ClientInterceptor[];
}

export class ClientCallCore implements ClientDuplexStream<unknown, unknown> {
  readonly #setup: CallSetup;
  readonly #options: CallOptions;
  readonly #onStatus: CallOptions["onStatus"];
  readonly #deadlineMs: number;
  readonly #span: Span | undefined;
  /** Resolves when the response has begun or the call has ended. */
  readonly #committed = Promise.withResolvers<void>();
  #outgoing: Metadata | undefined;
  /** The stream of the attempt that runs. */
  #stream: Http2ClientStream | undefined;
  #report: ((code: StatusCode) => void) | undefined;
  #failures = 0;
  #resends = 0;
  #requeues = 0;
  /** What was sent, as long as there may be another attempt. */
  #replay: Uint8Array[] | undefined = [];
  #replayBytes = 0;
  #isSent = false;
  /** Holds writers back while no attempt runs. */
  #opened: PromiseWithResolvers<void> | undefined;
  #head: readonly HeaderField[] = [];
  #reader: MessageReader | undefined;
  #timer: Timer | undefined;
  /** Aborts when the call ends. */
  #waits: AbortController | undefined;
  #status: StatusObject | undefined;
  #statusWaiter: PromiseWithResolvers<StatusObject> | undefined;
  /** The error that the consumer has not been thrown yet. */
  #error: unknown;
  /** Resolves when the interceptors of a call that was sent have returned. */
  #intercepted: Promise<void> | undefined;
  /** Ends the source of requests where the call is over before it. */
  #stopSource: (() => void) | undefined;

  constructor(setup: CallSetup, options: CallOptions) {
    this.#setup = setup;
    this.#options = options;
    this.#onStatus = options.onStatus && bindContext(options.onStatus);
    const { metadata, signal } = options;
    this.#outgoing = metadata === undefined ? undefined : new Metadata(metadata);
    this.#deadlineMs = deadlineOf(options);
    this.#span = activeSpan() && startCallSpan("grpc", setup.method.path.slice(1));
    const leftMs = this.#deadlineMs === Infinity
      ? Infinity
      : this.#deadlineMs - systemClock.monotonic();
    if (leftMs <= 0) this.#expire();
    else if (signal?.aborted) this.handleEvent();
    else {
      if (leftMs < Infinity) this.#timer = systemClock.after(leftMs, () => this.#expire());
      signal?.addEventListener("abort", this);
      if (setup.interceptors.length === 0) void this.#attempt();
      else this.#intercept();
    }
  }

  getPeer(): string {
    return this.#setup.channel.getTarget();
  }

  // Attempts.

  #intercept(): void {
    const call = { path: this.#setup.method.path, metadata: this.#outgoing ??= new Metadata() };
    const returned = Promise.withResolvers<void>();
    const send = async () => {
      if (this.#intercepted !== undefined) {
        throw new TypeError("An interceptor can call next() once: use a retryPolicy");
      }
      this.#intercepted = returned.promise;
      void this.#attempt();
      const found = await this.status;
      if (found.code !== status.OK) throw found;
    };
    const run = this.#setup.interceptors.reduceRight<() => Promise<void>>(
      (next, interceptor) => async () => await interceptor(call, next),
      send,
    );
    run().then(() => {
      if (this.#status === undefined) throw new Error("An interceptor did not await next()");
    }).catch((thrown) => {
      if (thrown !== this.#status) this.#finish(this.#error = localError(thrown));
    }).finally(returned.resolve);
  }

  /** Sends the call until its response begins or it may not be sent again; never rejects. */
  async #attempt(): Promise<void> {
    const { channel, method: { path } } = this.#setup;
    const { credentials, key, waitForReady } = this.#options;
    while (this.#status === undefined) {
      try {
        const proof = credentials &&
          new Metadata(await credentials({ path, target: this.getPeer() }));
        const connection = channel.pick(key) ??
          await (waitForReady ? channel.waitForReady(this.#signal, key) : channel.connect(key));
        if (this.#status !== undefined) return;
        const response = await this.#open(connection, proof).response;
        const error = headError(response);
        if (error !== undefined) throw error;
        return this.#commit(response.fields);
      } catch (thrown) {
        const error = localError(thrown);
        const delayMs = this.#delayAfter(error);
        if (delayMs === undefined || systemClock.monotonic() + delayMs >= this.#deadlineMs) {
          return this.#finish(error);
        }
        this.#endAttempt(error.code);
        if (delayMs > 0) await sleep(delayMs, { signal: this.#signal });
      }
    }
  }

  get #signal(): AbortSignal {
    this.#waits ??= new AbortController();
    if (this.#status !== undefined) this.#waits.abort();
    return this.#waits.signal;
  }

  #delayAfter(error: GrpcError): number | undefined {
    if (this.#replay === undefined) return undefined;
    const isUnseen = error.cause instanceof Http2Error && error.cause.unprocessed;
    // A stream without an id never left this process, so sending it is not a resend.
    if (isUnseen && this.#stream?.id === 0) return backoffMs(this.#requeues++, REQUEUE_BACKOFF);
    if (isUnseen && this.#resends++ < MAX_RESENDS) return 0;
    return retryDelayMs(error, ++this.#failures, this.#setup.policy.retry, this.#setup.throttle);
  }

  #open(connection: Http2Client, proof: Metadata | undefined): Http2ClientStream {
    const { compression = "identity" } = this.#options;
    const fields: HeaderField[] = [CONTENT_TYPE, TRAILERS, ACCEPT_ENCODING, USER_AGENT];
    if (this.#deadlineMs < Infinity) {
      fields.push(["grpc-timeout", formatTimeout(this.#deadlineMs - systemClock.monotonic())]);
    }
    if (compression !== "identity") fields.push(["grpc-encoding", compression]);
    if (this.#failures > 0) fields.push([PREVIOUS, String(this.#failures)]);
    if (this.#outgoing !== undefined) fields.push(...this.#outgoing.toFields());
    if (proof !== undefined) fields.push(...proof.toFields());
    if (this.#span !== undefined && fieldOf(fields, "traceparent") === undefined) {
      fields.push(...Object.entries(traceFields(this.#span)));
    }
    const stream = this.#stream = connection.request({
      method: "POST",
      path: this.#setup.method.path,
      fields,
    });
    this.#report = this.#setup.channel.track?.(connection);
    const replay = this.#replay!;
    for (let index = 0; index < replay.length; index++) {
      stream.write(replay[index]!, this.#isSent && index === replay.length - 1).catch(ignore);
    }
    this.#opened?.resolve();
    this.#opened = undefined;
    return stream;
  }

  #commit(fields: readonly HeaderField[]): void {
    if (this.#status !== undefined) return;
    this.#replay = undefined;
    this.#head = fields;
    this.#reader = new MessageReader(this.#stream!, this.#setup.limits.receiveMessageBytes);
    this.#reader.encoding = fieldOf(fields, "grpc-encoding") ?? "identity";
    this.#committed.resolve();
    this.#options.onMetadata?.(Metadata.fromFields(fields));
  }

  #endAttempt(code: StatusCode): void {
    // Unread responses would keep their part of the connection's window.
    if (code !== status.OK) this.#stream?.discard();
    this.#stream?.cancel();
    this.#report?.(code);
    this.#stream = this.#report = undefined;
  }

  // Sending.

  /** Serializes a message; one that can't be sent fails the call. */
  #frame(message: unknown): Uint8Array {
    const { method, limits } = this.#setup;
    try {
      return frameMessage(
        method.requestSerialize(message),
        this.#options.compression ?? "identity",
        limits.sendMessageBytes,
      );
    } catch (error) {
      this.#finish(localError(error));
      return NO_BYTES;
    }
  }

  #send(bytes: Uint8Array, end: boolean): Promise<void> {
    if (this.#status !== undefined || this.#isSent) {
      return Promise.reject(
        this.#status instanceof GrpcError
          ? this.#status
          : new GrpcError(status.CANCELLED, "The call takes no more requests"),
      );
    }
    this.#isSent = end;
    this.#replay?.push(bytes);
    this.#replayBytes += bytes.length;
    if (this.#stream === undefined) return (this.#opened ??= Promise.withResolvers()).promise;
    if (!end && this.#replayBytes > MAX_REPLAY_BYTES) this.#replay = undefined;
    return this.#stream.write(bytes, end);
  }

  write(message: unknown): Promise<void> {
    return this.#writeFramed(this.#frame(message));
  }

  #writeFramed(bytes: Uint8Array): Promise<void> {
    const written = this.#send(bytes, false).catch((error) => {
      if (this.#status instanceof GrpcError) throw this.#status;
      // The next attempt sends what this one could not.
      if (this.#replay === undefined || !(error instanceof Http2Error)) throw localError(error);
    });
    // Code written for grpc-js does not await this; it gets the status where it reads.
    written.catch(ignore);
    return written;
  }

  end(): Promise<void> {
    return this.#send(NO_BYTES, true).catch(ignore);
  }

  /** Sends the request of a call that has a single one. */
  sendOnly(request: unknown): void {
    this.#send(this.#frame(request), true).catch(ignore);
  }

  /** Sends all messages; a failure of their source cancels the call. */
  async sendAll(requests: AsyncIterable<unknown> | Iterable<unknown>): Promise<void> {
    try {
      // The requests of an array are all there at the call, and so are fixed then.
      const frames = Array.isArray(requests) && requests.map((request) => this.#frame(request));
      if (frames) requests = frames;
      const iterator = Symbol.asyncIterator in requests
        ? requests[Symbol.asyncIterator]()
        : requests[Symbol.iterator]();
      let pending: ReturnType<typeof iterator.next> | undefined;
      this.#stopSource = bindContext(() => microtask(() => stopIterator(iterator, pending)));
      if (this.#status !== undefined) return this.#stopSource();

      while (true) {
        pending = iterator.next();
        const next = await pending;
        if (next.done) break;
        try {
          await (frames ? this.#writeFramed(next.value as Uint8Array) : this.write(next.value));
        } catch {
          // The server may respond before it has read everything: the response says how the call ended.
          return;
        }
      }
      this.#stopSource = undefined;
      await this.end();
    } catch (error) {
      this.#finish(localError(error, status.CANCELLED));
    }
  }

  // Receiving.

  /** The response of a call that has a single one. */
  async single(): Promise<unknown> {
    await this.#committed.promise;
    let response: unknown;
    try {
      if (this.#status === undefined) {
        const reader = this.#reader!;
        const bytes = await reader.next();
        if (bytes !== null && !reader.isEnded && await reader.next() !== null) {
          throw new GrpcError(status.INTERNAL, "The server sent more than one message");
        }
        const success = this.#readTrailers();
        if (bytes === null) throw new GrpcError(status.INTERNAL, "The server sent no message");
        response = this.#deserialize(bytes);
        this.#finish(success);
      }
    } catch (error) {
      this.#finish(localError(error));
    }
    if (this.#intercepted !== undefined) await this.#intercepted;
    if (this.#error !== undefined) throw this.#error;
    return response;
  }

  async next(): Promise<IteratorResult<unknown>> {
    if (this.#reader === undefined) await this.#committed.promise;
    try {
      if (this.#status === undefined) {
        const bytes = await this.#reader!.next();
        if (bytes !== null) return { done: false, value: this.#deserialize(bytes) };
        this.#finish(this.#readTrailers());
      }
    } catch (error) {
      this.#finish(localError(error));
    }
    await this.#intercepted;
    const error = this.#error;
    this.#error = undefined;
    if (error !== undefined) throw error;
    return { done: true, value: undefined };
  }

  return(): Promise<IteratorResult<unknown>> {
    if (this.#status === undefined) this.cancel();
    this.#error = undefined;
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #deserialize(bytes: Uint8Array): unknown {
    try {
      return this.#setup.method.responseDeserialize(bytes);
    } catch (error) {
      throw new GrpcError(
        status.INTERNAL,
        `Cannot read the response: ${localError(error).details}`,
      );
    }
  }

  /** The status of a complete response; throws any but `OK`. */
  #readTrailers(): StatusObject {
    const trailers = this.#stream?.trailers.length ? this.#stream.trailers : this.#head;
    const error = trailersError(trailers);
    if (error !== undefined) throw error;
    return { code: status.OK, details: "OK", metadata: Metadata.fromFields(trailers) };
  }

  get metadata(): Promise<Metadata> {
    return this.#committed.promise.then(() => Metadata.fromFields(this.#head));
  }

  get status(): Promise<StatusObject> {
    if (this.#status !== undefined) return Promise.resolve(this.#status);
    return (this.#statusWaiter ??= Promise.withResolvers()).promise;
  }

  // Ending.

  cancel(): void {
    this.#finish(new GrpcError(status.CANCELLED, "Cancelled on client"));
  }

  /** The listener of the caller's signal. */
  handleEvent(): void {
    const { reason } = this.#options.signal!;
    if (reason instanceof Error) this.#finish(new GrpcError(status.CANCELLED, reason.message));
    else this.cancel();
  }

  #expire(): void {
    this.#finish(new GrpcError(status.DEADLINE_EXCEEDED, "Deadline exceeded"));
  }

  /** Ends the call: the first status counts. */
  #finish(found: StatusObject): void {
    if (this.#status !== undefined) return;
    this.#status = found;
    if (found.code === status.OK) this.#setup.throttle.succeeded();
    else this.#error = found;
    this.#replay = undefined;
    this.#timer?.cancel();
    if (this.#span !== undefined) {
      this.#span.setAttributes({ "rpc.grpc.status_code": found.code });
      if (found.code !== status.OK) this.#span.fail(found);
      this.#span.end();
    }
    this.#options.signal?.removeEventListener("abort", this);
    this.#endAttempt(found.code);
    this.#waits?.abort();
    this.#opened?.reject(found);
    if (this.#reader === undefined) this.#committed.resolve();
    this.#statusWaiter?.resolve(found);
    this.#stopSource?.();
    try {
      this.#onStatus?.(found);
    } catch (error) {
      this.#error = error;
    }
  }
}

function ignore(): void {}
