// CREATE FUNCTION and PROCEDURE, and the clauses that ALTER shares with them.
import { SqlError, unsupported } from "../sql_error.ts";
import type { SettingClause } from "./access_ast.ts";
import { plannable } from "./modifications.ts";
import {
  distinctOptions,
  label,
  optionValue,
  type Parser,
  qualifiedName,
  signedNumber,
  stringLiteral,
  syntaxError,
} from "./parser.ts";
import { atQuery } from "./queries.ts";
import { settingClause } from "./setting_clauses.ts";
import { parameter } from "./signatures.ts";
import type { Definition, RoutineTraits } from "./statement_ast.ts";
import { sourced, sourcedExpression } from "./table_elements.ts";
import { routineType } from "./type_names.ts";

const TRAIT_PHRASES: Record<string, Partial<RoutineTraits>> = {
  strict: { strict: true },
  "returns null on null input": { strict: true },
  "called on null input": { strict: false },
  "security definer": { securityDefiner: true },
  "security invoker": { securityDefiner: false },
  leakproof: { leakproof: true },
  "not leakproof": { leakproof: false },
  immutable: { volatility: "immutable" },
  stable: { volatility: "stable" },
  volatile: { volatility: "volatile" },
  "parallel safe": { parallel: "safe" },
  "parallel restricted": { parallel: "restricted" },
  "parallel unsafe": { parallel: undefined },
};

const FUNCTION_TRAITS = ["strict", "leakproof", "volatility", "parallel", "cost", "rows"];

function alterableTrait(p: Parser): Partial<RoutineTraits> | undefined {
  p.refuseAfter("a function or procedure with", "window", "support", "transform");
  if (p.at("external security")) p.next();
  if (p.at("parallel") && !["safe", "restricted", "unsafe"].includes(p.keyword(1))) {
    throw syntaxError('parameter "parallel" must be SAFE, RESTRICTED, or UNSAFE');
  }

  const estimate = p.choose("cost", "rows");
  if (!estimate) return TRAIT_PHRASES[p.choose(...Object.keys(TRAIT_PHRASES)) ?? ""];
  const value = Number(signedNumber(p));
  if (!(value > 0 && value < 1e38)) {
    throw new SqlError("22023", `${estimate.toUpperCase()} must be positive`);
  }
  return { [estimate]: value };
}

function definingTrait(p: Parser): Partial<RoutineTraits> | undefined {
  if (p.accept("language")) return { language: optionValue(p).toLowerCase() };
  if (p.accept("as")) {
    const [first, symbol] = p.list(stringLiteral) as [string, string?];
    return symbol === undefined ? { body: first } : { body: symbol, library: first };
  }
  if (p.accept("begin atomic")) return { body: atomicBody(p), standardBody: "atomic" };
  if (p.accept("return")) {
    return { body: `SELECT ${sourcedExpression(p).sql}`, standardBody: "return" };
  }
  return alterableTrait(p);
}

export function routineClauses(
  p: Parser,
  trait = alterableTrait,
): { traits: Partial<RoutineTraits>; settings: SettingClause[] } {
  const settings: SettingClause[] = [];
  const traits = distinctOptions(p, () => {
    for (let clause; (clause = settingClause(p));) settings.push(clause);
    return trait(p);
  });
  return { traits, settings };
}

function routineTraits(
  p: Parser,
  isProcedure: boolean,
): { traits: RoutineTraits; settings: SettingClause[] } {
  const { traits, settings } = routineClauses(p, definingTrait);
  const { body, standardBody, language = standardBody && "sql" } = traits;
  if (!p.atStatementEnd()) p.fail();
  if (!language || body === undefined) {
    throw new SqlError("42P13", `no ${language ? "function body" : "language"} specified`);
  }
  if (traits.library !== undefined && language !== "c") {
    throw new SqlError("42P13", `only one AS item needed for language "${language}"`);
  }
  if (isProcedure && FUNCTION_TRAITS.some((trait) => trait in traits)) {
    throw new SqlError("42P13", "invalid attribute in procedure definition");
  }

  return {
    settings,
    traits: {
      strict: false,
      volatility: "volatile",
      securityDefiner: false,
      settings: [],
      ...traits,
      standardBody,
      language,
      body,
    },
  };
}

function atomicBody(p: Parser): string {
  const statements = [];
  while (!p.accept("end")) {
    if (p.accept(";")) continue;
    if (
      !atQuery(p) && !["(", "insert", "update", "delete", "merge", "return"].includes(p.keyword())
    ) {
      throw p.peek().kind === "word"
        ? unsupported(`${p.keyword().toUpperCase()} in BEGIN ATOMIC`, p.pos)
        : p.fail();
    }
    statements.push(
      p.accept("return") ? `SELECT ${sourcedExpression(p).sql}` : sourced(p, plannable).sql,
    );
    p.expect(";");
  }
  return statements.join(";\n");
}

export function routine(p: Parser, replace: boolean, procedure: boolean): Definition {
  const name = qualifiedName(p);
  const parameters = p.tupleOrEmpty(parameter);
  const form = procedure || p.at("returns null")
    ? undefined
    : p.choose("returns table", "returns setof", "returns");
  if (form === "returns table") {
    p.tuple(() => parameters.push({ name: label(p), mode: "table", type: routineType(p) }));
  }
  const returns = form && form !== "returns table" ? routineType(p) : undefined;
  return {
    kind: "createRoutine",
    name,
    replace,
    procedure,
    parameters,
    returns,
    returnsSet: form !== undefined && form !== "returns",
    ...routineTraits(p, procedure),
  };
}
