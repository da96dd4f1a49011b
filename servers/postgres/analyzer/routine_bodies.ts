// The statements in functions and procedures of the language SQL.
import type { CatalogContext } from "../catalog/context.ts";
import { inputsOf, type Routine, versionOf } from "../catalog/objects.ts";
import { withStandardStrings } from "../syntax/lexer.ts";
import type { Of, Plannable } from "../syntax/ast.ts";
import type { Statement } from "../syntax/statement_ast.ts";
import { parseStatements, parseStoredBody } from "../syntax/statements.ts";
import type * as t from "../types/mod.ts";
import type { Parameters, Scope } from "./scope.ts";

/** `inputs` has the actual types of polymorphic parameters. */
export function routineParameters(
  backend: CatalogContext,
  routine: Routine,
  inputs: readonly Omit<t.Field, "typmod">[] = inputsOf(routine).map(({ name, type }) => ({
    name,
    type: backend.catalog.type(type),
  })),
): Parameters {
  const ownName = routine.boundBody?.table ?? routine.name;
  return {
    types: inputs.map(({ type }) => type),
    stored: routine.boundBody,
    variable(name, label = ownName) {
      const index = label === ownName ? inputs.findIndex((input) => input.name === name) : -1;
      return index < 0 ? undefined : { kind: "param", index, type: inputs[index]!.type, args: [] };
    },
  };
}

export function bodyStatements(backend: CatalogContext, { body, boundBody }: Routine): Statement[] {
  return boundBody
    ? parseStoredBody(body, versionOf(boundBody))
    : parseStatements(withStandardStrings(body, backend), backend.version);
}

/** Analyzes the statements of BEGIN ATOMIC or RETURN. */
export function analyzeBoundBody(scope: Scope, routine: Routine): Plannable[] {
  return parseStoredBody(routine.body, scope.version).map((statement) => {
    const { query } = statement as Of<Statement, "plannable">;
    scope.backend.analyzer.analyzePlannable(scope, query);
    return query;
  });
}
