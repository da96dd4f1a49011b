import { TimeSeriesError } from "../../series/internal.ts";

const MAX_LINE_LENGTH = 1 << 20;

/** Decodes the next piece of a text. A call without bytes ends the text. */
type Decode = (piece?: Uint8Array) => string;

function responseDecoder(): Decode {
  const decoder = new TextDecoder("utf-8", { fatal: true });
  return (piece) => {
    try {
      return decoder.decode(piece, { stream: piece !== undefined });
    } catch {
      throw new TimeSeriesError("bad_data", "the text is not valid UTF-8");
    }
  };
}

/** Cuts pieces of UTF-8 into lines. Its methods throw a `TimeSeriesError` with the code `bad_data`, or the error of `decode`. */
export class LineSplitter {
  readonly #decode: Decode;
  #rest = "";

  constructor(decode: Decode = responseDecoder()) {
    this.#decode = decode;
  }

  /** Returns the lines that the piece completes. */
  push(piece: Uint8Array): string[] {
    const lines = this.#decode(piece).split("\n");
    lines[0] = this.#rest + lines[0];
    this.#rest = lines.pop()!;
    if (this.#rest.length <= MAX_LINE_LENGTH) return lines;
    throw new TimeSeriesError("bad_data", "a line is longer than 1 MiB");
  }

  /** Returns the last line, if no line feed follows it. */
  end(): string[] {
    const rest = this.#rest + this.#decode();
    return rest === "" ? [] : [rest];
  }
}
