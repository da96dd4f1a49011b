import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import { ByteWriter } from "../../_internal/bytes/byte_writer.ts";
import { latin1 } from "./latin1.ts";
import {
  DEFAULT_TABLE_BYTES,
  ENTRY_OVERHEAD_BYTES,
  fieldSize,
  FIRST_DYNAMIC_INDEX,
  type HeaderField,
  neverIndexed,
} from "./header_field.ts";
import { EncoderCore } from "./_hpack_encoder.ts";
import { decodeHuffman } from "./huffman.ts";
import { STATIC_TABLE } from "./_static_table.ts";
import { Http2Error } from "./http2_error.ts";

export { type HeaderField, secretField } from "./header_field.ts";

const RULES: OptionRules<HpackDecoderOptions> = {
  maxTableBytes: "nonNegative",
  maxListBytes: "nonNegative",
};

/** Integers beyond this are refused: no table and no string is so large. */
const MAX_INTEGER = 0x7fff_ffff;

function broken(message: string): never {
  throw new Http2Error("compression_error", `Cannot decode a header block: ${message}`);
}

/** Options of an {@linkcode HpackDecoder}. */
export interface HpackDecoderOptions {
  /**
   * The most that the dynamic table may hold, in bytes: `SETTINGS_HEADER_TABLE_SIZE`. It is 4096
   * at least, as the peer may use so much before it has seen the settings.
   *
   * @default {4096}
   */
  maxTableBytes?: number;
  /**
   * The most that one list of fields may come to, in bytes, each field counted with 32 more.
   *
   * @default {Infinity}
   */
  maxListBytes?: number;
}

/**
 * Decodes header blocks (RFC 7541): all of a connection, in the order in which they came.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { HpackDecoder, HpackEncoder } from "@groundwork/std/web/http2";
 *
 * const block = new HpackEncoder().encode([[":status", "200"], ["x-greeting", "hello"]]);
 * assertEquals(new HpackDecoder().decode(block), [[":status", "200"], ["x-greeting", "hello"]]);
 * ```
 */
export class HpackDecoder {
  readonly #maxListBytes: number;
  #maxTableBytes: number;
  #tableBytes = DEFAULT_TABLE_BYTES;
  /** The dynamic table, the newest entry last; those before `#oldest` are evicted. */
  #entries: HeaderField[] = [];
  #oldest = 0;
  #usedBytes = 0;
  #at = 0;

  /** Makes a decoder with an empty table. */
  constructor(options: HpackDecoderOptions = {}) {
    options = checkOptions("HpackDecoder", options, RULES);
    this.#maxTableBytes = Math.max(options.maxTableBytes ?? 0, DEFAULT_TABLE_BYTES);
    this.#maxListBytes = options.maxListBytes ?? Infinity;
  }

  /**
   * Decodes a whole block.
   *
   * @returns The fields in order; `undefined` if they come to more than `maxListBytes`. The table
   * is in step then, too.
   * @throws {Http2Error} With the code `compression_error` if the block is not valid. The decoder
   * can't be used any more.
   */
  decode(block: Uint8Array, start = 0, end: number = block.length): HeaderField[] | undefined {
    const fields: HeaderField[] = [];
    let listBytes = 0;
    this.#at = start;
    while (this.#at < end) {
      const first = block[this.#at]!;
      let field: HeaderField;
      if (first >= 0x80) {
        field = this.#entry(this.#integer(block, end, 0x7f));
      } else if (first >= 0x40) {
        field = this.#literal(block, end, 0x3f);
        this.#insert(field);
      } else if (first >= 0x20) {
        if (listBytes > 0) broken("the table's size changes within it");
        const bytes = this.#integer(block, end, 0x1f);
        if (bytes > this.#maxTableBytes) broken("its table is larger than allowed");
        this.#tableBytes = bytes;
        this.#evict(0);
        continue;
      } else {
        field = this.#literal(block, end, 0x0f);
        if (first >= 0x10) neverIndexed.add(field);
      }
      listBytes += field[0].length + field[1].length + ENTRY_OVERHEAD_BYTES;
      if (listBytes <= this.#maxListBytes) fields.push(field);
    }
    return listBytes <= this.#maxListBytes ? fields : undefined;
  }

  #integer(block: Uint8Array, end: number, prefix: number): number {
    let value = block[this.#at++]! & prefix;
    if (value < prefix) return value;
    for (let factor = 1;; factor *= 128) {
      if (this.#at >= end) broken("an integer is cut off");
      const byte = block[this.#at++]!;
      value += (byte & 0x7f) * factor;
      // The factor too: else zeros could go on for ever.
      if (value > MAX_INTEGER || factor > MAX_INTEGER) broken("an integer is too large");
      if (byte < 0x80) return value;
    }
  }

  #string(block: Uint8Array, end: number): string {
    if (this.#at >= end) broken("a string is missing");
    const isCoded = block[this.#at]! >= 0x80;
    const length = this.#integer(block, end, 0x7f);
    const from = this.#at;
    if (length > end - from) broken("a string is cut off");
    this.#at = from + length;
    if (!isCoded) return latin1(block, from, this.#at);
    return decodeHuffman(block, from, this.#at) ?? broken("a string's Huffman code is invalid");
  }

  #literal(block: Uint8Array, end: number, prefix: number): HeaderField {
    const index = this.#integer(block, end, prefix);
    const name = index === 0 ? this.#string(block, end) : this.#entry(index)[0];
    return [name, this.#string(block, end)];
  }

  #entry(index: number): HeaderField {
    if (index < FIRST_DYNAMIC_INDEX) return STATIC_TABLE[index - 1] ?? broken("index 0");
    const position = this.#entries.length - 1 - (index - FIRST_DYNAMIC_INDEX);
    if (position < this.#oldest) broken("an index is beyond the table");
    return this.#entries[position]!;
  }

  #insert(field: HeaderField): void {
    const size = fieldSize(field[0], field[1]);
    this.#evict(size);
    // An entry larger than the table empties it: RFC 7541, section 4.4.
    if (size > this.#tableBytes) return;
    this.#entries.push(field);
    this.#usedBytes += size;
  }

  #evict(neededBytes: number): void {
    const entries = this.#entries;
    while (this.#oldest < entries.length && this.#usedBytes + neededBytes > this.#tableBytes) {
      const [name, value] = entries[this.#oldest++]!;
      this.#usedBytes -= fieldSize(name, value);
    }
    if (this.#oldest > 32 && this.#oldest * 2 > entries.length) {
      this.#entries = entries.slice(this.#oldest);
      this.#oldest = 0;
    }
  }
}

/**
 * Encodes header blocks (RFC 7541): all of a connection, in the order in which they are sent.
 */
export class HpackEncoder {
  readonly #core: EncoderCore;
  readonly #sink = new ByteWriter(256);

  /** Makes an encoder whose table never holds more than `maxTableBytes`. */
  constructor(maxTableBytes: number = DEFAULT_TABLE_BYTES) {
    this.#core = new EncoderCore(maxTableBytes);
  }

  /** Follows the peer's `SETTINGS_HEADER_TABLE_SIZE`. */
  setMaxTableBytes(bytes: number): void {
    this.#core.setMaxTableBytes(bytes);
  }

  /**
   * Encodes a list of fields, names in lower case.
   *
   * @throws {TypeError} If a name or value has characters beyond Latin-1.
   */
  encode(fields: readonly HeaderField[]): Uint8Array<ArrayBuffer> {
    this.#sink.length = 0;
    this.#core.encodeTo(this.#sink, fields);
    return this.#sink.bytes.slice(0, this.#sink.length);
  }
}
