/** The writing half of HPACK: which index, which table, which representation. */
import type { ByteWriter } from "../../_internal/bytes/byte_writer.ts";
import { writeInteger, writeString } from "./field_primitives.ts";
import {
  DEFAULT_TABLE_BYTES,
  fieldSize,
  FIRST_DYNAMIC_INDEX,
  type HeaderField,
  neverIndexed,
} from "./header_field.ts";
import { STATIC_TABLE } from "./_static_table.ts";

/** A name that the encoder knows an index for. */
interface KnownName {
  /** Its first index in the static table, or 0. */
  readonly staticIndex: number;
  /** The static values, from that index on. */
  readonly staticValues: readonly string[];
  /** Its entries in the dynamic table, oldest first. */
  readonly inserted: InsertedField[];
}

interface InsertedField {
  readonly name: string;
  readonly value: string;
  /** Which insertion it was; the index counts back from the newest. */
  readonly serial: number;
}

/** Fields whose values seldom come again: in the table they would push out others. */
const PASSING_FIELDS = new Set([
  ":path",
  "age",
  "content-length",
  "etag",
  "if-modified-since",
  "if-none-match",
  "location",
  "set-cookie",
]);
/** Cookies shorter than this can be guessed. */
const SAFE_COOKIE_CHARS = 20;

function staticNames(): Map<string, KnownName> {
  const names = new Map<string, KnownName>();
  STATIC_TABLE.forEach(([name, value], position) => {
    const known = names.get(name);
    if (known !== undefined) (known.staticValues as string[]).push(value);
    else names.set(name, { staticIndex: position + 1, staticValues: [value], inserted: [] });
  });
  return names;
}

/** Encodes header blocks into a sink; see `HpackEncoder`. */
export class EncoderCore {
  readonly #names = staticNames();
  readonly #ownMaxBytes: number;
  #entries: InsertedField[] = [];
  #oldest = 0;
  #inserted = 0;
  #usedBytes = 0;
  #tableBytes = DEFAULT_TABLE_BYTES;
  /** The least size since the last block: the decoder must see that it was smaller meanwhile. */
  #leastBytes: number | undefined;

  /** Makes an encoder whose table never holds more than `maxTableBytes`. */
  constructor(maxTableBytes: number = DEFAULT_TABLE_BYTES) {
    this.#ownMaxBytes = maxTableBytes;
    if (maxTableBytes < DEFAULT_TABLE_BYTES) this.setMaxTableBytes(maxTableBytes);
  }

  /** Follows the peer's `SETTINGS_HEADER_TABLE_SIZE`. */
  setMaxTableBytes(bytes: number): void {
    const size = Math.min(bytes, this.#ownMaxBytes);
    if (size === this.#tableBytes) return;
    this.#leastBytes = Math.min(size, this.#leastBytes ?? size);
    this.#tableBytes = size;
    this.#evict(0);
  }

  /** Encodes a list of fields behind what the sink holds. */
  encodeTo(sink: ByteWriter, fields: readonly HeaderField[]): void {
    if (this.#leastBytes !== undefined) {
      if (this.#leastBytes < this.#tableBytes) writeInteger(sink, 0x20, 0x1f, this.#leastBytes);
      writeInteger(sink, 0x20, 0x1f, this.#tableBytes);
      this.#leastBytes = undefined;
    }
    for (let index = 0; index < fields.length; index++) this.#put(sink, fields[index]!);
  }

  #put(sink: ByteWriter, field: HeaderField): void {
    const [name, value] = field;
    const known = this.#names.get(name);
    const isSecret = name === "authorization" ||
      (name === "cookie" && value.length < SAFE_COOKIE_CHARS) || neverIndexed.has(field);
    let nameIndex = 0;
    if (known !== undefined) {
      if (!isSecret) {
        const { staticValues, inserted } = known;
        const position = staticValues.indexOf(value);
        if (position >= 0) {
          return writeInteger(sink, 0x80, 0x7f, known.staticIndex + position);
        }
        for (let entry = inserted.length - 1; entry >= 0; entry--) {
          if (inserted[entry]!.value === value) {
            return writeInteger(sink, 0x80, 0x7f, this.#indexOf(inserted[entry]!));
          }
        }
      }
      nameIndex = known.staticIndex > 0 ? known.staticIndex : this.#indexOf(known.inserted.at(-1)!);
    }
    const size = fieldSize(name, value);
    if (isSecret) {
      writeInteger(sink, 0x10, 0x0f, nameIndex);
    } else if (PASSING_FIELDS.has(name) || size > this.#tableBytes * 3 / 4) {
      writeInteger(sink, 0x00, 0x0f, nameIndex);
    } else {
      writeInteger(sink, 0x40, 0x3f, nameIndex);
      this.#insert(name, value, size, known);
    }
    if (nameIndex === 0) writeString(sink, 0, 0x7f, name);
    writeString(sink, 0, 0x7f, value);
  }

  #indexOf(entry: InsertedField): number {
    return FIRST_DYNAMIC_INDEX + this.#inserted - entry.serial;
  }

  #insert(name: string, value: string, size: number, known: KnownName | undefined): void {
    const entry = { name, value, serial: ++this.#inserted };
    const knownName = known ?? { staticIndex: 0, staticValues: [], inserted: [] };
    // Before others are evicted: the name must not be forgotten with its last entry.
    knownName.inserted.push(entry);
    if (known === undefined) this.#names.set(name, knownName);
    this.#evict(size);
    this.#entries.push(entry);
    this.#usedBytes += size;
  }

  #evict(neededBytes: number): void {
    const entries = this.#entries;
    while (this.#oldest < entries.length && this.#usedBytes + neededBytes > this.#tableBytes) {
      const { name, value } = entries[this.#oldest++]!;
      this.#usedBytes -= fieldSize(name, value);
      const known = this.#names.get(name)!;
      known.inserted.shift();
      if (known.inserted.length === 0 && known.staticIndex === 0) this.#names.delete(name);
    }
    if (this.#oldest > 32 && this.#oldest * 2 > entries.length) {
      this.#entries = entries.slice(this.#oldest);
      this.#oldest = 0;
    }
  }
}
