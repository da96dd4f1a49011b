/** A server's end of a stream, in the shape that HTTP/2's fetch exchange drives. */
import type { ExchangeStream } from "../http2/exchange_stream.ts";
import {
  checkOutgoing,
  MalformedMessage,
  readRequest,
  type ReceivedRequest,
} from "../http2/message.ts";
import type { HeaderField } from "../http2/hpack.ts";
import { HttpError } from "../http_error.ts";
import { MessageStream, NO_FIELDS, statedLength } from "./_stream.ts";
import { Http3Error } from "./http3_error.ts";

/** How often a handler that listens for cancellation looks for it. */
const PROBE_MS = 1_000;
const NO_BYTES = new Uint8Array(0);
const OK: readonly HeaderField[] = [[":status", "200"]];

export class ServerStream extends MessageStream implements ExchangeStream {
  request!: ReceivedRequest;
  /** Nothing is read ahead of the handler. */
  readonly hasChunks = false;
  #isAccepted = false;

  protected malformed(reason: string): Error {
    return new HttpError(400, reason);
  }

  /** Reads the request's head. If there is none for a handler, it responds itself and returns false. */
  async accept(): Promise<boolean> {
    try {
      const fields = await this.readHead();
      if (fields === null) {
        this.fail(
          new Http3Error("request_incomplete", "The request has no head", { remote: true }),
        );
      } else if (fields === undefined) {
        this.skipSection();
        this.refuse(431);
      } else {
        const { method, contentLength } = this.request = readRequest(fields);
        this.expectedBytes = contentLength;
        // A handler must know whether there is a body, and these seldom have one.
        if (contentLength <= 0 && (method === "GET" || method === "HEAD")) await this.findData();
        return this.#isAccepted = this.error === undefined && !this.isHeadSent;
      }
    } catch (error) {
      if (!(error instanceof MalformedMessage)) this.failReading(error);
      this.refuse(400);
    }
    return false;
  }

  /** Responds with a status alone, and drops the body. */
  refuse(status: number): void {
    if (this.isHeadSent || this.error !== undefined) return;
    this.discard();
    this.respondChecked(status, NO_FIELDS, true);
  }

  readNow(): null | undefined {
    return this.isRemoteDone ? null : undefined;
  }

  protected override readTimedOut(): void {
    this.stopInput(new HttpError(408, "The request's body took too long"));
  }

  respond(status: number, fields: readonly HeaderField[] = NO_FIELDS, end = false): void {
    checkOutgoing(fields);
    this.respondChecked(status, fields, end);
  }

  respondChecked(status: number, fields: readonly HeaderField[], end: boolean): void {
    if (this.isHeadSent) throw new TypeError("Cannot respond twice on one stream");
    if (this.error !== undefined) return;
    this.sendHead(status === 200 ? OK : [[":status", String(status)]], fields);
    if (status < 200) return;
    this.isHeadSent = true;
    if (end) this.write(NO_BYTES, true).catch(() => {});
    else this.statedBytes = statedLength(fields);
  }

  sendContinue(): void {
    if (this.isHeadSent || this.receivedBytes > 0) return;
    if (this.request.fields.some(([name]) => name === "expect")) this.respond(100);
  }

  cancel(): void {
    this.fail(new Http3Error("internal_error", "The response could not be completed"));
  }

  override tick(nowMs: number): void {
    super.tick(nowMs);
    if (this.error !== undefined || this.isEnding || this.hasQueued) return;
    const quietMs = nowMs - this.lastWriteMs;
    if (!this.#isAccepted) {
      if (quietMs <= this.host.limits.headTimeoutMs) return;
      this.readTimedOut();
      this.refuse(408);
    } else if (this.abortController !== undefined && this.request.method !== "CONNECT") {
      if (quietMs >= PROBE_MS) this.probe();
    }
  }
}
