/**
 * Node.js after 22 and Bun give a response's text or bytes back only as a stream. That stream ends
 * at once, so reading it first lets the response have a `Content-Length`.
 */
import { concat } from "@std/bytes";
import { isStreaming } from "../request/headers.ts";
import { resume } from "../request/peek_body.ts";
import { isByteStream } from "../request/bound_stream.ts";
import { borrowFrom } from "./body_source.ts";
import { hidesWholeBodies, type Outgoing } from "./http1_response.ts";
import { settlesSoon } from "./turn.ts";

/** Bun splits a large body, and its streams look like a program's own. */
const IS_BUN = "Bun" in globalThis;
const MAX_CHUNKS = IS_BUN ? 16 : 1;

/** Whether a body is a stream that the platform may have made of a text or of bytes. */
export function mayHideWholeBody(body: Outgoing["body"]): body is ReadableStream<Uint8Array> {
  if (!(body instanceof ReadableStream) || !hidesWholeBodies()) return false;
  if (isStreaming(body) || borrowFrom(body) !== undefined) return false;
  return IS_BUN || isByteStream(body);
}

/** Returns the bytes of a stream that ends at once, or else a stream with the same content. */
export async function recoverWholeBody(
  body: ReadableStream<Uint8Array>,
): Promise<Uint8Array | ReadableStream<Uint8Array>> {
  const reader = body.getReader();
  const chunks: Uint8Array[] = [];

  while (true) {
    const reading = reader.read();
    const result = await settlesSoon(reading) ? await reading : undefined;
    if (result?.done) return chunks.length === 1 ? chunks[0]! : concat(chunks);
    if (!(result?.value instanceof Uint8Array) || chunks.length === MAX_CHUNKS) {
      return resume(reader, chunks, reading);
    }

    // A program's own stream may fill the same buffer again at the next read.
    chunks.push(IS_BUN ? new Uint8Array(result.value) : result.value);
  }
}
