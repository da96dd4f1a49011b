// SQL that the catalog keeps: views, defaults, checks and index expressions.
import { detach } from "../../../_internal/detach.ts";
import {
  type Domain,
  type Index,
  type StoredSql,
  type Table,
  versionOf,
} from "../catalog/objects.ts";
import { call, type Expr, type Slot } from "../plan/expr.ts";
import { SqlError } from "../sql_error.ts";
import type { Query } from "../syntax/ast.ts";
import { expression } from "../syntax/expressions.ts";
import { parseWhole } from "../syntax/grammar.ts";
import type { Parser } from "../syntax/parser.ts";
import { query } from "../syntax/queries.ts";
import { type RuleAction, ruleAction } from "../syntax/rules.ts";
import { raise } from "../types/errors.ts";
import * as t from "../types/mod.ts";
import { coerce, coerceToColumn, NULL } from "./coercion.ts";
import type { AnalyzerContext } from "./context.ts";
import type { Relation } from "./relations.ts";
import { Analysis, type Parameters, type RangeEntry, Scope, visibleNames } from "./scope.ts";
import { BASE_VERSION } from "../versions.ts";
import { identitySource } from "../catalog/inheritance.ts";

const trees = new WeakMap<StoredSql, unknown>();

function parsed<T>(stored: StoredSql, rule: (p: Parser) => T): T {
  if (!trees.has(stored)) trees.set(stored, parseWhole(stored.sql, rule, versionOf(stored)));
  return trees.get(stored) as T;
}

export function rootScope<Host extends AnalyzerContext>(backend: Host): Scope<Host> {
  return new Scope(new Analysis(backend));
}

export function definitionScope<Host extends AnalyzerContext>(
  backend: Host,
  parameters?: Parameters,
): Scope<Host> {
  const scope = new Scope(new Analysis(backend, parameters));
  scope.analysis.isDefinition = true;
  return scope;
}

/** A scope whose `recording` can be stored once `sql` has been analyzed in it. */
export function recordingScope<Host extends AnalyzerContext>(
  backend: Host,
  sql: string,
  parameters?: Parameters,
): Scope<Host> & { recording: StoredSql } {
  const version = backend.version > BASE_VERSION ? backend.version : undefined;
  const providers = { path: backend.names.providers(undefined) };
  return Object.assign(definitionScope(backend, parameters), {
    recording: {
      sql: detach(sql),
      names: {},
      columns: {},
      uses: [],
      literals: {},
      providers,
      version,
    },
  });
}

export function storedTree(stored: StoredSql): Query {
  return parsed(stored, query);
}

export function storedAction(stored: StoredSql): RuleAction {
  return parsed(stored, ruleAction);
}

export function storedQuery({ analysis }: Scope, stored: StoredSql): Relation {
  return new Scope(analysis).with({ stored }).analyzeQuery(storedTree(stored));
}

export function storedExpr(
  { analysis, owner, expanding }: Scope,
  stored: StoredSql,
  entries: (scope: Scope) => RangeEntry[] = () => [],
): Expr {
  const scope = new Scope(analysis).with({ stored, owner, expanding });
  return scope.with({ entries: entries(scope) }).analyzeExpr(parsed(stored, expression));
}

/**
 * A row of a table in the given slots, under the column names of `scope`. A stored row has a
 * `tuple`.
 */
export function rowEntry(
  scope: Scope,
  table: Table,
  slots: readonly Expr[],
  name: string,
  tuple?: Expr,
): RangeEntry {
  return {
    name,
    table,
    presence: tuple,
    row: slots,
    columns: visibleNames(scope, table).flatMap((name, i) => name ? { name, expr: slots[i]! } : []),
  };
}

/** An expression over one row of a table. */
export function rowExpr(
  scope: Scope,
  stored: StoredSql,
  table: Table,
  slots: readonly Expr[],
  tuple?: Expr,
): Expr {
  return storedExpr(
    scope,
    stored,
    (inner) => [rowEntry(inner, table, slots, stored.table ?? table.name, tuple)],
  );
}

export function rowCondition(
  scope: Scope,
  stored: StoredSql,
  table: Table,
  slots: readonly Expr[],
  tuple?: Expr,
): Expr {
  return coerce(scope, rowExpr(scope, stored, table, slots, tuple), t.bool);
}

/** An index that was left unbuilt must not fail its table or the catalogs, but only who needs its keys. */
function indexExpr(index: Index, { sql }: StoredSql, type: t.Type, analyze: () => Expr): Expr {
  try {
    return analyze();
  } catch (error) {
    if (!index.unbuilt || !(error instanceof SqlError)) throw error;
    const run = () => raise(error);
    return call(type, [], {
      id: sql,
      strict: false,
      volatility: "volatile",
      run,
      print: () => sql,
    });
  }
}

export function indexExprs(
  scope: Scope,
  index: Index,
  table: Table,
  slots: readonly Expr[],
): { keys: Expr[]; where: Expr | undefined } {
  const { keys, where } = index;
  return {
    keys: keys.map(({ source }) =>
      typeof source === "number"
        ? slots[source]!
        : indexExpr(index, source, t.text, () => rowExpr(scope, source, table, slots))
    ),
    where: where && indexExpr(index, where, t.bool, () => rowCondition(scope, where, table, slots)),
  };
}

/** VALUE in the constraints of a domain. */
export function domainEntry(scope: Scope, { value }: Domain): { entry: RangeEntry; slots: Slot[] } {
  const expr = { ...scope.newSlot(scope.backend.catalog.type(value.type), "value"), relation: "" };
  return { entry: { name: undefined, columns: [{ name: "value", expr }] }, slots: [expr] };
}

/** The value that a column gets when none is given. A generated column is computed later. */
export function columnDefault(scope: Scope, table: Table, index: number): Expr {
  const { backend, backend: { catalog } } = scope;
  const column = table.columns[index]!;
  if (column.generated) return NULL;
  const field = catalog.field(column);
  const [owner, at] = identitySource(catalog, table, index);
  if (owner.columns[at]!.identity) {
    const { oid } = catalog.children(owner.oid, "sequence").find((sequence) =>
      sequence.column === at
    )!;
    return call(field.type, [], {
      id: "identity",
      strict: false,
      volatility: "volatile",
      run: () => backend.sequences.next(oid),
      print: () => "DEFAULT",
    });
  }
  let stored = column.default;
  for (let { type } = field; !stored && type.base; type = type.base) {
    stored = catalog.get<Domain>(type.oid).value.default;
  }
  return coerceToColumn(scope.with({ stored }), stored ? storedExpr(scope, stored) : NULL, field);
}
