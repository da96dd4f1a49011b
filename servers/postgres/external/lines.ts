import { textDecoderFor } from "../../../_internal/decode_text.ts";
import { SqlError } from "../sql_error.ts";
import { AllowedFile } from "./allowed_file.ts";
import type { Request } from "./source.ts";

const CHUNK_BYTES = 256 * 1024;
/** The longest line, and the longest record of several lines. */
export const MAX_RECORD_LENGTH = 16 * 1024 * 1024;

export function badFile(file: string, line: number, problem: string, hint?: string): SqlError {
  return new SqlError("22P04", `line ${line} of file "${file}" ${problem}`, { hint });
}

function decoderFor(encoding = "utf-8"): TextDecoder {
  try {
    return textDecoderFor(encoding.replace(/^win(?=\d)/i, "windows-"), { fatal: true });
  } catch {
    throw new SqlError("HV024", `"${encoding}" is not a valid encoding name`);
  }
}

function decodeChunk(file: AllowedFile, decoder: TextDecoder, at: number): string {
  const bytes = file.read(at, CHUNK_BYTES);
  try {
    const text = decoder.decode(bytes, { stream: at + CHUNK_BYTES < file.size });
    if (!text.includes("\0")) return text;
  } catch {
    // Reported below.
  }
  throw new SqlError("22021", `file "${file.name}" is not text in ${decoder.encoding}`, {
    hint: "Save it as UTF-8, or add an option such as encoding 'windows-1252'.",
  });
}

/** The lines of a text file, each with its LF, CRLF or CR. It is UTF-8, unless the option `encoding` names another. */
export function* linesOf(
  { backend, options }: Pick<Request, "backend" | "options">,
): Generator<string> {
  const file = new AllowedFile(backend, options.filename!);
  const decoder = decoderFor(options.encoding);
  let rest = "";
  for (let at = 0, count = 0; at < file.size; at += CHUNK_BYTES) {
    const lines = (rest + decodeChunk(file, decoder, at)).match(/[^\r\n]*(?:\r\n?|\n)|[^\r\n]+/g) ??
      [];
    rest = lines.pop() ?? "";
    count += lines.length;
    yield* lines;
    if (rest.length > MAX_RECORD_LENGTH) {
      throw badFile(file.name, count + 1, `has more than ${MAX_RECORD_LENGTH} characters`);
    }
  }
  if (rest !== "") yield rest;
}
