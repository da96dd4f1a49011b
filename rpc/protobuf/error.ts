import type { Diagnostic } from "../../parser/mod.ts";

/** Why a message could not be read or written. */
export type ProtobufErrorCode =
  /** The bytes end inside a field, or a length points past their end. */
  | "truncated"
  /** The bytes are not the wire format: an overlong varint, a field number of 0, a group that does not end. */
  | "invalid_wire"
  /** A string field holds bytes that are not UTF-8. */
  | "invalid_utf8"
  /** Messages nest deeper than the limit. */
  | "too_deep"
  /** A required field of a proto2 message is missing. */
  | "missing_required"
  /** A value does not fit its field. */
  | "invalid_value"
  /** A JSON or text form does not follow the format. */
  | "invalid_text"
  /** A type, field, enum value or file is not known. */
  | "not_found"
  /** Descriptors contradict each other or the language's rules. */
  | "invalid_descriptor";

/** A message that cannot be read or written. Input that is malformed throws this and nothing else. */
export class ProtobufError extends Error {
  /** `ProtobufError`. */
  override readonly name = "ProtobufError";
  /** The kind of failure, as a stable code. */
  readonly code: ProtobufErrorCode;
  /** Where in the input, in bytes or in characters of a text; absent where there is no such place. */
  declare readonly offset?: number;

  /** Makes an error. */
  constructor(
    code: ProtobufErrorCode,
    message: string,
    options: ErrorOptions & { offset?: number } = {},
  ) {
    super(message, options);
    this.code = code;
    if (options.offset !== undefined) this.offset = options.offset;
  }
}

/** A `.proto` file that breaks the rules of the language. The message names the file, line and column of the first finding. */
export class ProtoSyntaxError extends Error {
  /** `ProtoSyntaxError`. */
  override readonly name = "ProtoSyntaxError";
  /** The name of the file. */
  readonly file: string;
  /** Line of the first finding, 1-based. */
  readonly line: number;
  /** Column of the first finding, 1-based. */
  readonly column: number;
  /** All findings; `renderDiagnostic()` of `@groundwork/std/parser` shows them in the text. */
  readonly diagnostics: readonly Diagnostic[];

  /** Makes an error from what was found. */
  constructor(
    file: string,
    position: { line: number; column: number },
    diagnostics: readonly Diagnostic[],
  ) {
    const more = diagnostics.length > 1 ? ` (and ${diagnostics.length - 1} more)` : "";
    super(`${file}:${position.line}:${position.column}: ${diagnostics[0]?.message}${more}`);
    this.file = file;
    this.line = position.line;
    this.column = position.column;
    this.diagnostics = diagnostics;
  }
}
