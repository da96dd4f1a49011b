// Casts and the choice of a common type (PostgreSQL 15, chapter 10).
import { functionKey, systemPrivileges } from "../catalog/acl.ts";
import type { CatalogContext } from "../catalog/context.ts";
import { withDescendants } from "../catalog/inheritance.ts";
import { type Domain, FIRST_USER_OID, type Routine, type UserCast } from "../catalog/objects.ts";
import { builtins, type Cast, type ScalarFunction } from "../functions/mod.ts";
import { baseType, call, constant, type Expr, unchanged } from "../plan/expr.ts";
import { SqlError } from "../sql_error.ts";
import { taskOf } from "../state/wait.ts";
import type { Expression } from "../syntax/ast.ts";
import * as t from "../types/mod.ts";
import type { AnalyzerContext } from "./context.ts";
import { checkCommitted, isAlias, readLiteral } from "./literals.ts";
import { requireExecute } from "./privileges.ts";
import { rowOf } from "./rows.ts";
import { located, type Scope } from "./scope.ts";
import { mapBounds, type Spans } from "../types/range.ts";
import { refuseDefaultClass } from "../catalog/default_classes.ts";

type Context = Cast["context"];
type Convert = (value: t.Value) => t.Value;
interface Conversion {
  run: Convert;
  volatility?: "stable" | "volatile" | undefined;
  isThroughText?: true;
  /** The function that it calls, which needs EXECUTE: the OID of a user's, or the signature of a built-in one. */
  callee?: number | Parameters<typeof functionKey>[0] | undefined;
}

/** A cast is allowed in its own context and in those of a higher rank. */
const RANKS = { implicit: 0, assignment: 1, explicit: 2 };
const RELABEL: Conversion = { run: unchanged };

export function isRow(type: t.Type): boolean {
  return type.oid === t.record.oid || type.fields !== undefined;
}

function rowConversion(backend: AnalyzerContext, target: t.Type): Convert {
  const fields = target.fields!;
  return (value) => {
    const row = value as t.SqlRow;
    if (row.values.length !== fields.length) throw rowMismatch(target, row.values.length);

    const values = fields.map((field, i) =>
      assignValue(backend, row.values[i]!, row.fields[i]!.type, field)
    );
    return new t.SqlRow(fields, values);
  };
}

/** A row of a table is also one of the tables above it. */
function parentConversion(
  { catalog }: CatalogContext,
  source: t.Type,
  target: t.Type,
): Conversion | undefined {
  const child = catalog.typeOwner(source.oid);
  const parent = catalog.typeOwner(target.oid);
  if (parent?.kind !== "table") return undefined;
  if (!withDescendants(catalog, parent).some((table) => table === child)) return undefined;

  const fields = target.fields!;
  const positions = fields.map(({ name }) =>
    source.fields!.findIndex((field) => field.name === name)
  );
  return { run: (row) => new t.SqlRow(fields, positions.map((i) => (row as t.SqlRow).values[i]!)) };
}

function rowMismatch(target: t.Type, count: number, position?: number): SqlError {
  const amount = count < target.fields!.length ? "few" : "many";
  return new SqlError("42846", `cannot cast type record to ${target.sqlName}`, {
    position,
    detail: `The row has too ${amount} fields for this type.`,
  });
}

/** `source` and `target` are the types of the elements. */
function arrayConversion(
  backend: AnalyzerContext,
  source: t.Type,
  target: t.Type,
  context: Context,
): Conversion | undefined {
  const ofElement = findConversion(backend, source, target, context);
  if (!ofElement) return undefined;
  if (ofElement === RELABEL && !target.base) return RELABEL;

  const convert = (element: t.Value) =>
    constrain(backend, target, element === null ? null : ofElement.run(element));
  const run = (value: t.Value) => {
    const { values, lengths, lowerBounds } = value as t.SqlArray;
    return new t.SqlArray(values.map(convert), lengths, lowerBounds);
  };
  return { run, volatility: ofElement.volatility, callee: ofElement.callee };
}

/** A vector has one dimension that starts at 0, and no NULL. */
function vectorConversion(
  backend: AnalyzerContext,
  source: t.Type,
  target: t.Type,
  context: Context,
): Conversion | undefined {
  if (context !== "explicit") return undefined;
  const ofElement = findConversion(backend, source, target.element!, context);
  if (!ofElement) return undefined;

  const run = (value: t.Value) => {
    const { values } = value as t.SqlArray;
    if (values.includes(null)) throw new SqlError("42804", `array is not a valid ${target.name}`);
    return new t.SqlArray(values.map(ofElement.run), [values.length], [0]);
  };
  return { run };
}

/** Whether the text form of a type's values may depend on settings or on the catalog. */
function hasVaryingText(type: t.Type): boolean {
  return t.inCategory(type, "datetime", "timespan", "array", "composite", "enum", "range") ||
    type.name === "money" || isAlias(type);
}

function throughText(backend: AnalyzerContext, source: t.Type, target: t.Type): Conversion {
  // A time is always written alike, but may be read from `now`.
  const isTime = source === t.time || source === t.timetz;
  const isStable = (hasVaryingText(source) && !isTime) || hasVaryingText(target);
  return {
    run: (value) => parseValue(backend, target, source.format(value, backend)),
    volatility: isStable ? "stable" : undefined,
    isThroughText: true,
  };
}

function definedConversion(
  backend: AnalyzerContext,
  cast: UserCast,
  source: t.Type,
  target: t.Type,
): Conversion {
  if (!cast.routine) return throughText(backend, source, target);

  const { bind, volatility } = backend.functionByOid(cast.routine) as ScalarFunction;
  const run = bind({ args: [source], result: target, context: backend });
  return { run, volatility, callee: cast.routine };
}

/** The conversion between the base types of two types, if the context allows one. */
export function findConversion(
  backend: AnalyzerContext,
  from: t.Type,
  to: t.Type,
  context: Context,
): Conversion | undefined {
  const source = baseType(from);
  const target = baseType(to);
  if (source.oid === target.oid || (target === t.record && source.fields)) return RELABEL;

  const builtin = builtins().findCast(source, target) ??
    backend.systemFunctions().findCast(source, target);
  if (builtin && (builtin.since ?? 0) <= backend.version) {
    if (!isAllowed(builtin, context)) return undefined;
    const { convert, volatility, functionName = target.name } = builtin;
    if (!convert) return RELABEL;
    const callee = { name: functionName, args: [source] };
    return { run: (value) => convert(value, backend), volatility, callee };
  }

  const defined = backend.catalog.findCast(source, target);
  if (!defined) return conversionWithoutCast(backend, source, target, context);
  if (!isAllowed(defined, context)) return undefined;
  return definedConversion(backend, defined, source, target);
}

/** Whether a cast only relabels a value, or reads its text as another type. A row's text does not count. */
export function isCastWithoutFunction(backend: AnalyzerContext, from: t.Type, to: t.Type): boolean {
  const conversion = findConversion(backend, from, to, "explicit");
  return conversion === RELABEL || (conversion?.isThroughText === true && !isRow(from));
}

function isAllowed(cast: { context: Context }, context: Context): boolean {
  return RANKS[cast.context] <= RANKS[context];
}

/** The conversions that `pg_cast` does not list: of rows, of arrays, and through text. */
function conversionWithoutCast(
  backend: AnalyzerContext,
  source: t.Type,
  target: t.Type,
  context: Context,
): Conversion | undefined {
  if (target.fields) {
    if (source.oid === t.record.oid) return { run: rowConversion(backend, target) };
    const inherited = source.fields && parentConversion(backend, source, target);
    if (inherited) return inherited;
  }

  if (source.element) {
    const isVector = target === t.oidvector || target === t.int2vector;
    if (isVector) return vectorConversion(backend, source.element, target, context);
    if (target.element?.arrayOid === target.oid) {
      return arrayConversion(backend, source.element, target.element, context);
    }
  }

  return goesThroughText(source, target, context)
    ? throughText(backend, source, target)
    : undefined;
}

/** Any value can be assigned to a string, but a string becomes another type only on request. */
function goesThroughText(source: t.Type, target: t.Type, context: Context): boolean {
  if (source === t.unknown) return true;
  if (context === "implicit") return false;
  if (t.inCategory(target, "string")) return true;
  return context === "explicit" && t.inCategory(source, "string");
}

/** Applies the constraints of domains, and refuses uncommitted enum labels, at any depth. */
export function constrain(backend: AnalyzerContext, type: t.Type, value: t.Value): t.Value {
  if (type.base) return backend.domainCheck(type)(constrain(backend, type.base, value));
  if (type.labels && value !== null) checkCommitted(backend, type, value as string);

  // A domain may pad or round a part.
  if (type.subtype && type.subtype.oid >= FIRST_USER_OID && value !== null) {
    return mapBounds(value as Spans, (bound) => constrain(backend, type.subtype!, bound));
  }
  if (value instanceof t.SqlRow) {
    const parts = value.values.map((part, i) => constrain(backend, value.fields[i]!.type, part));
    return areSame(parts, value.values) ? value : new t.SqlRow(value.fields, parts);
  }
  if (value instanceof t.SqlArray && type.element) {
    const parts = value.values.map((part) => constrain(backend, type.element!, part));
    if (!areSame(parts, value.values)) {
      return new t.SqlArray(parts, value.lengths, value.lowerBounds);
    }
  }
  return value;
}

function areSame(values: readonly t.Value[], others: readonly t.Value[]): boolean {
  return values.every((value, i) => Object.is(value, others[i]));
}

export function applyModifier(type: t.Type, value: t.Value, typmod: number): t.Value {
  return value !== null && typmod >= 0 && type.modifier
    ? type.modifier.apply(value, typmod, false)
    : value;
}

/** Reads the text form of a value, with its modifier and domain constraints. */
export function parseValue(
  backend: AnalyzerContext,
  type: t.Type,
  text: string | null,
  typmod = -1,
): t.Value {
  if (text === null) return constrain(backend, type, null);

  const value = type.parse(text, backend, typmod);
  return constrain(backend, type, applyModifier(type, value, typmod));
}

/** Converts a value at run time as PL/pgSQL does: by an assignment cast, or else through text. */
export function assignValue(
  backend: AnalyzerContext,
  value: t.Value,
  source: t.Type,
  { type, typmod }: Omit<t.Field, "name">,
): t.Value {
  if (source.oid === type.oid) return applyModifier(type, value, typmod);

  const { run } = findConversion(backend, source, type, "assignment") ??
    throughText(backend, source, type);
  return constrain(backend, type, value === null ? null : applyModifier(type, run(value), typmod));
}

function requireCastFunction(scope: Scope, callee: Conversion["callee"]): void {
  const { catalog, names } = scope.backend;
  if (typeof callee === "number") {
    if (callee >= FIRST_USER_OID && catalog.find(callee)) {
      requireExecute(scope, catalog.get<Routine>(callee));
    }
  } else if (callee && !names.rights.role.superuser) {
    requireExecute(scope, systemPrivileges(catalog, "function", functionKey(callee)));
  }
}

function castNode(
  scope: Scope,
  arg: Expr,
  type: t.Type,
  typmod: number,
  context: Context,
  { callee, ...conversion }: Conversion,
): Expr {
  requireCastFunction(scope, callee);
  const cast = context === "explicit" ? context : "implicit";
  const print = ([text]: string[]) =>
    `${text}::${scope.backend.names.printCastTarget(type, typmod)}`;
  const node = call(type, [arg], {
    id: `cast ${typmod}`,
    cast,
    strict: !type.base,
    print,
    ...conversion,
  });

  // PostgreSQL casts a constant while it plans, and so fails even if no row needs the value.
  const { lifted } = scope.analysis;
  if (lifted && arg.kind === "param" && !node.volatility && !type.base && !taskOf(node.run)) {
    const run = (value: t.Value) => value === null ? null : conversion.run(value);
    return { ...lifted.derive(arg, node.type, `${cast} ${typmod}`, run), typmod };
  }
  return { ...node, typmod };
}

function typeLiteral(scope: Scope, text: string, type: t.Type, typmod: number): t.Value {
  return readLiteral(scope, text, type, typmod, (value) => constrain(scope.backend, type, value));
}

function typeParameter(scope: Scope, expr: Expr & { index: number }, type: t.Type): Expr {
  const { types } = scope.analysis.parameters;
  const known = types[expr.index] ?? type;
  types[expr.index] = known;
  scope.analysis.untypedUses?.delete(expr.pos!);
  if (known.oid === type.oid) return { ...expr, type };

  throw new SqlError("42P08", `inconsistent types deduced for parameter $${expr.index + 1}`, {
    detail: `It is used as ${known.sqlName} and as ${type.sqlName}.`,
    position: expr.pos,
  });
}

function convertToDomain(
  scope: Scope,
  expr: Expr,
  domain: t.Type,
  context: Context,
): Expr | undefined {
  const { backend } = scope;
  const { typmod } = backend.catalog.get<Domain>(domain.oid).value;
  const asBase = tryCoerce(scope, expr, domain.base!, context, typmod);
  if (!asBase) return undefined;

  return castNode(scope, asBase, domain, -1, context, { run: backend.domainCheck(domain) });
}

/** Converts each argument of `ROW(…)`, so that an untyped literal gets the type of its field. */
function convertRowConstructor(scope: Scope, row: Expr, type: t.Type, context: Context): Expr {
  const fields = type.fields!;
  if (row.args.length !== fields.length) throw rowMismatch(type, row.args.length, row.pos);

  const columns = fields.map((field, i) => ({
    name: field.name,
    expr: coerce(scope, row.args[i]!, field.type, context, field.typmod),
  }));
  return castNode(scope, rowOf(columns, type), type, -1, context, RELABEL);
}

/** Gives an expression a type. Applying the modifier is left to the caller. */
function convertType(
  scope: Scope,
  expr: Expr,
  type: t.Type,
  context: Context,
  typmod: number,
): Expr | undefined {
  if (expr.type.oid === type.oid || (type === t.anyarray && expr.type.element)) return expr;

  const { backend, analysis: { lifted } } = scope;
  const isUntypedParameter = expr.type === t.unknown && expr.kind === "param";
  if (isUntypedParameter && !lifted) return typeParameter(scope, expr, type);
  if (type.base) return convertToDomain(scope, expr, type, context);

  if (isUntypedParameter) {
    const read = (text: t.Value) =>
      constrain(backend, type, type.parse(text as string, backend, typmod));
    return lifted!.derive(expr, type, `input ${typmod}`, read);
  }

  if (expr.type === t.unknown && expr.kind === "const") {
    if (expr.value === null) return { ...expr, type };
    const value = located(expr.pos, () => typeLiteral(scope, expr.value as string, type, typmod));
    return { ...expr, type, value };
  }

  if (expr.kind === "call" && expr.id === "row" && type.fields) {
    return convertRowConstructor(scope, expr, type, context);
  }

  if (scope.recording) scope.use(backend.catalog.findCast(expr.type, type));
  const conversion = findConversion(backend, expr.type, type, context);
  return conversion && castNode(scope, expr, type, -1, context, conversion);
}

export function tryCoerce(
  scope: Scope,
  expr: Expr,
  type: t.Type,
  context: Context,
  typmod = -1,
): Expr | undefined {
  const converted = convertType(scope, expr, type, context, typmod);
  if (!converted) return undefined;

  if (typmod < 0) {
    const losesModifier = converted === expr && context === "explicit" && (expr.typmod ?? -1) >= 0;
    return losesModifier ? castNode(scope, expr, type, typmod, context, RELABEL) : converted;
  }

  const { modifier } = type;
  if (!modifier || converted.typmod === typmod) return converted;
  return castNode(scope, converted, type, typmod, context, {
    run: (value) => modifier.apply(value, typmod, context === "explicit"),
  });
}

export function coerce(
  scope: Scope,
  expr: Expr,
  type: t.Type,
  context: Context = "implicit",
  typmod = -1,
  position = expr.pos,
): Expr {
  const result = tryCoerce(scope, expr, type, context, typmod);
  if (result) return result;
  throw new SqlError("42846", `cannot cast type ${expr.type.sqlName} to ${type.sqlName}`, {
    position,
  });
}

/** Coerces the argument of a construct such as WHERE or LIMIT. */
export function coerceArgument(scope: Scope, expr: Expr, type: t.Type, construct: string): Expr {
  const result = tryCoerce(scope, expr, type, "assignment");
  if (result) return result;
  throw new SqlError(
    "42804",
    `argument of ${construct} must be type ${type.sqlName}, not type ${expr.type.sqlName}`,
    { position: expr.pos },
  );
}

/** Coerces a value that is stored in a column. */
export function coerceToColumn(
  scope: Scope,
  expr: Expr,
  { name, type, typmod }: t.Field,
  noun = "expression",
): Expr {
  const result = tryCoerce(scope, expr, type, "assignment", typmod);
  if (result) return result;
  throw new SqlError(
    "42804",
    `column "${name}" is of type ${type.sqlName} but ${noun} is of type ${expr.type.sqlName}`,
    {
      position: expr.pos,
      hint: "Cast the expression to the type that is expected.",
      routine: "transformAssignedExpr",
    },
  );
}

/** Gives an untyped literal or parameter the type text. */
export function resolveUnknown(scope: Scope, expr: Expr): Expr {
  return expr.type === t.unknown ? coerce(scope, expr, t.text) : expr;
}

export const NULL = constant(t.unknown, null);

export function isImplicit(backend: AnalyzerContext, source: t.Type, target: t.Type): boolean {
  return findConversion(backend, source, target, "implicit") !== undefined;
}

interface TypeChoice {
  type: t.Type;
  /** The index of the first type of another category, at which the search has stopped. */
  mismatch?: number;
}

/** Chooses the best type for all of `types`. A domain is kept only if all are that domain. */
function selectType(backend: AnalyzerContext, types: readonly t.Type[]): TypeChoice {
  const [first] = types;
  if (first && first !== t.unknown && types.every(({ oid }) => oid === first.oid)) {
    return { type: first };
  }

  let best: t.Type | undefined;
  for (const [index, type] of types.map(baseType).entries()) {
    if (type === t.unknown || type.oid === best?.oid) continue;
    if (best && best.category !== type.category) return { type: best, mismatch: index };
    if (!best || givesWayTo(backend, best, type)) best = type;
  }
  return { type: best ?? t.text };
}

function givesWayTo(backend: AnalyzerContext, type: t.Type, rival: t.Type): boolean {
  return !type.preferred && isImplicit(backend, type, rival) && !isImplicit(backend, rival, type);
}

export function commonType(backend: AnalyzerContext, types: readonly t.Type[]): t.Type | undefined {
  const { type: best, mismatch } = selectType(backend, types);
  if (mismatch !== undefined) return undefined;
  return types.every((type) => isImplicit(backend, type, best)) ? best : undefined;
}

/** Coerces the branches of a construct such as CASE or UNION to one type. */
export function unify(
  scope: Scope,
  exprs: readonly Expr[],
  construct: string,
): { type: t.Type; typmod: number; args: Expr[] } {
  const { type, mismatch } = selectType(scope.backend, exprs.map((expr) => expr.type));
  if (mismatch !== undefined) {
    const odd = exprs[mismatch]!;
    throw new SqlError(
      "42804",
      `${construct} types ${type.sqlName} and ${odd.type.sqlName} cannot be matched`,
      { position: odd.pos },
    );
  }

  const args = exprs.map((expr) => {
    const result = tryCoerce(scope, expr, type, "implicit");
    if (result) return result;
    throw new SqlError(
      "42846",
      `${construct} could not convert type ${expr.type.sqlName} to ${type.sqlName}`,
      { position: expr.pos },
    );
  });

  const firstTypmod = args[0]?.typmod;
  const sharesTypmod = args.every((arg) => arg.typmod === firstTypmod);
  const typmod = sharesTypmod ? firstTypmod ?? -1 : -1;
  return { type: t.deriveCollation(type, args), typmod, args };
}

/** Checks that values of an expression can be sorted or grouped. */
export function comparable(scope: Scope, expr: Expr, purpose: "ordering" | "equality"): Expr {
  const typed = resolveUnknown(scope, expr);
  if (typed.type.compare) return typed;
  if (purpose === "equality") {
    refuseDefaultClass(scope.backend.catalog, typed.type, "grouping only");
  }

  const hint = purpose === "ordering"
    ? "Sort by a value that has an order, or name an operator with USING."
    : undefined;
  throw new SqlError(
    "42883",
    `could not identify an ${purpose} operator for type ${typed.type.sqlName}`,
    { position: expr.pos, hint },
  );
}

export function condition(scope: Scope, node: Expression, construct = scope.clause): Expr {
  return coerceArgument(scope, scope.analyzeExpr(node), t.bool, construct);
}
