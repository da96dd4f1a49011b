import { refuseForeign } from "../catalog/foreign.ts";
import { FIRST_USER_OID, liveColumns, type Table } from "../catalog/objects.ts";
import { constant, type Expr, junction, type Slot } from "../plan/expr.ts";
import { type Action, filter, type Plan } from "../plan/plan.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { PolicyCommand } from "../syntax/access_ast.ts";
import type { Modification, Name } from "../syntax/ast.ts";
import * as t from "../types/mod.ts";
import { guardColumn, hasOption, requirePrivilege, SYSTEM_COLUMN, watch } from "./privileges.ts";
import { assertion, RowSecurity, securityBarrier } from "./row_security.ts";
import { replacesStatement, rulesOn } from "./rules.ts";
import type { RangeEntry, Scope } from "./scope.ts";
import { columnDefault, rowEntry } from "./stored.ts";
import { retarget, type TargetView, viewTarget } from "./view_targets.ts";
import { needsVersion } from "../versions.ts";

/** The table that a statement changes. */
export function targetTable(scope: Scope, name: Name): Table {
  const table = scope.relation(name);
  if (table.oid < FIRST_USER_OID) throw unsupported("changing a system catalog");
  refuseForeign(table, "changing");
  if (table.kind === "view") throw new SqlError("42809", `cannot copy to view "${table.name}"`);
  if (table.kind !== "table") {
    throw new SqlError("42809", `cannot change ${table.kind} "${table.name}"`);
  }
  scope.analysis.locks.push([table, "row exclusive"]);
  return table;
}

/** Whether a rule or a trigger of a view handles the change. */
function handlesChanges(scope: Scope, view: Table, kind: string): boolean {
  const rules = rulesOn(scope, view, kind);
  const hasTrigger = scope.backend.catalog.children(view.oid, "trigger").some((
    { timing, events },
  ) => timing === "instead of" && events.some((event) => event === kind));
  if (scope.analysis.isDefinition || hasTrigger || rules.some(replacesStatement)) return true;
  if (rules.length > 0) {
    throw unsupported("changing a view whose rules do not replace the statement");
  }
  return false;
}

/** Whether triggers handle the actions of MERGE on a view, which they must do for all or for none. */
function handlesMerge(scope: Scope, view: Table, kinds: string[]): boolean {
  const refusal = (detail: string) =>
    new SqlError("0A000", `cannot execute MERGE on relation "${view.name}"`, { detail });
  if (scope.version < 17) {
    throw needsVersion(refusal("A view does not allow this."), 17);
  }
  if (scope.backend.catalog.children(view.oid, "rule").length > 0) {
    throw refusal("This relation has rules, which MERGE cannot apply.");
  }
  const handled = kinds.filter((kind) => handlesChanges(scope, view, kind));
  if (handled.length === 0 || handled.length === kinds.length) return handled.length > 0;
  throw new SqlError("0A000", `cannot merge into view "${view.name}"`, {
    detail: "The view has an INSTEAD OF trigger for only some of the actions of this MERGE.",
    hint: "Give every action such a trigger, or none.",
  });
}

/** For MERGE, `actions` are the kinds of its changes. */
export function targetView(scope: Scope, name: Name, kind: string, actions?: string[]): TargetView {
  const view = scope.relation(name);
  if (actions && view.kind === "materialized view") {
    throw new SqlError("0A000", `cannot execute MERGE on relation "${view.name}"`, {
      detail: "A materialized view does not allow this.",
    });
  }
  const isView = view.kind === "view" && view.oid >= FIRST_USER_OID;
  if (isView) scope.analysis.locks.push([view, "row exclusive"]);
  if (
    isView && !(actions ? handlesMerge(scope, view, actions) : handlesChanges(scope, view, kind))
  ) {
    return viewTarget(
      scope,
      view,
      actions?.[0] ?? kind,
      (inner, base) => targetView(inner, base, kind, actions),
    );
  }
  return directTarget(scope, isView ? view : targetTable(scope, name), name);
}

/** A relation as a target, without a look at what is behind it. */
export function directTarget(scope: Scope, table: Table, name: Name): TargetView {
  return {
    table,
    scope,
    only: name.only,
    defaultOf: (column) => columnDefault(scope, table, column),
    over: (slots) => ({
      columns: slots.map((slot, i) => guardColumn(scope, table, slot, i)),
      layers: [],
    }),
    authorize: (privilege, columns) => requirePrivilege(scope, table, privilege, columns),
  };
}

function allOf(exprs: (Expr | undefined)[]): Expr | undefined {
  const present = exprs.filter((expr) => expr !== undefined);
  // Unlike AND, CASE stops at NULL and keeps its order.
  return present[0] &&
    present.reduceRight((rest, first) => ({
      kind: "case",
      type: t.bool,
      args: [first, rest, constant(t.bool, false)],
    }));
}

/** The table that a statement changes, with the views, privileges and policies in between. */
export class WriteTarget {
  readonly table: Table;
  /** The name that the statement has for it. */
  readonly name: Name;
  /** The statement with the table's names for the columns that it assigns. */
  readonly statement: Modification;
  readonly authorize: TargetView["authorize"];
  readonly defaultOf: TargetView["defaultOf"];
  /** The table or view that the statement names. */
  readonly named: Table;
  /** For MERGE, the checks of all policies, once `restrict()` has run. They test no row. */
  readonly unusedChecks: Expr[] = [];
  readonly #path: TargetView;
  /** Whether the statement reads the table's columns, which brings in the policies for SELECT. */
  #isRead = false;

  constructor(readonly scope: Scope, node: Modification) {
    const actions = node.kind === "merge"
      ? node.clauses.map(({ kind }) => kind).filter((kind) => kind !== "nothing")
      : undefined;
    this.#path = targetView(scope, node.table, node.kind, actions);
    this.named = scope.relation(node.table) as Table;
    this.table = this.#path.table;
    this.authorize = this.#path.authorize;
    this.defaultOf = this.#path.defaultOf;
    // To find a conflict is to read the constraint's columns. DO NOTHING in MERGE is a read too.
    this.#isRead = node.kind === "merge"
      ? node.clauses.some(({ kind }) => kind === "nothing")
      : node.kind === "insert" && Boolean(node.onConflict?.constraint);
    this.name = { name: node.alias ?? node.table.name, only: this.#path.only };
    this.statement = this.named === this.table
      ? node
      : retarget(scope, node, this.named, this.#path);
  }

  /** The names that the statement has for a row of the table. */
  entry(slots: readonly Expr[], presence?: Expr, name = this.name.name): RangeEntry {
    const watched = this.table.rowSecurity
      ? slots.map((slot) => watch(slot, () => this.#isRead = true))
      : slots;
    const tuple = presence && this.guardTuple(presence);
    return rowEntry(this.scope, this.named, this.#path.over(watched).columns, name, tuple);
  }

  /** A stored row, whose system columns need the same rights as its other columns. */
  guardTuple(tuple: Expr): Expr {
    const watched = this.table.rowSecurity ? watch(tuple, () => this.#isRead = true) : tuple;
    return guardColumn(this.scope, this.table, watched, SYSTEM_COLUMN);
  }

  /** The rows of a scan that the statement can change. It must have been analyzed in full. */
  restrict(scan: Plan, slots: Slot[], tuple: Expr | undefined): Plan {
    const { kind } = this.statement;
    if (kind === "merge") this.#analyzeAllPolicies(slots, tuple);

    const reads = this.#isRead ? ["select" as const] : [];
    const commands = kind === "merge" ? reads : this.#commands(kind);
    return this.#path.over(slots).layers.reduce(
      (plan, { view, conditions }) =>
        hasOption(view, "security_barrier")
          ? securityBarrier(filter(plan, conditions))
          : filter(plan, conditions),
      this.#policies(slots, tuple)?.restrict(scan, commands) ?? scan,
    );
  }

  /** Adds the checks of policies and views to an action, once the statement has been analyzed in full. */
  secure(action: Action, slots: Slot[], tuple: Expr | undefined): void {
    const { kind } = action;
    if (kind === "nothing") return this.authorize("select", []);
    if (kind === "delete") this.authorize(kind, []);
    const policies = this.#policies(slots);
    if (policies && kind !== "insert" && kind !== this.statement.kind) {
      action.when = allOf([
        action.when,
        ...this.#policies(slots, tuple)!.checks(
          this.statement.kind === "merge" ? [kind] : this.#commands(kind),
          this.statement.kind === "merge" ? "target" : "new",
        ),
      ]);
    }
    if (kind === "delete") return;
    const commands =
      kind === "insert" && this.statement.kind === "merge" && !this.statement.returning
        ? [kind]
        : this.#commands(kind);
    action.policy = allOf(policies?.checks(commands) ?? []);
    action.check = allOf(this.#viewChecks(slots));
  }

  /** MERGE fails for a recursive policy of any command, even if it has no such action. */
  #analyzeAllPolicies(slots: Slot[], tuple: Expr | undefined): void {
    // One without any action only reads a view.
    const { statement } = this;
    const isIdle = statement.kind === "merge" &&
      statement.clauses.every(({ kind }) => kind === "nothing");
    const policies = this.#policies(slots, tuple);
    if (policies === undefined || (isIdle && this.named !== this.table)) return;

    this.unusedChecks.push(
      ...policies.checks(["update", "delete"], "target"),
      ...policies.checks(["update", "insert"]),
    );
  }

  #commands(command: PolicyCommand): PolicyCommand[] {
    return this.#isRead ? [command, "select"] : [command];
  }

  #policies(slots: Slot[], tuple?: Expr): RowSecurity | undefined {
    // A policy may read a view through which the statement writes.
    const scope = this.#path.scope.with({ expanding: this.scope.expanding });
    return RowSecurity.of(scope, this.table, slots, tuple);
  }

  #viewChecks(slots: Slot[]): Expr[] {
    const { backend } = this.scope;
    const shown = liveColumns(this.table).map((i) => slots[i]!);
    const describe = (values: t.Value[]) =>
      values.map((value, i) => value === null ? "null" : shown[i]!.type.format(value, backend))
        .join(", ");
    return this.#path.over(slots).layers.filter(({ checked, conditions }) =>
      checked && conditions[0]
    ).map(({ view, conditions }) =>
      assertion(
        junction("and", conditions),
        (values) =>
          new SqlError(
            "44000",
            `new row violates check option for view "${view.name}"`,
            backend.names.rights.seesAllOf(this.table)
              ? { detail: `Failing row contains (${describe(values)}).` }
              : {},
          ),
        shown,
      )
    );
  }
}
