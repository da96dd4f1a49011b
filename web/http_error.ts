import { errorPhrase } from "./response/status_text.ts";
import { HEADERS } from "./_options.ts";
import { takeBody } from "../_internal/net/take_body.ts";
import { checkOptions, type OptionRules } from "../_internal/options.ts";

const RULES: OptionRules<HttpErrorOptions> = { cause: "any", headers: HEADERS, expose: "boolean" };

const INIT_RULES: OptionRules<HttpErrorInit> = { ...RULES, message: "string", res: "object" };

/**
 * Options of an {@linkcode HttpError}.
 *
 * @category Application
 */
export interface HttpErrorOptions extends ErrorOptions {
  /** Headers of the response, e.g. `Retry-After`. @default {none} */
  headers?: HeadersInit;
  /**
   * Whether the client sees the message.
   *
   * @default {true for 4xx, false for 5xx}
   */
  expose?: boolean;
}

/**
 * The second argument of an {@linkcode HttpError} as Hono's `HTTPException` takes it.
 *
 * @category Application
 */
export interface HttpErrorInit extends HttpErrorOptions {
  /**
   * The message. Unless `expose` says otherwise, the client sees it with any status.
   *
   * @default {the status's reason phrase}
   */
  message?: string;
  /** A response whose body and headers are sent, with the error's status. @default {none} */
  res?: Response;
}

/**
 * A failure that has an HTTP status. Thrown anywhere below an {@linkcode App}, it becomes a
 * plain-text response. The body is the message if `expose` is true, and otherwise the status's
 * reason phrase.
 *
 * @example Usage
 * ```ts
 * import { App, HttpError } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App();
 * app.get("/users/:id", () => {
 *   throw new HttpError(404, "No such user");
 * });
 *
 * const response = await app.request("/users/7");
 * assertEquals(response.status, 404);
 * assertEquals(await response.text(), "No such user");
 * ```
 *
 * @category Start here
 */
export class HttpError extends Error {
  /** The stable name of the class. */
  override name = "HttpError";
  /** The stable code of the failure. */
  readonly code = "ERR_HTTP_STATUS";
  /** The status of the response. */
  readonly status: number;
  /** Headers of the response. */
  readonly headers: HeadersInit | undefined;
  /** Whether the client sees the message. */
  readonly expose: boolean;
  readonly #response: Response | undefined;

  /**
   * Makes an error with a status from 400 to 599; the message defaults to the status's usual text.
   *
   * @throws {RangeError} If the status is not an integer from 400 to 599.
   */
  constructor(status: number, message?: string | HttpErrorInit, options: HttpErrorOptions = {}) {
    if (!Number.isInteger(status) || status < 400 || status > 599) {
      throw new RangeError(
        `Cannot make an HTTP error: ${status} is not a status from 400 to 599; for another, throw a Response`,
      );
    }
    const init: HttpErrorInit = isInit(message)
      ? { expose: true, ...checkOptions("HttpError", message, INIT_RULES) }
      : checkOptions("HttpError", options, RULES);
    super((isInit(message) ? init.message : message) ?? errorPhrase(status), init);
    this.status = status;
    this.headers = init.headers;
    this.expose = init.expose ?? status < 500;
    this.#response = init.res;
  }

  /** The response: plain text, unless the error was given one. */
  toResponse(): Response {
    const given = this.#response;
    if (given !== undefined) {
      return new Response(takeBody(given), { status: this.status, headers: given.headers });
    }

    const headers = new Headers(this.headers);
    if (!headers.has("content-type")) headers.set("content-type", "text/plain;charset=UTF-8");
    const text = this.expose ? this.message : errorPhrase(this.status);
    return new Response(text, { status: this.status, headers });
  }

  /**
   * {@linkcode HttpError.toResponse} under the name that Hono calls.
   *
   * @internal
   */
  getResponse(): Response {
    return this.toResponse();
  }
}

/** An `Error` in the place of the message is a message. */
function isInit(message: string | HttpErrorInit | undefined): message is HttpErrorInit {
  return typeof message === "object" && message !== null && !(message instanceof Error);
}
