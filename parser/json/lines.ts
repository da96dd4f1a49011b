import { LineSplitter } from "../../_internal/bytes/line_splitter.ts";
import { checkOptions } from "../../_internal/options.ts";
import { POLICY } from "../internal.ts";
import { LINES } from "./_option_rules.ts";
import { turnIfDue } from "../../_internal/event_loop.ts";
import { JsonSyntaxError } from "./error.ts";
import { parse, type ParseOptions } from "./parse.ts";
import { BYTES_PER_UNIT, checkChunk } from "./_push.ts";
import { stringify, type StringifyOptions } from "./stringify.ts";

/**
 * Options of a `JsonLinesParseStream`.
 *
 * @category JSON streams
 */
export interface JsonLinesParseOptions extends Omit<ParseOptions, "dialect"> {
  /** Longest line in bytes; 67,108,864 by default. */
  maxLineBytes?: number;
  /**
   * Receives the error of a line that is not JSON, which is then left out. Without it the first
   * such line ends the stream.
   *
   * @default {a bad line fails the stream}
   */
  onError?: (error: JsonSyntaxError) => void;
}

const DEFAULT_MAX_LINE_BYTES = 64 << 20;

/**
 * Turns JSON Lines (one JSON text per line, LF or CRLF, UTF-8) into values. Lines of nothing but white space are skipped; the last line
 * needs no line end. Memory holds one chunk, its values, and one line.
 *
 * @example
 * ```ts
 * import { JsonLinesParseStream } from "@groundwork/std/parser/json";
 * import { assertEquals } from "@std/assert";
 *
 * const source = ReadableStream.from(['{"a":1}\n{"a"', ":2}\n"]).pipeThrough(new TextEncoderStream());
 * const values = await Array.fromAsync(source.pipeThrough(new JsonLinesParseStream()));
 * assertEquals(values, [{ a: 1 }, { a: 2 }]);
 * ```
 *
 * @category JSON streams
 */
export class JsonLinesParseStream extends TransformStream<Uint8Array, unknown> {
  /**
   * Makes a stream. Its readable side fails with a `JsonSyntaxError` whose offset and line count from the start
   * of the stream.
   */
  constructor(options: JsonLinesParseOptions = {}) {
    options = checkOptions("JsonLinesParseStream", options, LINES, POLICY);
    const lines = new LineParser(options);
    super({
      transform(chunk, controller) {
        checkChunk(chunk);
        lines.push(chunk, controller);
        return turnIfDue(chunk.length / BYTES_PER_UNIT);
      },
      flush(controller) {
        lines.end(controller);
      },
    });
  }
}

class LineParser {
  readonly #options: ParseOptions;
  readonly #maxLineBytes: number;
  readonly #onError: ((error: JsonSyntaxError) => void) | undefined;
  readonly #splitter = new LineSplitter();
  #line = 1;
  /** The offset of the current line in the stream. */
  #offset = 0;

  constructor({ onError, maxLineBytes, ...options }: JsonLinesParseOptions) {
    this.#options = options;
    this.#onError = onError;
    this.#maxLineBytes = maxLineBytes ?? DEFAULT_MAX_LINE_BYTES;
  }

  push(chunk: Uint8Array, controller: TransformStreamDefaultController<unknown>): void {
    for (const line of this.#splitter.push(chunk)) {
      this.#parse(line, controller);
      this.#offset++;
      this.#line++;
    }
    if (this.#splitter.restBytes > this.#maxLineBytes) this.#tooLong();
  }

  end(controller: TransformStreamDefaultController<unknown>): void {
    this.#parse(this.#splitter.takeRest(), controller);
  }

  #parse(line: Uint8Array, controller: TransformStreamDefaultController<unknown>): void {
    if (line.length > this.#maxLineBytes) this.#tooLong();
    const isMarked = line[0] === 0xef && line[1] === 0xbb && line[2] === 0xbf;
    if (!isBlank(isMarked && this.#options.bom !== "error" ? line.subarray(3) : line)) {
      try {
        controller.enqueue(parse(line, this.#options));
      } catch (error) {
        if (!(error instanceof JsonSyntaxError)) throw error;
        const located = new JsonSyntaxError(error.code, error.reason, {
          offset: this.#offset + error.offset,
          line: this.#line,
          column: error.column,
        }, error.excerpt);
        if (this.#onError === undefined) throw located;
        this.#onError(located);
      }
    }
    this.#offset += line.length;
  }

  #tooLong(): never {
    throw new JsonSyntaxError(
      "too-long",
      `line is longer than ${this.#maxLineBytes} bytes`,
      { offset: this.#offset, line: this.#line, column: 1 },
      "",
    );
  }
}

function isBlank(line: Uint8Array): boolean {
  for (const byte of line) if (byte !== 32 && byte !== 9 && byte !== 13) return false;
  return true;
}

/** Bytes that are collected before they are handed on. */
const BATCH_UNITS = 16_384;

/**
 * Turns values into JSON Lines: each value's text and LF, in chunks of about 16 KiB, UTF-8.
 *
 * @example
 * ```ts
 * import { JsonLinesStringifyStream } from "@groundwork/std/parser/json";
 * import { assertEquals } from "@std/assert";
 *
 * const lines = ReadableStream.from([{ a: 1 }, [2]]).pipeThrough(new JsonLinesStringifyStream());
 * assertEquals(await new Response(lines).text(), '{"a":1}\n[2]\n');
 * ```
 *
 * @category JSON streams
 */
export class JsonLinesStringifyStream extends TransformStream<unknown, Uint8Array> {
  /** Makes a stream; it fails with a `JsonValueError` for a value without a JSON form. */
  constructor(options: Omit<StringifyOptions, "indent"> = {}) {
    const encoder = new TextEncoder();
    const { keyOrder = "insertion", nonFinite = "error" } = options;
    let text = "";
    super({
      transform(value, controller) {
        text += stringify(value, { keyOrder, nonFinite }) + "\n";
        if (text.length >= BATCH_UNITS) {
          controller.enqueue(encoder.encode(text));
          text = "";
        }
      },
      flush(controller) {
        if (text !== "") controller.enqueue(encoder.encode(text));
      },
    });
  }
}
