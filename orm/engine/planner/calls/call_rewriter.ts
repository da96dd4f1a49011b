// A function that writes or draws from a sequence must run as often as in PostgreSQL. These rules
// rewrite a naive plan to that end; `conformance/effects` compares the result with a real server.
import { type Expr, rewrite } from "../../plan/expr.ts";
import { mapExpressions } from "../../plan/map_expressions.ts";
import { isObservable } from "../../plan/observable.ts";
import { isVolatile, outputsOf, type Plan } from "../../plan/plan.ts";
import type { Of } from "../../syntax/ast.ts";
import { inlineCommonTables } from "../inlining.ts";
import type { Planner } from "../planner.ts";
import { forExistence } from "./existence.ts";
import { Placement } from "./placement.ts";
import { withSharedValues } from "./shared_values.ts";
import { readsAny } from "../conditions.ts";

/** The columns beside a set-returning call are computed once more, in the step that ends the set. */
function withFinalStep(plan: Of<Plan, "project">): Plan {
  const sets = plan.inputs[0]!;
  if (sets.kind !== "functions" || !sets.inSelectList) return plan;

  const isNested = plan.exprs.some((expr) => expr.kind !== "slot" && readsAny(expr, sets.slots));
  return isNested ? plan : { ...plan, inputs: [{ ...sets, atEnd: plan.exprs.filter(isVolatile) }] };
}

/** MERGE needs no outer join if it does nothing for an unmatched row of its source. */
function withMatchesOnly(plan: Of<Plan, "modify">): Plan {
  const input = plan.inputs[0]!;
  const keepsSource = plan.merge && input.kind === "join" &&
    readsAny(plan.tuple!, outputsOf(input.inputs[1]!));
  if (!keepsSource || plan.actions.some(({ kind }) => kind === "insert")) return plan;
  return { ...plan, inputs: [{ ...input, type: "inner" }] };
}

export class CallRewriter {
  readonly #planner: Planner;
  /** A subquery is rewritten with the query around it, and planned later. */
  readonly #finished = new Set<Plan>();

  constructor(planner: Planner) {
    this.#planner = planner;
  }

  /** Returns a plan without observable calls as it is. */
  rewrite(plan: Plan): Plan {
    if (this.#finished.has(plan) || !isObservable(plan)) return plan;

    const rewritten = new Placement(this.#planner).place(this.#node(plan), []);
    this.#finished.add(rewritten);
    return rewritten;
  }

  #node(given: Plan): Plan {
    if (this.#finished.has(given)) return given;

    const shared = withSharedValues(this.#planner, inlineCommonTables(given));
    const inputs = shared.inputs.map((input) => this.#node(input));
    const plan = mapExpressions(
      { ...shared, inputs },
      (expr) => isObservable(expr) ? this.#expr(this.#planner.fold(expr)) : expr,
    );
    if (plan.kind === "modify") return withMatchesOnly(plan);
    return plan.kind === "project" ? withFinalStep(plan) : plan;
  }

  /** Each use of a subquery gets a copy, which runs on its own. */
  #expr(expr: Expr): Expr {
    return rewrite(expr, (part) => {
      if (part.kind === "let") return this.#comparison(part);
      if (part.kind !== "subquery") return undefined;

      const plan = this.rewrite(part.mode === "exists" ? forExistence(part.plan) : part.plan);
      return { ...part, plan, args: part.args.map((arg) => this.#expr(arg)) };
    });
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
