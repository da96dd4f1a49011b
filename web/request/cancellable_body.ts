import { streamOf } from "../server/body_source.ts";

/** The boundary that Node.js gives the body of a `FormData`. */
const NODE_BOUNDARY = "boundary=----formdata-undici-";

/**
 * Returns a request's body for a reader that may give up halfway. Node.js 24 goes on writing to the
 * cancelled stream of a `FormData`, and the error ends the process, so it is only left unread.
 */
export function cancellableBody(
  body: ReadableStream<Uint8Array>,
  contentType: string | null,
): ReadableStream<Uint8Array> {
  if (!contentType?.includes(NODE_BOUNDARY)) return body;

  const reader = body.getReader();
  return streamOf({ read: async () => (await reader.read()).value ?? null });
}
