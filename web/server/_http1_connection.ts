/** One HTTP/1 connection: reads requests in order, has them handled, writes the responses in order. */
import { Buffer } from "node:buffer";
import { type AsyncContext, bindContext } from "../../_internal/async_context.ts";
import { systemClock } from "../../_internal/time.ts";
import type { ByteStream } from "../../_internal/net/byte_stream.ts";
import { RPC_FIELD, UNREAD_NOTICE } from "../../_internal/net/unread_notice.ts";
import type { Handler, ProtocolHandler, ProtocolHost } from "../handler.ts";
import type { Http1Limits } from "./http1_limits.ts";
import { HttpError } from "../http_error.ts";
import { dropBody, listOf } from "../request/headers.ts";
import { borrowFrom } from "./body_source.ts";
import { Exchange, ExchangeInfo, fieldLines, type Wire } from "./_http1_exchange.ts";
import { Framing, makeHead, MAX_LENGTH_BYTES, rememberedHead, statusLine } from "./_http1_head.ts";
import { type ByteBuffer, Input } from "./http1_input.ts";
import { Output, utf8Length } from "./http1_output.ts";
import { HeadParser, isValidHost, type RequestHead } from "./http1_parser.ts";
import { LazyRequest } from "./http1_request.ts";
import { type Outgoing, readResponse, statedLength } from "./http1_response.ts";
import { batchIo } from "./io_batch.ts";
import { isReported } from "../failures/logged_errors.ts";
import { type CoarseClock, TICK_MS } from "./_server_clock.ts";
import { TakenStream } from "./taken_stream.ts";
import { settlesSoon, Turns } from "./turn.ts";
import type { TrustedProxies } from "../request/trusted_proxies.ts";
import { mayHideWholeBody, recoverWholeBody } from "./hidden_body.ts";

/** The server, as a connection sees it. */
export interface ConnectionHost extends Omit<ProtocolHost, "clock"> {
  readonly limits: Http1Limits;
  /** The async context in which each request starts. */
  readonly context: AsyncContext;
  /** Whether the server is shutting down: responses then end their connections. */
  readonly draining: boolean;
  /** The time and the `Date` field of a moment ago: looked up now and then, not for each request. */
  readonly clock: CoarseClock;
  /** Buffers for output that are free. */
  readonly outputs: ByteBuffer[];
  readonly http2: ProtocolHandler | undefined;
  readonly connect: Handler | undefined;
  readonly trustedProxies: TrustedProxies | undefined;
  /** The server as other protocols are to see it. */
  readonly protocolHost: ProtocolHost;
}

type Phase = "idle" | "head" | "handling" | "body" | "writing" | "lingering" | "taken";

/** A static body beyond this size is written by itself rather than copied behind its head. */
const COPY_BODY_BYTES = 8_192;
/** How long what a client still sends is read and dropped after a response that ends the connection. */
const LINGER_MS = 1_000;
const PROXY_FIELDS = ["via", "forwarded", "x-forwarded-for"];
/** The rate of a body is judged after this much waiting. */
const RATE_GRACE_MS = 5_000;
/** When a client that ended its half is asked whether it still reads, in milliseconds after that. */
const PROBES_MS = [400, 650, 1_500, 5_000, 15_000, 45_000];

/** With what an HTTP/2 connection begins, where the client knows that the server speaks it. */
const PREFACE = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");

/** The response is still being made. */
const PENDING = undefined;

export class Http1Connection implements Wire {
  readonly limits: Http1Limits;
  readonly host: ConnectionHost;
  readonly stream: ByteStream;
  readonly secure: boolean;
  readonly input: Input;
  readonly #output: Output;
  readonly #parser: HeadParser;
  readonly #closed = Promise.withResolvers<void>();
  #isClosed = false;
  #phase: Phase = "head";
  #deadlineMs: number;
  #isFresh = true;
  /** The head of the last request, if that was a `POST`. */
  #lastPost: RequestHead | undefined;
  /** Cleared if more input is served before the batch runs. */
  #isAwaitDue = false;
  #exchange: Exchange | undefined;
  #cancelStream: ((reason: unknown) => Promise<void>) | undefined;
  /** A streamed response waits for its next chunk: what it has sent ends with a whole one. */
  #isBetweenChunks = false;
  #halfClosedAtMs = 0;
  #probes = 0;
  #bodyWaitedMs = 0;
  #bodyBytes = 0;
  #turns = new Turns();

  constructor(stream: ByteStream, host: ConnectionHost) {
    this.stream = stream;
    this.host = host;
    this.limits = host.limits;
    this.secure = stream.secure ?? false;
    this.input = new Input(stream, () => this.#onInput());
    this.#output = new Output(stream, {
      outputs: host.outputs,
      writeDeadline: () => this.#deadlineAfter(this.limits.writeTimeoutMs),
      outputFailed: (error) => this.close(error),
    });
    this.#parser = new HeadParser(host.limits);
    this.#deadlineMs = this.#deadlineAfter(this.limits.headTimeoutMs);
  }

  /** Whether nothing is asked and nothing owed. */
  get idle(): boolean {
    return (this.#phase === "idle" || this.#phase === "head") && this.input.isEmpty &&
      this.#output.length === 0;
  }

  /** Serves requests until the connection ends; never rejects. */
  run(): Promise<void> {
    this.#next();
    return this.#closed.promise;
  }

  /** Closes at once; whoever waits for the connection fails. */
  close(cause?: unknown): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    try {
      this.stream.close();
    } catch {
      // Already closed by an error.
    }
    const reason = cause ?? new DOMException("The connection was closed", "AbortError");
    this.input.stop(reason);
    this.#output.stop(reason);
    this.#exchange?.disconnect(reason);
    // Wakes a streamed response whose source is silent.
    this.#cancelStream?.(reason).catch(() => {});
    this.#closed.resolve();
  }

  /** Ends an idle connection, on which a request may be on its way. */
  dismiss(): void {
    if (!this.#isFresh && !carriesCalls(this.#lastPost)) return this.close();
    this.#output.putText(UNREAD_NOTICE);
    this.#finish();
  }

  /** Extends the deadlines by a time for which the program itself was busy. */
  postpone(lateMs: number): void {
    this.#deadlineMs += lateMs;
    this.#output.deadlineMs += lateMs;
  }

  /** Called now and then: ends what has taken too long. */
  expire(nowMs: number): void {
    if (this.#halfClosedAtMs > 0) this.#probe(nowMs);
    if (nowMs >= this.#output.deadlineMs) return this.close();
    if (nowMs < this.#deadlineMs) return;
    this.#deadlineMs = Infinity;
    if (this.#phase === "head" && !this.input.isEmpty) {
      this.#refuse(new HttpError(408, "The request took too long"));
    } else if (this.#phase === "body") {
      this.input.interrupt(new HttpError(408, "The request's body took too long"));
    } else if (this.#phase === "idle" && this.idle) {
      this.dismiss();
    } else {
      this.close();
    }
  }

  // The order of things.

  #deadlineAfter(timeoutMs: number): number {
    // The clock may be a tick behind: never too early.
    return this.host.clock.nowMs + TICK_MS + timeoutMs;
  }

  #enter(phase: Phase, timeoutMs: number): void {
    this.#phase = phase;
    this.#deadlineMs = this.#deadlineAfter(timeoutMs);
  }

  /** Something came, or the end, while nobody waited for a body. */
  #onInput(): void {
    const { input } = this;
    switch (this.#phase) {
      case "idle":
      case "head":
        if (input.error !== undefined) return this.close(input.error);
        return this.#next();
      case "handling":
      case "writing":
        if (input.error !== undefined) return this.close(input.error);
        // A client that ended its half may still read. Whether it does shows when it is written to.
        if (input.ended) this.#halfClosedAtMs = this.host.clock.nowMs;
        // Look on for its leaving.
        else input.read();
    }
  }

  /** Serves the requests that have arrived, until there is something to wait for. */
  #next(): void {
    const { input, host } = this;
    let inARow = 0;
    this.#isAwaitDue = false;
    while (!this.#isClosed) {
      let headEnd: number;
      try {
        if (this.#isFresh && this.#takePreface()) return;
        headEnd = this.#parser.parse(input.buffer, input.start, input.end);
      } catch (error) {
        // Neither protocol's: a client of HTTP/2 would take an answer for a broken frame.
        if (this.#isFresh && host.http2 !== undefined && !this.#beginsLikeHttp1()) {
          return this.close();
        }
        return this.#refuse(error);
      }
      if (headEnd < 0) return this.#awaitInBatch();
      this.#isFresh = false;
      input.start = headEnd;
      const { head } = this.#parser;
      this.#parser.next();
      this.#lastPost = head.method === "POST" ? head : undefined;
      host.requestStarted();
      const keep = host.context.run(() => this.#handle(head));
      if (keep === PENDING || !this.#ended(keep)) return;
      if (++inARow >= this.limits.pipelinedRequests) {
        // Others get their turn.
        this.#output.flush().then(() => this.#turns.take()).then(() => this.#next(), () => {});
        return;
      }
    }
  }

  #awaitInBatch(): void {
    if (this.#output.length === 0) return this.#await();
    this.#isAwaitDue = true;
    batchIo(this.#awaitIfDue);
  }

  readonly #awaitIfDue = (): void => {
    if (!this.#isAwaitDue || this.#isClosed) return;
    this.#isAwaitDue = false;
    this.#await();
  };

  /** Waits for a request, or for more of it. */
  #await(): void {
    const { input } = this;
    this.#output.send();
    if (input.ended) return this.#finish();
    if (input.isEmpty) {
      if (this.host.draining) return carriesCalls(this.#lastPost) ? this.dismiss() : this.#finish();
      if (this.#phase === "idle") input.resize(undefined);
    } else if (this.#phase !== "head") {
      this.#enter("head", this.limits.headTimeoutMs);
    }
    input.makeRoom();
    input.read();
  }

  /** After a response: whether another request may follow. */
  #ended(keep: boolean): boolean {
    this.host.requestEnded();
    this.#exchange = undefined;
    this.#output.unmark();
    if (this.#isClosed) return false;
    if (!keep) {
      this.#finish();
      return false;
    }
    if (this.input.isEmpty) this.#enter("idle", this.limits.idleTimeoutMs);
    else this.#enter("head", this.limits.headTimeoutMs);
    return true;
  }

  /** Goes on after a response that had to be waited for. */
  #resume(keep: boolean | Promise<boolean>): void {
    if (typeof keep === "boolean") {
      if (this.#ended(keep)) this.#next();
    } else {
      keep.then((kept) => this.#resume(kept), (error) => {
        this.close(error);
        this.#ended(false);
      });
    }
  }

  // Other protocols.

  /** Hands on a connection that begins as HTTP/2 does; true where that is so, or may still be. */
  #takePreface(): boolean {
    const { input, host } = this;
    if (host.http2 === undefined || input.buffer[input.start] !== PREFACE[0]) return false;
    const length = Math.min(input.end - input.start, PREFACE.length);
    if (length === 0) return false;
    if (input.buffer.compare(PREFACE, 0, length, input.start, input.start + length) !== 0) {
      return false;
    }
    if (length < PREFACE.length) {
      this.#await();
      return true;
    }
    this.#phase = "taken";
    this.#deadlineMs = Infinity;
    const close = (): void => this.close();
    host.http2(this.#handOver(), host.protocolHost).then(close, close);
    return true;
  }

  #beginsLikeHttp1(): boolean {
    const { buffer, start, end } = this.input;
    const text = buffer.latin1Slice(start, Math.min(end, start + 8_192));
    // The version is out of sight behind a target that is too long, or has a space in it.
    return /^[\r\n]*[^ ]+ (?:\/|https?:\/\/|[^ ]+ HTTP\/)/.test(text);
  }

  /** Answers a request that asks for HTTP/2 over it; false where it does not. */
  #takeH2c(head: RequestHead): boolean {
    const { host } = this;
    if (host.http2 === undefined || this.secure || head.chunked || head.contentLength > 0) {
      return false;
    }
    const fields = Array.from(
      { length: head.fieldCount },
      (_, field) => [head.name(field), head.value(field)] as const,
    );
    const values = (wanted: string) =>
      fields.filter(([name]) => name.toLowerCase() === wanted).map(([, value]) => value);
    const settings = values("http2-settings");
    if (settings.length !== 1 || !listOf(values("upgrade").join()).includes("h2c")) return false;
    const { method, target } = head;
    const first = { settings: settings[0]!, method, target, host: head.host ?? "", fields };
    this.#phase = "taken";
    this.#deadlineMs = Infinity;
    const close = (): void => this.close();
    this.#output.putText(
      `${statusLine(101, "Switching Protocols")}Connection: Upgrade\r\nUpgrade: h2c\r\n\r\n`,
    );
    this.#output.flush().then(() => host.http2!(this.#handOver(), host.protocolHost, first)).then(
      close,
      close,
    );
    return true;
  }

  #handOver(): TakenStream {
    const { input } = this;
    const take = (buffer: Uint8Array): number | null | Promise<number | null> | undefined => {
      if (!input.isEmpty) {
        const count = Math.min(buffer.length, input.end - input.start);
        buffer.set(input.buffer.subarray(input.start, input.start + count));
        input.start += count;
        return count;
      }
      // A read that was under way brings the next bytes.
      if (input.isReading) return input.fill().then((filled) => filled ? take(buffer)! : null);
      // The new owner reads into a buffer of its own.
      input.resize(0);
      return input.ended ? null : undefined;
    };
    return new TakenStream(this.stream, { take }, () => this.close());
  }

  async #upgrade(exchange: Exchange): Promise<boolean> {
    const { headers, take } = exchange.upgraded!;
    const isTunnel = exchange.head.method === "CONNECT";
    let text = isTunnel
      ? statusLine(200, "Connection Established")
      : statusLine(101, "Switching Protocols");
    if (!isTunnel && !headers.has("connection")) text += "Connection: Upgrade\r\n";
    try {
      text += fieldLines(headers);
      if (!await exchange.drain()) throw new TypeError("The request's body was not read");
      exchange.answered = true;
      await this.#output.writeText(`${text}\r\n`);
      await this.#output.flush();
      this.#phase = "taken";
      this.#deadlineMs = Infinity;
      await take(this.#handOver());
      exchange.complete();
    } catch (error) {
      exchange.complete(error);
    }
    this.close();
    return false;
  }

  // Handling.

  #handle(head: RequestHead): boolean | undefined {
    const refusal = this.#check(head);
    if (refusal !== undefined) {
      this.host.requestEnded();
      this.#refuse(refusal);
      return PENDING;
    }
    if (head.upgrade && this.#takeH2c(head)) {
      this.host.requestEnded();
      return PENDING;
    }
    const exchange = new Exchange(this, head);
    this.#exchange = exchange;
    this.#phase = "handling";
    this.#deadlineMs = Infinity;
    this.#bodyWaitedMs = 0;
    this.#bodyBytes = 0;
    this.#probes = 0;
    const request = new LazyRequest(exchange) as unknown as Request;
    const handler = head.method === "CONNECT" ? this.host.connect! : this.host.handler;
    let keep: boolean | Promise<boolean>;
    try {
      const response = handler(request, new ExchangeInfo(exchange));
      if (!(response instanceof Response)) {
        this.#awaitResponse(exchange, request, response);
        return PENDING;
      }
      keep = this.#answer(exchange, request, response);
    } catch (error) {
      keep = this.#handleError(error, exchange, request);
    }
    if (typeof keep === "boolean") return keep;
    this.#resume(keep);
    return PENDING;
  }

  /** Finds the reason, if any, why a well-formed request cannot be served. */
  #check(head: RequestHead): HttpError | undefined {
    const { method, target, host } = head;
    if (host === undefined ? head.minorVersion === 1 : !isValidHost(host)) {
      return new HttpError(400, host === undefined ? "No Host" : "Invalid Host");
    }
    if (method === "CONNECT") {
      if (this.host.connect === undefined) return new HttpError(501, "CONNECT is not supported");
      // A path is what Go's net/rpc asks for.
      return target[0] === "/" || (/:\d{1,5}$/.test(target) && isValidHost(target))
        ? undefined
        : new HttpError(400, "Invalid request target: CONNECT needs a host and a port");
    }
    if (method === "TRACE" || method === "TRACK") {
      return new HttpError(501, `Method ${method} is not supported`);
    }
    if (target[0] !== "/" && !(target === "*" && method === "OPTIONS")) {
      if (!/^https?:\/\//i.test(target) || !URL.canParse(target)) {
        return new HttpError(400, "Invalid request target");
      }
    }
    if (head.contentLength > this.limits.bodyBytes) {
      return new HttpError(413, "Request body too large");
    }
    return undefined;
  }

  watch(): void {
    const { input } = this;
    if (this.#isClosed) return;
    if (input.isEmpty) input.makeRoom();
    if (input.ended) this.#halfClosedAtMs ||= this.host.clock.nowMs;
    else input.read();
  }

  #awaitResponse(exchange: Exchange, request: Request, response: Promise<Response>): void {
    // JavaScript callers return what they like.
    const promise = Promise.resolve(response);
    // Earlier responses must not wait for this one.
    if (this.#output.length > 0) this.#sendUnlessSoon(promise);
    this.watch();
    // Not awaited: each promise between handler and response costs.
    promise.then(
      (response) => this.#resume(this.#answer(exchange, request, response)),
      (error) => this.#resume(this.#handleError(error, exchange, request)),
    );
  }

  async #sendUnlessSoon(promise: Promise<unknown>): Promise<void> {
    if (!await settlesSoon(promise)) this.#output.send();
  }

  async #handleError(error: unknown, exchange: Exchange, request: Request): Promise<boolean> {
    if (error === exchange.bodyError && error instanceof HttpError) {
      exchange.answered = true;
      exchange.complete(error);
      await this.#writeRefusal(error);
      return false;
    }
    exchange.failed = true;
    let response: Response | undefined;
    try {
      response = await this.host.onError(error, request);
    } catch {
      // The response below has to do.
    }
    if (response === undefined || whyUnusable(response) !== undefined) {
      response = new Response("Internal Server Error", { status: 500 });
    }
    return await this.#answer(exchange, request, response);
  }

  #answer(exchange: Exchange, request: Request, response: Response): boolean | Promise<boolean> {
    if (exchange.upgraded !== undefined && exchange.upgraded.response === response) {
      return this.#upgrade(exchange);
    }
    this.#output.mark();
    try {
      const unusable = whyUnusable(response);
      if (unusable !== undefined) throw new TypeError(unusable);
      const outgoing = readResponse(response);
      exchange.answered = true;
      if (!mayHideWholeBody(outgoing.body)) return this.#send(exchange, request, outgoing);

      return recoverWholeBody(outgoing.body)
        .then((body) => this.#send(exchange, request, { ...outgoing, body }))
        .catch((error) => this.#breakOff(error, exchange, request));
    } catch (error) {
      return this.#breakOff(error, exchange, request);
    }
  }

  #send(exchange: Exchange, request: Request, outgoing: Outgoing): boolean | Promise<boolean> {
    const { body } = outgoing;
    const keep = body instanceof ReadableStream
      ? undefined
      : this.#answerWhole(exchange, outgoing, body);
    return keep ?? this.#answerLong(exchange, request, outgoing);
  }

  /** A response that fits the output; undefined where it does not, or more has to be done. */
  #answerWhole(
    exchange: Exchange,
    outgoing: Outgoing,
    body: string | Uint8Array | null,
  ): boolean | undefined {
    if (!exchange.bodyDone) exchange.drainBuffered();
    if (exchange.makeTrailers !== undefined || !exchange.bodyDone) return undefined;
    const length = body === null ? 0 : typeof body === "string" ? utf8Length(body) : body.length;
    if (length > COPY_BODY_BYTES) return undefined;
    const output = this.#output;
    const { dateLine } = this.host.clock;
    if (outgoing.memo !== undefined && this.#keeps(exchange) && exchange.head.method !== "HEAD") {
      const head = rememberedHead(outgoing.memo, outgoing.status, dateLine);
      if (head !== undefined && head.length + MAX_LENGTH_BYTES + length <= output.room) {
        output.putBytes(head);
        output.putText(`${length}\r\n\r\n`);
        output.putBody(body ?? "", length);
        exchange.complete();
        return true;
      }
    }
    const head = makeHead(exchange.head, outgoing, length, this.#keeps(exchange), dateLine);
    if (head.text.length + length > output.room) return undefined;
    output.putText(head.text);
    if (length > 0 && head.framing !== Framing.None) output.putBody(body!, length);
    exchange.complete();
    return head.keep;
  }

  /** Whether the connection may go on after the response, as far as the request says. */
  #keeps(exchange: Exchange): boolean {
    return exchange.head.keepAlive && !this.host.draining && exchange.bodyError === undefined &&
      !exchange.awaitsContinue;
  }

  async #answerLong(
    exchange: Exchange,
    request: Request,
    outgoing: Outgoing,
  ): Promise<boolean> {
    const { body } = outgoing;
    const output = this.#output;
    try {
      // A response that is made from the request's body: no interim one may follow its head.
      if (exchange.body.isWanted) await exchange.sendContinue();
      const bytes = typeof body === "string" ? Buffer.from(body) : body;
      const length = bytes instanceof ReadableStream ? -1 : bytes?.length ?? 0;
      // A reader that has given up looks like one that pauses, so the next request goes elsewhere.
      // After any other status, a client that is told to close might not finish its upload.
      const isInTheWay = outgoing.status >= 400 && exchange.mayWaitForReader;
      const { text, keep, framing } = makeHead(
        exchange.head,
        outgoing,
        exchange.makeTrailers !== undefined ? -1 : length,
        this.#keeps(exchange) && !isInTheWay,
        this.host.clock.dateLine,
      );
      if (text.length > output.room) await output.flush();
      output.mark();
      await output.writeText(text);
      if (framing === Framing.None) {
        if (bytes instanceof ReadableStream) dropBody(bytes);
      } else if (bytes instanceof ReadableStream) {
        await this.#stream(exchange, bytes, framing, statedLength(outgoing));
      } else {
        output.unmark();
        if (framing === Framing.Chunked && length > 0) await this.#writeChunk(bytes!);
        else if (length > 0) await output.writeBytes(bytes!);
        if (framing === Framing.Chunked) await this.#writeLastChunk(exchange);
      }
      // A streamed response has lifted the deadline of a read that still waits.
      if (this.input.isAwaited) this.#enter("body", this.limits.bodyTimeoutMs);
      else this.#enter("handling", Infinity);
      if (!keep) {
        await output.flush();
        await exchange.finishReading();
        exchange.complete();
        return false;
      }
      if (!exchange.bodyDone) output.send();
      const drained = await exchange.drain();
      exchange.complete();
      return drained;
    } catch (error) {
      return await this.#breakOff(error, exchange, request);
    }
  }

  /** A response that cannot be finished must not look finished; what came before is sent. */
  #breakOff(error: unknown, exchange: Exchange, request: Request): false | Promise<boolean> {
    const clientLeft = this.#isClosed;
    // Nothing has been sent of it: another response can be.
    if (!clientLeft && this.#output.rewind() && !exchange.failed) {
      return this.#handleError(error, exchange, request);
    }
    exchange.complete(error);
    const close = (): false => {
      this.close();
      return false;
    };
    // The handler's fault is reported; a client that left is nobody's.
    if (!clientLeft && !isReported(error)) {
      Promise.try(() => this.host.onError(error, request)).catch(() => {});
    }
    return this.#isClosed ? false : this.#output.flush().then(close, close);
  }

  async #stream(
    exchange: Exchange,
    body: ReadableStream<Uint8Array>,
    framing: Framing,
    length: number,
  ): Promise<void> {
    const output = this.#output;
    const reader = body.getReader();
    this.#cancelStream = bindContext((reason) => reader.cancel(reason));
    const borrow = borrowFrom(body);
    let sent = 0;
    try {
      if (this.#isClosed) throw this.input.error;
      this.#phase = "writing";
      this.#deadlineMs = Infinity;
      if (this.input.isEmpty) this.input.makeRoom();
      if (this.input.ended) this.#halfClosedAtMs ||= this.host.clock.nowMs;
      else this.input.read();
      while (true) {
        const reading = borrow?.() ?? reader.read();
        // Chunks that are already available go out together with the head.
        if (!await settlesSoon(reading)) output.send();
        this.#isBetweenChunks = framing === Framing.Chunked;
        const { done, value } = await reading;
        this.#isBetweenChunks = false;
        if (this.#isClosed) throw this.input.error ?? new TypeError("The connection was closed");
        if (done) break;
        if (!(value instanceof Uint8Array)) {
          throw new TypeError("A response's body must be a stream of Uint8Array");
        }
        if (value.length === 0) continue;
        sent += value.length;
        if (framing === Framing.Length && sent > length) {
          throw new TypeError(`A response's body is longer than its Content-Length of ${length}`);
        }
        output.unmark();
        const turn = this.#turns.take();
        if (turn !== undefined) await turn;
        if (framing !== Framing.Chunked) await output.writeBytes(value);
        else if (!this.#putChunk(value)) await this.#writeChunk(value);
      }
      if (framing === Framing.Length && sent < length) {
        throw new TypeError(`A response's body is shorter than its Content-Length of ${length}`);
      }
      if (framing === Framing.Chunked) await this.#writeLastChunk(exchange);
    } catch (error) {
      reader.cancel(error).catch(() => {});
      throw error;
    } finally {
      this.#isBetweenChunks = false;
      this.#cancelStream = undefined;
    }
  }

  /** Puts a chunk without waiting, if it fits. */
  #putChunk(bytes: Uint8Array): boolean {
    const output = this.#output;
    const sizeLine = `${bytes.length.toString(16)}\r\n`;
    if (sizeLine.length + bytes.length + "\r\n".length > output.room) return false;
    output.putText(sizeLine);
    output.putBytes(bytes);
    output.putText("\r\n");
    return true;
  }

  async #writeChunk(bytes: Uint8Array): Promise<void> {
    await this.#output.writeText(`${bytes.length.toString(16)}\r\n`);
    await this.#output.writeBytes(bytes);
    await this.#output.writeText("\r\n");
  }

  async #writeLastChunk(exchange: Exchange): Promise<void> {
    let text = "0\r\n";
    if (exchange.makeTrailers !== undefined) {
      text += fieldLines(new Headers(await exchange.makeTrailers()));
    }
    await this.#output.writeText(`${text}\r\n`);
  }

  /** Sends an interim response: before what is put out later, also where nobody waits for it. */
  async writeInterim(text: string): Promise<void> {
    if (text.length <= this.#output.room) this.#output.putText(text);
    else await this.#output.writeText(text);
    await this.#output.flush();
  }

  /**
   * Writes something that means nothing to a client that ended its half. One that is gone answers
   * with a reset, and the next write fails: there is no other way to know.
   */
  #probe(nowMs: number): void {
    const delayMs = PROBES_MS[this.#probes];
    if (delayMs === undefined || nowMs - this.#halfClosedAtMs < delayMs) return;
    const exchange = this.#exchange;
    if (exchange === undefined || exchange.head.minorVersion === 0) return;
    if (this.#output.room < 64) return;
    if (this.#phase === "handling" && !exchange.answered) {
      this.#output.putText("HTTP/1.1 102 Processing\r\n\r\n");
    } else if (this.#isBetweenChunks) {
      // The first digit of the next chunk's size.
      this.#output.putText("0");
    } else {
      return;
    }
    this.#probes++;
    this.#output.send();
  }

  // The request's body.

  async fillBody(): Promise<boolean> {
    const { bodyTimeoutMs, bodyBytesPerSecond, readAheadBytes } = this.limits;
    const { input } = this;
    const before = input.bytesRead;
    const turn = this.#turns.take();
    if (turn !== undefined) {
      await turn;
      // The read that watches for the client's leaving may have brought the rest of the body.
      this.#bodyBytes += input.bytesRead - before;
      if (input.bytesRead > before) return true;
    }
    const phase = this.#phase;
    const deadlineMs = this.#deadlineMs;
    const startMs = systemClock.monotonic();
    if (input.isEmpty && input.buffer.length < readAheadBytes) input.resize(readAheadBytes);
    this.#enter("body", bodyTimeoutMs);
    try {
      const filled = await input.fill();
      this.#bodyWaitedMs += systemClock.monotonic() - startMs;
      this.#bodyBytes += input.bytesRead - before;
      if (
        this.#bodyWaitedMs > RATE_GRACE_MS &&
        this.#bodyBytes * 1_000 < this.#bodyWaitedMs * bodyBytesPerSecond
      ) {
        throw new HttpError(408, "The request's body came too slowly");
      }
      return filled;
    } finally {
      if (this.#phase === "body") {
        this.#phase = phase;
        this.#deadlineMs = deadlineMs;
      }
    }
  }

  // Ending.

  /** Answers what cannot be served, and ends the connection so that the response is not lost. */
  #refuse(error: unknown): void {
    // From here on nothing is taken for a request.
    this.#phase = "lingering";
    this.#writeRefusal(error).then(() => this.#finish(), (cause) => this.close(cause));
  }

  async #writeRefusal(error: unknown): Promise<void> {
    const { status, message } = error instanceof HttpError ? error : new HttpError(400);
    const body = `${message}\n`;
    await this.#output.writeText(
      `${statusLine(status, "")}Content-Type: text/plain; charset=utf-8\r\n` +
        this.host.clock.dateLine +
        `Content-Length: ${body.length}\r\nConnection: close\r\n\r\n${body}`,
    );
  }

  /** Sends what is owed, then ends the connection. */
  #finish(): void {
    this.#phase = "lingering";
    this.#linger().then(() => this.close(), (error) => this.close(error));
  }

  /** A close while input is unread would send a reset, and could take the response with it. */
  async #linger(): Promise<void> {
    const { input } = this;
    this.#deadlineMs = Infinity;
    await this.#output.flush();
    if (this.#isClosed) return;
    this.#enter("lingering", LINGER_MS);
    await this.stream.closeWrite();
    let left = this.limits.drainBytes;
    while (left > 0) {
      input.start = input.end;
      const before = input.bytesRead;
      if (!await input.fill()) return;
      left -= input.bytesRead - before;
    }
  }
}

/** Whether a client of RPC has sent a request. A proxy would pass the notice on in place of a retry. */
function carriesCalls(head: RequestHead | undefined): boolean {
  const names = Array.from(
    { length: head?.fieldCount ?? 0 },
    (_, at) => head!.name(at).toLowerCase(),
  );
  return names.includes(RPC_FIELD) && !names.some((name) => PROXY_FIELDS.includes(name));
}

/** Why a handler's response cannot be sent: that it is none, or an interim one. */
function whyUnusable(response: unknown): string | undefined {
  if (!(response instanceof Response)) return "A handler must return a Response";
  return response.status < 200
    ? `Cannot send a response with status ${response.status}: use info.upgrade() or earlyHints()`
    : undefined;
}
