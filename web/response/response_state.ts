/** The response of one request, as it passes from the handler through the middleware. */
import { type Guarded, UPGRADE_GUARD } from "../../_internal/net/request_copies.ts";
import { isDeno } from "../../_internal/runtime.ts";
import { deadline, immediate, systemClock } from "../../_internal/time.ts";
import { identityOf } from "../cookies.ts";
import type { ConnectionInfo } from "../handler.ts";
import { isByteStream, watchStream } from "../request/bound_stream.ts";
import { HostConnection } from "../request/connection_of.ts";
import { isSharedField } from "../request/headers.ts";
import { bodyOf, hidesWholeBodies } from "../server/http1_response.ts";
import { forgetOwner, hasCookies, isOwned, newOwner, noteOwner, ownerOf } from "./cookie_owners.ts";
import { copyResponse, isTakenOver, toPlatformResponse, withKnownLength } from "./copy_response.ts";
import { isForeign } from "./decoded_response.ts";
import {
  describesBody,
  fitsError,
  isCookie,
  setEarly,
  setLate,
  type StagedHeader,
  stagedOf,
  withHeaders,
} from "./staged_headers.ts";
import { fieldsOf, TAKES_TEXT } from "./text_response.ts";
import type { HeaderMode, ResponseWatcher } from "./types.ts";

/** Deno takes a stand-in wherever it takes a response, but sends its own faster. */
const REPLACES_STAND_INS = /* @__PURE__ */ isDeno();

const UNREADABLE: PropertyDescriptor = {
  configurable: true,
  get() {
    throw new TypeError(
      "Cannot read the status of c.res: there is no response yet, or next() has rejected; " +
        "catch its error, or wrap a middleware for Hono in fromHono()",
    );
  },
};

/** Hides the 200 of a placeholder, which a log would take for a success. */
const NO_STATUS = { status: UNREADABLE, ok: UNREADABLE };

/**
 * Holds the current response and the headers that were set for it. It changes only copies, so that
 * one user's headers never reach a response that the program keeps.
 */
export class ResponseState {
  /** The request that is answered. Middleware may replace it. */
  request: Request;
  /** This request's own copy of the response, unless it needed none and has been handed over. */
  #response: Response | undefined;
  /** The value of `c.res = …`, which its maker may change until the response is next needed. */
  #assigned: Response | undefined;
  #isHandedOver = false;
  #draft: Response | undefined;
  /** All headers that were set on the context, in order: each response in turn gets them. */
  #staged: StagedHeader[] | undefined;
  /** The response that `#response` is a copy of. */
  #copied: Response | undefined;
  /** Stands for this request as the owner of cookies, once a response has had some. */
  #identity: string | undefined;
  #hasMiddleware = false;
  /** Those that have not seen the final response yet, the innermost last. */
  #watchers: ResponseWatcher[] | undefined;
  #unsent: UnsentBodies | undefined;

  constructor(request: Request) {
    this.request = request;
  }

  /** Whether there is a response to read. */
  get exists(): boolean {
    return this.#response !== undefined || this.#assigned !== undefined;
  }

  /** Returns the response, or else a placeholder whose headers count as set. */
  current(): Response {
    this.#takeAssigned();
    return this.#response ?? (this.#draft ??= Object.defineProperties(new Response(), NO_STATUS));
  }

  /** Replaces the response, or removes it. */
  assign(response: Response | undefined): void {
    this.#takeAssigned();
    if (response === undefined) {
      this.#response = this.#copied = undefined;
      return;
    }
    // A 304 has the fields of the response that it stands for: RFC 9110, section 15.4.5.
    if (response.status === 304 && this.#response !== undefined && response !== this.#response) {
      const fields = stagedOf(this.#response).filter(({ name }) =>
        name === "content-location" || !describesBody(name)
      );
      response = withHeaders(copyResponse(response), fields, setEarly);
    }
    this.#takeDraft();
    this.#assigned = response;
  }

  /** Removes a response if it is the current one, and has not been handed over. */
  drop(response: Response): void {
    if (response === this.#response && !this.#isHandedOver) this.assign(undefined);
  }

  #takeAssigned(): void {
    if (this.#assigned !== undefined) this.accept(this.#assigned);
  }

  /** Treats the headers of the draft as set on the context. */
  #takeDraft(): void {
    if (this.#draft === undefined) return;
    const fields = stagedOf(this.#draft);
    // A handler may send the placeholder itself.
    for (const name of Object.keys(NO_STATUS)) Reflect.deleteProperty(this.#draft, name);
    this.#draft = undefined;
    for (const { name, value } of fields) this.setHeader(name, value, "set");
  }

  /** Adds a `Set-Cookie` header, in place of those for the same cookie. */
  setCookie(cookie: string): void {
    this.#takeAssigned();
    const identity = identityOf(cookie);
    const stays = ({ name, value }: StagedHeader) =>
      name !== "set-cookie" || identityOf(value) !== identity;
    this.#staged = this.#staged?.filter(stays);

    const values = this.#response === undefined ? [] : fieldsOf(this.#response).getSetCookie();
    const present = values.map((value) => ({ name: "set-cookie", value, mode: "append" } as const));
    this.#change(present.filter(stays), "set-cookie");
    this.setHeader("set-cookie", cookie, "append");
  }

  /** Sets a header on the current response and on later ones. `undefined` removes it. */
  setHeader(name: string, value: string | undefined, mode: HeaderMode): void {
    this.#takeDraft();
    this.#takeAssigned();
    if (value === undefined) {
      this.unstage(name);
      return this.#change([], name);
    }
    if (mode === "set" && this.#staged !== undefined && !isSharedField(name)) this.unstage(name);

    const header = { name, value, mode };
    (this.#staged ??= []).push(header);
    this.#change([header]);
  }

  /** Removes a header from the response, if there is one yet, and then puts others on it. */
  #change(added: readonly StagedHeader[], removed?: string): void {
    const response = this.#response;
    if (response === undefined || this.#isHandedOver) return;
    this.#response = withHeaders(response, added, setLate, removed);
    if (this.#response !== response) this.#copied = response;
    this.#noteCookies(added);
  }

  #noteCookies(added: readonly StagedHeader[]): void {
    if (added.some(isCookie)) this.#claimCookies(this.#response!);
  }

  #claimCookies(response: Response): void {
    noteOwner(response, this.#identity ??= newOwner());
  }

  /** Forgets the values that were set for a header. */
  unstage(name: string): void {
    const isSame = (header: StagedHeader) =>
      header.name.length === name.length && header.name.toLowerCase() === name.toLowerCase();
    if (this.#staged?.some(isSame)) this.#staged = this.#staged.filter((header) => !isSame(header));
  }

  /** Makes a copy of a response the current one, with the headers that were set on the context. */
  accept(response: Response): Response {
    const accepted = this.#adopt(response);
    if (hasCookies(accepted)) this.#claimCookies(accepted);
    return accepted;
  }

  #adopt(response: Response): Response {
    this.#assigned = undefined;
    this.#takeDraft();
    const before = this.#response;
    if (response === before) return response;
    (this.request as Guarded)[UPGRADE_GUARD]?.note(response);
    // A layer that kept the original: the copy has all that was set since.
    if (before !== undefined && response === this.#copied) return before;

    const copy = copyResponse(response, this);
    const owner = ownerOf(copy);
    if (owner !== undefined && owner !== this.#identity) {
      fieldsOf(copy).delete("set-cookie");
      forgetOwner(copy);
    }
    this.#copied = response;
    if (this.#staged === undefined) return this.#response = copy;

    // One that takes another's place describes its own body.
    const staged = before === undefined
      ? this.#staged
      : this.#staged.filter(({ name }) => !describesBody(name));
    return this.#response = withHeaders(copy, staged, setEarly);
  }

  /** Notes the stream of a response, to cancel it if another response is sent. */
  noteStream(body: ReadableStream<Uint8Array> | null): void {
    if (body !== null) this.#unsentBodies().add(body);
  }

  /** Cancels the final response's stream if its exchange ends without it, as behind a wrapper. */
  cancelIfDropped(final: Response, info: ConnectionInfo): void {
    const body = final.bodyUsed ? null : bodyOf(final);
    if (!mayWrap(body)) return;

    const onEnd = () => {
      if (!body.locked && !final.bodyUsed && !isTakenOver(final)) this.noteStream(body);
    };
    HostConnection.completedOf(info)?.then(onEnd, onEnd);
  }

  /** Keeps the streams of dropped responses readable until some work has ended. */
  keepStreamsFor(work: Promise<unknown>): void {
    this.#unsentBodies().waitFor(work);
  }

  #unsentBodies(): UnsentBodies {
    return this.#unsent ??= new UnsentBodies(this.#isHandedOver);
  }

  /** Cancels the streams of all responses but the final one, and returns that in the form to send. */
  dropOthers(final: Response): Response {
    return this.#unsent?.close(final) ?? final;
  }

  /** The value that was set for a header, which overrides a helper's default. */
  chosen(name: string): string | undefined {
    return this.#staged?.findLast((header) =>
      header.mode === "set" && header.name.toLowerCase() === name
    )?.value;
  }

  /** Drops the response after an error, with the headers that do not fit an error. */
  discard(error: unknown): void {
    this.noteError(error);
    this.#takeDraft();
    // A response that was assigned has not been copied yet.
    const assigned = this.#assigned;
    const body = assigned?.bodyUsed === false ? bodyOf(assigned) : null;
    if (body instanceof ReadableStream) this.noteStream(body);
    // The response that an outer layer may have had is void, but not what the layers had set.
    this.#response = this.#copied = this.#assigned = undefined;
    this.#staged = this.#staged?.filter(fitsError);
  }

  /**
   * Whether a response may be a stand-in: for a server that knows them, or until it is handed over.
   * Each copy of the platform's own costs as much as making it.
   */
  get takesStandIns(): boolean {
    const isCopied = this.#hasMiddleware || this.#staged !== undefined;
    return this.#serverTakesStandIns() || (REPLACES_STAND_INS && isCopied && !this.#isHandedOver);
  }

  #serverTakesStandIns(): boolean {
    return (this.request as { [TAKES_TEXT]?: boolean })[TAKES_TEXT] === true;
  }

  /** Notes that the response will pass through middleware. */
  expectCopies(): void {
    this.#hasMiddleware = true;
  }

  /** Adds a watcher, and tells whether that was in time. */
  watch(watcher: ResponseWatcher): boolean {
    if (this.#isHandedOver) return false;
    (this.#watchers ??= []).push(watcher);
    return true;
  }

  noteError(error: unknown): void {
    for (const watcher of this.#watchers ?? []) watcher.onError(error);
  }

  /** Gives the final response to the next watcher, if one is left. */
  callWatcher(response: Response): Promise<Response> | undefined {
    return this.#watchers?.pop()?.onResponse(response);
  }

  /** Returns the final response, which later headers no longer change. */
  handOver(response: Response): Response {
    // Otherwise the program never sees the copy that gets the cookies.
    const mayBeKept = this.#hasMiddleware || this.exists;
    const needsCopy = this.#staged !== undefined || this.#draft !== undefined ||
      this.request.method === "HEAD" || isForeign(response) || isOwned(response);
    let final = response;
    if (mayBeKept) final = this.accept(response);
    else if (needsCopy) final = this.#adopt(response);

    // Another application may pass this one on, cookies included.
    if (this.#identity !== undefined) {
      final = copyResponse(final);
      forgetOwner(final);
    }
    if (REPLACES_STAND_INS && !this.#serverTakesStandIns()) {
      final = toPlatformResponse(final);
      if (this.#hasMiddleware) final = withKnownLength(final);
    }

    this.#response = final = this.dropOthers(final);
    this.#isHandedOver = true;
    return final;
  }
}

type Body = ReadableStream<Uint8Array>;

/** The wait where it cannot be known whether a stream will still be read. */
const GRACE_MS = 1_000;

/**
 * Cancels the streams of responses that a request has dropped, since they may hold a cursor or a file.
 * A stream that is locked has a reader, a pipe or a clone, and belongs to that. Any other is cancelled
 * after the body that is sent, which may wrap it, and after the work of `c.waitUntil()`.
 */
class UnsentBodies {
  readonly #streams = new Set<Body>();
  /** Work that began before there was a stream. It may be the producer, and end only with it. */
  readonly #earlyWork = new Set<Promise<unknown>>();
  readonly #laterWork = new Set<Promise<unknown>>();
  #isClosed: boolean;

  /** `isClosed` tells whether the request has had its final response already. */
  constructor(isClosed: boolean) {
    this.#isClosed = isClosed;
  }

  /** Notes the stream of a response, which may be the one that is sent. */
  add(stream: Body): void {
    if (!this.#isClosed) return void this.#streams.add(stream);

    // The middleware that has responded without it is yet to see it, and mostly takes it at once.
    const cancel = () => Promise.allSettled(this.#earlyWork).then(() => this.#cancel([stream]));
    immediate(() => {
      if (!stream.locked) systemClock.after(GRACE_MS, cancel).unref();
    });
  }

  /** Notes work that may read a stream after the response. */
  waitFor(work: Promise<unknown>): void {
    const pending = this.#streams.size === 0 && !this.#isClosed ? this.#earlyWork : this.#laterWork;
    pending.add(work);
    work.then(() => pending.delete(work), () => pending.delete(work));
  }

  /** Takes the final response, and returns it in the form to send. */
  close(final: Response): Response {
    this.#isClosed = true;
    if (this.#streams.size === 0) return final;

    const unread = [...this.#streams].filter((stream) => !stream.locked);
    this.#streams.clear();
    const sent = unread.length === 0 || final.bodyUsed ? null : bodyOf(final);
    const unsent = unread.filter((stream) => stream !== sent);
    if (unsent.length === 0) return final;

    const cancel = () => void this.#cancel(unsent.reverse());
    if (mayWrap(sent)) return new Response(watchStream(sent, cancel), final);
    cancel();
    return final;
  }

  async #cancel(streams: readonly Body[]): Promise<void> {
    if (this.#earlyWork.size > 0) {
      await deadline(Promise.allSettled(this.#earlyWork), GRACE_MS, () => {});
    }
    while (this.#laterWork.size > 0) await Promise.allSettled(this.#laterWork);

    // The lock stays, so that a later reader gets an error instead of an empty body.
    for (const stream of streams) {
      if (!stream.locked) stream.getReader().cancel().catch(() => {});
    }
  }
}

/** Whether a body may be a program's stream, which can begin to read another at any time. */
function mayWrap(body: unknown): body is Body {
  if (!(body instanceof ReadableStream) || body.locked) return false;
  return !(hidesWholeBodies() && isByteStream(body));
}
