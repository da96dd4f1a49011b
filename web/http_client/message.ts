/** Requests and responses below the client and the proxy, whatever the version of HTTP. */
import type { UpgradedConnection } from "../handler.ts";
import type { LazySignal } from "../server/lazy_signal.ts";

/** A field's name in lower case, and its value with one character a byte. */
export type Field = readonly [name: string, value: string];

/** A body that comes piece by piece. It must be read to its end or cancelled. */
export interface BodySource {
  /**
   * The next piece, never empty; `null` at the end. It is the caller's own, unless `mayLend` is set:
   * then it may be overwritten once `read()` is called again.
   */
  read(mayLend?: boolean): Promise<Uint8Array | null>;
  /** Drops the rest. */
  cancel(): void;
  /** The fields behind the body, once `read()` has returned `null`. */
  readonly trailers: readonly Field[];
}

/** A request whose parts have been checked. */
export interface OutgoingRequest {
  readonly method: string;
  /** Path and query. */
  readonly target: string;
  readonly host: string;
  /** Without `Host` and the fields that frame a body: the connection writes those. */
  readonly fields: readonly Field[];
  readonly body: Uint8Array | BodySource | undefined;
  /** The length of a body that comes piece by piece; -1 where it is not known. */
  readonly contentLength: number;
  /** The protocol to switch to. */
  readonly upgrade: string | undefined;
  readonly signal: AbortSignal | LazySignal | undefined;
  readonly onInterim: ((status: number, fields: readonly Field[]) => void) | undefined;
}

/** A response whose head has arrived. */
export interface IncomingResponse {
  readonly status: number;
  readonly statusText: string;
  readonly fields: readonly Field[];
  /** The bytes, where all of them came with the head. */
  readonly body: Uint8Array | BodySource;
  /** The connection, after status 101. */
  readonly upgraded?: UpgradedConnection;
}

export const NO_BYTES: Uint8Array<ArrayBuffer> = new Uint8Array(0);

/** RFC 9110, section 5.6.2. */
export const TOKEN = /^[\w!#$%&'*+.^`|~-]+$/;

const IDEMPOTENT = new Set(["GET", "HEAD", "OPTIONS", "TRACE", "PUT", "DELETE", "QUERY"]);

/** Whether a request that may have been acted on can be sent again: RFC 9110, section 9.2.2. */
export function isRepeatable({ method, body }: OutgoingRequest): boolean {
  return IDEMPOTENT.has(method) && (body === undefined || body instanceof Uint8Array);
}

/** The values of a field, joined as a list. */
export function fieldValue(fields: readonly Field[], name: string): string | undefined {
  let value: string | undefined;
  for (const field of fields) {
    if (field[0] === name) value = value === undefined ? field[1] : `${value}, ${field[1]}`;
  }
  return value;
}

/** Drops a response that nobody will read. */
export function discard({ body, upgraded }: IncomingResponse): void {
  if (!(body instanceof Uint8Array)) body.cancel();
  upgraded?.close();
}

/** A stream as a body. `trailers` is called at its end. */
export function sourceOf(
  stream: ReadableStream<Uint8Array>,
  trailers?: () => Promise<readonly Field[]>,
): BodySource {
  const reader = stream.getReader();
  let isCancelled = false;
  const source = {
    trailers: [] as readonly Field[],
    cancel(): void {
      isCancelled = true;
      reader.cancel().catch(() => {});
    },
    async read(): Promise<Uint8Array | null> {
      for (let next = await reader.read(); !next.done; next = await reader.read()) {
        if (!(next.value instanceof Uint8Array)) {
          throw new TypeError("A request's body must be a stream of Uint8Array");
        }
        if (next.value.length > 0) return next.value;
      }
      // A stream that was cancelled ends like one that is complete.
      if (isCancelled) throw new TypeError("The request's body was cancelled");
      source.trailers = await trailers?.() ?? [];
      return null;
    },
  };
  return source;
}
