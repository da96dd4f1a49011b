// The rule that replaces the call of an SQL function by its body, if that is one expression. An index
// can then serve the condition, and the condition has the cost and the volatility of that body.
import { tryCoerce } from "../../analyzer/coercion.ts";
import { isPolymorphic } from "../../analyzer/overloads.ts";
import { routineParameters } from "../../analyzer/routine_bodies.ts";
import { definitionScope } from "../../analyzer/stored.ts";
import { inputsOf, type Routine } from "../../catalog/objects.ts";
import { contains, type Expr, hasSubquery, partOf, rewrite } from "../../plan/expr.ts";
import { mapExpressions } from "../../plan/map_expressions.ts";
import { expressionsOf, isVolatile, type Plan, SINGLE_ROW } from "../../plan/plan.ts";
import type { Of } from "../../syntax/ast.ts";
import { attempt } from "../folding.ts";
import type { Planner } from "../planner.ts";
import { mayInline } from "./inlining_rules.ts";
import { needsCall, simpleBodyOf } from "./sql_bodies.ts";

type Call = Of<Expr, "call">;

/** Functions that call each other twice would make an expression of exponential size. */
const MAX_INLINED_CALLS = 1000;
const MAX_DEPTH = 16;

function callsRoutine(expr: Expr): boolean {
  return contains(
    expr,
    (part) => part.kind === "call" ? part.routine !== undefined : part.kind === "subquery",
  );
}

/** Whether the select list or the assignments of a node's own query are still below it. */
function isAboveOwnList({ kind, inputs }: Plan): boolean {
  if (kind === "project") return inputs[0]!.kind === "modify";
  if (kind === "modify") return inputs[0]!.kind === "values";
  return ["with", "limit", "lock", "sort", "distinct"].includes(kind);
}

function areSame<T>(items: readonly T[], others: readonly T[]): boolean {
  return items.every((item, i) => item === others[i]);
}

/** Inlines the functions of one statement. What has no such call is returned as it is. */
export class FunctionInliner {
  readonly #planner: Planner;
  /** A subquery that occurs in several places runs once, and so must stay one object. */
  readonly #subqueries = new Map<Expr, Expr>();
  /** The functions whose bodies are being inlined. */
  readonly #callers: number[] = [];
  #inlinedCalls = 0;

  constructor(planner: Planner) {
    this.#planner = planner;
  }

  /** With `isOutermost`, no query around the plan can have conditions on its rows. */
  plan(plan: Plan, isOutermost = false): Plan {
    // A function that is declared volatile keeps conditions out of its select list or common table.
    const takesVolatile = isOutermost || "conditions" in plan;
    const changed = new Map<Expr, Expr>();
    for (const expr of expressionsOf(plan)) {
      if (!callsRoutine(expr) || (!takesVolatile && isVolatile(expr))) continue;
      const inlined = this.expr(expr);
      if (inlined !== expr) changed.set(expr, inlined);
    }

    const inputs = plan.inputs.map((input, i) =>
      this.plan(input, isOutermost && i === 0 && isAboveOwnList(plan))
    );
    if (changed.size === 0 && areSame(inputs, plan.inputs)) return plan;

    const copy = plan.kind === "with" && isVolatile(plan.inputs[1]!)
      ? { ...plan, inputs, mayInline: false }
      : { ...plan, inputs };
    return mapExpressions(copy, (expr) => changed.get(expr) ?? expr);
  }

  expr(given: Expr): Expr {
    const known = this.#subqueries.get(given);
    if (known) return known;

    const args = given.args.map((arg) => this.expr(arg));
    const expr = areSame(args, given.args) ? given : { ...given, args };
    if (expr.kind === "call") return this.#call(expr) ?? expr;
    if (expr.kind !== "subquery") return expr;

    const plan = this.plan(expr.plan);
    const subquery = plan === expr.plan ? expr : { ...expr, plan };
    this.#subqueries.set(given, subquery).set(subquery, subquery);
    return subquery;
  }

  #call(call: Call): Expr | undefined {
    const oid = call.routine;
    if (oid === undefined || this.#callers.includes(oid)) return undefined;
    if (this.#callers.length >= MAX_DEPTH || this.#inlinedCalls >= MAX_INLINED_CALLS) {
      return undefined;
    }

    // A body that cannot be analyzed fails when it is called, if it ever is.
    const body = attempt(() => this.#bodyOf(call, this.#planner.backend.catalog.get<Routine>(oid)));
    if (!body || !mayInline(this.#planner, call, body)) return undefined;

    this.#inlinedCalls++;
    this.#callers.push(oid);
    const inlined = this.expr(this.#withArguments(body, call.args, new Map()));
    this.#callers.pop();
    return partOf(call, inlined);
  }

  /** The expression that a function returns, over its parameters. */
  #bodyOf(call: Call, routine: Routine): Expr | undefined {
    const { backend } = this.#planner;
    const query = needsCall(routine, call) ? undefined : simpleBodyOf(backend, routine);
    if (!query) return undefined;

    const inputs = inputsOf(routine).map(({ name, type }, i) => {
      const declared = backend.catalog.type(type);
      return { name, type: isPolymorphic(declared) ? call.args[i]!.type : declared };
    });
    const scope = definitionScope(backend, routineParameters(backend, routine, inputs));
    const { plan } = backend.analyzer.analyzePlannable(scope, query);
    if (plan.kind !== "project" || plan.inputs[0] !== SINGLE_ROW || plan.exprs.length !== 1) {
      return undefined;
    }

    const body = tryCoerce(scope, plan.exprs[0]!, call.type, "assignment");
    const { denial, hasClockLiteral } = scope.analysis;
    if (!body || denial || hasClockLiteral || body.type.collation) return undefined;
    return hasSubquery(body) ? undefined : body;
  }

  /** Puts the arguments into a body, and gives its shared values slots of the statement. */
  #withArguments(body: Expr, args: readonly Expr[], slots: Map<number, Expr>): Expr {
    return rewrite(body, (part) => {
      if (part.kind === "param") return args[part.index];
      if (part.kind === "slot") return slots.get(part.slot);
      if (part.kind !== "let") return undefined;

      const value = this.#withArguments(part.args[0]!, args, slots);
      const slot = { ...this.#planner.newSlot(value.type), boundTo: value };
      const result = this.#withArguments(part.args[1]!, args, slots.set(part.slot, slot));
      return { ...part, slot: slot.slot, args: [value, result] };
    });
  }
}
