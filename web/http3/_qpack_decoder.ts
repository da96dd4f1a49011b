/** Decodes a connection's field sections and follows its dynamic table: RFC 9204. */
import { concat } from "@std/bytes";
import { ByteWriter } from "../../_internal/bytes/byte_writer.ts";
import { writeInteger } from "../http2/field_primitives.ts";
import { ENTRY_OVERHEAD_BYTES, fieldSize, type HeaderField } from "../http2/header_field.ts";
import { decodeHuffman } from "../http2/huffman.ts";
import { latin1 } from "../http2/latin1.ts";
import { STATIC_TABLE } from "./_qpack_static_table.ts";
import { Http3Error } from "./http3_error.ts";

/** A Huffman code takes less than so many bytes for one. */
const MAX_EXPANSION = 4;
const EMPTY = new Uint8Array(0);
/** Thrown inside this file where the input ends too early. */
const CUT_OFF = new RangeError("it is cut off");

/** Reads the integers and strings of RFC 9204, section 4.1. Invalid ones throw a `RangeError`. */
class Cursor {
  at = 0;
  constructor(readonly bytes: Uint8Array, readonly maxStringBytes: number) {}

  get isAtEnd(): boolean {
    return this.at >= this.bytes.length;
  }

  peek(): number {
    if (this.isAtEnd) throw CUT_OFF;
    return this.bytes[this.at]!;
  }

  integer(prefix: number): number {
    let value = this.peek() & prefix;
    this.at++;
    if (value < prefix) return value;
    for (let factor = 1; factor < 2 ** 49; factor *= 128) {
      const byte = this.peek();
      this.at++;
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
    throw new RangeError("an integer is too large");
  }

  string(prefix: number): string {
    const isCoded = (this.peek() & (prefix + 1)) !== 0;
    const length = this.integer(prefix);
    if (length > this.maxStringBytes) throw new RangeError("a string is too long");
    const start = this.at;
    if (length > this.bytes.length - start) throw CUT_OFF;
    this.at += length;
    if (!isCoded) return latin1(this.bytes, start, this.at);
    return decodeHuffman(this.bytes, start, this.at) ?? invalid("a Huffman code is invalid");
  }
}

function invalid(reason: string): never {
  throw new RangeError(reason);
}

function staticEntry(index: number): HeaderField {
  return STATIC_TABLE[index] ?? invalid("an index is beyond the static table");
}

/** Options of a {@linkcode QpackDecoder}. */
export interface QpackDecoderOptions {
  /** `SETTINGS_QPACK_MAX_TABLE_CAPACITY`. */
  readonly tableBytes: number;
  /** `SETTINGS_QPACK_BLOCKED_STREAMS`. */
  readonly blockedStreams: number;
  /** The most that one section may come to, each field counted with 32 bytes more. */
  readonly sectionBytes: number;
}

/** The fields of a section; `undefined` if they are too large. */
export type Section = HeaderField[] | undefined;

interface Blocked {
  readonly insertCount: number;
  resume(): void;
  reject(error: unknown): void;
}

export class QpackDecoder {
  /** The instructions that are due on the decoder stream. The caller sends and clears them. */
  readonly instructions: ByteWriter = new ByteWriter(64);
  readonly #options: QpackDecoderOptions;
  readonly #blocked = new Map<number, Blocked>();
  /** The dynamic table, the oldest entry first. */
  readonly #entries: HeaderField[] = [];
  #insertCount = 0;
  #acknowledged = 0;
  #capacityBytes = 0;
  #usedBytes = 0;
  /** The start of an instruction whose rest has not arrived. */
  #partial: Uint8Array = EMPTY;

  constructor(options: QpackDecoderOptions) {
    this.#options = options;
  }

  /**
   * Takes bytes of the peer's encoder stream: section 4.3.
   *
   * @throws {Http3Error} `qpack_encoder_stream_error`.
   */
  receive(bytes: Uint8Array): void {
    const all = this.#partial.length === 0 ? bytes : concat([this.#partial, bytes]);
    const cursor = new Cursor(all, this.#options.tableBytes * MAX_EXPANSION);
    let start = 0;
    try {
      for (; !cursor.isAtEnd; start = cursor.at) this.#follow(cursor);
    } catch (error) {
      if (error !== CUT_OFF) {
        const message = `Cannot follow the encoder stream: ${(error as Error).message}`;
        throw new Http3Error("qpack_encoder_stream_error", message);
      }
    }
    this.#partial = all.slice(start);
    if (this.#insertCount === this.#acknowledged) return;
    writeInteger(this.instructions, 0, 0x3f, this.#insertCount - this.#acknowledged);
    this.#acknowledged = this.#insertCount;
  }

  #follow(cursor: Cursor): void {
    const first = cursor.peek();
    if (first >= 0x80) {
      const index = cursor.integer(0x3f);
      const [name] = first >= 0xc0 ? staticEntry(index) : this.#fromNewest(index);
      this.#insert([name, cursor.string(0x7f)]);
    } else if (first >= 0x40) {
      this.#insert([cursor.string(0x1f), cursor.string(0x7f)]);
    } else if (first >= 0x20) {
      this.#capacityBytes = cursor.integer(0x1f);
      if (this.#capacityBytes > this.#options.tableBytes) invalid("the table is too large");
      this.#evict();
    } else {
      this.#insert(this.#fromNewest(cursor.integer(0x1f)));
    }
  }

  #fromNewest(index: number): HeaderField {
    return this.#entry(this.#insertCount - 1 - index, this.#insertCount);
  }

  #entry(index: number, below: number): HeaderField {
    const position = index - (this.#insertCount - this.#entries.length);
    if (position < 0 || index >= below) invalid("an index is outside the dynamic table");
    return this.#entries[position]!;
  }

  #insert(field: HeaderField): void {
    const size = fieldSize(field[0], field[1]);
    if (size > this.#capacityBytes) invalid("an entry is larger than the table");
    this.#entries.push(field);
    this.#usedBytes += size;
    this.#insertCount++;
    this.#evict();
    for (const [streamId, blocked] of this.#blocked) {
      if (blocked.insertCount > this.#insertCount) continue;
      this.#blocked.delete(streamId);
      blocked.resume();
    }
  }

  #evict(): void {
    while (this.#usedBytes > this.#capacityBytes) {
      const [name, value] = this.#entries.shift()!;
      this.#usedBytes -= fieldSize(name, value);
    }
  }

  /**
   * Decodes a field section; later, if it names entries that have not arrived.
   *
   * @throws {Http3Error} `qpack_decompression_failed`.
   */
  decode(streamId: number, bytes: Uint8Array): Section | Promise<Section> {
    try {
      const cursor = new Cursor(bytes, Infinity);
      const insertCount = this.#requiredInsertCount(cursor.integer(0xff));
      const isBelow = cursor.peek() >= 0x80;
      const delta = cursor.integer(0x7f);
      const base = isBelow ? insertCount - delta - 1 : insertCount + delta;
      if (base < 0) invalid("its base is negative");
      if (insertCount > this.#insertCount) return this.#block(streamId, bytes.slice(), insertCount);
      const section = this.#readFields(cursor, insertCount, base);
      if (insertCount > 0) {
        writeInteger(this.instructions, 0x80, 0x7f, streamId);
        this.#acknowledged = Math.max(this.#acknowledged, insertCount);
      }
      return section;
    } catch (error) {
      const message = `Cannot decode a field section: ${(error as Error).message}`;
      throw new Http3Error("qpack_decompression_failed", message);
    }
  }

  /** Section 4.5.1.1. */
  #requiredInsertCount(encoded: number): number {
    if (encoded === 0) return 0;
    const maxEntries = Math.floor(this.#options.tableBytes / ENTRY_OVERHEAD_BYTES);
    const range = 2 * maxEntries;
    const most = this.#insertCount + maxEntries;
    let count = Math.floor(most / range) * range + encoded - 1;
    if (count > most) count -= range;
    return encoded <= range && count > 0 ? count : invalid("its required insert count is invalid");
  }

  #block(streamId: number, bytes: Uint8Array, insertCount: number): Promise<Section> {
    if (this.#blocked.size >= this.#options.blockedStreams) invalid("too many streams are blocked");
    const { promise, resolve, reject } = Promise.withResolvers<Section>();
    // At once, while the entries that it names are still in the table.
    const resume = (): void => {
      try {
        resolve(this.decode(streamId, bytes));
      } catch (error) {
        reject(error);
      }
    };
    this.#blocked.set(streamId, { insertCount, resume, reject });
    return promise;
  }

  #readFields(cursor: Cursor, insertCount: number, base: number): Section {
    const fields: HeaderField[] = [];
    let sizeBytes = 0;
    while (!cursor.isAtEnd) {
      const field = this.#readField(cursor, insertCount, base);
      sizeBytes += fieldSize(field[0], field[1]);
      if (sizeBytes > this.#options.sectionBytes) return undefined;
      fields.push(field);
    }
    return fields;
  }

  #readField(cursor: Cursor, insertCount: number, base: number): HeaderField {
    const first = cursor.peek();
    if (first >= 0xc0) return staticEntry(cursor.integer(0x3f));
    if (first >= 0x80) return this.#entry(base - 1 - cursor.integer(0x3f), insertCount);
    if (first >= 0x40) {
      const index = cursor.integer(0x0f);
      const entry = first & 0x10 ? staticEntry(index) : this.#entry(base - 1 - index, insertCount);
      return [entry[0], cursor.string(0x7f)];
    }
    if (first >= 0x20) return [cursor.string(0x07), cursor.string(0x7f)];
    if (first >= 0x10) return this.#entry(base + cursor.integer(0x0f), insertCount);
    return [this.#entry(base + cursor.integer(0x07), insertCount)[0], cursor.string(0x7f)];
  }

  /** Gives up a stream that was not read to its end, so that the peer may evict what it named. */
  cancel(streamId: number, reason: unknown): void {
    this.#blocked.get(streamId)?.reject(reason);
    this.#blocked.delete(streamId);
    writeInteger(this.instructions, 0x40, 0x3f, streamId);
  }
}
