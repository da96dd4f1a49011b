/** Reads the body of a request, and checks it against every digest that the client has stated. */
import { Buffer } from "node:buffer";
import { createHash, type Hash } from "node:crypto";
import { ByteWriter } from "../../_internal/bytes/byte_writer.ts";
import { AwsChunkedDecoder } from "./_aws_chunked.ts";
import type { Call } from "./_call.ts";
import {
  type Algorithm,
  type Checksum,
  createDigest,
  type Digest,
  headerOf,
  readAlgorithm,
} from "./_checksums.ts";
import type { Draft } from "./_contents.ts";
import type { Part } from "./_records.ts";
import { UNSIGNED_PAYLOAD } from "./_signing.ts";
import { parseXml, type XmlElement } from "./_xml.ts";
import { notImplemented, S3Error } from "./s3_error.ts";

/** A body up to this size is read at once, which is much cheaper than a stream. */
const SMALL_BODY_BYTES = 128 * 1024;
/** The most XML or JSON of one request. */
const MAX_DOCUMENT_BYTES = 4 * 2 ** 20;

const CHECKSUM_HEADER = /^x-amz-checksum-(?!algorithm$|type$|mode$)(?<algorithm>.+)$/;
const STREAMING = /^STREAMING-(?:UNSIGNED-PAYLOAD-TRAILER|AWS4-HMAC-SHA256-PAYLOAD(?:-TRAILER)?)$/;

type HeaderMap = ReadonlyMap<string, string>;

export function tooLarge(maxBytes: number): S3Error {
  return new S3Error("EntityTooLarge", `The upload may have at most ${maxBytes} bytes.`, {
    MaxSizeAllowed: String(maxBytes),
  });
}

/** Returns the algorithm of the checksum that a request has or announces as a trailer. */
export function statedAlgorithm(headers: HeaderMap): Algorithm | undefined {
  const names = [...headers.keys(), headers.get("x-amz-trailer")?.toLowerCase() ?? ""]
    .flatMap((name) => CHECKSUM_HEADER.exec(name)?.groups?.algorithm ?? []);
  if (new Set(names).size > 1) {
    throw new S3Error("InvalidRequest", "A request may have only one x-amz-checksum- header.");
  }
  return names[0] === undefined ? undefined : readAlgorithm(names[0]);
}

/** The digests of the bytes of a part or a document. */
export class Digests {
  readonly #headers: HeaderMap;
  readonly #md5 = createHash("md5");
  readonly #algorithm: Algorithm | undefined;
  readonly #checksum: Digest | undefined;

  /** @param algorithm The checksum to compute, whether or not `headers` state one. */
  constructor(headers: HeaderMap, algorithm: Algorithm | undefined) {
    const md5 = headers.get("content-md5");
    if (md5 !== undefined && !/^[\w+/]{22}==$/.test(md5)) {
      throw new S3Error("InvalidDigest", "Content-MD5 must be 16 bytes in Base64.");
    }

    this.#headers = headers;
    this.#algorithm = algorithm;
    this.#checksum = algorithm && createDigest(algorithm);
  }

  update(bytes: Uint8Array): void {
    this.#md5.update(bytes);
    this.#checksum?.update(bytes);
  }

  /** @throws {S3Error} `BadDigest`, if the headers, with the trailers by now, state other digests. */
  finish(): Pick<Part, "md5" | "checksum"> {
    const check = (name: string, value: string): void => {
      if ((this.#headers.get(name) ?? value) === value) return;
      throw new S3Error("BadDigest", `The ${name} does not match the body, which has ${value}.`);
    };

    const md5 = this.#md5.digest();
    check("content-md5", md5.toString("base64"));

    let checksum: Checksum | undefined;
    if (this.#algorithm !== undefined) {
      checksum = { algorithm: this.#algorithm, value: this.#checksum!.digest().toString("base64") };
      check(headerOf(checksum.algorithm), checksum.value);
    }
    return { md5: md5.toString("hex"), checksum };
  }
}

/** Undoes a body's encoding, and checks what its signature says about it. */
class Payload {
  /** The size of the data, if the client has stated it. */
  readonly statedBytes: number | undefined;
  readonly #call: Call;
  readonly #decoder: AwsChunkedDecoder | undefined;
  readonly #sha256: Hash | undefined;

  constructor(call: Call) {
    this.#call = call;
    const hash = call.headers.get("x-amz-content-sha256") ?? UNSIGNED_PAYLOAD;
    if (STREAMING.test(hash)) {
      this.#decoder = new AwsChunkedDecoder(call.chunkVerifier);
    } else if (hash.startsWith("STREAMING-")) {
      throw notImplemented(hash);
    } else if (/^[\da-f]{64}$/i.test(hash)) {
      this.#sha256 = createHash("sha256");
    } else if (hash !== UNSIGNED_PAYLOAD) {
      throw new S3Error("InvalidArgument", "x-amz-content-sha256 is not a SHA-256 in hexadecimal.");
    }

    const lengthName = this.#decoder ? "x-amz-decoded-content-length" : "content-length";
    const length = call.headers.get(lengthName);
    if (length !== undefined && !/^\d+$/.test(length)) {
      throw new S3Error("InvalidArgument", `${lengthName} must be a number.`);
    }
    this.statedBytes = length === undefined ? undefined : Number(length);
  }

  /** Hands the data to `take`, piece by piece. Afterwards the call's headers include its trailers. */
  async read(take: (bytes: Uint8Array) => unknown): Promise<void> {
    const { request, headers } = this.#call;
    const isSmall = Number(headers.get("content-length")) <= SMALL_BODY_BYTES;
    let sizeBytes = 0;

    for await (const piece of isSmall ? [await request.bytes()] : request.body ?? []) {
      this.#sha256?.update(piece);
      for (const bytes of this.#decoder?.decode(piece) ?? [piece]) {
        sizeBytes += bytes.length;
        await take(bytes);
      }
    }

    this.#decoder?.end();
    if (sizeBytes !== (this.statedBytes ?? sizeBytes)) {
      throw new S3Error(
        "IncompleteBody",
        `The body has ${sizeBytes} of ${this.statedBytes} bytes.`,
      );
    }
    const sha256 = this.#sha256?.digest("hex");
    if (sha256 !== undefined && sha256 !== headers.get("x-amz-content-sha256")!.toLowerCase()) {
      throw new S3Error(
        "XAmzContentSHA256Mismatch",
        "x-amz-content-sha256 does not match the body.",
      );
    }
    this.#adoptTrailer();
  }

  #adoptTrailer(): void {
    const { headers } = this.#call;
    const name = headers.get("x-amz-trailer")?.toLowerCase();
    if (name === undefined || !CHECKSUM_HEADER.test(name)) return;

    const value = this.#decoder?.trailers.get(name);
    if (value === undefined) throw new S3Error("InvalidRequest", `The trailer ${name} is missing.`);
    headers.set(name, value);
  }
}

/** Fills a draft from a source, which calls its argument with each piece. */
export async function fill(
  draft: Draft,
  digests: Digests,
  maxBytes: number,
  source: (take: (bytes: Uint8Array) => Promise<void>) => Promise<void>,
): Promise<Part> {
  await source((bytes) => {
    if (draft.sizeBytes + bytes.length > maxBytes) throw tooLarge(maxBytes);
    digests.update(bytes);
    return draft.write(bytes);
  });

  const { md5, checksum } = digests.finish();
  await draft.finish();
  return { id: draft.id, sizeBytes: draft.sizeBytes, isInline: draft.isInline, md5, checksum };
}

/** Streams the body of a request into a draft. */
export function receive(call: Call, draft: Draft, algorithm: Algorithm | undefined): Promise<Part> {
  const { headers, settings: { limits: { maxUploadBytes } } } = call;
  const payload = new Payload(call);
  if ((payload.statedBytes ?? 0) > maxUploadBytes) throw tooLarge(maxUploadBytes);

  return fill(draft, new Digests(headers, algorithm), maxUploadBytes, (take) => payload.read(take));
}

/**
 * Reads a body of XML or JSON.
 *
 * @param ownsChecksum False if an `x-amz-checksum-` header is about something else than the body.
 */
export async function readDocument(call: Call, ownsChecksum = true): Promise<string> {
  const { headers } = call;
  const digests = new Digests(headers, ownsChecksum ? statedAlgorithm(headers) : undefined);
  // A copy, since a few bytes of a chunk would keep the whole piece that they came in.
  const document = new ByteWriter();

  await new Payload(call).read((bytes) => {
    if (document.length + bytes.length > MAX_DOCUMENT_BYTES) {
      throw new S3Error(
        "MaxMessageLengthExceeded",
        `The body is over ${MAX_DOCUMENT_BYTES} bytes.`,
      );
    }
    digests.update(bytes);
    document.append(bytes);
  });
  digests.finish();
  return Buffer.from(document.view()).toString();
}

/** Reads a body of XML, and returns its root. */
export async function readXml(call: Call, ...rootNames: string[]): Promise<XmlElement> {
  return parseXml(await readDocument(call), ...rootNames);
}
