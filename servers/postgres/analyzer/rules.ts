// Rules on INSERT, UPDATE and DELETE (PostgreSQL 15, section 41.4).
import { byName } from "../catalog/catalog.ts";
import { fires, type Rule, type StoredSql, type Table } from "../catalog/objects.ts";
import { call, type Expr } from "../plan/expr.ts";
import { filter, type Plan, SINGLE_ROW } from "../plan/plan.ts";
import { SqlError } from "../sql_error.ts";
import type { Modification, Optional } from "../syntax/ast.ts";
import { builtinCall, stringConstant } from "../syntax/calls.ts";
import { tokenize } from "../syntax/lexer.ts";
import type { RuleEvent } from "../syntax/rules.ts";
import * as t from "../types/mod.ts";
import { coerce } from "./coercion.ts";
import { tableEntry } from "./columns.ts";
import { functionsPlan } from "./from.ts";
import { isTest } from "./operators.ts";
import { project, type Relation } from "./relations.ts";
import { needsVersions } from "./returning.ts";
import { securityBarrier } from "./row_security.ts";
import { fieldsOf } from "./rows.ts";
import { type RangeEntry, Scope } from "./scope.ts";
import { rowEntry, storedAction, storedExpr } from "./stored.ts";

export const RULE_ROWS: Record<RuleEvent, string[]> = {
  insert: ["new"],
  update: ["old", "new"],
  delete: ["old"],
};

/** A statement before rules apply to it. */
export interface Change {
  node: Modification;
  table: Table;
  /** Produces the rows that are to be changed. */
  input: Plan;
  /** The stored row that OLD stands for. */
  tuple: Expr | undefined;
  /** OLD and NEW. */
  rows(): Record<string, readonly Expr[]>;
  /** The statement itself, for some of its input. */
  perform(input: Plan): Relation;
  /** Its RETURNING list over a row that something else has produced. */
  returning(row: Relation): Relation;
}

/** One of the statements that a change becomes. Those that stand in for it have `kind`. */
type Step = Relation & Optional<{ kind: string; returns: boolean }>;

export function rulesOn({ analysis, backend }: Scope, { oid }: Table, event: string): Rule[] {
  if (analysis.isDefinition) return [];
  return backend.catalog.children(oid, "rule").filter((one) =>
    (one.event === event || event === "merge" || (event === "upsert" && one.event !== "delete")) &&
    fires(one, backend.isReplica)
  ).sort(byName);
}

export function replacesStatement({ instead, when }: Rule): boolean {
  return instead && !when;
}

function ruleEntries(
  scope: Scope,
  table: Table,
  event: RuleEvent,
  change?: Change,
): RangeEntry[] {
  return RULE_ROWS[event].map((name) => {
    const slots = change?.rows()[name] ?? tableEntry(scope, table, name).slots;
    return rowEntry(scope, table, slots, name, change?.tuple);
  });
}

export function actionScope(
  scope: Scope,
  table: Table,
  event: RuleEvent,
  change?: Change,
): Scope {
  return scope.with({
    entries: ruleEntries(scope, table, event, change).map((entry) => ({
      ...entry,
      qualifiedOnly: true,
    })),
  });
}

function ruleScope({ analysis, expanding, rights }: Scope, table: Table, rule: Rule): Scope {
  if (expanding.includes(rule)) {
    throw new SqlError(
      "42P17",
      `infinite recursion detected in rules for relation "${table.name}"`,
    );
  }
  return new Scope(analysis).with({
    owner: rights.ofOwner(table),
    expanding: [...expanding, rule],
  });
}

function qualification(outer: Scope, change: Change, rule: Rule): Expr[] {
  const { table } = change;
  if (!rule.when) return [];
  return [
    coerce(
      outer,
      storedExpr(
        ruleScope(outer, table, rule),
        rule.when,
        (scope) => ruleEntries(scope, table, rule.event, change),
      ),
      t.bool,
    ),
  ];
}

function hasWith({ commonTables, driver }: Scope): boolean {
  return commonTables !== undefined || driver?.hasWith === true;
}

function actionStep(outer: Scope, change: Change, rule: Rule, stored: StoredSql): Step {
  const { table, node, input } = change;
  const scope = actionScope(
    ruleScope(outer, table, rule).with({ stored }),
    table,
    rule.event,
    change,
  );
  const action = storedAction(stored);
  if (action.kind === "notify") {
    const expr = builtinCall(
      "pg_notify",
      [action.name, action.payload].map((text) => stringConstant(text, 0)),
      0,
    );
    return scope.analyzeQuery({ kind: "select", from: [], targets: [{ expr }] });
  }
  const returning = "table" in action && node.returning ? action.returning : undefined;
  const statement = { ...action, returning, returnsVersions: needsVersions(outer, node) };
  const driven = action.kind === "insert" && action.source?.kind === "select"
    ? action.source
    : statement;
  if (driven !== statement && node.with?.tables.some(({ query }) => "table" in query)) {
    const form = scope.backend.version < 16 ? "INSERT...SELECT" : "INSERT ... SELECT";
    throw new SqlError(
      "0A000",
      `${form} rule actions are not supported for queries having data-modifying statements in WITH`,
    );
  }
  const analyze = (plan: Plan) =>
    scope.backend.analyzer.analyzePlannable(
      scope.with({ driver: { node: driven, plan, hasWith: hasWith(outer) } }),
      statement,
    );
  let isPerRow = rule.when !== undefined || outer.driver !== undefined || !("from" in node) ||
    (node.where ?? node.currentOf) !== undefined || node.from.length > 0;
  // An action that refers to no row of a statement without conditions runs only once.
  isPerRow ||= tokenize(stored.sql).some(({ kind, text }) =>
    kind !== "string" && RULE_ROWS.update.includes(text)
  );
  const relation = analyze(
    isPerRow ? filter(input, qualification(outer, change, rule)) : SINGLE_ROW,
  );
  if (!("table" in action) && relation.columns.some(({ expr }) => expr.type.name !== "void")) {
    throw new SqlError("0A000", "a rule's SELECT that returns values is not supported", {
      hint: "Call a function that returns void, or use a trigger.",
    });
  }
  return {
    ...returning ? change.returning(relation) : relation,
    kind: rule.instead ? action.kind : undefined,
    returns: returning !== undefined,
  };
}

/** A common table must stay one statement. */
function checkCommonTable(rules: Rule[]): void {
  const actions = rules.flatMap((rule) => rule.actions);
  const kind = rules.some(({ instead, when }) => instead && when)
    ? "conditional DO INSTEAD"
    : rules.some(({ instead }) => !instead)
    ? "DO ALSO"
    : actions.length > 1
    ? "multi-statement DO INSTEAD"
    : !actions[0]
    ? "DO INSTEAD NOTHING"
    : storedAction(actions[0]).kind === "notify" && "DO INSTEAD NOTIFY";
  if (kind) {
    throw new SqlError(
      "0A000",
      `${kind} rules are not supported for data-modifying statements in WITH`,
    );
  }
}

/** Runs statements in turn, each seeing the changes of those before, and produces the rows of one. */
function sequence(scope: Scope, steps: Step[], primary: Step | undefined): Relation {
  if (steps.length > 1 && hasWith(scope)) {
    throw new SqlError(
      "0A000",
      "WITH cannot be used in a query that is rewritten by rules into multiple queries",
    );
  }
  const fields = fieldsOf(primary?.columns ?? []);
  const { plan: { slots }, columns } = project(scope, SINGLE_ROW, primary?.columns ?? []);
  const run = scope.backend.runInTurn(scope, steps, primary);
  const args = Array.from(
    scope.analysis.parameters.types,
    (type = t.unknown, index): Expr => ({ kind: "param", type, index, args: [] }),
  );
  return {
    columns,
    plan: functionsPlan(SINGLE_ROW, [{
      name: "rules",
      run,
      strict: false,
      volatile: true,
      args,
      slots,
      expand: fields,
    }], scope.newSlot(t.int8)),
  };
}

export function applyRules(scope: Scope, change: Change, rules: Rule[]): Relation {
  const { node, table } = change;
  const command = node.kind.toUpperCase();
  if (node.kind === "merge") {
    throw new SqlError("0A000", `cannot execute MERGE on relation "${table.name}"`, {
      detail: "This relation has rules, which MERGE cannot apply.",
    });
  }
  const isDiscarded = rules.every((rule) =>
    rule.event === "insert" && replacesStatement(rule) && rule.actions.length === 0
  );
  if (node.kind === "insert" && node.onConflict && !isDiscarded) {
    throw new SqlError(
      "0A000",
      "INSERT with ON CONFLICT clause cannot be used with table that has INSERT or UPDATE rules",
    );
  }
  if (scope.parent?.parent) checkCommonTable(rules);
  const steps = rules.flatMap((rule) =>
    rule.actions.map((sql) => actionStep(scope, change, rule, sql))
  );
  let primary = steps.findLast(({ kind, returns }) =>
    node.returning ? returns : kind === node.kind
  );
  if (node.returning && !primary && rules.some(({ instead }) => instead)) {
    throw new SqlError("0A000", `cannot perform ${command} RETURNING on relation "${table.name}"`, {
      hint: `Add RETURNING to a DO INSTEAD rule for ${command} that has no condition.`,
    });
  }
  if (!rules.some(replacesStatement)) {
    const diverted = rules.filter(({ instead }) => instead).flatMap((rule) =>
      qualification(scope, change, rule)
    );
    primary = change.perform(
      filter(change.input, diverted.map((test) => isTest(scope, test, "true", true))),
    );
    steps.splice(node.kind === "insert" ? 0 : steps.length, 0, primary);
  }
  if (steps.length !== 1) return sequence(scope, steps, primary);
  // The rows of another kind of statement do not count.
  const never = call(t.bool, [], {
    id: "never",
    strict: false,
    volatility: "volatile",
    run: () => false,
    print: () => "false",
  });
  return primary ?? { plan: filter(securityBarrier(steps[0]!.plan), [never]), columns: [] };
}
