/** The response to `HEAD`, made of the response to `GET`. */
import { isEventStream, isStreaming } from "../request/headers.ts";
import { peekBody } from "../request/peek_body.ts";
import { bodyOf } from "../server/http1_response.ts";

/** Longest body that is made for `HEAD` only to tell its length. */
const MAX_HEAD_BYTES = 1024 * 1024;

/** Drops the body of a response that has one. */
export function headOf(response: Response): Response | Promise<Response> {
  const { body, headers } = response;
  const isSettled = isStreaming(body!) || isEventStream(headers) ||
    headers.has("content-length") ||
    headers.has("content-encoding");
  if (!isSettled) return measuredHead(response);

  body!.cancel().catch(() => {});
  return new Response(null, response);
}

/** The same headers without the body, and the body's length if it ends soon. */
async function measuredHead(response: Response): Promise<Response> {
  const peeked = await peekBody(bodyOf(response)!, MAX_HEAD_BYTES, { mayBeEndless: true });
  const head = new Response(null, response);
  if (peeked.isComplete) head.headers.set("content-length", String(peeked.bytes.byteLength));
  else if (peeked.body instanceof ReadableStream) peeked.body.cancel().catch(() => {});
  return head;
}
