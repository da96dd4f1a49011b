/**
 * The platform's own request in front of a lazy one, for runtimes that refuse a stand-in: Node.js 24,
 * Bun, workerd and browsers. A program reads the body and the signal from the lazy request, and only
 * the platform reads the stream.
 */
import {
  BodyReaders,
  CONTENT,
  type Content,
  type Field,
  FIELDS,
  fieldsOf,
} from "../request/body_readers.ts";
import { BEHIND, FOR_OTHERS } from "../../_internal/net/request_stand_in.ts";
import { copyMembers } from "../request/mix_in.ts";
import { abortLater, canAbortLater } from "./_native_abort.ts";
import type { RequestSource } from "./http1_request.ts";

type Lazy = Request & BodyReaders;
type Init = RequestInit & { duplex?: "half"; cf?: unknown };
type FrontClass = new (lazy: Lazy, source: RequestSource, init: Init | undefined) => Request;

/** Defined on first use, since Node.js loads its whole `fetch()` when `Request` is first named. */
let Front: FrontClass | undefined;

function defineFront(): FrontClass {
  class NativeRequest extends Request {
    declare [BEHIND]: Lazy;
    readonly #source: RequestSource;

    constructor(lazy: Lazy, source: RequestSource, init: Init | undefined) {
      super(lazy.url, init);
      this[BEHIND] = lazy;
      this.#source = source;
    }

    /** The stream's first read may come after the response. */
    override get body(): Request["body"] {
      if (this.#source.body !== undefined) this.#source.body.isReserved = true;
      return super.body;
    }

    /** The URL as it was sent. The platform would resolve its dot segments. */
    override get url(): string {
      return this[BEHIND].url;
    }

    override get signal(): AbortSignal {
      return this[BEHIND].signal;
    }

    override get bodyUsed(): boolean {
      return this[BEHIND].bodyUsed;
    }

    override formData(): Promise<FormData> {
      return this[BEHIND].formData();
    }

    override clone(): Request {
      return this[BEHIND].clone();
    }

    [CONTENT](): Promise<Content> {
      return this[BEHIND][CONTENT]();
    }

    [FIELDS](): Promise<readonly Field[]> {
      return fieldsOf(this[BEHIND] as Request);
    }

    [FOR_OTHERS](): Request {
      return this;
    }
  }

  copyMembers(NativeRequest.prototype, BodyReaders);
  NativeRequest.prototype.constructor = Request;
  return NativeRequest;
}

const NO_READ_AHEAD = { highWaterMark: 0 };

/** The source of a stream that takes the body of a request only when it is first read. */
class DeferredBody {
  readonly #request: Request;
  #reader: ReadableStreamDefaultReader<Uint8Array> | undefined;

  constructor(request: Request) {
    this.#request = request;
  }

  async pull(controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> {
    this.#reader ??= this.#request.body?.getReader();
    const chunk = (await this.#reader?.read())?.value;
    if (chunk === undefined) controller.close();
    else controller.enqueue(chunk);
  }

  async cancel(reason: unknown): Promise<void> {
    await (this.#reader ?? this.#request.body)?.cancel(reason);
  }
}

/** A GET has no options, which spares the platform checking them. */
function initOf(lazy: Request, { method, hasBody }: RequestSource): Init | undefined {
  if (method === "GET") return undefined;
  if (method === "HEAD") return { method };
  const body = hasBody
    ? new ReadableStream(new DeferredBody(lazy), NO_READ_AHEAD)
    : new Uint8Array(0);
  return { method, body, duplex: "half" };
}

/** @throws {TypeError} If the platform has no such request, as for `CONNECT`. */
export function nativeRequest(
  lazy: Request,
  source: RequestSource,
  fields: Iterable<[string, string]>,
): Request {
  const abortsLater = source.onAbort !== undefined && canAbortLater();
  let init = initOf(lazy, source);
  if (!abortsLater) (init ??= {}).signal = source.signal;

  // What Cloudflare knows of the client.
  const cf = source.request && Reflect.get(source.request, "cf");
  if (cf !== undefined) (init ??= {}).cf = cf;

  Front ??= defineFront();
  const request = new Front(lazy as Lazy, source, init);
  if (abortsLater) source.onAbort!((reason) => abortLater(request, reason));

  const { headers } = request;
  for (const field of fields) headers.append(field[0], field[1]);
  return request;
}
