/** The client's side of batches: it gathers the calls of one tick, and hands each its own reply. */
import { concat } from "@std/bytes";
import { systemClock } from "../../_internal/time.ts";
import { encodeMessagePack } from "../message_pack.ts";
import { RpcError } from "../rpc_error.ts";
import {
  type BatchHead,
  decodeFrameHead,
  FRAME_HEAD_BYTES,
  type FrameHead,
  MAX_BATCH_CALLS,
} from "./_batch_format.ts";
import { type Answer, LENGTH_BYTES } from "./message.ts";

/** A call that may share a request. */
export interface Batchable {
  readonly method: string;
  readonly body: Uint8Array;
  /** Tells that the call has ended early. */
  readonly ending: { readonly hasEnded: boolean; onEnd: (() => void) | undefined };
  /** Sends the call in a request of its own. */
  readonly sendAlone: () => Promise<Answer | undefined>;
}

type Waiting = Batchable & PromiseWithResolvers<Answer | undefined>;

/**
 * Sends a batch, and gives a response's frames to `read`. It resolves with the answer for the calls
 * that got no frame.
 */
export type SendBatch = (
  request: { headers: HeadersInit; body: Uint8Array<ArrayBuffer>; signal: AbortSignal },
  read: (frames: ReadableStream<Uint8Array>) => Promise<undefined>,
) => Promise<Answer | undefined>;

/** Gathers calls with equal headers, so that none runs with another's login. */
export class Batcher {
  readonly #send: SendBatch;
  readonly #maxMessageBytes: number;
  readonly #gathering = new Map<string, Waiting[]>();

  constructor(send: SendBatch, maxMessageBytes: number) {
    this.#send = send;
    this.#maxMessageBytes = maxMessageBytes;
  }

  /** Resolves with the call's answer; with none if the server has not read the request. */
  add(call: Batchable, headers: HeadersInit): Promise<Answer | undefined> {
    const key = headers instanceof Headers ? JSON.stringify([...headers]) : "";
    if ((this.#gathering.get(key)?.length ?? MAX_BATCH_CALLS) === MAX_BATCH_CALLS) {
      const calls: Waiting[] = [];
      this.#gathering.set(key, calls);
      systemClock.after(0, () => {
        if (this.#gathering.get(key) === calls) this.#gathering.delete(key);
        void this.#flush(calls, headers);
      });
    }

    const { method, body, ending, sendAlone } = call;
    const { promise, resolve, reject } = Promise.withResolvers<Answer | undefined>();
    this.#gathering.get(key)!.push({ method, body, ending, sendAlone, promise, resolve, reject });
    return promise;
  }

  async #flush(gathered: readonly Waiting[], headers: HeadersInit): Promise<void> {
    const calls = gathered.filter(({ ending }) => !ending.hasEnded);
    if (calls.length <= 1) return calls[0]?.resolve(calls[0].sendAlone());

    const unanswered = new Set(calls);
    const controller = new AbortController();
    let hasAbandoned = false;
    const forget = (call: Waiting) => {
      unanswered.delete(call);
      call.ending.onEnd = undefined;
      hasAbandoned ||= call.ending.hasEnded;
      if (unanswered.size === 0 && hasAbandoned) controller.abort();
    };
    for (const call of calls) call.ending.onEnd = () => forget(call);

    const { signal } = controller;
    const read = async (frames: ReadableStream<Uint8Array>) => {
      await readFrames(
        frames,
        this.#maxMessageBytes,
        signal,
        ({ position, kind, status }, body) => {
          const call = calls[position];
          if (call === undefined || !unanswered.has(call)) return;
          forget(call);
          if (body === undefined) call.reject(responseTooLarge(this.#maxMessageBytes));
          else call.resolve({ kind, status, body });
        },
      );
      if (unanswered.size > 0) throw new Error("the response has ended early");
      return undefined;
    };

    try {
      const answer = await this.#send({ headers, body: joinCalls(calls), signal }, read);
      for (const call of unanswered) call.resolve(answer);
    } catch (error) {
      for (const call of unanswered) call.reject(error);
    }
  }
}

/** The error for a result above the client's limit. */
export function responseTooLarge(limitBytes: number): RpcError {
  return new RpcError("too_large", `The response is larger than ${limitBytes} bytes`);
}

function joinCalls(calls: readonly Batchable[]): Uint8Array<ArrayBuffer> {
  const head = encodeMessagePack(
    {
      codec: "batch",
      calls: calls.map(({ method, body }) => [method, body.length]),
    } satisfies BatchHead,
  );
  const joined = concat([new Uint8Array(LENGTH_BYTES), head, ...calls.map(({ body }) => body)]);
  new DataView(joined.buffer).setUint32(0, head.length);
  return joined as Uint8Array<ArrayBuffer>;
}

/** Reads a response to its end. A body above the limit is skipped, and reported as `undefined`. */
async function readFrames(
  frames: ReadableStream<Uint8Array>,
  limitBytes: number,
  signal: AbortSignal,
  onFrame: (head: FrameHead, body: Uint8Array | undefined) => void,
): Promise<void> {
  const reader = frames.getReader();
  // The program's own `fetch` does not have to heed the signal.
  const cancel = () => void reader.cancel().catch(() => {});
  if (signal.aborted) return cancel();
  signal.addEventListener("abort", cancel);

  let head: FrameHead | undefined;
  let pieces: Uint8Array[] = [];
  let missingBytes = FRAME_HEAD_BYTES;
  for (let next = await reader.read(); !next.done; next = await reader.read()) {
    for (let at = 0; at < next.value.length || missingBytes === 0;) {
      const piece = next.value.subarray(at, at + missingBytes);
      const isKept = head === undefined || head.sizeBytes <= limitBytes;
      if (isKept) pieces.push(piece);
      at += piece.length;
      missingBytes -= piece.length;
      if (missingBytes > 0) break;

      const bytes = pieces.length === 1 ? pieces[0]! : concat(pieces);
      pieces = [];
      if (head !== undefined) onFrame(head, isKept ? bytes : undefined);
      head = head === undefined ? decodeFrameHead(bytes) : undefined;
      missingBytes = head?.sizeBytes ?? FRAME_HEAD_BYTES;
    }
  }
}
