// CREATE STATISTICS. The object is a hint.
import { analyzeExpr, columnName } from "../analyzer/expressions.ts";
import { SqlError } from "../sql_error.ts";
import type { Of } from "../syntax/ast.ts";
import { syntaxError } from "../syntax/parser.ts";
import type { Definition } from "../syntax/statement_ast.ts";
import { findOwnTable, generateName, placeFor, saveObject, skipping } from "./catalog_changes.ts";
import { rowScope } from "./constraints.ts";
import type { CommandContext } from "./context.ts";
import type { StatisticsObject } from "../catalog/objects.ts";

export const STATISTICS_KINDS = new Map([["ndistinct", "d"], ["dependencies", "f"], ["mcv", "m"]]);
const MAX_KEYS = 8;

export function createStatistics(
  backend: CommandContext,
  node: Of<Definition, "createStatistics">,
): StatisticsObject | undefined {
  const table = findOwnTable(backend, node.table, "table", "materialized view");
  backend.transaction.lockTable(table, "share update exclusive");
  const place = placeFor(
    backend,
    node.name ?? {
      schema: backend.catalog.get(table.schema).name,
      name: generateName(
        backend,
        table,
        node.keys.map((key) => columnName(key.node) ?? "expr"),
        "stat",
      ),
    },
  );
  const exists = backend.catalog.named(place.name).some(({ kind, schema }) =>
    kind === "statistics object" && schema === place.schema
  );
  if (exists && node.ifNotExists) {
    return skipping(backend, "42710", `statistics object "${place.name}" already exists`);
  }
  if (node.keys.length > MAX_KEYS) {
    throw new SqlError("54011", `cannot have more than ${MAX_KEYS} columns in statistics`);
  }
  const keys = node.keys.map(({ sql, node }) => {
    const [scope, stored] = rowScope(backend, table, sql, "statistics expression");
    const expr = analyzeExpr(scope, node);
    return expr.kind === "slot" && expr.origin ? expr.origin[1] : stored;
  });
  const columns = keys.filter((key) => typeof key === "number").sort((a, b) => a - b);
  const exprs = keys.filter((key) => typeof key !== "number");
  const unknown = node.kinds.find((kind) => !STATISTICS_KINDS.has(kind));
  if (unknown) throw syntaxError(`unrecognized statistics kind "${unknown}"`);
  if (columns.length < 2 && exprs.length === 0) {
    throw new SqlError("42P17", "extended statistics require at least 2 columns");
  }
  if (new Set(columns).size < columns.length) {
    throw new SqlError("42701", "duplicate column name in statistics definition");
  }
  const kinds = [...STATISTICS_KINDS].flatMap(([kind, code]) =>
    keys.length > 1 && (node.kinds.length === 0 || node.kinds.includes(kind)) ? code : []
  );
  return saveObject(backend, {
    kind: "statistics object",
    ...place,
    table: table.oid,
    keys: [...columns, ...exprs],
    kinds: exprs.length > 0 ? [...kinds, "e"] : kinds,
    target: -1,
  });
}
