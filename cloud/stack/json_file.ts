/** JSON files that settings name, with errors that name the line. */
import { readFileSync } from "node:fs";
import { messageOf } from "../../_internal/message_of.ts";
import { decodeText } from "../../_internal/decode_text.ts";

/** Only an error needs it, so it is not loaded with this file. */
const PARSER = new URL("../../parser/json/mod.ts", import.meta.url);

function loadParser(): Promise<typeof import("../../parser/json/mod.ts")> {
  return import(PARSER.href);
}

/** A text file with JSON, or with a JSON value on each line. */
export class JsonFile {
  readonly path: string;
  readonly text: string;
  readonly #parse: (text: string) => unknown;

  /** @throws {Error} If it cannot be read, or is not text. */
  constructor(path: string, parse: (text: string) => unknown = JSON.parse) {
    this.path = path;
    this.#parse = parse;
    let bytes;
    try {
      bytes = readFileSync(path);
    } catch (cause) {
      const { code } = cause as NodeJS.ErrnoException;
      const reason = { ENOENT: "there is no such file", EISDIR: "it is a folder" }[code!];
      throw new Error(`Cannot load ${path}: ${reason ?? messageOf(cause)}`, { cause });
    }
    this.text = decodeText(bytes, path);
  }

  /** Parses the whole file, or a part of it that begins in a line. */
  async parse(text: string = this.text, firstLine = 1): Promise<unknown> {
    try {
      return this.#parse(text);
    } catch (error) {
      const { JsonDocument, JsonSyntaxError } = await loadParser();
      try {
        new JsonDocument(text).validate();
      } catch (fault) {
        if (!(fault instanceof JsonSyntaxError)) throw fault;
        throw this.errorIn(firstLine + fault.line - 1, `it is not JSON: ${fault.reason}`);
      }
      throw this.errorIn(firstLine, messageOf(error));
    }
  }

  /** Returns the error for a line. */
  errorIn(line: number, reason: string): Error {
    return new Error(`Cannot load ${this.path}:${line}: ${reason}`);
  }

  /** Returns the error for the value at a JSON Pointer. */
  async errorAt(pointer: string, reason: string): Promise<Error> {
    const { JsonDocument } = await loadParser();
    const bytes = new TextEncoder().encode(this.text);
    const offset = new JsonDocument(bytes).raw(pointer)?.byteOffset ?? 0;
    return this.errorIn(bytes.subarray(0, offset).filter((byte) => byte === 10).length + 1, reason);
  }
}
