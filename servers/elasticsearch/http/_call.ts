/** One request: its path's parts, its parameters and its body. */
import { concat } from "@std/bytes";
import { pipeline, Readable } from "node:stream";
import { createUnzip } from "node:zlib";
import { LineSplitter } from "../../../_internal/bytes/line_splitter.ts";
import { heapGuard } from "../../../_internal/memory.ts";
import type { Clock } from "../../../_internal/time.ts";
import { ApiCall, type Quota } from "../../../web/api/internal.ts";
import { stringifyExact } from "../_exact_json.ts";
import type { Catalog } from "./_catalog.ts";
import type { Cluster } from "./_cluster.ts";
import type { Dialect } from "./_dialect.ts";
import { Failure, illegal, overLimit, unsupported } from "./_failure.ts";
import { resolve, type Target } from "./_names.ts";
import { dictionary, type Json, parseObject, Reader } from "./_reader.ts";
import type { Tasks } from "./_tasks.ts";
import type { SearchHttpLimits } from "./limits.ts";

/** The parts of a server that its endpoints use. */
export interface Context {
  readonly catalog: Catalog;
  readonly cluster: Cluster;
  readonly limits: SearchHttpLimits;
  readonly clock: Clock;
  readonly counts: { searches: number; documentsWritten: number };
  readonly pendingBytes: Quota;
  readonly tasks: Tasks;
}

/** A response whose body is written already, or whose status is not 200. */
export class Reply {
  constructor(
    readonly body: string | Uint8Array[],
    readonly status = 200,
    readonly isJson = true,
  ) {}

  static of(json: unknown, status: number): Reply {
    return new Reply(stringifyExact(json), status);
  }
}

/** Returns a {@linkcode Reply}, or the JSON of a successful one. */
export type Endpoint = (call: Call, context: Context) => object | Promise<object>;

/** A shorter body is read at once, which is much cheaper than a stream. */
const WHOLE_BYTES = 2 ** 20;
/** Shorter JSON cannot fill the heap, whatever its shape. */
export const SMALL_JSON_BYTES = 2 ** 16;
const decoder = new TextDecoder("utf-8", { fatal: true });

/** Estimates the heap that JSON takes once it is parsed: `{},` becomes twenty times as large. */
function parsedBytes(bytes: Uint8Array): number {
  let sizeBytes = 6 * bytes.length;
  for (let at = bytes.length < SMALL_JSON_BYTES ? 0 : bytes.length; at-- > 0;) {
    const byte = bytes[at]!;
    if (byte === 0x7b || byte === 0x5b || byte === 0x3a) sizeBytes += 80;
    else if (byte === 0x2c) sizeBytes += 16;
  }
  return sizeBytes;
}

/** Decodes JSON that is about to be parsed. */
export function decodeJson(bytes: Uint8Array): string {
  if (heapGuard.excessBytes(parsedBytes(bytes)) > 0) throw overLimit("of memory");
  return decodeText(bytes);
}

export function decodeText(bytes: Uint8Array): string {
  try {
    return decoder.decode(bytes);
  } catch {
    throw new Failure(400, "x_content_parse_exception", "the JSON is not valid UTF-8");
  }
}

export class Call extends ApiCall {
  readonly parameters: Reader;
  /** The variable parts of the path, by the names that its route gives them. */
  path: { index?: string; id?: string; name?: string } = {};
  readonly #context: Context;
  readonly #startMs: number;

  constructor(request: Request, context: Context) {
    super(request, {
      maxBodyBytes: context.limits.maxBodyBytes,
      pendingBytes: context.pendingBytes,
    });
    const parameters = this.url.search === "" ? {} : dictionary(this.url.searchParams);
    this.parameters = new Reader("parameters", parameters, "illegal_argument_exception");
    this.#context = context;
    this.#startMs = context.clock.monotonic();
  }

  get dialect(): Dialect {
    return this.#context.catalog.dialect;
  }

  get tookMs(): number {
    return Math.round(this.#context.clock.monotonic() - this.#startMs);
  }

  targets(): Target[] {
    return resolve(this.#context.catalog, this.path.index, this.parameters);
  }

  /** Unlike {@linkcode targets}, it includes closed indexes unless the request says otherwise. */
  indexes(): string[] {
    return resolve(this.#context.catalog, this.path.index, this.parameters, true).map(({ index }) =>
      index
    );
  }

  /** Whether the body is short, plain and of a known length. */
  #isSimple(): boolean {
    const { headers } = this.request, length = Number(headers.get("content-length") ?? NaN);
    this.checkSize(length);
    return length <= WHOLE_BYTES && !headers.has("content-encoding");
  }

  /** The body as it arrives. Its bytes are held until the reader gives them back with `hold()`. */
  async *chunks(): AsyncGenerator<Uint8Array> {
    const { request } = this, encoding = request.headers.get("content-encoding") ?? "identity";
    // The body of a GET has no stream.
    const sent = this.limited(!this.#isSimple() && request.body || [await this.readAtOnce()]);
    if (/^identity$/i.test(encoding)) return yield* sent;
    if (!/^(?:gzip|deflate)$/i.test(encoding)) throw unsupported(`Content-Encoding [${encoding}]`);
    const source = Readable.from(sent, { objectMode: false });
    yield* this.limited(pipeline(source, createUnzip(), () => {}));
  }

  async text(): Promise<string> {
    if (!this.#isSimple()) return decodeJson(concat(await Array.fromAsync(this.chunks())));
    const bytes = await this.readAtOnce();
    this.checkSize(bytes.length);
    return decodeJson(bytes);
  }

  /** The body as an object, which is empty if there is none. */
  async json(): Promise<Json> {
    const text = await this.text();
    return text.trim() === "" ? {} : parseObject(text);
  }
}

/** Splits a body into lines, some at a time. */
export async function* linesOf(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): AsyncGenerator<Uint8Array[]> {
  const splitter = new LineSplitter();
  for await (const chunk of chunks) yield splitter.push(chunk);
  if (splitter.takeRest().some((byte) => byte > 32)) {
    throw illegal("The request must be terminated by a newline [\\n]");
  }
}
