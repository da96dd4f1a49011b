// The rule that an index, a partition key or a generated column depends on its row alone.
import type { Routine } from "../catalog/objects.ts";
import { contains, type Expr, hasSubquery } from "../plan/expr.ts";
import { SINGLE_ROW } from "../plan/plan.ts";
import { SqlError } from "../sql_error.ts";
import type { AnalyzerContext } from "./context.ts";
import { isPolymorphic } from "./overloads.ts";
import { bodyStatements, routineParameters } from "./routine_bodies.ts";
import { definitionScope } from "./stored.ts";

/** The body of an SQL function that is one expression, which PostgreSQL puts in place of a call. */
function inlined(backend: AnalyzerContext, routine: Routine): Expr | undefined {
  const parameters = routineParameters(backend, routine);
  if (
    routine.language !== "sql" || routine.securityDefiner || routine.settings.length > 0 ||
    parameters.types.some((type) => isPolymorphic(type!))
  ) return undefined;
  const [statement, second] = bodyStatements(backend, routine);
  if (second || statement?.kind !== "plannable") return undefined;
  const { plan } = backend.analyzer.analyzePlannable(
    definitionScope(backend, parameters),
    statement.query,
  );
  if (plan.kind !== "project" || plan.inputs[0] !== SINGLE_ROW || plan.exprs[1]) return undefined;
  return plan.exprs.find((expr) => !hasSubquery(expr));
}

function isMutable(backend: AnalyzerContext, expr: Expr, callers: number[]): boolean {
  return contains(expr, (part) => {
    if (part.kind !== "call" || !part.volatility) return false;
    if (!part.routine || callers.includes(part.routine)) return true;
    const body = inlined(backend, backend.catalog.get<Routine>(part.routine));
    return !body || isMutable(backend, body, [...callers, part.routine]);
  });
}

export function requireImmutable(backend: AnalyzerContext, expr: Expr, message: string): void {
  if (isMutable(backend, expr, [])) throw new SqlError("42P17", message);
}
