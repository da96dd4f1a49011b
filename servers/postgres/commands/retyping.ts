// What becomes of stored expressions when a column changes its type. Their literals keep the types that they
// were given at first, so they must not be read again from the text that the user wrote.
import { coerceToColumn, condition } from "../analyzer/coercion.ts";
import { definitionScope, storedExpr } from "../analyzer/stored.ts";
import { withDescendants } from "../catalog/inheritance.ts";
import type {
  CatalogObject,
  Column,
  Constraint,
  Index,
  StoredSql,
  Table,
} from "../catalog/objects.ts";
import { rowDefinition } from "../deparser/stored.ts";
import { indexAccess } from "../executor/indexes.ts";
import { quoteLiteral } from "../functions/quote.ts";
import { baseType } from "../plan/expr.ts";
import { neutralContext } from "../state/neutral_context.ts";
import type { Task } from "../state/wait.ts";
import { parseWhole } from "../syntax/grammar.ts";
import type { Alteration } from "../syntax/statement_ast.ts";
import { sourcedExpression } from "../syntax/table_elements.ts";
import * as t from "../types/mod.ts";
import { saveObject } from "./catalog_changes.ts";
import { rowScope, saveIndex } from "./constraints.ts";
import type { CommandContext } from "./context.ts";
import { storeDefault } from "./tables.ts";

/** The default of a column, with a bare literal turned into a constant of the column's present type. */
export function typedDefault(backend: CommandContext, column: Column): StoredSql | undefined {
  const stored = column.default;
  if (!stored || column.generated) return stored;
  const scope = definitionScope(backend).with({ stored });
  const given = storedExpr(scope, stored);
  if (given.type !== t.unknown) return stored;

  let expr = coerceToColumn(scope, given, backend.catalog.field(column));
  while (expr.kind !== "const") expr = expr.args[0]!;
  const type = baseType(expr.type);
  const text = expr.value === null ? null : type.format(expr.value, neutralContext(backend));
  const sql = `${quoteLiteral(text)}::${backend.names.printCastTarget(type)}`;
  return storeDefault(backend, column, parseWhole(sql, sourcedExpression, backend.version));
}

/** Prints an expression now, and returns a function that analyzes that text over the table as it is then. */
function reprinted(
  backend: CommandContext,
  table: Table,
  old: StoredSql,
  kind: "check constraint" | "index predicate" | "index expression",
): () => StoredSql {
  const text = rowDefinition(backend, old, table, false);
  return () => {
    const { sql, node } = parseWhole(text, sourcedExpression, backend.version);
    const [scope, stored] = rowScope(backend, backend.catalog.get(table.oid), sql, kind);
    if (kind === "index expression") scope.analyzeExpr(node);
    else condition(scope, node, kind === "check constraint" ? "CHECK" : "WHERE");
    return stored;
  };
}

function checkRebinder(
  backend: CommandContext,
  table: Table,
  old: Constraint & { type: "check" },
): () => void {
  const expr = reprinted(backend, table, old.expr, "check constraint");
  return () => {
    const current = backend.catalog.find(old.oid) as typeof old | undefined;
    if (current) saveObject(backend, { ...current, expr: expr() });
  };
}

function indexRebinder(backend: CommandContext, table: Table, old: Index): () => Task {
  const where = old.where && reprinted(backend, table, old.where, "index predicate");
  const sources = old.keys.map(({ source }) =>
    typeof source === "number"
      ? () => source
      : reprinted(backend, table, source, "index expression")
  );
  return function* () {
    const current = backend.catalog.find(old.oid) as Index | undefined;
    if (!current) return;
    const keys = current.keys.map((key, i) => ({ ...key, source: sources[i]!() }));
    yield* indexAccess(backend, saveIndex(backend, { ...current, keys, where: where?.() })).fill();
  };
}

/**
 * Notes the checks and indexes over the columns that a statement gives another type. The result defines them
 * anew once all its parts have run, from their printed form, as PostgreSQL does.
 */
export function prepareRebinding(
  backend: CommandContext,
  object: CatalogObject,
  alterations: Alteration[],
): () => Task {
  const { catalog } = backend;
  const retyped = alterations.flatMap((one) =>
    one.kind === "alterColumn" && one.change.kind === "type" ? one.name : []
  );
  const tables = object.kind === "table" && retyped.length > 0
    ? withDescendants(catalog, object)
    : [];

  const rebinders = tables.flatMap((table): (() => Task | void)[] => {
    const isAffected = (sql: StoredSql | number | undefined) =>
      typeof sql === "object" &&
      sql.uses.some(([oid, column]) =>
        oid === table.oid && retyped.includes(table.columns[column!]?.name!)
      );
    const checks = catalog.children(table.oid, "constraint").flatMap((one) =>
      one.type === "check" && isAffected(one.expr) ? checkRebinder(backend, table, one) : []
    );
    const indexes = catalog.children(table.oid, "index")
      .filter(({ where, keys }) =>
        isAffected(where) || keys.some(({ source }) => isAffected(source))
      );
    return [...checks, ...indexes.map((index) => indexRebinder(backend, table, index))];
  });
  return function* () {
    for (const rebind of rebinders) yield* rebind() ?? [];
  };
}
