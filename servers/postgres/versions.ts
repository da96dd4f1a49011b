// The major versions of PostgreSQL that the engine can stand for.
import type { SqlError } from "./sql_error.ts";

/** The default, and the version whose SQL earlier versions also get. */
export const BASE_VERSION = 15;
export const LATEST_VERSION = 18;

/** Adds a hint at the option to the error with which an earlier version refuses something. */
export function needsVersion(error: SqlError, version: number): SqlError {
  const advice =
    `This needs PostgreSQL ${version}: set the option "version" or --pg-version to ${version} or later.`;
  error.fields.hint = error.fields.hint ? `${error.fields.hint} ${advice}` : advice;
  return error;
}
