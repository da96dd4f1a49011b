import { CodedError } from "../../_internal/coded_error.ts";

/** The kind of an {@linkcode MlError}. */
export type MlErrorCode =
  | "shape_mismatch"
  | "out_of_range"
  | "disposed"
  | "no_gradient"
  | "wrong_gradient"
  | "not_finite"
  | "invalid_weights"
  | "invalid_data";

/** The place of an {@linkcode MlError}, as far as it has one. */
export interface MlErrorPlace {
  /** The position in a weights file, in bytes. */
  offset?: number;
  /** The line of a table, from 1. */
  line?: number;
  /** The name of a table's column. */
  column?: string;
  /** The operation that made a NaN. */
  operation?: string;
}

/** A failure of this module. Wrong options are a `TypeError` or `RangeError` instead. */
export class MlError extends CodedError {
  /** Always `"MlError"`. */
  override readonly name = "MlError";
  /** The kind of failure. */
  readonly code: MlErrorCode;
  /** The position in a weights file, in bytes. */
  readonly offset: number | undefined;
  /** The line of a table, from 1. */
  readonly line: number | undefined;
  /** The name of a table's column. */
  readonly column: string | undefined;
  /** The operation that made a NaN. */
  readonly operation: string | undefined;

  /** Creates the error. */
  constructor(code: MlErrorCode, message: string, place: MlErrorPlace = {}) {
    super(message);
    this.code = code;
    this.offset = place.offset;
    this.line = place.line;
    this.column = place.column;
    this.operation = place.operation;
  }
}
