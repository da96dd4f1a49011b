import { concat } from "@std/bytes";
import type { UpgradedConnection } from "../handler.ts";
import { streamOf } from "../server/body_source.ts";
import { HttpClientError } from "./error.ts";
import { type Field, type IncomingResponse, NO_BYTES } from "./message.ts";

/**
 * A response whose head has arrived. Its body is as the server sent it, compressed or not, and holds a
 * connection until it has been read or cancelled; `using` cancels it. Reading throws an
 * {@linkcode HttpClientError} if the body is cut off, malformed or stalls.
 *
 * @category Clients
 */
export interface HttpClientResponse extends Disposable {
  /** The status. */
  readonly status: number;
  /** The reason phrase. */
  readonly statusText: string;
  /** The header fields. */
  readonly headers: Headers;
  /** The trailer fields, once the body has been read. */
  readonly trailers: Headers;
  /** The body as a stream. */
  readonly body: ReadableStream<Uint8Array>;
  /** The connection after status 101, which the caller has to close. */
  readonly upgraded: UpgradedConnection | undefined;
  /** Reads the next piece of the body, `null` at its end: cheaper than {@linkcode body}. */
  read(): Promise<Uint8Array | null>;
  /** Reads the rest of the body, up to the limit `bodyBytes`. */
  bytes(): Promise<Uint8Array<ArrayBuffer>>;
  /** Reads the rest of the body as UTF-8. */
  text(): Promise<string>;
  /** Reads the rest of the body as JSON. */
  json(): Promise<unknown>;
  /** Drops the rest of the body. */
  cancel(): void;
}

export function headersOf(fields: readonly Field[]): Headers {
  return new Headers(fields as [string, string][]);
}

export class ClientResponse implements HttpClientResponse {
  readonly status: number;
  readonly statusText: string;
  readonly upgraded: UpgradedConnection | undefined;
  readonly #fields: readonly Field[];
  readonly #maxBytes: number;
  #source: IncomingResponse["body"];
  #headers: Headers | undefined;
  #stream: ReadableStream<Uint8Array> | undefined;

  constructor(response: IncomingResponse, maxBytes: number) {
    this.status = response.status;
    this.statusText = response.statusText;
    this.upgraded = response.upgraded;
    this.#fields = response.fields;
    this.#source = response.body;
    this.#maxBytes = maxBytes;
  }

  get headers(): Headers {
    return this.#headers ??= headersOf(this.#fields);
  }

  get trailers(): Headers {
    return headersOf(this.#source instanceof Uint8Array ? [] : this.#source.trailers);
  }

  get body(): ReadableStream<Uint8Array> {
    return this.#stream ??= streamOf(this);
  }

  read(): Promise<Uint8Array | null> {
    const source = this.#source;
    if (!(source instanceof Uint8Array)) return source.read();
    this.#source = NO_BYTES;
    return Promise.resolve(source.length === 0 ? null : source);
  }

  async bytes(): Promise<Uint8Array<ArrayBuffer>> {
    const chunks: Uint8Array[] = [];
    let sizeBytes = 0;
    for (let chunk = await this.read(); chunk !== null; chunk = await this.read()) {
      chunks.push(chunk);
      sizeBytes += chunk.length;
      if (sizeBytes <= this.#maxBytes) continue;
      this.cancel();
      throw new HttpClientError("body_too_large", `The body has over ${this.#maxBytes} bytes`);
    }
    return concat(chunks);
  }

  async text(): Promise<string> {
    return new TextDecoder().decode(await this.bytes());
  }

  async json(): Promise<unknown> {
    return JSON.parse(await this.text());
  }

  cancel(): void {
    if (!(this.#source instanceof Uint8Array)) this.#source.cancel();
  }

  [Symbol.dispose](): void {
    this.cancel();
  }
}
