// The conditions that policies put on rows (PostgreSQL 15, section 5.8).
import { byName } from "../catalog/catalog.ts";
import type { Policy, StoredSql, Table } from "../catalog/objects.ts";
import { insufficientPrivilege } from "../catalog/rights.ts";
import { call, conjuncts, constant, type Expr, hasSubquery, junction } from "../plan/expr.ts";
import { filter, type Plan } from "../plan/plan.ts";
import { SqlError } from "../sql_error.ts";
import type { PolicyCommand } from "../syntax/access_ast.ts";
import * as t from "../types/mod.ts";
import type { Scope } from "./scope.ts";
import { definitionScope, rowCondition } from "./stored.ts";

/** Keeps the conditions of a query from seeing rows that `plan` filters out. */
export function securityBarrier(plan: Plan): Plan {
  const none = constant(t.int8, null);
  return { kind: "limit", inputs: [plan], slots: [], count: none, offset: none, ties: undefined };
}

/** An expression that is true if `test` is, and otherwise fails. `refusal` gets the values of `shown`. */
export function assertion(
  test: Expr,
  refusal: (values: t.Value[]) => SqlError,
  shown: readonly Expr[] = [],
): Expr {
  const run = (holds: t.Value, ...values: t.Value[]) => {
    if (holds !== true) throw refusal(values);
    return true;
  };
  return call(t.bool, [test, ...shown], {
    id: "assert",
    strict: false,
    volatility: "volatile",
    run,
    print: ([text]) => text!,
  });
}

/** Conditions of which a row must meet one. Only that of a restrictive policy has a name. */
interface Demand {
  name: string;
  alternatives: StoredSql[];
}

/** A policy FOR ALL applies to both UPDATE and SELECT, but is tested once. */
function distinct(demands: Demand[]): Demand[] {
  const isSame = ({ alternatives: a }: Demand, { alternatives: b }: Demand) =>
    a.length === b.length && a.every((sql, i) => sql === b[i]);
  return demands.filter((demand) => demands.find((other) => isSame(other, demand)) === demand);
}

/** The value of a condition, if its constants decide it. */
function decidedValue(condition: Expr): boolean | undefined {
  if (condition.kind === "const") return (condition.value as boolean | null) ?? undefined;
  if (condition.kind !== "and" && condition.kind !== "or") return undefined;

  const decisive = condition.kind === "or";
  const values = condition.args.map(decidedValue);
  if (values.includes(decisive)) return decisive;
  return values.includes(undefined) ? undefined : !decisive;
}

/** The policies of a table for the role that a scope reads as, over the slots of one row. */
export class RowSecurity {
  private constructor(
    readonly scope: Scope,
    readonly table: Table,
    readonly slots: readonly Expr[],
    readonly tuple: Expr | undefined,
  ) {}

  /** `tuple` is given for a row that is stored already. */
  static of(
    scope: Scope,
    table: Table,
    slots: readonly Expr[],
    tuple?: Expr,
  ): RowSecurity | undefined {
    if (!table.rowSecurity || scope.analysis.isDefinition || !scope.rights.isRestricted(table)) {
      return undefined;
    }
    if (scope.backend.setting("row_security") === "off") {
      scope.analysis.refusal ??= insufficientPrivilege(
        `query would be affected by row-level security policy for table "${table.name}"`,
      );
    }
    return new RowSecurity(scope, table, slots, tuple);
  }

  /** The rows of a scan that all of the commands may see. */
  restrict(scan: Plan, commands: PolicyCommand[]): Plan {
    const restrictiveFirst = (command: PolicyCommand) =>
      this.#demands(command, "using").sort((a, b) => Number(!a.name) - Number(!b.name));
    const conditions = distinct(commands.flatMap(restrictiveFirst)).flatMap((demand, policyLevel) =>
      conjuncts({ ...this.#condition(demand), policyLevel })
    );

    this.scope.analysis.hasPolicies = true;
    return securityBarrier(filter(scan, conditions));
  }

  /** Assertions about a new row, or with `existing` about the one that is to be changed. */
  checks(commands: PolicyCommand[], existing?: "new" | "target"): Expr[] {
    this.scope.analysis.hasPolicies = true;

    const demands = commands.flatMap((command) =>
      this.#demands(command, existing || command === "select" ? "using" : "check")
    );
    return distinct(demands).map((demand) => {
      const { name } = demand;
      const policy = `policy${name && ` "${name}"`}${existing ? " (USING expression)" : ""}`;
      return assertion(
        this.#condition(demand),
        () =>
          insufficientPrivilege(
            `${
              existing ?? "new"
            } row violates row-level security ${policy} for table "${this.table.name}"`,
          ),
      );
    });
  }

  /** One demand for all permissive policies, then one for each restrictive policy. */
  #demands(command: PolicyCommand, clause: "using" | "check"): Demand[] {
    const { scope } = this;
    const sqlOf = (policy: Policy) => policy[clause] ?? policy.using;
    const policies = scope.backend.catalog.children(this.table.oid, "policy").filter((one) =>
      (one.command === "all" || one.command === command) && sqlOf(one) &&
      one.roles.some((role) => scope.rights.hasPrivilegesOf(role))
    ).sort(byName);
    // PostgreSQL tries the permissive policies from the last name to the first.
    const permissive = policies.filter((policy) => policy.permissive).reverse();
    if (permissive.length === 0) return [{ name: "", alternatives: [] }];

    this.#refuseRecursion(policies);
    const restrictive = policies.filter((policy) => !policy.permissive);
    return [
      { name: "", alternatives: permissive.map((policy) => sqlOf(policy)!) },
      ...restrictive.map((policy) => ({ name: policy.name, alternatives: [sqlOf(policy)!] })),
    ];
  }

  #condition({ alternatives }: Demand): Expr {
    if (alternatives.length === 0) return constant(t.bool, false);
    return this.#simplified(() => junction("or", alternatives.map((sql) => this.#analyze(sql))));
  }

  /** If a constant decides a condition, its other parts need no rights. */
  #simplified(analyze: () => Expr): Expr {
    const { analysis } = this.scope;
    const { denial } = analysis;
    const condition = analyze();
    const value = decidedValue(condition);
    if (value === undefined) return condition;

    analysis.denial = denial;
    return constant(t.bool, value);
  }

  /** A policy may read its own table only under policies without a subquery in either clause. */
  #refuseRecursion(policies: Policy[]): void {
    const { scope, table, slots, tuple } = this;
    if (!scope.expanding.includes(table)) return;

    const conditions = policies.flatMap(({ using, check }) => [using ?? [], check ?? []].flat())
      .map((sql) => rowCondition(definitionScope(scope.backend), sql, table, slots, tuple));
    if (!conditions.some(hasSubquery)) return;
    throw new SqlError(
      "42P17",
      `infinite recursion detected in policy for relation "${table.name}"`,
    );
  }

  #analyze(sql: StoredSql): Expr {
    const { scope, table, slots, tuple } = this;
    const inner = scope.with({ expanding: [...scope.expanding, table] });
    return this.#simplified(() => rowCondition(inner, sql, table, slots, tuple));
  }
}
