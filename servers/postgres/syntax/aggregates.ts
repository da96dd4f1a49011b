// CREATE AGGREGATE.
import { SqlError, unsupported } from "../sql_error.ts";
import type { Name, TypeName } from "./ast.ts";
import { label, operatorReference, optionValue, type Parser, qualifiedName } from "./parser.ts";
import { functionOption, parameter, parameterList, refuseOutputs } from "./signatures.ts";
import type { Definition, ParameterDefinition } from "./statement_ast.ts";
import { typeName } from "./type_names.ts";

/** The parts of a user-defined aggregate. */
export interface AggregateParts {
  state: TypeName;
  transition: Name;
  final: Name | undefined;
  initial: string | undefined;
  /** For an ordered-set aggregate, how many of its arguments are direct. */
  directArgs?: number | undefined;
  /** The other options. All but FINALFUNC_EXTRA only offer a faster way to the same result. */
  functions?: Record<string, Name>;
  hints?: Record<string, string>;
  movingState?: TypeName | undefined;
  sortOperator?: Name;
}

const FINAL_MODES = ["read_only", "shareable", "read_write"];
const CHOICES: Record<string, string[]> = {
  parallel: ["safe", "restricted", "unsafe"],
  finalfunc_modify: FINAL_MODES,
  mfinalfunc_modify: FINAL_MODES,
};
const MOVING_OPTIONS = ["msfunc", "minvfunc", "mfinalfunc", "msspace", "minitcond"];
const FUNCTIONS = /^(?:combine|serial|deserial|ms|minv|mfinal)func$/;
const FLAGS = /^m?finalfunc_extra$/;
const HINTS = /^(?:parallel|m?sspace|m?finalfunc_modify|minitcond)$/;

function missing(option: string): never {
  throw new SqlError("42P13", `aggregate ${option} must be specified`);
}

/** `BASETYPE = "ANY"` stands for no arguments. */
function oldStyleParameters(p: Parser): ParameterDefinition[] {
  if (p.peek().text.toLowerCase() !== "any") return [parameter(p)];
  p.next();
  return [];
}

function sortOperator(p: Parser): Name {
  if (p.accept("operator")) return p.parenthesized(operatorReference);
  return p.peek().kind === "operator" ? operatorReference(p) : { name: optionValue(p) };
}

function flagValue(p: Parser, option: string): boolean {
  const value = p.at(",") || p.at(")") ? "true" : optionValue(p).toLowerCase();
  if (["true", "on", "1"].includes(value)) return true;
  if (["false", "off", "0"].includes(value)) return false;
  throw new SqlError("42601", `${option} requires a Boolean value`);
}

function hintValue(p: Parser, option: string): string {
  const value = optionValue(p);
  const choices = CHOICES[option];
  if (!choices || choices.includes(value)) return value;
  const list = choices.map((choice) => choice.toUpperCase());
  throw new SqlError(
    "42601",
    `parameter "${option}" must be ${list[0]}, ${list[1]}, or ${list[2]}`,
  );
}

function checkParameters(parameters: ParameterDefinition[], isOrderedSet: boolean): void {
  refuseOutputs(parameters);
  const rest = parameters.find(({ mode }) => mode === "variadic");
  if (rest?.type.name === "any") throw unsupported('an aggregate of VARIADIC "any"');
  if (rest && isOrderedSet) {
    throw new SqlError("0A000", "a variadic ordered-set aggregate must use VARIADIC type ANY");
  }
}

function checkMovingMode(hasState: boolean, options: string[]): void {
  const lacking = hasState && ["msfunc", "minvfunc"].find((name) => !options.includes(name));
  if (lacking) {
    throw new SqlError("42P13", `aggregate ${lacking} must be specified when mstype is specified`);
  }
  const stray = !hasState && MOVING_OPTIONS.find((name) => options.includes(name));
  if (stray) throw new SqlError("42P13", `aggregate ${stray} must not be specified without mstype`);
}

export function createAggregate(p: Parser, replace: boolean): Definition {
  const name = qualifiedName(p);
  const isOldStyle = p.at("=", 2);
  const { parameters, directArgs }: ReturnType<typeof parameterList> = isOldStyle
    ? { parameters: [] }
    : parameterList(p);
  const parts: Partial<AggregateParts> = { directArgs };
  const functions: Record<string, Name> = {};
  const hints: Record<string, string> = {};
  let baseType: ParameterDefinition[] | undefined;

  p.tuple(() => {
    const option = label(p).replace(/^(sfunc|stype|initcond)1$/, "$1");
    if (!p.accept("=") && isOldStyle) p.fail();
    if (option === "basetype") baseType = oldStyleParameters(p);
    else if (option === "stype") parts.state = typeName(p);
    else if (option === "sfunc") parts.transition = functionOption(p);
    else if (option === "finalfunc") parts.final = functionOption(p);
    else if (option === "initcond") parts.initial = optionValue(p);
    else if (option === "mstype") parts.movingState = typeName(p);
    else if (option === "sortop") parts.sortOperator = sortOperator(p);
    else if (FUNCTIONS.test(option)) functions[option] = functionOption(p);
    else if (HINTS.test(option)) hints[option] = hintValue(p, option);
    else if (!FLAGS.test(option)) throw unsupported(`aggregate attribute "${option}"`);
    else if (flagValue(p, option)) hints[option] = "true";
    if (p.at("(")) p.tuple(typeName);
  });

  const { state = missing("stype"), transition = missing("sfunc"), final, initial } = parts;
  checkMovingMode(parts.movingState !== undefined, Object.keys({ ...functions, ...hints }));
  if (isOldStyle) parameters.push(...baseType ?? missing("input type"));
  else if (baseType) {
    throw new SqlError("42P13", "basetype is redundant with aggregate input type specification");
  }
  checkParameters(parameters, directArgs !== undefined);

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
      parallel: (["safe", "restricted"] as const).find((one) => one === hints.parallel),
      aggregate: { ...parts, functions, hints, state, transition, final, initial },
    },
  };
}
