// CREATE OPERATOR and CREATE CAST.
import { unsupported } from "../sql_error.ts";
import type { Of } from "./ast.ts";
import { label, operatorReference, type Parser, qualifiedName } from "./parser.ts";
import { functionOption, objectReference } from "./signatures.ts";
import type { Definition } from "./statement_ast.ts";
import { typeName } from "./type_names.ts";

/** The options of an operator that only help a planner. */
const HINTS = ["commutator", "negator", "restrict", "join", "hashes", "merges"];

export function createOperator(p: Parser): Definition {
  const node: Of<Definition, "createOperator"> = {
    kind: "createOperator",
    name: operatorReference(p),
    hints: {},
  };
  p.tuple(() => {
    const option = label(p);
    const hasValue = p.accept("=");
    if (option === "leftarg") node.left = typeName(p);
    else if (option === "rightarg") node.right = typeName(p);
    else if (option === "function" || option === "procedure") node.routine = functionOption(p);
    else if (!HINTS.includes(option)) throw unsupported(`operator attribute "${option}"`);
    else if (!hasValue) node.hints[option] = "true";
    else if (p.accept("operator")) node.hints[option] = p.parenthesized(operatorReference).name;
    else node.hints[option] = p.at(".", 1) ? qualifiedName(p).name : p.next().text;
  });
  return node;
}

export function createCast(p: Parser): Definition {
  const types = objectReference(p, "cast").args!;
  p.refuseAfter("CREATE CAST ...", "without function");
  return {
    kind: "createCast",
    types,
    routine: p.accept("with inout")
      ? undefined
      : p.required("with function", () => objectReference(p, "function")),
    context: p.accept("as") ? p.choose("assignment", "implicit") ?? p.fail() : "explicit",
  };
}
