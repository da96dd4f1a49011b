/** Runs statements, and gives their results and errors the shapes of `pg`. */
import { deadline } from "../../../_internal/time.ts";
import { DatabaseError } from "../../errors.ts";
import { bytesOf, readText } from "../../wire/bytes.ts";
import type { Field, QueryResult } from "../../wire/connection.ts";
import { PostgresError } from "../../wire/errors.ts";
import type { Queryable } from "../../wire/queryable.ts";
import type { AdapterContext } from "./_adapter_context.ts";
import { UntypedBytes } from "../../wire/codecs.ts";
import { parameterText } from "./_parameters.ts";
import { defaultParser } from "./_parsers.ts";
import type { PgModule, PgQuery, PgResult } from "./types.ts";

/** The options that leave each value as the bytes of its text, whatever the pool's own types are. */
export const RAW_ROWS = { asArray: true, format: "raw" } as const;

const COUNTS_ROWS = /^(?:SELECT|INSERT|UPDATE|DELETE|MERGE|FETCH|MOVE|COPY)$/;

/** Refuses a callback. If it were ignored, its caller would wait for ever. */
export function refuseCallback(args: readonly unknown[]): void {
  if (!args.some((arg) => typeof arg === "function")) return;
  throw new DatabaseError("bad_query", "Cannot use a callback with asPgPool(): await the promise");
}

/** Refuses, by throwing, the forms of `query()` whose callers would not see a rejected promise. */
export function refuseWaitless(args: readonly unknown[]): void {
  refuseCallback(args);
  if (!("submit" in Object(args[0]))) return;
  throw new DatabaseError(
    "bad_query",
    "Cannot run a plug-in of pg: use PgCursor, or the pool's own COPY",
  );
}

/** Reads the arguments of `query()`. */
export function queryOf([first, second]: readonly unknown[], context: AdapterContext): PgQuery {
  const query = typeof first === "string" ? { text: first } : Object(first);
  // Template libraries give `text` and `values` through getters.
  const { text, name, rowMode, types, queryMode } = query;
  const values = second ?? query.values ?? [];
  if (text === undefined && typeof name === "string") {
    throw new DatabaseError("bad_query", "Cannot run a query by its name alone: give its text too");
  }
  if (typeof text !== "string" || !Array.isArray(values)) {
    throw new DatabaseError(
      "bad_query",
      "A query is a string and an array of values: query(text, values)",
    );
  }

  if (query.binary) context.warn("binary results", "values are read from their text");
  const timeoutMs = query.query_timeout || context.pg?.defaults?.query_timeout || undefined;
  return { text, values, name, rowMode, types, queryMode, query_timeout: timeoutMs };
}

/** Writes a query's parameters. */
export function parameterTexts(
  values: readonly unknown[],
  pg: PgModule | undefined,
): (string | UntypedBytes | null)[] {
  const isUtc = Boolean(pg?.defaults?.parseInputDatesAsUTC);
  return Array.from(
    values,
    (value) =>
      ArrayBuffer.isView(value)
        ? new UntypedBytes(new Uint8Array(value.buffer, value.byteOffset, value.byteLength).slice())
        : parameterText(value, isUtc),
  );
}

/** Makes the function that parses a row which was read with {@linkcode RAW_ROWS}. */
export function rowParser<Row>(
  fields: readonly Field[],
  query: PgQuery,
  pg: PgModule | undefined,
): (row: unknown) => Row {
  const types = query.types ?? pg?.types;
  const parsers = fields.map(({ type }) =>
    types?.getTypeParser(type, "text") ?? defaultParser(type)
  );
  // A copy of this has its own property even for a column called `__proto__`.
  const blank: Record<string, unknown> = Object.fromEntries(fields.map(({ name }) => [name, null]));

  return (row) => {
    const values = (row as (Uint8Array<ArrayBuffer> | null)[])
      .map((cell, i) => cell && parsers[i]!(readText(bytesOf(cell), 0, cell.length)));
    if (query.rowMode === "array") return values as Row;

    const object = { ...blank };
    for (let i = 0; i < values.length; i++) object[fields[i]!.name] = values[i];
    return object as Row;
  };
}

/** Turns a server's error into one whose `code` is the SQLSTATE. Other errors stay as they are. */
export function toPgError(error: unknown, pg: PgModule | undefined): unknown {
  if (!(error instanceof PostgresError)) return error;

  const { sqlState, message, position, internalPosition, ...others } = error.fields;
  return Object.assign(
    pg ? new pg.DatabaseError(message, 0, "error") : new Error(message),
    others,
    {
      name: "error",
      code: sqlState,
      position: position?.toString(),
      internalPosition: internalPosition?.toString(),
    },
  );
}

function toPgResult(
  { command, rowCount, rows, fields }: QueryResult<unknown>,
  query: PgQuery,
  context: AdapterContext,
): object {
  const { pg } = context;
  const size = { get: () => context.warn("a field's dataTypeSize", "read typlen from pg_type") };
  return {
    command: command.split(" ")[0] || null,
    rowCount: COUNTS_ROWS.test(command) ? rowCount : null,
    oid: command === "INSERT" ? 0 : null,
    rows: rows.map(rowParser(fields, query, pg)),
    fields: fields.map(({ name, table, column, type, modifier }) =>
      Object.defineProperty(
        {
          name,
          tableID: table,
          columnID: column,
          dataTypeID: type,
          dataTypeModifier: modifier,
          format: "text",
        },
        "dataTypeSize",
        size,
      )
    ),
  };
}

/** Like `pg`, it sends a query without a name and values as a script. */
async function send<Row>(
  target: Pick<Queryable, "query" | "script">,
  query: PgQuery,
  context: AdapterContext,
): Promise<PgResult<Row>> {
  const values = parameterTexts(query.values ?? [], context.pg);
  const prepare = Boolean(query.name);
  try {
    const results = values.length > 0 || prepare || query.queryMode === "extended"
      ? [await target.query(query.text, values, { ...RAW_ROWS, prepare })]
      : await target.script(query.text, RAW_ROWS);
    const converted = results.map((result) => toPgResult(result, query, context));
    return (converted.length === 1 ? converted[0] : converted) as PgResult<Row>;
  } catch (error) {
    throw toPgError(error, context.pg);
  }
}

/** Runs a query. As in `pg`, a timeout ends only the wait, and the statement goes on. */
export function runQuery<Row>(
  target: Pick<Queryable, "query" | "script">,
  query: PgQuery,
  context: AdapterContext,
): Promise<PgResult<Row>> {
  const result = send<Row>(target, query, context);
  if (query.query_timeout === undefined) return result;
  return deadline(result, query.query_timeout, () => {
    // Programs tell a timeout by this message.
    throw new Error("Query read timeout");
  });
}
