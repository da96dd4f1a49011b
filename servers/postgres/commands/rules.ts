// CREATE RULE.
import { condition } from "../analyzer/coercion.ts";
import { tableEntry } from "../analyzer/columns.ts";
import { analyzePlannable } from "../analyzer/modifications.ts";
import { actionScope, RULE_ROWS } from "../analyzer/rules.ts";
import type { NamedExpr } from "../analyzer/scope.ts";
import { recordingScope } from "../analyzer/stored.ts";
import type { StoredSql, Table } from "../catalog/objects.ts";
import type { Expr } from "../plan/expr.ts";
import { freeReferences, type Plan } from "../plan/plan.ts";
import { SqlError } from "../sql_error.ts";
import type { Expression, Of, Sourced } from "../syntax/ast.ts";
import type { Definition } from "../syntax/statement_ast.ts";
import { claimTable, findOwnTable, newPlace, saveObject } from "./catalog_changes.ts";
import type { CommandContext } from "./context.ts";

function refuseNewGenerated({ columns }: Table, test: Expr): void {
  const found = freeReferences(test).find(({ relation, origin }) =>
    relation === "new" && origin && columns[origin[1]]!.generated
  );
  if (!found) return;
  throw new SqlError(
    "42P17",
    "BEFORE trigger's WHEN condition cannot reference NEW generated columns",
    {
      detail: `"${found.name}" is computed only after the BEFORE triggers have run.`,
      position: found.pos ?? test.args[0]?.pos,
    },
  );
}

/** `rows` are those of OLD and NEW that all events of the trigger have. */
function refuseAbsentRows(test: Expr, rows: string[], isForEachRow: boolean): void {
  const found = freeReferences(test).find(({ relation }) => relation && !rows.includes(relation));
  if (!found) return;

  const [trigger, values] = !isForEachRow
    ? ["statement", "column"]
    : found.relation === "old"
    ? ["INSERT", "OLD"]
    : ["DELETE", "NEW"];
  throw new SqlError(
    "42P17",
    `${trigger} trigger's WHEN condition cannot reference ${values} values`,
    {
      position: found.pos,
    },
  );
}

function checkCommonTables(plan: Plan): void {
  const row = plan.kind === "with" &&
    freeReferences(plan.inputs[1]!).find(({ relation }) =>
      relation === "old" || relation === "new"
    );
  if (row) {
    throw new SqlError("0A000", `cannot refer to ${row.relation!.toUpperCase()} within WITH query`);
  }
  plan.inputs.forEach(checkCommonTables);
}

function checkReturning(
  table: Table,
  { when, instead }: Of<Definition, "createRule">,
  columns: NamedExpr[],
): void {
  if (when || !instead) {
    throw new SqlError(
      "0A000",
      `RETURNING lists are not supported in ${when ? "conditional" : "non-INSTEAD"} rules`,
    );
  }
  const wanted = table.columns.filter(({ dropped }) => !dropped);
  if (columns.length !== wanted.length) {
    throw new SqlError(
      "42P17",
      `RETURNING list has too ${columns.length > wanted.length ? "many" : "few"} entries`,
    );
  }
  const odd = wanted.findIndex(({ type }, i) => type !== columns[i]!.expr.type.oid);
  if (odd >= 0) {
    throw new SqlError(
      "42P17",
      `RETURNING list's entry ${odd + 1} has different type from column "${wanted[odd]!.name}"`,
    );
  }
}

/** A condition over OLD and NEW, or one of them. */
export function storeRowCondition(
  backend: CommandContext,
  table: Table,
  rows: string[],
  { sql, node }: Sourced<Expression>,
  trigger?: { timing: string; forEachRow: boolean },
): StoredSql {
  const timing = trigger?.timing;
  const root = recordingScope(backend, sql);
  const scope = root.with({
    entries: (timing ? ["old", "new"] : rows).map((name) => ({
      ...tableEntry(root, table, name).entry,
      pending: name === "new" && timing === "before",
    })),
    standalone: timing && "trigger WHEN condition",
  });
  const test = condition(scope, node, timing ? "WHEN" : "WHERE");
  if (trigger) refuseAbsentRows(test, rows, trigger.forEachRow);
  if (timing === "before") refuseNewGenerated(table, test);
  return root.recording;
}

export function createRule(backend: CommandContext, node: Of<Definition, "createRule">): void {
  const { name, event, instead, when } = node;
  const table = findOwnTable(backend, node.table, "table", "view");
  claimTable(backend, table, "CREATE RULE");
  const actions = node.actions.map(({ sql, node: action }) => {
    const root = recordingScope(backend, sql);
    if (action.kind !== "notify") {
      const { plan, columns } = analyzePlannable(actionScope(root, table, event), action);
      checkCommonTables(plan);
      if ("table" in action && action.returning) checkReturning(table, node, columns);
    } else if (when) {
      throw new SqlError(
        "42P17",
        "rules with WHERE conditions can only have SELECT, INSERT, UPDATE, or DELETE actions",
      );
    }
    return root.recording;
  });
  const old = node.replace &&
    backend.catalog.children(table.oid, "rule").find((one) => one.name === name);
  saveObject(backend, {
    enabled: true,
    ...old || newPlace(backend, name, 0, table.oid),
    kind: "rule",
    event,
    instead,
    actions,
    when: when && storeRowCondition(backend, table, RULE_ROWS[event], when),
  });
}
