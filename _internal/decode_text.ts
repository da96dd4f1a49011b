/** The text of the files that users hand us, which is UTF-8. */

const LINE_FEED = 10;

/** A file that is not UTF-8. */
export class TextEncodingError extends Error {
  override readonly name = "TextEncodingError";

  /**
   * @param file What the message calls the file, such as its path.
   * @param options `line` is that of the first wrong byte, from 1.
   */
  constructor(file: string, options?: ErrorOptions & { line?: number }) {
    const place = options?.line === undefined ? "" : ` in line ${options.line}`;
    super(`Cannot read ${file}: it is not UTF-8${place}. Save it as UTF-8.`, options);
  }
}

/**
 * Makes a function that decodes a file piece by piece, without its byte order mark. Its call without
 * bytes ends the file.
 */
export function pieceDecoder(name: string): (piece?: Uint8Array) => string {
  const decoder = new TextDecoder("utf-8", { fatal: true });
  let line = 1;
  return (piece) => {
    if (piece === undefined) return namingLine(name, () => decoder.decode(), () => line);

    // The first line may end a character of the last piece, so only the others can be read again.
    const head = piece.subarray(0, piece.indexOf(LINE_FEED) + 1 || piece.length);
    const rest = piece.subarray(head.length);
    const text = namingLine(name, () => decoder.decode(head, { stream: true }), () => line) +
      namingLine(
        name,
        () => decoder.decode(rest, { stream: true }),
        () => line + wrongLineOf(rest),
      );

    for (let at = piece.indexOf(LINE_FEED); at >= 0; at = piece.indexOf(LINE_FEED, at + 1)) line++;
    return text;
  };
}

/**
 * Decodes a whole file, without its byte order mark.
 *
 * @param name What the message calls it, such as its path.
 * @throws {TextEncodingError} If it is not UTF-8.
 */
export function decodeText(bytes: Uint8Array, name: string): string {
  const decode = () => new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  return namingLine(name, decode, () => wrongLineOf(bytes));
}

function namingLine(name: string, decode: () => string, findLine: () => number): string {
  try {
    return decode();
  } catch (cause) {
    // A text that is too long for a string fails with another class.
    if ((cause as Error).name !== "TypeError") throw cause;
    throw new TextEncodingError(name, { cause, line: findLine() });
  }
}

/** Returns the first line that is not UTF-8, from 1, in bytes that have one. */
function wrongLineOf(bytes: Uint8Array): number {
  const decoder = new TextDecoder("utf-8", { fatal: true });
  for (let line = 1, start = 0;; line++) {
    const end = bytes.indexOf(LINE_FEED, start);
    if (end < 0) return line;

    try {
      decoder.decode(bytes.subarray(start, end));
    } catch {
      return line;
    }
    start = end + 1;
  }
}

/** Makes a decoder for an encoding that users name. Node.js 20 takes Windows-1252 for Latin-1 until it has streamed. */
export function textDecoderFor(
  label: string,
  options: { fatal?: boolean } = {},
): InstanceType<typeof TextDecoder> {
  const decoder = new TextDecoder(label, options);
  if (decoder.encoding === "windows-1252") decoder.decode(new Uint8Array(), { stream: true });
  return decoder;
}
