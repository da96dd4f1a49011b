/** Text that may be as large as a message, and so is never held as one string. */
import { Buffer } from "node:buffer";
import { randomUUID } from "node:crypto";
import { ByteWriter } from "../../_internal/bytes/byte_writer.ts";

/** The usual length of a piece. A regular expression takes many times its input from the heap. */
export const PIECE_LENGTH = 2 ** 16;

/** Stands for a long text while the JSON around it is written. No sender can know it. */
const PLACEHOLDER = randomUUID();

/** A text that is made anew, piece by piece, each time that it is read. */
export class LongText implements Iterable<string> {
  static readonly EMPTY: LongText = new LongText(() => []);
  readonly #makePieces: () => Iterable<string>;

  constructor(makePieces: () => Iterable<string>) {
    this.#makePieces = makePieces;
  }

  [Symbol.iterator](): Iterator<string> {
    return this.#makePieces()[Symbol.iterator]();
  }

  /** Returns the text with each piece changed. */
  map(change: (piece: string) => string): LongText {
    const makePieces = this.#makePieces;
    return new LongText(function* () {
      for (const piece of makePieces()) yield change(piece);
    });
  }

  /** Returns the first `length` characters, and reads no further. */
  head(length: number): string {
    let text = "";
    for (const piece of this) {
      text += piece;
      if (text.length >= length) break;
    }
    return text.slice(0, length);
  }

  includes(wanted: string): boolean {
    let text = "";
    for (const piece of this) {
      text = text.slice(Math.max(0, text.length - wanted.length)) + piece;
      if (text.includes(wanted)) return true;
    }
    return wanted === "";
  }

  /** Returns it in UTF-8. Bytes lie outside the heap. */
  bytes(): Uint8Array {
    const writer = new ByteWriter();
    for (const piece of this) writer.append(Buffer.from(piece));
    return writer.view();
  }
}

/** Returns a value as JSON, in which each long text is a string. */
export function toJson(value: unknown): LongText {
  return new LongText(function* () {
    const texts: LongText[] = [];
    const [start, ...rest] = JSON.stringify(value, (_, member) => {
      if (!(member instanceof LongText)) return member;
      texts.push(member);
      return PLACEHOLDER;
    }).split(PLACEHOLDER);

    let pending = start!;
    for (const [index, text] of texts.entries()) {
      for (const piece of text) {
        pending += JSON.stringify(piece).slice(1, -1);
        if (pending.length < PIECE_LENGTH) continue;
        yield pending;
        pending = "";
      }
      pending += rest[index];
    }
    yield pending;
  });
}

/** Joins the pieces of a text so that one space, or one line break, separates its words. */
export class WordWriter {
  #text = "";
  #gap = "";
  #hasWords = false;

  write(piece: string): void {
    for (let at = 0; at < piece.length; at += PIECE_LENGTH) {
      const spaced = piece.slice(at, at + PIECE_LENGTH).replace(/\s{2,}|[^\S ]/g, " ");
      const words = spaced.trim();
      if (spaced.startsWith(" ")) this.#gap ||= " ";
      if (words === "") continue;

      this.#text += this.#hasWords ? this.#gap + words : words;
      this.#hasWords = true;
      this.#gap = spaced.endsWith(" ") ? " " : "";
    }
  }

  breakLine(): void {
    this.#gap = "\n";
  }

  /** Returns what was written since the last call. A gap comes with the word behind it. */
  take(): string {
    const text = this.#text;
    this.#text = "";
    return text;
  }
}
