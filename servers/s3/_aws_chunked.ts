/**
 * The body encoding `aws-chunked` (S3 API Reference, "Transferring Payload in Multiple Chunks"):
 *
 *     SIZE[;chunk-signature=HEX] CRLF BYTES CRLF      for each chunk
 *     0[;chunk-signature=HEX] CRLF
 *     NAME:VALUE CRLF                                 for each trailer; the last may sign the others
 *     CRLF
 */
import { Buffer } from "node:buffer";
import { createHash, type Hash } from "node:crypto";
import type { ChunkVerifier } from "./_call.ts";
import { S3Error } from "./s3_error.ts";

const LINE_FEED = 0x0a;
const MAX_LINE_LENGTH = 1_024;
const MAX_TRAILERS = 8;
const CHUNK_HEAD = /^(?<size>[\da-fA-F]{1,12})(?:;chunk-signature=(?<signature>\w+))?$/;
const TRAILER_SIGNATURE = "x-amz-trailer-signature";

function malformed(reason: string): S3Error {
  return new S3Error("IncompleteBody", `Cannot read the aws-chunked body: ${reason}.`);
}

/** Takes a body in pieces of any size, and holds none of its data. */
export class AwsChunkedDecoder {
  readonly trailers: Map<string, string> = new Map();
  readonly #verifier: ChunkVerifier | undefined;
  #expected: "head" | "data" | "data end" | "trailer" = "head";
  #line = "";
  #remainingBytes = 0;
  #signature: string | undefined;
  #hash: Hash | undefined;

  /** Without a verifier, signatures are skipped. */
  constructor(verifier: ChunkVerifier | undefined) {
    this.#verifier = verifier;
  }

  /** Yields the data in a piece. A chunk's signature is checked after its data has been yielded. */
  *decode(bytes: Uint8Array): Generator<Uint8Array> {
    for (let offset = 0; offset < bytes.length;) {
      if (this.#expected !== "data") {
        offset = this.#readLine(bytes, offset);
        continue;
      }

      const data = bytes.subarray(offset, offset + this.#remainingBytes);
      offset += data.length;
      this.#remainingBytes -= data.length;
      this.#hash?.update(data);
      if (this.#remainingBytes === 0) this.#endChunk("data end");
      yield data;
    }
  }

  /** Returns the offset after the line, or the end of the piece if the line goes on in the next. */
  #readLine(bytes: Uint8Array, offset: number): number {
    const found = bytes.indexOf(LINE_FEED, offset);
    const end = found < 0 ? bytes.length : found;
    if (this.#line.length + end - offset > MAX_LINE_LENGTH) throw malformed("a line is too long");
    this.#line += Buffer.from(bytes.subarray(offset, end)).toString("latin1");
    if (found < 0) return end;

    const line = this.#line.trim();
    this.#line = "";
    if (this.#expected === "head") this.#beginChunk(line);
    else if (this.#expected === "trailer") this.#addTrailer(line);
    else if (line === "") this.#expected = "head";
    else throw malformed("a chunk is longer than its size");
    return end + 1;
  }

  #beginChunk(line: string): void {
    const { size, signature } = CHUNK_HEAD.exec(line)?.groups ?? {};
    if (size === undefined) throw malformed("a chunk does not begin with its size");

    this.#remainingBytes = parseInt(size, 16);
    this.#signature = signature;
    this.#hash = this.#verifier && createHash("sha256");
    if (this.#remainingBytes > 0) this.#expected = "data";
    else this.#endChunk("trailer");
  }

  #endChunk(next: "data end" | "trailer"): void {
    this.#verifier?.chunk(this.#hash!.digest("hex"), this.#signature);
    this.#expected = next;
  }

  #addTrailer(line: string): void {
    if (line === "") return;
    const colon = line.indexOf(":");
    if (colon < 0 || this.trailers.size >= MAX_TRAILERS) throw malformed("a trailer is invalid");
    this.trailers.set(line.slice(0, colon).toLowerCase(), line.slice(colon + 1).trim());
  }

  /** Checks that the body was whole, and the signature of its trailers. */
  end(): void {
    if (this.#expected !== "trailer") throw malformed("it ends before its last chunk");
    this.#addTrailer(this.#line.trim());
    if (this.#verifier === undefined || this.trailers.size === 0) return;

    const signed = [...this.trailers].filter(([name]) => name !== TRAILER_SIGNATURE)
      .map(([name, value]) => `${name}:${value}\n`).join("");
    const sha256 = createHash("sha256").update(signed).digest("hex");
    this.#verifier.trailer(sha256, this.trailers.get(TRAILER_SIGNATURE));
  }
}
