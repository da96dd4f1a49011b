/**
 * Sends a stream with exactly one framing, without holding it in memory. The `fetch()` of each
 * runtime needs other words for that.
 *
 * @module
 */
import { isDeno, runtimeName } from "../../_internal/runtime.ts";

/** A body that can be read again. */
export interface StreamedBody {
  /** The `Content-Length`. Without it, the body goes in chunks. */
  readonly sizeBytes?: number | undefined;
  /** Starts at the first byte. */
  open(): ReadableStream<Uint8Array>;
}

type Send = (init: RequestInit) => Promise<Response>;

/** Deno drops the `Content-Length` of a stream, but takes that of a blob from its `size`. */
function asBlob(body: StreamedBody, sizeBytes: number): Blob {
  return Object.defineProperties(new Blob(), {
    size: { value: sizeBytes },
    stream: { value: () => body.open() },
  });
}

/** Node.js keeps a copy of all that it sends, unless the request can have no second hop. */
async function sendWithoutCopy(send: Send, headers: Headers, body: StreamedBody) {
  try {
    return await send({ headers, body: body.open(), redirect: "error", window: null });
  } catch (error) {
    // This error has no code, and does not tell where the redirect leads.
    if (((error as Error).cause as Error | undefined)?.message !== "unexpected redirect") {
      throw error;
    }
    return await send({ headers, body: body.open() });
  }
}

/** Sends a body. `isNative` says that `send` is the runtime's own `fetch()`. */
export function sendStreamed(
  send: Send,
  given: HeadersInit | undefined,
  body: StreamedBody,
  isNative: boolean,
): Promise<Response> {
  const { sizeBytes } = body;
  const headers = new Headers(given);
  headers.delete("transfer-encoding");
  headers.delete("content-length");
  if (isNative && isDeno()) {
    return send({ headers, body: sizeBytes === undefined ? body.open() : asBlob(body, sizeBytes) });
  }

  if (sizeBytes !== undefined) headers.set("content-length", String(sizeBytes));
  return isNative && runtimeName().startsWith("Node.js")
    ? sendWithoutCopy(send, headers, body)
    : send({ headers, body: body.open() });
}
