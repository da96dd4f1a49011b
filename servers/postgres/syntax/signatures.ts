// Parameters of routines, and references to objects, which may list them.
import { label, operatorReference, type Parser, qualifiedName, signedNumber } from "./parser.ts";
import { tableName } from "./queries.ts";
import type { ObjectKind, ObjectReference, ParameterDefinition } from "./statement_ast.ts";
import { sourcedExpression } from "./table_elements.ts";
import { routineType, typeName } from "./type_names.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { Name } from "./ast.ts";

export function parameter(p: Parser): ParameterDefinition {
  const chooseMode = () =>
    p.accept("in out") ? "inout" : p.choose("inout", "in", "out", "variadic");
  const leadingMode = chooseMode();
  if (p.at("setof", 1) || (p.at("setof") && p.peek(2).kind === "punctuation")) {
    throw new SqlError("42P13", "functions cannot accept set arguments");
  }

  const unnamed = p.attempt(() => {
    const type = routineType(p);
    return [",", ")", "default", "=", "order"].includes(p.keyword()) ? type : undefined;
  });
  const name = unnamed ? "" : label(p);
  const mode = leadingMode ?? chooseMode();
  return {
    name,
    mode: mode ?? "in",
    hasMode: mode !== undefined,
    type: unnamed ?? routineType(p),
    default: p.choose("default", "=") && sourcedExpression(p),
  };
}

/** A function as the value of an option, where its name may be a string. */
export function functionOption(p: Parser): Name {
  if (p.peek().kind === "string") return { name: p.next().text };
  return { ...qualifiedName(p), pos: undefined };
}

/** For an ordered-set aggregate, `directArgs` counts the parameters before ORDER BY. */
export function parameterList(
  p: Parser,
): { parameters: ParameterDefinition[]; directArgs?: number } {
  if (p.accept("( * )")) return { parameters: [] };
  return p.parenthesized(() => {
    const direct = p.at(")") || p.at("order by") ? [] : p.list(parameter);
    if (!p.accept("order by")) return { parameters: direct };
    const ordered = p.list(parameter);
    if (
      direct.at(-1)?.mode === "variadic" && (ordered.length > 1 || ordered[0]!.mode !== "variadic")
    ) {
      throw new SqlError(
        "0A000",
        "an ordered-set aggregate with a VARIADIC direct argument must have one VARIADIC aggregated argument of the same data type",
      );
    }
    // One variadic parameter stands for both lists.
    const parameters = direct.at(-1)?.mode === "variadic" ? direct : [...direct, ...ordered];
    return { parameters, directArgs: direct.length };
  });
}

/** Checks the parameters of an aggregate. */
export function refuseOutputs(parameters: ParameterDefinition[]): void {
  if (parameters.some(({ mode }) => mode === "out" || mode === "inout")) {
    throw new SqlError("0A000", "aggregates cannot have output arguments");
  }
}

/** DROP and COMMENT take a type as a column declares it, such as `double precision`. */
export function objectReference(
  p: Parser,
  kind: ObjectKind,
  { takesTypeName = false, isAggregate = false } = {},
): ObjectReference {
  if (kind === "cast") {
    return {
      kind,
      name: { name: "" },
      args: p.parenthesized(() => [typeName(p), p.required("as", typeName)]),
    };
  }
  if (kind === "operator") {
    return {
      kind,
      name: operatorReference(p),
      args: p.tuple(() => p.accept("none") ? [] : typeName(p)).flat(),
    };
  }
  if (kind === "large object") return { kind, name: { name: signedNumber(p) } };
  if (takesTypeName && kind === "type") {
    const { database, schema, name, array, pos } = typeName(p);
    if (array) throw unsupported("an array type as the object of a statement", pos);
    return { kind, name: { database, schema, name } };
  }
  const name = { ...tableName(p), pos: undefined };
  if (kind === "operator class" || kind === "operator family") {
    return { kind, name, method: p.required("using", label) };
  }
  if (kind === "constraint" && !p.at("is", 2) && p.accept("on domain")) {
    return { kind, name, table: qualifiedName(p), ofDomain: true };
  }
  if (["trigger", "constraint", "policy", "rule"].includes(kind)) {
    return { kind, name, table: p.required("on", qualifiedName) };
  }
  if (!p.at("(") || !["function", "procedure", "routine"].includes(kind)) return { kind, name };

  const { parameters } = parameterList(p);
  if (isAggregate) refuseOutputs(parameters);
  return {
    kind,
    name,
    args: parameters.filter(({ mode }) => mode !== "out").map(({ type }) => type),
    mayListOutputs: kind !== "function" && !parameters.some(({ hasMode }) => hasMode),
  };
}
