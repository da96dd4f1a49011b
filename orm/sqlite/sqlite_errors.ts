import { messageOf } from "../../_internal/message_of.ts";
import { DatabaseError, type DatabaseErrorCode } from "../errors.ts";

const CONSTRAINTS: Record<string, DatabaseErrorCode> = {
  "UNIQUE": "unique",
  "CHECK": "check",
  "NOT NULL": "not_null",
  "FOREIGN KEY": "foreign_key",
};

/** Result codes by their messages, for `exec()`, which reports none. */
const RESULT_CODES: readonly (readonly [start: string, code: number])[] = [
  ["database is locked", 5],
  ["database table is locked", 6],
  ["attempt to write a readonly database", 8],
  ["disk I/O error", 10],
  ["database disk image is malformed", 11],
  ["database or disk is full", 13],
  ["file is not a database", 26],
  ["CHECK constraint", 275],
  ["FOREIGN KEY constraint", 787],
  ["NOT NULL constraint", 1299],
  ["UNIQUE constraint", 2067],
];

/** Why a function of ours has made the running statement fail. */
let failure: string | undefined;

/**
 * Notes a failure, and returns a text that is not JSON. A function that throws would make the process
 * hang, so the `json_extract()` around it ends the statement.
 */
export function failWith(message: string): string {
  failure = message;
  return "failed";
}

/** Turns an error of `node:sqlite` into a {@linkcode DatabaseError}. */
export function translate(error: unknown, query: string): DatabaseError {
  if (error instanceof DatabaseError) return error;
  const message = messageOf(error);
  const result = (error as { errcode?: number }).errcode ??
    RESULT_CODES.find(([start]) => message.startsWith(start))?.[1];
  const details = { cause: error, query, sqlState: result?.toString() };
  if ((error as { code?: string }).code === "ERR_OUT_OF_RANGE") {
    return new DatabaseError(
      "bad_value",
      "Cannot read an integer past 2^53 as a number: declare the column as bigint()",
      details,
    );
  }
  const reason = failure;
  failure = undefined;
  if (reason !== undefined && message.startsWith("malformed JSON")) {
    return new DatabaseError("bad_value", reason, details);
  }
  if (/^invalid Unicode escape/.test(message)) {
    return new DatabaseError(
      "bad_value",
      "Cannot compute a decimal: it is divided by zero, is not a number, or has too many digits for " +
        "its column",
      details,
    );
  }
  // See conversionSql().
  const refusal = /JSON path.*?'(Cannot (?:convert|compute) [^]*)'$/.exec(message)?.[1];
  if (refusal !== undefined) {
    return new DatabaseError("bad_value", refusal.replaceAll("''", "'"), details);
  }
  // DatabaseSync.exec() gives no result code: there the message decides.
  const kind = /^(UNIQUE|CHECK|NOT NULL|FOREIGN KEY) constraint failed/.exec(message)?.[1];
  const place = /failed: ([^.,]+)\.([^,]+)/.exec(message);
  if (kind !== undefined) {
    const code = CONSTRAINTS[kind]!;
    const constraint = code === "check" ? /failed: (.*)/.exec(message)?.[1] : undefined;
    return new DatabaseError(code, message, {
      ...details,
      constraint,
      ...(code === "check" ? {} : { table: place?.[1], column: place?.[2] }),
    });
  }
  if (/^database (?:table |schema )?is locked/.test(message)) {
    return new DatabaseError("busy", message, details);
  }
  const table = /no such table: (?:main\.)?(.*)/.exec(message)?.[1];
  if (table !== undefined) {
    return new DatabaseError("missing_table", message, { ...details, table });
  }
  const column = /no such column: (.*)|has no column named (.*)/.exec(message);
  if (column) {
    const name = (column[1] ?? column[2])?.split(" - ")[0]?.split(".").at(-1);
    return new DatabaseError("missing_column", message, { ...details, column: name });
  }
  if (message.startsWith("ON CONFLICT clause does not match")) {
    const remedy = "give onConflict() the columns, expressions and indexWhere of a unique index. " +
      "An index for the case of all letters needs the builder lower() or upper(), not plain SQL";
    return new DatabaseError("bad_query", `${message}: ${remedy}`, details);
  }
  if (/syntax error|incomplete input|unrecognized token/.test(message)) {
    return new DatabaseError("syntax", message, details);
  }
  return new DatabaseError("other", message, details);
}
