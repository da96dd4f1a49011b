/**
 * A stand-in for a `Response` whose body is a text. The constructor of Node.js makes a stream for each
 * body, and from version 24 only that stream gives the text back: a quarter of a small request's
 * JavaScript. The stand-in makes the platform's response only when its body is asked for,
 * and `Headers` only when they are. Middleware may replace the text with bytes, or with nothing.
 */
import type { Fields } from "../request/headers.ts";
import { FieldList } from "../request/field_list.ts";

type WholeBody = string | Uint8Array | null;

/** The property of a request that is true if its server reads a {@linkcode TextResponse} directly. */
export const TAKES_TEXT = /* @__PURE__ */ Symbol("takes text");

/** The parts of a response whose body nobody has asked for. */
export interface UnreadText {
  readonly body: WholeBody;
  readonly contentType: string;
  /** Set once somebody has asked for them. They replace `contentType`. */
  readonly headers: Headers | FieldList | undefined;
}

/** The class that the prototype was completed from. Some adapters replace the global one later. */
let platformResponse: typeof Response | undefined;

/** An instance of `Response` to its users. Members that are not declared here are the real one's. */
export class TextResponse {
  readonly #body: WholeBody;
  readonly #status: number;
  readonly #contentType: string;
  #headers: Headers | FieldList | undefined;
  #real: Response | undefined;

  private constructor(body: WholeBody, status: number, contentType: string) {
    this.#body = body;
    this.#status = status;
    this.#contentType = contentType;
  }

  /** Returns `undefined` if the status forbids a body, so that `new Response()` can throw. */
  static of(text: string, status: number, contentType: string): Response | undefined {
    if (!mayHaveBody(status)) return undefined;
    // A subclass that has replaced the global one may do anything, and inherits members that we would miss.
    if (Object.getPrototypeOf(Response.prototype) !== Object.prototype) return undefined;
    platformResponse ??= completePrototype();
    if (platformResponse !== Response) return undefined;
    return new TextResponse(text, status, contentType) as unknown as Response;
  }

  /** Returns the parts of a stand-in whose body is untouched. */
  static unread(response: Response): UnreadText | undefined {
    if (!(#body in response) || response.#real !== undefined) return undefined;
    return { body: response.#body, contentType: response.#contentType, headers: response.#headers };
  }

  /** Returns a copy of a stand-in whose body is untouched. */
  static copy(response: Response): Response | undefined {
    if (!(#body in response) || response.#real !== undefined) return undefined;
    return TextResponse.withBody(response, response.#body, response.#status);
  }

  /** Copies a stand-in with another body, which the copy owns, and a status that fits it. */
  static withBody(response: Response, body: WholeBody, status: number): Response | undefined {
    if (!(#body in response)) return undefined;
    const headers = response.#headers;
    const copy = new TextResponse(body, status, response.#contentType);
    copy.#headers = headers instanceof FieldList ? headers.copy() : headers && new Headers(headers);
    return copy as unknown as Response;
  }

  /** See {@linkcode fieldsOf}. */
  static fields(response: Response): Fields {
    if (!(#body in response)) return response.headers;
    if (response.#headers === undefined) {
      response.#headers = new FieldList();
      response.#headers.set("content-type", response.#contentType);
    }
    return response.#headers;
  }

  /** Returns the platform's response, with the headers that the stand-in has now. */
  static real(response: TextResponse): Response {
    const real = response.#real ??= new Response(response.#body as BodyInit | null, {
      status: response.#status,
      headers: { "content-type": response.#contentType },
    });
    response.#headers ??= real.headers;
    const { headers } = response;
    if (headers !== real.headers) replaceHeaders(real.headers, headers);
    return real;
  }

  get type(): ResponseType {
    return "default";
  }

  get status(): number {
    return this.#status;
  }

  get statusText(): string {
    return "";
  }

  get ok(): boolean {
    return this.#status < 300;
  }

  get headers(): Headers {
    const fields = this.#headers;
    if (fields !== undefined && !(fields instanceof FieldList)) return fields;

    const headers = this.#headers = new Headers();
    if (fields === undefined) headers.set("content-type", this.#contentType);
    else for (const [name, value] of fields.toArray()) headers.append(name, value);
    return headers;
  }

  get bodyUsed(): boolean {
    return this.#real?.bodyUsed ?? false;
  }
}

/**
 * Returns a response's headers in their cheapest form. Use them at once, never across an `await`
 * or a callback: they are left behind when somebody reads `response.headers`.
 */
export function fieldsOf(response: Response): Fields {
  return TextResponse.fields(response);
}

function mayHaveBody(status: number): boolean {
  if (status === 204 || status === 205 || status === 304) return false;
  return Number.isInteger(status) && status >= 200 && status <= 599;
}

function replaceHeaders(target: Headers, source: Headers): void {
  for (const name of [...target.keys()]) target.delete(name);
  for (const [name, value] of source) target.append(name, value);
}

/** Passes each other member of `Response` on, and the slots in which Node.js 20 keeps its state. */
function completePrototype(): typeof Response {
  const { prototype } = TextResponse;
  const slots = Object.getOwnPropertySymbols(new Response());
  for (const name of [...Reflect.ownKeys(Response.prototype), ...slots]) {
    if (name === Symbol.toStringTag) continue;
    const { value, enumerable = false } =
      Object.getOwnPropertyDescriptor(Response.prototype, name) ?? {};
    const member = Object.getOwnPropertyDescriptor(prototype, name) ??
      (typeof value === "function" ? passedMethod(value) : passedProperty(name));
    Object.defineProperty(prototype, name, { ...member, enumerable });
  }
  Object.defineProperty(prototype, "constructor", { value: Response, configurable: true });
  Object.setPrototypeOf(prototype, Response.prototype);
  return Response;
}

function passedMethod(method: (...args: unknown[]) => unknown): PropertyDescriptor {
  function value(this: TextResponse, ...args: unknown[]): unknown {
    return method.apply(TextResponse.real(this), args);
  }
  return { configurable: true, writable: true, value };
}

function passedProperty(name: string | symbol): PropertyDescriptor {
  function get(this: TextResponse): unknown {
    return Reflect.get(TextResponse.real(this), name);
  }
  return { configurable: true, get };
}
