import type { Row } from "../plan/rows.ts";
import type { Expression } from "../syntax/ast.ts";
import type { Field } from "../types/mod.ts";
import type { QueryRun } from "./query_run.ts";
import type { OpenReader } from "../state/transaction.ts";
import type { Encoding } from "../types/encodings.ts";

/** A column of a result, with the table and column index that it comes from. */
export interface ResultField extends Field {
  readonly origin?: readonly [number, number] | undefined;
}

/** The outcome of a statement. It has `fields` if it returns rows. */
export interface Result {
  command: string;
  count?: number;
  fields?: readonly ResultField[] | undefined;
  rows: readonly Row[];
  /** The source of the rows after `rows`, which `count` does not include. */
  more?: QueryRun | undefined;
  /** The query that has made the rows. */
  query?: OpenReader["query"];
  /** For CALL, the argument that was written for each field. */
  outputs?: (Expression | undefined)[];
  /** For COPY TO, how its rows are written. */
  copy?: {
    /** The encoding of the lines, or nothing for UTF-8. */
    encoding: Encoding | undefined;
    fields: readonly ResultField[];
    binary: boolean;
    header: string | undefined;
    line(row: Row): string;
  };
}
