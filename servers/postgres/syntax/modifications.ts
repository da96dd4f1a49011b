// INSERT, UPDATE, DELETE and MERGE.
import type {
  Assignment,
  ColumnTarget,
  Expression,
  Insertion,
  MergeClause,
  Modification,
  OnConflict,
  Plannable,
  Query,
  RowAlias,
} from "./ast.ts";
import { expression, indirections } from "./expressions.ts";
import { identifier, type Parser, qualifiedName } from "./parser.ts";
import { fromItem, query, tableName, target, withClause } from "./queries.ts";
import { keyExpression } from "./bare_expressions.ts";

export function columnTarget(p: Parser): ColumnTarget {
  return { pos: p.pos, name: identifier(p), path: indirections(p) };
}

function assignments(p: Parser): Assignment[] {
  p.expect("set");
  return p.list(() => {
    const multiple = p.at("(");
    return {
      multiple,
      targets: multiple ? p.tuple(columnTarget) : [columnTarget(p)],
      value: p.required("=", expression),
    };
  });
}

/** MERGE takes only one row of values. */
function oneRow(p: Parser): Query {
  return { kind: "values", rows: [p.required("values", () => p.tuple(expression))] };
}

function insertion(p: Parser, source: (p: Parser) => Query = query): Insertion {
  const hasColumns = p.at("(") &&
    !["select", "with", "values (", "table", "("].some((word) => p.at(word, 1));
  const columns = hasColumns ? p.tuple(columnTarget) : undefined;
  const overriding = p.optional("overriding", () => p.choose("system", "user") ?? p.fail());
  if (overriding) p.expect("value");
  return {
    columns,
    overriding,
    source: !columns && p.accept("default values") ? undefined : source(p),
  };
}

function conflictKey(p: Parser): Expression {
  const key = keyExpression(p);
  // Operator classes are hints, and so do not tell indexes apart.
  if (p.atIdentifier()) qualifiedName(p);
  return key;
}

function onConflict(p: Parser): OnConflict | undefined {
  const { pos } = p;
  if (!p.accept("on conflict")) return undefined;
  const arbiter = p.at("(")
    ? { keys: p.tuple(conflictKey), predicate: p.optional("where", expression) }
    : { constraint: p.optional("on constraint", identifier) };
  if (p.accept("do nothing")) return { pos, ...arbiter };
  return {
    pos,
    ...arbiter,
    set: p.required("do update", assignments),
    where: p.optional("where", expression),
  };
}

function mergeClause(p: Parser): MergeClause {
  const bySource = p.acceptSince(17, "not matched by source");
  const matched = bySource || !p.accept("not");
  if (!bySource) p.expect("matched");
  if (!matched) p.acceptSince(17, "by target");
  const head = { matched, bySource, condition: p.optional("and", expression) };
  p.expect("then");
  if (p.accept("do nothing")) return { ...head, kind: "nothing" };
  if (!matched) {
    return {
      ...head,
      kind: "insert",
      ...p.required("insert", () => insertion(p, oneRow)),
    };
  }
  return p.accept("delete")
    ? { ...head, kind: "delete" }
    : { ...head, kind: "update", set: p.required("update", assignments) };
}

function modification(p: Parser, kind: Modification["kind"]): Modification {
  if (kind !== "update") p.expect(kind === "delete" ? "from" : "into");
  if (kind === "insert") {
    return {
      kind,
      table: qualifiedName(p),
      alias: p.optional("as", identifier),
      ...insertion(p),
      onConflict: onConflict(p),
    };
  }
  const table = tableName(p);
  const alias = p.accept("as") || (p.atIdentifier() && !p.at("set")) ? identifier(p) : undefined;
  if (kind === "merge") {
    const source = p.required("using", fromItem);
    const on = p.required("on", expression);
    const clauses = [];
    do clauses.push(p.required("when", mergeClause)); while (p.at("when"));
    return { kind, table, alias, source, on, clauses };
  }
  const set = kind === "update" ? assignments(p) : [];
  const from = p.accept(kind === "update" ? "from" : "using") ? p.list(fromItem) : [];
  const currentOf = p.optional("where current of", identifier);
  const where = currentOf ? undefined : p.optional("where", expression);
  return { kind, table, alias, set, from, where, currentOf };
}

function rowAlias(p: Parser): RowAlias {
  return {
    pos: p.pos,
    row: p.choose("old", "new") ?? p.fail(),
    name: p.required("as", identifier),
  };
}

export function plannable(p: Parser): Plannable {
  const ctes = withClause(p);
  const kind = p.choose("insert", "update", "delete", "merge");
  if (!kind) return query(p, ctes);
  const node = { ...modification(p, kind), with: ctes };
  if (!p.acceptSince(kind === "merge" ? 17 : 0, "returning")) return node;
  const rowAliases = p.acceptSince(18, "with") ? p.tuple(rowAlias) : undefined;
  return { ...node, rowAliases, returning: p.list(target) };
}
