/** Tells a client that left from a response that was sent: `Deno.serve` aborts a request's signal for both. */
import { boundAbortController } from "../../_internal/async_context.ts";
import { isStreaming, markStreaming } from "./headers.ts";
import type { ConnectionInfo } from "../handler.ts";
import { readResponse } from "../server/http1_response.ts";

/** Whether a request came through `Deno.serve`. Our own servers give a local address. */
export function isOfDenoServe(info: ConnectionInfo): boolean {
  return info.localAddr === undefined && "completed" in info;
}

/** Follows a request's signal until there is a response, and from then on the response's body. */
export class DisconnectWatch {
  readonly #controller = boundAbortController();
  #followed: AbortSignal | undefined;
  #hasResponse = false;

  /** A signal that aborts only if the client cannot receive the whole response. */
  signalOf(request: Request): AbortSignal {
    if (!this.#hasResponse && this.#followed !== request.signal) this.#follow(request.signal);
    return this.#controller.signal;
  }

  #follow(signal: AbortSignal): void {
    this.#followed = signal;
    const forward = () => {
      if (!this.#hasResponse) this.#controller.abort(signal.reason);
    };
    if (signal.aborted) forward();
    else signal.addEventListener("abort", forward, { once: true });
  }

  /** Returns the response to send. A body that is cancelled or fails aborts the signal. */
  watch(response: Response): Response {
    const { body } = readResponse(response);
    this.#hasResponse = true;
    if (!(body instanceof ReadableStream)) return response;

    const reader = body.getReader();
    reader.closed.catch((error) => this.#controller.abort(error));
    const watched = new ReadableStream<Uint8Array>({
      async pull(controller) {
        const { done, value } = await reader.read();
        if (done) controller.close();
        else controller.enqueue(value);
      },
      cancel: (reason) => {
        this.#controller.abort();
        return reader.cancel(reason);
      },
    }, { highWaterMark: 0 });
    return new Response(isStreaming(body) ? markStreaming(watched) : watched, response);
  }
}
