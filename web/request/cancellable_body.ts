import { streamOf } from "../server/body_source.ts";

/** The boundary that Node.js gives the body of a `FormData`. */
const NODE_BOUNDARY = "boundary=----formdata-undici-";

/**
 * Whether a body may be cancelled halfway. Node.js 24 goes on writing to the cancelled stream of a
 * `FormData`, and the error ends the process, so that is only left unread.
 */
export function isCancellable(contentType: string | null): boolean {
  return !contentType?.includes(NODE_BOUNDARY);
}

/** Returns a request's body for a reader that may give up halfway. */
export function cancellableBody(
  body: ReadableStream<Uint8Array>,
  contentType: string | null,
): ReadableStream<Uint8Array> {
  if (isCancellable(contentType)) return body;

  const reader = body.getReader();
  return streamOf({ read: async () => (await reader.read()).value ?? null });
}
