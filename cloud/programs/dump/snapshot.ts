/** Opens the session and the transaction in which a dump is read. */
import { quote, quoteText } from "../../../orm/internal.ts";
import type { Options } from "../_getopt.ts";
import { Failure } from "../errors.ts";
import type { Connection } from "../postgres/connection.ts";
import { Source } from "./catalog/source.ts";
import { type OptionsOf, readInteger } from "./program.ts";
import { readScope, type Scope } from "./scope.ts";
import { quoteIfNeeded, statements } from "./sql_text.ts";

const OLDEST_VERSION = 15;
const TRANSACTION_TIMEOUT_VERSION = 17;
/** With these, the text of a float is exact. */
const FLOAT_DIGITS = { least: -15, exact: 3 };

export type DumpOptions = Pick<OptionsOf<"pg_dump">, "has" | "get" | "all">;
type SessionOptions = Pick<
  Options<
    "role" | "quote-all-identifiers" | "extra-float-digits" | "encoding" | "no-toast-compression"
  >,
  "has" | "get"
>;

/** Makes the session print values and names in forms that any other session reads. */
export async function openSource(connection: Connection, options: SessionOptions): Promise<Source> {
  const { version } = connection;
  if (version < OLDEST_VERSION) {
    throw new Failure(
      `error: the server has version ${version}, and must have ${OLDEST_VERSION} or later`,
    );
  }
  if (!/^(?:utf-?8|unicode)$/i.test(options.get("encoding") ?? "UTF8")) {
    throw new Failure("error: the only encoding of a dump is UTF8");
  }

  const role = options.get("role");
  const quotesAll = options.has("quote-all-identifiers");
  const { least, exact } = FLOAT_DIGITS;
  const digits = readInteger("extra-float-digits", options.get("extra-float-digits"), least, exact);
  await connection.select(statements(
    "SET client_encoding = 'UTF8'",
    "SET standard_conforming_strings = on",
    "SET DateStyle = ISO",
    "SET IntervalStyle = postgres",
    `SET extra_float_digits = ${digits ?? exact}`,
    `SET quote_all_identifiers = ${quotesAll}`,
    // A scan that joins another one starts in the middle, so two dumps of a table would differ.
    "SET synchronize_seqscans = off",
    "SET statement_timeout = 0",
    "SET lock_timeout = 0",
    "SET idle_in_transaction_session_timeout = 0",
    version >= TRANSACTION_TIMEOUT_VERSION && "SET transaction_timeout = 0",
    role !== undefined && `SET ROLE ${quote(role)}`,
  ));
  return new Source(
    connection,
    quotesAll ? quote : quoteIfNeeded,
    !options.has("no-toast-compression"),
  );
}

/** Makes the server print every name with its schema. */
export function clearSearchPath(source: Source): Promise<void> {
  return source.run("SELECT pg_catalog.set_config('search_path', '', false)");
}

async function lock(source: Source, tables: readonly string[], timeoutMs: number): Promise<void> {
  if (tables.length === 0) return;
  await source.run(statements(
    `SET LOCAL statement_timeout = ${timeoutMs}`,
    `LOCK TABLE ${tables.map((name) => `ONLY ${name}`).join(", ")} IN ACCESS SHARE MODE`,
    "SET LOCAL statement_timeout = 0",
  ));
}

/**
 * Begins the transaction, and returns what it dumps. The tables are locked before its first query
 * takes the snapshot, since a `TRUNCATE` or a rewrite in between would hide their rows from it.
 */
export async function beginSnapshot(source: Source, options: DumpOptions): Promise<Scope> {
  const timeoutMs = readInteger("lock-wait-timeout", options.get("lock-wait-timeout"), 0) ?? 0;
  const snapshot = options.get("snapshot");
  const expected = new Set(snapshot === undefined ? (await readScope(source, options)).tables : []);

  const level = options.has("serializable-deferrable") && snapshot === undefined
    ? "SERIALIZABLE, DEFERRABLE"
    : "REPEATABLE READ";
  // Without row security, a policy is an error instead of hiding rows.
  await source.run(`SET row_security = ${options.has("enable-row-security")}`);
  await source.run(`BEGIN ISOLATION LEVEL ${level}, READ ONLY`);
  if (snapshot !== undefined) await source.run(`SET TRANSACTION SNAPSHOT ${quoteText(snapshot)}`);
  await lock(source, [...expected], timeoutMs);

  const scope = await readScope(source, options);
  await lock(source, scope.tables.filter((name) => !expected.has(name)), timeoutMs);
  await clearSearchPath(source);
  return scope;
}
