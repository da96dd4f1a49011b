/** One request: its parameters, its body and the ways to respond. */
import { concat } from "@std/bytes";
import { constants, crc32, deflateRawSync, gzipSync } from "node:zlib";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import {
  ApiCall,
  type CallLimits,
  Failure,
  type Parts,
  type Quota,
  respondInParts,
} from "../../../web/api/internal.ts";
import { Parameters } from "./parameters.ts";
import { snappyLength, uncompress } from "./protobuf.ts";

type Piece = string | Uint8Array;
type Pieces = Generator<Piece, void> | AsyncGenerator<Piece, void>;

export const JSON_TYPE = "application/json";
export const TEXT_TYPE = "text/plain; charset=utf-8";
/** A longer response is streamed in parts of about this size. */
const PART_BYTES = 128 * 1024;
const MIN_GZIP_BYTES = 1024;
/** The lowest level takes a quarter of the time, and results still shrink to about a third. */
const FAST = { level: 1 };
const GZIP_HEADER = Uint8Array.of(0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff);
const encoder = new TextEncoder(), decoder = new TextDecoder();

/** Makes a function that turns the parts of a body into those of one gzip stream (RFC 1952). */
function gzipParts(): (part: Uint8Array, isLast: boolean) => Uint8Array {
  let checksum = 0, size = 0;
  return (part, isLast) => {
    const parts: Uint8Array[] = size === 0 ? [GZIP_HEADER] : [];
    const finishFlush = isLast ? constants.Z_FINISH : constants.Z_SYNC_FLUSH;
    parts.push(deflateRawSync(part, { ...FAST, finishFlush }));
    if (part.length > 0) checksum = crc32(part, checksum);
    size += part.length;
    if (isLast) parts.push(new Uint8Array(Uint32Array.of(checksum, size).buffer));
    return concat(parts);
  };
}

async function nextPart(pieces: Pieces): Promise<[part: Uint8Array, isLast: boolean]> {
  const parts: Uint8Array[] = [];
  let text = "", size = 0;
  while (size < PART_BYTES) {
    const next = pieces.next(), { done, value } = next instanceof Promise ? await next : next;
    if (done) break;
    if (typeof value === "string") text += value;
    else parts.push(value);
    size += value.length;
  }
  return [parts.length > 0 ? concat(parts) : encoder.encode(text), size < PART_BYTES];
}

/** A request to the API of Prometheus or Loki. */
export class Call extends ApiCall {
  readonly #longResponses: Quota;

  constructor(request: Request, limits: CallLimits & { readonly longResponses: Quota }) {
    super(request, limits);
    this.#longResponses = limits.longResponses;
  }

  /** The parameters of the URL alone. */
  get query(): Parameters {
    return new Parameters(this.url.searchParams);
  }

  /** The parameters of a form, and after them those of the URL. */
  async parameters(): Promise<Parameters> {
    if (this.request.method === "GET") return this.query;
    const body = await this.plainBody(), type = this.header("content-type");
    if (body.length > 0 && !/^(?:application\/x-www-form-urlencoded|text\/plain|$)/i.test(type)) {
      throw new Failure(415, "bad_data", "the body must be application/x-www-form-urlencoded");
    }
    const form = `${decoder.decode(body)}&${this.url.search.slice(1)}`;
    return new Parameters(new URLSearchParams(form));
  }

  /** A body in Snappy's block format. The length that it claims is checked before it is used. */
  async snappyBody(): Promise<Uint8Array> {
    const body = await this.encodedBody("snappy");
    const sizeBytes = snappyLength(body);
    this.checkSize(sizeBytes);
    this.hold(sizeBytes);
    return uncompress(body);
  }

  get #takesGzip(): boolean {
    return /(?:^|,)\s*gzip\s*(?:$|,|;\s*q=(?!0(?:\.0*)?\s*(?:$|,)))/i
      .test(this.header("accept-encoding"));
  }

  /** A successful response of the JSON API. */
  data(data: unknown, warnings: readonly string[] = []): Response {
    const body = { status: "success", data, ...warnings.length > 0 && { warnings } };
    return this.whole(JSON_TYPE, JSON.stringify(body));
  }

  whole(type: string, body: Piece, mayGzip = true): Response {
    const headers: Record<string, string> = { "content-type": type, vary: "accept-encoding" };
    if (mayGzip && body.length >= MIN_GZIP_BYTES && this.#takesGzip) {
      headers["content-encoding"] = "gzip";
      body = gzipSync(body, FAST);
    }
    return new Response(body as BodyInit, { headers });
  }

  /**
   * A response of pieces that are all text or all bytes. They are made only as fast as the client
   * takes them. A failure before the first part is complete still gets its status.
   */
  async stream(type: string, pieces: Pieces, mayGzip = true): Promise<Response> {
    let [part, isLast] = await nextPart(pieces);
    if (isLast) return this.whole(type, part, mayGzip);
    const gzip = mayGzip && this.#takesGzip ? gzipParts() : undefined;
    async function* parts(): Parts {
      while (true) {
        yield gzip ? gzip(part, isLast) : part;
        if (isLast) return;
        await turnIfDue(PART_BYTES);
        [part, isLast] = await nextPart(pieces);
      }
    }
    const encoding = gzip && { "content-encoding": "gzip" };
    const headers = { "content-type": type, vary: "accept-encoding", ...encoding };
    const release = async () => void await pieces.return();
    try {
      this.request.signal.throwIfAborted();
      return await respondInParts(
        this.request,
        { headers, quota: this.#longResponses },
        (ended) => {
          ended.addEventListener("abort", () => release().catch(() => {}));
          return parts();
        },
      );
    } catch (error) {
      await release();
      throw error;
    }
  }
}
