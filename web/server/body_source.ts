/** What the requests of HTTP/1, HTTP/2 and HTTP/3 do with a body that arrives in chunks. */
import { concat } from "@std/bytes";
import type { RequestSource } from "./http1_request.ts";
import { markBound } from "../request/bound_stream.ts";

type Bytes = Uint8Array<ArrayBuffer>;

/** A request whose body is read in chunks. */
interface ChunkedRequest extends RequestSource {
  bodyTaken: boolean;
  /** The next stretch of the body, `null` at its end. */
  nextChunk(): Promise<Bytes | null>;
}

const EMPTY_BODY: Bytes = new Uint8Array(0);

/** A body as a stream, which reads nothing ahead. */
export function streamOf<Chunk>(
  source: { read(): Promise<Chunk | null>; cancel?: (() => void) | undefined },
): ReadableStream<Chunk> {
  return new ReadableStream({
    async pull(controller) {
      const chunk = await source.read();
      if (chunk === null) controller.close();
      else controller.enqueue(chunk);
    },
    cancel: () => source.cancel?.(),
  }, { highWaterMark: 0 });
}

/** A body whose pieces may lie in its own buffer, until it is read again. */
interface Lender {
  read(mayLend?: boolean): Promise<Uint8Array | null>;
  cancel(): void;
}

const LENDER = Symbol("lender");
type LendingStream = ReadableStream<Uint8Array> & { [LENDER]?: Lender };

/** As {@linkcode streamOf}. A server that gets the stream untouched sends the pieces without copying them. */
export function lendingStreamOf(source: Lender): ReadableStream<Uint8Array> {
  const stream: LendingStream = markBound(streamOf(source));
  stream[LENDER] = source;
  return stream;
}

/** Reads past the stream's queue, if it is one of {@linkcode lendingStreamOf}. */
export function borrowFrom(
  stream: LendingStream,
): (() => Promise<{ done: boolean; value: Uint8Array | null }>) | undefined {
  const lender = stream[LENDER];
  return lender && (() => lender.read(true).then((value) => ({ done: value === null, value })));
}

/** Makes a real request, which takes the body. `cancel` is called if its reader gives up. */
export function realRequest(
  source: ChunkedRequest,
  headers: Headers,
  cancel?: () => void,
): Request {
  const { method, signal } = source;
  const init: RequestInit & { duplex?: "half" } = { method, headers, signal };
  if (method !== "GET" && method !== "HEAD") {
    // A body of no bytes is a body too: the platform's own server has it so.
    init.body = source.hasBody ? streamOf({ read: () => source.nextChunk(), cancel }) : EMPTY_BODY;
    init.duplex = "half";
    source.bodyTaken = true;
  }
  return new Request(source.url(), init);
}

/** Reads the whole body. A first chunk of `knownLength` bytes saves asking for the end. */
export async function wholeBody(source: ChunkedRequest, knownLength?: number): Promise<Bytes> {
  if (!source.hasBody) return EMPTY_BODY;
  if (source.bodyTaken) throw new TypeError("Cannot read a body twice");
  source.bodyTaken = true;
  const first = await source.nextChunk();
  if (first === null || first.length === knownLength) return first ?? EMPTY_BODY;
  const chunks = [first];
  for (let chunk = await source.nextChunk(); chunk !== null; chunk = await source.nextChunk()) {
    chunks.push(chunk);
  }
  return chunks.length === 1 ? first : concat(chunks);
}
