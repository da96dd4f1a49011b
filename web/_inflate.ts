/** Bodies with a content coding: RFC 9110, section 8.4. */
import { type Duplex, pipeline, Readable } from "node:stream";
import { createBrotliDecompress, createGunzip, createInflate } from "node:zlib";
import { listOf } from "./_headers.ts";
import { HttpError } from "./http_error.ts";
import { LazyRequest, type RequestSource } from "./server/http1_request.ts";

/** The most codings of one body: each costs an engine. */
const MAX_CODINGS = 2;

const ENGINES: Readonly<Record<string, () => Duplex>> = {
  gzip: createGunzip,
  "x-gzip": createGunzip,
  deflate: createInflate,
  br: createBrotliDecompress,
};

/**
 * The codings to undo, in that order; none where one is not known, as the handler has to deal with such a
 * body itself.
 */
export function codingsOf(headers: Headers): string[] {
  const codings = listOf(headers.get("content-encoding") ?? "")
    .filter((coding) => coding !== "identity");
  const isKnown = codings.length <= MAX_CODINGS &&
    codings.every((coding) => Object.hasOwn(ENGINES, coding));
  return isKnown ? codings.reverse() : [];
}

/**
 * Undoes codings as the bytes come. Errors of any stage reach the reader, and ending early stops all of
 * them. `Duplex.toWeb()` cannot be used: it throws uncaught when its reader cancels.
 */
export function decode(source: AsyncIterable<Uint8Array>, codings: readonly string[]): Readable {
  return codings.reduce<Readable>(
    (stream, coding) => pipeline(stream, ENGINES[coding]!(), () => {}),
    Readable.from(source, { objectMode: false }),
  );
}

/** The same request with its body unpacked, if it came compressed. */
export function inflated(request: Request, maxBytes: number): Request {
  if (!request.headers.has("content-encoding")) return request;
  const codings = codingsOf(request.headers);
  if (codings.length === 0) return request;
  const body = (): ReadableStream<Uint8Array> => inflate(request.body!, codings, maxBytes);
  const source: RequestSource = {
    method: request.method,
    hasBody: true,
    get bodyTaken() {
      return request.bodyUsed;
    },
    get signal() {
      return request.signal;
    },
    url: () => request.url,
    makeHeaders: () => {
      const headers = new Headers(request.headers);
      headers.delete("content-encoding");
      headers.delete("content-length");
      return headers;
    },
    makeRequest: (headers) =>
      new Request(request, { headers, body: body(), duplex: "half" } as RequestInit),
    readBody: () => new Response(body()).bytes(),
  };
  return new LazyRequest(source) as unknown as Request;
}

/**
 * Unpacks a body as it comes. A few bytes can stand for gigabytes: the limit is on what comes out.
 *
 * The stream fails with an {@linkcode HttpError}: 413 beyond `maxBytes`, 400 where the body is damaged.
 */
function inflate(
  source: ReadableStream<Uint8Array>,
  codings: readonly string[],
  maxBytes: number,
): ReadableStream<Uint8Array> {
  const stream = decode(source, codings);
  const chunks = stream[Symbol.asyncIterator]();
  let size = 0;
  return new ReadableStream<Uint8Array>({
    async pull(controller) {
      let result: IteratorResult<Uint8Array>;
      try {
        result = await chunks.next();
      } catch (error) {
        if (error instanceof HttpError) throw error;
        throw new HttpError(400, "Cannot unpack the request's body: it is damaged", {
          cause: error,
        });
      }
      if (result.done) return controller.close();
      size += result.value.byteLength;
      if (size > maxBytes) {
        stream.destroy();
        throw new HttpError(413, "Request body too large");
      }
      // Node's buffers are parts of larger ones: a copy can be handed over.
      controller.enqueue(new Uint8Array(result.value));
    },
    cancel: () => void stream.destroy(),
  }, { highWaterMark: 0 });
}
