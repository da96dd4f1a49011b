// The lines of an error's CONTEXT, which say where in a routine it happened.
import type { Names } from "../catalog/names.ts";
import { inputsOf, type Routine } from "../catalog/objects.ts";
import type { Declaration, Iteration, QueryText, Step } from "./ast.ts";

/** A statement, a declaration, or the words for a phase outside the body. */
export type Place = Step | Declaration | string;

function loopName(iteration: Iteration): string {
  switch (iteration.kind) {
    case "while":
      return iteration.condition ? "WHILE" : "LOOP";
    case "range":
      return "FOR with integer loop variable";
    case "query":
      return "command" in iteration.source ? "FOR over EXECUTE statement" : "FOR over SELECT rows";
    case "cursor":
      return "FOR over cursor";
    case "array":
      return "FOREACH over array";
  }
}

/** PostgreSQL's name for a kind of statement. */
function nameOf(step: Step): string {
  switch (step.kind) {
    case "block":
      return "statement block";
    case "assign":
      return "assignment";
    case "loop":
      return loopName(step.iteration);
    case "returnNext":
      return "RETURN NEXT";
    case "returnQuery":
      return "RETURN QUERY";
    case "diagnostics":
      return step.stacked ? "GET STACKED DIAGNOSTICS" : "GET DIAGNOSTICS";
    case "sql":
      return /^(?:perform|execute|call|do)$/.test(step.keyword)
        ? step.keyword.toUpperCase()
        : "SQL statement";
    default:
      return step.keyword.toUpperCase();
  }
}

function lineAt(body: string, pos: number): number {
  let line = 1;
  for (let at = body.indexOf("\n"); at >= 0 && at < pos; at = body.indexOf("\n", at + 1)) line++;
  return line;
}

export function describeQuery({ role, text }: QueryText, version: number): string {
  if (role === "statement") return `SQL statement "${text}"`;
  return `${role === "expression" && version < 18 ? "SQL" : "PL/pgSQL"} ${role} "${text}"`;
}

/** Such as `PL/pgSQL function f(integer) line 3 at PERFORM`. */
export function describePlace(names: Names, routine: Routine, place: Place): string {
  const types = inputsOf(routine).map(({ type }) => names.printType(names.catalog.type(type)));
  // A DO block has no OID, and no parameter list.
  const name = routine.oid === 0 ? routine.name : `${names.printExact(routine)}(${types})`;
  if (typeof place === "string") return `PL/pgSQL function ${name} ${place}`.trimEnd();

  const action = "keyword" in place
    ? `at ${nameOf(place)}`
    : "during statement block local variable initialization";
  return `PL/pgSQL function ${name} line ${lineAt(routine.body, place.pos)} ${action}`;
}
