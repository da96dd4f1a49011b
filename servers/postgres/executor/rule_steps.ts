import type { Relation } from "../analyzer/relations.ts";
import type { Scope } from "../analyzer/scope.ts";
import { lazy } from "../catalog/lazy.ts";
import type { Implementation } from "../functions/mod.ts";
import { pausing } from "../state/wait.ts";
import * as t from "../types/mod.ts";
import type { ExecutorContext } from "./context.ts";
import { CompiledQuery } from "./query.ts";

/** A set-returning function of a statement's parameters. It runs all `steps` and returns the rows of one. */
export function runInTurn(
  scope: Scope<ExecutorContext>,
  steps: Relation[],
  primary: Relation | undefined,
): Implementation<Iterable<t.Value>> {
  // The steps are planned when they first run, after the record of what the statement reads has ended.
  scope.backend.catalog.noteUnrecorded();
  const compiled = lazy(() => steps.map((step) => new CompiledQuery(scope, step)));
  return pausing(scope.backend, function* (...params) {
    let result: t.Value[] = [];
    for (const [i, query] of compiled().entries()) {
      const rows = yield* query.execute(params);
      if (steps[i] === primary) result = rows.map((row) => new t.SqlRow(query.fields, row));
    }
    return result;
  });
}
