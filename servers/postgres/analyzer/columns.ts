// Column references.
import { editDistance } from "../../../_internal/did_you_mean.ts";
import { withCollation } from "../catalog/collations.ts";
import { columnIndex } from "../catalog/names.ts";
import { FIRST_USER_OID, liveColumns, type Table, typeOidOf } from "../catalog/objects.ts";
import { constant, type Expr, type Slot } from "../plan/expr.ts";
import { SqlError } from "../sql_error.ts";
import type { ColumnTarget, Expression } from "../syntax/ast.ts";
import { syntaxError } from "../syntax/parser.ts";
import * as t from "../types/mod.ts";
import { expandFields, selectField } from "./constructors.ts";
import { isTest } from "./operators.ts";
import { requirePrivilege, type Watched } from "./privileges.ts";
import { rowOf } from "./rows.ts";
import { type NamedExpr, type RangeEntry, type Scope, visibleNames } from "./scope.ts";
import {
  hasSystemColumns,
  SYSTEM_COLUMNS,
  systemColumn,
  systemField,
  VERSION_COLUMN,
  versionColumn,
} from "./system_columns.ts";
import { needsVersion } from "../versions.ts";

/** The prefix of a column that `*` leaves out. No name in SQL can have it. */
export const HIDDEN = "\0";

/** The index of a column that is assigned to. */
export function targetColumn(scope: Scope, table: Table, { name, pos }: ColumnTarget): number {
  const index = scope.stored?.columns[table.oid]?.indexOf(name) ?? columnIndex(table, name, pos);
  scope.recording?.uses.push([table.oid, index]);
  return index;
}

/** Allocates a slot for each column of a table, dropped ones included. */
export function tableEntry(
  scope: Scope,
  table: Table,
  name = table.name,
): { entry: RangeEntry; slots: Slot[] } {
  const { catalog } = scope.backend;
  const slots = table.columns.map((column, i) => {
    const slot = scope.newSlot(
      withCollation(scope.backend, catalog.columnType(column), column.collation),
      column.name,
      column.typmod,
    );
    slot.origin = [table.oid, i];
    slot.relation = name;
    slot.level = scope.level;
    return slot;
  });
  const columns = visibleNames(scope, table).map((name, i) => ({ name, expr: slots[i]! })).filter((
    { name },
  ) => name !== "");
  return { entry: { name, table, columns, row: slots }, slots };
}

/** A use of a column at a position. */
export function reference(scope: Scope, expr: Watched, pos?: number): Expr {
  if (!scope.passesColumns) expr.onRead?.();
  if (expr.kind === "slot" && expr.origin) scope.recording?.uses.push(expr.origin);
  return { ...expr, pos };
}

function findSystemColumn(
  scope: Scope,
  entries: readonly RangeEntry[],
  name: string,
  position: number,
): Expr | undefined {
  if (name === VERSION_COLUMN) return entries[0] && versionColumn(entries[0]);
  if (!SYSTEM_COLUMNS.has(name)) return undefined;

  // Stored SQL may be ambiguous, and then means the first table.
  const [entry, other] = entries.filter(hasSystemColumns);
  if (other && !scope.stored) throw ambiguous(name, position);
  return entry && systemColumn(scope, entry, name, position);
}

function ambiguous(name: string, position: number): SqlError {
  return new SqlError("42702", `column reference "${name}" is ambiguous`, { position });
}

function findColumn(
  scope: Scope,
  entries: readonly RangeEntry[],
  name: string,
  position: number,
): Expr | undefined {
  let found: Expr | undefined;
  for (const { columns } of entries) {
    for (const column of columns) {
      if (column.name !== name && (column.name[0] !== HIDDEN || column.name.slice(1) !== name)) {
        continue;
      }
      if (found) throw ambiguous(name, position);
      found = column.expr;
    }
  }
  return found
    ? reference(scope, found, position)
    : findSystemColumn(scope, entries, name, position);
}

/** A column of the scope's own FROM clause. */
export function localColumn(scope: Scope, name: string, position: number): Expr | undefined {
  return findColumn(scope, scope.entries.filter((entry) => !entry.qualifiedOnly), name, position);
}

function findEntry(scope: Scope, path: string[], position: number): RangeEntry | undefined {
  const name = path.at(-1);
  const key = `row ${path.join(".")}`;
  const isMeant = ({ table }: RangeEntry) =>
    scope.stored
      ? (scope.stored.names[key] ?? table?.oid) === table?.oid
      : table?.name === name && table?.schema === scope.backend.names.findSchema(path.at(-2)!);
  const found = scope.entries.filter((entry) =>
    entry.name === name && (path.length === 1 || isMeant(entry))
  );
  if (found[0]?.table && path.length > 1) scope.bind(key, () => found[0]!.table!.oid);
  if (found.length > 1) {
    throw new SqlError("42P09", `table reference "${name}" is ambiguous`, { position });
  }
  return found[0] ?? (scope.parent && findEntry(scope.parent, path, position));
}

function allEntries(scope: Scope): RangeEntry[] {
  return scope.chain().flatMap(({ level }) => level.entries);
}

const OUT_OF_REACH = "which is out of scope here.";

function missingEntry(scope: Scope, name: string, position: number): SqlError {
  const entry = allEntries(scope).find((one) => one.name === name || one.table?.name === name);
  if (!entry) {
    const error = new SqlError("42P01", `missing FROM-clause entry for table "${name}"`, {
      position,
    });
    const isRowVersion = scope.clause === "RETURNING" && (name === "old" || name === "new");
    return isRowVersion && scope.version < 18 ? needsVersion(error, 18) : error;
  }
  const advice = entry.name === name
    ? {
      [scope.version >= 16 ? "detail" : "hint"]: `The query has a table "${name}", ${OUT_OF_REACH}`,
    }
    : { hint: `This table goes by its alias "${entry.name}" here.` };
  return new SqlError("42P01", `invalid reference to FROM-clause entry for table "${name}"`, {
    position,
    ...advice,
  });
}

const MAX_TYPOS = 3;

/** Allows more and more typos, until a missing column could be some other column. */
function columnHint(
  entries: RangeEntry[],
  name: string,
  qualifier: string | undefined,
): string | undefined {
  const within = (typos: number) =>
    entries.flatMap(({ name: table, columns }) => {
      if (table === undefined) return [];
      const budget = Math.min(typos - editDistance(table, qualifier ?? table, 2), name.length / 2);
      return columns.filter((column) => editDistance(column.name, name, 2) <= budget).map((
        column,
      ) => `"${table}.${column.name}"`);
    });

  const [hidden] = within(0);
  if (hidden) return `The query has a column ${hidden}, ${OUT_OF_REACH}`;
  for (let typos = 1; typos <= MAX_TYPOS; typos++) {
    const guesses = within(typos);
    if (guesses.length > 2) break;
    if (guesses.length > 0) return `Did you mean the column ${guesses.join(" or the column ")}?`;
  }
}

function missingColumn(scope: Scope, names: string[], position: number): SqlError {
  if (scope.standalone === "DEFAULT expression" && !scope.analysis.isParameterDefault) {
    return new SqlError("0A000", "cannot use column reference in DEFAULT expression", { position });
  }

  const name = names.at(-1)!;
  const hint = columnHint(allEntries(scope), name, names.at(-2));
  const shown = names.length > 1 ? names.slice(-2).join(".") : `"${name}"`;
  const error = new SqlError("42703", `column ${shown} does not exist`, { position, hint });
  const [since] = allEntries(scope).flatMap(({ table }) =>
    table && table.oid < FIRST_USER_OID &&
      scope.backend.catalog.builtins.laterColumn(table.name, name) || []
  );
  return since ? needsVersion(error, since) : error;
}

function wholeRow(scope: Scope, entry: RangeEntry): Expr {
  const { table, presence, scalar, nullable } = entry;
  let { columns } = entry;
  if (scalar) return columns[0]!.expr;
  for (const { expr } of columns) (expr as Watched).onRead?.();
  const type = table
    ? scope.backend.catalog.typeOwner(typeOidOf(table)) && scope.backend.catalog.rowType(table)
    : entry.rowType;
  if (table && entry.row && columns.length < liveColumns(table).length) {
    requirePrivilege(scope, table, "select", liveColumns(table));
    columns = liveColumns(table).map((i) => ({
      name: table.columns[i]!.name,
      expr: entry.row![i]!,
    }));
  }
  const row = rowOf(
    columns,
    type?.fields?.length === columns.length ? type : undefined,
    "whole row",
  );
  if (!nullable || !presence) return row;
  return {
    kind: "case",
    type: row.type,
    args: [isTest(scope, presence, "null", true), row, constant(row.type, null)],
  };
}

function variable(scope: Scope, names: string[]): Expr | undefined {
  const { parameters } = scope.analysis;
  if (scope.stored !== parameters.stored || !parameters.variable) return undefined;
  const labelled = names.length > 1 ? parameters.variable(names[1]!, names[0]) : undefined;
  const found = labelled ?? parameters.variable(names[0]!);
  const field = names[labelled ? 2 : 1];
  if (!found || field === undefined) return found;
  if (found.type.fields?.some(({ name }) => name === field)) return selectField(found, field);

  // Only PL/pgSQL has a rule for conflicts of names, and only its records have system columns.
  const isRecord = parameters.conflict && found.type.fields;
  return isRecord && SYSTEM_COLUMNS.has(field) ? systemField(scope, found, field) : undefined;
}

function tableColumn(scope: Scope, names: string[], position: number): Expr | undefined {
  if (names.length > 1) {
    const entry = findEntry(scope, names.slice(0, -1), position);
    return entry && findColumn(scope, [entry], names.at(-1)!, position);
  }
  for (const outer of scope.chain()) {
    const found = localColumn(outer, names[0]!, position);
    if (found) return found;
  }
  const entry = findEntry(scope, names, position);
  return entry && wholeRow(scope, entry);
}

const NO_FITTING_FUNCTION = ["42883", "42725", "42846", "0A000"];

/** `value.name` means `name(value)` if there is no such field, but such a function. */
export function callAsField(scope: Scope, value: Expression, name: string): Expr | undefined {
  try {
    const expr = scope.analyzeExpr({
      kind: "call",
      pos: value.pos!,
      name: { name },
      args: [value],
    });
    // A row is not converted to text by a field that has the name of the type.
    return expr.kind === "call" && expr.cast && expr.args[0]!.type.fields ? undefined : expr;
  } catch (error) {
    if (error instanceof SqlError && NO_FITTING_FUNCTION.includes(error.code)) return undefined;
    throw error;
  }
}

/** The error for a field that the variable `record` lacks. */
export function missingField(record: string, type: t.Type, field: string): SqlError {
  if (type.oid === t.record.oid && !type.fields) {
    return new SqlError("55000", `record "${record}" is not assigned yet`, {
      detail: "A record has no fields until a row is assigned to it.",
    });
  }
  return new SqlError("42703", `record "${record}" has no field "${field}"`);
}

/** `(row).name` for a system column, if `row` names a table and not a column. */
export function systemColumnOf(scope: Scope, row: Expression, name: string): Expr | undefined {
  if (!SYSTEM_COLUMNS.has(name) || row.kind !== "column") return undefined;
  const { names, pos, star } = row;
  const isColumn = !star && names.length === 1 &&
    scope.chain().some((outer) => localColumn(outer, names[0]!, pos));
  const entry = isColumn ? undefined : findEntry(scope, names, pos);
  return entry && findSystemColumn(scope, [entry], name, pos);
}

export function resolveColumn(scope: Scope, names: string[], position: number): Expr {
  const { conflict } = scope.analysis.parameters, parameter = variable(scope, names);
  if (parameter && conflict === "use_variable") return parameter;
  const column = tableColumn(scope, names, position);
  if (column && parameter && conflict === "error") {
    throw new SqlError("42702", `column reference "${names.join(".")}" is ambiguous`, {
      position,
      detail: "Both a PL/pgSQL variable and a column have this name. Qualify or rename one.",
    });
  }
  const found = column ?? parameter;
  if (found) return found;
  const path = names.slice(0, -1);
  const row = { kind: "column", pos: position, names: path, star: true } as const;
  const isRow = path.length > 0 && (findEntry(scope, path, position) ?? variable(scope, path));
  const called = isRow && callAsField(scope, row, names.at(-1)!);
  if (called) return called;
  if (path.length === 0 || findEntry(scope, path, position)) {
    throw missingColumn(scope, names, position);
  }
  if (variable(scope, path)) {
    throw missingField(path.at(-1)!, variable(scope, path)!.type, names.at(-1)!);
  }
  throw missingEntry(scope, path.at(-1)!, position);
}

/** `name.*` as one value. */
export function resolveRow(scope: Scope, names: string[], position: number): Expr {
  const entry = findEntry(scope, names, position);
  const row = entry ? wholeRow(scope, entry) : variable(scope, names);
  if (!row) throw missingEntry(scope, names.at(-1)!, position);
  return row;
}

/** `*` or `name.*` as a list. */
export function expandStar(scope: Scope, names: string[], position: number): NamedExpr[] {
  const entries = names.length === 0
    ? scope.entries.filter((entry) => !entry.qualifiedOnly)
    : [findEntry(scope, names, position) ?? []].flat();
  if (entries.length > 0) {
    return entries.flatMap(({ columns }) => columns).filter(({ name }) => name[0] !== HIDDEN).map((
      { name, expr },
    ) => ({
      name,
      expr: reference(scope, expr, position),
    }));
  }
  if (names.length === 0) {
    throw syntaxError("SELECT * with no tables specified is not valid", position);
  }
  return expandFields(resolveRow(scope, names, position));
}
