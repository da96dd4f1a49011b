import { concat } from "@std/bytes";
import { gunzipSync } from "node:zlib";
import { messageOf } from "../../_internal/message_of.ts";
import { Failure, tooLarge } from "./failure.ts";
import type { Quota } from "./quota.ts";

/** The bounds that all requests of an API share. */
export interface CallLimits {
  /** A body, before and after decompression. */
  readonly maxBodyBytes: number;
  /** The memory that all requests may hold. */
  readonly pendingBytes: Quota;
}

function unreadable(error: unknown): Failure {
  if (error instanceof Failure) return error;
  const { status = 400 } = error as { status?: number };
  return new Failure(status, "bad_data", `cannot read the body: ${messageOf(error)}`);
}

/**
 * One request, with the memory that it holds until it is disposed of. An API extends it with its own
 * parameters and formats. Its methods throw a {@linkcode Failure}.
 */
export class ApiCall implements Disposable {
  readonly url: URL;
  /** The body's limit. */
  maxBytes: number;
  /** Set once it has changed something. From then on it is not refused for lack of room. */
  hasTakenEffect = false;
  readonly #pendingBytes: Quota;
  #heldBytes = 0;

  constructor(readonly request: Request, limits: CallLimits) {
    this.url = new URL(request.url);
    this.maxBytes = limits.maxBodyBytes;
    this.#pendingBytes = limits.pendingBytes;
  }

  /** The value of a header field; empty if it is absent. */
  header(name: string): string {
    return this.request.headers.get(name) ?? "";
  }

  /** Refuses other methods with 405. */
  allowMethods(methods: readonly string[]): void {
    if (methods.includes(this.request.method)) return;
    const allow = methods.join(", ");
    throw new Failure(405, "bad_data", `the method must be one of ${allow}`, { allow });
  }

  /** Counts memory against what all requests may hold. A negative size gives it back early. */
  hold(sizeBytes: number): void {
    if (sizeBytes > 0 && !this.hasTakenEffect) this.#pendingBytes.check(sizeBytes);
    this.#pendingBytes.used += sizeBytes;
    this.#heldBytes += sizeBytes;
  }

  /** Refuses a body of this size with 413, if it is too large. */
  protected checkSize(sizeBytes: number): void {
    if (sizeBytes > this.maxBytes) throw tooLarge(this.maxBytes);
  }

  /** Passes on the chunks of a body, each of them held, for as long as their sum is within the limit. */
  protected async *limited(
    source: AsyncIterable<Uint8Array> | Uint8Array[],
  ): AsyncGenerator<Uint8Array> {
    let sizeBytes = 0;
    try {
      for await (const chunk of source) {
        sizeBytes += chunk.length;
        this.checkSize(sizeBytes);
        this.hold(chunk.length);
        yield chunk;
      }
    } catch (error) {
      throw unreadable(error);
    }
  }

  /** Reads the body at once, which is much cheaper than a stream. Check its declared length first. */
  protected async readAtOnce(): Promise<Uint8Array> {
    try {
      return new Uint8Array(await this.request.arrayBuffer());
    } catch (error) {
      throw unreadable(error);
    }
  }

  /** The body as it was sent. It may have one of these content encodings, or else gets 415. */
  protected async encodedBody(...encodings: string[]): Promise<Uint8Array> {
    const encoding = this.header("content-encoding").toLowerCase();
    if (encoding !== "" && !encodings.includes(encoding)) {
      throw new Failure(415, "bad_data", `the Content-Encoding must be ${encodings.join(" or ")}`);
    }
    const length = this.header("content-length");
    if (!/^\d+$/.test(length)) {
      return concat(await Array.fromAsync(this.limited(this.request.body ?? [])));
    }
    this.checkSize(Number(length));
    this.hold(Number(length));
    return await this.readAtOnce();
  }

  /** The body, which may be compressed with gzip. */
  async plainBody(): Promise<Uint8Array> {
    const body = await this.encodedBody("gzip", "identity");
    if (this.header("content-encoding").toLowerCase() !== "gzip") return body;
    let plain: Uint8Array;
    try {
      plain = gunzipSync(body, { maxOutputLength: Math.min(Math.ceil(this.maxBytes), 2 ** 30) });
    } catch (error) {
      if (error instanceof RangeError) throw tooLarge(this.maxBytes);
      throw new Failure(400, "bad_data", `cannot decompress the body: ${messageOf(error)}`);
    }
    this.checkSize(plain.length);
    this.hold(plain.length);
    return plain;
  }

  /** Gives back the memory that it holds. */
  [Symbol.dispose](): void {
    this.hold(-this.#heldBytes);
  }
}
