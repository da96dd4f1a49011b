import { Buffer } from "node:buffer";
import type { Clock, Timer } from "../../_internal/time.ts";
import type { Quota } from "./quota.ts";

/** The parts of a body. */
export type Parts = AsyncGenerator<string | Uint8Array, void>;

/** The header fields that keep caches and nginx from holding back a response. */
export const UNBUFFERED = { "cache-control": "no-store", "x-accel-buffering": "no" } as const;

/** Shorter than the idle timeouts of common proxies. */
const HEARTBEAT_MS = 15_000;

interface PartsOptions {
  readonly headers: Record<string, string>;
  /** Stops the response, as the client's leaving does. */
  readonly closing?: AbortSignal;
  /** The response counts as one until it ends. */
  readonly quota?: Quota | undefined;
  /** Ends a stopped response in order, for a format in which clients can tell it from a complete one. */
  readonly mayStop?: boolean;
  /** Sends an empty line whenever nothing else was sent for a while on this clock. */
  readonly heartbeat?: Clock | undefined;
}

/**
 * Makes a response whose parts are made only as fast as the client takes them. A failure of the parts
 * breaks the connection, so that no client takes it for the end.
 *
 * @param start Checks the request and returns the parts. Its signal aborts when the response ends.
 * @throws What `start` throws, or a `Failure` if the quota is spent.
 */
export async function respondInParts(
  request: Request,
  { headers, closing, quota, mayStop, heartbeat }: PartsOptions,
  start: (signal: AbortSignal) => Parts | Promise<Parts>,
): Promise<Response> {
  const release = quota?.take();
  const ended = new AbortController();
  const signals = closing ? [request.signal, closing] : [request.signal];
  let parts: Parts | undefined;
  let timer: Timer | undefined;
  let isCancelled = false;
  const end = async () => {
    for (const signal of signals) signal.removeEventListener("abort", end);
    timer?.cancel();
    release?.();
    ended.abort();
    await parts?.return().catch(() => {});
  };
  for (const signal of signals) signal.addEventListener("abort", end);
  try {
    parts = await start(ended.signal);
  } finally {
    if (parts === undefined || signals.some(({ aborted }) => aborted)) end();
  }
  const body = new ReadableStream<Uint8Array>({
    async pull(output) {
      if (!ended.signal.aborted) {
        timer = heartbeat?.every(HEARTBEAT_MS, () => output.enqueue(Buffer.from("\n"))).unref();
      }
      try {
        const { done, value } = await parts.next();
        timer?.cancel();
        if (!mayStop) ended.signal.throwIfAborted();
        if (!done && !isCancelled) {
          return output.enqueue(typeof value === "string" ? Buffer.from(value) : value);
        }
        if (!isCancelled) output.close();
      } catch (error) {
        output.error(error);
      }
      await end();
    },
    cancel() {
      isCancelled = true;
      return end();
    },
  }, { highWaterMark: 0 });
  return new Response(body, { headers });
}
