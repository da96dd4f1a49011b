/**
 * gRPC-Web and the Connect protocol, seen as the streams that calls run on: their requests become
 * gRPC's messages, and what a call sends becomes a `Response`.
 */
import { concat } from "@std/bytes";
import { decodeBase64 } from "@std/encoding";
import { messageOf } from "../../_internal/message_of.ts";
import {
  type HeaderField,
  Http2Error,
  type Http2Request,
  type Http2ServerStream,
} from "../../web/http2/mod.ts";
import type { MethodType } from "../protobuf/mod.ts";
import { decompress } from "./_compression.ts";
import { formatTimeout } from "./_deadline.ts";
import { checkReceivedSize, fieldOf, MessageReader, PREFIX_BYTES } from "./_framing.ts";
import { Metadata } from "./metadata.ts";
import { errorDetails } from "./rich_status.ts";
import { decodeDetails, GrpcError, status, type StatusCode } from "./status.ts";

/** How a request is written, by its `content-type`. */
export interface WebFormat {
  readonly kind: "grpc-web" | "connect-unary" | "connect-stream";
  /** Whether messages are JSON. */
  readonly isJson: boolean;
  /** Whether the body is in base64. */
  readonly isText: boolean;
}

const TYPE = /^application\/(grpc-web|connect|)(-text|)\+?(proto|json|)(?:$|;)/;

/** The format of a `content-type`; `undefined` if it is none of these protocols. */
export function formatOf(contentType: string): WebFormat | undefined {
  const [, protocol, text, codec] = TYPE.exec(contentType) ?? [];
  if (protocol === undefined) return undefined;
  const isJson = codec === "json";
  if (protocol === "grpc-web") {
    return isJson ? undefined : { kind: "grpc-web", isJson, isText: text !== "" };
  }
  if (codec === "" || text !== "") return undefined;
  return {
    kind: protocol === "connect" ? "connect-stream" : "connect-unary",
    isJson,
    isText: false,
  };
}

/** Connect's names of the codes, and the statuses that go with them, in the order of the codes. */
const CONNECT_CODES: readonly (readonly [name: string, httpStatus: number])[] = [
  ["", 200],
  ["canceled", 499],
  ["unknown", 500],
  ["invalid_argument", 400],
  ["deadline_exceeded", 504],
  ["not_found", 404],
  ["already_exists", 409],
  ["permission_denied", 403],
  ["resource_exhausted", 429],
  ["failed_precondition", 400],
  ["aborted", 409],
  ["out_of_range", 400],
  ["unimplemented", 501],
  ["internal", 500],
  ["unavailable", 503],
  ["data_loss", 500],
  ["unauthenticated", 401],
];

const encoder = new TextEncoder();
const decoder = new TextDecoder();
const TRAILER_FLAG = 0x80;
const END_FLAG = 2;

function envelope(flag: number, body: Uint8Array): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(PREFIX_BYTES + body.length);
  new DataView(bytes.buffer).setUint32(1, body.length);
  bytes[0] = flag;
  bytes.set(body, PREFIX_BYTES);
  return bytes;
}

export class WebStream implements Http2ServerStream {
  readonly id = 1;
  readonly trailers: readonly HeaderField[] = [];
  readonly request: Http2Request;
  readonly closed: Promise<void>;
  readonly signal: AbortSignal;
  /** What the call makes of the request. */
  readonly response: Promise<Response>;
  readonly #format: WebFormat;
  readonly #method: MethodType | undefined;
  readonly #respond: (response: Response) => void;
  readonly #body: ReadableStreamDefaultReader<Uint8Array> | undefined;
  readonly #output: TransformStream<Uint8Array, Uint8Array>;
  readonly #writer: WritableStreamDefaultWriter<Uint8Array>;
  #isRead = false;
  readonly #maxBytes: number;
  /** Reads the envelopes of a stream of JSON messages. */
  readonly #envelopes: MessageReader;
  #head: HeaderField[] = [];
  #message: Uint8Array = new Uint8Array(0);

  /** `method` is needed for JSON only. */
  constructor(
    request: Request,
    format: WebFormat,
    method: MethodType | undefined,
    maxBytes: number,
  ) {
    this.#format = format;
    this.#method = method;
    this.signal = request.signal;
    this.request = readHead(request, format);
    this.#maxBytes = maxBytes;
    this.#envelopes = new MessageReader(
      { read: () => this.#readChunk(), readNow: () => undefined },
      maxBytes,
    );
    this.#envelopes.encoding = fieldOf(this.request.fields, "grpc-encoding") ?? "identity";
    this.#body = request.body?.getReader();
    const { promise, resolve } = Promise.withResolvers<Response>();
    this.response = promise;
    this.#respond = resolve;
    this.#output = new TransformStream(undefined, { highWaterMark: 16 });
    this.#writer = this.#output.writable.getWriter();
    this.closed = new Promise((end, reject) => {
      this.#writer.closed.then(end, reject);
      this.signal.addEventListener("abort", () => reject(this.signal.reason), { once: true });
    });
    this.closed.catch(() => {});
  }

  // The request, as gRPC frames it.

  readNow(): undefined {
    return undefined;
  }

  async read(): Promise<Uint8Array<ArrayBuffer> | null> {
    const { kind, isJson } = this.#format;
    if (kind === "connect-unary") {
      if (this.#isRead) return null;
      this.#isRead = true;
      const { encoding } = this.#envelopes;
      let body: Uint8Array = await this.#readAll(this.#maxBytes);
      if (encoding !== "identity" && body.length > 0) {
        body = await decompress(body, encoding, this.#maxBytes);
      }
      return envelope(0, isJson ? this.#fromJson(body) : body);
    }
    if (!isJson) return await this.#readChunk();
    const message = await this.#envelopes.next();
    return message === null ? null : envelope(0, this.#fromJson(message));
  }

  async #readChunk(): Promise<Uint8Array<ArrayBuffer> | null> {
    if (this.#format.isText) {
      if (this.#isRead) return null;
      this.#isRead = true;
      const text = await this.#readAll(Math.ceil((this.#maxBytes + PREFIX_BYTES) / 3 + 1) * 4);
      // Pieces may be padded each for itself.
      const pieces = decoder.decode(text).match(/[^=]+=*/g) ?? [];
      return concat(pieces.map((piece) => decodeBase64(piece)));
    }
    const { done, value } = await this.#body?.read() ?? { done: true, value: undefined };
    return done ? null : value as Uint8Array<ArrayBuffer>;
  }

  async #readAll(maxBytes: number): Promise<Uint8Array<ArrayBuffer>> {
    const chunks: Uint8Array[] = [];
    let sizeBytes = 0;
    while (this.#body !== undefined) {
      const { done, value } = await this.#body.read();
      if (done) break;
      sizeBytes += value.length;
      checkReceivedSize(sizeBytes, maxBytes);
      chunks.push(value);
    }
    return concat(chunks);
  }

  #fromJson(body: Uint8Array): Uint8Array {
    const { input } = this.#method!;
    try {
      return input.encode(
        input.fromJsonString(decoder.decode(body) || "{}", { ignoreUnknown: true }),
      );
    } catch (error) {
      const reason = messageOf(error);
      throw new GrpcError(status.INVALID_ARGUMENT, reason);
    }
  }

  // The response.

  respond(_status: number, fields: readonly HeaderField[] = [], end = false): void {
    const { kind, isJson, isText } = this.#format;
    const codec = isJson ? "json" : "proto";
    const type = kind === "grpc-web"
      ? `application/grpc-web${isText ? "-text" : ""}+proto`
      : kind === "connect-stream"
      ? `application/connect+${codec}`
      : `application/${codec}`;
    this.#head = [["content-type", type]];
    for (const field of fields) {
      const isOwn = field[0] === "content-type" || field[0] === "grpc-accept-encoding";
      if (!isOwn && !(end && kind !== "grpc-web")) this.#head.push(field);
    }
    if (kind !== "connect-unary") {
      this.#respond(
        new Response(this.#output.readable, { headers: [...this.#head] as [string, string][] }),
      );
    }
    if (end) {
      const isInHead = kind === "grpc-web";
      if (isInHead) this.#writer.close().catch(() => {});
      else this.end(fields).catch(() => {});
    }
  }

  /** Throws at once if the message has no JSON form, so that the call fails instead of losing it. */
  write(framed: Uint8Array): Promise<void> {
    const { kind, isJson } = this.#format;
    const binary = framed.subarray(PREFIX_BYTES);
    const message = isJson ? this.#toJson(binary) : binary;
    if (kind !== "connect-unary") return this.#send(isJson ? envelope(0, message) : framed);
    this.#message = message;
    return Promise.resolve();
  }

  async #send(bytes: Uint8Array): Promise<void> {
    try {
      await this.#writer.write(this.#format.isText ? encoder.encode(bytes.toBase64()) : bytes);
    } catch (error) {
      throw new Http2Error("cancel", "The client left", { cause: error });
    }
  }

  #toJson(message: Uint8Array): Uint8Array {
    const { output } = this.#method!;
    return encoder.encode(output.toJsonString(output.decode(message)));
  }

  async end(trailers: readonly HeaderField[] = []): Promise<void> {
    const { kind } = this.#format;
    if (kind === "connect-unary") return this.#endUnary(trailers);
    if (kind === "grpc-web") {
      const text = trailers.map(([name, value]) => `${name}: ${value}\r\n`).join("");
      await this.#send(envelope(TRAILER_FLAG, encoder.encode(text)));
    } else {
      const metadata: Record<string, string[]> = {};
      for (const [name, value] of custom(trailers)) (metadata[name] ??= []).push(value);
      const error = connectError(trailers);
      const ending = { ...(error === undefined ? {} : { error }), metadata };
      await this.#send(envelope(END_FLAG, encoder.encode(JSON.stringify(ending))));
    }
    await this.#writer.close().catch(() => {});
  }

  #endUnary(trailers: readonly HeaderField[]): void {
    const error = connectError(trailers);
    const headers = new Headers([...this.#head] as [string, string][]);
    for (const [name, value] of custom(trailers)) headers.append(`trailer-${name}`, value);
    if (error !== undefined) headers.set("content-type", "application/json");
    const code = Number(fieldOf(trailers, "grpc-status"));
    const body = error === undefined ? this.#message : encoder.encode(JSON.stringify(error));
    const httpStatus = CONNECT_CODES[code]?.[1] ?? 500;
    this.#respond(new Response(body as Uint8Array<ArrayBuffer>, { status: httpStatus, headers }));
    this.#writer.close().catch(() => {});
  }

  discard(): void {
    // The HTTP server disposes of a body that was not read.
    this.#body?.releaseLock();
  }

  cancel(): void {
    this.#writer.abort(new Error("The call was cancelled")).catch(() => {});
    this.discard();
  }
}

/** The request's head as gRPC has it. */
function readHead(request: Request, { kind }: WebFormat): Http2Request {
  const { host, pathname, protocol } = new URL(request.url);
  const fields: HeaderField[] = [];
  for (const [name, value] of request.headers) {
    const isEncoding =
      name === (kind === "connect-unary" ? "content-encoding" : "connect-content-encoding");
    if (name === "connect-timeout-ms") {
      fields.push([
        "grpc-timeout",
        /^\d{1,10}$/.test(value) ? formatTimeout(Number(value)) : value,
      ]);
    } else if (isEncoding && value !== "identity") fields.push(["grpc-encoding", value]);
    // What this end sends stays uncompressed.
    else if (name !== "grpc-accept-encoding" && !name.startsWith("connect-")) {
      fields.push([name, value]);
    }
  }
  return {
    method: request.method,
    scheme: protocol.slice(0, -1),
    authority: host,
    path: pathname,
    fields,
  };
}

interface ConnectError {
  code: string;
  message: string;
  details?: { type: string; value: string }[];
}

function connectError(trailers: readonly HeaderField[]): ConnectError | undefined {
  const code = Number(fieldOf(trailers, "grpc-status") ?? status.UNKNOWN) as StatusCode;
  if (code === status.OK) return undefined;
  const message = decodeDetails(fieldOf(trailers, "grpc-message") ?? "");
  const error = { code: CONNECT_CODES[code]?.[0] ?? "unknown", message };
  const details = errorDetails(new GrpcError(code, message, Metadata.fromFields(trailers)));
  if (details.length === 0) return error;
  return {
    ...error,
    details: details.map(({ type, bytes }) => ({ type, value: bytes.toBase64() })),
  };
}

function custom(trailers: readonly HeaderField[]): HeaderField[] {
  return trailers.filter(([name]) => !name.startsWith("grpc-") && name !== "content-type");
}
