/**
 * Many texts as templates and variables, after CLP (Rodrigues et al., 2021). Lines repeat their
 * words and vary their numbers, and each compresses better by itself. A search tests the few
 * templates, and puts together only the lines that can match.
 *
 *     dictionary := (template FF)*                          UTF-8, with "0" for each variable
 *     choices    := size of each column  choice*            (varints)
 *     choice     := 0 for the next new template, or else 1 + the number of an earlier one
 *     variables  := column*
 *
 * A variable is a run of hex digits with a decimal one among them; its last byte has the high bit
 * set. Column n has the nth variables of all texts, and the last column also has all later ones.
 */
import { Buffer, isAscii } from "node:buffer";
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { readVarint, varintEnd } from "../../../_internal/bytes/read_varint.ts";

const COLUMNS = 32, LAST_COLUMN = COLUMNS - 1;
const PLACEHOLDER = 0x30, END = 0xff, LAST_BYTE = 0x80;
const MAX_SCRATCH_BYTES = 2 * 2 ** 20;
const LETTER = 1, DIGIT = 3;
const KINDS = Uint8Array.from({ length: 256 }, (_, byte) => {
  const char = String.fromCharCode(byte);
  return /\d/.test(char) ? DIGIT : /[a-fA-F]/.test(char) ? LETTER : 0;
});

export type TextParts = [dictionary: Uint8Array, choices: Uint8Array, variables: Uint8Array];

/** The text that a template contains if one of its lines contains `text`. */
export function templateOf(text: string): string {
  // Letters at the edges may belong to a variable that goes on outside.
  return text.replace(/[\da-f]+/gi, (run, at: number) => (
    /\d/.test(run) ? "0" : at === 0 || at + run.length === text.length ? "" : run
  ));
}

export function decodeText(bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  return buffer.toString(isAscii(buffer) ? "latin1" : "utf8");
}

class Encoder {
  readonly dictionary: Uint8Array;
  readonly choices: number[] = [];
  readonly columns = Array.from({ length: COLUMNS }, () => new ByteWriter(0));
  /** The offset of each template, and after them the dictionary's size. */
  readonly #starts = [0];
  /** 1 + the number of a template, by its hash. */
  readonly #table: Int32Array;

  constructor(readonly bytes: Uint8Array, count: number) {
    this.dictionary = new Uint8Array(bytes.length + count);
    this.#table = new Int32Array(2 << 32 - Math.clz32(count));
  }

  get size(): number {
    return this.#starts.at(-1)!;
  }

  add(at: number, end: number): void {
    const { bytes, dictionary, columns } = this;
    let to = this.size, slot = 0, hash = 0;
    while (at < end) {
      let byte = bytes[at]!, kinds = KINDS[byte]!, next = at + 1;
      if (kinds !== 0) {
        for (let kind; next < end && (kind = KINDS[bytes[next]!]!) !== 0; next++) kinds |= kind;
      }
      if (kinds === DIGIT) {
        const column = columns[slot < LAST_COLUMN ? slot++ : slot]!;
        column.reserve(next - at);
        const target = column.bytes;
        let size = column.length;
        while (at < next) target[size++] = bytes[at++]!;
        target[size - 1]! |= LAST_BYTE;
        column.length = size;
        dictionary[to++] = PLACEHOLDER;
        hash = Math.imul(hash, 31) + 1 | 0;
      }
      while (at < next) {
        dictionary[to++] = byte = bytes[at++]!;
        hash = Math.imul(hash, 0x0100_0193) ^ byte;
      }
    }
    dictionary[to++] = END;
    this.choices.push(this.#choose(hash ^ hash >>> 15, to));
  }

  /** Looks up the template that was just written after the dictionary, and keeps it if it is new. */
  #choose(hash: number, end: number): number {
    const { dictionary } = this, table = this.#table, starts = this.#starts, start = this.size;
    // After a few collisions it is stored again, so that no input takes quadratic time.
    for (let probe = 0; probe < 8; probe++) {
      const slot = hash + probe & table.length - 1, choice = table[slot]!;
      if (choice === 0) {
        table[slot] = starts.length;
        break;
      }
      let at = start;
      for (let other = starts[choice - 1]!; at < end && dictionary[at] === dictionary[other++];) {
        at++;
      }
      if (at === end) return choice;
    }
    starts.push(end);
    return 0;
  }
}

/** Splits texts. `bytes` is their UTF-8, with one byte between each two. */
export function encodeTexts(texts: readonly string[], bytes: Uint8Array): TextParts {
  const encoder = new Encoder(bytes, texts.length), hasOnlyAscii = isAscii(bytes);
  let start = 0;
  for (const text of texts) {
    const end = start + (hasOnlyAscii ? text.length : Buffer.byteLength(text));
    encoder.add(start, end);
    start = end + 1;
  }
  const choices = new ByteWriter(texts.length + 4 * COLUMNS);
  for (const { length } of encoder.columns) choices.varint(length);
  for (const choice of encoder.choices) choices.varint(choice);
  const variables = Buffer.concat(encoder.columns.map((column) => column.view()));
  return [encoder.dictionary.subarray(0, encoder.size), choices.view(), variables];
}

/** The offset after some variables. */
function skipVariables(bytes: Uint8Array, view: DataView, at: number, count: number): number {
  for (; count > 4; at += 4) {
    count -= Math.imul(view.getInt32(at) >>> 7 & 0x0101_0101, 0x0101_0101) >>> 24;
  }
  while (count > 0) count -= bytes[at++]! >> 7;
  return at;
}

/** Reused: a buffer for each chunk would wait for the collector, also if few lines were read. */
let scratch = Buffer.alloc(0);

function bufferOf(sizeBytes: number): Buffer {
  if (sizeBytes > MAX_SCRATCH_BYTES) return Buffer.allocUnsafe(sizeBytes);
  if (scratch.length === 0) scratch = Buffer.allocUnsafe(MAX_SCRATCH_BYTES);
  return scratch;
}

/** Reads texts whose checksum was verified. */
export class TextReader {
  readonly #dictionary: Uint8Array;
  /** For each template: its offset, its variables, and by how many its bytes exceed its UTF-16 units. */
  readonly #starts: number[] = [0];
  readonly #slots: number[] = [];
  readonly #surplus: number[] = [];
  readonly #columnStarts = new Int32Array(COLUMNS);
  /** The template of each text. */
  readonly #templates: Int32Array;

  constructor(dictionary: Uint8Array, choices: Uint8Array, count: number) {
    this.#dictionary = dictionary;
    this.#templates = new Int32Array(count);
    this.#measureTemplates();
    this.#readChoices(choices);
  }

  #measureTemplates(): void {
    const dictionary = this.#dictionary;
    for (let at = 0, slots = 0, surplus = 0; at < dictionary.length; at++) {
      const byte = dictionary[at]!;
      if (byte === PLACEHOLDER) slots++;
      else if (byte < 0x80) continue;
      else if (byte !== END) surplus += byte < 0xc0 ? 1 : byte >= 0xf0 ? -1 : 0;
      else {
        this.#starts.push(at + 1);
        this.#slots.push(slots);
        this.#surplus.push(surplus);
        slots = surplus = 0;
      }
    }
  }

  #readChoices(bytes: Uint8Array): void {
    const templates = this.#templates;
    let at = 0;
    for (let column = 0, start = 0; column < COLUMNS; column++, at = varintEnd) {
      this.#columnStarts[column] = start;
      start += readVarint(bytes, at, bytes.length);
    }
    for (let row = 0, known = 0; row < templates.length; row++) {
      let choice = bytes[at++]!;
      if (choice >= 128) {
        choice = readVarint(bytes, at - 1, bytes.length);
        at = varintEnd;
      }
      templates[row] = choice === 0 ? known++ : choice - 1;
    }
  }

  /** The numbers of the texts in whose template each finder finds something. */
  rowsWhere(finders: readonly { find(text: string, start: number): number }[]): number[] {
    const text = decodeText(this.#dictionary), starts = this.#starts, rows: number[] = [];
    const hits = new Int32Array(this.#slots.length), templates = this.#templates;
    for (const finder of finders) {
      for (let i = 0, start = 0, found = -1; i < hits.length; i++) {
        if (found < start && (found = finder.find(text, start)) < 0) break;
        start += starts[i + 1]! - starts[i]! - this.#surplus[i]!;
        if (found < start) hits[i]!++;
      }
    }
    for (let row = 0; row < templates.length; row++) {
      if (hits[templates[row]!] === finders.length) rows.push(row);
    }
    return rows;
  }

  /**
   * Puts texts together: all, or those with some numbers, which ascend. They are slices of one
   * string, which each keeps alive. `maxBytes` is the size of all texts.
   */
  read(variables: Uint8Array, maxBytes: number, rows?: readonly number[]): string[] {
    const count = rows?.length ?? this.#templates.length, out = bufferOf(maxBytes);
    const offsets = this.#columnStarts.slice(), ends = new Int32Array(count);
    const view = new DataView(variables.buffer, variables.byteOffset, variables.length);
    let size = 0;
    for (let i = 0, next = 0, surplus = 0; i < count; i++) {
      const row = rows ? rows[i]! : i, template = this.#templates[row]!;
      if (row > next) this.#skip(next, row, variables, view, offsets);
      size = this.#write(template, variables, offsets, out, size);
      ends[i] = size - (surplus += this.#surplus[template]!);
      next = row + 1;
    }
    const text = decodeText(out.subarray(0, size)), texts = new Array<string>(count);
    for (let i = 0; i < count; i++) texts[i] = text.slice(i === 0 ? 0 : ends[i - 1], ends[i]);
    return texts;
  }

  /** The texts that were skipped, by their number of variables. It is all zeros between calls. */
  readonly #skipped = new Int32Array(COLUMNS + 1);

  #skip(
    from: number,
    to: number,
    variables: Uint8Array,
    view: DataView,
    offsets: Int32Array,
  ): void {
    const skipped = this.#skipped, templates = this.#templates, slots = this.#slots;
    let most = 0, beyond = 0;
    for (let row = from; row < to; row++) {
      const count = slots[templates[row]!]!;
      if (count > most) most = count;
      if (count > COLUMNS) beyond += count - COLUMNS;
      skipped[count > COLUMNS ? COLUMNS : count]!++;
    }
    for (let column = Math.min(most, COLUMNS) - 1, count = 0; column >= 0; column--) {
      count += skipped[column + 1]!;
      skipped[column + 1] = 0;
      offsets[column] = skipVariables(
        variables,
        view,
        offsets[column]!,
        column === LAST_COLUMN ? count + beyond : count,
      );
    }
    skipped[0] = 0;
  }

  #write(
    template: number,
    variables: Uint8Array,
    offsets: Int32Array,
    out: Uint8Array,
    size: number,
  ): number {
    const dictionary = this.#dictionary;
    for (let at = this.#starts[template]!, slot = 0, byte; (byte = dictionary[at]!) !== END; at++) {
      if (byte === PLACEHOLDER) {
        let from = offsets[slot]!;
        while ((byte = variables[from++]!) < LAST_BYTE) out[size++] = byte;
        offsets[slot] = from;
        byte -= LAST_BYTE;
        if (slot < LAST_COLUMN) slot++;
      }
      out[size++] = byte;
    }
    return size;
  }
}
