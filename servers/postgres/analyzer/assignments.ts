// The new values of columns in INSERT and UPDATE.
import { type Column, liveColumns, type Table } from "../catalog/objects.ts";
import { baseType, constant, type Expr } from "../plan/expr.ts";
import { SqlError } from "../sql_error.ts";
import type { Assignment, ColumnTarget, Expression, Insertion } from "../syntax/ast.ts";
import { syntaxError } from "../syntax/parser.ts";
import { targetColumn } from "./columns.ts";
import { assignPart, expandFields } from "./constructors.ts";
import { analyzeList, subquery } from "./expressions.ts";
import { rowOf } from "./rows.ts";
import type { Scope } from "./scope.ts";
import type { TargetView } from "./view_targets.ts";
import { identitySource } from "../catalog/inheritance.ts";
import { SYSTEM_COLUMNS, systemColumnAssigned } from "./system_columns.ts";
import { generatedError } from "./generated_error.ts";

type Destination = Pick<TargetView, "table" | "authorize" | "defaultOf">;

/** A value, or `undefined` for DEFAULT. */
type Given = Expr | undefined;

export function valuesOrDefaults(scope: Scope, nodes: Expression[]): Given[] {
  const given: Given[] = [];
  for (const node of nodes) {
    if (node.kind === "default") given.push(undefined);
    else if (node.kind === "literal" || node.kind === "param") given.push(scope.analyzeExpr(node));
    else given.push(...analyzeList(scope, [node]));
  }
  scope.trace?.rows.set(nodes, given);
  return given;
}

/** A column, or the one of a partitioned table whose identity it shares. */
function assignedColumn({ backend }: Scope, table: Table, index: number): Column {
  if (!table.bound) return table.columns[index]!;
  const [owner, at] = identitySource(backend.catalog, table, index);
  return owner.columns[at]!;
}

function refusePartialDefault({ path, pos }: ColumnTarget): void {
  if (path.length > 0) {
    throw new SqlError(
      "0A000",
      `cannot set ${typeof path[0] === "string" ? "a subfield" : "an array element"} to DEFAULT`,
      { position: pos },
    );
  }
}

/** Returns a function from the values of one inserted row to those of all live columns. */
export function rowBuilder(
  scope: Scope,
  { table, authorize, defaultOf }: Destination,
  { columns, overriding }: Insertion,
): (row: Given[]) => Expr[] {
  const { catalog } = scope.backend;
  const live = liveColumns(table);
  const targets = columns ?? live.map((i) => ({ name: table.columns[i]!.name, pos: 0, path: [] }));
  const indexes = columns?.map((target) => targetColumn(scope, table, target)) ?? live;
  const repeated = targets.find(({ path }, i) =>
    path.length === 0 && indexes.indexOf(indexes[i]!) < i
  );
  if (repeated) {
    throw new SqlError("42701", `column "${repeated.name}" specified more than once`, {
      position: repeated.pos,
    });
  }
  const defaults: Expr[] = [];
  const fields = indexes.map((index) => catalog.field(table.columns[index]!));
  const nulls = fields.map(({ type }) => constant(baseType(type), null));
  return (row) => {
    if (row.length > targets.length) {
      throw syntaxError(
        "INSERT has more expressions than target columns",
        row[targets.length]?.pos,
      );
    }
    if (columns && row.length < targets.length) {
      throw syntaxError(
        "INSERT has more target columns than expressions",
        targets[row.length]!.pos,
      );
    }
    authorize("insert", indexes.slice(0, row.length));
    const values = new Array<Expr>(table.columns.length);
    row.forEach((value, i) => {
      const index = indexes[i]!;
      const column = assignedColumn(scope, table, index);
      scope.recording?.uses.push([table.oid, index]);
      if (!value) return refusePartialDefault(targets[i]!);
      if (column.generated || (column.identity === "always" && !overriding)) {
        throw generatedError("insert", column);
      }
      const assigned = assignPart(
        scope,
        fields[i]!,
        values[index] ?? nulls[i]!,
        targets[i]!.path,
        value,
      );
      if (!column.identity || overriding !== "user") values[index] = assigned;
    });
    return live.map((index) => values[index] ?? (defaults[index] ??= defaultOf(index)));
  };
}

function assignedValues(scope: Scope, { multiple, value }: Assignment): Given[] {
  if (!multiple) return [value.kind === "default" ? undefined : scope.analyzeExpr(value)];
  if (value.kind === "row") return valuesOrDefaults(scope, value.args);
  if (value.kind === "subquery" && value.mode === "scalar") {
    return expandFields(subquery(scope, value, "scalar", (columns) => rowOf(columns))).map((
      { expr },
    ) => expr);
  }
  throw new SqlError(
    "0A000",
    "source for a multiple-column UPDATE item must be a sub-SELECT or ROW() expression",
    { position: value.pos },
  );
}

/** A SET clause. `old` has the current value of each column. */
export function analyzeSet(
  outer: Scope,
  { table, authorize, defaultOf }: Destination,
  old: readonly Expr[],
  assignments: Assignment[],
): Map<number, Expr> {
  const scope = outer.in("UPDATE");
  const values = new Map<number, Expr>();
  // A parameter takes the type of its column only after all values have been analyzed.
  const sources = assignments.map((assignment) => assignedValues(scope, assignment));
  for (const [at, assignment] of assignments.entries()) {
    const given = sources[at]!;
    if (given.length !== assignment.targets.length) {
      throw syntaxError("number of columns does not match number of values", assignment.value.pos);
    }
    assignment.targets.forEach((target, i) => {
      const { name, path } = target;
      if (SYSTEM_COLUMNS.has(target.name) && table.kind === "table") {
        throw systemColumnAssigned(target.name, target.pos);
      }
      const index = targetColumn(scope, table, target);
      const column = assignedColumn(scope, table, index);
      const value = given[i];
      if (path.length === 0 && values.has(index)) {
        throw syntaxError(`multiple assignments to same column "${name}"`);
      }
      if (!value) refusePartialDefault(target);
      else if (column.generated || column.identity === "always") {
        throw generatedError("update", column);
      }
      values.set(
        index,
        value
          ? assignPart(
            scope,
            scope.backend.catalog.field(column),
            values.get(index) ?? old[index]!,
            path,
            value,
          )
          : defaultOf(index),
      );
    });
  }
  if (values.size > 0) authorize("update", [...values.keys()]);
  return values;
}
