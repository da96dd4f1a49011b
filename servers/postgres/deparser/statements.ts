// INSERT, UPDATE, DELETE and MERGE, as rules and the bodies of functions hold them.
import type { AnalyzerContext } from "../analyzer/context.ts";
import type { Parameters, RangeEntry } from "../analyzer/scope.ts";
import { definitionScope } from "../analyzer/stored.ts";
import type { StoredSql, Table } from "../catalog/objects.ts";
import type {
  Assignment,
  ColumnTarget,
  Insertion,
  MergeClause,
  Modification,
  Of,
  OnConflict,
  Plannable,
  Subscript,
} from "../syntax/ast.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import type * as t from "../types/mod.ts";
import { FromPrinter } from "./from.ts";
import { Printer, QUERY_INDENT } from "./printer.ts";
import { printQuery, targetsText, valuesText, withText } from "./queries.ts";
import { clauses } from "./text.ts";

function columnText(p: Printer, table: Table, { name, path }: Omit<ColumnTarget, "pos">): string {
  const subscript = ({ lower, slice, upper }: Subscript) =>
    `[${lower ? p.node(lower) : ""}${slice ? ":" : ""}${upper ? p.node(upper) : ""}]`;
  return quoteIdentifier(p.column(table, name).name) +
    path.map((step) =>
      typeof step === "string" ? `.${quoteIdentifier(step)}` : step.map(subscript).join("")
    ).join("");
}

function typesOf(
  p: Printer,
  table: Table,
  targets: Omit<ColumnTarget, "pos">[],
): (t.Type | undefined)[] {
  return targets.map(({ name, path }) =>
    path.length > 0 ? undefined : p.backend.catalog.type(p.column(table, name).type)
  );
}

function assignmentsText(p: Printer, table: Table, assignments: Assignment[]): string {
  return assignments.flatMap(({ targets, multiple, value }) => {
    const names = targets.map((target) => columnText(p, table, target));
    if (multiple && value.kind === "subquery") {
      return `(${names.join(", ")}) = (${p.statement(value.query, true)})`;
    }
    const values = multiple && value.kind === "row"
      ? p.trace.rows.get(value.args)!
      : [p.trace.exprs.get(value)];
    return typesOf(p, table, targets).map((type, i) =>
      `${names[i]} = ${values[i] ? p.value(values[i], type) : "DEFAULT"}`
    );
  }).join(", ");
}

function conflictText(p: Printer, table: Table, node: OnConflict): string {
  const { keys, predicate, constraint, set, where } = node;
  p.qualifies = false;
  const arbiter = keys
    ? `(${keys.map((key) => p.key(key)).join(", ")})${
      p.clause("  WHERE", predicate && p.node(predicate))
    }`
    : constraint
    ? ` ON CONSTRAINT ${quoteIdentifier(constraint)}`
    : "";
  p.qualifies = true;
  p.declare(p.trace.entries.get(node)!, "excluded");
  return ` ON CONFLICT${arbiter} DO ${
    set ? `UPDATE SET ${assignmentsText(p, table, set)}` : "NOTHING"
  }${p.clause("  WHERE", where && p.node(where))}`;
}

function insertionText(
  p: Printer,
  entry: RangeEntry,
  { columns, overriding, source }: Insertion,
): string {
  if (!source) return "DEFAULT VALUES";
  const rows = source.kind === "values" && !p.trace.results.has(source) && source.rows;
  const { length } = rows ? p.trace.rows.get(rows[0]!)! : p.trace.results.get(source)!;
  const targets = columns ?? entry.columns.slice(0, length).map(({ name }) => ({ name, path: [] }));
  const types = typesOf(p, entry.table!, targets);
  return clauses(
    `(${targets.map((target) => columnText(p, entry.table!, target)).join(", ")})`,
    overriding && `OVERRIDING ${overriding.toUpperCase()} VALUE`,
    !rows
      ? printQuery(p, source, { types: [], anonymous: true })
      : rows.length > 1
      ? `VALUES ${valuesText(p, rows, types)}`
      : p.clause("  VALUES", valuesText(p, rows, types, ", ")),
  );
}

function mergeActionText(p: Printer, entry: RangeEntry, clause: MergeClause): string {
  if (clause.kind === "update") return `UPDATE SET ${assignmentsText(p, entry.table!, clause.set)}`;
  if (clause.kind !== "insert") return clause.kind === "delete" ? "DELETE" : "DO NOTHING";
  return `INSERT ${p.indented(3, () => insertionText(p, entry, clause))}`;
}

function mergeText(p: Printer, entry: RangeEntry, node: Of<Modification, "merge">): string {
  const unmatched = node.clauses.some(({ bySource }) => bySource)
    ? "NOT MATCHED BY TARGET"
    : "NOT MATCHED";
  const source = p.clause("   USING", new FromPrinter(p, [node.source]).print());
  const branches = node.clauses.map((clause) =>
    p.clause(
      "   WHEN",
      clause.bySource ? "NOT MATCHED BY SOURCE" : clause.matched ? "MATCHED" : unmatched,
    ) +
    p.clause("    AND", clause.condition && p.node(clause.condition)) +
    p.clause("    THEN", mergeActionText(p, entry, clause))
  );
  return source + p.clause("   ON", p.node(node.on)) + branches.join("");
}

function returningText(p: Printer, node: Modification, anonymous: boolean): string | undefined {
  if (!node.returning) return undefined;
  const names = new Map(
    p.trace.rowVersions.get(node)?.map((row) => [row.name!, p.declare(row, row.name!)]),
  );
  const aliases = node.rowAliases?.map(({ row, name }) =>
    `${row.toUpperCase()} AS ${quoteIdentifier(names.get(name)!)}`
  );
  return clauses(
    aliases && `WITH (${aliases.join(", ")})`,
    targetsText(p, node.returning, { anonymous }),
  );
}

function modificationText(p: Printer, node: Modification, name: string): string {
  const entry = p.trace.entries.get(node)!;
  const table = entry.table!;
  const target = clauses(
    node.table.only && "ONLY",
    p.backend.names.print(table),
    name !== table.name && clauses(node.kind === "insert" && "AS", quoteIdentifier(name)),
  );
  if (node.kind === "merge") return ` MERGE INTO ${target}${mergeText(p, entry, node)}`;
  if (node.kind === "insert") {
    return ` INSERT INTO ${target} ${insertionText(p, entry, node)}${
      node.onConflict ? conflictText(p, table, node.onConflict) : ""
    }`;
  }
  const from = p.clause(
    node.kind === "update" ? "   FROM" : "   USING",
    new FromPrinter(p, node.from).print(),
  );
  const head = node.kind === "update"
    ? ` UPDATE ${target} SET ${assignmentsText(p, table, node.set)}`
    : ` DELETE FROM ${target}`;
  return head + from + p.clause("  WHERE", node.where && p.node(node.where));
}

function printStatement(p: Printer, node: Plannable, anonymous: boolean): string {
  if (!("table" in node)) return printQuery(p, node, { anonymous });
  return p.nested(() => {
    const entry = p.trace.entries.get(node)!;
    // The target keeps its name, and a table of that name within WITH gets another.
    const name = p.declare(entry, node.alias ?? entry.table!.name);
    return withText(p, node.with) +
      p.indented(QUERY_INDENT, () =>
        modificationText(p, node, name) +
        p.clause("  RETURNING", returningText(p, node, anonymous)));
  });
}

export function printerFor(
  backend: AnalyzerContext,
  stored: StoredSql,
  pretty: boolean,
  parameters?: Parameters,
): Printer {
  return new Printer(definitionScope(backend, parameters).with({ stored }), pretty, printStatement);
}
