// The pages of one column in one row group.
import { Buffer } from "node:buffer";
import zlib from "node:zlib";
import { snappyDecompress } from "../../../../kv/snappy.ts";
import { unsupported } from "../../sql_error.ts";
import type { Value } from "../../types/mod.ts";
import type { AllowedFile } from "../allowed_file.ts";
import { ByteReader, damaged } from "./bytes.ts";
import { decoder, plain, RLE, runs } from "./encodings.ts";
import type { Leaf } from "./schema.ts";
import { readStruct, type Struct } from "./thrift.ts";

const CHUNK = { codec: 4, values: 5, size: 7, dataOffset: 9, dictionaryOffset: 11 };
const PAGE = { type: 1, size: 2, compressedSize: 3, crc: 4, data: 5, dictionary: 7, dataV2: 8 };
const V1 = { values: 1, encoding: 2, definitionEncoding: 3, repetitionEncoding: 4 };
const V2 = { values: 1, encoding: 4, definitionBytes: 5, repetitionBytes: 6, isCompressed: 7 };
const DATA_PAGE = 0, DICTIONARY_PAGE = 2, DATA_PAGE_V2 = 3;
const DICTIONARY_ENCODINGS = [2, 8];
const CODECS = ["none", "snappy", "gzip", "LZO", "brotli", "LZ4", "zstd", "LZ4_RAW"];

type Decompress = (bytes: Buffer, limit: { maxOutputLength: number }) => Uint8Array | undefined;

const DECOMPRESSORS: Record<string, Decompress | undefined> = {
  none: (bytes) => bytes,
  snappy: (bytes, { maxOutputLength }) =>
    new ByteReader(bytes).count() > maxOutputLength
      ? undefined
      : snappyDecompress(bytes, 0, bytes.length),
  gzip: zlib.gunzipSync,
  brotli: zlib.brotliDecompressSync,
  zstd: zlib.zstdDecompressSync,
};

function levels(greatest: number, bytes: () => Buffer): () => number {
  return greatest === 0 ? () => 0 : runs(bytes(), 32 - Math.clz32(greatest));
}

function checkCrc(expected: unknown, bytes: Buffer): void {
  if (expected !== undefined && (zlib.crc32(bytes) | 0) !== expected) {
    throw damaged("a page has a wrong checksum");
  }
}

/** A cursor over the entries of a chunk, which decompresses one page at a time. */
export class ColumnChunk {
  /** The levels of the current entry; -1 after the last. */
  definition = 0;
  repetition = 0;
  readonly #pages: ByteReader;
  #left: number;
  #leftInPage = 0;
  #dictionary: Value[] = [];
  #nextDefinition!: () => number;
  #nextRepetition!: () => number;
  #nextValue!: () => Value;

  constructor(readonly file: AllowedFile, readonly leaf: Leaf, readonly metadata: Struct) {
    const start = metadata.number(CHUNK.dictionaryOffset, 0) || metadata.number(CHUNK.dataOffset);
    this.#pages = new ByteReader(file.read(start, metadata.number(CHUNK.size)));
    this.#left = metadata.number(CHUNK.values);
    this.#advance();
  }

  /** Returns the value of the current entry, and moves to the next. */
  take(): Value {
    if (this.definition < 0) throw damaged("a column has too few values");
    const value = this.definition === this.leaf.definition ? this.#nextValue() : null;
    this.#advance();
    return value;
  }

  #advance(): void {
    if (this.#left-- === 0) return void (this.definition = this.repetition = -1);
    while (this.#leftInPage === 0) this.#readPage();
    this.#leftInPage--;
    this.definition = this.#nextDefinition();
    this.repetition = this.#nextRepetition();
  }

  #readPage(): void {
    const header = readStruct(this.#pages);
    const [type, size] = [header.number(PAGE.type), header.number(PAGE.size)];
    const bytes = this.#pages.take(header.number(PAGE.compressedSize));
    checkCrc(header.fields[PAGE.crc], bytes);
    if (type === DATA_PAGE) this.#startV1(header.struct(PAGE.data), this.#decompress(bytes, size));
    if (type === DATA_PAGE_V2) this.#startV2(header.struct(PAGE.dataV2), bytes, size);
    if (type !== DICTIONARY_PAGE) return;
    const length = header.struct(PAGE.dictionary).number(V1.values);
    if (length > size + 1) throw damaged("a dictionary is cut short");
    const next = plain(this.#decompress(bytes, size), this.leaf);
    this.#dictionary = Array.from({ length }, () => this.leaf.convert(next(), this.file.backend));
  }

  #startV1(header: Struct, bytes: Buffer): void {
    const reader = new ByteReader(bytes);
    const section = (encoding: number) => () => {
      if (header.number(encoding) !== RLE) throw unsupported("the BIT_PACKED encoding of Parquet");
      return reader.sized();
    };
    this.#nextRepetition = levels(this.leaf.repetition, section(V1.repetitionEncoding));
    this.#nextDefinition = levels(this.leaf.definition, section(V1.definitionEncoding));
    this.#startValues(header.number(V1.values), header.number(V1.encoding), reader.take());
  }

  #startV2(header: Struct, bytes: Buffer, size: number): void {
    const reader = new ByteReader(bytes);
    const repetitions = reader.take(header.number(V2.repetitionBytes));
    const definitions = reader.take(header.number(V2.definitionBytes));
    const [valueBytes, rest] = [size - reader.at, reader.take()];
    this.#nextRepetition = levels(this.leaf.repetition, () => repetitions);
    this.#nextDefinition = levels(this.leaf.definition, () => definitions);
    const values = header.flag(V2.isCompressed, true) ? this.#decompress(rest, valueBytes) : rest;
    this.#startValues(header.number(V2.values), header.number(V2.encoding), values);
  }

  #startValues(count: number, encoding: number, bytes: Buffer): void {
    this.#leftInPage = count;
    // A page of NULLs may lack even the header of its encoding.
    this.#nextValue = () => (this.#nextValue = this.#values(encoding, bytes))();
  }

  #values(encoding: number, bytes: Buffer): () => Value {
    const { leaf, file: { backend } } = this;
    if (!DICTIONARY_ENCODINGS.includes(encoding)) {
      const next = decoder(bytes, encoding, leaf);
      return () => leaf.convert(next(), backend);
    }
    const nextIndex = runs(bytes.subarray(1), bytes[0] ?? 0);
    return () => {
      const value = this.#dictionary[nextIndex()];
      if (value === undefined) throw damaged("an index lies outside its dictionary");
      return value;
    };
  }

  #decompress(bytes: Buffer, size: number): Buffer {
    const codec = this.metadata.number(CHUNK.codec);
    const decompress = DECOMPRESSORS[CODECS[codec]!];
    if (!decompress && CODECS[codec] === "zstd") {
      throw unsupported("Parquet compression zstd, which needs Deno or Node.js 22.15,");
    }
    if (!decompress) throw unsupported(`Parquet compression ${CODECS[codec] ?? codec}`);
    if (size === 0) return Buffer.alloc(0);
    this.file.backend.checkMemory(size);
    try {
      const page = decompress(bytes, { maxOutputLength: size });
      if (page?.length === size) return Buffer.from(page.buffer, page.byteOffset, size);
    } catch {
      // Reported below.
    }
    throw damaged("a page cannot be decompressed");
  }
}
