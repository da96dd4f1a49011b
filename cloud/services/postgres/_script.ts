/** Cuts a file of SQL into the queries that PostgreSQL can take. Most files are one query. */
import { statementsIn } from "../../../orm/internal.ts";

/** One query of a script. */
export interface ScriptPart {
  readonly sql: string;
  /** The line of the script on which it begins. */
  readonly line: number;
  /** The rows of a `COPY … FROM stdin`. */
  readonly data?: string;
}

/** A table's rows as `pg_dump` writes them, or the commands for psql that it puts around a dump. */
const DUMPED =
  /^(COPY .* FROM stdin\b.*;)\r?\n([^]*?)(?<=\n)\\\.(?=\r?\n|(?![^]))|^\\(?:un)?restrict \w+$/gim;
/** The comments with which sqlx, this package, goose, sql-migrate and dbmate turn transactions off. */
const NO_TRANSACTION =
  /^--\s*(?:(?:\+goose\s+)?no[ -]transaction|\+migrate\s+up\s+notransaction|migrate:up\s.*transaction:false)\s*$/im;

function countLineBreaks(text: string): number {
  let count = 0;
  for (let at = text.indexOf("\n"); at >= 0; at = text.indexOf("\n", at + 1)) count++;
  return count;
}

/**
 * Yields a script's queries in order. Each `COPY` with rows is a query of its own, and so is each
 * statement of a script that asks to run outside a transaction.
 */
export function* partsOf(script: string): Generator<ScriptPart> {
  const isSplit = NO_TRANSACTION.test(script);
  let line = 1;
  function* queriesOf(text: string): Generator<ScriptPart> {
    let end = 0;
    for (const { text: sql } of isSplit ? statementsIn(text, "postgres") : [{ text }]) {
      const at = text.indexOf(sql, end);
      line += countLineBreaks(text.slice(end, at));
      if (sql.trim() !== "") yield { sql, line };
      line += countLineBreaks(sql);
      end = at + sql.length;
    }
    line += countLineBreaks(text.slice(end));
  }
  let start = 0;
  for (const { 0: whole, 1: sql, 2: data, index } of script.matchAll(DUMPED)) {
    yield* queriesOf(script.slice(start, index));
    if (sql !== undefined) yield { sql, line, data: data! };
    line += countLineBreaks(whole);
    start = index + whole.length;
  }
  yield* queriesOf(script.slice(start));
}

/** Returns `path:line` for an error in a part, or the path alone if the line is not known. */
export function placeOf(path: string, part: ScriptPart | undefined, error: unknown): string {
  if (part === undefined) return path;
  if (part.data !== undefined) return `${path}:${part.line}`;
  const position = Number((error as { fields?: { position?: unknown } }).fields?.position);
  if (!(position > 0)) return path;
  // PostgreSQL counts code points.
  return `${path}:${part.line + countLineBreaks([...part.sql].slice(0, position - 1).join(""))}`;
}
