/** The text of the files that users hand us, which is UTF-8. */

/** A file that is not UTF-8. */
export class TextEncodingError extends Error {
  override readonly name = "TextEncodingError";

  /** @param file What the message calls the file, such as its path. */
  constructor(file: string, options?: ErrorOptions) {
    super(`Cannot read ${file}: it is not UTF-8. Save it as UTF-8.`, options);
  }
}

/**
 * Makes a function that decodes a file piece by piece, without its byte order mark. Its call without
 * bytes ends the file.
 */
export function pieceDecoder(name: string): (piece?: Uint8Array) => string {
  const decoder = new TextDecoder("utf-8", { fatal: true });
  return (piece) => namingFile(name, () => decoder.decode(piece, { stream: piece !== undefined }));
}

/**
 * Decodes a whole file, without its byte order mark.
 *
 * @param name What the message calls it, such as its path.
 * @throws {TextEncodingError} If it is not UTF-8.
 */
export function decodeText(bytes: Uint8Array, name: string): string {
  return namingFile(name, () => new TextDecoder("utf-8", { fatal: true }).decode(bytes));
}

function namingFile(name: string, decode: () => string): string {
  try {
    return decode();
  } catch (cause) {
    // A text that is too long for a string fails with another class.
    throw (cause as Error).name === "TypeError" ? new TextEncodingError(name, { cause }) : cause;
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
