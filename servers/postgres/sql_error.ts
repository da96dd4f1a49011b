import { CodedError } from "../../_internal/coded_error.ts";

/** The optional fields of an error or a notice (PostgreSQL 15, section 55.8). */
export interface SqlErrorFields {
  /** A secondary message. */
  detail?: string | undefined;
  /** A suggested remedy. */
  hint?: string | undefined;
  /** The position in the statement, counted from 1. */
  position?: number | undefined;
  /** The statement within a routine that could not be analyzed. */
  internalQuery?: string | undefined;
  /** The position in that statement, counted from 1. */
  internalPosition?: number | undefined;
  /** The context, such as the stack of functions. */
  where?: string | undefined;
  /** The schema of the object concerned. */
  schema?: string | undefined;
  /** The table concerned. */
  table?: string | undefined;
  /** The column concerned. */
  column?: string | undefined;
  /** The data type concerned. */
  dataType?: string | undefined;
  /** The violated constraint. */
  constraint?: string | undefined;
  /** The engine's source file that reports it. */
  file?: string | undefined;
  /** The line in that file. */
  line?: number | undefined;
  /** The function that reports it, under PostgreSQL's name where drivers depend on that. */
  routine?: string | undefined;
}

/** A failed statement, with PostgreSQL's SQLSTATE and message. */
export class SqlError extends CodedError {
  /** The name of the class. */
  override readonly name = "SqlError";
  /** The five characters of SQLSTATE, such as `23505`. */
  readonly code: string;
  /** The detail, hint, position and the names of the objects concerned. */
  readonly fields: SqlErrorFields;

  /** Creates an error with the SQLSTATE `code`. */
  constructor(code: string, message: string, fields: SqlErrorFields = {}) {
    super(message);
    this.code = code;
    this.fields = fields;
  }
}

/** The error for a feature of PostgreSQL that the engine lacks. */
export function unsupported(feature: string, position?: number): SqlError {
  return new SqlError("0A000", `${feature} is not supported`, { position });
}

/** Makes the position of an error refer to a statement within a routine, or removes it if that is unknown. */
export function placeWithin({ fields }: SqlError, statement: string | undefined): void {
  if (statement && fields.position) {
    fields.internalQuery = statement;
    fields.internalPosition = fields.position;
  }
  fields.position = undefined;
}
