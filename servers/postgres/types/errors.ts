/** Errors and limits that several types share. */
import { SqlError, type SqlErrorFields } from "../sql_error.ts";
import { checkTextRoom } from "./room.ts";

/** The most characters or bytes in one computed value. */
const MAX_VALUE_LENGTH = 64 * 1024 * 1024;

export function invalidSyntax(type: string, input: string, code = "22P02"): SqlError {
  return new SqlError(code, `invalid input syntax for type ${type}: "${input}"`);
}

export function invalidParameter(message: string, fields?: SqlErrorFields): SqlError {
  return new SqlError("22023", message, fields);
}

export function outOfRange(what: string, code = "22003"): SqlError {
  return new SqlError(code, `${what} out of range`);
}

export function divisionByZero(): SqlError {
  return new SqlError("22012", "division by zero");
}

export function tooDeep(): SqlError {
  return new SqlError("54001", "stack depth limit exceeded");
}

/** Refuses to build a string or a `bytea` of an excessive length. */
export function checkLength(length: number): void {
  if (length > MAX_VALUE_LENGTH) {
    throw new SqlError("54000", "requested length too large", {
      detail: `A computed value can have at most ${MAX_VALUE_LENGTH} characters or bytes.`,
    });
  }
  checkTextRoom(length);
}

/** Throws from within an expression. */
export function raise(error: SqlError): never {
  throw error;
}
