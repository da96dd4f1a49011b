/**
 * The platform's own request in front of a lazy one, for runtimes that refuse a stand-in: Node.js 24,
 * Bun, workerd and browsers. A program reads the body from the lazy request, and only the platform
 * reads the stream.
 */
import { BodyReaders, CONTENT } from "../request/body_readers.ts";
import { mixerOf } from "../request/mix_in.ts";

/** The lazy request behind the platform's. */
export const BEHIND = Symbol("behind");

type Lazy = Request & BodyReaders;

class Front {
  declare [BEHIND]: Lazy;

  /** The URL as it was sent. The platform would resolve its dot segments. */
  get url(): string {
    return this[BEHIND].url;
  }

  get bodyUsed(): boolean {
    return this[BEHIND].bodyUsed;
  }

  [CONTENT](): Promise<Uint8Array<ArrayBuffer>> {
    return this[BEHIND][CONTENT]();
  }

  formData(): Promise<FormData> {
    return this[BEHIND].formData();
  }

  clone(): Request {
    return this[BEHIND].clone();
  }
}

const mixIn = mixerOf(BodyReaders, Front);

/** A stream that takes the body of a request only when it is first read. */
function deferredBody(request: Request): ReadableStream<Uint8Array> {
  let reader: ReadableStreamDefaultReader<Uint8Array> | undefined;
  return new ReadableStream({
    async pull(controller) {
      reader ??= request.body?.getReader();
      const chunk = (await reader?.read())?.value;
      if (chunk === undefined) controller.close();
      else controller.enqueue(chunk);
    },
    cancel: (reason) => (reader ?? request.body)?.cancel(reason),
  }, { highWaterMark: 0 });
}

/** @throws {TypeError} If the platform has no such request, as for `CONNECT`. */
export function nativeRequest(
  lazy: Request,
  fields: Iterable<[string, string]>,
  hasBody: boolean,
): Request {
  const { url, method, signal } = lazy;
  const init: RequestInit & { duplex?: "half" } = { method, signal };
  if (method !== "GET" && method !== "HEAD") {
    init.body = hasBody ? deferredBody(lazy) : new Uint8Array(0);
    init.duplex = "half";
  }

  const request = new Request(url, init);
  const { headers } = request;
  for (const field of fields) headers.append(field[0], field[1]);

  mixIn(request);
  (request as unknown as Front)[BEHIND] = lazy as Lazy;
  return request;
}
