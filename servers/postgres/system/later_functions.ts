// The functions of PostgreSQL 16 to 18 that need a session.
import { parseValue } from "../analyzer/coercion.ts";
import { rootScope } from "../analyzer/stored.ts";
import { type Library, STABLE, VOLATILE } from "../functions/library.ts";
import { baseType } from "../plan/expr.ts";
import { SqlError } from "../sql_error.ts";
import { int8Value } from "../state/sequences.ts";
import { parseWhole } from "../syntax/grammar.ts";
import { typeName } from "../syntax/type_names.ts";
import * as t from "../types/mod.ts";
import { definer } from "./catalog_functions.ts";
import type { SystemContext } from "./context.ts";

/** The classes of errors that a value can cause: data, constraints, and syntax or unknown names. */
const INPUT_ERRORS = /^(?:2[23]|42|3F)/;

function typeNamed(backend: SystemContext, name: string): Omit<t.Field, "name"> {
  return rootScope(backend).type(parseWhole(name, typeName));
}

function inputError(backend: SystemContext, text: string, name: string): SqlError | undefined {
  const { type, typmod } = typeNamed(backend, name);
  try {
    parseValue(backend, type, text, typmod);
  } catch (error) {
    if (error instanceof SqlError && INPUT_ERRORS.test(error.code)) return error;
    throw error;
  }
}

/** A function whose result has several columns. */
function defineRow(
  library: Library,
  signature: string,
  run: (backend: SystemContext, ...args: never[]) => t.Value[],
  traits = STABLE,
): void {
  library.generic(
    signature,
    ({ context, result }) => (...args) =>
      new t.SqlRow(result.fields!, run(context as SystemContext, ...args as never[])),
    traits,
  );
}

function checkRelation({ names }: SystemContext, schema: string, name: string): string {
  names.rights.requireMaintainer(names.relation({ schema, name }));
  return "";
}

export function addLaterFunctions(library: Library): void {
  const [since16, since17, since18] = [library.since(16), library.since(17), library.since(18)];
  definer(since16)("system_user() -> text", () => null);
  definer(since16)(
    "pg_input_is_valid(text, text) -> bool",
    (backend, text, type) => !inputError(backend, text, type),
  );
  defineRow(
    since16,
    "pg_input_error_info(value text, type_name text) -> (message text, detail text, hint text, sql_error_code text)",
    (backend, text: string, type: string) => {
      const error = inputError(backend, text, type);
      return [error?.message, error?.fields.detail, error?.fields.hint, error?.code].map((part) =>
        part ?? null
      );
    },
  );
  definer(since17)("pg_basetype(regtype) -> regtype", ({ catalog }, oid) => {
    const type = catalog.findType(oid);
    return type && baseType(type).oid;
  });
  definer(since17)(
    "to_regtypemod(text) -> int4",
    (backend, name) =>
      backend.names.findType(parseWhole(name, typeName)) && typeNamed(backend, name).typmod,
  );
  defineRow(
    since18,
    "pg_get_sequence_data(sequence_oid regclass) -> (last_value int8, is_called bool)",
    ({ catalog, names, sequences }, oid: number) => {
      const sequence = catalog.find(oid);
      if (sequence?.kind !== "sequence" || !names.rights.has(sequence, "select")) {
        return [null, null];
      }
      const { last, called } = sequences.counter(sequence);
      return [int8Value(last), called];
    },
    VOLATILE,
  );
  // Dumps with statistics call these. The planner takes its own.
  definer(since18, VOLATILE)(
    "pg_restore_relation_stats|pg_restore_attribute_stats(...any) -> bool",
    () => true,
  );
  definer(since18, VOLATILE)("pg_clear_relation_stats(text, text) -> void", checkRelation);
  definer(since18, VOLATILE)(
    "pg_clear_attribute_stats(text, text, text, bool) -> void",
    checkRelation,
  );
}
