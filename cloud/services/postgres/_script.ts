/** Runs a file of SQL as the queries that PostgreSQL can take. Most files are one query. */
import { messageOf } from "../../../_internal/message_of.ts";
import { quote, statementsIn } from "../../../orm/internal.ts";
import { loginOf, type OwnerSettings, type PostgresSettings } from "./definition.ts";

/** A connection for one script. It rejects with our engine's `SqlError`, or a {@linkcode StatementError}. */
export interface ScriptSession extends AsyncDisposable {
  query(sql: string, parameters?: [], options?: { copyData?: string }): Promise<unknown>;
}

/** A server that runs scripts: our engine, or an installed program. */
export interface ScriptTarget {
  session(options: { database: string }): ScriptSession;
}

/** Returns a target whose sessions are those of `user`, so that it owns what they create. */
export function asUser(
  target: ScriptTarget,
  settings: PostgresSettings & OwnerSettings,
): ScriptTarget {
  if (settings.superuser === undefined) return target;
  return {
    session(options) {
      const session = target.session(options);
      let ready: Promise<unknown> | undefined;
      return {
        async query(...args) {
          ready ??= session.query(`SET SESSION AUTHORIZATION ${quote(loginOf(settings).user)}`);
          await ready;
          return await session.query(...args);
        },
        [Symbol.asyncDispose]: () => session[Symbol.asyncDispose](),
      };
    },
  };
}

/** An error that a server has sent. It has the name and the members of our engine's, which it does not load. */
export class StatementError extends Error {
  override readonly name = "SqlError";
  /** The SQLSTATE. */
  readonly code: string;

  constructor(readonly fields: { sqlState: string; message: string; position?: number }) {
    super(fields.message);
    this.code = fields.sqlState;
  }
}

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

export function countLineBreaks(text: string): number {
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

/** Returns the line of an error in a query that begins on `firstLine`, or that line if it names no position. */
export function lineOf(sql: string, firstLine: number, error: unknown): number {
  // PostgreSQL counts code points.
  const before = [...sql].slice(0, Math.max(positionOf(error) - 1, 0));
  return firstLine + countLineBreaks(before.join(""));
}

function positionOf(error: unknown): number {
  return Number((error as { fields?: { position?: unknown } }).fields?.position ?? 0);
}

/** Returns `path:line` for an error in a part, or the path alone if the line is not known. */
export function placeOf(path: string, part: ScriptPart | undefined, error: unknown): string {
  if (part === undefined) return path;
  if (part.data !== undefined) return `${path}:${part.line}`;
  return positionOf(error) > 0 ? `${path}:${lineOf(part.sql, part.line, error)}` : path;
}

/** Returns an error's message with its SQLSTATE. */
export function reasonOf(error: unknown): string {
  const { name, code } = Object(error) as Partial<StatementError>;
  return name === "SqlError" ? `${messageOf(error)} (${code})` : messageOf(error);
}

/** The failure of a script, with its file and, if that is known, its line. */
export class ScriptError extends Error {
  override readonly name = "ScriptError";

  constructor(readonly place: string, cause: unknown) {
    super(`${place}: ${reasonOf(cause)}`, { cause });
  }
}

/** Closing the session would roll a transaction back. */
export async function refuseOpenTransaction(session: ScriptSession): Promise<void> {
  // Only a transaction block takes a savepoint.
  const isOpen = await session.query("SAVEPOINT open").then(() => true, () => false);
  if (isOpen) throw new Error("it begins a transaction and does not commit it");
}

/**
 * Runs a script in a session of its own, so that no other inherits its settings.
 *
 * @throws {ScriptError}
 */
export async function runScript(
  target: ScriptTarget,
  database: string,
  path: string,
  text: string,
): Promise<void> {
  await using session = target.session({ database });
  let part: ScriptPart | undefined;
  try {
    for (part of partsOf(text)) {
      await session.query(part.sql, [], part.data === undefined ? {} : { copyData: part.data });
    }
    part = undefined;
    await refuseOpenTransaction(session);
  } catch (error) {
    throw new ScriptError(placeOf(path, part, error), error);
  }
}
