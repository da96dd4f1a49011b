/**
 * Shows lines in `git push` while a hook of the host is still running, which holds back its own until it returns.
 * They are packets of the side band (gitprotocol-pack), sent ahead of the host's response.
 */
import { systemClock, type Timer } from "../../../_internal/time.ts";

const KEEP_ALIVE_MS = 5_000;
const MAX_LINE_LENGTH = 8_192;
/** Lines are dropped while a client has this much left to read. */
const MAX_QUEUED_BYTES = 1_048_576;
/** The first command of a push, with the client's capabilities, ends within this. */
const HEAD_BYTES = 4_096;
const DATA = 1, PROGRESS = 2;

function packet(band: number, text: string): Uint8Array {
  const bytes = new TextEncoder().encode(`0000${String.fromCharCode(band)}${text}`);
  new TextEncoder().encodeInto(bytes.length.toString(16).padStart(4, "0"), bytes);
  return bytes;
}

/** The response to one push. */
export class SideBand {
  /** The request to give to the host. */
  readonly request: Request;
  readonly #response = Promise.withResolvers<Response>();
  #head = "";
  #output: ReadableStreamDefaultController<Uint8Array> | undefined;
  #keepAlive: Timer | undefined;
  #isClosed = false;

  /** The signal ends an upload that is under way. */
  constructor(request: Request, signal: AbortSignal) {
    const body = request.body?.pipeThrough(
      new TransformStream<Uint8Array, Uint8Array>({
        transform: (chunk, controller) => {
          this.#head += String.fromCharCode(...chunk.subarray(0, HEAD_BYTES - this.#head.length));
          controller.enqueue(chunk);
        },
      }),
      { signal },
    );
    const { url, method, headers } = request;
    this.request = new Request(url, { method, headers, body, duplex: "half" } as RequestInit);
  }

  /** Resolves at the first line, or when the host responds. */
  get response(): Promise<Response> {
    return this.#response.promise;
  }

  /** Whether the client has asked for a side band. Known once the host has read the commands. */
  get isWanted(): boolean {
    return /^[^\0]*\0[ -~]*side-band-64k/.test(this.#head);
  }

  /** Shows lines to the user. */
  say(text: string): void {
    this.#keepAlive ??= systemClock.every(KEEP_ALIVE_MS, () => this.#send(packet(DATA, "")));
    for (const line of text.split("\n")) {
      if (this.#open().desiredSize! < 0) return;
      this.#send(packet(PROGRESS, `${line.slice(0, MAX_LINE_LENGTH)}\n`));
    }
  }

  /** Passes on the host's response. It is read to its end even if the client has left, so that the push completes. */
  async finish(fromHost: () => Promise<Response>): Promise<void> {
    try {
      const response = await fromHost();
      if (!response.ok && this.#output === undefined) return this.#response.resolve(response);
      this.#open();
      for await (const chunk of response.body ?? []) this.#send(chunk);
      if (!this.#isClosed) this.#output!.close();
    } catch (error) {
      if (this.#output === undefined) this.#response.reject(error);
      else this.#output.error(error);
    } finally {
      this.#isClosed = true;
      this.#keepAlive?.cancel();
    }
  }

  /** Ends the signs of life, which must not come amid the host's report. */
  quiet(): void {
    this.#keepAlive?.cancel();
  }

  #send(bytes: Uint8Array): void {
    if (!this.#isClosed) this.#open().enqueue(bytes);
  }

  #open(): ReadableStreamDefaultController<Uint8Array> {
    if (this.#output !== undefined) return this.#output;
    const body = new ReadableStream<Uint8Array>({
      start: (controller) => void (this.#output = controller),
      cancel: () => void (this.#isClosed = true),
    }, { highWaterMark: MAX_QUEUED_BYTES, size: (chunk) => chunk.length });
    const type = "application/x-git-receive-pack-result";
    const headers = { "content-type": type, "cache-control": "no-store" };
    this.#response.resolve(new Response(body, { headers }));
    return this.#output!;
  }
}
