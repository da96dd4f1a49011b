import { CodedError, type ErrorKind } from "../_internal/coded_error.ts";

/**
 * The kind of failure, which is the same on every database:
 *
 * - `unique`: a unique constraint or a primary key was violated;
 * - `foreign_key`: a foreign key constraint was violated;
 * - `not_null`: a `NOT NULL` column would hold null;
 * - `check`: a `CHECK` constraint was violated;
 * - `missing_table`: the statement names a table that does not exist;
 * - `missing_column`: the statement names a column that does not exist;
 * - `syntax`: the statement is not valid SQL;
 * - `denied`: the role lacks a privilege, or a policy refuses the row;
 * - `bad_value`: a value cannot be stored in or read from its column without loss;
 * - `bad_query`: the builder was asked for an invalid or unsafe statement;
 * - `busy`: the database is locked by another connection, or held by a transaction for too long;
 * - `serialization`: a transaction has to be repeated, as when it would lose another's update;
 * - `not_found`: `firstOrThrow()` found no row;
 * - `missing_relation`: a row lacks the row of a relation that is `required`;
 * - `stale`: the row no longer has the expected version;
 * - `closed`: the database or the transaction has ended;
 * - `connection`: the server cannot be reached, or was lost before the statement was sent;
 * - `unknown_outcome`: a write or a commit was interrupted, and may have happened;
 * - `aborted`: the call's signal or `timeoutMs` ended it;
 * - `other`: anything else the database reports; see `sqlState`.
 *
 * @category Database
 */
export type DatabaseErrorCode =
  | "unique"
  | "foreign_key"
  | "not_null"
  | "check"
  | "missing_table"
  | "missing_column"
  | "syntax"
  | "denied"
  | "bad_value"
  | "bad_query"
  | "busy"
  | "serialization"
  | "not_found"
  | "missing_relation"
  | "stale"
  | "closed"
  | "connection"
  | "unknown_outcome"
  | "aborted"
  | "other";

/**
 * PostgreSQL's codes for damaged data and indexes, and SQLite's: `SQLITE_CORRUPT` with its extended
 * codes, and `SQLITE_NOTADB`.
 */
const DAMAGE = ["XX001", "XX002", "11", "267", "523", "779", "26"];

/**
 * Where an error came from, as far as the database says.
 *
 * @category Database
 */
export interface DatabaseErrorDetails extends ErrorOptions {
  /** The table. */
  table?: string | undefined;
  /** The column, the first one where there are several. */
  column?: string | undefined;
  /** The violated constraint's name. */
  constraint?: string | undefined;
  /** The five characters of SQLSTATE, or SQLite's extended result code in decimal. */
  sqlState?: string | undefined;
  /** The statement. Its parameters are left out, since they may be secret. */
  query?: string | undefined;
}

/**
 * An operation on a database failed.
 *
 * @example
 * ```ts
 * import { DatabaseError, memory, table, text } from "@groundwork/std/orm";
 * import { assertEquals, assertRejects } from "@std/assert";
 *
 * const users = table("users", { email: text().unique() });
 * await using db = memory();
 * await db.createTables(users);
 *
 * const add = () => db.insert(users).values({ email: "ada@example.com" }).run();
 * await add();
 * assertEquals((await assertRejects(add, DatabaseError)).code, "unique");
 * ```
 *
 * @category Database
 */
export class DatabaseError extends CodedError {
  /** `DatabaseError`. */
  override readonly name = "DatabaseError";
  /** What went wrong. */
  readonly code: DatabaseErrorCode;
  /** The table, if the database reports it. */
  readonly table: string | undefined;
  /** The column, if the database reports it. */
  readonly column: string | undefined;
  /**
   * The model's properties that a violated rule is about, if `insert()` or `update()` can tell them.
   * SQLite does not say which foreign key was violated.
   */
  readonly properties: readonly string[] = [];
  /** The violated constraint, if the database reports it. */
  readonly constraint: string | undefined;
  /** The database's own code. */
  readonly sqlState: string | undefined;
  /** The statement, without its parameters. */
  readonly query: string | undefined;

  /** Makes an error. */
  constructor(code: DatabaseErrorCode, message: string, details: DatabaseErrorDetails = {}) {
    super(message, details);
    this.code = code;
    this.table = details.table;
    this.column = details.column;
    this.constraint = details.constraint;
    this.sqlState = details.sqlState;
    this.query = details.query;
  }

  /** The failure in words that all systems share. It is `corrupt` if the database reports damage. */
  override get kind(): ErrorKind {
    if (this.code === "unknown_outcome") return "outcome_unknown";
    if (DAMAGE.includes(this.sqlState!)) return "corrupt";

    // The SQL engine is opened by the first connection, and its folder may be damaged or taken.
    const opening = this.code === "connection" && this.cause instanceof CodedError &&
      this.cause.kind;
    return opening === "corrupt" || opening === "in_use" ? opening : super.kind;
  }
}
