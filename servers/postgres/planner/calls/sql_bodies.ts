// The SQL functions whose body can take the place of a call.
import { bodyStatements } from "../../analyzer/routine_bodies.ts";
import { isRow } from "../../analyzer/coercion.ts";
import type { Routine } from "../../catalog/objects.ts";
import type { Expr } from "../../plan/expr.ts";
import type { Query } from "../../syntax/ast.ts";
import * as t from "../../types/mod.ts";
import type { PlannerContext } from "../context.ts";
import { attempt } from "../folding.ts";

/** The body of a function, if it is one SELECT without FROM that runs as its caller would. */
export function simpleBodyOf(backend: PlannerContext, routine: Routine): Query | undefined {
  if (routine.language !== "sql" || routine.securityDefiner || routine.settings.length > 0) {
    return undefined;
  }

  const [statement, second] = attempt(() => bodyStatements(backend, routine)) ?? [];
  if (second || statement?.kind !== "plannable") return undefined;
  const { query } = statement;
  return query.kind === "select" && query.from.length === 0 ? query : undefined;
}

/** Whether a call needs what only a real call does here: to gather arguments, or to pass on a collation. */
export function needsCall(routine: Routine, { type, args }: Expr): boolean {
  return isRow(type) || type === t.voidType ||
    routine.parameters.some(({ mode }) => mode === "variadic") ||
    args.some((arg) => arg.type.collation !== undefined);
}

/** Whether PostgreSQL may inline a call that stays one here. */
export function isInlinedOnlyByPostgres(
  backend: PlannerContext,
  routine: Routine,
  call: Expr,
): boolean {
  return needsCall(routine, call) && simpleBodyOf(backend, routine) !== undefined;
}
