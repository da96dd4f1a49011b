/** Cancels the streams of responses that a request has dropped, since they may hold a cursor or a file. */
import { deadline, immediate, systemClock } from "../../_internal/time.ts";
import { isByteStream } from "../request/bound_stream.ts";
import { isStreaming, markStreaming } from "../request/headers.ts";
import { resume } from "../request/peek_body.ts";
import { bodyOf, hidesWholeBodies } from "../server/http1_response.ts";

type Body = ReadableStream<Uint8Array>;

/** The wait where it cannot be known whether a stream will still be read. */
const GRACE_MS = 1_000;

/**
 * The streams of all responses that one request has had. A stream that is locked has a reader, a pipe
 * or a clone, and belongs to that. Any other is cancelled when nothing in the request can read it any
 * more: after the body that is sent, which may wrap it, and after the work of `c.waitUntil()`.
 */
export class UnsentBodies {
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
    if (!mayWrap(sent)) {
      cancel();
      return final;
    }

    const reader = sent.getReader();
    reader.closed.then(cancel, cancel);
    const watched = resume(reader, [], undefined);
    return new Response(isStreaming(sent) ? markStreaming(watched) : watched, final);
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
