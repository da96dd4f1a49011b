import { isDenoTracing } from "../../_internal/trace/open_telemetry.ts";
import { backoffMs } from "../../_internal/backoff.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { isUnreadNotice } from "../../_internal/net/unread_notice.ts";
import { isRefused } from "../../_internal/net/is_refused.ts";
import { checkOptions, either, integer, oneOf } from "../../_internal/options.ts";
import { sleep, systemClock } from "../../_internal/time.ts";
import { FIELD, isStream } from "../connection/call_frame.ts";
import { Caller, type CallOptions, type MethodName } from "../calls/caller.ts";
import { copyArguments } from "../codecs/copy_arguments.ts";
import { restoreError } from "../calls/errors.ts";
import { markUnsent } from "../calls/mark_unsent.ts";
import { CODECS, FUNCTIONS } from "../_options.ts";
import { cancellableCall } from "../balancing/outer_call.ts";
import { HANDLE } from "../connection/stub.ts";
import { startCallSpan, traceFields } from "../calls/trace.ts";
import { messagePackCodec, offeredCodecs, type RpcCodec, writeInput } from "../codec.ts";
import type { RpcClientInterceptor } from "../interceptors.ts";
import { encodeMessagePack } from "../message_pack.ts";
import type { Remote } from "../remote.ts";
import type { RpcCall } from "../rpc_call.ts";
import { RpcError, type RpcErrorCode } from "../rpc_error.ts";
import {
  BATCH_PARAMETER,
  BATCH_REPLY,
  BATCH_VERSION,
  MAX_BATCHED_CALL_BYTES,
} from "./_batch_format.ts";
import { Batcher, responseTooLarge, type SendBatch } from "./_batcher.ts";
import { joinFiles, takeFiles } from "./_files.ts";
import { takeCredentials } from "./credentials.ts";
import {
  type Answer,
  CALL,
  type CallHead,
  decode,
  encode,
  LENGTH_BYTES,
  METHOD_PARAMETER,
  readWithin,
  Reply,
  replyKindOf,
} from "./message.ts";

/**
 * Options of an {@linkcode HttpRpcClient}.
 *
 * @category Clients
 */
export interface HttpRpcClientOptions {
  /**
   * The headers of each request. A function is called for each request, so that it can renew a
   * token.
   *
   * @default {none}
   */
  headers?: HeadersInit | (() => HeadersInit | Promise<HeadersInit>);
  /** Whether a browser's requests carry cookies. Another origin needs `include`. @default {"same-origin"} */
  credentials?: "omit" | "same-origin" | "include";
  /** The default timeout of each call, in milliseconds. @default {Infinity} */
  timeoutMs?: number;
  /** Metadata that is sent with every call. @default {none} */
  metadata?: Readonly<Record<string, string>>;
  /** Run around every call, the first one outermost. @default {none} */
  interceptors?: readonly RpcClientInterceptor[];
  /** How often a call is sent again after a server that is closing or overloaded has refused to start it. @default {5} */
  retries?: number;
  /** Codecs to choose from, the preferred one first. @default {MessagePack, JSON, CBOR} */
  codecs?: readonly RpcCodec[];
  /** The largest result that is accepted, in bytes. @default {16777216} */
  maxMessageBytes?: number;
  /**
   * Sends the calls of one tick in one request, up to 100, if their headers are equal. The server
   * needs `acceptBatches()`. A call with a `signal`, a file or more than 16 KiB travels alone. The
   * method of a call that is canceled hears of it when the other calls of its batch have ended.
   *
   * @default {false}
   */
  batch?: boolean;
  /** Sends a request. In a test, pass `app.fetch` or `server.post`. @default {the global fetch} */
  fetch?: (request: Request) => Response | Promise<Response>;
  /** Closes the client when it aborts. @default {none} */
  signal?: AbortSignal;
}

const RULES = {
  headers: /* @__PURE__ */ either("object", "array", "function"),
  credentials: /* @__PURE__ */ oneOf("omit", "same-origin", "include"),
  timeoutMs: "number",
  metadata: "object",
  interceptors: FUNCTIONS,
  retries: /* @__PURE__ */ integer(0),
  codecs: CODECS,
  maxMessageBytes: "positive",
  batch: "boolean",
  fetch: "function",
  signal: "signal",
} as const;

const CALL_HEADERS = { [FIELD]: CALL, "content-type": "application/octet-stream" };
const MAX_MESSAGE_BYTES = 16_777_216;
const NO_TRACE = {};
const BACKOFF = { baseMs: 20, maxMs: 1_000 };
/** The codes for the statuses of proxies and middleware; any other is `unavailable`. */
const STATUS_CODES: Readonly<Record<number, RpcErrorCode>> = {
  408: "timeout",
  413: "too_large",
  429: "overloaded",
  504: "timeout",
};

/** A call on its way. */
interface Outgoing {
  readonly name: MethodName;
  readonly args: unknown[];
  readonly metadata: CallHead["metadata"];
  /** The headers that make the request a part of the call's trace. */
  readonly trace: Readonly<Record<string, string>>;
  /** When the time is over, by the monotonic clock. */
  readonly deadlineMs: number;
  readonly ending: Ending;
}

/** Ends a call early. Signals and listeners are costly, so it has one signal, and only on demand. */
class Ending {
  /** Whether the server must hear of the end at once, which takes a request of its own. */
  readonly isUrgent: boolean;
  hasEnded = false;
  /** Tells the call's batch. */
  onEnd: (() => void) | undefined;
  #controller: AbortController | undefined;
  #reject: ((reason: unknown) => void) | undefined;

  constructor(isUrgent: boolean) {
    this.isUrgent = isUrgent;
  }

  get signal(): AbortSignal {
    return (this.#controller ??= new AbortController()).signal;
  }

  readonly abort = (reason: unknown): void => {
    this.hasEnded = true;
    (this.#controller ??= new AbortController()).abort(reason);
    this.#reject?.(this.signal.reason);
    this.onEnd?.();
  };

  throwIfEnded(): void {
    if (this.hasEnded) throw this.signal.reason;
  }

  /** Settles as the work does, unless the call ends first. */
  race(work: Promise<unknown>): Promise<unknown> {
    return new Promise((resolve, reject) => {
      this.#reject = reject;
      work.then(resolve, reject);
      this.throwIfEnded();
    });
  }
}

/**
 * Calls the services of an `RpcServer` with one HTTP request for each call or batch. It holds no connection,
 * so it works behind any load balancer, with serverless functions and in browsers. Arguments may
 * hold a `File`, `Blob` or `FormData`. Streams and `RpcTarget`s need a connection, and fail with the code
 * `unsupported`.
 *
 * Files may be inside arrays and plain objects, and count towards the limit of a message. Inside a
 * trace, each request has a `traceparent` header.
 *
 * @example
 * ```ts
 * import { HttpRpcClient, RpcServer } from "@groundwork/std/rpc";
 * import { serve } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const Files = { size: (file: File) => file.size };
 * await using server = new RpcServer({ services: { Files } });
 * await using web = serve({ port: 0 }, server.post);
 *
 * const files = new HttpRpcClient(web.url).service<typeof Files>("Files");
 * assertEquals(await files.size(new File(["tea"], "list.txt")), 3);
 * ```
 *
 * @category Start here
 */
export class HttpRpcClient implements AsyncDisposable {
  readonly #url: URL;
  /** The URL of each method that has been called. */
  readonly #urls = new WeakMap<MethodName, string>();
  /** The URL for messages, without its query, which may hold a token. */
  readonly #place: string;
  /** The header for the user and password of the URL. */
  readonly #authorization: string | undefined;
  readonly #options: HttpRpcClientOptions;
  readonly #caller: Caller;
  readonly #batcher: Batcher | undefined;
  /** Aborts each call that runs. */
  readonly #running = new Set<Ending>();
  /** The codecs that no server has turned down, the preferred one first. */
  #codecs: readonly RpcCodec[];
  #isClosed = false;

  /**
   * Makes a client, which sends nothing until its first call.
   *
   * @param url The `http:` or `https:` URL of the route of `server.post`, which may be relative to the page. A user and password in
   * it are sent as Basic authentication.
   * @throws {RpcError} With the code `invalid_argument` for another kind of URL.
   * @throws {TypeError} If an option is unknown or not valid.
   */
  constructor(url: string | URL, options: HttpRpcClientOptions = {}) {
    this.#options = checkOptions("HttpRpcClient", options, RULES);
    this.#url = httpUrlOf(url);
    this.#authorization = takeCredentials(this.#url);
    this.#place = this.#url.origin + this.#url.pathname;
    this.#codecs = offeredCodecs(this.#options.codecs);
    if (this.#codecs.length === 0) throw new TypeError("Cannot make a client without a codec");

    this.#caller = new Caller(this.#options, (name, args, given, ownSignal) => {
      const ending = new Ending(ownSignal !== undefined);
      return cancellableCall(() => this.#run(name, args, given, ending), ending.abort);
    });

    const { signal, batch, maxMessageBytes = MAX_MESSAGE_BYTES } = this.#options;
    if (batch) this.#batcher = new Batcher(this.#postBatch, maxMessageBytes);
    this.#isClosed = signal?.aborted ?? false;
    signal?.addEventListener("abort", () => void this.close(), { once: true });
  }

  /**
   * Returns a typed stub of a service, as in `client.service<Arith>("Arith")`. The options go with
   * each of its calls.
   *
   * @example
   * ```ts
   * import { HttpRpcClient, RpcHandler } from "@groundwork/std/rpc/http";
   * import { assertEquals } from "@std/assert";
   *
   * const Text = { upper: (text: string) => text.toUpperCase() };
   * const { fetch } = new RpcHandler({ services: { Text } });
   * const client = new HttpRpcClient("http://localhost/", { fetch });
   * assertEquals(await client.service<typeof Text>("Text").upper("hi"), "HI");
   * ```
   */
  service<T extends object>(name: string, options: CallOptions = {}): Remote<T> {
    return this.#caller.service(name, options);
  }

  /**
   * Calls a method by its full name, `Service.method`.
   *
   * @example
   * ```ts
   * import { HttpRpcClient, RpcHandler } from "@groundwork/std/rpc/http";
   * import { assertEquals } from "@std/assert";
   *
   * const Text = { upper: (text: string) => text.toUpperCase() };
   * const { fetch } = new RpcHandler({ services: { Text } });
   * const client = new HttpRpcClient("http://localhost/", { fetch });
   * assertEquals(await client.call("Text.upper", ["hi"]), "HI");
   * ```
   */
  call(name: string, args: unknown[] = [], options: CallOptions = {}): RpcCall<unknown> {
    return this.#caller.call(name, args, options);
  }

  /** Fails the calls that run, and all later ones, with the code `canceled`. An idle client holds nothing, and need not be closed. */
  close(): Promise<void> {
    this.#isClosed = true;
    const reason = new RpcError("canceled", "The client was closed");
    for (const call of this.#running) call.abort(reason);
    return Promise.resolve();
  }

  /** The same as {@linkcode HttpRpcClient.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Runs a call within its deadline and its span. */
  async #run(
    name: MethodName,
    given: unknown[],
    options: CallOptions,
    ending: Ending,
  ): Promise<unknown> {
    if (this.#isClosed) {
      throw new RpcError("canceled", "The client was closed", { notStarted: true });
    }

    options.signal?.throwIfAborted();

    const { timeoutMs = Infinity } = options;
    const deadlineMs = systemClock.monotonic() + timeoutMs;
    const expire = () =>
      ending.abort(new RpcError("timeout", `${name.service}.${name.method} took too long`));
    if (!(timeoutMs > 0)) expire();
    ending.throwIfEnded();

    const timer = timeoutMs === Infinity ? undefined : systemClock.after(timeoutMs, expire);
    const span = startCallSpan("groundwork", `${name.service}/${name.method}`);
    const isTraced = span !== undefined && options.metadata?.traceparent === undefined;
    const trace = isTraced ? traceFields(span) : NO_TRACE;
    const metadata = isTraced || options.metadata ? { ...options.metadata, ...trace } : undefined;

    const follow = () => ending.abort(options.signal!.reason);
    options.signal?.addEventListener("abort", follow);
    this.#running.add(ending);
    try {
      const sent = Promise.all(copyArguments(given, this.#codecs))
        .then((args) => this.#send({ name, args, metadata, trace, deadlineMs, ending }));
      // Neither an argument's promise nor the program's own `fetch` has to heed the signal.
      return await ending.race(sent);
    } catch (error) {
      span?.fail(error);
      throw error;
    } finally {
      this.#running.delete(ending);
      options.signal?.removeEventListener("abort", follow);
      timer?.cancel();
      span?.end();
    }
  }

  /** Sends a call until a server has started it or refused it for good. */
  async #send(call: Outgoing): Promise<unknown> {
    refuseConnected(call);
    const { retries = 5 } = this.#options;

    let hasStartedOver = false;
    for (let attempt = 0;;) {
      const codec = this.#codecs[0]!;
      let written: BodyInit;
      try {
        written = await bodyOf(call, codec);
      } catch (error) {
        // The next request may reach a server that has a codec which an earlier one lacked.
        const offered = offeredCodecs(this.#options.codecs);
        if (hasStartedOver || codec.name === offered[0]!.name) throw markUnsent(error);
        hasStartedOver = true;
        this.#codecs = offered;
        continue;
      }

      const answer = await this.#post(call, written);
      if (answer === undefined) {
        // A new connection may reach another server.
        if (attempt++ < retries) continue;
        throw new RpcError("unavailable", "The server has closed the connection", {
          notStarted: true,
        });
      }

      const { kind, status, body } = answer;
      if (kind === Reply.VALUE) return decode(codec, body, call.name.response);
      if (kind === Reply.UNDEFINED) return undefined;

      const content = decode(messagePackCodec, body, call.name.response);
      if (kind === Reply.CODECS) {
        this.#dropCodec(codec, content as string[]);
        continue;
      }

      const error = restoreError(content);
      const isBusy = status === 503 && error instanceof RpcError && error.notStarted;
      if (!isBusy || attempt >= retries) throw error;
      await sleep(backoffMs(attempt++, BACKOFF), { signal: call.ending.signal });
    }
  }

  #dropCodec(refused: RpcCodec, offered: readonly string[]): void {
    const common = this.#codecs.filter((codec) =>
      codec.name !== refused.name && offered.includes(codec.name)
    );
    if (common.length === 0) {
      const message = `The server refuses: its codecs are ${offered.join(", ")}`;
      throw new RpcError("unsupported", message, { notStarted: true });
    }
    this.#codecs = common;
  }

  /** Returns the headers of a request. Those of the program win over the URL's and the trace's. */
  async #headersOf(trace: Outgoing["trace"]): Promise<HeadersInit> {
    const { headers: given } = this.#options;
    // The platform reads a record much faster than it makes and copies `Headers`.
    if (given === undefined && this.#authorization === undefined && trace === NO_TRACE) {
      return { ...CALL_HEADERS };
    }

    const headers = new Headers(typeof given === "function" ? await given() : given);
    if (this.#authorization !== undefined && !headers.has("authorization")) {
      headers.set("authorization", this.#authorization);
    }
    // Under `OTEL_DENO`, the global `fetch` adds these itself, and two of each would be invalid.
    const isAdded = this.#options.fetch === undefined && isDenoTracing();
    if (!isAdded && !headers.has("traceparent")) {
      for (const [name, value] of Object.entries(trace)) headers.set(name, value);
    }

    for (const [name, value] of Object.entries(CALL_HEADERS)) headers.set(name, value);
    return headers;
  }

  /** Sends a call once. It has no answer if the server closed the connection without reading it. */
  async #post(call: Outgoing, body: BodyInit): Promise<Answer | undefined> {
    const isSmall = body instanceof Uint8Array && body.length <= MAX_BATCHED_CALL_BYTES;
    const batcher = isSmall && !call.ending.isUrgent ? this.#batcher : undefined;
    // In a batch, only the metadata of each call names its trace.
    const headers = await this.#headersOf(batcher === undefined ? call.trace : NO_TRACE);
    const { name, ending } = call;
    ending.throwIfEnded();

    const sendAlone = () => {
      const url = getOrInsert(this.#urls, name, () => urlOfMethod(this.#url, name));
      return this.#request(url, { headers, body, signal: ending.signal });
    };
    if (batcher === undefined) return await sendAlone();

    const method = `${name.service}.${name.method}`;
    return await batcher.add({ method, body: body as Uint8Array, ending, sendAlone }, headers);
  }

  readonly #postBatch: SendBatch = async (request, readFrames) => {
    const url = new URL(this.#url);
    url.searchParams.set(BATCH_PARAMETER, BATCH_VERSION);
    const answer = await this.#request(url.href, request, readFrames);
    if (answer?.kind !== Reply.CODECS) return answer;

    throw new RpcError(
      "unsupported",
      `${this.#place} takes no batches: serve it with acceptBatches(), or remove the option batch`,
      { notStarted: true },
    );
  };

  /** Makes one request. */
  async #request(
    url: string,
    { headers, body, signal }: { headers: HeadersInit; body: BodyInit; signal: AbortSignal },
    readFrames?: Parameters<SendBatch>[1],
  ): Promise<Answer | undefined> {
    const { credentials, maxMessageBytes = MAX_MESSAGE_BYTES } = this.#options;

    // A redirect, as to a login page, would turn the call into a `GET`.
    const init: RequestInit = { method: "POST", redirect: "manual", headers, body, signal };
    if (credentials !== undefined) init.credentials = credentials;
    const place = this.#place;
    const { fetch: own } = this.#options;
    try {
      const response = await (own === undefined ? fetch(url, init) : own(new Request(url, init)));
      if (isUnreadNotice(response)) return void await response.body?.cancel();
      const hasFrames = readFrames && response.headers.get("content-type")?.startsWith(BATCH_REPLY);
      if (hasFrames) return await readFrames(response.body!);
      return await answerOf(response, place, maxMessageBytes);
    } catch (cause) {
      const isDenied = (cause as Error | undefined)?.name === "NotCapable";
      if (cause instanceof RpcError || isDenied) throw cause;

      // The program's own `fetch` may have sent the request elsewhere first.
      const notStarted = own === undefined && isRefused(cause);
      const message = `Cannot call ${place}: ${messageOf(cause)}`;
      throw new RpcError("unavailable", message, { cause, notStarted });
    }
  }
}

function httpUrlOf(address: string | URL): URL {
  const url = URL.parse(address, globalThis.location?.href);
  if (url?.protocol === "http:" || url?.protocol === "https:") return url;
  throw new RpcError(
    "invalid_argument",
    "Cannot make a client: the URL must be an http: or https: URL, or relative to the page",
  );
}

function urlOfMethod(base: URL, { service, method }: MethodName): string {
  const url = new URL(base);
  url.searchParams.set(METHOD_PARAMETER, `${service}.${method}`);
  return url.href;
}

/** Throws for an argument that cannot travel in one request. */
function refuseConnected({ name, args }: Outgoing): void {
  for (const [index, arg] of args.entries()) {
    const isRemote = typeof arg === "object" && arg !== null && HANDLE in arg;
    if (!isRemote && !isStream(arg)) continue;
    throw new RpcError(
      "unsupported",
      `Argument ${index + 1} of ${name.service}.${name.method} is ${
        isRemote ? "an RpcTarget" : "a stream"
      }, which needs a connection: use RpcClient or BrowserRpcClient`,
      { notStarted: true },
    );
  }
}

/** Writes the body of a request. */
async function bodyOf(call: Outgoing, codec: RpcCodec): Promise<BodyInit> {
  const { args, entries, blobs } = takeFiles(call.args);
  const encoded = encode(codec, args.map((arg) => arg ?? null), call.name.request, writeInput);
  const remainingMs = Math.max(0, Math.ceil(call.deadlineMs - systemClock.monotonic()));
  const head = encodeMessagePack(
    {
      codec: codec.name,
      timeoutMs: remainingMs === Infinity ? undefined : Math.min(remainingMs, 0xffff_ffff),
      metadata: call.metadata,
      omitted: [...args.keys()].filter((index) => args[index] === undefined),
      argumentsBytes: encoded.length,
      files: entries,
    } satisfies CallHead,
  );

  const start = new Uint8Array(LENGTH_BYTES + head.length + encoded.length);
  new DataView(start.buffer).setUint32(0, head.length);
  start.set(head, LENGTH_BYTES);
  start.set(encoded, LENGTH_BYTES + head.length);
  return blobs.length === 0 ? start : await joinFiles(start, blobs);
}

/** Reads a server's response, and throws for anybody else's. */
async function answerOf(response: Response, place: string, limitBytes: number): Promise<Answer> {
  const { status } = response;
  const kind = replyKindOf(response);
  const body = kind === undefined ? undefined : await readWithin(response, limitBytes);
  if (kind !== undefined && body !== undefined) return { kind, status, body };

  response.body?.cancel().catch(() => {});
  if (kind !== undefined) throw responseTooLarge(limitBytes);
  if (response.ok) {
    const message = `${place} is not the route of an RpcServer's post()`;
    throw new RpcError("protocol", message, { status });
  }
  // A browser shows a redirect as the status 0.
  const what = response.type === "opaqueredirect" ? "a redirect" : status;
  throw new RpcError(STATUS_CODES[status] ?? "unavailable", `${place} responds with ${what}`, {
    status,
    notStarted: status < 500 && status !== 408,
  });
}
