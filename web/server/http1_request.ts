/**
 * A `Request` that is made only as far as it is looked at: its method, URL and body come from what the
 * connection parsed, and a real `Request` (6 µs, and 8 µs for its stream) exists only once something
 * asks for more. On Deno and on Node.js 20 and 22 it passes for one everywhere: `instanceof`, `fetch()`,
 * `new Request()`. Elsewhere, other people's code gets the request of `_native_request.ts`.
 *
 * Its body can be read again, in another form too: a webhook's signature covers the text, and its
 * content is JSON. The platform's own requests throw at the second reading.
 */
import { concat } from "@std/bytes";
import { isExactField } from "../forms/exact_values.ts";
import { GIVEN } from "../request/request_origin.ts";
import {
  DEFAULT_MULTIPART_LIMITS,
  isForm,
  readFields,
  readForm,
  toFormData,
} from "../multipart.ts";
import { declaredLength } from "../../_internal/net/declared_length.ts";
import { readerOf } from "../request/chunk_reader.ts";
import {
  BodyReaders,
  CONTENT,
  type Content,
  contentOf,
  type Field,
  FIELDS,
  joined,
} from "../request/body_readers.ts";
import { copyRequest } from "../request/copy_request.ts";
import { FOR_OTHERS, lazyBehind } from "../../_internal/net/request_stand_in.ts";
import { keepBody, keepClone } from "../request/kept_body.ts";
import { parsedLimitOf } from "../request/parsed_limit.ts";
import { RecordedBody } from "../request/recorded_body.ts";
import { copyMembers } from "../request/mix_in.ts";
import { TAKES_TEXT } from "../response/text_response.ts";
import type { LazySignal } from "./lazy_signal.ts";
import { mirrorHeaders } from "./_mirror_headers.ts";
import { nativeRequest } from "./_native_request.ts";
import { FIELD_READER, type FieldReader } from "../request/request_field.ts";

/** Where a lazy request comes from: an exchange of HTTP/1, a stream of HTTP/2. */
export interface RequestSource {
  readonly method: string;
  readonly hasBody: boolean;
  /** Whether a response of text is best given to this server as a stand-in. */
  readonly takesText?: boolean;
  /** The body has been, or is being, read. */
  readonly bodyTaken: boolean;
  /** Set `isReserved` to keep the server from discarding a body that is not taken yet. */
  readonly body?: { isReserved: boolean };
  readonly signal: AbortSignal;
  /** Aborts together with `signal`, and costs less. */
  readonly lazySignal?: LazySignal;
  /** The request that this one is a view of, such as with another URL. */
  readonly request?: Request;
  /** Calls a listener when `signal` aborts, or now if it has. It is set at most once. */
  onAbort?(listener: (reason: unknown) => void): void;
  url(): string;
  makeHeaders(): Headers;
  /** The same fields as a new list, with their names as they came. */
  fields?(): [string, string][];
  /** Whether a field is there, by its name in lower case. */
  hasField?(name: string): boolean;
  /** The value of such a field: `null` if it is missing, and `undefined` if it is repeated. */
  singleField?(name: string): string | null | undefined;
  /** Makes a real request, with the body that was not read yet. */
  makeRequest(headers: Headers): Request;
  /** Reads the whole body; called once. */
  readBody(): Promise<Content>;
}

/** The longest URL-encoded form that is read whole. */
const SMALL_FORM_BYTES = 65_536;

export class LazyRequest {
  readonly #source: RequestSource;
  #url: string | undefined;
  #headers: Headers | undefined;
  #real: Request | undefined;
  /** The request that other people's code gets. */
  #forOthers: Request | undefined;
  /** The body, once it is being read as a whole. */
  #content: Promise<Content> | undefined;
  /** The same, once it has all come. */
  #chunks: Content | undefined;
  #fields: Promise<readonly Field[]> | undefined;
  /** The bytes of a form that was read from the stream. */
  #recorded: RecordedBody | undefined;

  constructor(source: RequestSource) {
    if (!isComplete) completePrototype();
    this.#source = source;
  }

  /** Whether a body is on its way. Fields do not tell in HTTP/2 and HTTP/3, nor does `body` for a GET. */
  static hasBody(request: Request): boolean {
    request = lazyBehind(request);
    return #source in request ? request.#source.hasBody : request.body !== null;
  }

  /** A request's fields with names in lower case, without the cost of `Headers` where there are none yet. */
  static fields(request: Request): [string, string][] {
    const fields = #source in request && !request.#headers ? request.#source.fields?.() : undefined;
    if (fields === undefined) return [...request.headers];
    for (const field of fields) field[0] = field[0].toLowerCase();
    return fields;
  }

  /** Whether a request has a field, named in lower case. It also makes no `Headers` where it can. */
  static hasField(request: Request, name: string): boolean {
    const source = #source in request && !request.#headers ? request.#source : undefined;
    return source?.hasField?.(name) ?? request.headers.has(name);
  }

  /** A request's signal in its cheapest form, unless a program has put another in its place. */
  static signal(request: Request): AbortSignal | LazySignal {
    if (Object.hasOwn(request, "signal")) return request.signal;
    return (#source in request ? request.#source.lazySignal : undefined) ?? request.signal;
  }

  static #readField(request: Request, name: string): string | null | undefined {
    if (Object.hasOwn(request, "headers")) return undefined;
    return #source in request && !request.#headers
      ? request.#source.singleField?.(name)
      : undefined;
  }

  get [FIELD_READER](): FieldReader {
    return LazyRequest.#readField;
  }

  get [TAKES_TEXT](): boolean {
    return this.#source.takesText === true;
  }

  /** The request that this one was made from, if it stands for another server's. */
  get [GIVEN](): Request | undefined {
    const source = this.#source;
    return source instanceof GivenRequest ? source.request : undefined;
  }

  static real(request: LazyRequest): Request {
    return request.#real ??= request.#makeReal();
  }

  [FOR_OTHERS](): Request {
    if (acceptsStandIns()) return this as unknown as Request;
    return this.#forOthers ??= this.#staysLazy() ? this as unknown as Request : this.#makeNative();
  }

  /** Lets other people's code have the stand-in itself, and views of it, on every runtime. */
  static keepLazy(request: Request): Request {
    if (#source in request) request.#forOthers = request;
    return request;
  }

  #staysLazy(): boolean {
    if (this.#forOthers === this as unknown) return true;
    const { request } = this.#source;
    return request !== undefined && #source in request && request.#staysLazy();
  }

  #makeNative(): Request {
    const standIn = this as unknown as Request;
    const fields = this.#headers ?? this.#source.fields?.() ?? this.headers;
    try {
      const request = nativeRequest(standIn, this.#source, fields);
      this.#headers = request.headers;
      if (this.#real !== undefined) mirrorHeaders(request.headers, this.#real.headers);
      return request;
    } catch (error) {
      // The platform has no such request, so nothing could take one.
      if (error instanceof TypeError) return standIn;
      throw error;
    }
  }

  #makeReal(): Request {
    const real = this.#construct();
    if (real.headers !== this.headers) mirrorHeaders(this.headers, real.headers);
    return real;
  }

  #construct(): Request {
    const { method, signal } = this.#source;
    const body = this.#copyOfContent() ?? this.#recorded?.stream();
    if (body === undefined || method === "GET" || method === "HEAD") {
      return this.#source.makeRequest(this.headers);
    }
    // It was read: a copy can be sent on or read again.
    const init = { method, headers: this.headers, signal, body, duplex: "half" };
    return new Request(this.url, init as RequestInit);
  }

  /** Returns the body for another request, if it is read as a whole. That may still be under way. */
  #copyOfContent(): BodyInit | undefined {
    if (this.#chunks !== undefined) return joined(this.#chunks);
    return this.#content && streamOfContent(this.#content);
  }

  get method(): string {
    return this.#source.method;
  }

  get url(): string {
    return this.#url ??= this.#source.url();
  }

  get headers(): Headers {
    return this.#headers ??= this.#source.makeHeaders();
  }

  get signal(): AbortSignal {
    return this.#source.signal;
  }

  get body(): ReadableStream<Uint8Array> | null {
    const { method } = this.#source;
    if (method === "GET" || method === "HEAD") return null;
    return (this.#real ??= this.#makeReal()).body;
  }

  get bodyUsed(): boolean {
    const { method, hasBody } = this.#source;
    // A missing body is never used up.
    if ((method === "GET" || method === "HEAD") && !hasBody) return false;
    if (this.#content !== undefined || this.#recorded !== undefined) return true;
    return this.#real?.bodyUsed ?? this.#source.bodyTaken;
  }

  clone(): Request {
    const request = this as unknown as Request;
    const body = this.#copyOfContent();
    const clone = body === undefined
      ? LazyRequest.real(this).clone()
      : copyRequest(request, this.url, this.headers, body);
    return keepClone(clone, request, { readForm });
  }

  [CONTENT](): Promise<Content> {
    if (this.#content === undefined) {
      // The platform's request leaves the body of a GET where it is.
      const real = this.method === "GET" || this.method === "HEAD" ? undefined : this.#real;
      const message = this.#recorded === undefined ? real : new Response(this.#recorded.stream());
      const reading = message === undefined ? this.#source.readBody() : contentOf(message);
      this.#content = reading.then((chunks) => this.#chunks = chunks);
    }
    return this.#content;
  }

  formData(): Promise<FormData> {
    return this[FIELDS]().then((sent) => toFormData(sent.filter((field) => !isExactField(field))));
  }

  [FIELDS](): Promise<readonly Field[]> {
    return this.#fields ??= this.#readFields();
  }

  async #readFields(): Promise<readonly Field[]> {
    const { headers } = this;
    const type = headers.get("content-type") ?? "";
    const textBytes = parsedLimitOf(this as unknown as Request);
    const limits = { ...DEFAULT_MULTIPART_LIMITS, textBytes, fieldBytes: textBytes };
    // Streams would cost a small form more than all else.
    const isSmall = declaredLength(headers) <= SMALL_FORM_BYTES && isForm(type);

    // The platform's own request keeps its body only if that is read whole.
    const base = this.#base();
    const isKept = base !== undefined && !(#source in base) && CONTENT in base;
    if (this.#content === undefined && !isKept && !isSmall) {
      // A body that is not a form must stay untouched, so it is recorded only if it is asked for.
      return await readFields(type, () => this.#record()?.reader(), limits);
    }
    const bytes = joined(await this[CONTENT]());
    return await readFields(type, () => readerOf(bytes), limits);
  }

  /** Returns the request that this is a view of. */
  #base(): Request | undefined {
    return this[GIVEN] && lazyBehind(this[GIVEN]);
  }

  /** Returns the body as a stream that leaves it readable, also for a request that this is a view of. */
  #record(): RecordedBody | undefined {
    const base = this.#base();
    const isUnread = base !== undefined && #source in base && base.#content === undefined;
    if (isUnread && this.#real === undefined && this.#recorded === undefined) return base.#record();

    if (this.#recorded === undefined) {
      const { body } = this;
      if (body === null) return undefined;
      this.#recorded = new RecordedBody(body);
      this.#real = undefined;
    }
    return this.#recorded;
  }
}

function streamOfContent(content: Promise<Content>): ReadableStream<Uint8Array> {
  return new ReadableStream({
    async pull(controller) {
      controller.enqueue(concat(await content));
      controller.close();
    },
  }, { highWaterMark: 0 });
}

let isAccepted: boolean | undefined;

/** Whether the platform takes a stand-in. It does not if it keeps a request's state out of reach. */
function acceptsStandIns(): boolean {
  if (isAccepted !== undefined) return isAccepted;
  const standIn = Object.assign(Object.create(Request.prototype), new Request("http://localhost/"));
  try {
    return isAccepted = standIn.method === "GET";
  } catch {
    return isAccepted = false;
  }
}

let isComplete = false;

/** Everything else a real request has is answered by one, made on demand. */
function completePrototype(): void {
  isComplete = true;
  const prototype = copyMembers(LazyRequest.prototype, BodyReaders);
  const sample = new Request("http://localhost/");
  const names = Reflect.ownKeys(Request.prototype).concat(Object.getOwnPropertySymbols(sample));
  for (const name of names) {
    if (Object.hasOwn(prototype, name) || name === Symbol.toStringTag) continue;
    Object.defineProperty(prototype, name, {
      configurable: true,
      get(this: LazyRequest) {
        const real = LazyRequest.real(this);
        const found = Reflect.get(real, name);
        return typeof found === "function" && name in Request.prototype ? found.bind(real) : found;
      },
      set(this: LazyRequest, content: unknown) {
        Reflect.set(LazyRequest.real(this), name, content);
      },
    });
  }
  Object.defineProperty(prototype, "constructor", { value: Request, configurable: true });
  Object.setPrototypeOf(prototype, Request.prototype);
}

/** An existing request as the source of another, for example with a different URL. */
class GivenRequest implements RequestSource {
  readonly #request: Request;
  readonly #url: string | undefined;

  constructor(request: Request, url: string | undefined) {
    this.#request = request;
    this.#url = url;
  }

  get request(): Request {
    return this.#request;
  }

  get method(): string {
    return this.#request.method;
  }

  /** Not looked up: that would make a stream of a body that is at hand. */
  get hasBody(): boolean {
    const { method } = this.#request;
    return method !== "GET" && method !== "HEAD";
  }

  get bodyTaken(): boolean {
    return this.#request.bodyUsed;
  }

  get signal(): AbortSignal {
    return this.#request.signal;
  }

  url(): string {
    return this.#url ?? this.#request.url;
  }

  makeHeaders(): Headers {
    return this.#url === undefined ? this.#request.headers : new Headers(this.#request.headers);
  }

  makeRequest(headers: Headers): Request {
    return this.#url === undefined ? this.#request : copyRequest(this.#request, this.#url, headers);
  }

  readBody(): Promise<Content> {
    return contentOf(this.#request);
  }
}

/** A request of another server, whose body can be read again here too. */
export function asLazyRequest(request: Request): Request {
  if (CONTENT in request) return request;
  // Programs on Bun rely on passing on a request that they have read, and a clone is cheap there.
  if (!acceptsStandIns()) return keepBody(request, { readsClone: "Bun" in globalThis, readForm });
  return new LazyRequest(new GivenRequest(request, undefined)) as unknown as Request;
}

/** The same request under another URL: its body is read from the first one. */
export function withUrl(request: Request, url: string): Request {
  return new LazyRequest(new GivenRequest(request, url)) as unknown as Request;
}
