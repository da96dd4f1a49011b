// JavaScript objects as the rows of a table.
import { messageOf } from "../../../_internal/message_of.ts";
import { assignValue } from "../analyzer/coercion.ts";
import { baseType } from "../plan/expr.ts";
import { SqlError } from "../sql_error.ts";
import type { TableScan } from "../table_source.ts";
import * as t from "../types/mod.ts";
import { describeRecords, misfit, sampleOf } from "./columns.ts";
import type { ExternalContext } from "./context.ts";
import { fromJs, toJs } from "./js_values.ts";
import type { Request, Scan } from "./source.ts";

export type Objects = Iterable<object> | AsyncIterable<object>;
/** The source of an attached table. */
export interface OpenObjects {
  (request: Request, signal: AbortSignal): Objects | Promise<Objects>;
  /** Whether the types of the columns were guessed from the first objects. */
  hasGuessedTypes?: boolean;
}

const TYPES: Record<string, string> = {
  string: "text",
  boolean: "boolean",
  bigint: "bigint",
  number: "double precision",
};

/** Gives an error of the caller's code a SQLSTATE. */
export function hostError({ client }: ExternalContext, error: unknown): SqlError {
  if (error instanceof SqlError) return error;
  const message = client.conceal?.(error) ??
    (messageOf(error));
  return Object.assign(new SqlError("38000", message), { cause: error });
}

export function property(object: unknown, name: string): unknown {
  if (typeof object !== "object" || object === null) {
    throw new SqlError(
      "22023",
      `a row must be an object, not ${object === null ? null : typeof object}`,
    );
  }
  const isBuiltIn = name in Object.prototype && !Object.hasOwn(object, name);
  return isBuiltIn ? undefined : Reflect.get(object, name);
}

/** Unlike in a parameter, `undefined` is NULL, a string in JSON is a JSON string, and an object can be a row. */
export function fromHost(
  backend: ExternalContext,
  field: Omit<t.Field, "name">,
  value: unknown,
): t.Value {
  const { type, type: { fields } } = field;
  if (value === undefined || value === null) return fromJs(backend, type, null);
  if (fields && typeof value === "object") {
    return new t.SqlRow(
      fields,
      fields.map((one) => fromHost(backend, one, property(value, one.name))),
    );
  }
  const isJson = baseType(type) === t.json || baseType(type) === t.jsonb;
  const given = isJson && typeof value === "string" ? JSON.stringify(value) : value;
  return assignValue(backend, fromJs(backend, type, given), type, field);
}

function typeOf(value: unknown): string | undefined {
  if (value === null || value === undefined) return undefined;
  if (Number.isSafeInteger(value)) return "bigint";
  if (value instanceof Date) return "timestamptz";
  return value instanceof Uint8Array ? "bytea" : TYPES[typeof value] ?? "jsonb";
}

export function describeObjects(objects: Iterable<object>): [string, string][] {
  return describeRecords(sampleOf(objects).map((object) => Object.entries(object)), typeOf);
}

/** A filter is left out if JavaScript cannot hold its value exactly, as with microseconds in a `Date`. */
export function tableScanOf({ backend, fields, filters }: Request, signal: AbortSignal): TableScan {
  return {
    signal,
    columns: fields.map(({ name }) => name),
    filters: filters.flatMap(({ field: { name, type }, operator, value }) => {
      const given = toJs(backend, type, value);
      const isExact = typeof given !== "object" ||
        (given !== null && type.compare!(fromJs(backend, type, given), value) === 0);
      return isExact ? { column: name, operator, value: given } : [];
    }),
  };
}

/** Refuses a text or a `bigint` that would lose digits in a column of numbers. */
function checkDigits(
  backend: ExternalContext,
  { type }: t.Field,
  given: unknown,
  read: t.Value,
): void {
  if (type.category !== "N" || (typeof given !== "string" && typeof given !== "bigint")) return;
  if (String(toJs(backend, type, read)) !== String(given)) {
    throw misfit(String(given), type.sqlName);
  }
}

async function* awaited(objects: Promise<Objects>): AsyncGenerator<object> {
  yield* await objects;
}

export function scanObjects(request: Request, signal: AbortSignal): Scan<object> {
  const { backend, fields, options } = request;
  const open = backend.database.cluster.sources.get(options.source!);
  if (!open) {
    throw new SqlError("55000", "the source of the table is not attached", {
      hint: "Call Engine.attach() each time the engine is opened.",
    });
  }
  const objects = open(request, signal);
  if (objects instanceof Promise) objects.catch(() => {});
  return {
    records: objects instanceof Promise ? awaited(objects) : objects,
    value(object, i) {
      const given = property(object, fields[i]!.name);
      const read = fromHost(backend, fields[i]!, given);
      if (open.hasGuessedTypes) checkDigits(backend, fields[i]!, given, read);
      return read;
    },
  };
}
