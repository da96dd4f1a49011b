/** Prepares a model's checks, defaults and generated columns for SQLite's CREATE TABLE. */
import { inKind, NOW } from "../values/kinds.ts";
import { tokensOf } from "../_sql_tokens.ts";
import { isDated } from "../_times.ts";
import { Column, type ColumnDefinition } from "../column.ts";
import type { Dialect, ValueKind } from "../dialect.ts";
import { DatabaseError } from "../errors.ts";
import { inline } from "../migrations/schema_sql.ts";
import { raw, Sql } from "../sql.ts";
import { TABLE, type TableBase } from "../table.ts";
import { withExactDecimals } from "./_decimal_definition.ts";
import type { Columns, Definition } from "./_definition_tokens.ts";
import { withExactTimes } from "./_plain_times.ts";
import type { OnDifference } from "./_differences.ts";
import { portable } from "./sqlite_portable.ts";
import { affinityOf } from "./sqlite_table.ts";

/** SQLite stores the decimals of a column of type NUMERIC as doubles. */
function asStored(definition: ColumnDefinition): ColumnDefinition {
  const { kind, databaseType = "TEXT" } = definition;
  return kind === "numeric" && affinityOf(databaseType) !== "text" ? { kind: "real" } : definition;
}

function withoutQuery(expression: string): string {
  if (!tokensOf(expression).some((token) => /^SELECT$/i.test(token))) return expression;
  throw new DatabaseError(
    "bad_query",
    "Cannot use a query, arrayContains(), arrayContained() or arrayOverlaps() in a schema of SQLite",
  );
}

/**
 * An expression with SQLite's own functions. Where none is exact, it has the SQL of release 0.3,
 * unless that is wrong for ordinary values.
 */
function portableIn(
  dialect: Dialect,
  place: string,
  expression: string,
  onDifference: OnDifference,
): string {
  return portable(expression, (name, [value, from = "", to = ""]) => {
    if (name === "cast_value") {
      if ([from, to].includes("'interval'") && [from, to].includes("'time'")) return undefined;
      onDifference(place, "it uses its own CAST");
      const rounds = from === "'json'" && ["'integer'", "'bigint'"].includes(to);
      const operand = rounds ? `iif(${value} GLOB '*[.eE]*', round(${value}), ${value})` : value;
      return `CAST(${operand} AS ${dialect.castName(to.slice(1, -1) as ValueKind)})`;
    }
    const kind = to.slice(1, -1) as ValueKind;
    if (name === "moment_bound" && from === "'instant'" && kind !== "seconds") {
      onDifference(place, "it drops the microseconds of an instant");
      return dialect.foreignKey!(kind)!.join(value);
    }
    const isClose = name === "list_key" || (name === "json_sort_key" && expression.includes("->"));
    if (!isClose) return undefined;
    onDifference(place, "it compares the stored values");
    return value;
  });
}

function translated(expression: string, columns: Columns, target?: ColumnDefinition): Definition {
  const times = withExactTimes(withoutQuery(expression), columns, target?.kind);
  const { text, doubt } = withExactDecimals(times.text, columns, target);
  return { text, doubt: doubt ?? times.doubt };
}

/** The same table, with expressions that give PostgreSQL's results. Those that may not are reported. */
export function withExactDefinitions(
  dialect: Dialect,
  table: TableBase,
  onDifference: OnDifference,
): TableBase {
  const info = table[TABLE];
  const stored: Columns = new Map(
    [...info.columns.values()].map(({ name, definition }) => [
      name.toLowerCase(),
      asStored(definition),
    ]),
  );
  const rewrite = (place: string, expression: Sql, target?: ColumnDefinition): Sql => {
    const schemaText = (written: string) => {
      const { text, doubt } = translated(written, stored, target);
      if (doubt !== undefined) onDifference(place, doubt);
      return portableIn(dialect, place, text, onDifference);
    };
    try {
      return raw(inline({ ...dialect, schemaText }, expression));
    } catch (error) {
      const lacksPlace = error instanceof DatabaseError && !error.message.includes(place);
      if (lacksPlace) error.message += ` (in ${place})`;
      throw error;
    }
  };

  const columns = [...info.columns].map(([key, column]) => {
    const { check, generated, default: preset } = column.definition;
    const target = asStored(column.definition);
    const holdsTimes = isDated(column.kind) || column.kind === "time";
    const name = `${info.name}.${column.name}`;
    const valueOf = (place: string, expression: Sql) => {
      const converts = holdsTimes && isDated(expression.kind);
      return rewrite(place, converts ? inKind(expression, column.kind!) : expression, target);
    };
    // `now()` has a spelling for each kind, and SQL of an unknown kind is as its author wants it,
    // unless it may be a string that has to be stored in the column's form.
    const isComputed = preset instanceof Sql &&
      (preset.kind !== undefined || column.kind === "interval" || column.kind === "time") &&
      !(preset.chunks.length === 1 && preset.chunks[0] === NOW);
    const definition: ColumnDefinition = {
      ...column.definition,
      ...check && { check: rewrite(`the check of ${name}`, check) },
      ...generated && { generated: valueOf(`the generated column ${name}`, generated) },
      ...isComputed && { default: valueOf(`the default of ${name}`, preset) },
    };
    return [key, new Column(column.table, key, definition, column.origin)] as const;
  });
  const checks = Object.entries(info.options.checks ?? {})
    .map(([name, condition]) => [name, rewrite(`the check ${name} of ${info.name}`, condition)]);

  // SQLite uses a partial index only for queries that repeat its condition, so that is not translated.
  const indexText = (written: string) => {
    const place = `the condition of an index of ${info.name}`;
    const result = portableIn(dialect, place, withoutQuery(written), onDifference);
    const { text, doubt } = translated(written, stored);
    if (doubt !== undefined || (text !== written && !written.includes("decimal_key("))) {
      onDifference(place, "it compares the stored values");
    }
    return result;
  };
  const indexes = (info.options.indexes ?? []).map((index) => ({
    ...index,
    ...index.where && { where: raw(inline({ ...dialect, schemaText: indexText }, index.where)) },
  }));

  const options = { ...info.options, checks: Object.fromEntries(checks), indexes };
  return { [TABLE]: { ...info, columns: new Map(columns), options } };
}
