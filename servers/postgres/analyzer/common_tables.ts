// WITH.
import type { Slot } from "../plan/expr.ts";
import type { Plan } from "../plan/plan.ts";
import { SqlError } from "../sql_error.ts";
import type { CommonTable, Of, Query, With } from "../syntax/ast.ts";
import * as t from "../types/mod.ts";
import { HIDDEN } from "./columns.ts";
import { combine, type Relation } from "./relations.ts";
import type { CommonTableSource, NamedExpr, QueryLevel, Scope } from "./scope.ts";
import { expandSearchAndCycle } from "./search_cycle.ts";
import { FIRST_USER_OID } from "../catalog/objects.ts";
import { comparable } from "./coercion.ts";

type Defined = Relation & { source: Slot; writes: boolean };

/** The types that PostgreSQL can sort, but not hash. */
const UNHASHABLE = new Set(["bit", "varbit", "money", "tsquery", "tsvector"]);
const UNHASHABLE_OF_EXTENSIONS = new Set(["cube", "halfvec", "sparsevec", "vector"]);

function isHashable(type: t.Type): boolean {
  const inner = type.base ?? type.element;
  if (inner) return isHashable(inner);
  if (type.fields) return type.fields.every((field) => isHashable(field.type));
  if (type.extension) return !UNHASHABLE_OF_EXTENSIONS.has(type.name);
  return type.oid >= FIRST_USER_OID || !UNHASHABLE.has(type.name);
}

/** A recursive UNION finds duplicates by hashing. That matters only once its rows are read. */
function checkHashable(
  { analysis }: Scope,
  { query }: CommonTable,
  { plan, columns }: Relation,
): void {
  if (plan.kind !== "recursive" || query.kind !== "setOperation" || query.all) return;
  if (columns.every(({ expr }) => isHashable(expr.type))) return;
  analysis.denial ??= new SqlError("0A000", "could not implement recursive UNION", {
    detail: "A column has a type without a hash function. Cast it, or use UNION ALL.",
  });
}

function recursionError(message: string, position: number | undefined): SqlError {
  return new SqlError("42P19", message, { position });
}

function renamed(
  { name, columns: names = [], pos }: CommonTable,
  columns: NamedExpr[],
): NamedExpr[] {
  if (names.length > columns.length) {
    throw new SqlError(
      "42P10",
      `WITH query "${name}" has ${columns.length} columns available but ${names.length} columns specified`,
      { position: pos },
    );
  }
  return columns.map((column, i) => ({ ...column, name: names[i] ?? column.name }));
}

function defining(scope: Scope, name: string, source: CommonTableSource): Scope {
  return scope.nested().with({ commonTables: new Map([[name, source]]), barrier: undefined });
}

function checkRecursiveTypes(
  { backend: { names } }: Scope,
  name: string,
  first: NamedExpr[],
  overall: NamedExpr[],
): void {
  first.forEach(({ expr }, i) => {
    const [own, wanted] = [expr, overall[i]!.expr].map(({ type, typmod }) =>
      names.printType(type, typmod)
    );
    if (own === wanted) return;
    throw new SqlError(
      "42804",
      `recursive query "${name}" column ${
        i + 1
      } has type ${own} in non-recursive term but type ${wanted} overall`,
      {
        position: expr.pos,
        hint:
          "Cast this column in the part before UNION to the type that the recursive part gives " +
          "it.",
      },
    );
  });
}

function recursiveUnion(
  outer: Scope,
  table: CommonTable,
  node: Of<Query, "setOperation">,
): Relation {
  const source = outer.newSlot(t.any, table.name);
  let first: Relation | undefined;
  let user: QueryLevel | undefined;
  const self: CommonTableSource = ({ barrier, level }, position) => {
    const problem = !first
      ? "within its non-recursive term"
      : barrier
      ? `within ${barrier}`
      : user && "more than once";
    if (problem) {
      throw recursionError(
        `recursive reference to query "${table.name}" must not appear ${problem}`,
        position,
      );
    }
    user = level;
    return { source, columns: renamed(table, first!.columns) };
  };
  const result = withCommonTables(
    defining(outer, table.name, self).nested(),
    node.with,
    (scope) => {
      first = scope.analyzeQuery(node.left);
      const { plan, columns } = combine(scope, node, first, scope.analyzeQuery(node.right, true));
      return { plan: { ...plan, kind: "recursive", slots: [...plan.slots, source.slot] }, columns };
    },
  );
  if (!user) return outer.analyzeQuery(node);
  if (user.aggregates[0]) {
    throw recursionError(
      "aggregate functions are not allowed in a recursive query's recursive term",
      user.aggregates[0].slot.pos,
    );
  }
  const clause = node.order
    ? "ORDER BY"
    : node.offset
    ? "OFFSET"
    : node.limit
    ? "LIMIT"
    : node.locking && "FOR UPDATE/SHARE";
  if (clause) {
    throw new SqlError("0A000", `${clause} in a recursive query is not implemented`, {
      position: (node.order?.[0]?.expr ?? node.offset ?? node.limit)?.pos,
    });
  }
  checkRecursiveTypes(outer, table.name, first!.columns, result.columns);
  return result;
}

function trackedUnion(
  scope: Scope,
  table: CommonTable,
  union: Of<Query, "setOperation">,
): Relation {
  const first = withCommonTables(
    scope.nested(),
    union.with,
    (inner) => inner.analyzeQuery(union.left),
  );
  const names = renamed(table, first.columns).map(({ name }) => name);
  const { node, added } = expandSearchAndCycle(table, union, names);
  const { plan, columns } = recursiveUnion(scope, {
    ...table,
    columns: [...names, ...added.map((name) => HIDDEN + name)],
  }, node);
  const mark = table.cycle && columns.at(-2);
  if (mark && !scope.stored) comparable(scope, { ...mark.expr, pos: undefined }, "equality");
  return { plan, columns: renamed({ ...table, columns: [...names, ...added] }, columns) };
}

function analyzeBody(scope: Scope, table: CommonTable, recursive: boolean): Relation {
  const { query, name, pos } = table;
  if ("table" in query && scope.parent?.parent) {
    throw new SqlError(
      "0A000",
      "WITH clause containing a data-modifying statement must be at the top level",
      { position: pos },
    );
  }
  if (table.search || table.cycle) {
    if (recursive && query.kind === "setOperation" && query.operator === "union") {
      return trackedUnion(scope, table, query);
    }
    throw new SqlError("42601", "WITH query is not recursive", { position: pos });
  }
  if (!recursive) return scope.backend.analyzer.analyzePlannable(scope, query);
  if (query.kind === "setOperation" && query.operator === "union") {
    return recursiveUnion(scope, table, query);
  }
  const problem = "table" in query
    ? "must not contain data-modifying statements"
    : "does not have the form non-recursive-term UNION [ALL] recursive-term";
  return scope.backend.analyzer.analyzePlannable(
    defining(scope, name, () => {
      throw recursionError(`recursive query "${name}" ${problem}`, pos);
    }),
    query,
  );
}

/** Analyzes `body` with the tables of a WITH clause in scope. */
export function withCommonTables(
  outer: Scope,
  clause: With | undefined,
  body: (scope: Scope) => Relation,
): Relation {
  if (!clause) return body(outer);
  const commonTables = new Map<string, CommonTableSource>();
  const scope = outer.with({ commonTables });
  const started = new Set<CommonTable>();
  const defined = new Map<CommonTable, Defined>();
  const define = (table: CommonTable): Defined => {
    if (defined.has(table)) return defined.get(table)!;
    if (started.has(table)) {
      throw new SqlError("0A000", "mutual recursion between WITH items is not implemented", {
        position: table.pos,
      });
    }
    started.add(table);
    const { plan, columns } = analyzeBody(scope, table, clause.recursive);
    defined.set(table, {
      plan,
      columns: renamed(table, columns),
      source: scope.newSlot(t.any, table.name),
      writes: "table" in table.query,
    });
    return defined.get(table)!;
  };
  for (const table of clause.tables) {
    if (commonTables.has(table.name)) {
      throw new SqlError("42712", `WITH query name "${table.name}" specified more than once`, {
        position: table.pos,
      });
    }
    if (!clause.recursive) define(table);
    commonTables.set(table.name, (_, position) => {
      if ("table" in table.query && !table.query.returning) {
        throw new SqlError("0A000", `WITH query "${table.name}" does not have a RETURNING clause`, {
          position,
        });
      }
      checkHashable(scope, table, define(table));
      return define(table);
    });
  }
  clause.tables.forEach(define);
  const result = body(scope);
  const plan = [...defined].reduceRight(
    (inner, [table, { plan, columns, source, writes }]): Plan => (
      {
        kind: "with",
        inputs: [inner, plan],
        slots: [source.slot],
        columns: columns.map(({ expr }) => expr),
        writes,
        mayInline: !writes && table.materialized !== "materialized",
        isNotMaterialized: table.materialized === "not materialized",
      }
    ),
    result.plan,
  );
  return { ...result, plan };
}
