// CREATE AGGREGATE.
import { SqlError, unsupported } from "../sql_error.ts";
import type { Name, TypeName } from "./ast.ts";
import { label, optionValue, type Parser, qualifiedName } from "./parser.ts";
import { parameter } from "./signatures.ts";
import type { Definition } from "./statement_ast.ts";
import { typeName } from "./type_names.ts";

/** The parts of a user-defined aggregate. Its functions are looked up when it is called. */
export interface AggregateParts {
  state: TypeName;
  transition: Name;
  final: Name | undefined;
  initial: string | undefined;
}

/** Options that only offer a faster way to the same result. */
const OPTIMIZATIONS =
  /^(?:parallel|m?sspace|m?finalfunc_modify|(?:combine|(?:de)?serial|ms|minv|mfinal)func|mstype|minitcond)$/;

function missing(option: string): never {
  throw new SqlError("42P13", `aggregate ${option} must be specified`);
}

export function createAggregate(p: Parser, replace: boolean): Definition {
  const name = qualifiedName(p);
  const parameters = p.at("=", 2) || p.accept("( * )") ? [] : p.tuple(parameter);
  const parts: Partial<AggregateParts> = {};
  const functionName = () =>
    p.peek().kind === "string" ? { name: optionValue(p) } : { ...qualifiedName(p), pos: undefined };
  p.tuple(() => {
    const option = label(p);
    p.accept("=");
    if (option === "basetype") parameters.push(parameter(p));
    else if (option === "stype") parts.state = typeName(p);
    else if (option === "sfunc") parts.transition = functionName();
    else if (option === "finalfunc") parts.final = functionName();
    else if (option === "initcond") parts.initial = optionValue(p);
    else if (OPTIMIZATIONS.test(option)) (option === "mstype" ? typeName : optionValue)(p);
    else throw unsupported(`aggregate attribute "${option}"`);
    if (p.at("(")) p.tuple(typeName);
  });
  const { state = missing("stype"), transition = missing("sfunc"), final, initial } = parts;
  return {
    kind: "createRoutine",
    name,
    replace,
    procedure: false,
    parameters,
    returns: state,
    returnsSet: false,
    traits: {
      language: "internal",
      body: "aggregate_dummy",
      strict: false,
      volatility: "immutable",
      securityDefiner: false,
      settings: [],
      aggregate: { state, transition, final, initial },
    },
  };
}
