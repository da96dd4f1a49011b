/** Prepares a model's checks, defaults and generated columns for SQLite's CREATE TABLE. */
import { inKind, NOW } from "../values/kinds.ts";
import { tokensOf } from "../sql_text/sql_tokens.ts";
import { isDated } from "../values/times.ts";
import { Column, type ColumnDefinition } from "../column.ts";
import type { Dialect } from "../dialect.ts";
import { DatabaseError } from "../errors.ts";
import { inline } from "../ddl/schema_sql.ts";
import { raw, Sql } from "../sql.ts";
import { TABLE, type TableBase } from "../table.ts";
import { plainTextsOf } from "./sql_template.ts";
import { isTranslated, withExactDecimals } from "./_decimal_definition.ts";
import type { Columns, Definition } from "./_definition_tokens.ts";
import { withExactTimes } from "./_plain_times.ts";
import { reasonFor, refuseDifference } from "./_differences.ts";
import { checkPlainSql, type Setting } from "./_plain_checker.ts";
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

function readsClock(expression: string): boolean {
  return tokensOf(expression).some((token) => /^CURRENT_(?:DATE|TIME|TIMESTAMP)$/i.test(token));
}

function translated(expression: string, columns: Columns, target?: ColumnDefinition): Definition {
  const times = withExactTimes(withoutQuery(expression), columns, target?.kind);
  const { text, doubt } = withExactDecimals(times.text, columns, target);
  return { text, doubt: doubt ?? times.doubt };
}

/** Reports the plain SQL of a definition that is not in a form that the rewriters translate. */
function checkPlainParts(
  place: string,
  expression: Sql,
  setting: Setting,
): void {
  const { whole, parts } = plainTextsOf(expression);
  const verdicts = parts.map((part) => checkPlainSql(part, { columns: setting.columns }));
  // No builder knows that the clock needs a conversion.
  if (verdicts.some(({ type }) => type === "clock")) refuse(place, reasonFor("clock"));
  if (whole !== undefined && !isTranslated(whole)) verdicts.push(checkPlainSql(whole, setting));
  for (const { doubt } of verdicts) {
    if (doubt !== undefined) refuse(place, reasonFor(doubt));
  }
}

/** A default of an unknown kind, with the edits of a query if it would be wrong without them. */
function plainDefault(
  place: string,
  written: string,
  target: ColumnDefinition,
): Sql {
  const setting: Setting = { target, use: "stored" };
  const { text, doubt, isLikely } = checkPlainSql(written, setting);
  // The clock is the same on both databases, and a moment is read in any format.
  const isClock = doubt === "clock" && !isLikely;
  if (doubt !== undefined && !isClock) refuse(place, reasonFor(doubt));
  const needsEdits = doubt === undefined && (text.includes("decimal_") ||
    checkPlainSql(written, { ...setting, columns: new Map() }).doubt !== undefined);
  return raw(needsEdits ? portable(text) : written);
}

/** Whether a definition is meant for SQLite alone, and so is kept as it is written. */
function isVerbatim({ kind }: Sql): boolean {
  return kind === "dynamic";
}

function refuse(place: string, reason: string): never {
  refuseDifference(place, `${reason}. For SQLite's own meaning, write raw(…).reads("dynamic")`);
}

/** The same table, with expressions that give PostgreSQL's results. Those that may not are refused. */
export function withExactDefinitions(dialect: Dialect, table: TableBase): TableBase {
  const info = table[TABLE];
  const stored: Columns = new Map(
    [...info.columns.values()].map(({ name, definition }) => [
      name.toLowerCase(),
      asStored(definition),
    ]),
  );
  const rewrite = (place: string, expression: Sql, target?: ColumnDefinition): Sql => {
    if (isVerbatim(expression)) return expression;

    const schemaText = (written: string) => {
      const { text, doubt } = translated(written, stored, target);
      if (doubt !== undefined) refuse(place, doubt);
      return portable(text);
    };
    try {
      const text = inline({ ...dialect, schemaText }, expression);
      checkPlainParts(place, expression, { columns: stored, target, use: "stored" });
      return raw(text);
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
    const defaultOf = (place: string, expression: Sql): Sql => {
      // `now()` has a spelling for each kind.
      if (expression.chunks.length === 1 && expression.chunks[0] === NOW) return expression;
      if (expression.kind !== undefined || column.kind === "interval" || column.kind === "time") {
        return valueOf(place, expression);
      }
      const written = inline(dialect, expression);
      if (written === dialect.now) return expression;
      return plainDefault(place, written, target);
    };
    const definition: ColumnDefinition = {
      ...column.definition,
      ...check && { check: rewrite(`the check of ${name}`, check) },
      ...generated && { generated: valueOf(`the generated column ${name}`, generated) },
      ...preset instanceof Sql && { default: defaultOf(`the default of ${name}`, preset) },
    };
    if (generated && !isVerbatim(generated) && readsClock(inline(dialect, definition.generated!))) {
      refuse(`the generated column ${name}`, "it cannot read the clock there");
    }
    return [key, new Column(column.table, key, definition, column.origin)] as const;
  });
  const checks = Object.entries(info.options.checks ?? {})
    .map(([name, condition]) => [name, rewrite(`the check ${name} of ${info.name}`, condition)]);

  // SQLite uses a partial index only for queries that repeat its condition, so that is not translated.
  const indexPlace = `the condition of an index of ${info.name}`;
  const indexText = (written: string) => {
    const result = portable(withoutQuery(written));
    const { text, doubt } = translated(written, stored);
    if (doubt !== undefined || (text !== written && !written.includes("decimal_key("))) {
      refuse(indexPlace, "it compares the stored values");
    }
    return result;
  };
  const indexes = (info.options.indexes ?? []).map((index) => {
    if (index.where === undefined || isVerbatim(index.where)) return index;

    const where = raw(inline({ ...dialect, schemaText: indexText }, index.where));
    checkPlainParts(indexPlace, index.where, { columns: stored });
    return { ...index, where };
  });

  const options = { ...info.options, checks: Object.fromEntries(checks), indexes };
  return { [TABLE]: { ...info, columns: new Map(columns), options } };
}
