/**
 * A `Request` that is made only as far as it is looked at: its method, URL and body come from what the
 * connection parsed, and a real `Request` (6 µs, and 8 µs for its stream) exists only once something
 * asks for more. It passes for one everywhere: `instanceof`, `fetch()`, `new Request()`.
 *
 * Its body can be read again, in another form too: a webhook's signature covers the text, and its
 * content is JSON. The platform's own requests throw at the second reading.
 */
import { invalidBody } from "../_body_error.ts";
import { readForm } from "../multipart.ts";

/** Where a lazy request comes from: an exchange of HTTP/1, a stream of HTTP/2. */
export interface RequestSource {
  readonly method: string;
  readonly hasBody: boolean;
  /** The body has been, or is being, read. */
  readonly bodyTaken: boolean;
  readonly signal: AbortSignal;
  url(): string;
  makeHeaders(): Headers;
  /** The same fields as a new list, with their names as they came. */
  fields?(): [string, string][];
  /** Makes a real request, with the body that was not read yet. */
  makeRequest(headers: Headers): Request;
  /** Reads the whole body; called once. */
  readBody(): Promise<Uint8Array<ArrayBuffer>>;
}

export class LazyRequest {
  readonly #source: RequestSource;
  #url: string | undefined;
  #headers: Headers | undefined;
  #real: Request | undefined;
  /** The body, once it was read as a whole. */
  #content: Promise<Uint8Array<ArrayBuffer>> | undefined;
  #bytes: Uint8Array<ArrayBuffer> | undefined;
  /** The form, if it was read from the stream, which keeps no bytes. */
  #form: Promise<FormData> | undefined;

  constructor(source: RequestSource) {
    this.#source = source;
  }

  static isLazy(request: object): boolean {
    return #source in request;
  }

  /** Whether a body is on its way. Fields do not tell in HTTP/2 and HTTP/3, nor does `body` for a GET. */
  static hasBody(request: Request): boolean {
    return #source in request ? request.#source.hasBody : request.body !== null;
  }

  /** A request's fields with names in lower case, without the cost of `Headers` where there are none yet. */
  static fields(request: Request): [string, string][] {
    const fields = #source in request && !request.#headers ? request.#source.fields?.() : undefined;
    if (fields === undefined) return [...request.headers];
    for (const field of fields) field[0] = field[0].toLowerCase();
    return fields;
  }

  /** The request that this one was made from, if it stands for another server's. */
  static given(request: Request): Request | undefined {
    const source = #source in request ? request.#source : undefined;
    return source instanceof GivenRequest ? source.request : undefined;
  }

  static real(request: LazyRequest): Request {
    return request.#real ??= request.#makeReal();
  }

  #makeReal(): Request {
    const { method, signal } = this.#source;
    if (this.#bytes === undefined || method === "GET" || method === "HEAD") {
      return this.#source.makeRequest(this.headers);
    }
    // It was read: a copy can be sent on or read again.
    return new Request(this.url, { method, headers: this.headers, signal, body: this.#bytes });
  }

  get method(): string {
    return this.#source.method;
  }

  get url(): string {
    return this.#url ??= this.#source.url();
  }

  get headers(): Headers {
    if (this.#real !== undefined) return this.#real.headers;
    return this.#headers ??= this.#source.makeHeaders();
  }

  get signal(): AbortSignal {
    return this.#real?.signal ?? this.#source.signal;
  }

  get body(): ReadableStream<Uint8Array> | null {
    const { method } = this.#source;
    if (method === "GET" || method === "HEAD") return null;
    return LazyRequest.real(this).body;
  }

  get bodyUsed(): boolean {
    const { method, hasBody } = this.#source;
    // A missing body is never used up.
    if ((method === "GET" || method === "HEAD") && !hasBody) return false;
    if (this.#content !== undefined) return true;
    return this.#real?.bodyUsed ?? this.#source.bodyTaken;
  }

  clone(): Request {
    return LazyRequest.real(this).clone();
  }

  #read(): Promise<Uint8Array<ArrayBuffer>> {
    if (this.#content === undefined) {
      if (this.#form !== undefined && this.bodyUsed) {
        throw new TypeError("Cannot read a body after formData(): call text() or bytes() first");
      }
      const reading = this.#real === undefined ? this.#source.readBody() : this.#real.bytes();
      this.#content = reading.then((bytes) => this.#bytes = bytes);
    }
    return this.#content;
  }

  /** The bytes are the request's own: who changes them changes what is read later. */
  async bytes(): Promise<Uint8Array<ArrayBuffer>> {
    return await this.#read();
  }

  async arrayBuffer(): Promise<ArrayBuffer> {
    const { buffer, byteOffset, byteLength } = await this.#read();
    return byteLength === buffer.byteLength
      ? buffer
      : buffer.slice(byteOffset, byteOffset + byteLength);
  }

  async text(): Promise<string> {
    return decoder.decode(await this.#read());
  }

  async blob(): Promise<Blob> {
    const type = this.headers.get("content-type") ?? "";
    return new Blob([await this.#read()], { type });
  }

  async formData(): Promise<FormData> {
    const { headers } = this;
    if (this.#content === undefined) {
      return await (this.#form ??= readForm({ headers, body: this.body }));
    }
    return await readForm({ headers, body: new Blob([await this.#content]).stream() });
  }

  async json(): Promise<unknown> {
    const text = await this.text();
    try {
      return JSON.parse(text);
    } catch (error) {
      throw invalidBody(error);
    }
  }
}

const decoder = new TextDecoder();

/** Everything else a real request has is answered by one, made on demand. */
function completePrototype(): void {
  const prototype = LazyRequest.prototype;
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
completePrototype();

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

  makeRequest(): Request {
    return this.#url === undefined ? this.#request : new Request(this.#url, this.#request);
  }

  readBody(): Promise<Uint8Array<ArrayBuffer>> {
    return this.#request.bytes();
  }
}

/** A request of another server, whose body can be read again here too. */
export function asLazyRequest(request: Request): Request {
  if (LazyRequest.isLazy(request)) return request;
  return new LazyRequest(new GivenRequest(request, undefined)) as unknown as Request;
}

/** The same request under another URL: its body is read from the first one. */
export function withUrl(request: Request, url: string): Request {
  return new LazyRequest(new GivenRequest(request, url)) as unknown as Request;
}

/** For each request that middleware put in another's place, the one that the server made. */
const origins = new WeakMap<Request, Request>();

/** Records that a request takes the place of another. */
export function markReplacement(request: Request, replaced: Request): void {
  const origin = originOf(replaced);
  if (origin !== request) origins.set(request, origin);
}

/** The request as its server made it, before a path was changed or middleware replaced it. */
export function originOf(request: Request): Request {
  const given = LazyRequest.given(request);
  return origins.get(request) ?? (given === undefined ? request : originOf(given));
}
