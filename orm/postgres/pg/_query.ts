/** Runs statements, and gives their results and errors the shapes of `pg`. */
import { bytesOf, readText } from "../_bytes.ts";
import type { Field, QueryResult } from "../connection.ts";
import { PostgresError } from "../errors.ts";
import type { Queryable } from "../queryable.ts";
import { parameterText } from "./_parameters.ts";
import { defaultParser } from "./_parsers.ts";
import type { PgModule, PgQuery, PgResult } from "./types.ts";

/** The options that leave each value as the bytes of its text, whatever the pool's own types are. */
export const RAW_ROWS = { asArray: true, format: "raw" } as const;

const COUNTS_ROWS = /^(?:SELECT|INSERT|UPDATE|DELETE|MERGE|FETCH|MOVE|COPY)$/;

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
  pg: PgModule | undefined,
): object {
  return {
    command: command.split(" ")[0] || null,
    rowCount: COUNTS_ROWS.test(command) ? rowCount : null,
    rows: rows.map(rowParser(fields, query, pg)),
    fields: fields.map(({ name, table, column, type, modifier }) => ({
      name,
      tableID: table,
      columnID: column,
      dataTypeID: type,
      dataTypeModifier: modifier,
    })),
  };
}

/** Runs a query. Like `pg`, it sends one without a name and values as a script. */
export async function runQuery<Row>(
  target: Queryable,
  query: PgQuery,
  pg: PgModule | undefined,
): Promise<PgResult<Row>> {
  const values = Array.from(query.values ?? [], (value) => parameterText(value));
  const prepare = Boolean(query.name);
  try {
    const results = values.length > 0 || prepare
      ? [await target.query(query.text, values, { ...RAW_ROWS, prepare })]
      : await target.script(query.text, RAW_ROWS);
    const converted = results.map((result) => toPgResult(result, query, pg));
    return (converted.length === 1 ? converted[0] : converted) as PgResult<Row>;
  } catch (error) {
    throw toPgError(error, pg);
  }
}
