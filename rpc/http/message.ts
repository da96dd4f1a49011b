/**
 * A call as one HTTP request, which any instance of a server can answer.
 *
 * The request is `POST …?call=Service.method` with the header `groundwork-rpc: call/1`. Its body has
 * the length of a head in four bytes, the {@linkcode CallHead} in MessagePack, the list of arguments
 * in the codec that the head names, and then the bytes of each file.
 *
 * The response's content type says what its body is (see {@linkcode Reply}), since a page of another
 * origin can read no other header. A response of any other type comes from a proxy or middleware.
 */
import { concat } from "@std/bytes";
import { declaredLength } from "../../_internal/net/declared_length.ts";
import { ByteReader, MAX_DEPTH } from "../codecs/byte_reader.ts";
import { FIELD } from "../connection/call_frame.ts";
import { encodeWith } from "../codecs/value_writer.ts";
import { type CodecMessage, readValue, type RpcCodec, writeValue } from "../codec.ts";
import type { FileEntry } from "./_files.ts";

/** The value of a request's header, with the version of this format. */
export const CALL = "call/1";
/** The parameter that names the method, for logs, routing and rate limits too. */
export const METHOD_PARAMETER = "call";
/** The size of the number in front of a head. */
export const LENGTH_BYTES = 4;

/** The content types of responses. */
export const Reply = {
  /** The result, in the request's codec. */
  VALUE: "application/vnd.groundwork-rpc.value",
  /** Nothing: the result is `undefined`. */
  UNDEFINED: "application/vnd.groundwork-rpc.undefined",
  /** An error, in MessagePack. */
  ERROR: "application/vnd.groundwork-rpc.error",
  /** The names of the server's codecs, in MessagePack, since it lacks that of the request. */
  CODECS: "application/vnd.groundwork-rpc.codecs",
} as const;

const REPLIES: readonly string[] = /* @__PURE__ */ Object.values(Reply);

/** The part of a request that is the same in every codec. */
export interface CallHead {
  codec: string;
  /** The time that is left for the call, in milliseconds. */
  timeoutMs?: number | undefined;
  metadata?: Readonly<Record<string, string>> | undefined;
  /** The positions of the arguments that are `undefined`, which codecs turn into something else. */
  omitted: number[];
  /** The size of the encoded arguments. */
  argumentsBytes: number;
  files: FileEntry[];
}

/** A server's reply to one call. */
export interface Answer {
  readonly kind: string;
  readonly status: number;
  readonly body: Uint8Array;
}

/** Whether a request is a whole call, and not a part of a connection. */
export function isCallRequest(request: Request): boolean {
  return request.method === "POST" && request.headers.get(FIELD) === CALL;
}

/** A query with nothing but a method's name that needs no decoding. */
const PLAIN_QUERY = /^[^?#]*\?call=([\w.]+)$/;

/** Returns the name of the method in a request's URL. */
export function methodIn(url: string): string | null {
  return PLAIN_QUERY.exec(url)?.[1] ?? new URL(url).searchParams.get(METHOD_PARAMETER);
}

/** Returns the {@linkcode Reply} that a response is, if any. */
export function replyKindOf(response: Response): string | undefined {
  const type = response.headers.get("content-type") ?? "";
  return REPLIES.find((kind) => type === kind || type.startsWith(`${kind};`));
}

/** Encodes a value with any codec. */
export function encode(
  codec: RpcCodec,
  value: unknown,
  message: CodecMessage,
  write: typeof writeValue = writeValue,
): Uint8Array<ArrayBuffer> {
  return encodeWith((writer) => write(codec, writer, value, message), value);
}

/** Decodes a value with any codec, as a connection does. */
export function decode(codec: RpcCodec, bytes: Uint8Array, message: CodecMessage): unknown {
  const reader = new ByteReader(bytes, MAX_DEPTH);
  reader.frame(0, bytes.length);
  return readValue(codec, reader, message);
}

/** Reads a body; `undefined` as soon as it is known to be longer than the limit. */
export async function readWithin(
  message: Request | Response,
  limitBytes: number,
): Promise<Uint8Array<ArrayBuffer> | undefined> {
  const { headers } = message;
  // A browser does not show whether the response of another origin is compressed.
  const showsCoding = (message as Response).type !== "cors";
  // A stream would cost a small call more than its codec, and a large one a copy.
  if (showsCoding && declaredLength(headers) <= limitBytes) {
    const bytes = new Uint8Array(await message.arrayBuffer());
    return bytes.length > limitBytes ? undefined : bytes;
  }
  if (Number(headers.get("content-length")) > limitBytes) return undefined;

  const reader = message.body?.getReader();
  const chunks: Uint8Array[] = [];
  let sizeBytes = 0;
  while (reader !== undefined) {
    const { done, value } = await reader.read();
    if (done) break;
    sizeBytes += value.length;
    if (sizeBytes > limitBytes) {
      reader.releaseLock();
      return undefined;
    }
    chunks.push(value);
  }
  return concat(chunks) as Uint8Array<ArrayBuffer>;
}
