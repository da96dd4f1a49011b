import { concat } from "@std/bytes";
import type { Transform } from "node:stream";
import { builtIn } from "../../_internal/built_in.ts";
import { isWorkerd } from "../../_internal/runtime.ts";
import { checkOptions, checkValue, oneOf, type OptionRules } from "../../_internal/options.ts";
import {
  addVary,
  type Fields,
  isStreaming,
  markFinite,
  markStreaming,
  withBody,
} from "../request/headers.ts";
import { peekBody } from "../request/peek_body.ts";
import type { Middleware } from "../context.ts";
import { bodyOf } from "../server/http1_response.ts";
import { markBound } from "../request/bound_stream.ts";
import { withWholeBody } from "../response/copy_response.ts";
import { requestField } from "../request/request_field.ts";
import { fieldsOf } from "../response/text_response.ts";

const ENCODING = oneOf("br", "gzip", "deflate");

const RULES: OptionRules<CompressOptions> = {
  encodings: "array",
  thresholdBytes: "nonNegative",
};

const POLICY = {
  advice: {
    encoding: 'Write encodings: ["gzip"].',
    contentTypeFilter: "Text types are compressed; leave out paths with except().",
  },
};

/**
 * A content coding that {@linkcode compress} makes.
 *
 * @category Middleware
 */
export type CompressEncoding = "br" | "gzip" | "deflate";

/**
 * Options of {@linkcode compress}.
 *
 * @category Middleware
 */
export interface CompressOptions {
  /**
   * The encodings, in the order that applies if the client has no preference.
   *
   * @default {["br", "gzip", "deflate"]}
   */
  encodings?: readonly CompressEncoding[];
  /**
   * Smaller bodies are sent as they are, in bytes.
   *
   * @default {1024}
   */
  thresholdBytes?: number;
}

type Zlib = typeof import("node:zlib");

const BROTLI_PARAM_QUALITY = 1;
/** Brotli's default of 11 is for files that are compressed once. */
const BROTLI = { params: { [BROTLI_PARAM_QUALITY]: 4 } };

/** A body that is there at once is compressed in one go up to this size; it blocks for about 1 ms. */
const MAX_SYNC_BYTES = 64 * 1024;

/** How far a stream is read, as long as it has data at hand, to see whether it ends. */
const MAX_PEEKED_BYTES = 1024 * 1024;

const COMPRESSIBLE =
  /^(?:text\/(?!event-stream)|application\/(?:[^;\s]+\+)?(?:json|xml|javascript|wasm|x-ndjson|manifest)|image\/(?:svg\+xml|bmp|x-icon|vnd\.microsoft\.icon)|font\/(?:ttf|otf))/i;

/**
 * Compresses responses with the encoding that the client prefers (`Accept-Encoding` with its
 * weights, RFC 9110 section 12.5.3). It skips small bodies, types that are not known to be text,
 * bodies that are already compressed, partial responses (206), `no-transform` responses and event
 * streams. It makes a strong `ETag` weak, and sets `Vary`. A slow stream is flushed chunk by chunk,
 * once `thresholdBytes` of it have arrived or the grace period of {@linkcode etag} has passed. The
 * body of `c.stream()` is never waited for.
 *
 * Do not compress responses that mix a secret with untrusted input (the BREACH attack).
 *
 * @example Usage
 * ```ts
 * import { App, compress } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App();
 * app.use(compress());
 * app.get("/", (c) => c.text("hello ".repeat(1000)));
 *
 * const response = await app.request("/", { headers: { "accept-encoding": "gzip" } });
 * assertEquals(response.headers.get("content-encoding"), "gzip");
 * const body = response.body!.pipeThrough(new DecompressionStream("gzip"));
 * assertEquals((await new Response(body).text()).length, 6000);
 * ```
 *
 * @category Middleware
 */
export function compress(options: CompressOptions = {}): Middleware {
  options = checkOptions("compress()", options, RULES, POLICY);
  const wanted = options.encodings ?? ["br", "gzip", "deflate"];
  for (const name of wanted) checkValue("compress()", "encodings", name, ENCODING);
  const zlib = builtIn("node:zlib");
  const encodings = wanted.filter((name) => name !== "br" || zlib !== undefined || isWorkerd());
  const thresholdBytes = options.thresholdBytes ?? 1024;
  return async (c, next) => {
    const response = await next();
    const encoding = chooseEncoding(c.lazyReq, encodings);
    if (response.status === 304) {
      // The 200 that the client has was sent by these rules.
      const unchanged = withWholeBody(response, null);
      addVary(fieldsOf(unchanged), "Accept-Encoding");
      if (encoding !== undefined) weakenTag(fieldsOf(unchanged));
      return unchanged;
    }
    const source = bodyOf(response);
    if ((source === null && c.method !== "HEAD") || !isCompressible(response)) return response;

    addVary(fieldsOf(response), "Accept-Encoding");
    const length = fieldsOf(response).get("content-length");
    if (encoding === undefined || (length !== null && Number(length) < thresholdBytes)) {
      return response;
    }
    if (source === null) {
      // HEAD from a handler that made no body: what GET would say, without the length.
      const head = withBody(response, null);
      markCompressed(head.headers, encoding);
      return head;
    }

    // zlib can flush, so only the threshold is worth a wait. The host needs to know the end.
    const usesHost = zlib === undefined || isWorkerd();
    const waiting = { mayBeEndless: true, awaitedBytes: usesHost ? Infinity : thresholdBytes };
    const peeked = isStreaming(source)
      ? { bytes: undefined, isComplete: false, body: response.body }
      : await peekBody(source, Math.max(thresholdBytes, MAX_PEEKED_BYTES), waiting);
    if (peeked.isComplete && peeked.bytes!.byteLength < thresholdBytes) {
      if (source instanceof ReadableStream) return withBody(response, peeked.body);

      // Deno's `text()` drops a byte order mark only from a body of bytes.
      const hasMark = typeof source === "string" && source.startsWith("\ufeff");
      return hasMark ? withWholeBody(response, peeked.bytes!) : response;
    }

    const isStream = isStreaming(source) || (length === null && isStreaming(peeked.body));
    if (usesHost) {
      return compressByHost(withBody(response, peeked.body), encoding, isStream);
    }

    if (peeked.isComplete) {
      const bytes = peeked.bytes!.byteLength <= MAX_SYNC_BYTES
        ? compressBytes(zlib, encoding, peeked.bytes!)
        : await compressInBackground(zlib, encoding, peeked.bytes!);
      const whole = withWholeBody(response, bytes);
      markCompressed(fieldsOf(whole), encoding);
      fieldsOf(whole).set("content-length", String(bytes.byteLength));
      return whole;
    }

    const compressed = markBound(compressStream(zlib, encoding, new Response(peeked.body).body!));
    if (isStream) markStreaming(compressed);
    else if (length !== null) markFinite(compressed);

    const answer = withBody(response, compressed);
    markCompressed(answer.headers, encoding);
    return answer;
  };
}

/** Compresses without `node:zlib`. */
function compressByHost(
  response: Response,
  encoding: CompressEncoding,
  isStream: boolean,
): Response {
  // `CompressionStream` cannot flush, so it would hold back the chunks of a slow stream.
  if (isStream) return response;
  markCompressed(fieldsOf(response), encoding);
  // workerd itself encodes each body as its header says.
  if (isWorkerd()) return response;
  return withBody(
    response,
    response.body!.pipeThrough(new CompressionStream(encoding as CompressionFormat)),
  );
}

function markCompressed(headers: Fields, encoding: CompressEncoding): void {
  headers.set("content-encoding", encoding);
  headers.delete("content-length");
  headers.delete("accept-ranges");
  weakenTag(headers);
}

/** Codings of one content are not the same byte for byte. */
function weakenTag(headers: Fields): void {
  const tag = headers.get("etag");
  if (tag !== null && !tag.startsWith("W/")) headers.set("etag", `W/${tag}`);
}

function isCompressible(response: Response): boolean {
  const { status } = response;
  const headers = fieldsOf(response);
  if (status < 200 || status === 204 || status === 206) return false;
  if (headers.has("content-encoding") || headers.has("content-range")) return false;
  if (/(?:^|[, \t])no-transform(?:$|[, \t])/i.test(headers.get("cache-control") ?? "")) {
    return false;
  }
  return COMPRESSIBLE.test(headers.get("content-type") ?? "");
}

/**
 * Picks the coding of the highest weight; among equals ours that is listed first, as browsers give
 * all of theirs the same weight. Without the header none is picked, although any would be allowed.
 */
function chooseEncoding(
  request: Request,
  encodings: readonly CompressEncoding[],
): CompressEncoding | undefined {
  const weights = parseWeights(requestField(request, "accept-encoding") ?? "");
  const others = weights.get("*") ?? 0;
  let best: CompressEncoding | undefined;
  // The identity coding wins only if it is asked for and preferred.
  let bestWeight = weights.get("identity") ?? 0;
  for (const encoding of encodings) {
    const weight = weights.get(encoding) ?? others;
    if (weight > bestWeight || (weight === bestWeight && weight > 0 && best === undefined)) {
      best = encoding;
      bestWeight = weight;
    }
  }
  return best;
}

/** Weights by coding; what is malformed is left out. */
function parseWeights(header: string): Map<string, number> {
  const weights = new Map<string, number>();
  for (const entry of header.split(",")) {
    const match = /^[ \t]*([\w*-]+)[ \t]*(?:;[ \t]*q=([01](?:\.\d{0,3})?)[ \t]*)?$/i.exec(entry);
    if (match !== null) weights.set(match[1]!.toLowerCase(), Math.min(1, Number(match[2] ?? 1)));
  }
  return weights;
}

function compressBytes(
  zlib: Zlib,
  encoding: CompressEncoding,
  bytes: Uint8Array,
): Uint8Array<ArrayBuffer> {
  switch (encoding) {
    case "br":
      return new Uint8Array(zlib.brotliCompressSync(bytes, BROTLI));
    case "gzip":
      return new Uint8Array(zlib.gzipSync(bytes));
    case "deflate":
      return new Uint8Array(zlib.deflateSync(bytes));
  }
}

async function compressInBackground(
  zlib: Zlib,
  encoding: CompressEncoding,
  bytes: Uint8Array,
): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of createCompressor(zlib, encoding).end(bytes)) chunks.push(chunk);
  return concat(chunks);
}

function createCompressor(zlib: Zlib, encoding: CompressEncoding): Transform & {
  flush(callback: () => void): void;
} {
  switch (encoding) {
    case "br":
      return zlib.createBrotliCompress(BROTLI);
    case "gzip":
      return zlib.createGzip();
    case "deflate":
      return zlib.createDeflate();
  }
}

/** One chunk in, its compressed form out: the reader sets the pace. */
function compressStream(
  zlib: Zlib,
  encoding: CompressEncoding,
  source: ReadableStream<Uint8Array>,
): ReadableStream<Uint8Array> {
  const reader = source.getReader();
  const compressor = createCompressor(zlib, encoding);
  return new ReadableStream<Uint8Array>({
    start(controller) {
      compressor.on("data", (chunk: Uint8Array) => controller.enqueue(new Uint8Array(chunk)));
      compressor.on("error", (error) => controller.error(error));
    },
    async pull(controller) {
      try {
        let { done, value } = await reader.read();
        // An empty chunk makes no output, and a pull without output is never repeated.
        while (value?.length === 0) ({ done, value } = await reader.read());
        if (done) {
          await new Promise<void>((resolve) => {
            compressor.once("end", resolve);
            compressor.end();
          });
          controller.close();
        } else {
          compressor.write(value);
          await new Promise<void>((resolve) => compressor.flush(resolve));
        }
      } catch (error) {
        compressor.destroy();
        throw error;
      }
    },
    async cancel(reason) {
      compressor.removeAllListeners("data").destroy();
      await reader.cancel(reason);
    },
  }, { highWaterMark: 0 });
}
