/** The parts of a select, for code that puts several into one statement. */
import type { Selection } from "../statements/mapper.ts";
import type { Sql, SqlSource } from "../sql.ts";
import { selectionOf, statementOf } from "./_statement.ts";
import { operandOf } from "./select.ts";

/** The SQL of a select as it runs by itself, without names for its fields. */
export function unnamedStatement(select: SqlSource): Sql {
  return statementOf(operandOf(select).state!, false);
}

/** The fields of a select. */
export function selectedFields(select: SqlSource): Selection {
  return selectionOf(operandOf(select).state!);
}
