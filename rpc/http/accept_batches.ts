import { concat } from "@std/bytes";
import { deadline } from "../../_internal/time.ts";
import { unreadable } from "../calls/call_runner.ts";
import { decodeMessagePack } from "../message_pack.ts";
import { RpcError } from "../rpc_error.ts";
import {
  BATCH_PARAMETER,
  BATCH_REPLY,
  BATCH_VERSION,
  type BatchHead,
  encodeFrameHead,
  MAX_BATCH_CALLS,
} from "./_batch_format.ts";
import { isCallRequest, LENGTH_BYTES, METHOD_PARAMETER, readWithin } from "./message.ts";
import { type CallInfo, type CallSource, refusal } from "./served_requests.ts";

/** Room for the most calls of the largest size, and for their names. */
const MAX_BATCH_BYTES = 2_097_152;
/** How long the first replies wait for the others, since a whole body costs less than a stream. */
const GATHER_MS = 1;

/** Compression and nginx would hold replies back. */
const HEADERS = {
  "content-type": BATCH_REPLY,
  "cache-control": "no-store, no-transform",
  "x-accel-buffering": "no",
};

/** One call of a batch, which the server reads as it does a request. */
class BatchedCall implements CallSource {
  readonly url: string;
  readonly headers: Headers;
  readonly #body: Uint8Array<ArrayBuffer>;
  #controller: AbortController | undefined;

  constructor(method: string, body: Uint8Array<ArrayBuffer>) {
    this.url = `rpc:?${METHOD_PARAMETER}=${encodeURIComponent(method)}`;
    this.headers = new Headers({ "content-length": String(body.length) });
    this.#body = body;
  }

  get signal(): AbortSignal {
    return (this.#controller ??= new AbortController()).signal;
  }

  arrayBuffer(): Promise<ArrayBuffer> {
    return Promise.resolve(this.#body.slice().buffer);
  }

  abort(): void {
    (this.#controller ??= new AbortController()).abort();
  }
}

/**
 * Returns a fetch handler for an `RpcHandler` or an `RpcServer` that also takes the batches of an
 * `HttpRpcClient` with the option `batch`. Interceptors, limits and deadlines apply to each call, and
 * each is answered when it ends.
 *
 * HTTP middleware runs once for up to 100 calls, sees no method's name, and may end before they do.
 * Put rate limits and rights for single methods into interceptors.
 *
 * @example
 * ```ts
 * import { acceptBatches, HttpRpcClient, RpcHandler } from "@groundwork/std/rpc/http";
 * import { assertEquals } from "@std/assert";
 *
 * const Text = { upper: (text: string) => text.toUpperCase() };
 * const fetch = acceptBatches(new RpcHandler({ services: { Text } }));
 *
 * const client = new HttpRpcClient("http://localhost/", { fetch, batch: true });
 * const text = client.service<typeof Text>("Text");
 * assertEquals(await Promise.all([text.upper("a"), text.upper("b")]), ["A", "B"]);
 * ```
 *
 * @category Server
 */
export function acceptBatches(
  server:
    | { post(request: Request): Promise<Response> }
    | { fetch(request: Request): Promise<Response>; stats(): unknown },
): (request: Request, info?: unknown) => Promise<Response> {
  if (typeof server?.["stats" as keyof typeof server] !== "function") {
    throw new TypeError("Cannot accept batches: pass an RpcHandler or an RpcServer");
  }
  const respond: (request: Request, info?: unknown) => Promise<Response> = "post" in server
    ? server.post
    : server.fetch;

  return async (request, info) => {
    const query = isCallRequest(request) ? new URL(request.url).searchParams : undefined;
    const version = query?.has(METHOD_PARAMETER) ? undefined : query?.get(BATCH_PARAMETER);
    if (!version) return await respond(request, info);

    let calls: BatchedCall[];
    try {
      calls = await readCalls(request, version);
    } catch (error) {
      return refusal(unreadable(error));
    }

    const { remoteAddr } = (info ?? {}) as CallInfo;
    return await joinReplies(calls, (call) => respond(request, { remoteAddr, "~call": call }));
  };
}

async function readCalls(request: Request, version: string): Promise<BatchedCall[]> {
  if (version !== BATCH_VERSION) {
    const message = `The server takes only batches of version ${BATCH_VERSION}`;
    throw new RpcError("unsupported", message, { notStarted: true });
  }
  const tooLarge = (limit: string) =>
    new RpcError("too_large", `The batch has more than ${limit}`, { notStarted: true });

  const body = await readWithin(request, MAX_BATCH_BYTES);
  if (body === undefined) throw tooLarge(`${MAX_BATCH_BYTES} bytes`);
  let offset = LENGTH_BYTES + new DataView(body.buffer).getUint32(0);
  const head = decodeMessagePack(body.subarray(LENGTH_BYTES, offset)) as BatchHead;
  if (head.calls.length > MAX_BATCH_CALLS) throw tooLarge(`${MAX_BATCH_CALLS} calls`);

  const calls = head.calls.map(([method, sizeBytes]) => {
    if (!Number.isInteger(sizeBytes) || sizeBytes < 0) throw new TypeError("a call has no size");
    offset += sizeBytes;
    return new BatchedCall(method, body.subarray(offset - sizeBytes, offset));
  });
  if (offset !== body.length) throw new TypeError("its length differs from that of its parts");
  return calls;
}

/** Runs all calls at once. Those that still run when the client leaves are canceled. */
async function joinReplies(
  calls: readonly BatchedCall[],
  run: (call: BatchedCall) => Promise<Response>,
): Promise<Response> {
  const running = new Set(calls);
  const gathered: Uint8Array[] = [];
  let send = (head: Uint8Array, body: Uint8Array): void => void gathered.push(head, body);

  const ended = Promise.all(calls.map(async (call, position) => {
    const reply = await run(call);
    const body = new Uint8Array(await reply.arrayBuffer());
    const kind = reply.headers.get("content-type")!;
    running.delete(call);
    send(encodeFrameHead({ sizeBytes: body.length, position, status: reply.status, kind }), body);
  }));
  await deadline(ended, GATHER_MS, () => {});
  if (running.size === 0) {
    return new Response(concat(gathered) as Uint8Array<ArrayBuffer>, { headers: HEADERS });
  }

  const frames = new ReadableStream<Uint8Array>({
    start(controller): void {
      if (gathered.length > 0) controller.enqueue(concat(gathered.splice(0)));
      send = (head, body) => {
        controller.enqueue(concat([head, body]));
        if (running.size === 0) controller.close();
      };
    },
    cancel(): void {
      send = () => {};
      for (const call of running) call.abort();
    },
  });
  return new Response(frames, { headers: HEADERS });
}
