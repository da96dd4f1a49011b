/** Guards against SQL of which SQLite would skip a part without an error. */
import { allTokensOf } from "../sql_text/sql_tokens.ts";
import { DatabaseError } from "../errors.ts";

/** A line that follows a bare CR, and is neither empty nor a comment. */
const HIDDEN_LINE = /\r[^\S\r\n]*(?!--)\S/;

/**
 * Returns the text if SQLite reads all of it. SQLite stops at a NUL, and unlike PostgreSQL it does
 * not end a line comment at a carriage return.
 *
 * @throws {DatabaseError} With code `bad_query` otherwise.
 */
export function wholeText(text: string): string {
  if (text.includes("\0")) {
    throw new DatabaseError(
      "bad_query",
      "Cannot run SQL with a NUL character: SQLite would skip the rest",
      { query: text },
    );
  }

  const hidesLine = (token: string) => token.startsWith("--") && HIDDEN_LINE.test(token);
  if (HIDDEN_LINE.test(text) && allTokensOf(text).some(hidesLine)) {
    throw new DatabaseError(
      "bad_query",
      "Cannot run SQL in which a carriage return ends a comment: SQLite would skip what follows, " +
        "so end the lines with LF or CRLF",
      { query: text },
    );
  }
  return text;
}
