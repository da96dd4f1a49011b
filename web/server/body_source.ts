/** What the requests of HTTP/1, HTTP/2 and HTTP/3 do with a body that arrives in chunks. */
import { deadline } from "../../_internal/time.ts";
import type { RequestSource } from "./http1_request.ts";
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

type Bytes = Uint8Array<ArrayBuffer>;

/** A request whose body is read in chunks. */
interface ChunkedRequest extends RequestSource {
  /** The next stretch of the body, `null` at its end. Only one call may be pending. */
  nextChunk(): Promise<Bytes | null>;
}

const EMPTY_BODY: Bytes = new Uint8Array(0);

const BACKLOG_BYTES = 262_144;

/** Bounds what waits in memory for a reader after the response. Each chunk counts for its object too. */
const BACKLOG: QueuingStrategy<Bytes> = {
  highWaterMark: BACKLOG_BYTES,
  size: (chunk) => chunk.length + 128,
};

/** How long a full backlog waits for its reader, unless the request has work in the background. */
const PATIENCE_MS = 1_000;

/** Gives the handler all of a body or an error, and never a part that looks like the whole. */
export class IncomingBody {
  /** The body has been, or is being, read. */
  isTaken = false;
  /** The program has a stream that takes the body when it is first read. */
  isReserved = false;
  /** Whether the request has called `waitUntil()`, so that a reader who pauses is likely to go on. */
  hasBackgroundWork = false;
  readonly #source: ChunkedRequest;
  #isDropped = false;
  /** The handler's latest read of the source. */
  #reading: Promise<Bytes | null> | undefined;
  #backlog: ReadableStreamDefaultReader<Bytes> | undefined;

  constructor(source: ChunkedRequest) {
    this.#source = source;
  }

  /** Whether the body may have a reader. */
  get isWanted(): boolean {
    return this.isTaken || this.isReserved;
  }

  /** Whether {@linkcode finish} may have to wait for a reader, with this much left to arrive. */
  mayWaitForReader(remainingBytes: number): boolean {
    // The other half is for the overhead of the chunks.
    return this.isWanted && !this.#isDropped && remainingBytes > BACKLOG_BYTES / 2;
  }

  /** Makes a real request, which takes the body. `onCancel` is called if its reader gives up. */
  request(headers: Headers, onCancel?: () => void): Request {
    const source = this.#source;
    const { method, signal } = source;
    const init: RequestInit & { duplex?: "half" } = { method, headers, signal };
    if (method !== "GET" && method !== "HEAD") {
      const cancel = () => {
        this.drop();
        this.#backlog?.cancel().catch(() => {});
        onCancel?.();
      };
      // A body of no bytes is a body too: the platform's own server has it so.
      init.body = source.hasBody ? streamOf({ read: () => this.#read(), cancel }) : EMPTY_BODY;
      init.duplex = "half";
      this.isTaken = true;
    }
    return new Request(source.url(), init);
  }

  /** Reads the whole body. A first chunk of `knownLength` bytes saves asking for the end. */
  async chunks(knownLength?: number): Promise<Bytes[]> {
    if (!this.#source.hasBody) return [];
    if (this.isTaken) throw new TypeError("Cannot read a body twice");
    this.isTaken = true;

    const chunks = [];
    for (let chunk = await this.#read(); chunk !== null; chunk = await this.#read()) {
      if (chunks.push(chunk) === 1 && chunk.length === knownLength) break;
    }
    return chunks;
  }

  #read(): Promise<Bytes | null> {
    if (this.#isDropped) return Promise.reject(droppedBody());
    return this.#backlog?.read().then(({ value }) => value ?? null) ??
      (this.#reading = this.#source.nextChunk());
  }

  /** Fails all later reads. Call it before discarding any of the body. */
  drop(): void {
    this.#isDropped = true;
  }

  /**
   * Passes the rest of the body to whoever has taken it, once the response is sent. When this
   * resolves, what is left may be discarded. It reads ahead, since a stream that was taken may have
   * no reader any more, and must then not hold up the connection.
   */
  async finish(bodyTimeoutMs: number): Promise<void> {
    if (!this.isWanted || this.#isDropped) return this.drop();

    let backlog!: ReadableStreamDefaultController<Bytes>;
    let wake = () => {};
    this.#backlog = new ReadableStream<Bytes>({
      start: (controller) => void (backlog = controller),
      pull: () => wake(),
      cancel: () => wake(),
    }, BACKLOG).getReader();
    const { signal } = this.#source;
    signal.addEventListener("abort", () => wake());

    try {
      await this.#reading;
      while (!this.#isDropped) {
        const chunk = await this.#source.nextChunk();
        if (chunk === null) return backlog.close();
        backlog.enqueue(chunk);
        // Once the client has left, only what has already arrived is read.
        if (backlog.desiredSize! > 0 || signal.aborted) continue;

        const patienceMs = this.hasBackgroundWork ? bodyTimeoutMs : PATIENCE_MS;
        await deadline(new Promise<void>((resolve) => wake = resolve), patienceMs, stalled);
      }
    } catch (error) {
      backlog.error(error);
    }
  }
}

/** The error of a read that comes when the server has discarded the body. */
export function droppedBody(): TypeError {
  return new TypeError(
    "Cannot read a request's body after its response was sent: " +
      "begin to read it before the handler returns",
  );
}

function stalled(): never {
  throw new TypeError(
    "Cannot read the rest of a request's body: its reader paused for too long after the response. " +
      "Pass the work to waitUntil(), which may pause for limits.bodyTimeoutMs",
  );
}
