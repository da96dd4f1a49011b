/** The server's side of calls that each come as one request. */
import type { Timer } from "../../_internal/time.ts";
import { isStream } from "../connection/call_frame.ts";
import {
  CallRunner,
  checkMetadata,
  discard,
  methodNamed,
  noSuchMethod,
  ServerCall,
  type ServerHost,
  unreadable,
} from "../calls/call_runner.ts";
import { describeError, type ErrorData } from "../calls/errors.ts";
import { exposeCodecError } from "../calls/expose.ts";
import { encodeWith } from "../codecs/value_writer.ts";
import type { RpcCodec } from "../codec.ts";
import { decodeMessagePack, encodeMessagePack, writeMessagePack } from "../message_pack.ts";
import { RpcError, type RpcErrorCode } from "../rpc_error.ts";
import { RpcTarget } from "../rpc_target.ts";
import { putFiles } from "./_files.ts";
import {
  type CallHead,
  decode,
  encode,
  LENGTH_BYTES,
  METHOD_PARAMETER,
  methodIn,
  readWithin,
  Reply,
} from "./message.ts";

/** The status of a call that never reached its method, by the error's code. Clients don't need it, but logs and proxies do. */
const REFUSAL_STATUSES: ReadonlyMap<unknown, number> = new Map([
  ["unauthenticated", 401],
  ["not_found", 404],
  ["too_large", 413],
  ["overloaded", 503],
  ["unavailable", 503],
  ["timeout", 503],
]);

/** A method that takes longer may look at its signal for the first time after its client has left. */
const WATCH_CLIENT_AFTER_MS = 20;

/** The parts of a request that hold its call. */
export type CallSource = Pick<Request, "url" | "headers" | "signal" | "arrayBuffer">;

/** The details that come with a request. */
export interface CallInfo {
  readonly remoteAddr?: Deno.Addr | undefined;
  /** The call to run, if the request is a batch. */
  readonly "~call"?: CallSource;
}

function reply(kind: string, status: number, body: Uint8Array<ArrayBuffer> | null): Response {
  return new Response(body, { status, headers: { "content-type": kind } });
}

function failure(error: ErrorData, started: boolean): Response {
  const status = started ? 500 : REFUSAL_STATUSES.get(error.code) ?? 400;
  return reply(Reply.ERROR, status, encodeWith(writeMessagePack, error));
}

/** The response for a call that has not started. */
export function refusal(error: RpcError): Response {
  return failure(describeError(error), false);
}

function refuse(code: RpcErrorCode, message: string): Response {
  return refusal(new RpcError(code, message, { notStarted: true }));
}

/** A call that follows its request's signal, but only once that matters: `Deno.serve` warns whoever reads it. */
class RequestCall extends ServerCall {
  /** Runs when the signal is first asked for. */
  follow: (() => void) | undefined;

  override get signal(): AbortSignal {
    const signal = super.signal;
    const follow = this.follow;
    this.follow = undefined;
    if (!this.ended) follow?.();
    return signal;
  }
}

/** One request, from its first byte to its response. */
class ServedRequest extends CallRunner {
  readonly #response = Promise.withResolvers<Response>();
  /** Resolves with the response; it never rejects. */
  readonly response: Promise<Response> = this.#response.promise;
  readonly #request: Request;
  readonly #source: CallSource;
  #codec: RpcCodec | undefined;
  #watch: Timer | undefined;
  protected isClosed = false;
  protected lastReadMs = 0;

  constructor(host: ServerHost, request: Request, info: CallInfo | undefined) {
    super(host, info?.remoteAddr);
    this.#request = request;
    this.#source = info?.["~call"] ?? request;
  }

  /** Reads the call and starts it. */
  async run(): Promise<void> {
    try {
      const { messageBytes } = this.host.limits;
      const body = await readWithin(this.#source as Request, messageBytes);
      if (body === undefined) {
        const message = `The call is larger than the ${messageBytes} bytes that the server takes`;
        return this.#respond(refuse("too_large", message));
      }
      if (!this.isClosed) this.#begin(body);
    } catch (error) {
      this.#respond(refusal(unreadable(error)));
    }
  }

  /** Ends the request at once, whether or not its method has begun. */
  end(code: "canceled" | "unavailable", message: string): void {
    const [call] = this.calls.values();
    const error = new RpcError(code, message, { notStarted: !call?.started });
    if (call === undefined) this.#respond(refusal(error));
    else this.interrupt(call, error);
  }

  #begin(body: Uint8Array<ArrayBuffer>): void {
    const headEnd = LENGTH_BYTES + new DataView(body.buffer).getUint32(0);
    const head = decodeMessagePack(body.subarray(LENGTH_BYTES, headEnd)) as CallHead;
    const { codecs } = this.host;
    this.#codec = codecs.find(({ name }) => name === head.codec);
    if (this.#codec === undefined) {
      this.#respond(reply(Reply.CODECS, 415, encodeMessagePack(codecs.map(({ name }) => name))));
      return;
    }

    const name = methodIn(this.#source.url);
    if (name === null) throw new TypeError(`its URL has lost the parameter "${METHOD_PARAMETER}"`);
    const known = methodNamed(this.host, name);
    if (known.bound === undefined) throw noSuchMethod(known);

    const argumentsEnd = headEnd + head.argumentsBytes;
    const args = decode(this.#codec, body.subarray(headEnd, argumentsEnd), known.request);
    if (!Array.isArray(args)) throw new TypeError("the arguments are not a list");
    putFiles(args, head.files, body.subarray(argumentsEnd));
    const omitted = new Set(head.omitted);

    const call = new RequestCall(this, 0, known, this.#request);
    call.args = args.map((value, index) => omitted.has(index) ? undefined : value);
    if (head.metadata !== undefined) call.metadata = checkMetadata(head.metadata);
    call.follow = () => {
      const { signal } = this.#source;
      const giveUp = () => this.end("canceled", "The client gave up");
      if (signal.aborted) giveUp();
      else signal.addEventListener("abort", giveUp, { once: true });
    };
    this.lastReadMs = this.clock.monotonic();
    this.setDeadline(call, Number(head.timeoutMs) >= 0 ? Number(head.timeoutMs) : Infinity);
    this.register(call);
    this.start(call, known.bound);
    if (this.isClosed) return;

    // `Deno.serve` notices that a client has left only once the signal has been read.
    this.#watch = this.clock.after(WATCH_CLIENT_AFTER_MS, () => void this.#source.signal);
  }

  protected finish(call: ServerCall, value: unknown): void {
    if (call.ended) return discard(value);
    try {
      refuseConnected(call, value);
      this.#respond(
        value === undefined
          ? reply(Reply.UNDEFINED, 200, null)
          : reply(Reply.VALUE, 200, encode(this.#codec!, value, call.known.response)),
      );
    } catch (error) {
      this.fail(call, exposeCodecError(error));
      return;
    }
    this.forget(call, false);
    call.tellEnd(false, undefined);
  }

  protected sendFailure(call: ServerCall, error: ErrorData): void {
    this.#respond(failure(error, call.started && error.notStarted !== true));
  }

  #respond(response: Response): void {
    this.isClosed = true;
    this.#watch?.cancel();
    this.#response.resolve(response);
  }
}

/** Throws for a result that lives on after its response. */
function refuseConnected({ service, method }: ServerCall, value: unknown): void {
  const kind = isStream(value) ? "a stream" : value instanceof RpcTarget ? "an RpcTarget" : "";
  if (kind === "") return;
  discard(value);
  throw new RpcError(
    "unsupported",
    `${service}.${method} returns ${kind}, which needs a connection: call it through RpcClient or BrowserRpcClient`,
  );
}

/** The requests that a server is answering. */
export class ServedRequests {
  readonly #host: ServerHost;
  readonly #open = new Set<ServedRequest>();
  #isDraining = false;

  constructor(host: ServerHost) {
    this.#host = host;
  }

  /** Calls that run. */
  get active(): number {
    return [...this.#open].filter((request) => request.active > 0).length;
  }

  /** Runs the call of a request; it never rejects. */
  async respond(request: Request, info: CallInfo | undefined): Promise<Response> {
    if (this.#isDraining) return refuse("unavailable", "The server is closing");
    if (this.#open.size >= this.#host.limits.connections) {
      return refuse("overloaded", "Too many calls run at once");
    }

    const served = new ServedRequest(this.#host, request, info);
    this.#open.add(served);
    void served.run();
    const response = await served.response;
    this.#open.delete(served);
    return response;
  }

  /** Takes no more calls; resolves when those that run have ended. */
  async drain(): Promise<void> {
    this.#isDraining = true;
    for (const request of this.#open) request.announceShutdown();
    await Promise.all([...this.#open].map((request) => request.response));
  }

  /** Fails the calls that still run. */
  close(): void {
    for (const request of this.#open) request.end("unavailable", "The server has closed");
  }
}
