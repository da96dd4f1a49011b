/** A request on an HTTP/2 stream, with the timeouts, errors and upgrades that it has over HTTP/1.1. */
import { systemClock, type Timer } from "../../_internal/time.ts";
import type { ByteStream } from "../../_internal/net/byte_stream.ts";
import type { Http2Client } from "../http2/client.ts";
import { Http2Error } from "../http2/http2_error.ts";
import type { StreamCore } from "../http2/stream_core.ts";
import { Tunnel } from "../http2/tunnel.ts";
import { HttpClientError, type HttpClientErrorCode } from "./error.ts";
import type { HttpClientLimits } from "./types.ts";
import {
  type BodySource,
  type Field,
  fieldValue,
  type IncomingResponse,
  NO_BYTES,
  type OutgoingRequest,
} from "./message.ts";
import { acceptValue } from "../websocket/protocol.ts";

export class Http2Exchange implements BodySource {
  readonly #stream: StreamCore;
  readonly #request: OutgoingRequest;
  readonly #name: string;
  readonly #limits: HttpClientLimits;
  #headTimer: Timer | undefined;
  /** Why this end cancelled the stream. */
  #reason: unknown;

  constructor(
    client: Http2Client,
    request: OutgoingRequest,
    name: string,
    limits: HttpClientLimits,
  ) {
    const { method, target, host, body, upgrade, signal, onInterim } = request;
    this.#request = request;
    this.#name = name;
    this.#limits = limits;
    if (upgrade !== undefined && !client.takesExtendedConnect) {
      throw this.#error("invalid_response", "the server takes no upgrades over HTTP/2");
    }
    const fields = request.fields.filter(([name]) => name !== "sec-websocket-key");
    const length = body instanceof Uint8Array ? body.length : request.contentLength;
    if (body !== undefined && length >= 0) fields.push(["content-length", String(length)]);
    this.#stream = client.request({
      ...(upgrade ? { method: "CONNECT", protocol: upgrade } : { method, end: body === undefined }),
      path: target,
      authority: host,
      fields,
      onInterim: ({ status, fields }) => onInterim?.(status, fields),
    }) as StreamCore;
    signal?.addEventListener("abort", this.#onAbort);
    this.#stream.closed.then(this.#detach, this.#detach);
  }

  readonly #onAbort = (): void => this.#fail(this.#request.signal!.reason);

  readonly #detach = (): void => {
    const { signal, body } = this.#request;
    signal?.removeEventListener("abort", this.#onAbort);
    if (!(body instanceof Uint8Array)) body?.cancel();
  };

  /** Sends the body, and resolves with the response's head. */
  async response(connection: ByteStream): Promise<IncomingResponse> {
    const stream = this.#stream;
    // A server may end the stream once it has responded; the response stays good then.
    this.#sendBody().catch((error) => stream.error ?? this.#fail(error));
    const { status, fields } = await stream.response.catch((error) => this.#rethrow(error))
      .finally(() => this.#headTimer?.cancel());
    // An abort since the head arrived has dropped the body, which must not pass for an empty one.
    if (this.#reason !== undefined) throw this.#reason;
    if (this.#request.upgrade !== undefined && status < 300) {
      return this.#switched(fields, connection);
    }
    stream.readTimeoutMs = this.#limits.bodyTimeoutMs;
    const isEmpty = stream.isRemoteDone && !stream.hasChunks && stream.trailers.length === 0;
    if (isEmpty) this.cancel();
    return { status, statusText: "", fields, body: isEmpty ? NO_BYTES : this };
  }

  /** RFC 8441 has neither status 101 nor a key: callers get what HTTP/1.1 would have sent. */
  #switched(received: readonly Field[], connection: ByteStream): IncomingResponse {
    this.#detach();
    const fields: Field[] = [...received, ["connection", "upgrade"], [
      "upgrade",
      this.#request.upgrade!,
    ]];
    const key = fieldValue(this.#request.fields, "sec-websocket-key");
    if (key !== undefined) fields.push(["sec-websocket-accept", acceptValue(key)]);
    const upgraded = new Tunnel(this.#stream, connection);
    return { status: 101, statusText: "", fields, body: NO_BYTES, upgraded };
  }

  async #sendBody(): Promise<void> {
    const stream = this.#stream;
    const { body } = this.#request;
    const { headTimeoutMs, writeTimeoutMs } = this.#limits;
    stream.sendTimeoutMs = writeTimeoutMs;
    if (body instanceof Uint8Array) await stream.write(body, true);
    else if (body !== undefined) {
      for (let chunk = await body.read(); chunk !== null; chunk = await body.read()) {
        await stream.write(chunk);
      }
      await stream.end(body.trailers);
    }
    if (stream.hasHead || stream.error !== undefined) return;
    this.#headTimer = systemClock.after(headTimeoutMs, () => {
      this.#fail(this.#error("head_timeout", `no response in ${headTimeoutMs} ms`));
    });
  }

  get trailers(): readonly Field[] {
    return this.#stream.trailers;
  }

  async read(): Promise<Uint8Array | null> {
    // Cancelling drops what was not read, also of a body that had arrived in full.
    if (this.#reason !== undefined) throw this.#reason;
    const chunk = await this.#stream.read().catch((error) => this.#rethrow(error));
    // The rest of the request is of no use now.
    if (chunk === null) this.cancel();
    return chunk;
  }

  cancel(): void {
    this.#stream.cancel();
  }

  #fail(reason: unknown): void {
    this.#reason ??= reason;
    this.cancel();
  }

  #error(code: HttpClientErrorCode, why: string, unprocessed = false): HttpClientError {
    return new HttpClientError(code, `The request to ${this.#name} failed: ${why}`, {
      unprocessed,
    });
  }

  #rethrow(error: unknown): never {
    if (!(error instanceof Http2Error)) throw error;
    const { body } = this.#request;
    const isIntact = body === undefined || body instanceof Uint8Array;
    this.#fail(this.#error(this.#codeOf(error), error.message, error.unprocessed && isIntact));
    throw this.#reason;
  }

  #codeOf({ code, remote }: Http2Error): HttpClientErrorCode {
    // A read that timed out leaves the stream as it is; a write that did cancels it.
    if (this.#stream.error === undefined) return "body_timeout";
    if (remote || code === "connection_lost") return "connection_lost";
    if (code !== "cancel") return "invalid_response";
    return this.#stream.isLocalDone ? "closed" : "write_timeout";
  }
}
