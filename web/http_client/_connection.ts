/** One HTTP/1.1 connection of a client: a request at a time, sent while its response is read. */
import { messageOf } from "../../_internal/message_of.ts";
import { type ByteStream, closeStream } from "../../_internal/net/byte_stream.ts";
import { type ByteBuffer, Input } from "../server/http1_input.ts";
import { Output } from "../server/http1_output.ts";
import { type BodyWire, ResponseBody, takeBytes } from "./_body.ts";
import { HttpClientError, type HttpClientErrorCode } from "./error.ts";
import { LenientResponseParser, type ResponseHead, ResponseParser } from "./_head.ts";
import type { HttpClientLimits } from "./types.ts";
import { type IncomingResponse, NO_BYTES, type OutgoingRequest } from "./message.ts";
import { writeRequest } from "./_request.ts";
import { TakenStream } from "../server/taken_stream.ts";
import { Turns } from "../server/turn.ts";

/** The pool as a connection sees it. */
export interface ConnectionOwner {
  readonly name: string;
  readonly limits: HttpClientLimits;
  /** Whether malformed heads are repaired rather than refused. */
  readonly isLenient: boolean;
  /** A coarse clock; a deadline has passed when this is beyond it. */
  readonly nowMs: number;
  /** The connection can take another request. */
  release(connection: ClientConnection): void;
  /** The connection is closed, or has left HTTP. */
  remove(connection: ClientConnection): void;
}

const BODY_BUFFER_BYTES = 65_536;
/** Made once: servers without keep-alive end every response so. */
const ENDED = /* @__PURE__ */ new HttpClientError("closed", "The response has ended");
const outputs: ByteBuffer[] = [];

export class ClientConnection implements BodyWire {
  readonly input: Input;
  readonly #stream: ByteStream & Partial<Pick<Deno.Conn, "ref" | "unref">>;
  readonly #owner: ConnectionOwner;
  readonly #output: Output;
  readonly #parser: ResponseParser | LenientResponseParser;
  readonly #turns = new Turns();
  #request: OutgoingRequest | undefined;
  #head: PromiseWithResolvers<IncomingResponse> | undefined;
  /** The signal that is listened to. */
  #signal: OutgoingRequest["signal"];
  #deadlineMs = Infinity;
  #keepAliveMs = 0;
  #bytesBefore = 0;
  #isSending = false;
  #isUnreferenced = false;
  #closed: { reason: unknown } | undefined;

  constructor(stream: ByteStream, owner: ConnectionOwner) {
    this.#stream = stream;
    this.#owner = owner;
    this.#parser = new (owner.isLenient ? LenientResponseParser : ResponseParser)(owner.limits);
    this.input = new Input(stream, () => this.#onInput());
    this.#output = new Output(stream, {
      outputs,
      writeDeadline: () => owner.nowMs + owner.limits.writeTimeoutMs,
      // A server that refuses a body may close before taking it: its response is still to be read.
      outputFailed: () => {},
    });
  }

  /** Whether a connection that had served before ended without a byte for the last request. */
  get wasStale(): boolean {
    const reason = this.#closed?.reason;
    return reason instanceof HttpClientError && reason.code === "connection_lost" &&
      this.#bytesBefore > 0 && this.#bytesBefore === this.input.bytesRead;
  }

  send(request: OutgoingRequest): Promise<IncomingResponse> {
    if (this.#isUnreferenced) this.#stream.ref?.();
    this.#isUnreferenced = false;
    this.#request = request;
    this.#bytesBefore = this.input.bytesRead;
    const { promise } = this.#head = Promise.withResolvers();
    this.#signal = request.signal;
    this.#signal?.addEventListener("abort", this.#onAbort);
    const sending = writeRequest(this.#output, request);
    this.#isSending = true;
    this.#deadlineMs = Infinity;
    if (sending === undefined) this.#onSent();
    else {
      sending.then(() => this.#onSent(), (error) => {
        if (error === this.#output.error) this.#onSent();
        else this.close(error);
      });
    }
    this.input.read();
    return promise;
  }

  readonly #onAbort = (): void => this.close(this.#signal!.reason);

  #onSent(): void {
    this.#isSending = false;
    if (this.#head === undefined) return;
    this.#deadlineMs = this.#owner.nowMs + this.#owner.limits.headTimeoutMs;
  }

  /** Ends what has taken too long. */
  tick(): void {
    const { nowMs, limits } = this.#owner;
    if (nowMs > this.#output.deadlineMs) {
      this.fail("write_timeout", `the server took nothing for ${limits.writeTimeoutMs} ms`);
    } else if (nowMs > this.#deadlineMs) {
      if (this.#head) this.fail("head_timeout", `no response in ${limits.headTimeoutMs} ms`);
      else this.fail("body_timeout", `the body stalled for ${limits.bodyTimeoutMs} ms`);
    } else if (this.#request === undefined) {
      // An idle connection must not keep a program from ending.
      this.#stream.unref?.();
      this.#isUnreferenced = true;
    }
  }

  #onInput(): void {
    const { input } = this;
    // Bytes that nobody asked for must never pass for the next response.
    if (this.#head === undefined) return void this.fail("connection_lost", input.error);
    try {
      if (this.#readHeads()) return;
    } catch (error) {
      return void this.fail("invalid_response", error);
    }
    if (input.ended) {
      this.fail("connection_lost", input.error ?? "the connection ended before the response");
    } else {
      input.makeRoom();
      input.read();
    }
  }

  /** Whether the final head has arrived. */
  #readHeads(): boolean {
    const { input } = this;
    const request = this.#request!;
    const { resolve } = this.#head!;
    while (true) {
      const head = this.#parser.parse(input.buffer, input.start, input.end);
      if (head === undefined) return false;
      input.start += head.sizeBytes;
      const { status, statusText, fields } = head;
      if (status < 200 && status !== 101) {
        request.onInterim?.(status, fields);
        continue;
      }
      if (status === 101 && request.upgrade === undefined) throw new Error("Unasked upgrade");
      this.#head = undefined;
      this.#deadlineMs = Infinity;
      this.#keepAliveMs = head.keepAliveMs;
      resolve(
        status === 101
          ? { status, statusText, fields, body: NO_BYTES, upgraded: this.#handOver() }
          : { status, statusText, fields, body: this.#bodyOf(head, request.method) },
      );
      return true;
    }
  }

  #bodyOf(head: ResponseHead, method: string): IncomingResponse["body"] {
    const { input } = this;
    const { status, contentLength } = head;
    // The body that a 204 announces may follow all the same.
    if (status === 204 && (contentLength > 0 || head.chunked)) this.#keepAliveMs = 0;
    const length = method === "HEAD" || status === 204 || status === 304 ? 0 : contentLength;
    if (length < 0 || length > input.end - input.start) return new ResponseBody(this, head);
    const bytes = takeBytes(input, length);
    this.finish();
    return bytes;
  }

  #handOver(): TakenStream {
    const { input } = this;
    this.#endRequest();
    this.#owner.remove(this);
    const take = (buffer: Uint8Array): number | undefined => {
      if (input.isEmpty) return undefined;
      const bytes = takeBytes(input, Math.min(buffer.length, input.end - input.start));
      buffer.set(bytes);
      return bytes.length;
    };
    return new TakenStream(this.#stream, { take }, () => closeStream(this.#stream));
  }

  async fillBody(): Promise<boolean> {
    const { input } = this;
    await this.#turns.take();
    if (input.end === input.buffer.length) input.resize(BODY_BUFFER_BYTES);
    this.#deadlineMs = this.#owner.nowMs + this.#owner.limits.bodyTimeoutMs;
    try {
      return await input.fill();
    } catch (error) {
      throw this.fail("connection_lost", error);
    } finally {
      this.#deadlineMs = Infinity;
    }
  }

  finish(): void {
    const { input } = this;
    const isClean = input.isEmpty && !input.ended && !this.#isSending && !this.#output.error;
    if (!isClean || this.#keepAliveMs === 0) return this.close(ENDED);
    this.#endRequest();
    const { nowMs, limits } = this.#owner;
    this.#deadlineMs = nowMs + Math.min(this.#keepAliveMs, limits.idleTimeoutMs);
    // This read notices a server that closes, or else brings the next response.
    input.makeRoom();
    input.read();
    this.#owner.release(this);
  }

  #endRequest(): void {
    this.#signal?.removeEventListener("abort", this.#onAbort);
    this.#request = this.#signal = this.#head = undefined;
  }

  fail(code: HttpClientErrorCode, why: unknown): unknown {
    if (this.#closed === undefined) {
      const message = `The request to ${this.#owner.name} failed: ${messageOf(why)}`;
      this.close(new HttpClientError(code, message, why instanceof Error ? { cause: why } : {}));
    }
    return this.#closed!.reason;
  }

  /** Closes at once; whoever waits for the connection fails with the reason. */
  close(reason: unknown): void {
    if (this.#closed !== undefined) return;
    this.#closed = { reason };
    closeStream(this.#stream);
    this.input.start = this.input.end;
    this.input.stop(reason);
    this.#output.stop(reason);
    const body = this.#request?.body;
    if (!(body instanceof Uint8Array)) body?.cancel();
    this.#head?.reject(reason);
    this.#endRequest();
    this.#owner.remove(this);
  }
}
