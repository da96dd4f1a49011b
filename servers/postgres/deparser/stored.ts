// The SQL that the catalog keeps, printed with the current names of all that it refers to.
import { tableEntry } from "../analyzer/columns.ts";
import type { AnalyzerContext } from "../analyzer/context.ts";
import { analyzeBoundBody, routineParameters } from "../analyzer/routine_bodies.ts";
import { actionScope, RULE_ROWS } from "../analyzer/rules.ts";
import { storedAction, storedTree } from "../analyzer/stored.ts";
import type { Routine, Rule, StoredSql, Table } from "../catalog/objects.ts";
import { quoteLiteral } from "../functions/mod.ts";
import { BREAK, layOut } from "../plan/print.ts";
import type { Of, Query } from "../syntax/ast.ts";
import { expression } from "../syntax/expressions.ts";
import { parseWhole } from "../syntax/grammar.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import * as t from "../types/mod.ts";
import { printQuery } from "./queries.ts";
import { printerFor } from "./statements.ts";

/**
 * The part of a view's node tree that says from which column of which table each column comes. PostgREST
 * and Supabase find the foreign keys of views by it.
 */
export function viewTree(backend: AnalyzerContext, { query, columns }: Table): string {
  const analyzed = printerFor(backend, query!, false).scope.analyzeQuery(storedTree(query!));
  const entries = analyzed.columns.map(({ expr }, i) => {
    const [table, column] = expr.kind === "slot" && expr.origin || [0, -1];
    // floor-ignore: it escapes a name for a node tree
    const name = columns[i]!.name.replace(/[\s(){}\\]/g, "\\$&");
    return `{TARGETENTRY :expr <> :resno ${i + 1} :resname ${name} :ressortgroupref 0 ` +
      `:resorigtbl ${table} :resorigcol ${column + 1} :resjunk false}`;
  });
  const targets = entries.length > 0 ? `(${entries.join(" ")})` : "<>";
  return `({QUERY :commandType 1 :targetList ${targets} :override 0})`;
}

export function viewDefinition(
  backend: AnalyzerContext,
  { query, columns }: Table,
  pretty = false,
  wrapColumn = 0,
): string | undefined {
  if (!query) return undefined;
  const p = printerFor(backend, query, pretty);
  p.wrapColumn = wrapColumn;
  p.scope.analyzeQuery(storedTree(query));
  return `${layOut(printQuery(p, storedTree(query), { names: columns.map(({ name }) => name) }))};`;
}

/** An expression over one row of a table, or over the named `rows`. */
export function rowDefinition(
  backend: AnalyzerContext,
  sql: StoredSql,
  table: Table,
  pretty: boolean,
  rows?: string[],
): string {
  const p = printerFor(backend, sql, pretty);
  const entries = (rows ?? [sql.table ?? table.name]).map((name) =>
    tableEntry(p.scope, table, name).entry
  );
  entries.forEach((entry, i) => p.declare(entry, rows?.[i] ?? table.name));
  p.qualifies = rows !== undefined;
  const node = parseWhole(sql.sql, expression, p.scope.version);
  return layOut(p.expr(p.scope.with({ entries }).analyzeExpr(node)));
}

function actionDefinition(
  backend: AnalyzerContext,
  { parent, event }: Rule,
  sql: StoredSql,
  pretty: boolean,
): string {
  const action = storedAction(sql);
  if (action.kind === "notify") {
    return `\n NOTIFY ${quoteIdentifier(action.name)}${
      action.payload && `, ${quoteLiteral(action.payload)}`
    }`;
  }
  const p = printerFor(backend, sql, pretty);
  const scope = actionScope(p.scope, backend.catalog.get(parent), event);
  for (const entry of scope.entries) p.declare(entry, entry.name!);
  backend.analyzer.analyzePlannable(scope, action);
  return layOut(p.statement(action));
}

export function ruleDefinition(backend: AnalyzerContext, rule: Rule, pretty = false): string {
  const table = backend.catalog.get(rule.parent);
  const actions = rule.actions.map((sql) => actionDefinition(backend, rule, sql, pretty));
  return [
    `CREATE RULE ${quoteIdentifier(rule.name)} AS\n    ON ${rule.event.toUpperCase()} TO `,
    backend.names.print(table, !pretty || undefined),
    rule.when
      ? `\n   WHERE ${rowDefinition(backend, rule.when, table, pretty, RULE_ROWS[rule.event])}`
      : "",
    rule.instead ? " DO INSTEAD" : " DO",
    actions.length > 1
      ? ` (${actions.join(";\n")};\n);`
      : ` ${actions[0] ?? "NOTHING"};`.replace(/^ \n/, "\n"),
  ].join("");
}

/** The body of a routine that was written as BEGIN ATOMIC or RETURN. */
export function bodyDefinition(backend: AnalyzerContext, routine: Routine): string | undefined {
  if (!routine.boundBody) return undefined;
  const p = printerFor(backend, routine.boundBody, false, routineParameters(backend, routine));
  p.routine = routine;
  const statements = analyzeBoundBody(p.scope, routine);
  if (routine.standardBody === "return") {
    const text = p.node((statements[0] as Of<Query, "select">).targets[0]!.expr, t.text);
    // Such a body is printed on one line.
    const lines = `RETURN ${text}`.split(BREAK).map((line) => line.trim()).filter(Boolean);
    return lines.reduce((all, line) =>
      all + (all.endsWith("(") || line[0] === ")" ? "" : " ") + line
    );
  }
  return layOut(
    `BEGIN ATOMIC\n${
      p.indented(1, () => statements.map((one) => `${p.statement(one, true)};\n`)).join("")
    }END`,
  );
}
