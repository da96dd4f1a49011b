/** The HTTP side of a session: its cookie, its response's cache headers, and its request's outcome. */
import type { Context, Next } from "../context.ts";
import type { CookieOptions } from "../cookies.ts";
import { HttpError } from "../http_error.ts";
import { isFiniteStream, isStreaming, listOf } from "../request/headers.ts";
import { ACCEPT, WATCH } from "../request/request_link.ts";
import { isUpgrade } from "../response/copy_response.ts";
import { fieldsOf } from "../response/text_response.ts";
import type { ResponseWatcher } from "../response/types.ts";
import { mayHideWholeBody } from "../server/hidden_body.ts";
import { bodyOf } from "../server/http1_response.ts";
import type { Found } from "./_session_keepers.ts";
import type { Linked, SessionLink, Visit } from "./_session_link.ts";

/** The name of the session's cookie, and how it is set. */
interface SessionCookie {
  readonly name: string;
  readonly options: CookieOptions;
}

/**
 * Takes a session through one request. That lasts beyond the middleware: outer middleware and
 * `onError` can still use the session, or replace the response.
 */
export class SessionVisit implements Visit, ResponseWatcher {
  readonly #context: Context;
  readonly #cookie: SessionCookie;
  readonly #found: Found | undefined;
  #link!: SessionLink;
  #session!: Linked;
  #hasSetCookie = false;
  /** Whether the handler's response has a body that is made after its headers are sent. */
  #isStreamed = false;
  /** The last error that has taken changes back. */
  #failure: { readonly error: unknown } | undefined;

  /** It disposes of `found` when the response is final. */
  constructor(context: Context, cookie: SessionCookie, found: Found | undefined) {
    this.#context = context;
    this.#cookie = cookie;
    this.#found = found;
  }

  /** Runs the rest of the chain, and saves the session. Call it first, and once. */
  async run(link: SessionLink, session: Linked, next: Next): Promise<Response> {
    const c = this.#context;
    this.#link = link;
    this.#session = session;
    if (!c[WATCH](this)) {
      // A timeout has responded while the session was read.
      if (c.res.status >= 500) this.#link.rollBack(this.#session);
      this.#close();
    }

    let response: Response;
    try {
      response = await next();
      if (response.status >= 500) this.#link.rollBack(this.#session);
    } catch (error) {
      this.onError(error);
      throw error;
    } finally {
      await this.#link.settle(this.#session);
    }

    this.#isStreamed = hasOpenBody(response);
    return this.#marked(response);
  }

  setCookie(value: string): void {
    this.#context.setCookie(this.#cookie.name, value, this.#cookie.options);
    this.#hasSetCookie = true;
    keepPrivate(this.#context);
  }

  deleteCookie(): void {
    this.#context.deleteCookie(this.#cookie.name, this.#cookie.options);
  }

  waitUntil(work: Promise<unknown>): void {
    this.#context.waitUntil(work);
  }

  onError(error: unknown): void {
    this.#isStreamed = false;
    // Middleware that passes an error on may have left a message about it.
    if (isRefusal(error) || (this.#failure !== undefined && this.#failure.error === error)) return;
    this.#failure = { error };
    this.#link.rollBack(this.#session);
  }

  async onResponse(response: Response): Promise<Response> {
    try {
      await this.#link.finish(this.#session, response.status);
    } catch (error) {
      // The context cancels the stream of a response that it has had.
      this.#context.res = response;
      response = await this.#context.errorResponse(error);
      this.#link.rollBack(this.#session);
    } finally {
      this.#close();
    }

    this.#isStreamed ||= !isUpgrade(response) && isStreaming(bodyOf(response));
    return this.#marked(response);
  }

  #close(): void {
    this.#link.close(this.#session);
    this.#found?.[Symbol.dispose]();
  }

  /** Returns the response with the headers that keep it from shared caches, if it needs them. */
  #marked(response: Response): Response {
    const isPersonal = this.#link.isRead || this.#isStreamed;
    if (response.status === 101 || !(isPersonal || this.#hasSetCookie)) return response;

    const c = this.#context;
    c[ACCEPT](response);
    if (this.#hasSetCookie) keepPrivate(c);
    if (isPersonal) markPersonal(c);
    return c.res;
  }
}

/** Whether an error is a handler's way to respond, as with a 401 after counting a wrong password. */
function isRefusal(error: unknown): boolean {
  return (error instanceof HttpError || error instanceof Response) && error.status < 500;
}

/** Whether the program may still be making a body, and could read the session for it. */
function hasOpenBody(response: Response): boolean {
  if (isUpgrade(response)) return false;

  const body = bodyOf(response);
  if (isStreaming(body)) return true;
  if (!(body instanceof ReadableStream) || isFiniteStream(body)) return false;
  // A file has a length.
  return !fieldsOf(response).has("content-length") && !mayHideWholeBody(body);
}

/** A shared cache must not give one visitor's page to the next, unless the handler allows it. */
function markPersonal(c: Context): void {
  const fields = fieldsOf(c.res);
  const varied = listOf(fields.get("vary") ?? "");
  const isShared = /\b(?:public|s-maxage)\b/i.test(fields.get("cache-control") ?? "");
  if (!varied.includes("cookie") && !varied.includes("*")) c.header("vary", "Cookie", "append");
  if (!isShared) keepPrivate(c);
}

/** A shared cache must not keep one visitor's cookie for the next. */
function keepPrivate(c: Context): void {
  const rule = c.hasRes ? fieldsOf(c.res).get("cache-control") : null;
  if (rule !== null && /\b(?:private|no-store)\b/i.test(rule)) return;
  const rest = rule?.replace(/\bpublic\b[ \t]*,?[ \t]*|\bs-maxage=\d+[ \t]*,?[ \t]*/gi, "") ?? "";
  c.header("cache-control", rest === "" ? "private" : `private, ${rest}`);
}
