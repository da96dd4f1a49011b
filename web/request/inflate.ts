/** Bodies with a content coding: RFC 9110, section 8.4. */
import type { Readable } from "node:stream";
import { builtIn, requireBuiltIn } from "../../_internal/built_in.ts";
import { listOf } from "./headers.ts";
import { HttpError } from "../http_error.ts";
import { contentOf } from "./body_readers.ts";
import { LazyRequest, type RequestSource } from "../server/http1_request.ts";

/** The most codings of one body: each costs an engine. */
const MAX_CODINGS = 2;

/** A coding's decoder in `node:zlib`, and its format in a `DecompressionStream`. */
interface Engine {
  readonly create: "createGunzip" | "createInflate" | "createBrotliDecompress";
  readonly format?: CompressionFormat;
}

const ENGINES: Readonly<Record<string, Engine>> = {
  gzip: { create: "createGunzip", format: "gzip" },
  "x-gzip": { create: "createGunzip", format: "gzip" },
  deflate: { create: "createInflate", format: "deflate" },
  br: { create: "createBrotliDecompress" },
};

function canDecode(coding: string): boolean {
  if (!Object.hasOwn(ENGINES, coding)) return false;
  return ENGINES[coding]!.format !== undefined || builtIn("node:zlib") !== undefined;
}

/**
 * The codings to undo, in that order; none where one is not known, as the handler has to deal with such a
 * body itself.
 */
export function codingsOf(headers: Headers): string[] {
  const codings = listOf(headers.get("content-encoding") ?? "")
    .filter((coding) => coding !== "identity");
  const isKnown = codings.length <= MAX_CODINGS &&
    codings.every(canDecode);
  return isKnown ? codings.reverse() : [];
}

/**
 * Undoes codings as the bytes come. Errors of any stage reach the reader, and ending early stops all of
 * them. `Duplex.toWeb()` cannot be used: it throws uncaught when its reader cancels.
 */
export function decode(source: AsyncIterable<Uint8Array>, codings: readonly string[]): Readable {
  const { pipeline, Readable } = requireBuiltIn("node:stream", "unpack a body");
  const zlib = requireBuiltIn("node:zlib", "unpack a body");
  // `pipeline()` stops listening when its input ends, but a damaged end is found later.
  const ignore = () => {};
  return codings.reduce<Readable>(
    (stream, coding) =>
      pipeline(stream, zlib[ENGINES[coding]!.create](), ignore).on("error", ignore),
    Readable.from(source, { objectMode: false }),
  );
}

/** Decoded bytes, read one chunk at a time. */
interface Decoding {
  read(): Promise<IteratorResult<Uint8Array, unknown> | ReadableStreamReadResult<Uint8Array>>;
  stop(): void;
}

function startDecoding(source: ReadableStream<Uint8Array>, codings: readonly string[]): Decoding {
  if (builtIn("node:zlib") !== undefined) {
    const stream = decode(source, codings);
    const chunks = stream[Symbol.asyncIterator]();
    return { read: () => chunks.next(), stop: () => void stream.destroy() };
  }

  const reader = codings.reduce(
    (stream, coding) => stream.pipeThrough(new DecompressionStream(ENGINES[coding]!.format!)),
    source as ReadableStream<Uint8Array<ArrayBuffer>>,
  ).getReader();
  return { read: () => reader.read(), stop: () => void reader.cancel().catch(() => {}) };
}

/** The same request with its body unpacked, if it came compressed. */
export function inflated(request: Request, maxBytes: number): Request {
  if (!LazyRequest.hasField(request, "content-encoding")) return request;
  const codings = codingsOf(request.headers);
  if (codings.length === 0 || request.body === null) return request;
  const body = (): ReadableStream<Uint8Array> => inflate(request.body!, codings, maxBytes);
  const source: RequestSource = {
    request,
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
      new Request(
        request.url,
        {
          method: request.method,
          signal: request.signal,
          cf: Reflect.get(request, "cf"),
          headers,
          body: body(),
          duplex: "half",
        } as RequestInit,
      ),
    readBody: () => contentOf(new Response(body())),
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
  const decoding = startDecoding(source, codings);
  let size = 0;
  return new ReadableStream<Uint8Array>({
    async pull(controller) {
      let result: Awaited<ReturnType<Decoding["read"]>>;
      try {
        result = await decoding.read();
      } catch (error) {
        if (error instanceof HttpError) throw error;
        throw new HttpError(400, "Cannot unpack the request's body: it is damaged", {
          cause: error,
        });
      }
      if (result.done) return controller.close();
      size += result.value.byteLength;
      if (size > maxBytes) {
        decoding.stop();
        throw new HttpError(413, "Request body too large");
      }
      // Node's buffers are parts of larger ones: a copy can be handed over.
      controller.enqueue(new Uint8Array(result.value));
    },
    cancel: decoding.stop,
  }, { highWaterMark: 0 });
}
