/** The types of the row schemas. */
import type { JsonSchemaSource, StandardSchema } from "../../_internal/standard_schema.ts";
import type { ColumnDefinition } from "../column.ts";

/**
 * One thing that is wrong with a row.
 *
 * @category Tables and columns
 */
export interface RowIssue {
  /** The reason. */
  readonly message: string;
  /** The property, and the place within its JSON, unless it concerns the row as a whole. */
  readonly path?: readonly string[];
}

/**
 * A valid row, or what is wrong with the input.
 *
 * @category Tables and columns
 */
export type RowResult<Row> = { readonly value: Row; readonly issues?: undefined } | {
  readonly issues: readonly RowIssue[];
};

/**
 * A synchronous validator of rows, in the shape of Standard Schema 1.
 *
 * @category Tables and columns
 */
export interface RowSchema<Row, Input = unknown> {
  /** The properties that the standard prescribes. */
  readonly "~standard": {
    readonly version: 1;
    readonly vendor: "groundwork";
    readonly validate: (input: unknown) => RowResult<Row>;
    readonly jsonSchema?: JsonSchemaSource;
    readonly types?: { readonly input: Input; readonly output: Row };
  };
}

/** A column, with the program's rule for it. */
export interface Field extends ColumnDefinition {
  readonly rule?: StandardSchema | undefined;
}
