// The conditions that policies put on rows (PostgreSQL 15, section 5.8).
import { byName } from "../catalog/catalog.ts";
import type { Policy, StoredSql, Table } from "../catalog/objects.ts";
import { insufficientPrivilege } from "../catalog/rights.ts";
import { call, conjuncts, constant, type Expr, junction } from "../plan/expr.ts";
import { filter, type Plan } from "../plan/plan.ts";
import { SqlError } from "../sql_error.ts";
import type { PolicyCommand } from "../syntax/access_ast.ts";
import * as t from "../types/mod.ts";
import type { Scope } from "./scope.ts";
import { rowCondition } from "./stored.ts";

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
    return securityBarrier(
      filter(
        scan,
        commands.flatMap((command) => this.#conditions(command, "using")).flatMap(([, expr]) =>
          conjuncts(expr)
        ),
      ),
    );
  }

  /** Assertions about a new row, or with `existing` about the one that is to be changed. */
  checks(commands: PolicyCommand[], existing?: "new" | "target"): Expr[] {
    return commands.flatMap((command) =>
      this.#conditions(command, existing || command === "select" ? "using" : "check")
    ).map(([name, expr]) => {
      const policy = `policy${name && ` "${name}"`}${existing ? " (USING expression)" : ""}`;
      return assertion(
        expr,
        () =>
          insufficientPrivilege(
            `${
              existing ?? "new"
            } row violates row-level security ${policy} for table "${this.table.name}"`,
          ),
      );
    });
  }

  /** One condition for all permissive policies, then one with its name for each restrictive policy. */
  #conditions(command: PolicyCommand, clause: "using" | "check"): [string, Expr][] {
    const { scope } = this;
    const sqlOf = (policy: Policy) => policy[clause] ?? policy.using;
    const policies = scope.backend.catalog.children(this.table.oid, "policy").filter((one) =>
      (one.command === "all" || one.command === command) && sqlOf(one) &&
      one.roles.some((role) => scope.rights.hasPrivilegesOf(role))
    ).sort(byName);
    const permitted = policies.filter(({ permissive }) => permissive).map((one) =>
      this.#analyze(sqlOf(one)!)
    );
    return [
      ["", permitted.length > 0 ? junction("or", permitted) : constant(t.bool, false)],
      ...policies.filter(({ permissive }) => !permissive).map((
        one,
      ): [string, Expr] => [one.name, this.#analyze(sqlOf(one)!)]),
    ];
  }

  #analyze(sql: StoredSql): Expr {
    const { scope, table, slots, tuple } = this;
    if (scope.expanding.includes(sql)) {
      throw new SqlError(
        "42P17",
        `infinite recursion detected in policy for relation "${table.name}"`,
      );
    }
    const inner = scope.with({ expanding: [...scope.expanding, sql] });
    return rowCondition(inner, sql, table, slots, tuple);
  }
}
