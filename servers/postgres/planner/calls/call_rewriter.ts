// A function that writes or draws from a sequence must run as often as in PostgreSQL. These rules
// rewrite a naive plan to that end; `conformance/effects` compares the result with a real server.
import {
  constant,
  type Expr,
  hasSubquery,
  junction,
  partOf,
  rewrite,
  sameExpr,
} from "../../plan/expr.ts";
import { mapExpressions } from "../../plan/map_expressions.ts";
import { isObservable } from "../../plan/observable.ts";
import {
  expressionsOf,
  isCorrelated,
  isVolatile,
  outputsOf,
  type Plan,
  sort,
} from "../../plan/plan.ts";
import type { Of } from "../../syntax/ast.ts";
import { int8 } from "../../types/mod.ts";
import { inlineCommonTables } from "../inlining.ts";
import type { Planner } from "../planner.ts";
import { withEarlyColumns } from "./early_columns.ts";
import { forExistence } from "./existence.ts";
import { Placement } from "./placement.ts";
import { withPulledColumns } from "./pulled_columns.ts";
import { withSharedValues } from "./shared_values.ts";
import { readsAny } from "../conditions.ts";
import { withoutUnused } from "./unused.ts";
import { isFixed } from "./equalities.ts";
import { withOuterTests } from "./semi_joins.ts";

/** MERGE needs no outer join if it does nothing for an unmatched row of its source. */
export function withMatchesOnly(plan: Of<Plan, "modify">): Plan {
  const input = plan.inputs[0]!;
  const keepsSource = plan.merge && input.kind === "join" &&
    readsAny(plan.tuple!, outputsOf(input.inputs[1]!));
  if (!keepsSource || plan.actions.some(({ kind }) => kind === "insert")) return plan;
  return { ...plan, inputs: [{ ...input, type: "inner" }] };
}

/** In a condition, `a OR a` tests `a` once. */
function withoutRepeats(condition: Expr): Expr {
  const { kind, args } = condition;
  if (kind === "and") return junction(kind, args.map(withoutRepeats));
  return kind === "or" && args.length > 0 && args.every((arm) => sameExpr(arm, args[0]))
    ? args[0]!
    : condition;
}

/** An INSERT of given values, whose defaults are all that it calls, needs none of the rules. */
function isPlainInsert(plan: Plan): boolean {
  const input = plan.inputs[0]!;
  if (plan.kind === "project") return isPlainInsert(input) && !plan.exprs.some(isObservable);
  if (plan.kind !== "modify" || input.kind !== "values" || plan.conflict?.update) return false;

  const isPlain = (expr: Expr): boolean =>
    expr.args.length === 0 ||
    (expr.kind === "call" && expr.args.length === 1 && isPlain(expr.args[0]!)) ||
    !isObservable(expr);
  return expressionsOf(plan).every(isPlain) && input.rows.every((row) => row.every(isPlain));
}

export class CallRewriter {
  readonly #planner: Planner;
  /** A subquery is rewritten with the query around it, and planned later. */
  readonly #finished = new Set<Plan>();

  constructor(planner: Planner) {
    this.#planner = planner;
  }

  /** Returns a plan without observable calls as it is. `read` has the outputs in use, if not all are. */
  rewrite(plan: Plan, read?: number[]): Plan {
    if (this.#finished.has(plan) || isPlainInsert(plan) || !isObservable(plan)) return plan;

    // Placing conditions may turn a full join into a left join that nothing needs.
    const prune = (whole: Plan) =>
      withoutUnused(this.#planner, whole, new Set(read ?? outputsOf(plan)));
    const rewritten = prune(new Placement(this.#planner).place(prune(this.#node(plan)), []));
    this.#finished.add(rewritten);
    return rewritten;
  }

  #node(given: Plan): Plan {
    if (this.#finished.has(given)) return given;

    const naive = given.kind === "modify" ? withMatchesOnly(given) : inlineCommonTables(given);
    const shared = withSharedValues(
      this.#planner,
      this.#withJoinedLists(withPulledColumns(withEarlyColumns(this.#planner, naive))),
    );
    const inputs = shared.inputs.map((input) => this.#node(input));
    const plan = mapExpressions(
      { ...shared, inputs },
      (expr) =>
        isObservable(expr) || ("conditions" in shared && hasSubquery(expr))
          ? this.#expr(this.#planner.fold(expr))
          : expr,
    );
    if (plan.kind === "sort") {
      return sort(
        inputs[0]!,
        plan.keys.filter(({ expr }) => !isFixed(expr, inputs[0]!)),
      );
    }
    if (plan.kind === "distinct") return this.#distinct(plan);
    if ("conditions" in plan) {
      return {
        ...plan,
        conditions: plan.conditions.map((test) => partOf(test, withoutRepeats(test))),
      };
    }
    if (plan.kind === "modify") {
      const actions = plan.actions.map((action) => ({
        ...action,
        when: action.when && withoutRepeats(action.when),
      }));
      return { ...plan, actions };
    }
    return plan;
  }

  /** Since version 16, DISTINCT reads only one row if none of its keys can vary. */
  #distinct(plan: Of<Plan, "distinct">): Plan {
    const { inputs, keys } = plan;
    const hasOneGroup = keys.every((key) => isFixed(key, inputs[0]!));
    if (this.#planner.backend.version < 16 || !hasOneGroup) return plan;

    const [count, offset] = [constant(int8, 1), constant(int8, 0)];
    return { kind: "limit", inputs, slots: [], count, offset, ties: undefined };
  }

  #withJoinedLists(plan: Plan): Plan {
    if (
      (plan.kind !== "filter" && plan.kind !== "join") || !plan.conditions.some(hasSubquery) ||
      !isVolatile(plan)
    ) return plan;
    return {
      ...plan,
      conditions: plan.conditions.flatMap((test) => withOuterTests(this.#planner, test, plan)),
    };
  }

  /** Each use of a subquery gets a copy, which runs on its own. */
  #expr(expr: Expr): Expr {
    return rewrite(expr, (part) => {
      if (part.kind === "call" && part.id === "not") return this.#negation(part);
      if (part.kind === "let") return this.#comparison(part);
      if (part.kind !== "subquery") return undefined;
      if (part.isShared) return part;

      const source = part.mode === "exists" && forExistence(part.plan);
      const args = part.args.map((arg) => this.#expr(arg));
      if (isObservable(part.plan)) {
        return { ...part, args, plan: source ? this.rewrite(source, []) : this.rewrite(part.plan) };
      }

      // Without its unused columns, a subquery may be the same for all rows, and run before them.
      const read = new Set(source ? [] : outputsOf(part.plan));
      const pruned = withoutUnused(this.#planner, source || part.plan, read);
      return {
        ...part,
        args,
        plan: !isCorrelated(pruned) ? pruned : (isObservable(expr) && source) || part.plan,
      };
    });
  }

  /** NOT moves below AND and OR, whose operands may then be tested one by one. */
  #negation(not: Of<Expr, "call">): Expr | undefined {
    const operand = not.args[0]!;
    if (operand.kind === "call" && operand.id === "not") return this.#expr(operand.args[0]!);
    if ((operand.kind !== "and" && operand.kind !== "or") || operand.comparesRows) return undefined;

    const negated = operand.args.map((arg) => this.#expr({ ...not, args: [arg] }));
    return junction(operand.kind === "and" ? "or" : "and", negated);
  }

  /** The left side of ANY or ALL is computed for each comparison, and so never without a row. */
  #comparison(expr: Of<Expr, "let">): Expr | undefined {
    const [left, test] = expr.args as [Expr, Expr];
    if (test.kind !== "subquery" || !isObservable(left)) return undefined;

    const inline = (part: Expr) =>
      part.kind === "slot" && part.slot === expr.slot ? left : undefined;
    return this.#expr(rewrite(test, inline));
  }
}
