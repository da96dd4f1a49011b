/** Streams of the bodies that HTTP/1, HTTP/2 and HTTP/3 receive in chunks. */
import { markBound } from "../request/bound_stream.ts";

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
