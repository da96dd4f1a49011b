/** Requests and responses with their headers, each after its length as an i32. */
import { writeU32 } from "../../../../_internal/bytes/big_endian.ts";
import { ByteWriter } from "../../../../_internal/bytes/byte_writer.ts";
import type { ByteStream } from "../../../../_internal/net/byte_stream.ts";
import {
  type ApiName,
  APIS,
  LATER_VERSIONS,
  type NewRequest,
  type NewResponse,
  type Response,
} from "./apis.ts";
import { read, Reader, type Table, write } from "./codec.ts";
import { refusal } from "./kafka_error.ts";

const REQUEST_HEADER = {
  key: "i16",
  version: "i16",
  correlationId: "i32",
  clientId: "string",
} as const;
const NAMES = new Map<number, ApiName>(
  Object.entries(APIS).map(([name, { key }]) => [key, name as ApiName]),
);
/** The answer to each may take a few kilobytes. */
const MAX_REQUEST_ELEMENTS = 50_000;
const CHUNK_BYTES = 16_384;

export interface Header<Name extends ApiName = ApiName> {
  api: Name;
  version: number;
  correlationId: number;
  clientId: string;
}

/** Makes a frame of what `fill` writes. */
export function frame(fill: (out: ByteWriter) => void): Uint8Array {
  const out = new ByteWriter();
  out.length = 4;
  fill(out);
  writeU32(out.bytes, 0, out.length - 4);
  return out.view();
}

export function encodeRequest<Name extends ApiName>(
  header: Header<Name>,
  request: NewRequest<Name>,
): Uint8Array {
  const { key, flexible, request: table } = APIS[header.api];
  return frame((out) => {
    write(out, REQUEST_HEADER, { key, ...header });
    if (header.version >= flexible) out.byte(0);
    write(out, table as Table, request as never, header.version, header.version >= flexible);
  });
}

/** Decodes a frame's contents. ApiVersions of a version that is too new has no `request`. */
export function decodeRequest(bytes: Uint8Array): { header: Header; request?: unknown } {
  const reader = new Reader(bytes);
  reader.elementsLeft = MAX_REQUEST_ELEMENTS;
  const { key, version, correlationId, clientId } = read(reader, REQUEST_HEADER);
  const api = NAMES.get(key);
  if (api === undefined) throw refusal("unsupported_version", `API ${key} is not supported`);
  const { versions, flexible, request } = APIS[api];
  const isKnown = version <= versions[1] ||
    LATER_VERSIONS.some((later) => later.api === api && later.version === version);
  if (version < versions[0] || !isKnown) {
    if (api === "ApiVersions") return { header: { api, version: 0, correlationId, clientId } };
    throw refusal("unsupported_version", `version ${version} of ${api} is not supported`);
  }
  if (version >= flexible) reader.skipTags();
  const header = { api, version, correlationId, clientId };
  return { header, request: read(reader, request as Table, version, version >= flexible) };
}

/** A client reads the header of ApiVersions' response before it knows which versions exist. */
const hasTags = ({ api, version }: Header): boolean =>
  version >= APIS[api].flexible && api !== "ApiVersions";

export function encodeResponse<Name extends ApiName>(
  header: Header<Name>,
  response: NewResponse<Name>,
): Uint8Array {
  const { flexible, response: table } = APIS[header.api];
  return frame((out) => {
    out.u32(header.correlationId);
    if (hasTags(header)) out.byte(0);
    write(out, table as Table, response as never, header.version, header.version >= flexible);
  });
}

/** Decodes a frame's contents. */
export function decodeResponse<Name extends ApiName>(
  header: Header<Name>,
  bytes: Uint8Array,
): Response<Name> {
  const { flexible, response } = APIS[header.api];
  const reader = new Reader(bytes);
  reader.take(4);
  if (hasTags(header)) reader.skipTags();
  return read(reader, response as Table, header.version, header.version >= flexible) as never;
}

/** Reads a stream in pieces of a given size. */
export class PieceReader {
  readonly #stream: Pick<ByteStream, "read">;
  readonly #chunk = new Uint8Array(CHUNK_BYTES);
  #start = 0;
  #end = 0;

  constructor(stream: Pick<ByteStream, "read">) {
    this.#stream = stream;
  }

  /**
   * Returns the next bytes, or `undefined` if the stream ends first. The system provides a large
   * piece's memory only as it is filled, and `onBytes` hears of that.
   */
  async read(length: number, onBytes?: (count: number) => void): Promise<Uint8Array | undefined> {
    const piece = new Uint8Array(length);
    for (let done = 0; done < length;) {
      let count: number | null = Math.min(length - done, this.#end - this.#start);
      if (count > 0) piece.set(this.#chunk.subarray(this.#start, this.#start += count), done);
      else if (length - done >= CHUNK_BYTES) count = await this.#stream.read(piece.subarray(done));
      else {
        const filled = await this.#stream.read(this.#chunk);
        [this.#start, this.#end, count] = [0, filled ?? 0, filled === null ? null : 0];
      }
      if (count === null) return undefined;
      done += count;
      onBytes?.(count);
    }
    return piece;
  }
}
