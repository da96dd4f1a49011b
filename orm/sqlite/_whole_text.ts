/** Guards against SQL of which SQLite would skip a part without an error. */
import { allTokensOf, tokensOf } from "../sql_text/sql_tokens.ts";
import { DatabaseError } from "../errors.ts";

/** A line that follows a bare CR, and is neither empty nor a comment. */
const HIDDEN_LINE = /\r[^\S\r\n]*(?!--)\S/;

/** Returns the tokens that mean something, with a NUL counted as a space. */
function meaningOf(text: string): string {
  return tokensOf(text.replaceAll("\0", " ")).filter((token) => token !== ";").join(" ");
}

/**
 * Returns the text that SQLite reads, if that has all of the SQL. SQLite stops at a NUL, and unlike PostgreSQL it
 * does not end a line comment at a carriage return.
 *
 * @throws {DatabaseError} With code `bad_query` otherwise.
 */
export function wholeText(text: string): string {
  const end = text.indexOf("\0");
  if (end >= 0 && meaningOf(text.slice(0, end)) !== meaningOf(text)) {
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
  return end < 0 ? text : text.slice(0, end);
}
